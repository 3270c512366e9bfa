//! The lock of a column, and what a search needs to know about it.

use super::case::{Case, Load, SHORT_JOB_MS, exchange_ms, hop, slow_down_writes};
use super::evidence::RunId;
use super::setup::{Setup, millis};
use super::step::{Action, Group, Moment, Shape, Step};
use super::timeline::Timelines;
use super::trial::{Trial, Until};
use super::{MIN_PEERS, Question};
use crate::any_lock::AnyLock;
use crate::any_lock::hosted::Host;
use crate::promise;
use crate::registry::RegisteredLock;
use crate::scenario::{DEFAULT_LEASE, LEASE, Scenario, SettingsTable, TIMEOUT_SETTINGS};
use locklab_contract::contract::{Guarantee, Promise, Trigger};
use locklab_contract::id::NodeId;
use locklab_contract::text::parse_duration;
use locklab_contract::time::Time;
use locklab_sim::network::{Network, Transport};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The number of servers that store each grant of a replicated lock.
const COPIES: usize = 3;

/// The time after which a cluster has started.
pub const WARM_UP: Duration = Duration::from_secs(5);

/// The longest timeout of a client that a run waits for. A longer one amounts to an outage.
const MAX_WAIT_MS: u64 = 120_000;

/// The longest job, unless the user states it or the lock's timeouts are longer.
const LONG_JOB_MS: u64 = 3_600_000;

/// The longest job under a lock that has two holders even without a fault if jobs are long.
pub(super) const BRIEF_JOB_MS: u64 = 1_000;

/// The time in which the servers of a lock without a lease recover from a fault.
const RECOVERY_MS: u64 = 60_000;

/// A message that takes no longer than this makes no request time out.
const FAST_HOP: Duration = Duration::from_millis(15);

/// The number of rivals if waiters time the lease themselves. One of them polls at the right moment.
const CROWD: u64 = 8;

/// The arrival of a rival that is not needed. A lock without servers counts it as a peer all the same.
pub(super) const NEVER_MS: u64 = 4_000_000_000;

/// A lock as the table tests it.
#[derive(Debug)]
pub struct Subject<'a> {
    pub(super) setup: &'a Setup,
    pub(super) entry: RegisteredLock,
    pub(super) lock: Box<dyn AnyLock>,
    promises: Vec<Promise>,
    settings: SettingsTable,
    /// The number of servers, if it is not the lock's default.
    pub(super) servers: Option<usize>,
    pub(super) has_leader: bool,
    /// Whether its host and the network allow a case to have slow writes.
    pub(super) can_slow_writes: bool,
    /// Whether it is tried on connections as well as on datagrams.
    pub(super) has_both_links: bool,
    /// The events that its servers report, and at which its host can inject a fault.
    pub(super) server_events: Vec<Trigger>,
    /// The time at which its servers are ready.
    pub(super) start_ms: u64,
    /// The time by which a silent holder has lost its lock. No longer fault is tried.
    pub(super) horizon_ms: u64,
    /// The wait after which none of its timeouts can still help a client.
    pub(super) patience_ms: u64,
    /// Its lease, or the default lease if it has none.
    pub(super) lease_ms: u64,
    /// The longest job during a fault.
    pub(super) max_job_ms: u64,
    /// The time that the messages of an acquire and a release take.
    pub(super) exchange_ms: u64,
    pub(super) timelines: Timelines,
    /// The least time that its lease has left on a fast network, if this one is slower.
    pub(super) fast_lease_left_ms: Option<u64>,
    /// The same lock with a shorter horizon for the faults of its servers, if it has no lease.
    brief: Option<Box<Self>>,
}

impl<'a> Subject<'a> {
    /// Builds the lock, and observes how it starts, passes on from a dead holder, and runs a long job.
    pub fn new(entry: &RegisteredLock, setup: &'a Setup) -> Self {
        let mut subject = Self::unobserved(entry, setup);
        subject.observe_start();
        subject.observe_takeover();
        subject.max_job_ms = subject.stated_or_any_job_ms();
        if setup.stated_job_ms().is_none()
            && let Some(overlap_ms) = subject.first_overlap_ms()
        {
            subject.max_job_ms = BRIEF_JOB_MS.min(overlap_ms / 2).max(1);
            subject.timelines = Timelines::default();
        }
        subject.fast_lease_left_ms = subject.observe_fast_network();
        let brief_ms = RECOVERY_MS.max(setup.stated_pause_ms().unwrap_or(0));
        if subject.timeout_ms(LEASE).is_none() && subject.horizon_ms > brief_ms {
            subject.brief = Some(Box::new(subject.copy(setup, brief_ms)));
        }
        subject
    }

    fn unobserved(entry: &RegisteredLock, setup: &'a Setup) -> Self {
        let servers = setup.base.servers.or_else(|| servers_for_equal_copies(entry, &setup.base));
        let base = Scenario { servers, ..setup.base.clone() };
        let lock = entry.build(&base);
        let mut slowed = base.clone();
        slow_down_writes(&mut slowed.network);
        let mut settings = entry.settings(&base).unwrap_or_default();
        settings.retain(|key, _| entry.description().has(key));

        let is_timeout = |key: &str| TIMEOUT_SETTINGS.contains(&key);
        let timeouts_ms = total_ms(&settings, is_timeout);
        // Any other time that the user has set, such as an election timeout, can delay recovery.
        let others_ms = total_ms(&entry.overrides(&base), |key| !is_timeout(key));
        let default_ms = millis(DEFAULT_LEASE);
        // A client may wait out one of its own timeouts, such as that for a dead server.
        let waits = settings.keys().map(|own| total_ms(&settings, |key| key == own));
        let longest_wait = waits.filter(|wait| *wait <= MAX_WAIT_MS).max().unwrap_or_default();
        let exchange_ms = exchange_ms(&base);
        let patience_ms = (timeouts_ms * 2 + (default_ms + others_ms) * 6 + exchange_ms * 20)
            .max(longest_wait * 4)
            .max(setup.stated_pause_ms().unwrap_or(0) * 8);
        let lease_ms = total_ms(&settings, |key| key == LEASE);
        let lease_ms = if lease_ms == 0 { default_ms } else { lease_ms };
        Self {
            setup,
            entry: entry.clone(),
            has_both_links: lock.host() == Host::Simulator
                && lock.product().is_none()
                && base.network.transport == Transport::Native,
            can_slow_writes: slowed.network != base.network && slowed.is_for(&*lock),
            promises: lock.promises(),
            lock,
            settings,
            servers,
            has_leader: false,
            server_events: Vec::new(),
            start_ms: millis(WARM_UP),
            horizon_ms: lease_ms,
            patience_ms,
            lease_ms,
            max_job_ms: SHORT_JOB_MS,
            exchange_ms,
            timelines: Timelines::default(),
            fast_lease_left_ms: None,
            brief: None,
        }
    }

    /// Returns a copy in another system or with another horizon, with all that was observed.
    fn copy<'b>(&self, setup: &'b Setup, horizon_ms: u64) -> Subject<'b> {
        Subject {
            has_leader: self.has_leader,
            server_events: self.server_events.clone(),
            start_ms: self.start_ms,
            horizon_ms,
            patience_ms: self.patience_ms,
            max_job_ms: self.max_job_ms,
            ..Subject::unobserved(&self.entry, setup)
        }
    }

    /// Returns it as a row tests it. The keep-alive of a lock without a lease takes hours, and its
    /// servers recover long before that.
    pub(super) fn in_row(&self, question: Question) -> &Self {
        use Question::*;
        let is_of_servers = matches!(
            question,
            ServerRestarts
                | ServerLost
                | ServerLosesDisk
                | ServersPartitioned
                | RegionLost
                | RegionPartitioned
        );
        self.brief.as_deref().filter(|_| is_of_servers).unwrap_or(self)
    }

    /// A client whose requests time out keeps its lease fresh with retries, but only until one reply
    /// arrives in time. Its regular interval shows on a fast network.
    fn observe_fast_network(&self) -> Option<u64> {
        let is_slow = hop(&self.setup.base) > FAST_HOP && self.lock.host().sees_servers();
        let mut setup = (is_slow && self.lock.semantics().renews).then(|| self.setup.clone())?;
        setup.base.network =
            Network { transport: setup.base.network.transport, ..Network::default() };
        self.copy(&setup, self.horizon_ms).calm(1, false, false)?.lease_left_ms
    }

    /// Learns whether it has a leader, when it is ready, and which events its servers report.
    fn observe_start(&mut self) {
        let shape = Shape::new(Action::Pause, &[Group::Leader], &[]);
        let marker = Step { shape, moment: Moment::on(Trigger::Granted), size: 1 };
        let sees_servers = self.lock.host().sees_servers();
        let job_ms = self.start_ms.min(self.lease_ms / 2);
        let wait_ms =
            if sees_servers { self.patience_ms } else { self.start_ms + self.exchange_ms * 40 };
        let mut calm = self.case(Question::NoFault, job_ms, wait_ms + job_ms);
        calm.load.idle_ms = if sees_servers { 1 } else { self.start_ms };
        // This fault is injected only if some server reports that it leads.
        let marked = Case { steps: vec![marker], ..calm.clone() };
        let can_lead = self.lock.servers() > 1 && marked.unnamed(self.setup).is_for(&*self.lock);
        let trial = Trial::run(self, if can_lead { marked } else { calm }, 1, Until::JobEnds);
        self.has_leader = can_lead && trial.onset_ms().is_some();
        if sees_servers {
            let events = BTreeSet::from_iter(trial.events().iter().map(|event| event.trigger));
            self.server_events =
                events.into_iter().filter(|it| it.is_reported_by_servers()).collect();
            // With another seed, the election can take longer.
            self.start_ms = trial.job().granted.unwrap_or(0) * 2 + self.exchange_ms * 8;
        }
    }

    /// Derives the horizon from the time in which the lock passes on from a holder without power.
    fn observe_takeover(&mut self) {
        let shape = Shape::new(Action::Vanish, &[Group::Holder], &[]);
        let step = Step { shape, moment: Moment::on(Trigger::Granted), size: 0 };
        let is_slow = self.lock.host().is_slow();
        let watch_ms = if is_slow { self.lease_ms * 7 / 2 } else { self.patience_ms };
        let mut case =
            self.case(Question::HolderCrashes, SHORT_JOB_MS, self.start_ms * 2 + watch_ms);
        (case.steps, case.load.rival_idle_ms) = (vec![step], self.start_ms * 2);
        let (job, default_ms) =
            (Trial::run(self, case, 1, Until::ServedAfter(0)).job(), self.lease_ms * 6);
        let takeover = job.succeeded.zip(job.granted).map(|(end, start)| end - start);
        let longest = takeover.map_or(default_ms, |time| time.max(self.lease_ms) * 11 / 10 + 2_000);
        let longest = longest + self.exchange_ms * 10;
        self.horizon_ms = longest.max(self.setup.stated_pause_ms().unwrap_or(0));
        self.patience_ms = self.patience_ms.max(self.horizon_ms * 3);
    }

    /// The time by which other delays of the network can shorten a limit: two round trips.
    pub(super) fn margin_ms(&self) -> u64 {
        millis(hop(&self.setup.base) * 4)
    }

    /// The longest job without a fault.
    pub(super) fn stated_or_any_job_ms(&self) -> u64 {
        self.setup.stated_job_ms().unwrap_or(LONG_JOB_MS.max(self.horizon_ms * 3)).max(1)
    }

    /// Returns true if a job may end before the lock has reacted to a fault.
    pub(super) fn has_short_jobs(&self) -> bool {
        self.max_job_ms < self.horizon_ms
    }

    /// Returns a case without faults or rivals, in which the holder has one job.
    pub(super) fn case(&self, question: Question, job_ms: u64, until_ms: u64) -> Case {
        let semantics = self.lock.semantics();
        let has_crowd = semantics.waiters_end_leases && semantics.renews;
        let load = Load {
            jobs: 1,
            continues: false,
            idle_ms: self.start_ms,
            job_ms,
            rivals: if has_crowd { CROWD } else { 1 },
            rival_idle_ms: NEVER_MS,
            jitter_ms: if has_crowd { (self.lease_ms / 5).min(self.max_job_ms / 2) } else { 0 },
            rival_job_ms: 1,
            late_ms: Some(NEVER_MS),
        };
        Case {
            question,
            load,
            steps: Vec::new(),
            watch_ms: self.horizon_ms * 2,
            servers: self.servers,
            has_slow_writes: self.can_slow_writes,
            is_on_connections: false,
            has_own_timeouts: self.setup.has_own_timeouts,
            until_ms: Some(until_ms),
            is_fenced: false,
        }
    }

    /// The system in which it is tested.
    pub fn setup(&self) -> &Setup {
        self.setup
    }

    /// The lock with its settings.
    pub fn lock(&self) -> &dyn AnyLock {
        &*self.lock
    }

    /// The longest job during a fault, if the lock needs it to be shorter than any other lock's.
    pub fn shortened_job_ms(&self) -> Option<u64> {
        Some(self.max_job_ms).filter(|job| *job < self.stated_or_any_job_ms())
    }

    /// The longest job during a fault.
    pub fn max_job_ms(&self) -> u64 {
        self.max_job_ms
    }

    /// Returns the value of a setting that is a duration, unless the lock lacks it or it is zero.
    pub fn timeout_ms(&self, key: &str) -> Option<u64> {
        Some(total_ms(&self.settings, |own| own == key)).filter(|time| *time > 0)
    }

    /// Returns the promise of a guarantee that covers a scenario, if there is one.
    pub(super) fn promise(&self, guarantee: Guarantee, scenario: &Scenario) -> Option<&Promise> {
        let mut promises = self.promises.iter().filter(|it| it.guarantee == guarantee);
        promises.find(|it| promise::inside(it, scenario).is_ok())
    }

    pub(super) fn promises(&self, guarantee: Guarantee, scenario: &Scenario) -> bool {
        self.promise(guarantee, scenario).is_some()
    }

    /// Returns the requests that are unanswered at the heal of a run, each with its client.
    pub fn pending_requests(&self, run: &RunId) -> BTreeMap<NodeId, Time> {
        let case = Case::named(&run.scenario);
        let trial = case.map(|case| Trial::run(self, case, run.seed, Until::Healed));
        trial.map(|trial| trial.pending_requests()).unwrap_or_default()
    }

    /// The smallest number of rivals with which the lock has a cluster that it supports.
    pub(super) fn min_rivals(&self) -> u64 {
        if self.lock.servers() == 0 { MIN_PEERS as u64 - 1 } else { 1 }
    }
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
