//! Wraps a lock to retry inconclusive linearizability checks with a higher step limit.

use crate::any_lock::hosted::Host;
use crate::any_lock::{AnyLock, Programs};
use crate::scenario::Scenario;
use locklab_contract::contract::{Guarantee, Promise, Semantics};
use locklab_contract::time::Time;
use locklab_core::spec::linearizable::Budget;
use locklab_core::spec::{MonitorSettings, Monitors, Verdict};
use locklab_protocols::profiles::Product;
use locklab_sim::explore::{Exploration, Explored};
use locklab_sim::fault::Fault;
use locklab_sim::outcome::{TraceEntry, TraceEvent, ineffective_fault};
use locklab_sim::survey::Survey;
use locklab_sim::{Recording, RunOutcome, Schedule};
use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range};

/// A lock whose inconclusive linearizability checks are repeated with a higher step limit.
#[derive(Debug)]
pub(crate) struct RecheckedLock {
    lock: Box<dyn AnyLock>,
    /// The multiplier for the default step limit.
    times: u32,
}

impl RecheckedLock {
    pub(crate) fn new(lock: Box<dyn AnyLock>, times: u32) -> Self {
        Self { lock, times }
    }

    /// Checks the history again if its verdict is unknown. A run without a trace is executed again,
    /// which gives the same result and is rarely needed.
    fn decided(
        &self,
        outcome: RunOutcome,
        scenario: &Scenario,
        again: impl FnOnce(Recording<'_>) -> RunOutcome,
    ) -> RunOutcome {
        let guarantee = Guarantee::Linearizable;
        if !matches!(outcome.verdicts.get(&guarantee), Some(Verdict::Unknown { .. })) {
            return outcome;
        }
        let semantics = self.lock.semantics();
        let settings = MonitorSettings { semantics, progress_bound: scenario.progress_within };
        let mut budget = Budget::OF_A_RUN;
        budget.steps *= u64::from(self.times);
        let monitors = Monitors::new(settings).watching_only(&[guarantee]);
        let mut monitors = monitors.with_budget(semantics, budget);
        let mut hear = |event: &TraceEntry| match &event.what {
            TraceEvent::Seen(seen) => monitors.observe(event.at, seen),
            TraceEvent::Delivered { from, to, sent, .. } => {
                monitors.begin_input(event.at, *to, Some((*from, *sent)))
            }
            TraceEvent::Fired { node, .. } => monitors.begin_input(event.at, *node, None),
            _ => {}
        };
        if outcome.trace.is_empty() {
            again(Recording::Streamed(&mut |event| {
                hear(&event);
                ControlFlow::Continue(())
            }));
        } else {
            outcome.trace.iter().for_each(hear);
        }
        let was_given_up = outcome.end < Time::ZERO + scenario.heal_at + scenario.settle;
        let verdict =
            match (monitors.verdict(guarantee, outcome.end), ineffective_fault(&outcome.hits)) {
                // A guarantee that held in a truncated run is still unknown for the whole run.
                (verdict, _) if was_given_up && !verdict.is_broken() => return outcome,
                (Verdict::Held, Some(reason)) => Verdict::not_exercised(reason),
                (verdict, _) => verdict,
            };
        let mut outcome = outcome;
        outcome.verdicts.insert(guarantee, verdict);
        outcome
    }
}

impl AnyLock for RecheckedLock {
    fn name(&self) -> &str {
        self.lock.name()
    }

    fn listed_as(&self) -> &str {
        self.lock.listed_as()
    }

    fn product(&self) -> Option<&'static Product> {
        self.lock.product()
    }

    fn servers(&self) -> usize {
        self.lock.servers()
    }

    fn promises(&self) -> Vec<Promise> {
        self.lock.promises()
    }

    fn semantics(&self) -> Semantics {
        self.lock.semantics()
    }

    fn run(&self, scenario: &Scenario, seed: u64, record: Recording<'_>) -> RunOutcome {
        let outcome = self.lock.run(scenario, seed, record);
        self.decided(outcome, scenario, |record| self.lock.run(scenario, seed, record))
    }

    fn record_schedule(
        &self,
        scenario: &Scenario,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule) {
        let (outcome, schedule) = self.lock.record_schedule(scenario, seed, record);
        let again = |record: Recording<'_>| self.lock.run(scenario, seed, record);
        (self.decided(outcome, scenario, again), schedule)
    }

    fn replay(
        &self,
        scenario: &Scenario,
        schedule: &Schedule,
        record: Recording<'_>,
    ) -> RunOutcome {
        let outcome = self.lock.replay(scenario, schedule, record);
        self.decided(outcome, scenario, |record| self.lock.replay(scenario, schedule, record))
    }

    fn survey(&self, scenario: &Scenario, seed: u64, period: Range<Time>) -> Option<Survey> {
        self.lock.survey(scenario, seed, period)
    }

    fn explore(&self, scenario: &Scenario, seed: u64, mut exploration: Exploration) -> Explored {
        if let Some(budget) = &mut exploration.history {
            budget.steps = Budget::OF_A_RUN.steps * u64::from(self.times);
        }
        let mut explored = self.lock.explore(scenario, seed, exploration);
        if self.lock.survey(scenario, seed, Time::ZERO..Time::ZERO).is_none() {
            // Such a host ignores the exploration, and with it the budget.
            let again = |record: Recording<'_>| self.lock.run(scenario, seed, record);
            explored.outcome = self.decided(explored.outcome, scenario, again);
        }
        explored
    }

    fn excused(&self, scenario: &Scenario, seed: u64) -> BTreeSet<Guarantee> {
        self.lock.excused(scenario, seed)
    }

    fn host(&self) -> Host {
        self.lock.host()
    }

    fn unsupported_fault(&self, fault: &Fault) -> Option<String> {
        self.lock.unsupported_fault(fault)
    }

    fn unsupported_setting(&self, scenario: &Scenario) -> Option<String> {
        self.lock.unsupported_setting(scenario)
    }

    fn has_cancellable_calls(&self) -> bool {
        self.lock.has_cancellable_calls()
    }

    fn simulated_as(&self) -> Option<&str> {
        self.lock.simulated_as()
    }

    fn programs(&self) -> Option<Programs> {
        self.lock.programs()
    }
}
