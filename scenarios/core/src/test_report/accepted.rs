//! The findings, design limits and warnings that a team has accepted by name.
//!
//! An acceptance is a warning of the form `accepted NAME: REASON`, so it stays with a saved report.

use super::remarks::is_remark;
use super::{DesignLimit, Property, TestFinding, TestReport};

/// The most words of a text that its name has.
const NAME_WORDS: usize = 5;

fn parse(warning: &str) -> Option<(&str, &str)> {
    warning.strip_prefix("accepted ")?.split_once(": ").filter(|(name, _)| !name.contains(' '))
}

/// The first words of a text, up to a number or a punctuation mark.
fn name_of(text: &str) -> String {
    let start = text.split(|it: char| !it.is_ascii_alphabetic() && !" -'".contains(it)).next();
    let words = start.unwrap_or_default().split_whitespace().take(NAME_WORDS);
    words.collect::<Vec<_>>().join("-").replace('\'', "").to_ascii_lowercase()
}

#[doc(hidden)]
impl DesignLimit {
    /// The name by which it is accepted.
    pub fn name(&self) -> String {
        format!("{}-assumes-{}", self.guarantee, name_of(&self.assumption))
    }

    /// True if it is the limit of every lease: a holder that is too slow is not alone.
    pub fn concerns_overruns(&self) -> bool {
        self.guarantee == Property::MutualExclusion && self.assumption.starts_with("a holder")
    }

    /// True if other servers would not have this limit. Its assumption then says so.
    #[doc(hidden)]
    pub fn concerns_deployment(&self) -> bool {
        self.assumption.contains("this deployment")
    }
}

#[doc(hidden)]
impl TestReport {
    /// Accepts what has this name. Returns false if nothing has.
    pub fn accept(&mut self, name: &str, reason: &str) -> bool {
        let warnings = self.warnings.len();
        self.warnings.retain(|it| name_of(it) != name || is_remark(it));
        let is_known = self.warnings.len() < warnings
            || self.findings.iter().any(|it| it.id() == name)
            || self.design_limits.iter().any(|it| it.name() == name);
        self.warnings.extend(is_known.then(|| format!("accepted {name}: {reason}")));
        is_known
    }

    /// Withdraws the acceptance of the findings that stand for any of these.
    pub(super) fn reject(&mut self, new: &[TestFinding]) {
        let holders =
            new.iter().filter_map(|new| self.findings.iter().find(|it| it.stands_for(new)));
        let ids = Vec::from_iter(holders.map(TestFinding::id));
        self.warnings
            .retain(|it| parse(it).is_none_or(|(name, _)| !ids.iter().any(|id| id == name)));
    }

    /// The name of everything that was accepted, and the reason.
    pub fn accepted(&self) -> impl Iterator<Item = (&str, &str)> {
        self.warnings.iter().filter_map(|it| parse(it))
    }

    pub fn reason_for(&self, name: &str) -> Option<&str> {
        self.accepted().find(|(accepted, _)| *accepted == name).map(|(_, reason)| reason)
    }

    /// The findings that were not accepted.
    pub fn new_findings(&self) -> impl Iterator<Item = &TestFinding> {
        self.findings.iter().filter(|it| self.reason_for(&it.id()).is_none())
    }

    /// The warnings that were not accepted, each after its name.
    pub fn named_warnings(&self) -> impl Iterator<Item = (String, &str)> {
        let warnings = self.warnings.iter().filter(|it| parse(it).is_none() && !is_remark(it));
        warnings.map(|it| (name_of(it), it.as_str()))
    }
}
