//! JUnit XML for CI systems: one suite for each lock, one case for each verdict.
//!
//! A case passes only if its guarantee held, and fails if the verdict contradicts a promise or an
//! expectation. Expected violations are skipped, as test runners report expected failures; so are
//! guarantees that were not exercised or not decided. Each gap of the result is an error. Model checker results are separate classes
//! in their lock's suite. Characters that XML forbids are written as `\u{1b}`.

mod gate;
mod search;
mod test_gate;

pub use gate::gate_junit;
pub use search::search_junit;
pub use test_gate::test_gate_junit;

use crate::adapter_errors;
use crate::checks::{CheckedConfiguration, CheckedGuarantee};
use crate::gaps;
use crate::report::{CellAssessment, CellSource, Report, ReportCell, ReportVerdict};
use locklab_scenarios::gap::Gap;
use locklab_text::visible::visible_record;
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};

/// Renders a report as JUnit XML, with the error of each run that failed.
pub fn junit(report: &Report, errors: &[String]) -> String {
    let report = &*visible_record(report);
    let mut all = quick_junit::Report::new("locklab");
    if !errors.is_empty() {
        let mut suite = TestSuite::new("adapter");
        suite.add_test_cases((1..).zip(errors).map(|(number, error): (u32, _)| {
            TestCase::new(format!("failed run {number}"), adapter_errors::junit_status(error))
        }));
        all.add_test_suite(suite);
    }
    let mut gaps = report.gaps();
    // Each failed run is an error already.
    gaps.retain(|gap| errors.is_empty() || !matches!(gap, Gap::MissingRuns { .. }));
    all.add_test_suites(gaps::junit(&gaps));
    for protocol in &report.protocols {
        let mut suite = suite_of(&protocol.name, report);
        let cells = report.sampled().filter(|cell| cell.protocol == protocol.name);
        suite.add_test_cases(cells.map(case));
        for check in report.checks_of(&protocol.name) {
            let cells = report.cells_of(check).zip(&check.guarantees);
            suite.add_test_cases(cells.map(|(cell, judged)| checked_case(cell, check, judged)));
        }
        all.add_test_suite(suite);
    }
    xml(&all)
}

/// Returns an empty suite for a lock. A product's caveats are both a property and the suite's
/// output, because CI systems show one or the other.
fn suite_of(name: &str, report: &Report) -> TestSuite {
    let mut suite = TestSuite::new(name);
    let lock = report.protocols.iter().find(|lock| lock.name == name);
    if let Some(caveats) = lock.and_then(|lock| lock.caveats()) {
        suite.add_property(("caveats", caveats.as_str())).set_system_out(caveats);
    }
    suite
}

fn xml(all: &quick_junit::Report) -> String {
    let mut text = all.to_string().expect("a report has a form in XML");
    if !text.ends_with('\n') {
        text.push('\n');
    }
    text
}

fn case(cell: &ReportCell) -> TestCase {
    let mut case = plain_case(cell);
    if cell.verdict == ReportVerdict::Broken && cell.standing == CellAssessment::AsExpected {
        let replay = cell.replay.as_deref().unwrap_or_default();
        let (broken, runs) = (cell.broken_runs, cell.runs);
        let reason = &cell.reason;
        case.set_system_out(format!(
            "violated in {broken} of {runs} runs, where it is not promised: {reason}\n{replay}"
        ));
    }
    case
}

/// The verdict of the model checker on a guarantee, with its counterexample.
fn checked_case(
    cell: &ReportCell,
    check: &CheckedConfiguration,
    judged: &CheckedGuarantee,
) -> TestCase {
    let mut case = plain_case(cell);
    let mut out = format!("{}\nbounds: {}\n{}\n", check.says(judged), check.bounds, check.cut());
    for (place, line) in judged.story.iter().enumerate() {
        out += &format!("{:>4}  {line}\n", place + 1);
    }
    out += cell.replay.as_deref().unwrap_or_default();
    case.set_system_out(out);
    case
}

fn plain_case(cell: &ReportCell) -> TestCase {
    let status = match cell.standing {
        CellAssessment::Regression => failed("regression", cell),
        CellAssessment::Blind => failed("blind", cell),
        CellAssessment::Undecided => skipped(&cell.why),
        CellAssessment::AsExpected => tolerated(cell),
    };
    case_of(cell, status)
}

/// The status of a cell that does not fail.
fn tolerated(cell: &ReportCell) -> TestCaseStatus {
    let ReportCell { broken_runs, runs, reason, .. } = cell;
    match (cell.verdict, cell.source) {
        (ReportVerdict::Held, _) if cell.is_complaint() => skipped(&cell.why),
        (ReportVerdict::Held, _) => TestCaseStatus::success(),
        (ReportVerdict::Broken, CellSource::Model) => {
            skipped(&format!("expected violation: {reason}"))
        }
        (ReportVerdict::Broken, _) => {
            skipped(&format!("expected violation in {broken_runs} of {runs} runs: {reason}"))
        }
        (ReportVerdict::NotExercised | ReportVerdict::Unknown, _) => skipped(reason),
    }
}

fn case_of(cell: &ReportCell, status: TestCaseStatus) -> TestCase {
    let mut case = TestCase::new(&cell.guarantee, status);
    case.set_classname(format!("{}.{}", cell.protocol, cell.scenario));
    case
}

fn failed(kind: &str, cell: &ReportCell) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Failure);
    status.set_type(kind).set_message(&cell.why);
    if let Some(replay) = &cell.replay {
        status.set_description(replay);
    }
    status
}

fn skipped(why: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::skipped();
    status.set_message(why);
    status
}
