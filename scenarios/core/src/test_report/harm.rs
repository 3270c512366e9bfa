//! What a finding does to an application. Each harm is a remark at the end of its story.

use super::{StoryLine, StoryLineKind, TestFinding, TestReport};
use std::collections::BTreeSet;

const PREFIX: &str = "harm: ";

/// The serious consequences of a bug, worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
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

impl Harm {
    const ALL: [Self; 4] = [Self::TwoHolders, Self::TokenOrder, Self::StaysTaken, Self::Crash];

    fn name(self) -> &'static str {
        match self {
            Self::TwoHolders => "too many holders",
            Self::TokenOrder => "tokens out of order",
            Self::StaysTaken => "the lock stays taken",
            Self::Crash => "the process exits",
        }
    }

    /// Parses a line that records a harm. Also returns its evidence, which is absent if the
    /// finding's summary shows the harm.
    pub(super) fn of(line: &StoryLine) -> Option<(Self, Option<&str>)> {
        let text = line.text.strip_prefix(PREFIX).filter(|_| line.node.is_empty())?;
        let (name, evidence) = text.split_once(": ").map_or((text, None), |(a, b)| (a, Some(b)));
        Some((Self::ALL.into_iter().find(|harm| harm.name() == name)?, evidence))
    }
}

#[doc(hidden)]
impl TestFinding {
    /// Returns its harms, worst first. A minor bug has none.
    pub fn harms(&self) -> BTreeSet<Harm> {
        self.story.iter().filter_map(Harm::of).map(|(harm, _)| harm).collect()
    }

    /// Returns the evidence for the harms that its summary does not show.
    pub fn consequences(&self) -> impl Iterator<Item = &str> {
        self.story.iter().filter_map(|line| Harm::of(line)?.1)
    }

    /// Adds a harm, unless it is known. `evidence` shows it, if the summary does not.
    pub fn add_harm(&mut self, harm: Harm, evidence: Option<&str>) {
        let evidence = evidence.map(|it| format!(": {it}")).unwrap_or_default();
        let text = format!("{PREFIX}{}{evidence}", harm.name());
        let at = self.story.last().map_or(0, |line| line.at);
        let line = StoryLine { at, node: String::new(), kind: StoryLineKind::Detail, text };
        self.story.extend((!self.harms().contains(&harm)).then_some(line));
    }

    /// Its id, the event that a waiter missed and its harms, such as `no-leak-crash (the lock stays taken)`.
    pub fn title(&self) -> String {
        let harms = self.harms().into_iter().map(Harm::name);
        match Vec::from_iter(self.missed_event().into_iter().chain(harms)).join("; ") {
            harms if harms.is_empty() => self.id(),
            harms => format!("{} ({harms})", self.id()),
        }
    }
}

#[doc(hidden)]
impl TestReport {
    /// Puts the findings with the worst harm first.
    pub fn sort_findings(&mut self) {
        self.findings.sort_by_key(|it| it.harms().first().map_or(usize::MAX, |it| *it as usize));
    }
}

#[cfg(test)]
mod tests {
    use super::super::signatures::tests::finding;
    use super::*;

    #[test]
    fn findings_are_titled_and_ordered_by_their_worst_harm() {
        let with = |harms: &[Harm]| {
            let mut finding = finding(&[]);
            harms.iter().for_each(|harm| finding.add_harm(*harm, Some("c2 waited: 3 s")));
            finding
        };
        let worst = with(&[Harm::StaysTaken, Harm::TwoHolders, Harm::StaysTaken]);
        assert!(worst.steps().is_empty());
        assert_eq!(Vec::from_iter(worst.consequences()), ["c2 waited: 3 s"; 2]);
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
