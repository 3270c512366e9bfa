//! `gate` and `report` with reports of `locklab test`, and its names among the guarantees.

use crate::program::{locklab_in, stderr, stdout};
use serde_json::{Value, json};
use tempfile::TempDir;

const GATE: &str = "gate --baseline old.json --report new.json";

fn finding(guarantee: &str, faults: &[&str]) -> Value {
    json!({
        "guarantee": guarantee, "faults": faults, "summary": "<b>c1\u{1b}[31m lost", "lease_ms": 2000,
        "found_after_seconds": 1.0, "found_after_runs": 3, "occurrences": 1, "reproducible": true,
        "story": [{ "at": 0, "node": "c1", "kind": "call", "text": "calls acquire(L1)" }],
        "replay": "locklab replay findings/one",
    })
}

/// A complete test with a known leak, and a limit of the design.
fn report() -> Value {
    let row = |name, runs| json!({ "guarantee": name, "exercised_runs": runs });
    json!({
        "schema": "locklab/test/1", "lock": "mine@redis", "library": "mine 1", "declares": ["leases"],
        "lease_ms": 2000, "shards": [1], "shard_count": 1, "seconds": 1.0, "adapter_checks": [],
        "suite": { "done": 26, "planned": 26 }, "boundaries": { "done": 0, "planned": 0 },
        "search_runs": 0, "inconclusive_runs": 0,
        "guarantees": [row("mutual-exclusion", 9), row("owner-isolation", 2), row("no-leak", 9), row("fairness", 0)],
        "findings": [finding("no-leak", &["crash"])],
        "design_limits": [{ "guarantee": "mutual-exclusion", "assumption": "no holder pauses", "runs": 1, "example": "c1 paused" }],
        "warnings": [], "interrupted": false,
    })
}

/// A directory with `old.json`, and with `new.json`, which differs in these keys.
fn changed(keys: &Value) -> TempDir {
    let (directory, mut new) = (tempfile::tempdir().unwrap(), report());
    new.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
    std::fs::write(directory.path().join("old.json"), report().to_string()).unwrap();
    std::fs::write(directory.path().join("new.json"), new.to_string()).unwrap();
    directory
}

#[track_caller]
fn expect(directory: &TempDir, command: &str, code: i32, part: &str) {
    let output = locklab_in(directory.path(), &Vec::from_iter(command.split(' ')));
    let text = stdout(&output) + &stderr(&output);
    assert_eq!(output.status.code(), Some(code), "{command}:\n{text}");
    assert!(!text.contains('\u{1b}'), "{command}:\n{text}");
    let words = Vec::from_iter(text.split_whitespace()).join(" ");
    assert!(words.contains(part), "{command}: {part:?} is not in:\n{text}");
}

fn read(directory: &TempDir, name: &str) -> String {
    std::fs::read_to_string(directory.path().join(name)).unwrap()
}

#[test]
fn only_a_finding_that_the_baseline_does_not_explain_fails() {
    for (guarantee, faults, code, part) in [
        ("no-leak", &["crash"][..], 0, "1 known bug, 0 regressions, 0 other changes"),
        ("no-leak", &["crash", "reset"], 0, "1 known bug, 0 regressions, 0 other changes"),
        ("no-leak", &["reset"], 1, "BREAKS no-leak-reset not found -> violated"),
        ("no-leak", &[], 1, "BREAKS no-leak not found -> violated"),
        ("owner-isolation", &["crash"], 1, "locklab replay findings/one"),
    ] {
        expect(&changed(&json!({ "findings": [finding(guarantee, faults)] })), GATE, code, part);
    }
    let mut other_cause = finding("no-leak", &["crash"]);
    other_cause["summary"] = json!("renewal-stops: c1 renewed after its release");
    expect(&changed(&json!({ "findings": [other_cause] })), GATE, 1, "BREAKS renewal-stops-crash");
    expect(&changed(&json!({ "findings": [] })), GATE, 0, "better no-leak-crash");
}

#[test]
fn a_test_that_shows_less_than_its_baseline_does_not_pass() {
    let mut rows = report()["guarantees"].clone();
    rows[1]["exercised_runs"] = json!(0);
    let fatal = json!([{ "name": "starts", "problem": "no", "is_fatal": true }]);
    for (keys, code, part) in [
        (json!({ "guarantees": rows }), 1, "NOT TESTED owner-isolation"),
        (json!({ "guarantees": [] }), 1, "NOT TESTED mutual-exclusion"),
        (json!({ "suite": { "done": 3, "planned": 26 } }), 1, "only 3 of 26 standard cases"),
        (json!({ "interrupted": true }), 2, "interrupted"),
        (json!({ "shard_count": 2 }), 2, "1 of 2 shards"),
        (json!({ "adapter_checks": fatal }), 2, "the library was not tested"),
        (json!({ "lock": "other@redis" }), 2, "the baseline is of `mine@redis`"),
        (json!({ "schema": "locklab/test/9" }), 2, "this version reads `locklab/test/2`"),
        (json!({ "schema": "locklab/report/2" }), 2, "it is a comparison report"),
    ] {
        expect(&changed(&keys), GATE, code, part);
    }
    expect(&changed(&json!({})), "gate --baseline old.json", 2, "add `--report FILE`");
}

#[test]
fn an_update_accepts_a_regression_that_all_outputs_showed() {
    let directory = changed(&json!({ "findings": [finding("no-leak", &["reset"])] }));
    expect(&directory, &format!("{GATE} --junit gate.xml --markdown gate.md"), 1, "--update");
    assert_eq!(read(&directory, "gate.xml").matches("<failure").count(), 1);
    let comment = read(&directory, "gate.md");
    assert!(comment.contains("RED") && comment.contains("&lt;b&gt;"), "{comment}");
    expect(&directory, &format!("{GATE} --update"), 0, "baseline updated");
    expect(&directory, GATE, 0, "the gate is green");
    expect(&directory, "gate --baseline first.json --report new.json --update", 0, "updated");
    assert_eq!(read(&directory, "first.json"), read(&directory, "new.json"));
}

#[test]
fn neither_the_baseline_nor_the_design_excuses_a_required_guarantee() {
    let directory = changed(&json!({}));
    for (name, code, part) in [
        ("no-leak", 1, "no-leak-crash required -> violated"),
        ("progress", 1, "no-leak-crash required -> violated"),
        ("mutual-exclusion", 1, "no holder pauses"),
        ("fairness", 1, "required -> not exercised"),
        ("token-order", 1, "required -> not exercised"),
        ("owner-isolation,lease-kept", 0, "green"),
        ("no-lost-update", 2, "`test` does not check `no-lost-update`"),
    ] {
        expect(&directory, &format!("{GATE} --require {name}"), code, part);
    }
}

#[test]
fn a_guarantee_that_has_limits_does_not_simply_hold() {
    expect(&changed(&json!({})), "report new.json", 1, "held in 9 runs, within the limits below");
    let mut limits = report()["design_limits"].clone();
    limits[0]["assumption"] = json!("no server restarts, because this deployment then loses locks");
    let directory = changed(&json!({ "design_limits": limits }));
    expect(&directory, "report new.json", 1, "held in 9 runs, but not after a server fault");
    expect(&directory, "report new.json", 1, "c1 paused");
}

#[test]
fn a_report_begins_with_its_verdict_and_the_limit_of_every_lease() {
    let mut limits = report()["design_limits"].clone();
    limits[0]["assumption"] = json!("a holder finishes within 75% of its lease");
    let directory = changed(&json!({ "findings": [], "design_limits": limits }));
    let text = stdout(&locklab_in(directory.path(), &["report", "new.json"]));
    assert!(text.starts_with("No bugs were found in mine 1.\n\nLike every lock"), "{text}");
    expect(&directory, "report new.json", 0, "fencing token. c1 paused mine 1");
}

#[test]
fn a_saved_report_is_rendered_in_every_format() {
    let directory = changed(&json!({}));
    expect(
        &directory,
        "report old.json --html a --junit b --markdown c --json d",
        1,
        "BUG no-leak",
    );
    assert!(["a", "b", "c", "d"].iter().all(|name| read(&directory, name).contains("no-leak")));
    expect(&directory, "report old.json --format details", 1, "calls acquire(L1)");
    expect(&directory, "report old.json --format markdown", 1, "| `no-leak` | VIOLATED |");
    expect(&changed(&json!({ "findings": [] })), "report new.json", 0, "No bugs were found");
}

#[test]
fn scenarios_check_a_name_of_the_test_as_part_of_its_guarantee() {
    let directory = changed(&json!({}));
    for name in
        "mutual-exclusion usable-grant holder-keeps-lock renewal-survives-errors loss-reported \
        owner-isolation token-order no-leak no-lost-wakeup no-deadlock fairness"
            .split_whitespace()
    {
        expect(&directory, "list guarantees --json", 0, &format!("\"name\": \"{name}\""));
    }
    let run = "run gc-pause-past-lease ttl --quiet --require";
    expect(&directory, &format!("{run} no-leak"), 0, "`no-leak` as part of `progress`");
    expect(&directory, &format!("{run} loss-reported"), 1, "as part of `mutual-exclusion`");
    expect(&directory, &format!("{run} fairness"), 2, "only `test` checks `fairness`");
}
