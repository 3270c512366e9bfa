//! A lock that has settings in its name.

use crate::any_lock::hosted::Host;
use crate::any_lock::{AnyLock, Programs};
use crate::registry::Preset;
use crate::scenario::Scenario;
use locklab_contract::contract::{Promise, Semantics};
use locklab_contract::time::Time;
use locklab_protocols::profiles::Product;
use locklab_sim::explore::{Exploration, Explored};
use locklab_sim::fault::Fault;
use locklab_sim::survey::Survey;
use locklab_sim::{Recording, RunOutcome, Schedule};
use std::ops::Range;
use std::sync::Arc;

/// A lock that was built with a preset. Hosts of real code read the lease in each run, so every
/// scenario gets the preset too.
#[derive(Debug)]
pub(crate) struct ConfiguredLock {
    pub(crate) lock: Box<dyn AnyLock>,
    pub(crate) preset: Arc<Preset>,
    /// The reason why the preset conflicts with the scenario's settings, if it does.
    pub(crate) conflict: Option<String>,
}

impl AnyLock for ConfiguredLock {
    fn name(&self) -> &str {
        &self.preset.name
    }

    fn unsupported_setting(&self, scenario: &Scenario) -> Option<String> {
        self.conflict
            .clone()
            .or_else(|| self.lock.unsupported_setting(&self.preset.apply(scenario)))
    }

    fn run(&self, scenario: &Scenario, seed: u64, record: Recording<'_>) -> RunOutcome {
        self.lock.run(&self.preset.apply(scenario), seed, record)
    }

    fn record_schedule(
        &self,
        scenario: &Scenario,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule) {
        self.lock.record_schedule(&self.preset.apply(scenario), seed, record)
    }

    fn replay(
        &self,
        scenario: &Scenario,
        schedule: &Schedule,
        record: Recording<'_>,
    ) -> RunOutcome {
        self.lock.replay(&self.preset.apply(scenario), schedule, record)
    }

    fn survey(&self, scenario: &Scenario, seed: u64, period: Range<Time>) -> Option<Survey> {
        self.lock.survey(&self.preset.apply(scenario), seed, period)
    }

    fn explore(&self, scenario: &Scenario, seed: u64, exploration: Exploration) -> Explored {
        self.lock.explore(&self.preset.apply(scenario), seed, exploration)
    }

    fn unsupported_fault(&self, fault: &Fault) -> Option<String> {
        self.lock.unsupported_fault(fault)
    }

    fn listed_as(&self) -> &str {
        self.lock.listed_as()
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

    fn host(&self) -> Host {
        self.lock.host()
    }

    fn has_cancellable_calls(&self) -> bool {
        self.lock.has_cancellable_calls()
    }

    fn product(&self) -> Option<&'static Product> {
        self.lock.product()
    }

    fn simulated_as(&self) -> Option<&str> {
        self.lock.simulated_as()
    }

    fn programs(&self) -> Option<Programs> {
        self.lock.programs()
    }
}
