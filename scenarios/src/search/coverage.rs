//! What a search covered, and what it never reached.

use super::{Feature, SearchedRun};
use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use locklab_core::spec::Verdict;
use std::collections::{BTreeMap, BTreeSet};

/// The coverage of a search.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SearchCoverage {
    /// The number of runs that reached each goal.
    pub goals: BTreeMap<Goal, u64>,
    /// The effects of the faults of each kind.
    pub faults: BTreeMap<&'static str, FaultCoverage>,
    /// The number of runs of each lock.
    pub runs: BTreeMap<String, u64>,
    /// The number of runs without faults.
    pub controls: u64,
    /// The number of runs in which each guarantee of each lock was promised.
    pub promised: BTreeMap<(String, Guarantee), u64>,
    /// The number of runs in which each guarantee of each lock was promised and exercised.
    pub tested: BTreeMap<(String, Guarantee), u64>,
    /// The number of runs in which a promised guarantee was inconclusive, with the first reason.
    pub unknown: BTreeMap<(String, Guarantee), (u64, String)>,
    /// The coverage features that any run reached.
    pub features: BTreeSet<Feature>,
}

/// The effects of the faults of one kind, in numbers of runs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct FaultCoverage {
    /// Runs whose scenario had such a fault.
    pub drawn: u64,
    /// Runs in which one took effect.
    pub bit: u64,
    /// Runs in which one took effect while a client held a lock.
    pub while_held: u64,
    /// Runs in which one took effect while a client waited for a lock.
    pub while_awaited: u64,
}

impl SearchCoverage {
    pub(super) fn take(&mut self, look: &SearchedRun) {
        *self.runs.entry(look.protocol.clone()).or_default() += 1;
        self.controls += u64::from(look.scenario.faults.is_empty());
        for goal in &look.outcome.goals {
            *self.goals.entry(*goal).or_default() += 1;
        }
        self.features.extend(Feature::of(look));
        let mut kinds: BTreeMap<&'static str, [bool; 3]> = BTreeMap::new();
        for hits in &look.outcome.hits {
            let felt = kinds.entry(hits.kind).or_default();
            let counts = [hits.count, hits.while_held, hits.while_awaited];
            felt.iter_mut().zip(counts).for_each(|(felt, count)| *felt |= count > 0);
        }
        for (kind, [bit, held, awaited]) in kinds {
            let reach = self.faults.entry(kind).or_default();
            reach.drawn += 1;
            reach.bit += u64::from(bit);
            reach.while_held += u64::from(held);
            reach.while_awaited += u64::from(awaited);
        }
        for guarantee in &look.promised {
            let key = (look.protocol.clone(), *guarantee);
            *self.promised.entry(key.clone()).or_default() += 1;
            match look.outcome.verdicts.get(guarantee) {
                Some(Verdict::Held | Verdict::Broken { .. }) => {
                    *self.tested.entry(key).or_default() += 1;
                }
                Some(Verdict::Unknown { reason }) => {
                    self.unknown.entry(key).or_insert_with(|| (0, reason.clone())).0 += 1;
                }
                Some(Verdict::NotExercised { .. }) | None => {}
            }
        }
    }
}
