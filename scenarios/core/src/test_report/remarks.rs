//! What a test has covered, and why it is inconclusive. A report stores these among its warnings.

use super::{TestFinding, TestReport};

const COVERAGE: &str = "coverage: ";
const DOUBT: &str = "inconclusive: ";
const VIOLATED: &str = " was violated ";

pub(super) fn is_remark(warning: &str) -> bool {
    warning.starts_with(COVERAGE) || warning.starts_with(DOUBT)
}

#[doc(hidden)]
impl TestReport {
    pub fn add_coverage(&mut self, sentence: &str) {
        self.warnings.push(format!("{COVERAGE}{sentence}"));
    }

    /// Sentences on what the runs have covered.
    pub fn coverage(&self) -> impl Iterator<Item = &str> {
        self.warnings.iter().filter_map(|warning| warning.strip_prefix(COVERAGE))
    }

    /// Makes the test inconclusive, unless it finds a bug. Only the first reason is kept.
    pub fn add_doubt(&mut self, reason: &str) {
        if self.stated_doubt().is_none() {
            self.warnings.push(format!("{DOUBT}{reason}"));
        }
    }

    /// Records that a run has violated a check or a guarantee, unless a finding or a warning says so.
    pub fn add_unreported(&mut self, name: &str) {
        let row = self.guarantees.iter().find(|row| row.guarantee.to_string() == name);
        let violates = |it: &TestFinding| match it.invariant() {
            Some((own, _)) => own == name,
            None => row.is_some_and(|row| it.violates(row.guarantee)),
        };
        if !self.findings.iter().any(violates) && !self.has_unreported(name) {
            let run =
                "a run that shows another bug first, or that the test did not go on to examine";
            self.warnings.push(format!("{name}{VIOLATED}in {run}"));
        }
    }

    /// Whether a warning says that a guarantee or a check was violated.
    pub fn has_unreported(&self, name: &str) -> bool {
        self.warnings
            .iter()
            .any(|it| it.strip_prefix(name).is_some_and(|it| it.starts_with(VIOLATED)))
    }

    pub(super) fn stated_doubt(&self) -> Option<String> {
        self.warnings.iter().find_map(|warning| warning.strip_prefix(DOUBT)).map(str::to_owned)
    }
}
