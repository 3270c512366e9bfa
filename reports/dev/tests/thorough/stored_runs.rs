//! The runs and limits that earlier releases recorded are used again, and give the same results.

use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use tempfile::TempDir;

fn fixture(release: &str, file: &str) -> PathBuf {
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/compatibility/fixtures");
    fixtures.join(release).join("validation").join(file)
}

fn json(path: PathBuf) -> Value {
    fs::read_to_string(path).expect("it is readable").parse().expect("valid JSON")
}

/// Runs `validate` in a directory with copies of these fixtures.
fn validate(files: &[PathBuf], options: &str) -> (TempDir, Output) {
    let directory = tempfile::tempdir().expect("a directory");
    for file in files {
        let copy = directory.path().join(file.file_name().expect("a name"));
        fs::copy(file, copy).expect("it is writable");
    }
    let mut command = Command::new(env!("CARGO_BIN_EXE_locklab-dev"));
    command.args(["validate", "--dir", "."]).args(options.split(' ')).current_dir(&directory);
    let output = command.output().expect("it runs");
    (directory, output)
}

#[test]
fn recorded_runs_are_all_used() {
    for (release, options, runs) in
        [("ed974457", "--recorded --pairs pairs.toml", 21), ("0e66e371", "--recorded", 13)]
    {
        let files = [fixture(release, "redis-py.jsonl"), fixture("ed974457", "pairs.toml")];
        let (directory, output) = validate(&files, &format!("redis-py {options}"));
        let results = json(directory.path().join("results.json"));
        assert_eq!(results[0]["library_runs"], runs, "{output:?}");
        let stored = json(fixture(release, "results.json"));
        for (key, value) in stored[0].as_object().expect("a result") {
            assert_eq!(results[0][key], *value, "{release}: {key}");
        }
    }
}

#[test]
fn measured_limits_are_reused() {
    for release in ["2e3c9c46", "0e66e371"] {
        let files = [fixture(release, "limits.json"), fixture("ed974457", "pairs.toml")];
        let (directory, output) = validate(&files, "--limits --pairs pairs.toml");
        assert!(
            output.status.success() && output.stderr.is_empty(),
            "it measured again: {output:?}"
        );
        assert_eq!(
            json(directory.path().join("limits.json")),
            json(fixture(release, "limits.json"))
        );
    }
}
