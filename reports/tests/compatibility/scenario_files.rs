//! Stored scenario files run, and their keys keep their effects.

use crate::{FIRST, entries, fixture, locklab, releases_with};
use locklab::Registry;
use locklab_scenarios::scenario::{KnownLocks, Scenario};
use serde_json::Value;
use std::collections::BTreeSet;

#[test]
fn every_released_scenario_file_runs() {
    for release in releases_with("catalogue") {
        let directory = fixture(release, "catalogue");
        let files = entries(&directory);
        let names = files.iter().map(|file| file.file_name().expect("a name").display());
        let scenarios: String = names.map(|name| format!(" --scenario {name}")).collect();
        let command = format!("compare --seeds 1 --max-events 10 --format json {scenarios}");
        let report: Value =
            locklab(&directory, &command).accepted().stdout.parse().expect("a report");
        let names = |rows: &str, key: &str| {
            let rows = report[rows].as_array().expect("a list");
            BTreeSet::from_iter(rows.iter().map(|row| row[key].to_string()))
        };
        let opened = names("scenarios", "name");
        assert_eq!(opened.len(), files.len(), "{release}");
        assert_eq!(names("measures", "scenario"), opened, "no lock runs some files of {release}");
    }
}

#[test]
fn an_ignored_setting_gets_a_warning_with_its_line() {
    let directory = fixture(FIRST, "catalogue");
    let warnings = |arguments: &str| {
        locklab(&directory, &format!("run {arguments} --quiet --max-events 100")).accepted().stderr
    };
    for (arguments, warning) in [
        ("primary-cut-off.toml ttl-replicated", ":6: `servers` has no effect on `ttl-replicated`"),
        ("server-power-failure-unsynced.toml raft", ":6: `persist` has no effect on `raft`"),
        ("primary-cut-off.toml ttl-replicated --hold 1s", ":6: `servers` has no effect on"),
    ] {
        let warnings = warnings(arguments);
        assert!(warnings.contains(warning), "{arguments}: {warnings}");
    }
    assert_eq!(warnings("partition-bridge.toml raft"), "");
    assert_eq!(warnings("server-power-failure-unsynced.toml ttl"), "");
}

/// Loads a scenario file with these lines after its name.
fn load(lines: &str) -> Result<Scenario, String> {
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(&file, format!("name = \"old\"\n{lines}")).expect("writable");
    Scenario::load(file.path(), &KnownLocks::builtin()).map_err(|error| error.to_string())
}

/// The expected numbers are those that the first release computed.
#[test]
fn the_number_of_servers_keeps_its_effect() {
    for (lock, lines, servers) in [
        ("raft", "servers = 1", 3),
        ("raft", "servers = 4", 4),
        ("redlock", "servers = 1", 1),
        ("two-phase", "servers = 1", 2),
        ("two-phase", "servers = 2\n[lock]\ncoordinators = 3", 4),
        ("ttl-replicated", "servers = 5", 2),
    ] {
        let scenario = load(lines).expect("the first release accepted it");
        let built = Registry::builtin().build(lock, &scenario).expect("a built-in lock");
        assert_eq!(built.servers(), servers, "{lock}: {lines}");
    }
}

#[test]
fn a_setting_reaches_exactly_the_locks_that_have_it() {
    let lines = "[lock]\nlease = \"2s\"\nwithout_lease = true\nrestart_delay = \"1s\"";
    let (scenario, locks) = (load(lines).expect("a valid file"), KnownLocks::builtin());
    let split = |name| {
        let lock = locks.get(name).expect("a built-in lock");
        let used: BTreeSet<String> = scenario.lock.of(lock).keys().cloned().collect();
        (
            Vec::from_iter(used).join(" "),
            Vec::from_iter(scenario.settings_lacked_by(lock)).join(" "),
        )
    };
    assert_eq!(split("redlock"), ("lease restart_delay".into(), "without_lease".into()));
    assert_eq!(split("two-phase"), ("without_lease".into(), "lease restart_delay".into()));
}

#[test]
fn mistakes_that_the_first_release_rejected_are_still_errors() {
    for (lines, error) in [
        ("[lock]\npersistt = \"never\"", "unknown key `persistt`"),
        ("protocols = [\"raft\"]\n[lock]\npersist = \"nevr\"", "`persist` "),
        ("[lock.ttl]\nsnapshot_every = 4", "has no setting `snapshot_every`"),
    ] {
        let message = load(lines).expect_err(lines);
        assert!(message.contains(error), "{message}");
    }
}

#[test]
fn released_scenarios_run_with_a_lock_that_their_fault_cannot_reach() {
    for name in ["partition-halves", "partition-bridge", "partition-majorities-ring"] {
        let outcome = locklab(fixture(FIRST, "catalogue"), &format!("run {name}.toml ttl -q"));
        assert_eq!(outcome.code, 3, "{name}: {outcome:?}");
    }
}
