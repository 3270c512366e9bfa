//! Scenario files, reports and names of files by strangers are shown as mere text: no
//! script in a page, no command for a terminal, no mention, link or heading in Markdown.

mod crafted;

use crate::browser::{all_well, browser};
use crate::program::{command, locklab_in, stderr, stdout};
use crafted::{HOSTILE, crafted, extreme};
use locklab_contract::contract::Guarantee;
use locklab_formats::checks::ModelReport;
use locklab_formats::gate::Baseline;
use locklab_formats::html;
use locklab_formats::report::Report;
use locklab_formats::summary::Summary;
use std::fs;
use std::path::Path;
use std::sync::OnceLock;

/// The words of a report that its page knows; without them it has less to open.
fn words() -> Vec<&'static str> {
    let marks = ["event", "consequence", "fault", "break", "fold"];
    Guarantee::ALL.into_iter().map(Guarantee::name).chain(marks).collect()
}

/// A report and a check of the model, made once.
fn records() -> &'static [String; 2] {
    static RECORDS: OnceLock<[String; 2]> = OnceLock::new();
    RECORDS.get_or_init(|| {
        let folder = tempfile::tempdir().expect("a folder");
        let scenarios = ["calm", "gc-pause-past-lease", "cut-both-ways"];
        let scenarios = scenarios.iter().flat_map(|scenario| ["--scenario", scenario]);
        let protocols = ["ttl-naive", "ttl", "raft"].iter().flat_map(|lock| ["--protocol", lock]);
        let mut compare = command(&["compare", "--seeds", "6", "--quiet", "--json", "report.json"]);
        compare.args(scenarios).args(protocols).current_dir(&folder).output().expect("it runs");
        locklab_in(folder.path(), &["check", "ttl-naive", "--quiet", "--json", "check.json"]);
        ["report.json", "check.json"]
            .map(|name| fs::read_to_string(folder.path().join(name)).expect("it was written"))
    })
}

/// Writes a report with checks of the model, all of whose texts are hostile but for these words, and a
/// page, a file for a CI and a comment that are made of it.
fn crafted_report(folder: &Path, kept: &[&str]) {
    let [report, check] = records();
    let report = crafted(report, kept, &|text| Report::from_json(text).is_ok());
    let check = crafted(check, kept, &|text| ModelReport::from_json(text).is_ok());
    fs::write(folder.join("report.json"), report).expect("written");
    fs::write(folder.join("check.json"), check).expect("written");
    let join = ["report", "report.json", "--check", "check.json", "--json", "joined.json"];
    let files = ["--html", "page.html", "--junit", "tests.xml", "--markdown", "comment.md"];
    let output = locklab_in(folder, &[&join[..], &files].concat());
    assert!(output.status.code().is_some_and(|code| code != 2), "{}", stderr(&output));
    fs::write(folder.join("tables.txt"), &output.stdout).expect("written");
}

/// The first character that a terminal would obey or hide.
fn hidden(text: &str) -> Option<char> {
    let is_hidden = |sign: char| {
        (sign.is_control() && !"\n\t".contains(sign))
            || ('\u{200b}'..='\u{200f}').contains(&sign)
            || ('\u{2028}'..='\u{202e}').contains(&sign)
    };
    text.chars().find(|sign| is_hidden(*sign))
}

#[test]
fn a_crafted_report_is_shown_as_text_everywhere() {
    let folder = tempfile::tempdir().expect("a folder");
    crafted_report(folder.path(), &[]);
    let read = |name: &str| fs::read_to_string(folder.path().join(name)).expect("it was written");
    for name in ["tables.txt", "tests.xml", "comment.md", "page.html"] {
        let text = read(name);
        assert_eq!(hidden(&text), None, "{name}");
        assert!(text.contains(r"\u{1b}[2J") || text.contains(r"\\u{1b}\[2J"), "{name} hides it");
    }
    // A line of a table or a list may begin with its text, but not with a part of it.
    assert!(!read("tables.txt").lines().any(|line| line.starts_with("# @evil")));
    let comment = read("comment.md");
    // What stands in a block of code is no markup; every block ends where it should.
    let mut fence: Option<&str> = None;
    for line in comment.lines() {
        let ticks = line.trim_start().split(|sign| sign != '`').next().unwrap_or_default();
        match fence {
            Some(open) if line.trim() == open => fence = None,
            Some(_) => {}
            None if ticks.len() >= 3 => fence = Some(ticks),
            None => {
                let evil = ["@evil", "#1", "GH-1", "://evil", "www.evil", "<img", "<script", "-->"];
                let found = evil.iter().find(|evil| line.contains(**evil));
                assert_eq!(found, None, "{line}");
            }
        }
    }
    assert_eq!(fence, None, "a block of code goes on to the end");
    // What is written for programs is what was read.
    let joined = Report::from_json(&read("joined.json")).expect("a report");
    assert!(joined.protocols[0].about.starts_with(HOSTILE));
}

#[test]
#[ignore = "needs Chromium"]
fn a_report_of_absurd_numbers_is_shown() {
    let folder = tempfile::tempdir().expect("a folder");
    let compare = ["compare", "--seeds", "2", "--quiet", "--json", "report.json"];
    let what = ["--protocol", "ttl", "--scenario", "calm", "--scenario", "gc-pause-past-lease"];
    locklab_in(folder.path(), &[&compare[..], &what].concat());
    let text = fs::read_to_string(folder.path().join("report.json")).expect("it was written");
    let text = extreme(&text, &|text| Report::from_json(text).is_ok());
    fs::write(folder.path().join("report.json"), text).expect("written");
    let files = ["--html", "page.html", "--junit", "tests.xml", "--markdown", "comment.md"];
    let output = locklab_in(folder.path(), &[&["report", "report.json"], &files[..]].concat());
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let browser = browser();
    all_well(&browser, &folder.path().join("page.html"), "details");
}

#[test]
#[ignore = "needs Chromium"]
fn no_text_of_a_report_becomes_a_script() {
    let browser = browser();
    let folder = tempfile::tempdir().expect("a folder");
    let page = folder.path().join("page.html");
    crafted_report(folder.path(), &[]);
    all_well(&browser, &page, "details");
    crafted_report(folder.path(), &words());
    all_well(&browser, &page, "report");
    let text = fs::read_to_string(folder.path().join("joined.json")).expect("it was written");
    let report = Report::from_json(&text).expect("a report");
    let broken = report.failures.first().expect("something broke");
    fs::write(&page, html::run(broken, HOSTILE, &[HOSTILE], None)).expect("written");
    all_well(&browser, &page, "run");
}

#[test]
fn a_scenario_file_and_its_name_give_no_commands_to_a_terminal() {
    let folder = tempfile::tempdir().expect("a folder");
    let name = "evil\u{1b}[2J\u{202e}.toml";
    let write = |text: &str| fs::write(folder.path().join(name), text).expect("written");
    let run = ["run", name, "--protocol", "ttl"];
    write("name = \"mine\"\nabout = \"a\\u001b[2Jb\\u202ec\"\nsource = \"\\u009b2J\"\n");
    let output = locklab_in(folder.path(), &run);
    let story = stdout(&output);
    assert!(story.contains(r"a\u{1b}[2Jb\u{202e}c"), "{story:.500}");
    assert_eq!(hidden(&story), None);
    let said = |arguments: &[&str]| {
        let output = locklab_in(folder.path(), arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        let said = stderr(&output);
        assert_eq!(hidden(&said), None, "{arguments:?}: {said:?}");
        assert!(said.contains(r"\u{1b}[2J"), "{arguments:?}: {said}");
        assert!(!said.lines().any(|line| line.starts_with("fake")), "{arguments:?}: {said}");
    };
    write("name = \"mine\"\n\"\\u001b[2J\\nfake\" = 1\n");
    said(&run);
    write("name = \"\\u001b[2J\\nfake\"\n");
    said(&run);
    said(&["report", name]);
    said(&["compare", "--json", &format!("{name}/report.json")]);
    said(&["compare", "--protocol", "\u{1b}[2J\nfake"]);
    said(&["replay", "\u{1b}[2J\nfake"]);
    said(&["--wrong\u{1b}[2J\nfake"]);
    said(&["compare", "--seeds", "\u{1b}[2J\nfake"]);
}

/// Baselines, summaries of searches and failures come from strangers, too.
#[test]
fn whatever_is_read_gives_no_commands_to_a_terminal() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = |name: &str| folder.path().join(name);
    let read = |name: &str| fs::read_to_string(path(name)).expect("it was written");
    let shown = |arguments: &[&str]| {
        let output = locklab_in(folder.path(), arguments);
        let text = format!("{}{}", stdout(&output), stderr(&output));
        assert_eq!(hidden(&text), None, "{arguments:?}: {text}");
        assert!(text.contains(r"\u{1b}[2J"), "{arguments:?}: {text}");
        assert!(!text.lines().any(|line| line.starts_with("# @evil")), "{arguments:?}: {text}");
    };
    fs::write(path("report.json"), &records()[0]).expect("written");
    let gate = ["gate", "--baseline", "baseline.json", "--report", "report.json"];
    locklab_in(folder.path(), &[&gate[..], &["--update"]].concat());
    let baseline = crafted(&read("baseline.json"), &[], &|text| Baseline::from_json(text).is_ok());
    fs::write(path("baseline.json"), baseline).expect("written");
    shown(&gate);
    for part in ["1", "2"] {
        let search = ["search", "--protocol", "ttl", "--runs", "4", "--quiet", "--json", part];
        locklab_in(folder.path(), &[&search[..], &["--shard", &format!("{part}/2")]].concat());
        let summary = crafted(&read(part), &[], &|text| Summary::from_json(text).is_ok());
        fs::write(path(part), summary).expect("written");
    }
    shown(&["merge", "1", "2", "-o", "whole"]);
    let kept = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios/regressions");
    let kept = kept.join("ttl-gc-pause-mutual-exclusion");
    for name in ["scenario.toml", "schedule.json", "finding.json"] {
        fs::copy(kept.join(name), path(name)).expect("copied");
    }
    let hash = "\"hash\": \"";
    let hostile = serde_json::to_string(HOSTILE).expect("JSON");
    let finding =
        read("finding.json").replace(hash, &format!("{hash}{}", hostile.trim_matches('"')));
    fs::write(path("finding.json"), finding).expect("written");
    shown(&["replay", "."]);
}

#[test]
fn the_command_for_a_file_with_a_strange_name_can_be_seen_and_pasted() {
    let folder = tempfile::tempdir().expect("a folder");
    let name = "it's \u{1b}[2J\n.toml";
    let fault = "when = { event = \"granted\" }\npause = { target = \"subject\", for = \"15s\" }";
    let text = format!("name = \"mine\"\n\n[[fault]]\n{fault}\n");
    fs::write(folder.path().join(name), text).expect("written");
    let run = ["run", name, "--protocol", "ttl", "--seeds", "1", "--quiet"];
    let output = locklab_in(folder.path(), &run);
    let command = r"run $'it\'s \x1b[2J\x0a.toml' --protocol ttl --seed 1";
    assert!(stdout(&output).contains(command), "{}{}", stdout(&output), stderr(&output));
}
