//! Checks that every file that an earlier release stored opens, whole. See `README.md`.

mod artifacts;
mod baselines;
#[cfg(unix)]
mod env_files;
mod findings;
mod measurements;
mod names;
mod outputs;
mod replays;
mod reports;
mod scenario_files;
mod test_reports;
mod traces;

use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

// The releases, by commit.
const FIRST: &str = "75ce4a1";
const SECOND: &str = "9b66d742";
const THIRD: &str = "ed974457";
const FOURTH: &str = "2e3c9c46";
const FIFTH: &str = "124b1e5b";
const SIXTH: &str = "cffd536a";
const SEVENTH: &str = "0e66e371";
const RELEASES: [&str; 7] = [FIRST, SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH];

/// A file in the directory of these tests.
fn here(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compatibility").join(path)
}

fn fixture(release: &str, path: &str) -> PathBuf {
    here("fixtures").join(release).join(path)
}

/// The releases that have this fixture. There is at least one.
fn releases_with(path: &str) -> Vec<&'static str> {
    let releases = Vec::from_iter(RELEASES.into_iter().filter(|it| fixture(it, path).exists()));
    assert!(!releases.is_empty(), "no release has {path}");
    releases
}

/// The entries of this directory in all releases.
fn all_entries(directory: &str) -> Vec<PathBuf> {
    releases_with(directory).iter().flat_map(|it| entries(fixture(it, directory))).collect()
}

fn read(path: impl AsRef<Path>) -> String {
    let path = path.as_ref();
    std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn json(path: impl AsRef<Path>) -> Value {
    serde_json::from_str(&read(path)).expect("valid JSON")
}

/// Asserts that two values are equal, except that objects may have gained keys.
fn assert_keeps_values(path: &str, released: &Value, current: &Value) {
    match (released, current) {
        (Value::Object(fields), Value::Object(_)) => {
            for (key, value) in fields {
                assert_keeps_values(&format!("{path}.{key}"), value, &current[key]);
            }
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            for (old, new) in old.iter().zip(new) {
                assert_keeps_values(&format!("{path}[]"), old, new);
            }
        }
        _ => assert_eq!(released, current, "{path}"),
    }
}

/// The entries of a directory, sorted.
fn entries(directory: impl AsRef<Path>) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).expect("the directory exists");
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("readable").path()).collect();
    paths.sort();
    paths
}

/// Copies fixtures into a temporary directory, where commands may overwrite them.
fn scratch(release: &str, paths: &[&str]) -> TempDir {
    let directory = tempfile::tempdir().expect("a temporary directory");
    for path in paths {
        copy(&fixture(release, path), &directory.path().join(path));
    }
    directory
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to.parent().expect("not the root")).expect("writable");
    if from.is_dir() {
        for entry in entries(from) {
            copy(&entry, &to.join(entry.file_name().expect("a name")));
        }
    } else {
        std::fs::copy(from, to).expect("writable");
    }
}

/// The result of running `locklab`.
#[derive(Debug)]
struct Outcome {
    code: i32,
    stdout: String,
    stderr: String,
}

impl Outcome {
    /// Asserts that the command ended with a verdict, and not with an error or a panic.
    #[track_caller]
    fn accepted(self) -> Self {
        assert!([0, 1, 3].contains(&self.code), "exit code {}: {}", self.code, self.stderr);
        self
    }

    #[track_caller]
    fn succeeded(self) -> Self {
        assert_eq!(self.code, 0, "{self:?}");
        self
    }
}

/// Runs `locklab` with arguments that are separated by whitespace.
fn locklab(directory: impl AsRef<Path>, arguments: &str) -> Outcome {
    let output = Command::new(env!("CARGO_BIN_EXE_locklab"))
        .args(arguments.split_whitespace())
        .current_dir(directory)
        .env("COLUMNS", "200")
        .output()
        .expect("the binary runs");
    let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
    let code = output.status.code().expect("not killed by a signal");
    Outcome { code, stdout: text(output.stdout), stderr: text(output.stderr) }
}
