//! The names by which a team accepts a finding.
//!
//! A finding's id tells which case showed it first, so it depends on the seed. A signature names the
//! broken rule and the conditions that a shrunk case needs, separated by commas. These are its *place*.
//! It ends with the kinds of fault that the case needs, as in `under crash or pause`.
//!
//! The place of a case that every seed runs must be accepted as it is. A random case often needs
//! further conditions just for its timing, so any part of its place will do. In both cases, each kind
//! of fault must be accepted at that place.

use crate::TestFinding;
use crate::finding::add_missing;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// The kinds of fault that a signature can name.
pub const FAULT_KINDS: [&str; 13] = [
    "cancel",
    "clock",
    "crash",
    "delay",
    "deploy",
    "error",
    "late",
    "partition",
    "pause",
    "reset",
    "restart",
    "server",
    "stop",
];

/// What precedes the kinds of fault, and what separates them.
const UNDER: &str = ", under ";
const OR: &str = " or ";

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

/// The name by which one case of a finding is accepted.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Signature {
    /// A [`Pattern`].
    pub name: String,
    /// For a random case, all its traits. A place that has only such parts matches it too.
    pub traits: Vec<String>,
}

/// The parts of a signature, or of an entry that accepts signatures.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Pattern<'a> {
    /// The rule and the conditions, separated by commas.
    pub place: &'a str,
    /// The kinds of fault. Without any, it stands for a bug that needs no fault.
    pub faults: BTreeSet<&'a str>,
}

impl<'a> Pattern<'a> {
    /// Splits a signature or an entry.
    pub fn parse(name: &'a str) -> Self {
        match name.rsplit_once(UNDER) {
            Some((place, faults)) => Self { place, faults: faults.split(OR).collect() },
            None => Self { place: name, faults: BTreeSet::new() },
        }
    }
}

impl fmt::Display for Pattern<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let under = if self.faults.is_empty() { "" } else { UNDER };
        write!(f, "{}{under}{}", self.place, Vec::from_iter(self.faults.clone()).join(OR))
    }
}

impl Signature {
    fn pattern(&self) -> Pattern<'_> {
        Pattern::parse(&self.name)
    }

    /// Returns true if an entry with this place concerns it, whatever their kinds of fault.
    pub fn is_at(&self, place: &str) -> bool {
        let (own, mut endings) =
            (self.pattern().place, MISSED_EVENTS.into_iter().chain([BRIEF_OVERLAP]));
        own == place
            || endings.any(|ending| own == format!("{place}, {ending}"))
            || place.split(", ").all(|part| self.traits.iter().any(|it| it == part))
    }

    /// The positions of the entries that accept it together, or `None` if they do not.
    fn accepted_by(&self, entries: &[Pattern<'_>]) -> Option<Vec<usize>> {
        let needed = self.pattern().faults;
        let applies = |(_, it): &(usize, &Pattern<'_>)| {
            self.is_at(it.place) && (it.faults == needed || !it.faults.is_disjoint(&needed))
        };
        let (used, entries): (Vec<_>, Vec<_>) = entries.iter().enumerate().filter(applies).unzip();
        let is_whole = needed.iter().all(|kind| entries.iter().any(|it| it.faults.contains(kind)));
        (is_whole && !used.is_empty()).then_some(used)
    }
}

impl TestFinding {
    /// The event that a waiter has missed in its story, if it is a lost wake-up.
    pub(crate) fn missed_event(&self) -> Option<&'static str> {
        let place = self.signatures.first()?.pattern().place;
        MISSED_EVENTS.into_iter().find(|event| place.ends_with(event))
    }

    /// Adds a signature. For a random case, `traits` has all its conditions, separated by commas.
    pub fn add_signature(&mut self, pattern: &Pattern<'_>, traits: Option<&str>) {
        let traits = traits.into_iter().flat_map(|it| it.split(", ")).map(str::to_owned).collect();
        add_missing(&mut self.signatures, [Signature { name: pattern.to_string(), traits }]);
    }

    /// Adds the signatures of another finding. Returns true if one of them is new.
    pub fn add_signatures_of(&mut self, other: &Self) -> bool {
        let known = self.signatures.len();
        add_missing(&mut self.signatures, other.signatures.iter().cloned());
        self.signatures.len() > known
    }

    /// Returns a minimal set of names that accept it, if it has signatures.
    pub fn accepting_names(&self) -> Vec<String> {
        let mut all = Vec::from_iter(self.signatures.iter().map(|it| (it, it.pattern())));
        all.sort_by_key(|(it, own)| (!it.traits.is_empty(), own.place.len(), &it.name));
        let mut entries: Vec<Pattern<'_>> = Vec::new();
        for (signature, own) in all {
            let is_alike = |it: &&mut Pattern<'_>| {
                it.place == own.place && it.faults.is_empty() == own.faults.is_empty()
            };
            if signature.accepted_by(&entries).is_none() {
                match entries.iter_mut().find(is_alike) {
                    Some(entry) => entry.faults.extend(own.faults),
                    None => entries.push(own),
                }
            }
        }
        entries.iter().map(Pattern::to_string).collect()
    }

    /// Returns the given names that accept it, or `None` if any of its cases is not accepted.
    pub fn accepted_by<'a>(&self, names: &'a [impl AsRef<str>]) -> Option<Vec<&'a str>> {
        let entries = Vec::from_iter(names.iter().map(|it| Pattern::parse(it.as_ref())));
        let mut used = BTreeSet::new();
        for signature in &self.signatures {
            used.extend(signature.accepted_by(&entries)?);
        }
        (!used.is_empty()).then(|| used.into_iter().map(|it| names[it].as_ref()).collect())
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::{Rule, TestReport};

    const LEAK: &str = "stall, fault in acquire after SETNX";
    const LONGER: &str = "stall, fault in acquire after SETNX, fault in hold";

    pub(crate) fn finding(signatures: &[(&str, Option<&str>)]) -> TestFinding {
        let mut finding = TestFinding::new(Rule::NoLeak, String::new());
        finding.faults.push("crash".to_owned());
        for (name, traits) in signatures {
            finding.add_signature(&Pattern::parse(name), *traits);
        }
        finding
    }

    #[test]
    fn only_a_random_case_is_accepted_by_a_part_of_its_signature() {
        let random = finding(&[(LONGER, Some(LONGER)), (LEAK, None)]);
        assert_eq!(random.accepting_names(), [LEAK]);
        assert_eq!(random.accepted_by(&["token-order", LEAK]), Some(vec![LEAK]));
        assert_eq!(random.accepted_by(&["no-leak-crash"]), None);
        assert_eq!(finding(&[(LEAK, None), (LONGER, None)]).accepted_by(&[LEAK]), None);
        let elsewhere = "stall, fault in acquire after GET";
        assert_eq!(finding(&[(elsewhere, Some(elsewhere))]).accepted_by(&[LEAK]), None);
    }

    #[test]
    fn an_entry_accepts_only_its_own_kinds_of_fault() {
        let accepts = |signature, entries: &[&str]| {
            finding(&[(signature, Some("done, at GET a"))]).accepted_by(entries).is_some()
        };
        let (pause, both) = ("done, at GET a, under pause", "done, at GET a, under error or pause");
        assert!(accepts(pause, &[both]) && accepts(both, &[pause, "done, under error"]));
        for other in ["done, at GET a, under error", both, "done, at GET a"] {
            assert!(!accepts(other, &[pause, "done, at GET b, under error"]), "{other}");
        }
        assert!(!accepts(pause, &["done", "done, at GET a"]));
    }

    #[test]
    fn the_kinds_of_fault_at_one_place_share_a_name() {
        let all = finding(&["a, under reset", "a", "a, under crash"].map(|name| (name, None)));
        assert_eq!(all.accepting_names(), ["a", "a, under crash or reset"]);
        assert!(all.accepted_by(&all.accepting_names()).is_some());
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
