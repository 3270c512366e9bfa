//! Scenario paths in a baseline are relative to the baseline.

use crate::program::{locklab_in, stderr};
use locklab_formats::gate::Baseline;
use std::fs;
use std::path::Path;
use tempfile::TempDir;

/// Runs a command that must succeed, and returns its warnings.
#[track_caller]
fn run(directory: &Path, command: &str) -> String {
    let output = locklab_in(directory, &Vec::from_iter(command.split(' ')));
    assert_eq!(output.status.code(), Some(0), "{command}: {output:?}");
    stderr(&output)
}

/// A project with `faults/mine.toml` and its baseline in `ci/b.json`.
fn project() -> TempDir {
    let project = tempfile::tempdir().expect("a temporary directory");
    for directory in ["ci", "faults"] {
        fs::create_dir(project.path().join(directory)).expect("writable");
    }
    super::scenario(&project.path().join("faults"), "1s");
    run(
        project.path(),
        "compare --protocol ttl --scenario faults/mine.toml --seeds 1 --json r.json",
    );
    run(project.path(), "gate --baseline ci/b.json --report r.json --update");
    project
}

fn stored_path(project: &Path) -> String {
    let text = fs::read_to_string(project.join("ci/b.json")).expect("readable");
    Baseline::from_json(&text).expect("a baseline").scenarios[0].path.clone().expect("a path")
}

#[test]
fn the_gate_runs_and_updates_from_any_directory() {
    let project = project();
    let (top, ci) = (project.path(), project.path().join("ci"));
    assert_eq!(stored_path(top), "../faults/mine.toml");
    for (directory, command) in [
        (top, "gate --baseline ci/b.json"),
        (top, "gate --baseline ci/b.json --update"),
        (&ci, "gate --baseline b.json"),
        (&ci, "gate --baseline b.json --report ../r.json --update"),
        (&top.join("faults"), "gate --baseline ../ci/b.json --update"),
    ] {
        assert_eq!(run(directory, command), "");
        assert_eq!(stored_path(top), "../faults/mine.toml", "{command}");
    }
}

#[test]
fn an_old_path_from_the_working_directory_still_works() {
    let project = project();
    let (top, file) = (project.path(), project.path().join("ci/b.json"));
    fs::write(&file, fs::read_to_string(&file).expect("readable").replace("../", ""))
        .expect("writable");
    assert!(run(top, "gate --baseline ci/b.json").contains("from the working directory"));
    run(top, "gate --baseline ci/b.json --update");
    assert_eq!(stored_path(top), "../faults/mine.toml");
}

#[test]
fn a_file_next_to_the_baseline_wins_over_one_in_the_working_directory() {
    let project = project();
    let other = project.path().join("other");
    fs::create_dir_all(other.join("work")).expect("writable");
    fs::create_dir_all(other.join("faults")).expect("writable");
    super::scenario(&other.join("faults"), "15s");
    let warning = run(&other.join("work"), "gate --baseline ../../ci/b.json");
    assert!(warning.contains("not `../faults/mine.toml`"), "{warning}");
}
