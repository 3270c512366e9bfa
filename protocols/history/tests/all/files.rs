//! The basic formats, and what the reader reports about a file.

use crate::{assert_mentions, check, file, read, reason};
use locklab_contract::contract::Guarantee;
use locklab_core::spec::linearizable::Budget;
use locklab_history::{Format, ReadOptions, RecordedHistory, TimeUnit};

const HEADER: &str = "client,lock,action,called,returned,outcome";
const TWO_HOLDERS: &str = "client,lock,action,called,returned,outcome
pod-a,billing,acquire,1.5,2.25,ok
pod-b,billing,acquire,3,4,ok
";

#[test]
fn sample_files_get_their_verdicts() {
    for (name, format, held) in [
        ("bom.jsonl", Format::Json, false),
        ("epoch-millis.jsonl", Format::Json, false),
        ("iso-times.jsonl", Format::Json, true),
        ("named-clients.jsonl", Format::Json, false),
        ("log.csv", Format::Csv, true),
        ("history.txt", Format::Edn, false),
        ("joined-logs.edn", Format::Edn, false),
        ("joined-logs-sorted.edn", Format::Edn, false),
        ("named-locks.edn", Format::Edn, false),
        ("porcupine-fence-goes-back.json", Format::Porcupine, false),
        ("porcupine-unknown-unlock.json", Format::Porcupine, true),
    ] {
        let history = read(&file(name));
        let report = history.check(None, Budget::default());
        let result = (history.format(), report.is_held(), report.is_broken());
        assert_eq!(result, (format, held, !held), "{name}");
    }
}

#[test]
fn verdicts_use_the_names_times_and_lines_of_the_file() {
    for (name, parts) in [
        ("named-locks.edn", ["process 1's acquire of billing", "(line 6)", "time 4 (line 4)"]),
        ("joined-logs.edn", ["the lock", "31.000 s (line 6)", "2.000 s (line 2)"]),
        ("named-clients.jsonl", ["pod-b's acquire of billing", "(line 2)", "pod-a"]),
        ("epoch-millis.jsonl", ["client 2", "lock 1", "2026-01-05T10:00:40.150Z (line 2)"]),
        ("porcupine-fence-goes-back.json", ["(line 3)", "token 3", "client 0 at time 2 (line 1)"]),
    ] {
        assert_mentions(reason(&check(&file(name))), &parts);
    }
    let one_line = file("porcupine-fence-goes-back.json").replace('\n', "");
    assert_mentions(reason(&check(&one_line)), &["line 1, operation 3"]);
    let lookalikes = TWO_HOLDERS.replace("pod-a", "L1").replace("pod-b", "c1");
    assert_mentions(reason(&check(&lookalikes)), &["c1's acquire of billing", "although L1"]);
    let missing_token = format!("{HEADER},token\n\na,x,acquire,1,2,ok,1\nb,y,acquire,3,4,ok,");
    assert_mentions(
        &format!("{:?}", check(&missing_token).verdicts),
        &["line 4 (b's acquire of y"],
    );
}

#[test]
fn reports_what_was_ignored_or_assumed() {
    assert_mentions(&read(&file("joined-logs.edn")).notes().concat(), &["backwards at line 5"]);
    assert!(read(&file("joined-logs-sorted.edn")).notes().is_empty());
    let extra = file("named-clients.jsonl").replace('}', r#","host":{"zone":1},"tokn":3}"#);
    assert_eq!(read(&extra).notes(), ["ignored fields: `host`, `tokn`"]);
    let notes = read(&TWO_HOLDERS.replacen("billing", "Billing", 1)).notes();
    assert_eq!(notes, ["`Billing` and `billing` were treated as different locks"]);
    let accents = TWO_HOLDERS.replacen("billing", "caf\u{e9}", 1).replace("billing", "cafe\u{301}");
    assert_mentions(&read(&accents).notes().concat(), &["were treated as different locks"]);
    assert!(
        check(&file("epoch-millis.jsonl").replacen("\"lock\":1", "\"lock\":1.0", 1)).is_broken()
    );
}

#[test]
fn detects_the_time_unit() {
    let describe = |called: &str, returned: &str, time_unit| {
        let text = format!("{HEADER}\n0,0,acquire,{called},{returned},ok");
        let options = ReadOptions { time_unit, ..ReadOptions::default() };
        RecordedHistory::read(&text, &options).expect("a history").describe_times()
    };
    for (called, returned, unit) in [
        ("1767607200", "1767607200.5", "seconds since 1970"),
        ("1767607200000", "1767607200500", "milliseconds since 1970"),
        ("1767607200000000", "1767607200500000", "microseconds since 1970"),
        ("1767607200000000000", "1767607200500000000", "nanoseconds since 1970"),
        ("1500000000", "2000000000", "nanoseconds (assumed"),
        ("-0.25", "0.25", "seconds (assumed"),
        ("2026-01-05T11:00:00+01:00", "2026-01-05T10:00:00.5Z", "timestamps with UTC offsets"),
        ("20260105100000", "20260105100000.5", "timestamps in one"),
    ] {
        let text = describe(called, returned, None);
        assert!(text.starts_with(unit) && text.ends_with("spanning 0.500 s"), "{text}");
    }
    assert_eq!(describe("10", "510", Some(TimeUnit::Millis)), "milliseconds, spanning 0.500 s");
}

#[test]
fn spellings_of_one_history_give_the_same_result() {
    let expected = check(TWO_HOLDERS).verdicts;
    let semicolons = TWO_HOLDERS.replace(',', ";");
    let json = r#"[{"Client":"pod-a","key":"billing","op":"Lock","start":1.5,"end":2.25,"result":true}
        ,{"client":"pod-b","lock":"billing","action":"acquire","called":"3","returned":4,"outcome":"ok"}]"#;
    for text in [
        TWO_HOLDERS.replace('\n', "\r\n"),
        TWO_HOLDERS.replace('\n', "\r"),
        TWO_HOLDERS.replace(',', "\t"),
        TWO_HOLDERS.replace(',', " , "),
        TWO_HOLDERS.replace('\n', ",,\n") + ",,,,,,,\n\n",
        TWO_HOLDERS.replace("billing", "\"billing\"").replace("acquire", "ACQUIRE"),
        TWO_HOLDERS.replace(HEADER, "Client ID,Lock Name,Op,Start time,End time,Status"),
        format!("\u{feff}{TWO_HOLDERS}\u{feff}{HEADER}\n"),
        semicolons.replace('.', ","),
        format!("\n{json}"),
    ] {
        assert_eq!(check(&text).verdicts, expected, "{text}");
    }
    let titled = format!("sep=;\nLock log;;\n\n{}", semicolons.replace('\n', "\n\n"));
    assert_mentions(reason(&check(&titled)), &["4.000 s (line 8)", "2.250 s (line 6)"]);
}

#[test]
fn reads_the_text_form_of_jepsen_histories() {
    let text = "0\t:invoke\t:acquire\tnil\n0\t:ok\t:acquire\tnil\n:nemesis\t:info\t:start\tnil\n\
                1   :invoke :acquire    nil\n1\t:ok\t:acquire\tnil\t:slow\n";
    assert_mentions(reason(&check(text)), &["process 1", "at line 5", "at line 2"]);
}

#[test]
fn rejects_malformed_and_ambiguous_files() {
    let row = |row: &str| format!("{TWO_HOLDERS}{row}\n");
    let dates = "a,x,acquire,1767607200,1767607201,ok\nb,x,acquire,1767607202000,1767607203000,ok";
    let json = file("named-clients.jsonl");
    for (text, line, problem) in [
        (row("a,x,acquire,6,5,ok"), 4, "goes backwards"),
        (row("a,x,acquire,1.76761E+12,1.76761E+12,ok"), 4, "was rounded"),
        (row("a,x,acquire,2026-01-05T10:00:00Z,6,ok"), 4, "are mixed"),
        (row("a,x,acquire,01/05/2026 10:00,6,ok"), 4, "no seconds"),
        (row("a,x,acquire,noon,6,ok"), 4, "ISO 8601"),
        (row("a,x,acquire,5,,ok"), 4, "`returned` is missing"),
        (row("a,,acquire,5,6,ok"), 4, "name a lock"),
        (row("a,x,steal,5,6,ok"), 4, "`action` is `steal`"),
        (row("a,x,acquire,5,6,maybe"), 4, "`outcome` is `maybe`"),
        (row("a,x,acquire,5,6,ok,7"), 4, "more fields"),
        (row("a,x,acquire,5,6,\"ok\nb,x,acquire,7,8,ok"), 4, "not closed"),
        (format!("{HEADER}\na,x,acquire,999,\"1,500\",ok"), 2, "decimals or thousands"),
        (format!("{HEADER}\n{dates}"), 3, "milliseconds since 1970, but others are in seconds"),
        (format!("{HEADER},Lock"), 1, "`Lock` appears twice"),
        (TWO_HOLDERS.replace("outcome", "state"), 1, "lacks `outcome`"),
        ("hello".to_owned(), 1, "unrecognized format"),
        (json.replace("\"called\":3", "\"called\":3,\"called\":0"), 2, "appears twice"),
        (json[..json.len() - 5].to_owned(), 2, "invalid JSON"),
    ] {
        let error = RecordedHistory::read(&text, &ReadOptions::default()).expect_err(&text);
        assert!(error.line == line && error.message.contains(problem), "{error} for {text}");
    }
}

#[test]
fn equal_timestamps_raise_no_false_alarm() {
    let text = format!(
        "{HEADER},token\nc,x,acquire,4,4,ok,3\nb,x,acquire,4,4,ok,2\nb,x,release,4,4,ok\n\
         a,x,acquire,4,4,ok,1\na,x,release,4,4,ok\nc,x,release,9,9,ok"
    );
    let report = check(&text);
    let guarantees: Vec<Guarantee> = report.verdicts.iter().map(|(it, _)| *it).collect();
    assert!(report.is_held(), "{report:?}");
    assert_eq!(guarantees[1..], [Guarantee::MutualExclusion, Guarantee::TokenOrder]);
}

#[test]
fn states_the_model_and_suggests_one_that_fits() {
    let models = |rows: &str| {
        let report = check(&format!("{HEADER},token,mode\n{rows}"));
        (report.model.name(), report.alternative.map(|model| model.name()).unwrap_or_default())
    };
    for (rows, applied, alternative) in [
        ("a,x,acquire,1,2,ok\nb,x,acquire,3,4,ok", "owner-aware-mutex", ""),
        ("a,x,acquire,1,,unknown\nb,x,release,3,4,ok", "owner-aware-mutex", "mutex"),
        ("a,x,acquire,1,2,ok,1\na,x,acquire,3,4,ok,1", "fenced-mutex", "reentrant-fenced-mutex"),
        (
            "a,x,acquire,1,2,ok,,read\na,x,lock,3,4,ok",
            "read-write-lock",
            "upgradable-read-write-lock",
        ),
    ] {
        assert_eq!(models(rows), (applied.to_owned(), alternative.to_owned()));
    }
}

#[test]
fn the_failing_prefix_is_minimal_and_keeps_the_names() {
    let history = read(&file("joined-logs.edn"));
    let events = history.check(None, Budget::default()).failing_prefix.expect("a violation");
    let prefix = history.prefix_as_json_lines(events);
    let first = r#"{"client":0,"life":1,"lock":1,"action":"acquire","called":1000000000,"#;
    assert!(prefix.starts_with(first) && prefix.lines().count() == 2, "{prefix}");
    assert!(check(&prefix).is_broken());
    assert!(check(&history.prefix_as_json_lines(events - 1)).is_held());
}

/// A truncation of a sample, or the deletion of one character, gets a verdict or an error.
/// A truncated array must not pass for a shorter history.
#[test]
fn damaged_files_never_panic() {
    let small = ["epoch-millis.jsonl", "iso-times.jsonl", "log.csv", "named-locks.edn"];
    let large = [
        "failed-release.edn",
        "jepsen-as-json.json",
        "jepsen.log",
        "psql-aligned.txt",
        "client-go.log",
    ];
    for (name, step) in small.map(|it| (it, 1)).into_iter().chain(large.map(|it| (it, 5))) {
        let text = file(name);
        for at in (0..text.len()).step_by(step) {
            for damaged in [text[..at].to_owned(), format!("{}{}", &text[..at], &text[at + 1..])] {
                match RecordedHistory::read(&damaged, &ReadOptions::default()) {
                    Ok(history) => {
                        assert!(!history.check(None, Budget::default()).verdicts.is_empty())
                    }
                    Err(error) => assert!((1..=damaged.lines().count() + 1).contains(&error.line)),
                }
            }
        }
    }
    let array = file("porcupine-fence-goes-back.json");
    for at in 1..array.trim_end().len() {
        assert!(RecordedHistory::read(&array[..at], &ReadOptions::default()).is_err(), "{at}");
    }
}
