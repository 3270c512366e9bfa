//! Histories as users save them, with the verdicts that they must get.

mod exports;
mod files;
mod formats_agree;

use locklab_core::spec::Verdict;
use locklab_core::spec::linearizable::Budget;
use locklab_history::{HistoryReport, ReadOptions, RecordedHistory};

fn file(name: &str) -> String {
    let path = format!("{}/tests/files/{name}", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).expect(name)
}

#[track_caller]
fn read(text: &str) -> RecordedHistory {
    RecordedHistory::read(text, ReadOptions::default()).expect(text)
}

#[track_caller]
fn check(text: &str) -> HistoryReport {
    read(text).check(None, Budget::default())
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
