//! One run, for a test: play it, look at it, or ask that the lock keeps its promises.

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

/// A run of a lock in a scenario, and what came out of it.
///
/// It is an [`RunOutcome`] with the lock and the scenario beside it, so that it can say what was
/// promised and tell what happened.
pub struct SingleRun<'a> {
    lock: &'a dyn AnyLock,
    scenario: &'a Scenario,
    outcome: RunOutcome,
}

/// Plays one run. The same lock, scenario and seed give the same run.
///
/// # Panics
///
/// If a node of the lock panics.
pub fn run<'a>(lock: &'a dyn AnyLock, scenario: &'a Scenario, seed: u64) -> SingleRun<'a> {
    SingleRun { lock, scenario, outcome: lock.run(scenario, seed, Recording::Nothing) }
}

impl SingleRun<'_> {
    /// The promises of the lock whose assumptions the scenario keeps, and which broke.
    pub fn broken_promises(&self) -> Vec<Guarantee> {
        let mut promised = promised(self.lock, self.scenario);
        promised.retain(|guarantee| self.is_broken(*guarantee));
        promised
    }

    /// Returns true if a guarantee broke, promised or not.
    pub fn is_broken(&self, guarantee: Guarantee) -> bool {
        self.verdicts.get(&guarantee).is_some_and(Verdict::is_broken)
    }

    /// Tells what happened, as far as it matters, in lines of text. The run is played once more for it.
    pub fn story(&self) -> String {
        let seed = self.outcome.seed;
        story(&RepeatableRun::new(|record| self.lock.run(self.scenario, seed, record)))
    }

    /// Asks that no promise broke.
    ///
    /// # Panics
    ///
    /// If one did, with the story of the run.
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
