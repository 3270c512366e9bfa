//! The findings, design limits and warnings that a team has accepted.

use crate::visible::{one_line, visible};
use locklab_test_report::{FAULT_KINDS, Pattern, TestFinding, TestReport};
use std::collections::{BTreeMap, BTreeSet};

/// The reasons, by signature or name.
#[derive(Default, Debug)]
pub struct Accepted(BTreeMap<String, String>);

/// Why an entry is invalid.
#[derive(Debug, thiserror::Error)]
pub enum InvalidEntry {
    /// The entry with this name has an empty reason.
    #[error("`{0}` needs a reason")]
    MissingReason(String),
    /// It names a kind of fault that does not exist.
    #[error("`{name}` names the unknown fault `{kind}`; join any of these with `or`: {}", FAULT_KINDS.join(", "))]
    UnknownFault {
        /// The name of the entry.
        name: String,
        /// The kind.
        kind: String,
    },
}

impl Accepted {
    /// Accepts each name for its reason.
    ///
    /// # Errors
    ///
    /// If a reason is empty, or a kind of fault is unknown.
    pub fn new(reasons: BTreeMap<String, String>) -> Result<Self, InvalidEntry> {
        for (name, reason) in &reasons {
            let mut kinds = Pattern::parse(name).faults.into_iter();
            if let Some(kind) = kinds.find(|it| !FAULT_KINDS.contains(it)).map(str::to_owned) {
                return Err(InvalidEntry::UnknownFault { name: name.clone(), kind });
            } else if reason.trim().is_empty() {
                return Err(InvalidEntry::MissingReason(name.clone()));
            }
        }
        Ok(Self(reasons))
    }

    fn reasons_for(&self, finding: &TestFinding) -> Option<BTreeSet<String>> {
        let names = Vec::from_iter(self.0.keys());
        Some(finding.accepted_by(&names)?.into_iter().map(|it| one_line(&self.0[it])).collect())
    }

    /// Why a finding is accepted, if it is.
    pub fn reason_for(&self, finding: &TestFinding) -> Option<String> {
        Some(Vec::from_iter(self.reasons_for(finding)?).join("; "))
    }

    /// Returns a note for each entry that has the place of a finding, but not its kinds of fault.
    pub fn near_misses(&self, finding: &TestFinding) -> Vec<String> {
        let names = self.0.keys().filter(|_| self.reasons_for(finding).is_none());
        names.filter_map(|name| self.near_miss(name, finding)).collect()
    }

    fn near_miss(&self, name: &str, finding: &TestFinding) -> Option<String> {
        let mut missed = finding.clone();
        missed.signatures.retain(|it| {
            let alone = TestFinding { signatures: vec![it.clone()], ..finding.clone() };
            it.is_at(Pattern::parse(name).place) && self.reasons_for(&alone).is_none()
        });
        let line = |name: String| format!("\n  \"{}\" = \"REASON\"", visible(&name));
        let lines = String::from_iter(missed.accepting_names().into_iter().map(line));
        let (name, id) = (visible(name), finding.id());
        (!lines.is_empty()).then(|| {
            format!(
                "note: `{name}` does not name the faults of `{}`. If that is the bug that you \
                 accept, add:{lines}",
                visible(&id)
            )
        })
    }

    /// Marks what is accepted in a report. Returns a note for each entry that falls short or matches nothing.
    pub fn apply(&self, report: &mut TestReport) -> Vec<String> {
        let findings = report.findings.clone();
        let mut notes = Vec::from_iter(findings.iter().flat_map(|it| self.near_misses(it)));
        let signatures = findings.iter().flat_map(|it| &it.signatures);
        let is_unused = |(name, _): &(&String, &String)| {
            !signatures.clone().any(|it| it.is_at(Pattern::parse(name).place))
        };
        for (name, reason) in self.0.iter().filter(is_unused) {
            let shown = visible(name);
            if findings.iter().any(|it| it.id() == *name) {
                notes.push(format!("note: to accept `{shown}`, list its signature instead"));
            } else if !report.accept(name, &one_line(reason)) {
                let names = report.warnings.0.iter().map(|it| &*it.name);
                let narrower = Vec::from_iter(names.filter(|it| it.starts_with(name.as_str())));
                notes.push(match narrower.join("`, `") {
                    all if all.is_empty() => {
                        format!("note: `{shown}` is accepted, but did not occur")
                    }
                    all => format!("note: `{shown}` names no subject; write `{}`", visible(&all)),
                });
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
