//! The gate's verdict as JUnit XML.

use super::{case_of, suite_of, tolerated, xml};
use crate::gaps;
use crate::gate::{BaselineChange, GateVerdict};
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus};
use std::collections::BTreeMap;

/// The suite for regressions that concern no single lock, such as a missing scenario.
const GENERAL: &str = "gate";

/// Renders the gate's verdict as JUnit XML, with exactly one failure for each regression.
pub fn gate_junit(verdict: &GateVerdict<'_>) -> String {
    let mut suites: BTreeMap<&str, Vec<TestCase>> = BTreeMap::new();
    for change in verdict.regressions() {
        suites
            .entry(change.protocol.as_deref().unwrap_or(GENERAL))
            .or_default()
            .push(failure(change));
    }
    for cell in verdict.report().cells.iter().filter(|cell| !verdict.fails(cell)) {
        suites.entry(&cell.protocol).or_default().push(case_of(cell, tolerated(cell)));
    }
    let mut all = quick_junit::Report::new("locklab gate");
    all.add_test_suites(gaps::junit(verdict.gaps()));
    for (name, cases) in suites {
        let mut suite = suite_of(name, verdict.report());
        suite.add_test_cases(cases);
        all.add_test_suite(suite);
    }
    xml(&all)
}

pub(super) fn failure(change: &BaselineChange) -> TestCase {
    let mut status = TestCaseStatus::non_success(NonSuccessKind::Failure);
    let details: Vec<&str> = change.note.iter().chain(&change.replay).map(String::as_str).collect();
    status.set_type(change.why.name()).set_message(change.to_string());
    if !details.is_empty() {
        status.set_description(details.join("\n"));
    }
    let mut case = TestCase::new(change.what.as_deref().unwrap_or("was run"), status);
    let lock = change.protocol.as_deref().unwrap_or(GENERAL);
    case.set_classname(match &change.scenario {
        Some(scenario) => format!("{lock}.{scenario}"),
        None => lock.to_owned(),
    });
    case
}
