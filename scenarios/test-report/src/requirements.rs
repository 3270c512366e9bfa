//! Guarantees that must hold, whatever a limit of the design would excuse.

use crate::{DesignLimit, GuaranteeName, Rule, TestFinding, TestReport};

/// Why a report does not show that a required guarantee holds.
#[derive(Clone, Copy, Debug)]
pub enum Unmet<'a> {
    /// This bug violates it, even if the bug is accepted.
    Bug(&'a TestFinding),
    /// It is violated at this limit of the design.
    Limit(&'a DesignLimit),
    /// No run could have violated it.
    NotExercised(GuaranteeName),
}

impl TestReport {
    /// Returns true if some run could have violated this guarantee.
    pub fn has_exercised(&self, guarantee: Rule) -> bool {
        self.guarantees.iter().any(|row| row.guarantee == guarantee && row.exercised_runs > 0)
            || self.findings.iter().any(|finding| finding.violates(guarantee))
    }

    /// Returns everything that keeps it from meeting these requirements.
    pub fn unmet(&self, required: &[GuaranteeName]) -> Vec<Unmet<'_>> {
        let is_required = |rule| required.iter().any(|name| name.covers(rule));
        let guarantees = || self.guarantees.iter().map(|row| row.guarantee);
        let bugs = self.findings.iter().filter(|finding| {
            is_required(finding.guarantee)
                || guarantees().any(|it| is_required(it) && finding.violates(it))
        });
        let limits = self.design_limits.iter();
        let limits =
            limits.filter(|it| is_required(it.guarantee) && self.reason_for(&it.name()).is_none());
        let idle = required.iter().copied();
        let idle =
            idle.filter(|name| !guarantees().any(|it| name.covers(it) && self.has_exercised(it)));
        let violated = bugs.map(Unmet::Bug).chain(limits.map(Unmet::Limit));
        violated.chain(idle.map(Unmet::NotExercised)).collect()
    }
}
