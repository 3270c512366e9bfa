//! Only users' scripts read these formats, so a version of them keeps its keys and their types.

use crate::{SEVENTH, fixture, json, locklab, scratch};
use serde_json::Value;
use std::collections::BTreeSet;

/// Adds every path in a value, alone and with its type, such as `.rows[].lease: number`.
fn collect_shape(path: &str, value: &Value, shape: &mut BTreeSet<String>) {
    shape.insert(path.to_owned());
    let kind = match value {
        Value::Null => return,
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(items) => {
            items.iter().for_each(|item| collect_shape(&format!("{path}[]"), item, shape));
            "array"
        }
        Value::Object(fields) => {
            fields
                .iter()
                .for_each(|(key, item)| collect_shape(&format!("{path}.{key}"), item, shape));
            "object"
        }
    };
    shape.insert(format!("{path}: {kind}"));
}

/// Runs the command that wrote a fixture.
#[track_caller]
fn assert_keeps_keys(command: &str, file: &str) {
    let directory = scratch(SEVENTH, &[]);
    locklab(&directory, &format!("{command} --json {file}")).accepted();
    let [stored, current] = [fixture(SEVENTH, file), directory.path().join(file)].map(|path| {
        let (value, mut shape) = (json(path), BTreeSet::new());
        collect_shape("", &value, &mut shape);
        shape.insert(format!("schema {}", value["schema"]));
        shape
    });
    assert_eq!(Vec::from_iter(stored.difference(&current)), [""; 0], "{file} lost these");
}

#[test]
fn limits_and_advice_keep_their_keys() {
    assert_keeps_keys("lease ttl --leases 2s,5s --pause 3s --seeds 1", "leases.json");
    assert_keeps_keys("choose --impact waste --have shedlock", "choice.json");
}

#[test]
fn walks_keep_their_keys() {
    assert_keeps_keys("check ttl-naive --walks 1", "walks.json");
}

#[test]
#[ignore = "takes a minute without optimisation; .ci/steps/compatibility.sh runs it"]
fn timed_checks_keep_their_keys() {
    assert_keeps_keys("check ttl --timed --million-states 1", "border.json");
}
