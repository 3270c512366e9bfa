//! Shrinking passes. Each proposes candidate scenarios, most aggressive first.

use super::edits::{digits, rounded, rounder, with};
use super::faults;
use crate::scenario::Scenario;
use locklab_contract::application::{Arrivals, LockDistribution, LockOrder, Workload};
use locklab_contract::contract::Span;
use locklab_sim::network::{Delay, Network, Transport};
use std::time::Duration;

/// Proposes smaller scenarios.
pub(super) type Pass = fn(&Scenario) -> Vec<Scenario>;

/// All passes, in the order in which they run.
pub(super) const ALL: [Pass; 11] = [
    fewer_clients,
    fewer_servers,
    fewer_locks,
    fewer_sections,
    default_lock,
    like_all_others,
    faults::simpler,
    shorter_run,
    faults::rounder,
    calmer_network,
    plain_times,
];

/// The passes that keep the randomness of network delays and workload times.
pub(super) const WITH_RNG: &[Pass] = ALL.split_at(9).0;

const SECOND: Duration = Duration::from_secs(1);

fn fewer_clients(scenario: &Scenario) -> Vec<Scenario> {
    let fewer = |clients| {
        with(scenario, |smaller| {
            smaller.clients = clients;
            smaller.client.retain(|client, _| client.index() < clients);
        })
    };
    (1..scenario.clients).map(fewer).collect()
}

/// Removes the overrides of one node at a time.
fn like_all_others(scenario: &Scenario) -> Vec<Scenario> {
    let clients = scenario.client.keys();
    let clients = clients.map(|client| with(scenario, |smaller| _ = smaller.client.remove(client)));
    let servers = scenario.server.keys();
    let servers = servers.map(|server| with(scenario, |smaller| _ = smaller.server.remove(server)));
    clients.chain(servers).collect()
}

fn fewer_servers(scenario: &Scenario) -> Vec<Scenario> {
    let most = scenario.servers.unwrap_or(1);
    (1..most).map(|servers| with(scenario, |smaller| smaller.servers = Some(servers))).collect()
}

fn of_workload(scenario: &Scenario, changes: &[fn(&mut Workload)]) -> Vec<Scenario> {
    changes.iter().map(|change| with(scenario, |smaller| change(&mut smaller.workload))).collect()
}

fn fewer_locks(scenario: &Scenario) -> Vec<Scenario> {
    of_workload(
        scenario,
        &[
            |work| (work.locks, work.locks_at_once) = (1, 1),
            |work| {
                (work.locks, work.locks_at_once) = (work.locks.min(2), work.locks_at_once.min(2))
            },
            |work| work.locks_at_once = 1,
            |work| work.depth = 1,
            |work| work.reads = 0,
            |work| work.upgrades = 0,
            |work| work.downgrades = false,
            |work| work.aged = false,
            |work| work.works_on = Duration::ZERO,
            |work| work.asks_owner = false,
            |work| work.skips_locked = false,
            |work| work.purpose = None,
            |work| work.arrivals = Arrivals::Closed,
            |work| work.choice = LockDistribution::Uniform,
            |work| work.order = LockOrder::Global,
        ],
    )
}

fn fewer_sections(scenario: &Scenario) -> Vec<Scenario> {
    let now = scenario.workload.sections.unwrap_or(u32::MAX);
    let fewer = [1, 2, 3, 4, 6, 8, 12, 16, 24, 32].into_iter().filter(|sections| *sections < now);
    fewer
        .map(|sections| with(scenario, |smaller| smaller.workload.sections = Some(sections)))
        .collect()
}

fn calmer_network(scenario: &Scenario) -> Vec<Scenario> {
    let usual = Network { transport: scenario.network.transport, ..Network::default() };
    let calm = Network { delay: Delay::Constant(Duration::from_millis(5)), ..usual.clone() };
    let calmer: Vec<Network> =
        [calm, usual].into_iter().take_while(|calmer| *calmer != scenario.network).collect();
    let calmer = calmer.into_iter();
    let mut smaller: Vec<Scenario> =
        calmer.map(|network| with(scenario, |smaller| smaller.network = network)).collect();
    smaller.extend([
        with(scenario, |smaller| smaller.network.topology = None),
        with(scenario, |smaller| smaller.network.links.clear()),
        with(scenario, |smaller| smaller.network.transport = Transport::Native),
        with(scenario, |smaller| smaller.network.loss_percent = 0),
        with(scenario, |smaller| smaller.network.duplicate_percent = 0),
        with(scenario, |smaller| smaller.sync_time = Scenario::default().sync_time),
        with(scenario, |smaller| smaller.storage_sync_time = None),
        with(scenario, |smaller| smaller.group_commit = false),
        with(scenario, |smaller| smaller.service_time = Scenario::default().service_time),
    ]);
    smaller
}

/// Resets lock settings to their defaults: first all except the lease, then one at a time.
fn default_lock(scenario: &Scenario) -> Vec<Scenario> {
    let fewer = std::iter::once(scenario.lock.lease_alone()).chain(scenario.lock.with_one_less());
    fewer.map(|lock| with(scenario, |smaller| smaller.lock = lock)).collect()
}

/// Moves the heal earlier, or shortens the time after it. The progress bound is kept, because
/// missing a shorter bound than the lock promises is not a violation.
fn shorter_run(scenario: &Scenario) -> Vec<Scenario> {
    let (heal_at, settle) = (scenario.heal_at, scenario.settle);
    let halves = [heal_at / 4, heal_at / 2, heal_at * 3 / 4];
    let mut smaller: Vec<Scenario> = halves
        .into_iter()
        .map(|heal_at| rounded(heal_at, SECOND).max(SECOND))
        .filter(|sooner| *sooner < heal_at)
        .map(|heal_at| with(scenario, |smaller| smaller.heal_at = heal_at))
        .collect();
    let least = scenario.progress_within + SECOND;
    if settle > least {
        smaller.push(with(scenario, |smaller| smaller.settle = least));
    }
    smaller
}

/// Replaces the workload's time ranges with single, rounder values, and rounds the time of the
/// heal.
fn plain_times(scenario: &Scenario) -> Vec<Scenario> {
    let Workload { think, hold, retry, .. } = scenario.workload;
    let exactly = |time: Duration| Span { shortest: time, longest: time };
    let mut smaller = Vec::new();
    for time in [think.shortest, think.longest].into_iter().flat_map(rounder) {
        smaller.push(with(scenario, |scenario| scenario.workload.think = exactly(time)));
    }
    for time in [hold.shortest, hold.longest].into_iter().flat_map(rounder) {
        smaller.push(with(scenario, |scenario| scenario.workload.hold = exactly(time)));
    }
    for time in rounder(retry.shortest) {
        smaller.push(with(scenario, |scenario| scenario.workload.retry = exactly(time)));
    }
    smaller.push(with(scenario, |scenario| scenario.heal_at = rounded(scenario.heal_at, SECOND)));
    let plainer = |smaller: &Scenario| plainness(smaller) < plainness(scenario);
    smaller.into_iter().filter(plainer).collect()
}

/// Scores how complex the workload's times are to write. Lower is simpler.
fn plainness(scenario: &Scenario) -> u32 {
    let Workload { think, hold, retry, .. } = scenario.workload;
    let of_span = |span: Span| {
        let width = if span.shortest == span.longest { 0 } else { 10 };
        width + digits(span.shortest) + digits(span.longest)
    };
    of_span(think) + of_span(hold) + of_span(retry) + digits(scenario.heal_at)
}
