//! A type-erased lock with its settings, ready to run in scenarios.
//!
//! The trait is implemented for every [`Protocol`], so custom locks need no extra code. It hides
//! the node types so that different locks fit in one list.

pub mod hosted;
mod programs;

pub use programs::Programs;

use crate::scenario::Scenario;
use locklab_contract::contract::{Guarantee, Promise, Protocol, Semantics};
use locklab_contract::time::Time;
use locklab_protocols::profiles::Product;
use locklab_sim::explore::{Exploration, Explored};
use locklab_sim::fault::Fault;
use locklab_sim::survey::Survey;
use locklab_sim::{Recording, RunOutcome, Schedule, Simulator};
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::ops::Range;

/// A lock with its settings, ready to be run in scenarios.
pub trait AnyLock: Debug + Send + Sync {
    /// Its name on the command line and in reports.
    fn name(&self) -> &str;

    /// Its name in scenario files, which omits the settings in a name such as `raft:servers=3`.
    fn listed_as(&self) -> &str {
        self.name()
    }

    /// The number of servers that it runs.
    fn servers(&self) -> usize;

    /// The guarantees that it promises, each with its assumptions.
    fn promises(&self) -> Vec<Promise>;

    /// The sequential lock against which its histories are checked.
    fn semantics(&self) -> Semantics;

    /// Runs the scenario once. The same seed gives the same run.
    fn run(&self, scenario: &Scenario, seed: u64, record: Recording<'_>) -> RunOutcome;

    /// Like [`run`](Self::run), but also records the random decisions.
    fn record_schedule(
        &self,
        scenario: &Scenario,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule);

    /// Replays the scenario from a schedule, without a seed.
    fn replay(&self, scenario: &Scenario, schedule: &Schedule, record: Recording<'_>)
    -> RunOutcome;

    /// Returns the kinds of steps that [`run`](Self::run) takes in this period, or `None` if the
    /// host cannot observe them. A search aims faults at these steps.
    fn survey(&self, _scenario: &Scenario, _seed: u64, _period: Range<Time>) -> Option<Survey> {
        None
    }

    /// As [`run`](Self::run), and explores the run if the host can observe its steps.
    fn explore(&self, scenario: &Scenario, seed: u64, exploration: Exploration) -> Explored {
        let record =
            if exploration.records_events { Recording::Everything } else { Recording::Nothing };
        self.run(scenario, seed, record).into()
    }

    /// Returns the guarantees that a run of a [script](Scenario::script) violates only at a limit
    /// of the lock's design.
    fn excused(&self, _scenario: &Scenario, _seed: u64) -> BTreeSet<Guarantee> {
        BTreeSet::new()
    }

    /// Returns true for a plain [`Protocol`] value, to which no scenario's settings were applied.
    fn is_plain_value(&self) -> bool {
        false
    }

    /// Returns what runs the lock, which decides what can be injected and observed.
    fn host(&self) -> hosted::Host {
        hosted::Host::Simulator
    }

    /// Returns why this fault cannot be injected into the lock, if it cannot. Scenarios with such
    /// a fault are rejected, and a search omits it.
    fn unsupported_fault(&self, _fault: &Fault) -> Option<String> {
        None
    }

    /// Returns why the lock cannot run with this scenario's settings, if it cannot.
    fn unsupported_setting(&self, _scenario: &Scenario) -> Option<String> {
        None
    }

    /// Returns true if its acquires and releases are futures that a `cancel` fault can drop.
    fn has_cancellable_calls(&self) -> bool {
        false
    }

    /// Returns the product that the lock imitates, if it was built from a profile.
    fn product(&self) -> Option<&'static Product> {
        None
    }

    /// Returns the name of the built-in lock that imitates this real one.
    fn simulated_as(&self) -> Option<&str> {
        None
    }

    /// Returns the external programs that the lock's runs depend on, to be recorded in artifacts.
    fn programs(&self) -> Option<Programs> {
        None
    }
}

impl<P: Protocol> AnyLock for P {
    fn name(&self) -> &str {
        Protocol::name(self)
    }

    fn is_plain_value(&self) -> bool {
        true
    }

    fn servers(&self) -> usize {
        Protocol::servers(self)
    }

    fn promises(&self) -> Vec<Promise> {
        Protocol::promises(self)
    }

    fn semantics(&self) -> Semantics {
        Protocol::semantics(self)
    }

    fn run(&self, scenario: &Scenario, seed: u64, record: Recording<'_>) -> RunOutcome {
        locklab_sim::run(self, &scenario.plan(), seed, record)
    }

    fn record_schedule(
        &self,
        scenario: &Scenario,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule) {
        locklab_sim::record_schedule(self, &scenario.plan(), seed, record)
    }

    fn replay(
        &self,
        scenario: &Scenario,
        schedule: &Schedule,
        record: Recording<'_>,
    ) -> RunOutcome {
        locklab_sim::replay(self, &scenario.plan(), schedule, record)
    }

    fn survey(&self, scenario: &Scenario, seed: u64, period: Range<Time>) -> Option<Survey> {
        Some(Simulator::new(self.clone()).survey(&scenario.plan(), seed, period))
    }

    fn explore(&self, scenario: &Scenario, seed: u64, exploration: Exploration) -> Explored {
        Simulator::new(self.clone()).explore(&scenario.plan(), seed, exploration)
    }
}
