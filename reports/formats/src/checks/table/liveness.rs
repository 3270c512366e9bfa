//! The liveness column: what the configurations of one lock show about `progress`.

use super::verdict;
use crate::checks::{CheckVerdict, CheckedConfiguration};
use locklab_contract::contract::Guarantee;
use locklab_text::terminal::TextStyle;

/// What one configuration shows. The worst one decides for its lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
enum Finding {
    #[default]
    Nothing,
    Live,
    Unknown,
    Hangs,
}

/// The results for one lock.
#[derive(Clone, Debug, Default)]
pub(super) struct Liveness {
    finding: Finding,
    /// The other settings with which it is known to hang.
    hangs_with: Vec<String>,
}

impl Liveness {
    /// Adds a result. A variant counts for the lock as a whole only if its result is unexpected.
    pub(super) fn add(&mut self, variant: Option<&str>, checked: &CheckedConfiguration) {
        let found = match verdict(checked, Guarantee::Progress) {
            None => Finding::Nothing,
            Some(CheckVerdict::Broken) => Finding::Hangs,
            Some(CheckVerdict::Exhausted) if checked.looked() => Finding::Live,
            Some(_) => Finding::Unknown,
        };
        match variant.filter(|_| checked.is_as_expected()).map(str::to_owned) {
            None => self.finding = self.finding.max(found),
            Some(variant) if found == Finding::Hangs && !self.hangs_with.contains(&variant) => {
                self.hangs_with.push(variant);
            }
            Some(_) => {}
        }
    }

    pub(super) fn verdict(&self) -> (&'static str, TextStyle) {
        match self.finding {
            Finding::Nothing => ("unchecked", TextStyle::Notable),
            Finding::Live => ("no hang found", TextStyle::Good),
            Finding::Unknown => ("unknown", TextStyle::Notable),
            Finding::Hangs => ("HANGS", TextStyle::Bad),
        }
    }

    pub(super) fn note(&self) -> Option<String> {
        let variants = self.hangs_with.join(", or with ");
        (!variants.is_empty()).then(|| format!("a call can hang with {variants}"))
    }
}
