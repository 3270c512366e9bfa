//! A single run for use in tests: execute it, inspect it, or assert that the lock's promises hold.

use crate::any_lock::AnyLock;
use crate::artifact::story;
use crate::promise::promised;
use crate::recorded_run::RepeatableRun;
use crate::scenario::Scenario;
use locklab_protocols::contract::Guarantee;
use locklab_protocols::spec::Verdict;
use locklab_sim::{Recording, RunOutcome};
use std::fmt;
use std::ops::Deref;

/// The result of running one lock in one scenario.
///
/// It combines a [`RunOutcome`] with its lock and scenario, so that it can check promises and print
/// the story.
pub struct SingleRun<'a> {
    lock: &'a dyn AnyLock,
    scenario: &'a Scenario,
    outcome: RunOutcome,
}

/// Executes one run. The same lock, scenario and seed always give the same result.
///
/// # Panics
///
/// Panics if a node of the lock panics.
pub fn run<'a>(lock: &'a dyn AnyLock, scenario: &'a Scenario, seed: u64) -> SingleRun<'a> {
    SingleRun { lock, scenario, outcome: lock.run(scenario, seed, Recording::Nothing) }
}

impl SingleRun<'_> {
    /// Returns the violated promises whose assumptions the scenario satisfies.
    pub fn broken_promises(&self) -> Vec<Guarantee> {
        let mut promised = promised(self.lock, self.scenario);
        promised.retain(|guarantee| self.is_broken(*guarantee));
        promised
    }

    /// Returns true if the guarantee was violated, whether or not it is promised.
    pub fn is_broken(&self, guarantee: Guarantee) -> bool {
        self.verdicts.get(&guarantee).is_some_and(Verdict::is_broken)
    }

    /// Returns the story of the run as text. This executes the run again.
    pub fn story(&self) -> String {
        let seed = self.outcome.seed;
        story(&RepeatableRun::new(|record| self.lock.run(self.scenario, seed, record)))
    }

    /// Asserts that no promised guarantee was violated.
    ///
    /// # Panics
    ///
    /// Panics with the story of the run if one was.
    #[track_caller]
    pub fn assert_promises(&self) {
        let broken = self.broken_promises();
        if broken.is_empty() {
            return;
        }
        let reasons =
            broken.iter().map(|guarantee| format!("{guarantee}: {:?}\n", self.verdicts[guarantee]));
        let (lock, scenario, seed) = (self.lock.name(), &self.scenario.name, self.outcome.seed);
        let reasons: String = reasons.collect();
        panic!(
            "{lock} violated a promised guarantee in {scenario}, seed {seed}\n{reasons}\n{}",
            self.story()
        );
    }
}

impl Deref for SingleRun<'_> {
    type Target = RunOutcome;

    fn deref(&self) -> &RunOutcome {
        &self.outcome
    }
}

impl fmt::Debug for SingleRun<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut run = f.debug_struct("SingleRun");
        run.field("lock", &self.lock.name()).field("scenario", &self.scenario.name);
        run.field("seed", &self.outcome.seed).field("verdicts", &self.outcome.verdicts).finish()
    }
}
