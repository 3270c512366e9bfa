//! The borders at which promises of progress end, and that they do end there, as the folders of the
//! locks have it (`borders.toml`).

use locklab_contract::contract::Guarantee;
use locklab_contract::text::parse_duration;
use locklab_core::spec::Verdict;
use locklab_protocols::locks::{self, FAMILIES};
use locklab_scenarios::promise::inside;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{KnownLocks, Scenario};
use locklab_sim::Recording;
use rayon::prelude::*;
use serde::Deserialize;
use std::time::Duration;
use toml::{Table, Value};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    border: Vec<Border>,
}

/// A scenario in which progress is promised and kept, and one in which it is neither.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Border {
    lock: String,
    /// The keys that both scenarios have.
    all: Table,
    within: Table,
    beyond: Table,
}

/// The keys that every border has, if it says nothing else.
const USUAL: &str = r#"
name = "border"
heal_at = "2s"
progress_within = "30s"
workload = { think = { least = "200ms", most = "900ms" } }
"#;

/// So long a run goes on after the time for progress: some waits begin late.
const LONGER: Duration = Duration::from_secs(11);

/// Sets keys, and those of the tables within it.
fn set(table: &mut Table, keys: &Table) {
    for (key, value) in keys {
        match (table.get_mut(key), value) {
            (Some(Value::Table(inner)), Value::Table(keys)) => inner.extend(keys.clone()),
            _ => drop(table.insert(key.clone(), value.clone())),
        }
    }
}

impl Border {
    /// Tells if progress is promised on one side, and in how many of five runs it broke.
    fn tried(&self, side: &Table) -> (bool, usize) {
        let lock = &self.lock;
        let mut table: Table = toml::from_str(USUAL).expect("it is well formed");
        set(&mut table, &self.all);
        set(&mut table, side);
        let within = table["progress_within"].as_str().and_then(|text| parse_duration(text).ok());
        let settle = (within.expect("a duration") + LONGER).as_secs();
        table.insert("settle".to_owned(), format!("{settle}s").into());
        let known = KnownLocks::builtin().for_these(&[lock]);
        let scenario = Scenario::from_toml_for("border.toml", &table.to_string(), &known);
        let scenario = scenario.unwrap_or_else(|error| panic!("{error}"));
        let builtin = Registry::builtin();
        let built = builtin.entry(lock).expect("it is built in").build(&scenario);
        let promises = built.promises();
        let mut of_it = promises.iter().filter(|one| one.guarantee == Guarantee::Progress);
        let promised = of_it.any(|promise| inside(promise, &scenario).is_ok());
        let breaks = |seed: &u64| {
            let outcome = built.run(&scenario, *seed, Recording::Nothing);
            matches!(outcome.verdicts[&Guarantee::Progress], Verdict::Broken { .. })
        };
        (promised, (1..=5).filter(breaks).count())
    }

    fn look(&self) {
        let Self { lock, all, within, beyond } = self;
        assert_eq!(self.tried(within), (true, 0), "{lock} with {all}within {within}");
        let (promised, broken) = self.tried(beyond);
        assert!(!promised, "{lock} with {all}beyond {beyond}");
        assert!(broken >= 3, "{lock} with {all}beyond {beyond}: it broke in {broken} of 5 runs");
    }
}

#[test]
fn promises_of_progress_end_where_the_locks_say() {
    let files = FAMILIES.iter().filter_map(|family| locks::file(family, "borders.toml"));
    let borders =
        files.flat_map(|text| toml::from_str::<File>(text).expect("it is well formed").border);
    let borders: Vec<Border> = borders.collect();
    assert!(!borders.is_empty());
    borders.par_iter().for_each(Border::look);
}
