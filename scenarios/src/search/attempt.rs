//! Makes one run of a search.
//!
//! A run is first [explored](locklab_sim::explore), which saves time in two ways: it ends once the
//! lock has recovered from the faults, and it checks linearizability only where that is promised,
//! with a small budget. A violation is reported only if an ordinary run of the resulting scenario
//! shows it too, so every finding replays alone.

use super::SearchedRun;
use super::draw::{Director, can_be_explored, time_scale};
use crate::promise::finite_work;
use crate::registry::RegisteredLock;
use crate::scenario::Scenario;
use locklab_contract::contract::Guarantee;
use locklab_contract::time::Time;
use locklab_core::spec::linearizable::Budget;
use locklab_sim::explore::{Archive, Exploration, Explored, had_effect};
use locklab_sim::rng::SimRng;
use locklab_sim::{Recording, runs_are_stopped};
use std::sync::Arc;
use std::time::Duration;

/// The budget of the linearizability check. With the usual one, the few runs that exhaust it would
/// take most of a search's time.
const HISTORY: Budget = Budget { steps: Budget::OF_A_RUN.steps / 10 };

/// The share of runs that continue to their end although the lock has recovered, in percent.
const COMPLETE: u32 = 6;

/// The shortest time after the heal in which the effects of faults can still appear.
const AFTERMATH: Duration = Duration::from_secs(2);

/// A run that has not been made yet.
pub(super) struct Attempt {
    pub(super) scenario: Scenario,
    pub(super) seed: u64,
    /// The time from which its states are recorded, if at all.
    pub(super) from: Option<Time>,
    /// The source of faults after that time.
    pub(super) director: Option<Director>,
}

impl Attempt {
    /// Returns an attempt that runs a scenario as it is, and records all its states.
    pub(super) fn recorded(scenario: Scenario, seed: u64) -> Self {
        Self { scenario, seed, from: Some(Time::ZERO), director: None }
    }

    /// Makes the run; `None` if it was interrupted.
    pub(super) fn run(self, entry: &RegisteredLock, archive: Arc<Archive>) -> Option<SearchedRun> {
        let mut run = self.explore(entry, archive);
        // A host that cannot be explored has already made an ordinary run.
        if run.violates_promise() && can_be_explored(entry) {
            run.outcome =
                entry.build(&run.scenario).run(&run.scenario, run.seed, Recording::Nothing);
        }
        (!runs_are_stopped()).then_some(run)
    }

    /// Explores the run. The scenario of the result includes the faults that were added.
    pub(super) fn explore(self, entry: &RegisteredLock, archive: Arc<Archive>) -> SearchedRun {
        let Self { mut scenario, seed, from, director } = self;
        let lock = entry.build(&scenario);
        scenario.faults.retain(|fault| lock.unsupported_fault(fault).is_none());
        let mut promised = finite_work::promised(lock.as_ref(), &scenario);
        let is_complete = SimRng::new(seed, &("complete", &scenario.name)).percent(COMPLETE);
        let aftermath = (time_scale(&scenario) * 5 / 4).max(AFTERMATH);

        let mut exploration = Exploration::default();
        (exploration.from, exploration.archive) = (from, archive);
        exploration.history = promised.contains(&Guarantee::Linearizable).then_some(HISTORY);
        exploration.recovers_after =
            (!is_complete).then(|| Time::ZERO + scenario.heal_at + aftermath);
        if let Some(director) = director {
            director.direct(&mut exploration, entry, &scenario);
        }
        let Explored { outcome, added, visits, .. } = lock.explore(&scenario, seed, exploration);
        if !added.is_empty() {
            scenario = Director::with_faults(scenario, added, lock.as_ref());
            promised = finite_work::promised(lock.as_ref(), &scenario);
        }
        let (protocol, server_steps) = (entry.name().to_owned(), Vec::new());
        SearchedRun { protocol, seed, scenario, outcome, promised, server_steps, visits }
    }
}

/// A run that can be continued.
#[derive(Debug)]
pub(super) struct Origin {
    /// Its scenario, without the faults that had no effect.
    pub(super) scenario: Scenario,
    pub(super) seed: u64,
    /// The time at which each of those faults was injected.
    pub(super) injected: Vec<Time>,
}

impl Origin {
    /// Returns `None` if a recurring fault ties the run to its length.
    pub(super) fn of(run: &SearchedRun) -> Option<Self> {
        let SearchedRun { scenario, seed, outcome, .. } = run;
        if scenario.faults.iter().any(|fault| fault.when.every().is_some()) {
            return None;
        }
        let felt = scenario.faults.iter().zip(&outcome.hits).filter(|(_, it)| had_effect(it));
        let (faults, injected) =
            felt.filter_map(|(fault, effect)| Some((fault.clone(), effect.injected?))).unzip();
        Some(Self { scenario: Scenario { faults, ..scenario.clone() }, seed: *seed, injected })
    }
}
