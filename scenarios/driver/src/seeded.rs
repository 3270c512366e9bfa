//! Helpers for locks whose code Locklab does not control, and whose runs are known only by their seed.

use locklab_contract::contract::Semantics;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_sim::observer::Observer;
use locklab_sim::{Plan, RunOutcome, Schedule};

/// The outcome of a run in which nothing happened.
pub fn empty_outcome(semantics: Semantics, plan: &Plan, seed: u64) -> RunOutcome {
    Observer::new(semantics, plan, None).finish(seed, 0, Time::ZERO, Vec::new())
}

/// Replaces every verdict except violations: the run proves nothing about them.
pub fn mark_inconclusive(outcome: &mut RunOutcome, reason: &str) {
    for verdict in outcome.verdicts.values_mut().filter(|verdict| !verdict.is_broken()) {
        *verdict = Verdict::Unknown { reason: reason.to_owned() };
    }
}

/// The keys under which a schedule holds the low and high half of a seed.
///
/// The random decisions of real programs cannot be listed one by one, so a library's schedule is
/// its seed. The storage never draws, which leaves its keys free. An empty schedule is seed 0.
const SEED_KEYS: [(NodeId, u32); 2] = [(NodeId::Storage, 1), (NodeId::Storage, 2)];

/// The schedule that holds this seed.
pub fn schedule_of(seed: u64) -> Schedule {
    let halves = SEED_KEYS.into_iter().zip([seed as u32, (seed >> 32) as u32]);
    Schedule { draws: halves.filter(|(_, half)| *half != 0).collect(), ..Schedule::default() }
}

/// The seed that a schedule holds.
pub fn seed_of(schedule: &Schedule) -> u64 {
    let [low, high] =
        SEED_KEYS.map(|key| u64::from(schedule.draws.get(&key).copied().unwrap_or(0)));
    high << 32 | low
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schedule_holds_any_seed() {
        for seed in [0, 1, 1 << 32, u64::MAX] {
            assert_eq!(seed_of(&schedule_of(seed)), seed);
        }
        assert!(schedule_of(0).is_empty());
    }
}
