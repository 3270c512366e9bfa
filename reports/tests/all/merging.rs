//! `locklab merge`: large files, lost and stale shards, and its outputs.

use crate::program::{locklab_in, stderr};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

/// Runs a command, checks its exit code, and returns its standard error.
#[track_caller]
fn run(directory: &Path, command: &str, code: i32) -> String {
    let output = locklab_in(directory, &Vec::from_iter(command.split(' ')));
    assert_eq!(output.status.code(), Some(code), "{command}: {}", stderr(&output));
    stderr(&output)
}

fn read(directory: &Path, name: &str) -> String {
    fs::read_to_string(directory.join(name)).expect("it was written")
}

/// Returns a directory with two searches, `100.json` and `200.json`, which start at those seeds.
fn searches() -> tempfile::TempDir {
    let directory = tempfile::tempdir().expect("a directory");
    for seed in [100, 200] {
        let search = format!("search ttl --runs 2 --first-seed {seed} --json {seed}.json");
        run(directory.path(), &search, 3);
    }
    directory
}

#[test]
fn only_files_that_locklab_wrote_may_exceed_the_size_limit() {
    let directory = tempfile::tempdir().expect("a directory");
    let directory = directory.path();
    run(directory, "compare ttl --scenario calm --seeds 1 --json report", 0);
    run(directory, "gate --baseline baseline --report report --update", 0);
    // An invalid byte ends the command as soon as the file is read, which saves parsing it.
    let enlarge = |name: &str, start: &str| {
        let path = directory.join(name);
        fs::write(&path, [start.as_bytes(), b"\xff"].concat()).expect("written");
        let file = fs::File::options().write(true).open(path).expect("opened");
        file.set_len(129 << 20).expect("enlarged");
    };
    enlarge("large-report", &read(directory, "report"));
    enlarge("large-baseline", &read(directory, "baseline"));
    enlarge("foreign", "{\"schema\": \"other/1\"}");
    for (command, message) in [
        ("merge large-report -o all", "is not UTF-8 text"),
        ("report large-report", "is not UTF-8 text"),
        ("gate --baseline baseline --report large-report", "is not UTF-8 text"),
        ("gate --baseline large-baseline", "is not UTF-8 text"),
        ("merge foreign -o all", "larger than 128 MiB"),
    ] {
        let error = run(directory, command, 2);
        assert!(error.contains(message), "{command}: {error}");
    }
}

#[test]
fn a_lost_or_stale_search_fails_the_merge() {
    let directory = searches();
    let directory = directory.path();
    for (options, message) in [
        ("--expect 3", "expected 3 files, but got 2: `100.json`, `200.json`"),
        ("--expect 1", "pass only the files of this run"),
        ("--min-seed 101", "`100.json` is stale: it starts at seed 100"),
    ] {
        let error = run(directory, &format!("merge 100.json 200.json -o all {options}"), 2);
        assert!(error.contains(message), "{error}");
        assert!(!directory.join("all").exists());
    }
    run(directory, "merge 100.json 200.json -o all --expect 2 --min-seed 100", 3);
}

#[test]
fn a_merged_search_has_a_junit_failure_for_each_violated_promise() {
    let directory = searches();
    let directory = directory.path();
    let merge = "merge 100.json 200.json -o all --junit junit --markdown comment";
    run(directory, merge, 3);
    let junit = read(directory, "junit");
    assert!(junit.contains("classname=\"ttl.search\"") && !junit.contains("<failure"), "{junit}");
    assert!(junit.contains("<error message=\"the search did not cover "), "{junit}");

    let mut summary: Value = serde_json::from_str(&read(directory, "200.json")).expect("JSON");
    let finding = |reason: &str| {
        json!({ "protocol": "ttl", "guarantee": "progress", "shape": reason, "seed": 201,
                "run": 2, "times": 1, "without_faults": false, "reason": reason })
    };
    summary["findings"] = json!([finding("stuck"), finding("<b>\u{1b}")]);
    fs::write(directory.join("200.json"), summary.to_string()).expect("written");
    run(directory, merge, 1);
    let (junit, comment) = (read(directory, "junit"), read(directory, "comment"));
    assert_eq!(junit.matches("<failure").count(), 1, "{junit}");
    assert_eq!(junit.matches("name=\"progress\"").count(), 1, "{junit}");
    assert!(comment.starts_with("## \u{274c} Locklab search: 2 findings in 4 runs"), "{comment}");
    for text in [junit, comment] {
        assert!(text.contains("(seed 201): stuck") && text.contains("&lt;b&gt;"), "{text}");
        assert!(!text.contains('\u{1b}'), "{text}");
    }
}

#[test]
fn a_merged_comparison_has_the_files_of_an_unsharded_one() {
    let directory = tempfile::tempdir().expect("a directory");
    let directory = directory.path();
    let compare = "compare ttl redlock --scenario calm --scenario gc-pause-past-lease --seeds 2";
    run(directory, &format!("{compare} --json a.json --junit a.xml --markdown a.md"), 0);
    run(directory, &format!("{compare} --shard 1/2 --json 1"), 0);
    run(directory, &format!("{compare} --shard 2/2 --json 2"), 0);
    run(directory, "merge 2 1 -o b.json --junit b.xml --markdown b.md", 0);
    for kind in ["json", "xml", "md"] {
        assert_eq!(read(directory, &format!("a.{kind}")), read(directory, &format!("b.{kind}")));
    }
    assert!(run(directory, "merge 2 1 -o b.json --min-seed 2", 2).contains("`1` is stale"));
}

#[test]
fn a_page_lists_only_the_first_hundred_runs() {
    let directory = tempfile::tempdir().expect("a directory");
    let directory = directory.path();
    let scenario = "name = \"short\"\nclients = 2\nheal_at = \"1s\"\n";
    fs::write(directory.join("short.toml"), scenario).expect("written");
    run(directory, "compare ttl --scenario short.toml --seeds 101 --html page", 0);
    let page = read(directory, "page");
    assert!(page.contains("[100,[],") && !page.contains("[101,[],"));
}
