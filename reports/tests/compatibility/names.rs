//! The names that stored files can contain still resolve.

use crate::{SIXTH, here, json, locklab, read, scratch};
use locklab::Registry;
use toml::Value;

fn listed(key: &str) -> Value {
    let mut table: toml::Table = read(here("names.toml")).parse().expect("valid TOML");
    table.remove(key).expect(key)
}

fn words(list: &Value) -> impl Iterator<Item = &str> {
    list.as_str().expect("a list of names").split_whitespace()
}

/// Returns the flag with each name in a list.
fn repeated(flag: &str, list: &Value) -> String {
    words(list).map(|name| format!(" {flag} {name}")).collect()
}

#[test]
fn locks_run_and_have_their_settings() {
    let (registry, mut locks) = (Registry::builtin(), String::new());
    for group in listed("locks").as_array().expect("groups of locks") {
        for name in words(&group["names"]) {
            let lock = registry.entry(name).expect(name);
            let missing = words(&group["settings"]).filter(|key| !lock.description().has(key));
            assert_eq!(Vec::from_iter(missing), [""; 0], "{name}");
        }
        locks += &repeated("--protocol", &group["names"]);
    }
    locklab(".", &format!("compare --scenario calm --seeds 1 --max-events 1 {locks}")).accepted();
}

#[test]
fn scenarios_run() {
    let scenarios = repeated("--scenario", &listed("scenarios"));
    locklab(".", &format!("compare ttl --seeds 1 --max-events 1 {scenarios}")).accepted();
}

#[test]
fn the_scenarios_and_rows_of_the_comparison_run() {
    let directory = scratch(SIXTH, &[]);
    for (lock, names) in listed("comparison_scenarios").as_table().expect("a list for each lock") {
        for name in words(names) {
            locklab(&directory, &format!("run {name} {lock} --seed 1 --json run.json")).accepted();
            assert_eq!(json(directory.path().join("run.json"))["measures"][0]["scenario"], name);
        }
    }
    for row in words(&listed("comparison_rows")) {
        locklab(".", &format!("run {row} ttl")).accepted();
    }
}

#[test]
fn guarantees_can_be_required() {
    let required = repeated("--require", &listed("guarantees"));
    // Arguments before `--help` are validated, but the command does not run.
    locklab(".", &format!("gate {required} --help")).succeeded();
}

/// A finding is named after its rule only if that rule is known.
#[cfg(unix)]
#[test]
fn rules_name_the_findings_of_a_stored_report() {
    let directory = scratch(crate::FOURTH, &[]);
    let stored = read(crate::fixture(crate::FOURTH, "library-baseline.json"));
    for rule in words(&listed("rules")) {
        let report = stored.replace("servers-keep-locks", rule);
        std::fs::write(directory.path().join("report.json"), report).expect("writable");
        let outcome = locklab(&directory, "report report.json").accepted();
        assert!(outcome.stdout.contains(&format!("BUG {rule}")), "{rule}: {outcome:?}");
    }
}

#[cfg(unix)]
#[test]
fn adapters_servers_and_their_scenarios_exist() {
    let adapters = repeated("", &listed("adapters"));
    let servers = repeated("--server", &listed("servers"));
    locklab(".", &format!("adapter requirements --manager apt {adapters} {servers}")).succeeded();
    for name in words(&listed("real_scenarios")) {
        assert!(locklab_real::scenario(name).is_some(), "{name}");
    }
}
