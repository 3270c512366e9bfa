//! The results of `locklab test` as JUnit XML, and its exit code.

use crate::adapter_errors;
use crate::exit::Exit;
use locklab_test_report::TestReport;
use locklab_text::terminal::{Terminal, TextStyle};
use locklab_text::test_report::{Outcome, outcome};
use locklab_text::test_report::{finding, verdict};
use locklab_text::visible::{visible, visible_record};
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};

/// The exit code for a report. Only a bug that was not accepted gives [`Exit::Broken`].
pub fn exit(report: &TestReport) -> Exit {
    match outcome(report) {
        Outcome::Interrupted => Exit::Stopped,
        Outcome::Untested => Exit::BadInput,
        Outcome::Failed => Exit::Broken,
        Outcome::Inconclusive => Exit::Undecided,
        Outcome::Passed => Exit::Fine,
    }
}

/// The report as JUnit XML: one case for each adapter check, guarantee and design limit.
pub fn junit(report: &TestReport) -> String {
    let (checks, report) = (&report.adapter_checks, &*visible_record(report));
    let status = |kind: Option<NonSuccessKind>, message: &str| {
        let mut status = kind.map_or_else(TestCaseStatus::skipped, TestCaseStatus::non_success);
        status.set_message(message);
        status
    };
    let mut suite = TestSuite::new(&report.lock);
    let mut add = |class: &str, name: String, status| {
        let mut case = TestCase::new(name, status);
        case.set_classname(format!("{}.{class}", report.lock));
        suite.add_test_case(case);
    };
    for check in checks {
        let failed = check.problem.as_ref().map(|problem| match check.is_fatal {
            true => adapter_errors::junit_status(problem),
            false => status(None, &visible(problem)),
        });
        add(
            if report.is_of_application() { "application" } else { "adapter" },
            visible(&check.name).into_owned(),
            failed.unwrap_or_else(TestCaseStatus::success),
        );
    }
    for found in &report.findings {
        let mut failure = match report.reason_for(&found.id()) {
            Some(reason) => status(None, &format!("accepted: {reason}")),
            None => status(Some(NonSuccessKind::Failure), &found.description()),
        };
        failure.set_description(finding(&report.library, found, &Terminal::plain(100)));
        add("guarantee", found.id(), failure);
    }
    for row in &report.guarantees {
        let result = match verdict(report, row) {
            (TextStyle::Bad, _) => continue,
            (TextStyle::Good, _) => TestCaseStatus::success(),
            (_, verdict) => status(None, &verdict),
        };
        add("guarantee", row.name(), result);
    }
    for limit in &report.design_limits {
        let name = format!("{} assumes that {}", limit.guarantee, limit.assumption);
        add("design", name, status(None, &format!("expected violation: {}", limit.example)));
    }
    let stopped = report.interrupted.then(|| "the test was interrupted".to_owned());
    let has_passed = report.new_findings().next().is_none();
    if let Some(why) = stopped.or(report.why_inconclusive().filter(|_| has_passed)) {
        add("test", "is complete".to_owned(), status(Some(NonSuccessKind::Error), &why));
    }
    let mut all = quick_junit::Report::new("locklab");
    all.add_test_suite(suite);
    all.to_string().expect("a report can be written as XML")
}
