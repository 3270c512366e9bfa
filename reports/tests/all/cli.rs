//! The `locklab` binary, as a shell sees it.

mod model_checking;

use crate::program::{command, locklab, stderr, stdout};
use locklab_formats::report::{Report, ReportVerdict};
use std::path::Path;

/// A selection in which something breaks as expected and nothing else does.
const SMALL: [&str; 9] = [
    "compare",
    "--protocol",
    "ttl",
    "--scenario",
    "calm",
    "--scenario",
    "gc-pause-past-lease",
    "--seeds",
    "2",
];

fn small(more: &[&str]) -> Vec<&'static str> {
    let more = more.iter().map(|word| &*word.to_string().leak());
    SMALL.into_iter().chain(more).collect()
}

fn path(folder: &tempfile::TempDir, name: &str) -> String {
    folder.path().join(name).display().to_string()
}

/// The names in a folder, hidden ones too.
pub(crate) fn names(folder: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(folder).expect("a folder");
    let names = entries.map(|entry| entry.expect("a file").file_name().display().to_string());
    let mut names: Vec<String> = names.collect();
    names.sort();
    names
}

#[test]
fn without_arguments_it_says_what_to_try_first() {
    let output = locklab(&[]);
    assert_eq!(output.status.code(), Some(0));
    insta::assert_snapshot!(stdout(&output), @r"
    Locklab tests distributed locks. It injects faults and reports which guarantees are violated.

    Choose and compare locks:
      locklab choose                         find a lock for your requirements
      locklab run gc-pause-past-lease ttl    watch a lock fail, event by event
    Test your code:
      locklab test redis-py                  find bugs in a lock library
      locklab adapter new my-lock            connect your own library
    Model-check a design:
      locklab check ttl                      check every interleaving of a small system

    `locklab help` lists the commands.
    Run `locklab` as `cargo run --release --` in this checkout.
    ");
}

#[test]
fn help_tells_the_exit_codes() {
    let output = locklab(&["help"]);
    assert_eq!(output.status.code(), Some(0));
    for part in ["compare", "run", "list", "130  Interrupted by Ctrl-C"] {
        assert!(stdout(&output).contains(part), "{part}");
    }
}

#[test]
fn help_groups_commands_by_task_and_each_has_examples() {
    let help = stdout(&locklab(&["--help"]));
    assert!(help.contains("Test your code:\n  test "), "{help}");
    for name in ["mutants", "shrink", "lease"] {
        assert!(help.contains(&format!("\n  {name} ")), "{help}");
        assert!(
            stdout(&locklab(&["help", name])).contains(&format!("Examples:\n  locklab {name}"))
        );
    }
}

#[test]
fn a_report_has_many_formats_now_and_later() {
    let folder = tempfile::tempdir().expect("a folder");
    let at = |name: &str| path(&folder, name);
    let read = |name: &str| std::fs::read_to_string(folder.path().join(name)).expect("a file");
    let (json, html, junit, comment) = (at("r.json"), at("r.html"), at("r.xml"), at("r.md"));
    let files = ["--json", &json, "--html", &html, "--junit", &junit, "--markdown", &comment];
    let made = locklab(&small(&files));
    assert_eq!(made.status.code(), Some(0));
    let formats = ["r.html", "r.xml", "r.md"].map(read);
    let later = locklab(&["report", &json, "--html", &html, "--junit", &junit]);
    assert_eq!(stdout(&later), stdout(&made), "the tables too");
    assert_eq!(later.status.code(), Some(0));
    assert_eq!([read("r.html"), read("r.xml")], formats[..2]);
    let comment = stdout(&locklab(&["report", &json, "--format", "markdown"]));
    assert_eq!(comment, formats[2]);
    assert_eq!(stdout(&locklab(&["report", &json, "--format", "json"])), read("r.json"));
    for outside in ["http://", "https://", "src=", "@import", "url(http"] {
        let page = formats[0].replace("http://www.w3.org", "");
        assert!(!page.contains(outside), "{outside}");
    }
    assert!(
        formats[1].contains("<testsuite name=\"ttl\"") && formats[1].contains("failures=\"0\"")
    );
    assert!(
        formats[2].contains("no unexpected results; 1 broken verdict where no promise applies")
    );
}

#[test]
fn what_is_no_report_gets_one_clear_message() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = path(&folder, "old.json");
    let said = |text: &str| {
        std::fs::write(&file, text).expect("written");
        let output = locklab(&["report", &file]);
        assert_eq!(output.status.code(), Some(2));
        stderr(&output)
    };
    let old = said(r#"{"schema": "locklab/report/1", "cells": []}"#);
    assert!(
        old.starts_with(&format!(
            "error: `{file}` is not a report: its schema is `locklab/report/1`"
        )),
        "{old}"
    );
    assert!(said(r#"{"schema": "locklab/rep"#).contains("the file is truncated"));
    assert!(said("").contains("it is empty"));
}

#[test]
fn shells_and_man_are_told() {
    let bash = stdout(&locklab(&["completions", "bash"]));
    assert!(bash.contains("complete -F _locklab") && bash.contains("--protocol"));
    for name in ["gc-pause-past-lease", "ttl-watchdog", "redisson", "no-lost-update"] {
        assert!(bash.contains(name), "completions do not know {name}");
    }
    let page = stdout(&locklab(&["man", "compare"]));
    assert!(page.contains(".TH locklab-compare") && page.contains("Examples"), "{page}");
    assert_eq!(locklab(&["man", "nothing"]).status.code(), Some(2));
}

#[test]
fn every_list_is_there_as_text_and_as_json() {
    let lists = [
        ("protocols", "ttl"),
        ("scenarios", "gc-pause-past-lease"),
        ("guarantees", "mutual-exclusion"),
        ("faults", "clock-jump"),
        ("goals", "lease-expired-under-holder"),
    ];
    for (list, member) in lists {
        let text = locklab(&["list", list]);
        assert_eq!(text.status.code(), Some(0), "{list}");
        let text = stdout(&text);
        assert!(text.lines().any(|line| line.starts_with(member)), "{list}: {text}");
        assert!(text.lines().all(|line| line.chars().count() <= 100), "{list}: {text}");
        let json = stdout(&locklab(&["list", list, "--json"]));
        let json: Vec<serde_json::Value> = serde_json::from_str(&json).expect("JSON");
        assert!(json.iter().any(|one| one["name"] == member && one["about"].is_string()));
    }
}

/// The commands that `compare` prints have all its options, also those for other locks and scenarios.
#[test]
fn a_replay_only_warns_of_an_option_without_effect() {
    for (lock, option) in [("ticket", "--lease"), ("ttl", "--pause")] {
        let arguments = ["run", "calm", "--protocol", lock, option, "3s"];
        assert_eq!(locklab(&arguments).status.code(), Some(2));
        let replay = locklab(&[&arguments[..], &["--seed", "1"]].concat());
        assert_eq!(replay.status.code(), Some(0), "{}", stderr(&replay));
        assert!(
            stderr(&replay).starts_with(&format!("warning: `{option}`")),
            "{}",
            stderr(&replay)
        );
    }
}

#[test]
fn the_run_behind_a_cell_only_warns_of_a_lease_that_its_lock_lacks() {
    let cell = locklab(&["run", "no-fault", "ticket", "--lease", "3s"]);
    assert_eq!(cell.status.code(), Some(0), "{}", stderr(&cell));
    assert!(stderr(&cell).contains("warning: `--lease`"), "{}", stderr(&cell));
}

#[test]
fn bad_input_gets_one_clear_message() {
    let folder = tempfile::tempdir().expect("a folder");
    let nowhere = path(&folder, "broken.toml/report.json");
    let directory = folder.path().display().to_string();
    let broken = path(&folder, "broken.toml");
    std::fs::write(&broken, "name = \"x\"\nclintes = 3\n").expect("written");
    let missing = path(&folder, "missing.toml");
    let no_lease = "error: `--lease` has no effect: the selected locks do not use a lease in the selected scenarios\n";
    let cases: [(&[&str], String); 12] = [
        (&["run", "calm", "--protocol", "postgres", "--lease", "3s"], no_lease.to_owned()),
        (&["compare", "ticket", "--lease", "3s"], no_lease.to_owned()),
        (
            &["compare", "--protocol", "tttl"],
            "error: unknown lock `tttl`; did you mean `ttl`?\n".to_owned(),
        ),
        (
            &["run", "clam", "--protocol", "ttl"],
            "error: unknown scenario `clam`; did you mean `calm`?\n".to_owned(),
        ),
        (
            &["run", "calm", "--protocol", "zookeeper-quorum-xyz"],
            "error: unknown lock `zookeeper-quorum-xyz`; expected one of: ".to_owned(),
        ),
        (
            &["run", &missing, "--protocol", "ttl"],
            format!("error: {missing}: cannot be read: No such file or directory\n"),
        ),
        (&["run", &broken, "--protocol", "ttl"], format!("error: {broken}:2: unknown key")),
        (
            &["compare", "--json", &nowhere],
            format!("error: cannot write `{nowhere}`: Not a directory\n"),
        ),
        (
            &["compare", "--json", &directory],
            format!("error: cannot write `{directory}`: is a directory\n"),
        ),
        (
            &["compare", "--seeds", "0"],
            "error: invalid value '0' for '--seeds <N>': must be between 1 and 1000000\n"
                .to_owned(),
        ),
        (&["compare", "--seedz", "1"], "error: unexpected argument '--seedz' found\n".to_owned()),
        (&["lst"], "error: unrecognized subcommand 'lst'\n".to_owned()),
    ];
    for (arguments, message) in cases {
        let output = locklab(arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        assert_eq!(stdout(&output), "", "{arguments:?}");
        let said = stderr(&output);
        assert!(said.starts_with(&message), "{arguments:?} said {said:?}, not {message:?}");
        assert_eq!(said.matches("error:").count(), 1, "{said}");
        assert!(!said.contains("panicked"), "{said}");
    }
    assert_eq!(names(folder.path()), ["broken.toml"]);
}

#[test]
fn a_comparison_says_what_holds_and_what_breaks() {
    let output = locklab(&small(&[]));
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    let text = stdout(&output);
    for part in [
        "Guarantees",
        "broken N/M",
        "held*",
        "gc-pause-past-lease   mutual-exclusion",
        "No violations in: calm.",
        "cargo run --release -- run gc-pause-past-lease --protocol ttl --seed 1",
        "4 runs: 1 lock, 2 scenarios, seeds 1 to 2.",
        "no unexpected results.\n1 broken verdict where no promise applies.\nUse `--require GUARANTEE`",
    ] {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
    assert!(!text.contains('\u{1b}'), "no colours outside of a terminal");
    assert_eq!(stderr(&output), "");
}

/// A pause of 25 s that begins 10 s before the heal is no pause of 25 s.
#[test]
fn faults_that_had_less_than_their_time_are_told() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = path(&folder, "late.toml");
    let text = "name = \"late\"\n[[fault]]\nwhen = { event = \"granted\", nth = 30 }\n\
                pause = { target = \"client 1\", for = \"25s\" }\n";
    std::fs::write(&file, text).expect("written");
    let said = "In late, a fault (pause) was healed before its full duration in 2 of 2 runs";
    let compare = ["compare", "--scenario", &file, "--protocol", "ttl", "--seeds", "2", "--quiet"];
    let run = ["run", &file, "ttl", "--seeds", "2", "--quiet"];
    for arguments in [&compare[..], &run] {
        let text = stdout(&locklab(arguments)).replace("\n    ", " ");
        assert!(text.contains(said), "{text}");
    }
}

#[test]
fn tables_fit_the_terminal() {
    for columns in ["80", "100", "120"] {
        let output = command(&small(&[])).env("COLUMNS", columns).output().expect("runs");
        let widest = stdout(&output).lines().map(|line| line.chars().count()).max();
        // The command to paste is one line whatever its length.
        assert!(widest <= columns.parse().ok(), "{columns}: {}", stdout(&output));
    }
}

#[test]
fn the_report_is_the_same_whoever_makes_it() {
    let folder = tempfile::tempdir().expect("a folder");
    let report = |name: &str, threads: &str| {
        let file = path(&folder, name);
        let made = command(&small(&["--json", &file])).env("RAYON_NUM_THREADS", threads).output();
        assert_eq!(made.expect("runs").status.code(), Some(0));
        std::fs::read_to_string(file).expect("a report")
    };
    let one = report("one.json", "1");
    assert_eq!(one, report("again.json", "1"));
    assert_eq!(one, report("two.json", "2"));
    let read = Report::from_json(&one).expect("a report");
    assert_eq!(read.to_json(), one);
    let broken =
        read.cells.iter().find(|cell| cell.verdict == ReportVerdict::Broken).expect("a break");
    assert_eq!(broken.guarantee, "mutual-exclusion");
    assert_eq!((broken.runs, broken.broken_runs), (2, 2));
    assert!(broken.replay.as_ref().is_some_and(|command| command.ends_with("--seed 1")));
    assert_eq!(read.measures.len(), 2);
    assert_eq!(names(folder.path()).len(), 3, "no temporary file is left");
}

#[test]
fn a_lock_that_a_scenario_is_not_for_is_named_with_the_reason() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = path(&folder, "mine.toml");
    std::fs::write(&file, "name = \"mine\"\nprotocols = [\"redlock\"]\n").expect("written");
    let both = ["compare", "--protocol", "ttl", "--scenario", &file, "--seeds", "1"];
    let output = locklab(&[&both[..], &["--protocol", "redlock"]].concat());
    let page = stdout(&output);
    assert!(
        page.contains("Scenario mine was skipped for ttl: the scenario runs only with `redlock`."),
        "{page}"
    );
    assert_eq!(output.status.code(), Some(3), "ttl was asked for and met nothing: {page}");
    // Nothing is left to run.
    let output = locklab(&both);
    assert_eq!(output.status.code(), Some(2));
    assert!(
        stderr(&output)
            .contains("`mine` does not apply to `ttl`: the scenario runs only with `redlock`"),
        "{}",
        stderr(&output)
    );
    // Everybody met somebody.
    let calm = ["--protocol", "redlock", "--scenario", "calm"];
    let output = locklab(&[&both[..], &calm].concat());
    assert!(stdout(&output).contains("mine was skipped for ttl"), "{}", stdout(&output));
    assert_eq!(output.status.code(), Some(0), "{}", stdout(&output));
}

#[test]
fn where_nothing_was_put_to_the_test_nothing_is_said_to_hold() {
    let compare = ["compare", "--protocol", "raft", "--scenario", "clock-jump-forward"];
    let output = locklab(&[&compare[..], &["--scenario", "calm", "--seeds", "1"]].concat());
    let page = stdout(&output);
    assert!(page.contains("No violations in: calm.\n"), "{page}");
    assert!(page.contains("Not exercised in: clock-jump-forward.\n"), "{page}");
}

#[test]
fn many_runs_say_what_kept_them_from_testing() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = path(&folder, "mine.toml");
    let text = "name = \"mine\"\n\n[sometimes]\nstale-rejected = true\n";
    std::fs::write(&file, text).expect("written");
    let page = stdout(&locklab(&["run", &file, "--protocol", "ttl", "--seeds", "2", "-q"]));
    assert!(
        page.contains("goal NOT reached: the storage rejects an operation with a stale"),
        "{page}"
    );
    assert_eq!(page.matches("no run reached the goal `stale-rejected`").count(), 1, "{page}");
    let page = stdout(&locklab(&["compare", "ttl", "--scenario", &file, "--seeds", "2", "-q"]));
    assert_eq!(page.matches("no run reached the goal `stale-rejected`").count(), 1, "{page}");
    let fault = "\n[[fault]]\nwhen = { event = \"lost\" }\npause = { target = \"subject\", for = \"1s\" }\n";
    std::fs::write(&file, format!("name = \"mine\"\n{fault}")).expect("written");
    let page = stdout(&locklab(&["run", &file, "--protocol", "ttl", "--seeds", "2", "-q"]));
    let page = page.split_whitespace().collect::<Vec<&str>>().join(" ");
    let why = "not exercised in 2 of 2 runs, first with seed 1: fault 1 (pause) was never injected";
    assert!(page.contains(why), "{page}");
}

#[test]
fn the_first_run_that_breaks_one_guarantee_can_be_asked_for() {
    let run = ["run", "gc-pause-past-lease-unfenced", "--protocol", "ttl", "--seeds", "20"];
    let asked = |guarantee: &str| locklab(&[&run[..], &["--guarantee", guarantee]].concat());
    let output = asked("no-lost-update");
    let page = stdout(&output);
    assert!(page.contains("no-lost-update violated: "), "{page}");
    let output = asked("grant-exclusion");
    let said = stderr(&output);
    assert!(said.contains("grant-exclusion was not violated in these runs"), "{said}");
    assert!(!stdout(&output).contains("^^^"));
    assert_eq!(
        locklab(&["run", "calm", "--protocol", "ttl", "--guarantee", "x"]).status.code(),
        Some(2)
    );
}

#[test]
fn a_run_tells_its_story() {
    let output = locklab(&["run", "gc-pause-past-lease", "--protocol", "ttl", "--seed", "1"]);
    assert_eq!(output.status.code(), Some(0), "an expected break is no complaint");
    insta::assert_snapshot!(stdout(&output), @r"
    ttl in gc-pause-past-lease, seed 1
    Scenario: The holder checks its lock, pauses for 15 s and then writes. A 10 s lease can expire
    during the pause. The storage checks fencing tokens on reads and writes.
    Based on: M. Kleppmann, How to do distributed locking, 2016
    Fencing: the storage rejects reads and writes with a stale token.

       0.608 s  c2       requests L1
       0.618 s  c2       is granted L1 with token 1 (lease 10 s)
       0.622 s  storage  serves c2's read of L1: version 0
       0.653 s  c1       requests L1; c2 has owned it since 0.616 s
       1.072 s  c2       checks its lock before writing: it still believes it holds L1
       1.072 s  c2       pauses while holding L1, after its check and before its write
      10.616 s  s1       expires c2's lease on L1; c2 is still paused
      10.826 s  c1       is granted L1 with token 2 (lease 10 s, waited 10.2 s) while c2 still believes
                         it holds the lock (c2 paused since 1.072 s)
                ^^^      mutual-exclusion violated: c1 was granted L1 at 10.826 s while c2 still
                         believed it held the lock (granted at 0.618 s, paused since 1.072 s)
      10.837 s  storage  serves c1's read of L1: version 0
      11.093 s  c1       checks its lock before writing: it still believes it holds L1
      11.102 s  storage  accepts c1's write to L1 with token 2 as version 1
      11.108 s  c1       calls release on L1
                ...      9 critical sections by c1 and c3 until 15.666 s; not shown: 10 more
                         mutual-exclusion violations
      16.072 s  c2       resumes after 15 s and still believes it holds L1 with token 1; its lease
                         expired 5.5 s ago, and the recorded owner is now c1
      16.072 s  c2       learns that it has lost L1, too late to stop its write
      16.076 s  storage  rejects c2's write to L1 (stale token 1; highest seen 12, from c1)
                ...      32 uneventful critical sections by c1, c2 and c3 until 29.905 s
      30.000 s           all faults are healed; the progress check begins
                ...      101 uneventful critical sections by c1, c2 and c3 until 74.545 s

    guarantee          verdict         expected
    ────────────────────────────────────────────────────────────────────────────────────────────────────
    grant-exclusion    held            promised
    mutual-exclusion   broken          violation expected   at 10.826 s
    token-order        held            promised
    fenced-writes      held            promised
    owner-served       held            promised
    no-lost-update     held            promised
    lease-kept         held            promised
    progress           held            promised
    deadlock-free      not-exercised   not promised         no client waited for a lock while holding
                                                            another
    agreement          not-exercised   not promised         the servers replicated no decision
    linearizable       held            promised
    never-wasted       held            promised

    goal reached: two clients contend for a lock
    goal reached: a lock is taken from a holder that still relies on it
    goal reached: the storage rejects a write with a stale token
    goal reached: a client pauses while holding a lock
    fault 1 (pause): injected at 1.072 s; it delayed 2 events (messages or timers)
    ");
}

#[test]
fn a_run_without_its_story_gives_verdicts() {
    let output = locklab(&["run", "gc-pause-past-lease", "--protocol", "ttl", "--quiet"]);
    assert_eq!(output.status.code(), Some(0));
    let text = stdout(&output);
    assert!(text.starts_with("guarantee "), "{text}");
    assert!(text.contains("mutual-exclusion   broken"), "{text}");
}

#[test]
fn many_runs_tell_the_first_that_breaks() {
    let output = locklab(&["run", "gc-pause-past-lease", "--protocol", "ttl", "--seeds", "4"]);
    assert_eq!(output.status.code(), Some(0));
    let text = stdout(&output);
    assert!(text.contains("ttl in gc-pause-past-lease, seeds 1 to 4"), "{text}");
    assert!(text.contains("mutual-exclusion violated: "), "{text}");
    assert!(text.ends_with("run gc-pause-past-lease --protocol ttl --seed 1\n"), "{text}");
}

#[test]
fn a_file_of_ones_own_is_a_scenario_too() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = path(&folder, "mine.toml");
    let text = "name = \"mine\"\nclients = 2\n\n[[fault]]\nwhen = { event = \"granted\" }\n\
                pause = { target = \"subject\", for = \"15s\" }\n";
    std::fs::write(&file, text).expect("written");
    let output = locklab(&["compare", "--protocol", "ttl", "--scenario", &file, "--seeds", "2"]);
    let said = stdout(&output);
    assert_eq!(output.status.code(), Some(0), "{said}{}", stderr(&output));
    assert!(said.contains(&format!("-- run {file} --protocol ttl --seed 1")), "{said}");
}

#[test]
fn a_trace_is_one_object_a_line() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = path(&folder, "trace.jsonl");
    let output = locklab(&["run", "calm", "--protocol", "ttl", "--trace", &file, "-q"]);
    assert_eq!(output.status.code(), Some(0));
    let trace = std::fs::read_to_string(&file).expect("a trace");
    let mut last = 0;
    for line in trace.lines() {
        let line: serde_json::Value = serde_json::from_str(line).expect("JSON");
        let at = line["at"].as_u64().expect("nanoseconds");
        assert!(at >= last && line["kind"].is_string() && line["text"].is_string());
        last = at;
    }
    assert!(trace.lines().count() > 1000);
}

#[test]
fn story_shows_that_a_grant_survives_a_server_restart() {
    let output = locklab(&["run", "server-crash", "ttl", "--hold", "3s"]);
    let story = stdout(&output);
    assert!(story.contains("but s1, which recorded its grant, is down"), "{story}");
    assert!(story.contains("lists c2 as the owner of L1 again"), "{story}");
}
