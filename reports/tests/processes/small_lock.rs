//! Builds the examples that tests run, which Cargo skips when a test target is selected.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| example("small-lock"));

pub(crate) fn example(example: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_BIN_EXE_locklab")).parent().expect("a directory");
    let name = directory.file_name().expect("a profile's directory");
    let output = Command::new(env!("CARGO"))
        .args(["build", "--locked", "--example", example, "--profile"])
        .arg(if name == "debug" { "dev".as_ref() } else { name })
        .arg("--target-dir")
        .arg(directory.parent().expect("a target directory"))
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    directory.join("examples").join(example)
}

/// Returns the path of the program, built with the profile of the tests.
pub(crate) fn small_lock() -> PathBuf {
    PROGRAM.clone()
}
