//! `locklab-dev validate` on recorded runs.

use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

/// A directory with the runs of redis-py in the standard scenarios, split over two shard files.
fn recorded() -> TempDir {
    let directory = tempfile::tempdir().expect("a directory");
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios/validation");
    let text = std::fs::read_to_string(source.join("redis-py.jsonl")).expect("it was recorded");
    let lines: Vec<&str> = text.lines().filter(|line| !line.contains("random-")).collect();
    for (name, part) in ["a.jsonl", "b.jsonl"].iter().zip(lines.chunks(lines.len().div_ceil(2))) {
        std::fs::write(directory.path().join(name), part.join("\n")).expect("it is writable");
    }
    directory
}

#[track_caller]
fn assert_prints(directory: &TempDir, line: &str, code: i32, phrase: &str) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_locklab-dev"));
    let output = command.current_dir(directory).args(line.split(' ')).output().expect("it runs");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    assert_eq!(output.status.code(), Some(code), "{text}");
    assert!(text.contains(phrase), "no `{phrase}` in: {text}");
}

#[test]
fn recorded_runs_are_merged_and_not_repeated() {
    let directory = recorded();
    for _ in 0..2 {
        assert_prints(&directory, "validate redis-py --dir . --scenarios 0 --seeds 1", 0, "agree");
    }
    assert!(directory.path().join("results.json").exists());
    assert!(!directory.path().join("redis-py.jsonl").exists(), "the library was run");
}

#[test]
fn a_wrong_profile_fails_and_saves_nothing() {
    let directory = recorded();
    let line = "validate redis-py --dir . --recorded --set persist=always";
    assert_prints(&directory, line, 1, "optimistic: mutual-exclusion in server-restart");
    assert!(!directory.path().join("results.json").exists());
}

#[test]
fn a_product_without_runs_is_not_a_pass() {
    assert_prints(&recorded(), "validate redisson --dir . --recorded", 3, "no runs for redisson");
}

#[test]
fn bad_input_is_rejected() {
    let directory = recorded();
    assert_prints(&directory, "validate terraform --recorded", 2, "`terraform`");
    assert_prints(&directory, "validate --recorded --dir nowhere", 2, "cannot read `nowhere`");
    assert_prints(&directory, "validate redis-py --print nothing", 2, "long-job");
    assert_prints(
        &directory,
        "validate redis-py --dir . --recorded --set persits=never",
        2,
        "persits",
    );
    std::fs::write(directory.path().join("c.jsonl"), "{\"scenario\":").expect("it is writable");
    assert_prints(&directory, "validate --dir . --recorded", 2, "c.jsonl:1: not a recorded run");
}
