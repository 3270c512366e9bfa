use super::*;
use crate::text::{duration, optional_duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::time::Duration;

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
struct Usual {
    /// The length of a lease.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "1h"))]
    lease: Duration,
    /// The time between two sweeps;
    /// none without it.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "1h"))]
    sweep_every: Option<Duration>,
    /// The number of servers.
    #[schemars(range(min = 1, max = 7))]
    servers: usize,
    /// Set for a lock that waits.
    wait: bool,
    /// The clock that it reads.
    clock: Which,
    #[schemars(skip)]
    hidden: u32,
}

#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
enum Which {
    /// The one on the wall.
    Wall,
    MonoTonic,
}

fn usual() -> Usual {
    let lease = Duration::from_secs(10);
    Usual { lease, sweep_every: None, servers: 3, wait: false, clock: Which::Wall, hidden: 9 }
}

fn table(value: Value) -> Map<String, Value> {
    match value {
        Value::Object(table) => table,
        other => panic!("{other}"),
    }
}

#[test]
fn a_type_describes_its_settings() {
    let described = settings(&usual());
    let lines = described.iter().map(|setting| {
        let Setting { key, about, values, default, .. } = setting;
        format!("{key}: {about} {values}; {default}")
    });
    assert_eq!(
        lines.collect::<Vec<_>>(),
        [
            "clock: The clock that it reads. \"mono-tonic\" or \"wall\"; wall",
            "lease: The length of a lease. a duration from 1ms to 1h; 10s",
            "servers: The number of servers. an integer from 1 to 7; 3",
            "sweep_every: The time between two sweeps; none without it. \
             a duration from 1ms to 1h; none",
            "wait: Set for a lock that waits. true or false; false",
        ]
    );
}

#[test]
fn valid_values_are_applied_and_other_settings_are_unchanged() {
    let values = json!({ "lease": "1s", "sweep_every": "2s", "servers": 7, "clock": "mono-tonic" });
    let expected = Usual {
        lease: Duration::from_secs(1),
        sweep_every: Some(Duration::from_secs(2)),
        servers: 7,
        clock: Which::MonoTonic,
        ..usual()
    };
    assert_eq!(configured(&usual(), &table(values)), Ok(expected));
}

#[test]
fn an_out_of_range_value_is_rejected_with_its_key() {
    let refused = [
        (json!({ "lease": "999us" }), "is \"999us\", but must be a duration from 1ms to 1h"),
        (json!({ "lease": "61m" }), "is \"61m\", but must be a duration from 1ms to 1h"),
        (json!({ "servers": 0 }), "is 0, but must be an integer from 1 to 7"),
        (json!({ "servers": 8 }), "is 8, but must be an integer from 1 to 7"),
        (json!({ "servers": -1 }), "is -1, but must be an integer from 1 to 7"),
        (json!({ "servers": 1.5 }), "is 1.5, but must be an integer from 1 to 7"),
        (json!({ "wait": "yes" }), "is \"yes\", but must be true or false"),
        (json!({ "clock": "sun" }), "is \"sun\", but must be \"mono-tonic\" or \"wall\""),
        (json!({ "hidden": 1 }), "is not a setting of this lock"),
        (json!({ "colour": 1 }), "is not a setting of this lock"),
    ];
    for (values, why) in refused {
        let values = table(values);
        let key = values.keys().next().expect("one").clone();
        assert_eq!(configured(&usual(), &values), Err(InvalidSetting::new(&key, why)));
    }
}
