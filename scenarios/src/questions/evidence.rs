//! What searches found, in the form that reports store.

use super::Question;
use locklab_contract::contract::Guarantee;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;

/// A run that can be replayed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RunId {
    /// The name of its scenario, which `run` accepts.
    pub scenario: String,
    /// Its seed.
    pub seed: u64,
}

/// A violation of safety, from the mildest to the worst.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Harm {
    /// The storage rejects the current owner.
    LockedOut,
    /// Tokens repeat or decrease, so fencing cannot be relied on.
    BadTokens,
    /// Two clients hold the lock, and nothing fences the stale one.
    TwoHolders,
    /// An update is lost.
    LostUpdate,
}

impl Harm {
    /// Returns false for a harm that only precedes a loss of data.
    pub fn loses_data(self) -> bool {
        self >= Self::TwoHolders
    }

    /// Returns what a violation shows about a storage without fencing. The run may have been
    /// fenced, because fencing only prevents harm.
    pub fn unfenced(violated: Guarantee) -> Option<Self> {
        match violated {
            Guarantee::NoLostUpdate => Some(Self::LostUpdate),
            Guarantee::MutualExclusion | Guarantee::GrantExclusion => Some(Self::TwoHolders),
            _ => None,
        }
    }

    /// Returns what a violation shows about a fenced storage.
    pub fn fenced(violated: Guarantee, run_is_fenced: bool) -> Option<Self> {
        match violated {
            Guarantee::TokenOrder => Some(Self::BadTokens),
            _ if !run_is_fenced => None,
            Guarantee::NoLostUpdate => Some(Self::LostUpdate),
            Guarantee::FencedWrites => Some(Self::BadTokens),
            Guarantee::OwnerServed => Some(Self::LockedOut),
            _ => None,
        }
    }
}

/// How long no waiting client is granted the lock.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Stall {
    /// One is served after this many milliseconds.
    Millis(u64),
    /// None is served while the fault lasts.
    UntilHealed,
    /// None is served, although all the lock's timeouts have passed.
    Endless,
}

/// The worst result of a search, with the run that shows it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "Worst{T}")]
pub struct Worst<T> {
    /// The result.
    pub result: T,
    /// The run.
    pub run: RunId,
}

/// A second fault that a harm needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Companion {
    /// Some links are cut.
    Partition,
    /// The holder pauses, for a time that is harmless by itself.
    Pause,
}

/// How much of a fault causes a harm. A size is in parts per million for a drift, and otherwise in
/// milliseconds. It is the length of the job if nothing fails, and zero for a permanent fault.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Limit {
    /// The largest size without the harm, less a margin for the network's delays.
    pub tolerated: u64,
    /// The size in the run that shows the harm.
    pub breaks_at: u64,
    /// The other faults that the harm needs.
    pub companions: Vec<Companion>,
    /// True if the harm disappears when the job or the faults move by 100 ms.
    pub is_race: bool,
    /// The faults of that run, in a clause.
    pub faults: String,
}

/// How much of a fault a working holder survives without losing its job.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Survival {
    /// The largest [size](Limit) that it survives; `null` if it survived all.
    pub up_to: Option<u64>,
    /// A run just beyond that size, or else one in which the job finishes.
    pub run: RunId,
}

/// The evidence on safety with one kind of storage.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SafetyEvidence {
    /// The violation with the fewest and smallest faults; `null` if none was found.
    pub harm: Option<Worst<Harm>>,
    /// How much of the fault it needs; `null` in the reports of earlier releases.
    #[serde(default)]
    pub limit: Option<Limit>,
    /// The number of runs in which the fault hit its target, clients competed and jobs finished.
    pub exercised_runs: u64,
    /// One of those runs.
    pub example: Option<RunId>,
    /// True unless the lock promises `no-lost-update` under every fault of the row.
    pub exceeds_promises: bool,
}

/// The evidence for one lock in one row of the table.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Evidence {
    /// The lock.
    pub protocol: String,
    /// The row.
    pub row: Question,
    /// False if the fault does not apply to the lock, or if its host can inject only part of it.
    pub injectable: bool,
    /// The number of runs, including controls.
    pub runs: u64,
    /// True if the runs were so long that the search made fewer of them, or ended some early.
    pub shortened: bool,
    /// The number of runs that ended without a verdict.
    pub inconclusive_runs: u64,
    /// The number of runs in which the row's fault took effect.
    pub affected_runs: u64,
    /// A run in which the fault was injected and jobs finished, but the lock did not notice it.
    pub unaffected: Option<RunId>,
    /// The results if the storage ignores tokens.
    pub unfenced: SafetyEvidence,
    /// The results if it checks them on reads and writes; `null` if the lock has no tokens.
    pub fenced: Option<SafetyEvidence>,
    /// The largest [size](Limit) that was tried; `null` in the reports of earlier releases.
    #[serde(default)]
    pub reach: Option<u64>,
    /// What a working holder survives; `null` if the fault is not one of its surroundings.
    #[serde(default)]
    pub survival: Option<Survival>,
    /// The longest wait; `null` if no run measured one.
    pub stall: Option<Worst<Stall>>,
    /// The median wait if the fault begins during a job.
    #[serde(default)]
    pub typical_stall: Option<Stall>,
    /// True if other clients are served during the longest wait.
    #[serde(default)]
    pub starves: bool,
    /// For each promised or required guarantee that was violated, the first such run.
    pub broken_promises: Vec<BrokenPromise>,
}

/// A violation of a guarantee that is promised or required.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BrokenPromise {
    /// The guarantee.
    #[schemars(with = "String")]
    pub guarantee: Guarantee,
    /// The run.
    pub run: RunId,
}

impl SafetyEvidence {
    /// Keeps a harm that loses data, and then one that needs fewer or smaller faults.
    pub(super) fn keep(&mut self, harm: Option<Worst<Harm>>, limit: Option<Limit>) {
        let rank = |harm: &Option<Worst<Harm>>, limit: &Option<Limit>| {
            let cost = limit.as_ref().map(|it| (it.companions.len(), it.tolerated));
            harm.as_ref().map(|harm| (harm.result.loses_data(), Reverse(cost), harm.result))
        };
        if rank(&harm, &limit) > rank(&self.harm, &self.limit) {
            (self.harm, self.limit) = (harm, limit);
        }
    }

    fn add(&mut self, later: Self) {
        self.keep(later.harm, later.limit);
        self.exercised_runs = self.exercised_runs.saturating_add(later.exercised_runs);
        self.example = self.example.take().or(later.example);
        self.exceeds_promises |= later.exceeds_promises;
    }

    /// The run with the worst violation, or else one without.
    pub(crate) fn run(&self) -> Option<&RunId> {
        self.harm.as_ref().map(|harm| &harm.run).or(self.example.as_ref())
    }
}

impl Evidence {
    /// Adds a later search of the same lock and row. This is associative, so shards can be merged.
    #[must_use]
    pub fn and(mut self, later: Self) -> Self {
        self.runs = self.runs.saturating_add(later.runs);
        self.shortened |= later.shortened;
        self.inconclusive_runs = self.inconclusive_runs.saturating_add(later.inconclusive_runs);
        self.affected_runs = self.affected_runs.saturating_add(later.affected_runs);
        self.unaffected = self.unaffected.take().or(later.unaffected);
        self.unfenced.add(later.unfenced);
        if let (Some(fenced), Some(later)) = (&mut self.fenced, later.fenced) {
            fenced.add(later);
        }
        self.reach = self.reach.max(later.reach);
        self.keep_survival(later.survival);
        if later.stall.as_ref().map(|it| it.result) > self.stall.as_ref().map(|it| it.result) {
            (self.stall, self.starves) = (later.stall, later.starves);
        }
        self.typical_stall = self.typical_stall.or(later.typical_stall);
        later.broken_promises.into_iter().for_each(|broken| self.add_broken_promise(broken));
        self
    }

    pub(super) fn keep_survival(&mut self, other: Option<Survival>) {
        let rank = |it: &Option<Survival>| it.as_ref().map(|it| it.up_to.map(Reverse));
        if rank(&other) > rank(&self.survival) {
            self.survival = other;
        }
    }

    pub(super) fn add_broken_promise(&mut self, broken: BrokenPromise) {
        if self.broken_promises.iter().all(|known| known.guarantee != broken.guarantee) {
            self.broken_promises.push(broken);
        }
    }

    /// The runs behind its results.
    pub fn witnesses(&self) -> impl Iterator<Item = &RunId> {
        let fenced = self.fenced.as_ref().and_then(SafetyEvidence::run);
        let stall = self.stall.as_ref().map(|stall| &stall.run);
        let unaffected = self.unaffected.as_ref().filter(|_| self.affected_runs == 0);
        let abort = self.survival.as_ref().map(|survival| &survival.run);
        [self.unfenced.run(), fenced, abort, stall, unaffected].into_iter().flatten()
    }
}
