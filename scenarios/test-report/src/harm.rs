//! What a finding does to an application.

use crate::{TestFinding, TestReport};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The serious consequences of a bug, worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Harm {
    /// More clients rely on the lock than it admits.
    TwoHolders,
    /// Fencing tokens no longer protect the data.
    TokenOrder,
    /// The lock, or one of its permits, does not become available again.
    StaysTaken,
    /// The library ends its process.
    Crash,
}

/// A harm that a finding has done.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Consequence {
    /// The kind of harm.
    pub harm: Harm,
    /// The event that shows it, unless the finding's summary does.
    pub evidence: Option<String>,
}

impl Harm {
    fn name(self) -> &'static str {
        match self {
            Self::TwoHolders => "too many holders",
            Self::TokenOrder => "tokens out of order",
            Self::StaysTaken => "the lock stays taken",
            Self::Crash => "the process exits",
        }
    }
}

impl std::fmt::Display for Harm {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

impl TestFinding {
    /// Its harms, worst first.
    fn ranked_harms(&self) -> BTreeSet<Harm> {
        self.harms.iter().map(|it| it.harm).collect()
    }

    /// Adds a harm, unless it is known. `evidence` shows it, if the summary does not.
    pub fn add_harm(&mut self, harm: Harm, evidence: Option<&str>) {
        if self.harms.iter().all(|it| it.harm != harm) {
            self.harms.push(Consequence { harm, evidence: evidence.map(str::to_owned) });
        }
    }

    /// Its id, the event that a waiter missed and its harms, such as `no-leak-crash (the lock stays taken)`.
    pub fn title(&self) -> String {
        let harms = self.ranked_harms().into_iter().map(Harm::name);
        match Vec::from_iter(self.missed_event().into_iter().chain(harms)).join("; ") {
            harms if harms.is_empty() => self.id(),
            harms => format!("{} ({harms})", self.id()),
        }
    }
}

impl TestReport {
    /// Puts the findings with the worst harm first.
    pub fn sort_findings(&mut self) {
        self.findings
            .sort_by_key(|it| it.ranked_harms().first().map_or(usize::MAX, |it| *it as usize));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::signatures::tests::finding;

    #[test]
    fn findings_are_titled_and_ordered_by_their_worst_harm() {
        let with = |harms: &[Harm]| {
            let mut finding = finding(&[]);
            harms.iter().for_each(|harm| finding.add_harm(*harm, Some("c2 waited: 3 s")));
            finding
        };
        let worst = with(&[Harm::StaysTaken, Harm::TwoHolders, Harm::StaysTaken]);

        assert_eq!(
            Vec::from_iter(worst.harms.iter().map(|it| it.evidence.as_deref())),
            [Some("c2 waited: 3 s"); 2]
        );
        let findings = vec![with(&[]), with(&[Harm::Crash]), worst];
        let mut report = TestReport { findings, ..TestReport::default() };
        report.sort_findings();
        let titles = [
            "no-leak-crash (too many holders; the lock stays taken)",
            "no-leak-crash (the process exits)",
            "no-leak-crash",
        ];
        assert_eq!(Vec::from_iter(report.findings.iter().map(TestFinding::title)), titles);
    }

    #[test]
    fn a_variant_adds_its_harm_to_the_title() {
        let (mut first, mut variant) = (finding(&[]), finding(&[]));
        variant.add_harm(Harm::TwoHolders, None);
        first.add_variant(&variant);
        assert_eq!(first.title(), "no-leak-crash (too many holders)");
    }
}
