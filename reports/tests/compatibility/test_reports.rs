//! Stored reports of `locklab test` keep their content, merge, and serve as baselines.

#![cfg(unix)]

use crate::{
    FOURTH, SEVENTH, THIRD, assert_keeps_values, fixture, json, locklab, read, releases_with,
    scratch,
};
use serde_json::{Value, json};

const BASELINES: [&str; 2] = ["library-baseline.json", "application-baseline.json"];
const REPORTS: [&str; 5] = [
    "test-1.json",
    "test-2.json",
    "test-library.json",
    "test-application.json",
    "test-inconclusive.json",
];

/// The text that version 1 put between the values in a sentence.
const SEPARATORS: [&str; 11] = [
    "; or any part of: ",
    "also violates ",
    "accepted ",
    "signature: ",
    "coverage: ",
    "inconclusive: ",
    "; see `",
    "): ",
    ": ",
    ", ",
    " (",
];

/// The values that version 1 wrote as phrases, with their names in later versions.
const PHRASES: [(&str, &str); 3] = [
    ("too many holders", "two-holders"),
    ("the lock stays taken", "stays-taken"),
    ("cause-2", "\"number\":2"),
];

/// Asserts that each value in a sentence of version 1 is somewhere in the opened data.
#[track_caller]
fn assert_keeps_sentence(sentence: &Value, opened: &Value) {
    let sentence = sentence.as_str().expect("text");
    let mut values = sentence.to_owned();
    // The name of an invariant is a JSON string.
    if let Some(rest) = sentence.strip_prefix("invariant: ") {
        let mut stream = serde_json::Deserializer::from_str(rest).into_iter::<String>();
        let name = stream.next().expect("a name").expect("valid JSON");
        values = name + &rest[stream.byte_offset()..];
    }
    let values = SEPARATORS.iter().fold(values, |text, it| text.replace(it, "\n"));
    let opened = opened.to_string().replace('\\', "");
    for value in values.lines().map(|it| it.trim_end_matches('`').replace('\\', "")) {
        let name = PHRASES.iter().find(|(phrase, _)| *phrase == value).map(|(_, name)| name);
        let is_kept = opened.contains(&value) || name.is_some_and(|name| opened.contains(name));
        assert!(is_kept || value == "harm", "{value:?} of {sentence:?} is not in {opened}");
    }
}

/// Removes a key, and returns its value as a list.
fn take(object: &mut Value, key: &str) -> Vec<Value> {
    match object.as_object_mut().expect("an object").remove(key).expect(key) {
        Value::Array(items) => items,
        other => vec![other],
    }
}

fn assert_keeps_finding(name: &str, mut stored: Value, opened: &Value) {
    let is_remark = |line: &Value| {
        let text = line["text"].as_str().expect("text");
        ["harm: ", "signature: ", "also violates "].iter().any(|it| text.starts_with(it))
    };
    let (remarks, steps): (Vec<_>, Vec<_>) =
        take(&mut stored, "story").into_iter().partition(is_remark);
    for (index, step) in steps.iter().enumerate() {
        assert_keeps_values(name, step, &opened["story"][index]);
    }
    let remarks = remarks.into_iter().map(|line| line["text"].clone());
    for sentence in remarks.chain(take(&mut stored, "summary")).chain(take(&mut stored, "faults")) {
        assert_keeps_sentence(&sentence, opened);
    }
    assert_keeps_values(name, &stored, opened);
}

#[test]
fn reports_keep_their_values_and_render() {
    for file in REPORTS.into_iter().chain(BASELINES) {
        for release in releases_with(file) {
            let (directory, name) = (scratch(release, &[file]), format!("{release}/{file}"));
            let outputs = "--json r.json --html r.html --junit r.xml --markdown r.md";
            locklab(&directory, &format!("report {file} {outputs}")).accepted();
            let (mut stored, opened) =
                (json(fixture(release, file)), json(directory.path().join("r.json")));

            let findings = take(&mut stored, "findings");
            assert_eq!(Some(findings.len()), opened["findings"].as_array().map(Vec::len), "{name}");
            for (index, finding) in findings.into_iter().enumerate() {
                assert_keeps_finding(&name, finding, &opened["findings"][index]);
            }
            take(&mut stored, "warnings").iter().for_each(|it| assert_keeps_sentence(it, &opened));
            take(&mut stored, "schema");
            assert_keeps_values(&name, &stored, &opened);

            // The converted report is the same report.
            let show = |file| locklab(&directory, &format!("report {file}")).stdout;
            assert_eq!(show(file), show("r.json"), "{name}");
        }
    }
}

/// Asserts the exit code of `report`, and parts of its output.
#[track_caller]
fn assert_shows(release: &str, file: &str, code: i32, parts: &[&str]) {
    let outcome = locklab(fixture(release, ""), &format!("report {file}"));
    let text = Vec::from_iter(outcome.stdout.split_whitespace()).join(" ");
    assert_eq!(outcome.code, code, "{file}: {text}");
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in: {text}");
    }
}

#[test]
fn the_findings_of_a_library_keep_their_names_harms_and_signatures() {
    let parts = [
        "Found 4 bugs in toy-lock v1, apart from 1 accepted bug.",
        "BUG mutual-exclusion (too many holders):",
        "BUG owner-isolation-by-renewal:",
        r#"Signature "holder-keeps-lock" Signature "holder-keeps-lock, under pause""#,
        r#"Signature "release after a loss" Signature "release after a loss, under pause""#,
        "The server keeps its locks in memory.",
        "Our jobs are short.",
        "[holder-keeps-lock-assumes-no-errors-occur]",
        "Uncounted runs, in which a fault had no effect: 3.",
    ];
    assert_shows(SEVENTH, "test-library.json", 1, &parts);
    let signature = r#"Signature "servers-keep-locks, fault in hold, under restart or server""#;
    assert_shows(FOURTH, "library-baseline.json", 1, &[signature]);
}

#[test]
fn the_findings_of_an_application_keep_their_names_and_signatures() {
    let parts = [
        "BUG an-order-is-paid-once-never-twice:",
        "BUG an-order-is-paid-once-never-twice-cause-2:",
        "BUG an-order-is-paid-once-never-twice-after-data-loss:",
        r#"Signature "an-order-is-paid-once-never-twice, at POST /refund, under crash""#,
        r#"an order is paid "once": never twice VIOLATED workers recover held in 39 runs"#,
        "[the-faults-are-limited]",
    ];
    assert_shows(SEVENTH, "test-application.json", 1, &parts);
    assert_shows(FOURTH, "application-baseline.json", 1, &["BUG no-invoice-is-paid-twice:"]);
}

#[test]
fn an_inconclusive_report_keeps_its_reason() {
    let reason = "is inconclusive: no run had a crash or late fault";
    assert_shows(SEVENTH, "test-inconclusive.json", 3, &[reason, "Unfinished: crashes (0 of 3)"]);
}

#[test]
fn shards_merge() {
    let bugs = ["servers-keep-locks-server", "no-leak-cancel", "no-leak-crash"];
    for (release, runs, bugs) in [(THIRD, 24, &["mutual-exclusion"][..]), (SEVENTH, 137, &bugs)] {
        let directory = scratch(release, &["test-1.json", "test-2.json"]);
        let outcome =
            locklab(&directory, "merge test-1.json test-2.json -o all.json --html all.html");
        assert!(
            outcome.code == 1 && outcome.stdout.contains(&format!("{runs} runs")),
            "{outcome:?}"
        );
        assert_eq!(json(directory.path().join("all.json"))["shards"], json!([1, 2]));
        for bug in bugs {
            assert!(outcome.stdout.contains(&format!("BUG {bug}")), "{bug}: {outcome:?}");
            assert!(read(directory.path().join("all.html")).contains(bug), "{bug}");
        }
    }
}

#[test]
fn gate_knows_the_bugs_of_a_baseline_and_detects_another() {
    let directory = scratch(FOURTH, &BASELINES);
    // A library's bug is known by its signature, and an application's by its invariant.
    let changes = [("fault in hold", "fault in release"), ("is paid twice", "is lost")];
    for (baseline, (known, other)) in BASELINES.into_iter().zip(changes) {
        let released = read(fixture(FOURTH, baseline));
        for (report, code) in [(released.replace(known, other), 1), (released, 0)] {
            std::fs::write(directory.path().join("new.json"), report).expect("writable");
            let outcome =
                locklab(&directory, &format!("gate --baseline {baseline} --report new.json"));
            assert_eq!(outcome.code, code, "{baseline}: {outcome:?}");
        }
    }
}
