//! The costs of a lock without faults, which the table shows below its rows.

use crate::fixed;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::judge::Totals;
use locklab_scenarios::questions::{COST, Setup, Subject, WARM_UP, is_inconclusive};
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The period in which idle traffic is counted.
const IDLE_PERIOD: Duration = Duration::from_secs(30);

/// The costs of a lock with one client and no fault. What its host cannot observe is `null`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Costs {
    /// The number of servers.
    pub servers: u64,
    /// The median time to acquire the lock, in microseconds.
    pub latency_us: Option<u64>,
    /// The messages of an acquire and its release, without heartbeats, in thousandths.
    pub messages_per_grant_permille: Option<u64>,
    /// The disk syncs of an acquire and its release, in thousandths.
    pub syncs_per_grant_permille: Option<u64>,
    /// The messages per minute while nobody uses the lock.
    pub idle_messages_per_minute: Option<u64>,
}

/// Returns the scenario that measures costs.
pub fn scenario(setup: &Setup) -> Scenario {
    Scenario { name: COST.to_owned(), ..fixed::cost(setup.base().clone()) }
}

impl Costs {
    /// Measures the costs of the lock with one client and no fault.
    pub fn of(subject: &Subject<'_>) -> Self {
        let lock = subject.lock();
        let host = lock.host();
        let busy = scenario(subject.setup());
        let seeds = if host.is_slow() { 1..=2 } else { 1..=20 };
        let runs = seeds.map(|seed| Totals::of(lock.run(&busy, seed, Recording::Nothing)));
        let runs = runs.fold(Totals::default(), Totals::merge).measures.runs;
        let grants: u64 = runs.values().map(|run| run.grants).sum();
        let messages: u64 = runs.values().map(|it| it.messages.saturating_sub(it.heartbeats)).sum();
        let syncs: u64 = runs.values().map(|run| run.syncs).sum();
        let mut medians = Vec::from_iter(runs.values().filter_map(|it| Some(it.latencies?.p50)));
        medians.sort();
        // With regions, the seed decides whether the leader is in the farthest client's own.
        let rank = if subject.setup().has_regions() {
            medians.len().saturating_sub(1)
        } else {
            medians.len() / 2
        };
        let per_grant = |total: u64| (total * 1000).checked_div(grants);
        Self {
            servers: lock.servers() as u64,
            latency_us: medians.get(rank).map(|time| time.as_micros() as u64),
            messages_per_grant_permille: per_grant(messages),
            syncs_per_grant_permille: per_grant(syncs).filter(|_| host.sees_servers()),
            idle_messages_per_minute: Self::idle_messages(lock, busy),
        }
    }

    /// Counts the messages per minute after the client's only job; `None` if a run ended early.
    fn idle_messages(lock: &dyn AnyLock, mut scenario: Scenario) -> Option<u64> {
        scenario.workload.sections = Some(1);
        let messages_until = |heal_at| {
            let scenario = scenario.clone().heal_at(heal_at);
            let outcome = lock.run(&scenario, 1, Recording::Nothing);
            (!is_inconclusive(&outcome)).then_some(outcome.measures.messages)
        };
        let count = messages_until(WARM_UP + IDLE_PERIOD)?.checked_sub(messages_until(WARM_UP)?)?;
        Some(count * 60 / IDLE_PERIOD.as_secs())
    }
}
