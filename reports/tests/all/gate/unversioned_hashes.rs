//! Baselines whose scenario hash has no version. Release 0.2.0 wrote these files.

use crate::program::{locklab_in, stderr, stdout};
use std::fs;
use tempfile::TempDir;

const FILES: [(&str, &str); 3] = [
    ("mine.toml", include_str!("unversioned-hashes/mine.toml")),
    ("baseline.json", include_str!("unversioned-hashes/baseline.json")),
    ("load.json", include_str!("unversioned-hashes/load.json")),
];

struct Project(TempDir);

impl Project {
    fn new() -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        for (name, text) in FILES {
            fs::write(directory.path().join(name), text).expect("writable");
        }
        Self(directory)
    }

    fn edit(&self, name: &str, old: &str, new: &str) {
        let file = self.0.path().join(name);
        let text = fs::read_to_string(&file).expect("readable");
        assert!(text.contains(old), "{text}");
        fs::write(file, text.replace(old, new)).expect("writable");
    }

    /// Runs a command that must end with this code, and returns all its output.
    #[track_caller]
    fn run(&self, command: &str, code: i32) -> String {
        let output = locklab_in(self.0.path(), &Vec::from_iter(command.split(' ')));
        let text = stdout(&output) + &stderr(&output);
        assert_eq!(output.status.code(), Some(code), "{text}");
        text
    }
}

const GATE: &str = "gate --baseline baseline.json";

#[test]
fn the_gate_passes_an_unchanged_lock_and_fails_its_broken_twin() {
    let project = Project::new();
    let text = project.run(GATE, 0);
    assert!(text.contains("matched by name") && !text.contains("new definition"), "{text}");
    project.edit("mine.toml", r#"lease = "10s""#, r#"lease = "2s""#);
    assert!(project.run(GATE, 1).contains("held 8/8 -> broken"));
}

#[test]
fn after_an_update_a_setting_counts_as_a_change_and_prose_does_not() {
    let project = Project::new();
    project.run(&format!("{GATE} --update"), 0);
    project.edit("mine.toml", "that the lease covers", "within the lease");
    assert!(project.run(GATE, 0).contains("0 regressions, 0 other changes"));
    project.edit("mine.toml", r#"lease = "10s""#, r#"lease = "11s""#);
    assert!(project.run(GATE, 0).contains("old definition -> new definition"));
}

#[test]
fn the_syncs_of_a_baseline_are_gated() {
    let project = Project::new();
    project.edit("baseline.json", r#"2002,"within":[1999,2005]"#, r#"1002,"within":[999,1005]"#);
    assert!(project.run(GATE, 1).contains("syncs"));
}

#[test]
fn load_compares_the_same_scenario_and_rejects_another() {
    let load = "load ttl --scenario mine.toml --rate 2 --seeds 1 --baseline load.json";
    let project = Project::new();
    assert!(!project.run(load, 0).contains("warning"));
    project.edit("load.json", r#""p99": 863043762"#, r#""p99": 400000000"#);
    assert!(project.run(load, 1).contains("WORSE"));
    // Less contention would hide that regression.
    project.edit("mine.toml", "clients = 2", "clients = 1");
    assert!(project.run(load, 2).contains("has changed"));
}
