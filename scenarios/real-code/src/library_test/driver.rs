//! Runs one case on a testbed and records its history.
//!
//! When all sessions have finished and all faults have healed, an auditor acquires the lock. It is
//! a client that took no part in the run, so it finds any lock that was left behind.

mod calls;
mod faults;

pub(super) use calls::request;

use super::case::{Case, LEASE, LOCKS, Phase, Session, Ticks};
use super::history::{CallKind, Entry, History, MessageKind, Outcome, Record, shape};
use super::network::CaseNetwork;
use super::profile::Profile;
use crate::RealError;
use crate::virtual_time::testbed::{Message, Output, Testbed};
use faults::Timer;
use locklab_protocols::time::Time;
use std::collections::VecDeque;
use std::io;
use std::time::Duration;

/// How long patient sessions and auditors wait. Both exceed the checker's bounds.
const PATIENT_WAIT: Ticks = 12 * LEASE;
const AUDIT_WAIT: Ticks = 8 * LEASE;

/// An auditor's idle connection may have broken, so it retries after an error.
const AUDIT_ATTEMPTS: usize = 3;

/// While a trap is set, the world runs in slices of this length. A caught message is held for one
/// slice, so that its fault is injected while it is in flight.
const SLICE: Ticks = 2;

const MAX_LOG_ENTRIES: usize = 50_000;
const MAX_OUTPUTS: usize = 1_000_000;

struct Driver<'a> {
    testbed: Testbed,
    network: CaseNetwork,
    profile: &'a Profile,
    case: &'a Case,
    /// The world's time at the start of the run.
    origin: Time,
    /// The sessions, in the order of `history.records`.
    actors: Vec<Actor>,
    clients: Vec<Client>,
    timers: Vec<(Time, Timer)>,
    history: History,
    last_id: u64,
    audits: usize,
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

/// Runs a case. The testbed's adapters must be ready.
pub(super) fn run(testbed: Testbed, profile: &Profile, case: &Case) -> Result<History, RealError> {
    let mut driver = Driver {
        network: CaseNetwork::new(testbed.servers(), case.jitter.then_some(case.seed)),
        origin: testbed.world.now(),
        testbed,
        profile,
        case,
        actors: Vec::new(),
        clients: vec![Client::Running; profile.clients()],
        timers: Vec::new(),
        history: History { lease: case.lease(), patience: case.patience, ..History::default() },
        // Lower ids were used for warming up.
        last_id: 100,
        audits: 0,
    };
    for session in &case.sessions {
        driver.add_session(session.clone(), false);
    }
    driver.run()?;
    let (end, hash) = (driver.now(), driver.testbed.world.trace_hash());
    Ok(History { end, hash, ..driver.history })
}

impl Driver<'_> {
    fn now(&self) -> Time {
        Time::ZERO + self.testbed.world.now().since(self.origin)
    }

    fn after(&self, ticks: Ticks) -> Time {
        self.now() + self.history.ticks(ticks)
    }

    fn log(&mut self, entry: Entry) {
        let is_essential = matches!(entry, Entry::Call(..) | Entry::Fault(..));
        if is_essential || self.history.log.len() < MAX_LOG_ENTRIES {
            self.history.log.push((self.now(), entry));
        }
    }

    fn add_session(&mut self, session: Session, is_audit: bool) {
        let Session { client, holder, mode, .. } = session;
        let has_threads = self.case.sessions.iter().any(|it| it.client == client && it.holder > 0);
        let thread = if has_threads { format!(".{}", holder + 1) } else { String::new() };
        let patient = if is_audit { AUDIT_WAIT } else { PATIENT_WAIT } * self.case.patience;
        self.history.records.push(Record {
            name: format!("c{}{thread}", client + 1),
            client,
            mode,
            wait: self.history.ticks(session.wait.unwrap_or(patient)),
            is_audit,
            ..Record::default()
        });
        let script = [(self.after(session.start), CallKind::Acquire)].into();
        self.actors.push(Actor { session, phase: None, script, pending: None });
    }

    fn run(&mut self) -> Result<(), RealError> {
        let mut outputs = 0;
        loop {
            self.fire_timers()?;
            for actor in 0..self.actors.len() {
                self.advance(actor)?;
            }
            let Some(deadline) = self.next_deadline() else {
                if self.start_audit() {
                    continue;
                }
                return Ok(());
            };
            outputs += self.wait(deadline)?;
            if outputs > MAX_OUTPUTS {
                let why = format!("the programs wrote more than {MAX_OUTPUTS} messages and lines");
                return Err(RealError::Io("continue the run", io::Error::other(why)));
            }
        }
    }

    /// Runs the programs until the driver may have something to do. Returns the number of outputs.
    fn wait(&mut self, deadline: Time) -> Result<usize, RealError> {
        let mut count = 0;
        loop {
            let limit = match self.network.traps.is_empty() {
                true => deadline,
                false => deadline.min(self.after(SLICE)),
            };
            let limit = self.origin + limit.since(Time::ZERO);
            let outputs = self.testbed.step(limit, &mut self.network)?;
            let is_traffic = |it: &Output| matches!(it, Output::Message(_) | Output::Log(..));
            let is_quiet = outputs.iter().all(is_traffic) && self.network.sprung.is_empty();
            count += outputs.len();
            // The outputs were written before any of these faults.
            outputs.into_iter().try_for_each(|output| self.handle(output))?;
            for trap in std::mem::take(&mut self.network.sprung) {
                self.inject(trap.fault);
            }
            if !is_quiet || self.now() >= deadline || count > MAX_OUTPUTS {
                return Ok(count);
            }
        }
    }

    fn handle(&mut self, output: Output) -> Result<(), RealError> {
        match output {
            Output::Line(client, line) => return self.receive(client, line),
            Output::Log(client, line) => self.log(Entry::Stderr(client, line)),
            Output::Message(message) => self.observe(message),
            Output::Exited(client, status) => {
                let error = self.testbed.adapter_error(client, &format!("it exited: {status}"));
                self.history.exits.push(error.to_string());
                self.exited(client, &status);
            }
            Output::ServerReady(server) => self.server_ready(server),
        }
        Ok(())
    }

    fn observe(&mut self, message: Message) {
        let (shape, is_request, mut is_idle) = (shape(&message), message.is_request, true);
        let sessions = self.actors.iter().zip(&mut self.history.records);
        for (actor, record) in sessions.filter(|(_, record)| record.client == message.client) {
            if let Some(phase) = actor.phase {
                record.messages.push(MessageKind { phase, is_request, shape });
                is_idle = false;
            }
        }
        let lock = LOCKS[0].as_bytes();
        if is_idle && is_request && message.bytes.windows(lock.len()).any(|it| it == lock) {
            self.history.idle_requests.insert(message.client, self.now());
        }
        self.log(Entry::Message(message));
    }

    /// True if another session occupies this session's thread, or is ahead of it there.
    fn is_queued(&self, index: usize) -> bool {
        let own = &self.actors[index].session;
        let earlier = self.actors[..index].iter();
        let mut earlier =
            earlier.filter(|it| (it.session.client, it.session.holder) == (own.client, own.holder));
        earlier.any(|it| it.pending.is_some() || !it.script.is_empty())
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
        let timers = self.timers.iter().map(|(at, _)| *at);
        self.actors.iter().enumerate().filter_map(of_actor).chain(starts).chain(timers).min()
    }

    /// Starts the auditors, or restarts them after an error. Returns false if the run is over.
    fn start_audit(&mut self) -> bool {
        let permits = self.profile.permits();
        let failed_early = |record: &Record| {
            record.acquire().is_some_and(|call| {
                call.outcome == Outcome::Refused { definite: false }
                    && call.answered < Some(call.asked + record.wait / 2)
            })
        };
        let failed = self.history.records.iter().rev().take(permits).any(failed_early);
        if self.audits > 0 && !(failed && self.audits < AUDIT_ATTEMPTS) {
            return false;
        }
        let start = if self.audits == 0 { 10 } else { LEASE };
        self.audits += 1;
        // The auditors of a semaphore must overlap for long enough to notice one missing permit.
        let hold = if permits > 1 { 700 } else { 10 };
        for client in self.profile.contenders()..self.profile.clients() {
            self.add_session(Session::new(client, start, hold), true);
        }
        true
    }
}

fn seconds(duration: Duration) -> String {
    format!("{} s", duration.as_millis() as f64 / 1000.0)
}
