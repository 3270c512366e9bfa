//! A long run is told, shown and written down in little memory, as a whole or a part of it.

use crate::program::{locklab_in, stderr, stdout};
use std::fs;
use std::path::Path;

/// Twenty minutes with a raft make a trace of some 300 MB.
const LONG: &str = r#"
name = "long"
heal_at = "19m"
settle = "1m"

[[fault]]
when = "5m"
pause = { target = "holder", for = "15s" }
"#;

fn folder() -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    fs::write(folder.path().join("long.toml"), LONG).expect("written");
    folder
}

#[test]
#[cfg(target_os = "linux")]
fn a_long_run_is_told_in_little_memory() {
    let folder = folder();
    // In KiB; the program takes two thirds of it to do anything at all.
    let bounded = "ulimit -v 220000 && exec \"$0\" run long.toml --protocol raft --html long.html";
    let mut command = std::process::Command::new("sh");
    command.args(["-c", bounded, env!("CARGO_BIN_EXE_locklab")]).current_dir(folder.path());
    // Otherwise glibc reserves 64 MiB of addresses for each thread, if it finds them well placed, and uses few of them.
    command.env("MALLOC_ARENA_MAX", "1");
    let output = command.output().expect("a shell runs");
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let told = stdout(&output);
    assert!(told.contains("mutual-exclusion violated"), "{told}");
    assert!(told.lines().count() < 100, "{told}");
    let page = fs::read_to_string(folder.path().join("long.html")).expect("it was written");
    assert!(page.contains("mutual-exclusion violated") && page.len() < 1_000_000);
}

/// The simulated times in seconds at which the first and the last event of a trace happened.
fn first_and_last(trace: &Path) -> (f64, f64) {
    let trace = fs::read_to_string(trace).expect("it was written");
    let at = |line: Option<&str>| {
        let line: serde_json::Value = serde_json::from_str(line.expect("a line")).expect("JSON");
        line["at"].as_f64().expect("a number") / 1e9
    };
    (at(trace.lines().next()), at(trace.lines().next_back()))
}

#[test]
fn a_part_of_a_run_is_told() {
    let folder = folder();
    let run = |options: &[&str]| {
        let run = ["run", "long.toml", "--protocol", "ttl"];
        locklab_in(folder.path(), &[&run[..], options].concat())
    };
    let output = run(&["--from", "290s", "--to", "5m 20s", "--trace", "part.jsonl"]);
    let told = stdout(&output);
    assert!(told.contains("mutual-exclusion violated") && !told.contains("all faults are healed"));
    let (first, last) = first_and_last(&folder.path().join("part.jsonl"));
    assert!((290.0..291.0).contains(&first) && (319.0..=320.0).contains(&last), "{first} {last}");
    let output = run(&["--from", "10s", "--to", "5s"]);
    assert_eq!(output.status.code(), Some(2));
    let expected = "error: --from (10.000 s) is later than --to (5.000 s)\n";
    assert_eq!(stderr(&output), expected);
}
