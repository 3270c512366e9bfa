//! Files and values as users write them, through the binary.

use crate::program::{command, locklab_in, stderr, stdout};
use std::io::{Seek, Write};
use std::process::Output;

const TWO_HOLDERS: &str = "client;lock;action;called;returned;outcome\r
zoë;billing;acquire;10;20;ok\r
pod-b;billing;acquire;30;40;ok\r
";

/// Runs a command line in a directory with one file.
fn run_with(name: &str, content: impl AsRef<[u8]>, line: &str) -> (Output, tempfile::TempDir) {
    let directory = tempfile::tempdir().expect("a directory");
    std::fs::write(directory.path().join(name), content).expect("written");
    (locklab_in(directory.path(), &line.split(' ').collect::<Vec<_>>()), directory)
}

fn unicode_encodings(text: &str) -> [Vec<u8>; 2] {
    let marked = format!("\u{feff}{text}");
    [marked.encode_utf16().flat_map(u16::to_le_bytes).collect(), marked.into_bytes()]
}

#[test]
fn judge_reads_a_spreadsheet_export_in_each_unicode_encoding() {
    let judge = |content: &[u8]| run_with("log.txt", content, "judge log.txt --time-unit s").0;
    let clean = judge(TWO_HOLDERS.as_bytes());
    assert_eq!(clean.status.code(), Some(1), "{}", stderr(&clean));
    for part in ["zoë", "billing", "owner-aware-mutex", "spanning 30.000 s"] {
        assert!(stdout(&clean).contains(part), "{part} in {}", stdout(&clean));
    }
    for content in unicode_encodings(TWO_HOLDERS) {
        assert_eq!(stdout(&judge(&content)), stdout(&clean));
    }
}

fn latin_1(text: &str) -> Vec<u8> {
    text.chars().map(|letter| letter as u8).collect()
}

/// Checks that each `~` is harmless as a Latin-1 letter, and that the first `^` is reported.
#[track_caller]
fn assert_malformed_only_in_values(name: &str, text: &str, line: &str) {
    let run = |comment: &str, value: &str| {
        run_with(name, latin_1(&text.replace('~', comment).replace('^', value)), line).0
    };
    let (clean, commented) = (run("e", "e"), run("é", "e"));
    assert_ne!(clean.status.code(), Some(2), "{name}: {}", stderr(&clean));
    assert_eq!(commented.status.code(), clean.status.code(), "{name}: {}", stderr(&commented));
    let before = Vec::from_iter(text[..text.find('^').expect("a value")].split('\n'));
    let (row, column) = (before.len(), before[before.len() - 1].len() + 1);
    let expected = format!("line {row}, column {column} is not UTF-8 text; save the file as UTF-8");
    let malformed = run("é", "é");
    let error = stderr(&malformed);
    assert_eq!(malformed.status.code(), Some(2), "{name}: {error}");
    assert!(error.contains(name) && error.contains(&expected), "{expected} in {error}");
}

#[test]
fn a_history_is_malformed_only_in_its_names_and_values() {
    let csv = "client,lock,action,called,returned,outcome,note\na,l,acquire,1,2,ok,caf~\n\
               zo^,l,acquire,3,4,ok,\n";
    let json = r#"{"client":"a","lock":"l","action":"acquire","called":1,"returned":2,"outcome":"ok","note":"~"}
{"client":"b","lock":"caf^","action":"acquire","called":3,"returned":4,"outcome":"ok"}"#;
    let edn = "; caf~\n{:type :invoke, :f :acquire, :process \"zo^\"} ; ~\n\
               {:type :ok, :f :acquire, :process \"zo^\"}\n";
    let log = "a | 2026-01-05T10:00:00Z INFO the caf~ is open\n\
               a | 2026-01-05T10:00:01Z DEBUG Locked 'caf^', lock will be held at most until 2026-01-05T10:00:09Z\n\
               a | 2026-01-05T10:00:02Z DEBUG Task finished, lock 'caf^' released\n\
               b | 2026-01-05T10:00:03Z DEBUG Locked 'bar', lock will be held at most until 2026-01-05T10:00:09Z\n";
    let tsv = csv.replace(',', "\t");
    for (name, text) in
        [("h.csv", csv), ("h.tsv", &tsv), ("h.json", json), ("h.edn", edn), ("h.log", log)]
    {
        assert_malformed_only_in_values(name, text, &format!("judge {name}"));
    }
}

#[test]
fn a_malformed_line_is_not_ignored_if_it_could_match_a_pattern() {
    let log = "a 2026-01-05T10:00:00Z took:L\nb 2026-01-05T10:00:04Z partagé:L\n\
               a 2026-01-05T10:00:09Z dropped:L\n";
    let line = "judge f.log --event acquired=took:{lock} --event acquired=partagé:{lock} \
                --event released=dropped:{lock}";
    assert_eq!(run_with("f.log", log, line).0.status.code(), Some(1));
    let malformed = run_with("f.log", latin_1(log), line).0;
    assert_eq!(malformed.status.code(), Some(2));
    assert!(
        stderr(&malformed).contains("line 2, column 30 is not UTF-8"),
        "{}",
        stderr(&malformed)
    );
}

#[test]
fn a_malformed_byte_is_reported_if_it_hides_an_event_or_its_time() {
    let locked = "a | 2026-01-05T10:00:01Z Locked 'x', lock will be held at most until 2026-01-05T10:00:09Z\n";
    for (from, to, column) in [("Locked ", "Locked\u{a0}", 32), ("10:00:01", "10:\u{a0}0:01", 19)] {
        let log = format!("{locked}{}", locked.replacen('a', "b", 1).replace(from, to));
        let error = stderr(&run_with("f.log", latin_1(&log), "judge f.log").0);
        assert!(error.contains(&format!("line 2, column {column} is not UTF-8")), "{error}");
    }
}

#[test]
fn judge_says_why_it_reads_or_writes_no_file() {
    let (output, _) = run_with("log.gz", b"\x1f\x8b\x08\0", "judge log.gz");
    assert!(stderr(&output).contains("compressed; pipe it through `gzip"), "{}", stderr(&output));
    let log = "time,client,event\n1,a,acquired\n3,b,acquired\n5,a,released\n";
    let (output, _) = run_with("log.csv", log, "judge log.csv --prefix p.jsonl");
    assert_eq!(output.status.code(), Some(1));
    assert!(stdout(&output).contains("No prefix was written to `p.jsonl`"), "{}", stdout(&output));
}

#[test]
fn a_scenario_is_malformed_only_in_its_names_and_values() {
    let text = "# caf~\nname = \"s\"\nclients = 2 # ~\nabout = \"# caf^\"\n";
    assert_malformed_only_in_values("s.toml", text, "run s.toml ttl");
}

#[test]
#[cfg(unix)]
fn an_imported_project_is_malformed_only_in_its_names_and_values() {
    let compose = |environment: &str| {
        format!(
            "# caf~\nservices: # ~\n  redis:\n    image: redis:7\n  worker:\n    \
             image: python:3\n    command: python3 worker.py\n    {environment}\n"
        )
    };
    let text = compose("environment:\n      NAME: \"a # caf^\"");
    assert_malformed_only_in_values("compose.yaml", &text, "test compose.yaml --new");
}

#[test]
fn the_replay_commands_of_an_old_report_get_the_current_flags() {
    let compare = "compare ttl --scenario gc-pause-past-lease --seeds 1 --max-events 900000 \
                   --max-memory 500 --format json";
    let current = stdout(&run_with("unused", "", compare).0);
    let old = current.replace("--max-", "--most-");
    assert!(old.contains(" --most-events 900000 --most-memory 500"), "{old}");
    assert_eq!(stdout(&run_with("old.json", old, "report old.json --format json").0), current);
}

#[test]
fn judge_reads_standard_input_with_chosen_columns_and_dates() {
    let text = "who,action,t0,t1,outcome
        a,acquire,02/01/2026 10:00:00,02/01/2026 10:00:01,ok
        a,release,02/01/2026 10:00:02,02/01/2026 10:00:03,ok
        b,acquire,01/02/2026 10:00:00,01/02/2026 10:00:01,ok";
    let judge = |options: &str| {
        let mut input = tempfile::tempfile().expect("a file");
        input.write_all(&unicode_encodings(text)[0]).expect("written");
        input.rewind().expect("a regular file");
        let line = format!("judge - --column client=who,called=t0 {options}");
        command(&line.split_whitespace().collect::<Vec<_>>())
            .stdin(input)
            .output()
            .expect("it runs")
    };
    for (options, code, message) in [
        ("--column returned=t1 --date-order dmy", 0, ""),
        ("--column returned=t1 --date-order mdy", 1, ""),
        ("--column returned=t1", 2, "are ambiguous"),
        ("", 2, "standard input is not a history: line 1: the header lacks `returned`"),
        ("--column who=client", 2, "`who` is not a field"),
    ] {
        let output = judge(options);
        assert_eq!(output.status.code(), Some(code), "{options}: {}", stderr(&output));
        assert!(stderr(&output).contains(message), "{options}: {}", stderr(&output));
    }
}

#[test]
#[cfg(target_os = "linux")]
fn judge_reads_more_than_its_memory_or_says_that_it_lacks_some() {
    let capped = |text: &str, line: &str| {
        let directory = tempfile::tempdir().expect("a directory");
        std::fs::write(directory.path().join("big.jsonl"), text).expect("written");
        let mut shell = std::process::Command::new("/bin/sh");
        shell.args(["-c", &format!("ulimit -d 24000; {line}"), env!("CARGO_BIN_EXE_locklab")]);
        shell.current_dir(directory.path()).output().expect("it runs")
    };
    let padding = " ".repeat(1 << 15);
    let event = |time: usize| {
        let (client, event) = (time / 2 % 2, ["acquired", "released"][time % 2]);
        format!(r#"{{"time":{time},"client":{client},"event":"{event}","_":"{padding}"}}"#) + "\n"
    };
    let text = String::from_iter((0..1000).map(event));
    for line in [r#""$0" judge big.jsonl"#, r#"command -p cat big.jsonl | "$0" judge -"#] {
        let output = capped(&text, line);
        assert_eq!(output.status.code(), Some(0), "{line}: {}", stderr(&output));
        assert!(stdout(&output).contains("1000 operations"), "{}", stdout(&output));
    }
    let one_record = format!(r#"{{"_":"{}"}}"#, padding.repeat(1000));
    let output = capped(&one_record, r#""$0" judge big.jsonl"#);
    assert_eq!(output.status.code(), Some(2), "{}", stderr(&output));
    for part in ["`big.jsonl` ran out of memory", "split the file by lock"] {
        assert!(stderr(&output).contains(part), "{}", stderr(&output));
    }
}

#[test]
fn judge_exit_codes() {
    for (text, code) in [
        (TWO_HOLDERS.replace("40;ok", "40;fail"), 0),
        (TWO_HOLDERS.replacen("billing", "orders", 1), 3),
        (TWO_HOLDERS.replace(";ok", ";unknown"), 3),
        (TWO_HOLDERS.replace("30;40", "40;30"), 2),
        (String::new(), 2),
    ] {
        let (output, _) = run_with("log.csv", &text, "judge log.csv");
        assert_eq!(output.status.code(), Some(code), "{text}: {}", stderr(&output));
    }
}

#[test]
fn judge_applies_the_lease_the_skew_and_the_words_of_events() {
    let log = "time,client,event\n10:00:00,a,acquired\n10:00:31,b,won\n10:00:42,a,released\n";
    let silent = log.replace("10:00:42,a", "10:00:42,b");
    for (text, options, code, message) in [
        (log, "--lease 30s", 1, "a and b both held the lock"),
        (log, "--lease 30s --skew 12s", 3, "clocks differ by at most 12.000 s"),
        (&silent, "--lease 30s", 3, "may both have held"),
        (&silent, "--lease 1m", 1, "no lease had expired"),
        (log, "--lease 0s", 2, "longer than zero"),
    ] {
        let line = format!("judge log.csv --event acquired=won {options}");
        let (output, _) = run_with("log.csv", text, &line);
        let printed = stdout(&output) + &stderr(&output);
        let printed = Vec::from_iter(printed.split_whitespace()).join(" ");
        assert_eq!(output.status.code(), Some(code), "{options}: {printed}");
        assert!(printed.contains(message), "{options}: {printed}");
    }
}

#[test]
fn judge_writes_the_names_of_the_history_as_text() {
    let text = TWO_HOLDERS.replace("pod-b", "<b>\u{1b}[2J");
    let (output, directory) = run_with("log.csv", text, "judge log.csv --html page.html");
    let page = std::fs::read_to_string(directory.path().join("page.html")).expect("a page");
    assert!(page.contains("&lt;b&gt;\\u{1b}[2J") && !page.contains("\"c1\""));
    assert!(!page.contains('\u{1b}') && !stdout(&output).contains("\u{1b}[2J"));
}

/// Returns the trace of a short run of a scenario.
fn trace(scenario: impl AsRef<[u8]>, options: &str) -> String {
    let line = format!("run own.toml --protocol ttl --quiet --trace trace.jsonl{options}");
    let (output, directory) = run_with("own.toml", scenario, &line);
    let trace = std::fs::read_to_string(directory.path().join("trace.jsonl"));
    trace.unwrap_or_else(|_| panic!("{}", stderr(&output)))
}

fn lossy(percent: &str) -> String {
    format!("name = \"own\"\nheal_at = \"5s\"\n[network]\nloss_percent = {percent}\n")
}

#[test]
fn scenarios_take_any_encoding_and_percentage_notation() {
    let half = trace(lossy("0.5"), "");
    assert!(half != trace(lossy("0"), "") && half != trace(lossy("1"), ""));
    for content in unicode_encodings(&lossy("\"0.5 %\"")) {
        assert!(trace(content, "") == half);
    }
    assert!(trace(lossy("\"1%\""), "") == trace(lossy("1"), ""));
    let drift = |value: &str| trace(format!("{}[lock]\ndrift_percent = {value}", lossy("0")), "");
    assert!(drift("\"30%\"") == drift("30"));
}

#[test]
fn clock_rate_takes_fractions_and_a_percent_sign() {
    let rate = |value: &str| trace(lossy("0"), &format!(" --clock-rate {value}"));
    assert!(rate("30%") == rate("30"));
    assert!(rate("0.5%") != rate("1"));
}

#[test]
fn ambiguous_values_are_rejected() {
    for (option, cause) in [("--lease 1M", "ambiguous"), ("--clock-rate 100%", "less than 100%")] {
        let (output, _) = run_with("unused", "", &format!("run calm --protocol ttl {option}"));
        assert_eq!(output.status.code(), Some(2));
        assert!(stderr(&output).contains(cause), "{}", stderr(&output));
    }
}
