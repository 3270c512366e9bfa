//! Histories as users save them, with the verdicts that they must get.

mod arbitrary_text;

mod doubts;
mod exports;
mod files;
mod formats_agree;
mod leases;
mod lock_names;
mod logs;
mod long;
mod pieces;
mod simulated;

use locklab_contract::text::parse_duration;
use locklab_core::spec::Verdict;
use locklab_core::spec::linearizable::Budget;
use locklab_history::{HistoryReport, ReadOptions, RecordedHistory, SourceError, TimeUnit};

fn file(name: &str) -> String {
    let path = format!("{}/tests/files/{name}", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).expect(name)
}

#[track_caller]
fn read(text: &str) -> RecordedHistory {
    RecordedHistory::read(text, &ReadOptions::default()).expect(text)
}

#[track_caller]
fn check(text: &str) -> HistoryReport {
    read(text).check(None, Budget::default())
}

/// Reads and checks a history with options as on the command line, such as `lease 30s; as mutex`.
fn try_judge(text: &str, options: &str) -> Result<(RecordedHistory, HistoryReport), SourceError> {
    let mut read_options = ReadOptions::default();
    let mut model = None;
    for option in options.split("; ").filter(|option| !option.is_empty()) {
        match option.split_once(' ').expect(option) {
            ("lease", value) => read_options.lease = Some(parse_duration(value).expect(value)),
            ("skew", value) => read_options.skew = Some(parse_duration(value).expect(value)),
            ("column", value) => read_options.columns.push(value.parse().expect(value)),
            ("event", value) => read_options.events.push(value.parse().expect(value)),
            ("utc-offset", value) => read_options.utc_offset = Some(value.parse().expect(value)),
            ("as", value) => model = Some(value.parse().expect(value)),
            ("time-unit", "s") => read_options.time_unit = Some(TimeUnit::Seconds),
            _ => panic!("unknown option {option}"),
        }
    }
    let history = RecordedHistory::read(text, &read_options)?;
    let report = history.check(model, Budget::default());
    Ok((history, report))
}

/// Returns a word for each verdict: on linearizability, mutual exclusion and token order.
#[track_caller]
fn verdicts(text: &str, options: &str) -> String {
    let (_, report) = try_judge(text, options).expect(text);
    let words = report.verdicts.iter().map(|(_, verdict)| match verdict {
        Verdict::Held => "held",
        Verdict::Broken { .. } => "broken",
        Verdict::Unknown { .. } => "unknown",
        Verdict::NotExercised { .. } => "not-exercised",
    });
    Vec::from_iter(words).join(" ")
}

/// Checks that a history of one client is read, and exercises nothing.
#[track_caller]
fn assert_not_exercised(text: &str) {
    assert_eq!(verdicts(text, ""), "not-exercised", "{text}");
}

/// Returns the reasons and the notes, or the error.
fn explanation(text: &str, options: &str) -> String {
    match try_judge(text, options) {
        Ok((history, report)) => format!("{:?} {:?}", report.verdicts, history.notes()),
        Err(error) => error.to_string(),
    }
}

#[track_caller]
fn reason(report: &HistoryReport) -> &str {
    match &report.verdicts[0].1 {
        Verdict::Broken { reason, .. } => reason,
        other => panic!("{other:?}"),
    }
}

#[track_caller]
fn assert_mentions(text: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| text.contains(part)), "{parts:?} in {text}");
}
