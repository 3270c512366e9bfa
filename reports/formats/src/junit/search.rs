//! The summary of a search as JUnit XML.

use super::xml;
use crate::gaps;
use crate::summary::Summary;
use locklab_text::visible::visible_record;
use quick_junit::{NonSuccessKind, TestCase, TestCaseStatus, TestSuite};
use std::collections::BTreeMap;

/// Renders one case for each promise, which fails if the search found a violation. Each gap is an
/// error.
pub fn search_junit(summary: &Summary) -> String {
    let summary = &*visible_record(summary);
    let mut suite = TestSuite::new("search");
    let mut add = |class: &str, name: &str, status| {
        let mut case = TestCase::new(name, status);
        case.set_classname(format!("{class}.search"));
        suite.add_test_case(case);
    };
    // CI systems keep only one of several cases with the same name.
    let mut violated = BTreeMap::<_, Vec<String>>::new();
    for finding in &summary.findings {
        let promise = (&finding.protocol, &finding.guarantee);
        violated.entry(promise).or_default().push(finding.sentence(summary.runs));
    }
    for ((lock, guarantee), sentences) in &violated {
        let mut status = TestCaseStatus::non_success(NonSuccessKind::Failure);
        status.set_type("violation").set_message(&sentences[0]);
        status.set_description(sentences.join("\n"));
        add(lock, guarantee, status);
    }
    for row in &summary.promises {
        if row.tested > 0 && !violated.contains_key(&(&row.protocol, &row.guarantee)) {
            add(&row.protocol, &row.guarantee, TestCaseStatus::success());
        }
    }
    let mut all = quick_junit::Report::new("locklab");
    all.add_test_suites(gaps::junit(&summary.gaps()));
    all.add_test_suite(suite);
    xml(&all)
}
