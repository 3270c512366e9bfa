//! A type-erased lock with its settings, ready to run in scenarios.
//!
//! The trait is implemented for every [`Protocol`], so custom locks need no extra code. It hides
//! the node types so that different locks fit in one list.

pub(crate) mod applicability;
mod configured;
#[doc(hidden)]
pub mod hosted;
mod rechecked;
mod simulated;

pub(crate) use configured::ConfiguredLock;
pub(crate) use rechecked::RecheckedLock;
pub(crate) use simulated::SimulatedLock;

use crate::artifact::Programs;
use crate::scenario::{LEASE, Scenario};
use locklab_protocols::contract::{Promise, Protocol, Semantics, Sharing};
use locklab_protocols::profiles::Product;
use locklab_protocols::time::Time;
use locklab_sim::explore::{Exploration, Explored};
use locklab_sim::fault::Fault;
use locklab_sim::survey::Survey;
use locklab_sim::{Recording, RunOutcome, Schedule, Simulator};
use std::fmt::Debug;
use std::ops::Range;

/// A lock with its settings, ready to be run in scenarios.
pub trait AnyLock: Debug + Send + Sync {
    /// Its name on the command line and in reports.
    fn name(&self) -> &str;

    /// Its name in scenario files, which omits the settings in a name such as `raft:servers=3`.
    #[doc(hidden)]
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
    fn write_down(
        &self,
        scenario: &Scenario,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule);

    /// Replays the scenario from a schedule, without a seed.
    fn play(&self, scenario: &Scenario, schedule: &Schedule, record: Recording<'_>) -> RunOutcome;

    /// Returns the kinds of steps that [`run`](Self::run) takes in this period, or `None` if the
    /// host cannot observe them. A search aims faults at these steps.
    fn survey(&self, _scenario: &Scenario, _seed: u64, _period: Range<Time>) -> Option<Survey> {
        None
    }

    /// As [`run`](Self::run), and explores the run if the host can observe its steps.
    #[doc(hidden)]
    fn explore(&self, scenario: &Scenario, seed: u64, exploration: Exploration) -> Explored {
        let record =
            if exploration.records_events { Recording::Everything } else { Recording::Nothing };
        self.run(scenario, seed, record).into()
    }

    /// Returns true for a plain [`Protocol`] value, to which no scenario's settings were applied.
    #[doc(hidden)]
    fn is_plain_value(&self) -> bool {
        false
    }

    /// Returns what runs the lock, which decides what can be injected and observed.
    #[doc(hidden)]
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
    #[doc(hidden)]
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

    fn write_down(
        &self,
        scenario: &Scenario,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule) {
        locklab_sim::write_down(self, &scenario.plan(), seed, record)
    }

    fn play(&self, scenario: &Scenario, schedule: &Schedule, record: Recording<'_>) -> RunOutcome {
        locklab_sim::play(self, &scenario.plan(), schedule, record)
    }

    fn survey(&self, scenario: &Scenario, seed: u64, period: Range<Time>) -> Option<Survey> {
        Some(Simulator::new(self.clone()).survey(&scenario.plan(), seed, period))
    }

    fn explore(&self, scenario: &Scenario, seed: u64, exploration: Exploration) -> Explored {
        Simulator::new(self.clone()).explore(&scenario.plan(), seed, exploration)
    }
}

/// Checks whether a scenario applies to a lock.
impl Scenario {
    /// Returns true if the scenario applies to this lock.
    pub fn is_for(&self, lock: &dyn AnyLock) -> bool {
        self.why_not_for(lock).is_none()
    }

    /// Returns why the scenario cannot run with this lock: the lock is not in its `protocols`, lacks a feature that
    /// the workload needs, or one of the faults cannot apply to it. The text does not name the lock, so that reports
    /// can group locks by it.
    pub fn why_not_for(&self, lock: &dyn AnyLock) -> Option<String> {
        let names = lock.product().map_or_else(|| vec![lock.listed_as()], Product::names);
        // A real lock has no setting besides its lease, and the scenario may depend on the others.
        let mut keys = self.lock.keys_for_all().chain(self.lock.keys_for_some().map(|it| it.1));
        let imitation = lock.simulated_as().filter(|_| keys.all(|key| key == LEASE));
        if !names.into_iter().chain(imitation).any(|name| self.lists(name)) {
            let names = Vec::from_iter(self.protocols.iter().map(|name| format!("`{name}`")));
            return Some(format!("the scenario runs only with {}", names.join(", ")));
        }
        if self.server.keys().any(|server| server.index() >= lock.servers()) {
            return Some("it configures a server that the lock does not have".to_owned());
        }
        let fault = || self.faults.iter().find_map(|fault| lock.unsupported_fault(fault));
        if let Some(reason) = lock.unsupported_setting(self).or_else(fault) {
            return Some(reason);
        }
        let semantics = lock.semantics();
        if self.workload.depth > 1 && !semantics.reentrant {
            return Some("it requires a reentrant lock".to_owned());
        }
        if self.workload.upgrades > 0 && !semantics.converts {
            let text = "it requires a lock that can upgrade from read to write mode";
            return Some(text.to_owned());
        }
        let downgrades =
            semantics.sharing == Sharing::Modes && (semantics.converts || semantics.reentrant);
        if self.workload.downgrades && !downgrades {
            let text = "it requires a lock that can downgrade from write to read mode";
            return Some(text.to_owned());
        }
        if self.workload.asks_owner && !semantics.confirms {
            let text = "it requires a lock whose clients can query the current owner";
            return Some(text.to_owned());
        }
        applicability::inapplicable_fault(self, lock)
    }
}
