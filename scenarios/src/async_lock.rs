//! Runs an [`AsyncLock`] in scenarios.

mod unsupported;

use crate::any_lock::AnyLock;
use crate::any_lock::hosted::Host;
use crate::determinism::mark_unless_repeatable;
use crate::promise::promised;
use crate::registry::{Listed, Registry};
use crate::scenario::{DEFAULT_LEASE, Scenario, lease_setting};
use locklab_async::AsyncLock;
use locklab_async::definition::Definition;
use locklab_contract::contract::{Promise, Semantics};
use locklab_contract::family::Description;
use locklab_driver::RealLock;
use locklab_driver::seeded::{empty_outcome, mark_inconclusive, schedule_of, seed_of};
use locklab_sim::fault::Fault;
use locklab_sim::{Recording, RunOutcome, Schedule};
use std::time::Duration;
use unsupported::{unsupported_fault, unsupported_setting};

/// Marks the implementations of [`Listed`] for async locks.
#[derive(Debug)]
pub enum AsyncKind {}

impl<L: AsyncLock> Listed<AsyncKind> for L {
    fn add_to(registry: Registry) -> Registry {
        registry.with_async::<L>()
    }
}

impl Registry {
    /// Adds an async lock. It replaces a lock of the same name.
    #[must_use]
    pub fn with_async<L: AsyncLock>(self) -> Self {
        register(self, Definition::of::<L>())
    }
}

fn register(registry: Registry, definition: Definition) -> Registry {
    let lease = lease_setting("The lease that the servers and clients are given.");
    let outline = RealLock {
        name: definition.name,
        servers: definition.servers,
        semantics: definition.semantics(),
        promises: definition.promises(DEFAULT_LEASE),
    };
    let description =
        Description { settings: vec![lease], ..Description::of_one(&outline, "an async lock") };
    let build = move |scenario: &Scenario| HostedLock {
        definition,
        lease: scenario.lock.lease_or_default(),
    };
    registry.with_setup(description, build).marked_async(definition.name)
}

/// An async lock with the lease of one scenario.
#[derive(Clone, Copy, Debug)]
struct HostedLock {
    definition: Definition,
    lease: Duration,
}

impl HostedLock {
    fn not_run(&self, scenario: &Scenario, seed: u64, reason: &str) -> RunOutcome {
        let mut outcome = empty_outcome(self.semantics(), &scenario.plan(), seed);
        mark_inconclusive(&mut outcome, &format!("the scenario was not run: {reason}"));
        outcome
    }

    #[cfg(not(madsim))]
    fn execute(&self, scenario: &Scenario, _: u64, _: bool) -> RunOutcome {
        panic!("cannot run {}: {}", scenario.name, crate::registry::needs_madsim(self.name()))
    }

    #[cfg(madsim)]
    fn execute(&self, scenario: &Scenario, seed: u64, traces: bool) -> RunOutcome {
        let Self { definition, lease } = *self;
        let plan = std::sync::Arc::new(scenario.plan());
        locklab_async::execution::Execution { definition, plan, lease, seed, traces }.run()
    }
}

impl AnyLock for HostedLock {
    fn name(&self) -> &str {
        self.definition.name
    }

    fn servers(&self) -> usize {
        self.definition.servers
    }

    fn promises(&self) -> Vec<Promise> {
        self.definition.promises(self.lease)
    }

    fn semantics(&self) -> Semantics {
        self.definition.semantics()
    }

    fn run(&self, scenario: &Scenario, seed: u64, record: Recording<'_>) -> RunOutcome {
        if let Some(reason) = scenario.why_not_for(self) {
            return self.not_run(scenario, seed, &reason);
        }
        let run = |record: Recording<'_>| {
            let mut outcome = self.execute(scenario, seed, !matches!(record, Recording::Nothing));
            record.stream_trace_of(&mut outcome);
            outcome
        };
        let mut outcome = run(record);
        mark_unless_repeatable(&mut outcome, || promised(self, scenario), &run);
        outcome
    }

    fn record_schedule(
        &self,
        scenario: &Scenario,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule) {
        (self.run(scenario, seed, record), schedule_of(seed))
    }

    fn replay(
        &self,
        scenario: &Scenario,
        schedule: &Schedule,
        record: Recording<'_>,
    ) -> RunOutcome {
        self.run(scenario, seed_of(schedule), record)
    }

    fn host(&self) -> Host {
        Host::Madsim
    }

    fn unsupported_fault(&self, fault: &Fault) -> Option<String> {
        unsupported_fault(fault)
    }

    fn unsupported_setting(&self, scenario: &Scenario) -> Option<String> {
        unsupported_setting(scenario)
    }

    fn has_cancellable_calls(&self) -> bool {
        true
    }
}
