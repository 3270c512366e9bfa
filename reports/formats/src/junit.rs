//! A report for the test page of a CI: one suite for each protocol, one case for each verdict.
//!
//! A case fails if its verdict is not as promised and expected. A break outside of all promises
//! is a finding and no failure; what was never put to the test is skipped, and so is what cannot
//! be said. What the model checker says stands in the suite of its protocol, in classes of its own.
//! What XML cannot hold, such as an escape sequence, is shown as `\u{1b}`.

use crate::checks::{CheckedConfiguration, CheckedGuarantee};
use crate::report::{CellAssessment, Report, ReportCell, ReportVerdict};
use crate::tables::progress;
use crate::visible::visible_record;
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};

/// The report as JUnit's XML.
pub fn junit(report: &Report) -> String {
    let report = &*visible_record(report);
    let mut all = quick_junit::Report::new("locklab");
    if let Some(partial) = report.partial {
        // Whoever reads only this file must not take a part for the whole.
        let mut status = TestCaseStatus::non_success(NonSuccessKind::Error);
        status.set_type("partial").set_message(progress(partial, report));
        let mut suite = TestSuite::new("comparison");
        suite.add_test_case(TestCase::new("all runs were made", status));
        all.add_test_suite(suite);
    }
    for protocol in &report.protocols {
        let mut suite = TestSuite::new(&protocol.name);
        let cells = report.sampled().filter(|cell| cell.protocol == protocol.name);
        suite.add_test_cases(cells.map(case));
        for check in report.checks_of(&protocol.name) {
            let cells = report.cells_of(check).zip(&check.guarantees);
            suite.add_test_cases(cells.map(|(cell, judged)| checked_case(cell, check, judged)));
        }
        all.add_test_suite(suite);
    }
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
            "broke in {broken} of {runs} runs, where it is not promised: {reason}\n{replay}"
        ));
    }
    case
}

/// The verdict of the model checker on a guarantee, with the way to a break.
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
    let status = match (cell.standing, cell.verdict) {
        (CellAssessment::Regression, _) => failed("regression", cell),
        (CellAssessment::Blind, _) => failed("blind", cell),
        (CellAssessment::Undecided, _) => skipped(&cell.why),
        (CellAssessment::AsExpected, ReportVerdict::Held | ReportVerdict::Broken) => {
            TestCaseStatus::success()
        }
        (CellAssessment::AsExpected, ReportVerdict::NotExercised | ReportVerdict::Unknown) => {
            skipped(&cell.reason)
        }
    };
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
