//! Excludes a cluster's startup from a load test.

use locklab_contract::application::Workload;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::scenario::{Scenario, at, crash};
use locklab_sim::Recording;
use locklab_sim::fault::Target;
use std::ops::Range;
use std::time::Duration;

/// The shortest wait for a first grant that counts as an election.
const ELECTION: Duration = Duration::from_millis(100);

/// Returns the whole seconds that the servers need before they grant a lock.
pub(super) fn startup(lock: &dyn AnyLock, scenario: &Scenario, seeds: Range<u64>) -> Duration {
    if lock.servers() < 2 {
        return Duration::ZERO;
    }
    let none = Duration::ZERO.into();
    let workload = Workload { think: none, hold: none, sections: Some(2), ..Workload::default() };
    let probe = Scenario { clients: 1, client: [].into(), workload, ..scenario.clone() };
    let probe = probe.heal_at(Duration::from_secs(10));
    let extra_wait = |seed| {
        let waits = lock.run(&probe, seed, Recording::Nothing).measures.acquire_latencies;
        let shortest = Duration::from_nanos(*waits.by_length().keys().next()?);
        Some(waits.longest()?.saturating_sub(shortest))
    };
    let longest = seeds.filter_map(extra_wait).max().filter(|wait| *wait >= ELECTION);
    longest.map_or(Duration::ZERO, |wait| Duration::from_secs(wait.as_secs() + 1))
}

/// Starts the clients this much later, so that no requests pile up during the first election.
pub(super) fn after_startup(mut scenario: Scenario, startup: Duration) -> Scenario {
    if startup.is_zero() {
        return scenario;
    }
    scenario.heal_at += startup;
    scenario.fault(at(Duration::ZERO), crash(Target::Clients, startup))
}
