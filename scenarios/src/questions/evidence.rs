//! What searches found, in the form that reports store.

use super::Question;
use locklab_contract::contract::Guarantee;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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

/// How much longer a client waits for the lock than in the same run without faults.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Stall {
    /// It is served after this many additional milliseconds.
    Millis(u64),
    /// It is not served, although all the lock's timeouts have passed.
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

/// The evidence on safety with one kind of storage.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SafetyEvidence {
    /// The worst violation; `null` if none was found.
    pub harm: Option<Worst<Harm>>,
    /// The number of runs in which the fault hit its target, clients competed and jobs finished.
    pub exercised_runs: u64,
    /// One of those runs.
    pub example: Option<RunId>,
    /// True if the faults of some run are outside the lock's promises.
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
    /// The longest stall; `null` if no run measured one.
    pub stall: Option<Worst<Stall>>,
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

impl<T: Ord> Worst<T> {
    /// Replaces `known` if `other` is worse.
    pub fn keep(known: &mut Option<Self>, other: Option<Self>) {
        if other.as_ref().map(|it| &it.result) > known.as_ref().map(|it| &it.result) {
            *known = other;
        }
    }
}

impl SafetyEvidence {
    fn add(&mut self, later: Self) {
        Worst::keep(&mut self.harm, later.harm);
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
        Worst::keep(&mut self.stall, later.stall);
        later.broken_promises.into_iter().for_each(|broken| self.add_broken_promise(broken));
        self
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
        [self.unfenced.run(), fenced, stall, unaffected].into_iter().flatten()
    }
}
