//! Runs one case in an environment and records its history.

mod calls;
mod control;
mod epilogue;
mod faults;
mod rechecks;
mod start;

pub(super) use epilogue::RECOVERY_PAUSES;
pub(super) use start::{Setup, exchange, initialise, use_lock, warm_up};

use super::case::{Case, LEASE, Phase, Session, Start, Ticks};
use super::checker::check;
use super::experiments::Remedy;
use super::history::{CallKind, Entry, History, Message, MessageKind, Record, Role};
use super::profile::Profile;
use crate::campaign::fault::seconds;
use crate::campaign::injector::Injector;
use crate::campaign::workload::{Case as _, MAX_ENTRIES, too_costly};
use crate::virtual_time::scripted::ScriptedEnvironment;
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::environment::{AdapterFailure, AdapterOutput, Notice, OPERATOR_FAULT};
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use locklab_sim::trace::STDERR_PREFIX;
use locklab_test_report::Rule;
use std::collections::{BTreeSet, VecDeque};
use std::sync::atomic::Ordering;

/// How long patient sessions and auditors wait at least. Both exceed the checker's bounds.
const PATIENT_WAIT: Ticks = 12 * LEASE;
const AUDIT_WAIT: Ticks = 8 * LEASE;

/// A run with this many messages is costly, and ends as soon as it has shown a bug.
const COSTLY_ENTRIES: usize = 4000;

struct Driver<'a> {
    environment: &'a mut dyn ScriptedEnvironment,
    setup: &'a Setup<'a>,
    profile: &'a Profile,
    case: &'a Case,
    /// The sessions, in the order of `history.records`.
    actors: Vec<Actor>,
    /// The sessions before this one have all ended.
    first_live: usize,
    clients: Vec<Client>,
    /// The number of times that each client has been started.
    lives: Vec<u32>,
    /// The faults that strike after a time, each as the position of its session and its own.
    timers: Vec<(Time, (usize, usize))>,
    /// Its faults are in the order of `history.disturbances`.
    injector: Injector,
    /// The length of the log at which the run is next checked for a reason to end it.
    next_checkpoint: usize,
    leader: Option<ServerId>,
    /// The faults that an election has triggered.
    elected: BTreeSet<(usize, usize)>,
    /// The clients whose requests a control run has begun to drop.
    silenced: BTreeSet<usize>,
    history: History,
    last_id: u64,
}

/// A session in progress.
struct Actor {
    session: Session,
    /// `None` before its acquire and after its end.
    phase: Option<Phase>,
    /// Its remaining calls, each with the earliest time.
    script: VecDeque<(Time, CallKind)>,
    /// The id of its pending call, and the time after which the run no longer waits for it.
    pending: Option<(u64, Time)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Client {
    Running,
    Paused,
    Down,
    /// It has been sent `init`, and is given up at this time.
    Starting(Time),
}

impl Actor {
    fn has_ended(&self) -> bool {
        self.pending.is_none() && self.script.is_empty()
    }
}

/// Runs a case. Unless it starts cold, the clients that it uses must be warmed up.
pub(super) fn run(
    environment: &mut dyn ScriptedEnvironment,
    setup: &Setup<'_>,
    profile: &Profile,
    case: &Case,
) -> Result<History, RealError> {
    environment.await_leader()?;
    environment.start_run();
    let rewrites = environment.rewrites();
    if case.control.shows_servers {
        environment.show_servers();
    }
    let (client, life) =
        if case.start == Start::Cold { (Client::Down, 0) } else { (Client::Running, 1) };
    let names = (0..profile.servers + profile.clients()).map(|slot| profile.node_name(slot));
    let mut driver = Driver {
        injector: Injector::new(names.collect(), profile.servers, case.tick(), case.seed),
        next_checkpoint: COSTLY_ENTRIES,
        leader: environment.leaders().first().copied(),
        environment,
        setup,
        profile,
        case,
        actors: Vec::new(),
        first_live: 0,
        clients: vec![client; profile.clients()],
        lives: vec![life; profile.clients()],
        timers: Vec::new(),
        elected: BTreeSet::new(),
        silenced: BTreeSet::new(),
        history: History {
            lease: case.lease(),
            patience: case.patience,
            is_semaphore: profile.permits() > 1,
            backoff: case.backoff,
            repeats_releases: case.control.remedy == Some(Remedy::RepeatRelease),
            start_delay: profile.start_delay,
            failover: profile.failover.unwrap_or_default(),
            keeps_time: profile.keeps_time,
            has_own_servers: profile.has_own_servers,
            ..History::default()
        },
        // Lower ids were used for warming up.
        last_id: 100,
    };
    driver.history.leaders.extend(driver.leader.map(|leader| (Time::ZERO, leader)));
    if case.start == Start::Cold {
        driver.history.opened = Time::ZERO + driver.history.recovery() + profile.start_delay;
    }
    for session in &case.sessions {
        driver.add_session(session.clone(), Role::Scripted, driver.after(session.start));
    }
    let ended = driver.finish_sessions().and_then(|()| driver.run_epilogue());
    if !driver.history.is_cut_short {
        ended?;
    }
    if let Some(failed) = case.control.retries {
        // The attempts before an error still count.
        let _ended_early = driver.retry(failed);
    }
    driver.history.effective_faults += driver.effective_faults();
    driver.history.rejectable = driver.environment.rejectable_requests();
    driver.history.abandoned = driver.abandoned_connections();
    let Driver { environment, mut history, .. } = driver;
    history.rewrites = environment.rewrites() - rewrites;
    history.servers.disks = environment.take_disk_events();
    let (end, hash, steps) = (environment.now(), environment.trace_hash(), environment.steps());
    Ok(History { end, hash, steps, traffic: environment.take_traffic(), ..history })
}

impl Driver<'_> {
    fn now(&self) -> Time {
        self.environment.now()
    }

    fn after(&self, ticks: Ticks) -> Time {
        self.now() + self.history.ticks(ticks)
    }

    fn slot(&self, client: usize) -> usize {
        self.profile.servers + client
    }

    fn abandoned_connections(&self) -> Vec<(usize, Time)> {
        let mut abandoned = Vec::new();
        for client in 0..self.profile.clients() {
            for server in 0..self.profile.servers {
                let times = self.environment.abandoned_connections(self.slot(client), server);
                abandoned.extend(times.into_iter().map(|(_, at)| (client, at)));
            }
        }
        abandoned
    }

    fn log(&mut self, entry: Entry) {
        self.history.log.push((self.now(), entry));
    }

    /// The wait of a session that must outlast the holds and faults of the others.
    fn patient_wait(&self) -> Ticks {
        let longest = self.case.sessions.iter().map(|session| {
            let faults = session.faults.iter().map(|fault| fault.action.duration());
            faults.fold(session.hold, Ticks::max)
        });
        PATIENT_WAIT.max(longest.max().unwrap_or(0) + AUDIT_WAIT)
    }

    fn add_session(&mut self, session: Session, role: Role, start: Time) {
        let Session { client, holder, mode, .. } = session;
        let has_threads = self.case.sessions.iter().any(|it| it.client == client && it.holder > 0);
        let thread = if has_threads { format!(".{}", holder + 1) } else { String::new() };
        let patient = || if role == Role::Scripted { self.patient_wait() } else { AUDIT_WAIT };
        let wait = session.wait.unwrap_or_else(|| patient() * self.case.patience);
        self.history.records.push(Record {
            name: format!("c{}{thread}", client + 1),
            client,
            lock: session.lock().to_owned(),
            also: session.also.clone(),
            mode,
            wait: self.history.ticks(wait),
            role,
            ..Record::default()
        });
        let script = [(start, CallKind::Acquire)].into();
        self.actors.push(Actor { session, phase: None, script, pending: None });
    }

    /// Runs until all sessions have ended or are overdue, and all faults have healed.
    fn finish_sessions(&mut self) -> Result<(), RealError> {
        loop {
            self.fire_timers()?;
            while self.actors.get(self.first_live).is_some_and(Actor::has_ended) {
                self.first_live += 1;
            }
            for actor in self.first_live..self.actors.len() {
                self.advance(actor)?;
            }
            let Some(deadline) = self.next_deadline() else { return Ok(()) };
            self.wait(deadline)?;
        }
    }

    /// Runs the programs until the driver may have something to do.
    fn wait(&mut self, deadline: Time) -> Result<(), RealError> {
        if locklab_sim::runs_are_stopped() || self.setup.stop.load(Ordering::Relaxed) {
            return Err(RealError::Stopped);
        }
        let deadline = self.control_until(deadline)?;
        let (mut notices, mut caught) = (Vec::new(), Vec::new());
        self.environment.wait(deadline, &mut notices)?;
        for notice in notices {
            match notice {
                Notice::Trace(entry) => self.observe(entry),
                Notice::ServerReady(server) => self.server_ready(server),
                Notice::Caught(fault) => caught.push(fault),
                Notice::Hits { fault: OPERATOR_FAULT, count: 0 } => self.command_failed()?,
                Notice::Hits { fault, count } => self.injector.record_hits(fault, count),
            }
        }
        for client in 0..self.clients.len() {
            if matches!(self.clients[client], Client::Running | Client::Starting(_)) {
                self.read_adapter(client)?;
            }
        }
        // The adapters wrote their lines before any of these faults.
        caught.into_iter().for_each(|(index, number)| self.inject(index, number));
        self.watch_leader();
        self.limit_cost()
    }

    /// Fails if a costly run has shown a bug, or has reached its limit.
    fn limit_cost(&mut self) -> Result<(), RealError> {
        let (entries, now) = (self.history.log.len(), self.now());
        if entries < self.next_checkpoint {
            return Ok(());
        }
        (self.next_checkpoint, self.history.end) = (MAX_ENTRIES.min(entries * 3 / 2), now);
        // A call that is still pending may yet explain a recent violation.
        self.history.is_cut_short = check(&self.history, self.profile).bug().is_some_and(|bug| {
            bug.cause == Some(Rule::TrafficBounded) || bug.evident_at + self.history.lease < now
        });
        match self.history.is_cut_short || entries >= MAX_ENTRIES {
            true => Err(too_costly()),
            false => Ok(()),
        }
    }

    fn read_adapter(&mut self, client: usize) -> Result<(), RealError> {
        let AdapterOutput { lines, failure } = self.environment.receive(client);
        lines.into_iter().try_for_each(|line| self.receive(client, line))?;
        match failure {
            Some(AdapterFailure::ViolatedProtocol(how)) => return Err(self.error(client, &how)),
            Some(AdapterFailure::Exited(how)) if self.clients[client] != Client::Down => {
                self.exited(client, &how);
            }
            _ => {}
        }
        Ok(())
    }

    fn error(&self, client: usize, what: &str) -> RealError {
        self.setup.error(self.environment, client, what)
    }

    fn observe(&mut self, TraceEntry { at, what }: TraceEntry) {
        let entry = match what {
            TraceEvent::Fired { node: NodeId::Client(client), timer } => {
                Entry::Stderr(client.index(), timer.trim_start_matches(STDERR_PREFIX).to_owned())
            }
            TraceEvent::Fired { node: NodeId::Server(server), timer } => {
                let line = timer.trim_start_matches(STDERR_PREFIX).to_owned();
                return self.history.servers.lines.push((at, server.index(), line));
            }
            TraceEvent::Delivered { from, to, message, sent } => {
                let text = message.trim_matches('`').to_owned();
                let (client, server, is_request) = match (from, to) {
                    (NodeId::Client(client), NodeId::Server(server)) => (client, server, true),
                    (NodeId::Server(server), NodeId::Client(client)) => (client, server, false),
                    (NodeId::Server(from), NodeId::Server(to)) => {
                        let ends = [from.index(), to.index()];
                        return self.history.servers.messages.push((at, ends, text));
                    }
                    _ => return,
                };
                let (client, server) = (client.index(), server.index());
                let message = Message { client, server, is_request, sent, text };
                self.count(&message);
                Entry::Message(message)
            }
            _ => return,
        };
        self.history.log.push((at, entry));
    }

    /// Adds a message to the sessions of its client that are in progress.
    fn count(&mut self, message: &Message) {
        let (shape, is_request) = (message.shape(), message.is_request);
        let sessions = self.actors.iter().zip(&mut self.history.records).skip(self.first_live);
        for (actor, record) in sessions.filter(|(_, record)| record.client == message.client) {
            record.messages.extend(actor.phase.map(|phase| MessageKind {
                phase,
                is_request,
                shape,
            }));
            record.logged_at.extend(actor.phase.map(|_| self.history.log.len()));
        }
    }

    /// True if another session occupies this session's thread, or is ahead of it there.
    fn is_queued(&self, index: usize) -> bool {
        let (own, records) = (&self.actors[index], &self.history.records);
        let thread = |actor: &Actor| (actor.session.client, actor.session.holder);
        let live = self.actors.iter().enumerate().skip(self.first_live);
        live.filter(|(_, other)| thread(other) == thread(own)).any(|(place, other)| {
            let encloses = own.session.inside
                && other.phase == Some(Phase::Hold)
                && !records[place].shares_lock_with(&records[index]);
            other.pending.is_some()
                || own.phase.is_none() && place < index && !other.has_ended() && !encloses
        })
    }

    /// The next time at which something is due, or `None` if nothing is left to wait for.
    fn next_deadline(&self) -> Option<Time> {
        let now = self.now();
        let of_actor = |(index, actor): (usize, &Actor)| match (
            actor.pending,
            self.clients[actor.session.client],
        ) {
            (Some((_, overdue)), _) => Some(overdue).filter(|at| *at > now),
            (None, Client::Paused | Client::Starting(_)) => None,
            (None, _) if self.is_queued(index) => None,
            (None, _) => actor.script.front().map(|(at, _)| *at),
        };
        let starts = self.clients.iter().filter_map(|client| match client {
            Client::Starting(limit) => Some(*limit),
            _ => None,
        });
        let timers = self.timers.iter().map(|(at, _)| *at).chain(self.injector.next_timer());
        let actors = self.actors.iter().enumerate().skip(self.first_live);
        actors.filter_map(of_actor).chain(starts).chain(timers).min()
    }
}
