//! The findings, design limits and warnings that a team has accepted.

use crate::visible::{one_line, visible};
use locklab_scenarios_core::test_report::{TestFinding, TestReport};
use std::collections::{BTreeMap, BTreeSet};

/// The reasons, by signature or name.
#[derive(Default, Debug)]
pub struct Accepted(BTreeMap<String, String>);

impl Accepted {
    /// Accepts each name for its reason.
    ///
    /// # Errors
    ///
    /// If a reason is empty.
    pub fn new(reasons: BTreeMap<String, String>) -> Result<Self, String> {
        match reasons.iter().find(|(_, reason)| reason.trim().is_empty()) {
            Some((name, _)) => Err(format!("`{name}` needs a reason")),
            None => Ok(Self(reasons)),
        }
    }

    fn names_for(&self, finding: &TestFinding) -> Option<Vec<&str>> {
        finding.accepted_by(&Vec::from_iter(self.0.keys().map(String::as_str)))
    }

    /// Why a finding is accepted, if it is.
    pub fn reason_for(&self, finding: &TestFinding) -> Option<String> {
        let reasons = self.names_for(finding)?.into_iter().map(|name| one_line(&self.0[name]));
        Some(Vec::from_iter(BTreeSet::from_iter(reasons)).join("; "))
    }

    /// Marks what is accepted in a report. Returns a note for each entry that matches nothing.
    pub fn apply(&self, report: &mut TestReport) -> Vec<String> {
        let (findings, mut notes) = (report.findings.clone(), Vec::new());
        let used = Vec::from_iter(findings.iter().filter_map(|it| self.names_for(it)).flatten());
        for (name, reason) in self.0.iter().filter(|(name, _)| !used.contains(&name.as_str())) {
            let shown = visible(name);
            if findings.iter().any(|it| it.id() == *name) {
                notes.push(format!("note: to accept `{shown}`, list its signature instead"));
            } else if !report.accept(name, &one_line(reason)) {
                notes.push(format!("note: `{shown}` is accepted, but did not occur"));
            }
        }
        for finding in &findings {
            if let Some(reason) = self.reason_for(finding) {
                report.accept(&finding.id(), &reason);
            }
        }
        notes
    }
}
