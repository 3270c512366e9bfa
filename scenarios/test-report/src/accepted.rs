//! The findings, design limits and warnings that a team has accepted by name.

use crate::{DesignLimit, TestFinding, TestReport};
use serde::{Deserialize, Serialize};

/// The maximum number of words in a name that is derived from a text.
const NAME_WORDS: usize = 5;

/// A finding, design limit or warning that a team has accepted.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Acceptance {
    /// The ID of the finding, or the name of the limit or warning.
    pub name: String,
    /// Why it is accepted.
    pub reason: String,
}

/// The first words of a text, up to a number or a punctuation mark.
pub(crate) fn name_of(text: &str) -> String {
    let start = text.split(|it: char| !it.is_ascii_alphabetic() && !" -'".contains(it)).next();
    let words = start.unwrap_or_default().split_whitespace().take(NAME_WORDS);
    words.collect::<Vec<_>>().join("-").replace('\'', "").to_ascii_lowercase()
}

impl DesignLimit {
    /// The name by which it is accepted.
    pub fn name(&self) -> String {
        format!("{}-assumes-{}", self.guarantee, name_of(&self.assumption))
    }
}

impl TestReport {
    /// Accepts the finding, design limit or warning with this name. Returns false if there is none.
    pub fn accept(&mut self, name: &str, reason: &str) -> bool {
        let warnings = self.warnings.0.len();
        self.warnings.0.retain(|it| it.name != name);
        for row in &mut self.guarantees {
            row.warning.take_if(|it| it == name);
        }
        let is_known = self.warnings.0.len() < warnings
            || self.findings.iter().any(|it| it.id() == name)
            || self.design_limits.iter().any(|it| it.name() == name);
        if is_known {
            self.accepted.push(Acceptance { name: name.to_owned(), reason: reason.to_owned() });
        }
        is_known
    }

    /// Withdraws the acceptance of each finding that counts one of `new` as an occurrence.
    pub(crate) fn reject(&mut self, new: &[TestFinding]) {
        let holders = new.iter().filter_map(|new| self.findings.iter().find(|it| it.explains(new)));
        let ids = Vec::from_iter(holders.map(TestFinding::id));
        self.accepted.retain(|it| !ids.contains(&it.name));
    }

    /// Why the finding, design limit or warning with this name is accepted, if it is.
    pub fn reason_for(&self, name: &str) -> Option<&str> {
        self.accepted.iter().find(|it| it.name == name).map(|it| &*it.reason)
    }

    /// The findings that were not accepted.
    pub fn new_findings(&self) -> impl Iterator<Item = &TestFinding> {
        self.findings.iter().filter(|it| self.reason_for(&it.id()).is_none())
    }
}
