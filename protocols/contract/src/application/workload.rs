//! The workload: the settings of all applications of a run.

use super::arrivals::Arrivals;
use super::purpose::Purpose;
use crate::contract::{Guarantee, Span};
use crate::id::{ClientId, LockId};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

/// The workload of the applications in a run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Workload {
    /// The number of locks, with ids starting at 1.
    pub locks: u32,
    /// The distribution by which an application picks a lock.
    pub choice: LockDistribution,
    /// The number of different locks held at once, at most `locks`.
    pub locks_at_once: u32,
    /// The order in which an application takes several locks.
    pub order: LockOrder,
    /// How many times each lock is acquired. Values above 1 require a reentrant protocol.
    pub depth: u32,
    /// The percentage of critical sections that are read-only. They use the lock's read mode if it
    /// has one.
    pub reads: u32,
    /// The percentage of read-only critical sections that then upgrade to write mode, if the lock
    /// supports [conversion](crate::contract::Semantics::converts).
    pub upgrades: u32,
    /// Whether a writer downgrades to read mode after its write, and reads for another `hold`. The
    /// lock must have modes, and be reentrant or support conversion. Applies to critical sections
    /// that acquire one lock once.
    pub downgrades: bool,
    /// The purpose of the work, if one is known.
    pub purpose: Option<Purpose>,
    /// How critical sections arrive.
    pub arrivals: Arrivals,
    /// Think time before each critical section, with closed-loop [`arrivals`](Self::arrivals).
    pub think: Span,
    /// The duration of the work between reading and writing.
    pub hold: Span,
    /// The delay before retrying a denied request.
    pub retry: Span,
    /// The timeout after which a storage request is retried.
    pub storage_timeout: Duration,
    /// How long an application keeps working after it is notified that it lost the lock. It still
    /// writes if it finishes within this time. With zero, it stops immediately.
    pub works_on: Duration,
    /// Whether an application verifies its ownership with the servers before writing. The lock must
    /// support this.
    pub asks_owner: bool,
    /// Whether an application that holds no lock tries a different one after a denial, as with
    /// `SKIP LOCKED`. Otherwise it retries the same lock.
    pub skips_locked: bool,
    /// The number of critical sections of each application; unlimited if unset.
    pub sections: Option<u32>,
    /// Whether the servers start with [aged disks](crate::contract::Protocol::aged_disk), as if
    /// they had run for years.
    pub aged: bool,
    /// Per-client overrides of this workload.
    pub own: BTreeMap<ClientId, Arc<Self>>,
}

impl Workload {
    /// Returns the impact of violating each guarantee, worded to precede "in 3 of 20 runs". Empty
    /// if the work has no known purpose.
    pub fn harms(&self) -> &'static [(Guarantee, &'static str)] {
        match (self.purpose, self.arrivals) {
            (Some(purpose), _) => purpose.harms(),
            (None, Arrivals::Scheduled(_)) => &[
                (Guarantee::NoDoubleRun, "ran a job twice"),
                (Guarantee::MutualExclusion, "ran two jobs concurrently"),
            ],
            (None, Arrivals::Closed | Arrivals::Fixed(_) | Arrivals::Poisson(_)) => &[],
        }
    }

    /// Returns true if the work includes one-time actions: scheduled jobs or payments.
    pub fn has_jobs(&self) -> bool {
        self.purpose == Some(Purpose::Payment) || matches!(self.arrivals, Arrivals::Scheduled(_))
    }

    /// Returns the workload of one client, with its overrides.
    pub(super) fn of(self: Arc<Self>, client: ClientId) -> Arc<Self> {
        self.own.get(&client).cloned().unwrap_or(self)
    }

    /// Returns the number of equally likely draws that decide whether a section is read-only, and
    /// how many of them make it so.
    pub(super) fn draws_of_reads(&self) -> (u32, u32) {
        draws_of(self.reads)
    }

    /// Like `draws_of_reads`, for the decision to upgrade to write mode.
    pub(super) fn draws_of_upgrades(&self) -> (u32, u32) {
        draws_of(self.upgrades)
    }
}

/// Returns a percentage as a fraction in lowest terms: `(denominator, numerator)`. The denominator
/// is kept small because the model checker tries every random value below it.
fn draws_of(percent: u32) -> (u32, u32) {
    let shared = |by: &u32| 100_u32.is_multiple_of(*by) && percent.is_multiple_of(*by);
    let by = (1..=100).rev().find(shared).unwrap_or(1);
    (100 / by, percent / by)
}

impl Default for Workload {
    /// Returns a workload of one lock, short sections and much contention.
    fn default() -> Self {
        Self {
            locks: 1,
            choice: LockDistribution::Uniform,
            locks_at_once: 1,
            order: LockOrder::Global,
            depth: 1,
            reads: 0,
            upgrades: 0,
            downgrades: false,
            purpose: None,
            arrivals: Arrivals::Closed,
            think: (Duration::from_millis(200)..=Duration::from_millis(800)).into(),
            hold: (Duration::from_millis(100)..=Duration::from_millis(500)).into(),
            retry: (Duration::from_millis(50)..=Duration::from_millis(150)).into(),
            storage_timeout: Duration::from_millis(500),
            works_on: Duration::ZERO,
            asks_owner: false,
            skips_locked: false,
            sections: None,
            aged: false,
            own: BTreeMap::new(),
        }
    }
}

/// The distribution by which an application picks a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum LockDistribution {
    /// Each lock is as likely as any other.
    #[default]
    Uniform,
    /// Zipf's law with exponent 1: the k-th lock has a weight of 1/k.
    Zipf,
}

/// The order in which an application takes several locks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum LockOrder {
    /// Ascending ids in all applications, which prevents deadlock.
    #[default]
    Global,
    /// The order in which the application picked them, which can deadlock.
    Own,
    /// All at once if the protocol supports lock sets, and ascending ids otherwise.
    Set,
}

/// The fixed-point value of 1. Weights are integers so that all platforms agree: 1/k is
/// `ZIPF_ONE / k`.
const ZIPF_ONE: u32 = 1 << 16;

impl LockDistribution {
    /// Returns the number of equally likely random values that [`pick`](Self::pick) maps to `locks`
    /// locks.
    pub fn draws(self, locks: u32) -> u32 {
        match self {
            Self::Uniform => locks,
            Self::Zipf => Self::zipf_ranks(locks)
                .map(|(ranks, weight)| weight * (ranks.end() - ranks.start() + 1))
                .sum(),
        }
    }

    /// Maps a random value below [`draws`](Self::draws) to a lock.
    pub(crate) fn pick(self, locks: u32, mut draw: u32) -> LockId {
        match self {
            Self::Uniform => LockId(draw % locks + 1),
            Self::Zipf => {
                for (ranks, weight) in Self::zipf_ranks(locks) {
                    let rank = ranks.start() + draw / weight;
                    if rank <= *ranks.end() {
                        return LockId(rank);
                    }
                    draw -= weight * (ranks.end() - ranks.start() + 1);
                }
                LockId(locks)
            }
        }
    }

    /// Returns the ranks in groups of equal weight, with that weight. There are at most 512 groups,
    /// however many locks.
    fn zipf_ranks(locks: u32) -> impl Iterator<Item = (RangeInclusive<u32>, u32)> {
        let mut next = 1;
        std::iter::from_fn(move || {
            let first = next;
            let weight = Self::zipf_weight(first);
            let last = if weight == 1 { locks } else { locks.min(ZIPF_ONE / weight) };
            next = last + 1;
            (first <= locks).then_some((first..=last, weight))
        })
    }

    fn zipf_weight(rank: u32) -> u32 {
        (ZIPF_ONE / rank).max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_uniform_choice_reaches_each_lock_once() {
        let picked: Vec<u32> =
            (0..3).map(|draw| LockDistribution::Uniform.pick(3, draw).0).collect();
        assert_eq!(picked, [1, 2, 3]);
    }

    #[test]
    fn zipf_weights_are_inversely_proportional_to_rank() {
        let draws = LockDistribution::Zipf.draws(4);
        let mut counts = [0_u32; 4];
        for draw in 0..draws {
            counts[LockDistribution::Zipf.pick(4, draw).index()] += 1;
        }
        assert_eq!(counts, [ZIPF_ONE, ZIPF_ONE / 2, ZIPF_ONE / 3, ZIPF_ONE / 4]);
    }
    /// Grouping ranks of equal weight is an optimisation, and must not change which lock is picked.
    #[test]
    fn zipf_sampling_matches_a_linear_scan() {
        let one_by_one = |locks: u32, mut draw: u32| {
            let passed = |rank: &u32| {
                let weight = LockDistribution::zipf_weight(*rank);
                let is_passed = draw >= weight;
                draw -= if is_passed { weight } else { 0 };
                !is_passed
            };
            (1..locks).find(passed).unwrap_or(locks)
        };
        for locks in [1, 2, 3, 255, 256, 257, 32_768, 32_769, 65_536, 100_000] {
            let draws = LockDistribution::Zipf.draws(locks);
            assert_eq!(draws, (1..=locks).map(LockDistribution::zipf_weight).sum::<u32>());
            let some = (0..draws).step_by(draws as usize / 200 + 1).chain([draws - 1]);
            for draw in some {
                assert_eq!(
                    LockDistribution::Zipf.pick(locks, draw).0,
                    one_by_one(locks, draw),
                    "{locks}"
                );
            }
        }
    }
}
