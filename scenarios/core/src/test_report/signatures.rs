//! The names by which a team accepts a finding. They are remarks at the end of its story.
//!
//! A finding's id tells which case showed it first, so it depends on the seed. A signature names the
//! broken rule and the conditions that a shrunk case needs, separated by commas.
//!
//! The signature of a case that every seed runs must be accepted as it is. A random case often needs
//! further conditions just for its timing, so any part of its signature accepts it.

use super::{StoryLine, StoryLineKind, TestFinding};

/// The last part of a signature whose overlap is shorter than a lease. Accepting a longer one
/// accepts it too.
pub const BRIEF_OVERLAP: &str = "brief overlap";

/// The last part of the signature of a waiter that has missed a release.
pub const AFTER_RELEASE: &str = "after a release";
/// The same for the end of a lease.
pub const AFTER_EXPIRY: &str = "after an expiry";
/// The same for any other end of a lock.
pub const WITHOUT_RELEASE: &str = "without a release";

const MISSED_EVENTS: [&str; 3] = [AFTER_RELEASE, AFTER_EXPIRY, WITHOUT_RELEASE];

const PREFIX: &str = "signature: ";
const LOOSE: &str = "; or any part of: ";

/// A signature and, for a random case, all traits of that case.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Signature<'a>(&'a str, Option<&'a str>);

impl<'a> Signature<'a> {
    pub(super) fn of(line: &'a StoryLine) -> Option<Self> {
        let text = line.text.strip_prefix(PREFIX).filter(|_| line.node.is_empty())?;
        Some(text.split_once(LOOSE).map_or(Self(text, None), |(name, all)| Self(name, Some(all))))
    }

    fn is_accepted_by(self, name: &str) -> bool {
        let has = |all: &str| name.split(", ").all(|part| all.split(", ").any(|it| it == part));
        let mut endings = MISSED_EVENTS.into_iter().chain([BRIEF_OVERLAP]);
        self.0 == name
            || endings.any(|ending| self.0 == format!("{name}, {ending}"))
            || self.1.is_some_and(has)
    }
}

#[doc(hidden)]
impl TestFinding {
    fn all_signatures(&self) -> impl Iterator<Item = Signature<'_>> {
        self.story.iter().filter_map(Signature::of)
    }

    /// The event that a waiter has missed in its story, if it is a lost wake-up.
    pub(super) fn missed_event(&self) -> Option<&'static str> {
        let Signature(name, _) = self.all_signatures().next()?;
        MISSED_EVENTS.into_iter().find(|event| name.ends_with(event))
    }

    /// Adds a signature. For a random case, `traits` lists all its conditions.
    pub fn add_signature(&mut self, name: &str, traits: Option<&str>) {
        let traits = traits.map(|it| format!("{LOOSE}{it}")).unwrap_or_default();
        let (at, text) =
            (self.story.last().map_or(0, |it| it.at), format!("{PREFIX}{name}{traits}"));
        self.story.push(StoryLine { at, node: String::new(), kind: StoryLineKind::Detail, text });
    }

    /// Adds the signatures of another finding. Returns true if one of them is new.
    pub fn add_signatures_of(&mut self, other: &Self) -> bool {
        let known = self.story.len();
        for signature @ Signature(name, traits) in other.all_signatures() {
            if self.all_signatures().all(|it| it != signature) {
                self.add_signature(name, traits);
            }
        }
        self.story.len() > known
    }

    /// Returns a minimal set of names that accept it. A finding from an old report has none.
    pub fn signatures(&self) -> Vec<&str> {
        let mut all = Vec::from_iter(self.all_signatures());
        all.sort_by_key(|it| (it.1.is_some(), it.0.len(), it.0));
        all.into_iter().fold(Vec::new(), |mut names, signature| {
            if !names.iter().any(|name| signature.is_accepted_by(name)) {
                names.push(signature.0);
            }
            names
        })
    }

    /// Returns the given names that accept it, or `None` if any of its cases is not accepted.
    pub fn accepted_by<'a>(&self, names: &[&'a str]) -> Option<Vec<&'a str>> {
        let accepts = |name: &&str| match self.all_signatures().next() {
            None => self.has_name(name),
            Some(_) => self.all_signatures().any(|it| it.is_accepted_by(name)),
        };
        let used = Vec::from_iter(names.iter().copied().filter(accepts));
        let is_whole = self.all_signatures().all(|it| used.iter().any(|by| it.is_accepted_by(by)));
        (is_whole && !used.is_empty()).then_some(used)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::super::{Property, TestReport};
    use super::*;

    const LEAK: &str = "stall, fault in acquire after SETNX";
    const LONGER: &str = "stall, fault in acquire after SETNX, fault in hold";

    pub(in super::super) fn finding(signatures: &[(&str, Option<&str>)]) -> TestFinding {
        let mut finding = TestFinding {
            guarantee: Property::NoLeak,
            faults: vec!["crash".to_owned()],
            summary: String::new(),
            lease_ms: 2000,
            found_after_seconds: 0.0,
            found_after_runs: 0,
            occurrences: 1,
            reproducible: true,
            story: Vec::new(),
            replay: String::new(),
        };
        signatures.iter().for_each(|(name, traits)| finding.add_signature(name, *traits));
        finding
    }

    #[test]
    fn only_a_random_case_is_accepted_by_a_part_of_its_signature() {
        let random = finding(&[(LONGER, Some(LONGER)), (LEAK, None)]);
        assert_eq!(random.signatures(), [LEAK]);
        assert_eq!(random.accepted_by(&["token-order", LEAK]), Some(vec![LEAK]));
        assert_eq!(random.accepted_by(&["no-leak-crash"]), None);
        assert_eq!(finding(&[(LEAK, None), (LONGER, None)]).accepted_by(&[LEAK]), None);
        let elsewhere = "stall, fault in acquire after GET";
        assert_eq!(finding(&[(elsewhere, Some(elsewhere))]).accepted_by(&[LEAK]), None);
        assert!(random.steps().is_empty());
    }

    #[test]
    fn accepting_a_brief_overlap_does_not_accept_a_long_one() {
        let (long, brief) = ("loss-reported", "loss-reported, brief overlap");
        assert!(finding(&[(brief, None)]).accepted_by(&[long]).is_some());
        assert!(finding(&[(long, Some(long))]).accepted_by(&[brief]).is_none());
    }

    #[test]
    fn a_missed_event_is_in_the_title_and_may_be_omitted_when_accepting() {
        let missed = finding(&[("stall, fault in hold, after an expiry", None)]);
        assert_eq!(missed.title(), "no-leak-crash (after an expiry)");
        assert!(missed.accepted_by(&["stall, fault in hold"]).is_some());
        assert!(missed.accepted_by(&["stall, fault in hold, after a release"]).is_none());
    }

    #[test]
    fn a_shard_that_accepted_a_finding_does_not_hide_a_new_one_with_its_id() {
        let shard = |number, signature| TestReport {
            shards: vec![number],
            findings: vec![finding(&[(signature, None)])],
            ..TestReport::default()
        };
        let mut accepted = shard(1, LEAK);
        assert!(accepted.accept("no-leak-crash", "known"));
        let new = shard(2, "stall, fault in release");
        for (mut whole, part) in [(accepted.clone(), new.clone()), (new, accepted)] {
            whole.merge(part).unwrap();
            assert_eq!(whole.new_findings().count(), 1);
        }
    }
}
