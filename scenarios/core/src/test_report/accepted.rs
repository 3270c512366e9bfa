//! The findings, design limits and warnings that a team has accepted by name.
//!
//! An acceptance is a warning of the form `accepted NAME: REASON`, so it stays with a saved report.

use super::remarks::is_remark;
use super::{DesignLimit, Property, TestFinding, TestReport};

/// The maximum number of words in a name that is derived from a text.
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

    /// Returns true for the limit that every lease has: a holder that outlasts its lease can
    /// overlap with the next.
    pub fn concerns_overruns(&self) -> bool {
        self.guarantee == Property::MutualExclusion && self.assumption.starts_with("a holder")
    }

    /// Returns true if the limit is specific to this server deployment, which its assumption then
    /// states.
    #[doc(hidden)]
    pub fn concerns_deployment(&self) -> bool {
        self.assumption.contains("this deployment")
    }
}

#[doc(hidden)]
impl TestReport {
    /// Accepts the finding, design limit or warning with this name. Returns false if there is none.
    pub fn accept(&mut self, name: &str, reason: &str) -> bool {
        let warnings = self.warnings.len();
        self.warnings.retain(|it| name_of(it) != name || is_remark(it));
        let is_known = self.warnings.len() < warnings
            || self.findings.iter().any(|it| it.id() == name)
            || self.design_limits.iter().any(|it| it.name() == name);
        self.warnings.extend(is_known.then(|| format!("accepted {name}: {reason}")));
        is_known
    }

    /// Withdraws the acceptance of each finding that counts one of `new` as an occurrence.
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

    /// Returns the name and text of each warning that was not accepted.
    pub fn named_warnings(&self) -> impl Iterator<Item = (String, &str)> {
        let warnings = self.warnings.iter().filter(|it| parse(it).is_none() && !is_remark(it));
        warnings.map(|it| (name_of(it), it.as_str()))
    }
}
