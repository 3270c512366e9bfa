//! The violations that the gate's searches have found, and the faults that they need.

use locklab_contract::contract::Guarantee;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::search::standard::{Failure, Scope};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A violated promise, identified by the search that found it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Finding {
    pub(super) protocol: String,
    pub(super) search: String,
    pub(super) guarantee: Guarantee,
    /// The kinds of fault without which no run violates it; empty if it needs no fault.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    faults: Option<BTreeSet<String>>,
}

/// What a baseline says about a finding.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Excuse {
    /// It is a known bug.
    Accepted,
    /// It needs no fault, and the cause of the known bug was not recorded.
    UnknownCause,
    /// It also occurs without the faults that the known bug needs.
    OtherCause,
    /// The baseline has no such bug.
    NotFound,
    /// The baseline has no searches.
    NotSearched,
}

impl Finding {
    /// Identifies a violation, with no cause.
    pub fn new(lock: &str, search: &str, guarantee: Guarantee) -> Self {
        Self { protocol: lock.to_owned(), search: search.to_owned(), guarantee, faults: None }
    }

    /// Adds a few kinds of fault of which each failure needs one, which it finds by running them again.
    #[must_use]
    pub fn with_cause(self, lock: &RegisteredLock, failures: &[Failure]) -> Self {
        let mut faults = BTreeSet::new();
        let mut unexplained =
            Vec::from_iter(failures.iter().filter(|it| it.persists(lock, |_| true)));
        while !unexplained.is_empty() {
            let mut counts: BTreeMap<String, usize> = BTreeMap::new();
            for failure in &unexplained {
                let needed = failure.needed_faults(lock, &faults);
                if needed.is_empty() {
                    return Self { faults: Some(BTreeSet::new()), ..self };
                }
                needed.into_iter().for_each(|kind| *counts.entry(kind).or_default() += 1);
            }
            // A kind that only a few failures also need would excuse every other bug of that kind.
            // Among equals, the one that the fewest scenarios have says most about this bug.
            let has = |failure: &Failure, kind: &str| {
                failure.scenario.faults.iter().any(|fault| fault.kind.name() == kind)
            };
            let ranks = Vec::from_iter(counts.into_iter().map(|(kind, count)| {
                ((count, failures.iter().filter(|it| !has(it, &kind)).count()), kind)
            }));
            let best = ranks.iter().map(|(rank, _)| *rank).max();
            faults.extend(ranks.into_iter().filter(|it| Some(it.0) == best).map(|it| it.1));
            unexplained.retain(|failure| failure.persists(lock, |kind| !faults.contains(kind)));
        }
        Self { faults: Some(faults), ..self }
    }

    /// Returns the entry of a baseline that has the same lock, search and guarantee.
    pub fn among<'a>(&self, known: &'a BTreeSet<Self>) -> Option<&'a Self> {
        known.iter().find(|it| {
            (&it.protocol, &it.search, it.guarantee)
                == (&self.protocol, &self.search, self.guarantee)
        })
    }

    /// Tests whether a baseline's findings excuse these failures, by running them without the faults
    /// of the known bug.
    pub fn excuse(
        &self,
        known: Option<&BTreeSet<Self>>,
        lock: &RegisteredLock,
        failures: &[Failure],
    ) -> Excuse {
        let Some(known) = known else { return Excuse::NotSearched };
        let Some(known) = self.among(known) else { return Excuse::NotFound };
        let persists =
            |keeps: &dyn Fn(&str) -> bool| failures.iter().any(|it| it.persists(lock, keeps));
        // The name of a row already stands for its kinds of fault.
        let is_random = self.search == Scope::Random.name();
        match &known.faults {
            None if persists(&|_| false) => Excuse::UnknownCause,
            Some(faults)
                if !faults.is_empty() && persists(&|kind| is_random && !faults.contains(kind)) =>
            {
                Excuse::OtherCause
            }
            _ => Excuse::Accepted,
        }
    }
}
