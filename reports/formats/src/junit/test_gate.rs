//! The gate's verdict on a report of `locklab test` as JUnit XML.

use super::gate::failure;
use super::xml;
use crate::gate::TestGate;
use quick_junit::{TestCase, TestCaseStatus, TestSuite};

/// Renders the verdict with exactly one failure for each regression. Known bugs are skipped cases.
pub fn test_gate_junit(gate: &TestGate) -> String {
    let report = gate.report();
    let mut suite = TestSuite::new(&report.lock);
    suite.add_test_cases(gate.regressions().iter().map(failure));
    let mut add = |name: String, skipped: Option<String>| {
        let status = skipped.map_or_else(TestCaseStatus::success, |message| {
            let mut status = TestCaseStatus::skipped();
            status.set_message(message);
            status
        });
        let mut case = TestCase::new(name, status);
        case.set_classname(&report.lock);
        suite.add_test_case(case);
    };
    for finding in gate.known_findings() {
        add(finding.id(), Some(format!("known bug: {}", finding.description())));
    }
    for guarantee in report.guarantees.iter().map(|row| row.guarantee) {
        let name = guarantee.to_string();
        let is_listed = report.findings.iter().any(|finding| finding.violates(guarantee))
            || gate.regressions().iter().any(|change| change.what.as_ref() == Some(&name));
        if !is_listed {
            add(name, (!report.has_exercised(guarantee)).then(|| "not exercised".to_owned()));
        }
    }
    let mut all = quick_junit::Report::new("locklab gate");
    all.add_test_suite(suite);
    xml(&all)
}
