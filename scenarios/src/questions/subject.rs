//! The lock of a column, and what a search needs to know about it.

use super::MIN_PEERS;
use super::case::{exchange_ms, slow_down_writes};
use super::setup::{SCALE_MS, Setup, millis};
use crate::any_lock::AnyLock;
use crate::any_lock::hosted::Host;
use crate::registry::RegisteredLock;
use crate::scenario::{LEASE, Scenario, SettingsTable, TIMEOUT_SETTINGS, granted, pause};
use locklab_contract::contract::{Promise, Trigger};
use locklab_contract::text::parse_duration;
use locklab_sim::explore::{Exploration, Explored};
use locklab_sim::fault::Target;
use locklab_sim::network::Transport;
use std::collections::BTreeSet;
use std::time::Duration;

/// The number of servers that store each grant of a replicated lock.
const COPIES: usize = 3;

/// The time after which a cluster has started.
pub const WARM_UP: Duration = Duration::from_secs(5);
/// The longest timeout of a client that a run waits for. A longer one amounts to an outage.
const MAX_WAIT_MS: u64 = 120_000;

/// A lock as the table tests it.
#[derive(Debug)]
pub struct Subject<'a> {
    pub(super) setup: &'a Setup,
    pub(super) lock: Box<dyn AnyLock>,
    pub(super) promises: Vec<Promise>,
    /// The number of servers, if it is not the lock's default.
    pub(super) servers: Option<usize>,
    pub(super) has_leader: bool,
    /// Whether its host and the network allow a case to have slow writes.
    pub(super) can_slow_writes: bool,
    /// Whether it is tried on connections as well as on datagrams.
    pub(super) has_both_links: bool,
    /// The events that its servers report, and at which its host can inject a fault.
    pub(super) server_events: Vec<Trigger>,
    /// The wait after which none of its timeouts can still help a client.
    pub(super) patience_ms: u64,
    /// Whether the lock passes on at once when its holder gives it up as lost.
    pub(super) frees_lost_lock: bool,
    /// Its lease, or the default lease if it has none.
    pub(super) lease_ms: u64,
    /// The longest job that is simulated. A longer one would only repeat its renewals.
    pub(super) max_job_ms: u64,
    /// The time that the messages of an acquire and a release take.
    pub(super) exchange_ms: u64,
}

impl<'a> Subject<'a> {
    /// Builds the lock, and observes one run of it.
    pub fn new(entry: &RegisteredLock, setup: &'a Setup) -> Self {
        let servers = setup.base.servers.or_else(|| servers_for_equal_copies(entry, &setup.base));
        let base = Scenario { servers, ..setup.base.clone() };
        let lock = entry.build(&base);

        let mut probe = base.clone().heal_at(WARM_UP * 2).settle(Duration::from_millis(1));
        probe.workload.hold = WARM_UP.into();
        probe = probe.progress_within(Duration::ZERO);
        // This fault is injected only if some server reports that it leads.
        let marked =
            probe.clone().fault(granted(), pause(Target::Leader, Duration::from_millis(1)));
        let can_lead = lock.servers() > 1 && marked.is_for(&*lock);
        let run = observe(&*lock, if can_lead { &marked } else { &probe }, 1);
        let has_leader =
            can_lead && run.outcome.hits.last().is_some_and(|it| it.injected.is_some());
        let events = BTreeSet::from_iter(run.events.iter().map(|event| event.trigger));
        let sees_servers = lock.host().sees_servers();
        let server_events =
            events.into_iter().filter(|it| sees_servers && it.is_reported_by_servers());
        slow_down_writes(&mut probe.network);

        let settings = entry.settings(&base).unwrap_or_default();
        let is_timeout =
            |key: &str| TIMEOUT_SETTINGS.contains(&key) && entry.description().has(key);
        let timeouts_ms = total_ms(&settings, is_timeout);
        // Any other time that the user has set, such as an election timeout, can delay recovery.
        let others_ms = total_ms(&entry.overrides(&base), |key| !is_timeout(key));
        let lease_ms = total_ms(&settings, |key| key == LEASE && is_timeout(key));
        let patience_ms = timeouts_ms * 2 + (SCALE_MS + others_ms) * 6;
        // A client may wait out one of its own timeouts, such as that for a dead server.
        let waits = settings.keys().filter(|key| entry.description().has(key));
        let waits = waits.map(|own| total_ms(&settings, |key| key == own));
        let longest_wait = waits.filter(|wait| *wait <= MAX_WAIT_MS).max().unwrap_or_default();
        let patience_ms = patience_ms.max(longest_wait * 4);
        let subject = Self {
            setup,
            frees_lost_lock: false,
            has_both_links: lock.host() == Host::Simulator
                && lock.product().is_none()
                && base.network.transport == Transport::Native,
            can_slow_writes: probe.network != base.network && probe.is_for(&*lock),
            promises: lock.promises(),
            lock,
            servers,
            has_leader,
            server_events: server_events.collect(),
            patience_ms,
            lease_ms: if lease_ms == 0 { SCALE_MS } else { lease_ms },
            max_job_ms: setup.max_job_ms().min(patience_ms + setup.max_outage_ms()),
            exchange_ms: exchange_ms(&base),
        };
        Self { frees_lost_lock: subject.try_loss(), ..subject }
    }

    /// The system in which it is tested.
    pub fn setup(&self) -> &Setup {
        self.setup
    }

    /// The lock with its settings.
    pub fn lock(&self) -> &dyn AnyLock {
        &*self.lock
    }

    /// The smallest number of rivals with which the lock has a cluster that it supports.
    pub(super) fn min_rivals(&self) -> u64 {
        if self.lock.servers() == 0 { MIN_PEERS as u64 - 1 } else { 1 }
    }

    /// The longest idle time of the holder. It covers a renewal cycle, if the phase of that cycle
    /// can matter to faults of the table's size.
    pub(super) fn max_idle_ms(&self) -> u64 {
        self.lease_ms.clamp(SCALE_MS, self.setup.max_outage_ms() * 4)
    }
}

/// Makes a run that records its events, and skips the costly check of linearizability.
pub(super) fn observe(lock: &dyn AnyLock, scenario: &Scenario, seed: u64) -> Explored {
    let exploration = Exploration { records_events: true, ..Exploration::default() };
    lock.explore(scenario, seed, exploration)
}

/// Returns the number of servers with which the lock keeps [`COPIES`] copies, if it has more.
fn servers_for_equal_copies(entry: &RegisteredLock, base: &Scenario) -> Option<usize> {
    let lock = entry.description();
    let mut settings = entry.overrides(base);
    let is_stated =
        settings.contains_key(lock.servers_key) || entry.configure(base).servers.is_some();
    if !lock.chooses_servers || is_stated {
        return None;
    }
    settings.insert(lock.servers_key.to_owned(), COPIES.into());
    let servers = lock.build?(lock, &settings, None).ok()?.servers();
    (servers < entry.build(base).servers()).then_some(servers)
}

/// Returns the sum of those settings that are durations, and whose keys are selected.
fn total_ms(settings: &SettingsTable, selects: impl Fn(&str) -> bool) -> u64 {
    let values = settings.iter().filter(|(key, _)| selects(key)).map(|(_, value)| value);
    millis(values.filter_map(|value| parse_duration(value.as_str()?).ok()).sum())
}
