//! A lock of a family, with the simulator that was compiled for it.

use crate::any_lock::AnyLock;
use crate::determinism;
use crate::promise::promised;
use crate::scenario::{LEASE, Scenario, SettingsTable};
use locklab_contract::contract::{Assumption, Erased, Guarantee, Promise, Protocol, Semantics};
use locklab_contract::text::parse_duration;
use locklab_contract::time::Time;
use locklab_protocols::profiles::Product;
use locklab_sim::explore::{Exploration, Explored};
use locklab_sim::network::Transport;
use locklab_sim::survey::Survey;
use locklab_sim::{Plan, Recording, RunOutcome, Schedule, Simulator};
use std::fmt;
use std::ops::Range;

/// A lock that is queried through its type-erased form, and run by a simulator compiled for its
/// concrete types.
pub(crate) struct SimulatedLock {
    pub(crate) lock: Erased,
    pub(crate) simulator: Simulator,
    pub(crate) product: Option<&'static Product>,
    /// Returns the settings of a user's lock; `None` for a built-in one.
    pub(crate) own_fields: Option<fn(&Erased) -> SettingsTable>,
}

impl SimulatedLock {
    /// Returns the plan of a scenario. A product's native links are connections.
    fn plan(&self, scenario: &Scenario) -> Plan {
        let mut plan = scenario.plan();
        if self.product.is_some() && plan.network.transport == Transport::Native {
            plan.network.transport = Transport::Connections;
        }
        plan
    }
}

impl AnyLock for SimulatedLock {
    fn name(&self) -> &str {
        Protocol::name(&self.lock)
    }

    fn servers(&self) -> usize {
        Protocol::servers(&self.lock)
    }

    fn promises(&self) -> Vec<Promise> {
        let mut promises = Protocol::promises(&self.lock);
        for promise in promises.iter_mut().filter(|promise| promise.has_assumed_pace()) {
            let fields = self.own_fields.map(|fields| fields(&self.lock)).unwrap_or_default();
            let time = |value: &serde_json::Value| parse_duration(value.as_str()?).ok();
            let lease = self.lock.configured_lease().or_else(|| time(fields.get(LEASE)?));
            if let Some(lease) = lease {
                promise.fit_to(lease, fields.values().filter_map(time).sum());
            }
        }
        // A product's real client may read the wall clock where its profile does not.
        let assumptions = promises.iter_mut().flat_map(|promise| &mut promise.assumes);
        for assumption in assumptions.filter(|_| self.product.is_some()) {
            if let Assumption::ServerClocksJumpAtMost(most) = *assumption {
                *assumption = Assumption::ClocksJumpAtMost(most);
            }
        }
        // A lock on one server promises no agreement, but must follow its specification.
        if self.lock.rule_coverage().is_some() && self.servers() == 1 && !promises.is_empty() {
            promises.push(Promise::of(Guarantee::Agreement, []));
        }
        promises
    }

    fn semantics(&self) -> Semantics {
        Protocol::semantics(&self.lock)
    }

    fn run(&self, scenario: &Scenario, seed: u64, record: Recording<'_>) -> RunOutcome {
        let run = |record: Recording<'_>| self.simulator.run(&self.plan(scenario), seed, record);
        let mut outcome = run(record);
        if self.own_fields.is_some() {
            determinism::mark_unless_repeatable(&mut outcome, || promised(self, scenario), &run);
        }
        outcome
    }

    fn record_schedule(
        &self,
        scenario: &Scenario,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule) {
        self.simulator.record_schedule(&self.plan(scenario), seed, record)
    }

    fn replay(
        &self,
        scenario: &Scenario,
        schedule: &Schedule,
        record: Recording<'_>,
    ) -> RunOutcome {
        self.simulator.replay(&self.plan(scenario), schedule, record)
    }

    fn survey(&self, scenario: &Scenario, seed: u64, period: Range<Time>) -> Option<Survey> {
        Some(self.simulator.survey(&self.plan(scenario), seed, period))
    }

    fn explore(&self, scenario: &Scenario, seed: u64, exploration: Exploration) -> Explored {
        self.simulator.explore(&self.plan(scenario), seed, exploration)
    }

    fn unsupported_setting(&self, scenario: &Scenario) -> Option<String> {
        scenario.conflict_with(self.product.filter(|product| !product.is_builtin())?)
    }

    fn product(&self) -> Option<&'static Product> {
        self.product
    }
}

impl fmt::Debug for SimulatedLock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.lock.fmt(f)
    }
}
