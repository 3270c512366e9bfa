//! The record of one run: calls and their outcomes, faults, and the traffic on the wire.

mod experiments;
mod faults;

pub(super) use experiments::{Aftermath, Suspect};

use super::case::{Action, LEASE, Phase, Ticks};
use crate::virtual_time::rejections::RequestKey;
use crate::virtual_time::scripted::DiskEvent;
use locklab_contract::id::ServerId;
use locklab_contract::stable_hash::StableHasher;
use locklab_contract::time::Time;
use locklab_driver::environment::Transmission;
use locklab_driver::line_protocol::ReleaseOutcome;
use locklab_driver::line_protocol::v2::Mode;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

/// What happened in a run. Times count from its start.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    pub(super) lease: Duration,
    pub(super) patience: u32,
    pub(super) is_semaphore: bool,
    /// One record for each session of the case, followed by those of the epilogue.
    pub(super) records: Vec<Record>,
    pub(super) disturbances: Vec<Disturbance>,
    pub(super) log: Vec<(Time, Entry)>,
    /// Every write between a client and a server, including those that never arrived.
    pub(super) traffic: Vec<Transmission>,
    /// The requests that their servers could have rejected.
    pub(super) rejectable: BTreeSet<RequestKey>,
    /// The clients whose TCP gave up on a connection that a server still had open, and when.
    pub(super) abandoned: Vec<(usize, Time)>,
    /// The adapters that exited by themselves.
    pub(super) exits: Vec<Failure>,
    /// The adapters that failed to answer `init` with `ready`.
    pub(super) failed_starts: Vec<Failure>,
    /// When another server became the leader.
    pub(super) elections: Vec<Time>,
    /// The leader at the start, and each later one.
    pub(super) leaders: Vec<(Time, ServerId)>,
    /// How long the servers are known to need for that.
    pub(super) failover: Duration,
    /// How long the lock may refuse grants after a server starts, besides the usual recovery.
    pub(super) start_delay: Duration,
    /// True if they promise not to depend on their wall clocks.
    pub(super) keeps_time: bool,
    /// True if they are the user's own.
    pub(super) has_own_servers: bool,
    /// The number of files that they have replaced, removed or shortened.
    pub(super) rewrites: u64,
    /// What they did among themselves, if the run was asked for it.
    pub(super) servers: ServerSide,
    /// When servers that started with the run must grant locks.
    pub(super) opened: Time,
    /// Whether TCP kept its backoff after a partition.
    pub(super) backoff: bool,
    /// The number of the case's faults that had an effect.
    pub(super) effective_faults: usize,
    /// True if even a new attempt was refused the lock at the end.
    pub(super) stays_taken: bool,
    /// True if the run was ended at a bug, to save its cost.
    pub(super) is_cut_short: bool,
    /// The suspects that an experiment has cleared.
    pub(super) acquitted: Vec<Suspect>,
    /// True if the sessions have repeated each release that failed.
    pub(super) repeats_releases: bool,
    pub(super) aftermath: Option<Aftermath>,
    pub(super) end: Time,
    pub(super) hash: u64,
    /// A deterministic measure of the work that the run cost.
    pub(super) steps: u64,
}

/// What no client sees of a run.
#[derive(Clone, Debug, Default)]
pub(super) struct ServerSide {
    /// Each line of a log, with its server.
    pub(super) lines: Vec<(Time, usize, String)>,
    /// Each message between servers when it arrives, with its sender and its receiver.
    pub(super) messages: Vec<(Time, [usize; 2], String)>,
    pub(super) disks: Vec<DiskEvent>,
}

/// The failure of an adapter process.
#[derive(Clone, Debug)]
pub(super) struct Failure {
    pub(super) client: usize,
    pub(super) at: Time,
    /// What happened, followed by the last lines of its standard error.
    pub(super) text: String,
}

/// Why a session is run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Role {
    /// It is a part of the case.
    #[default]
    Scripted,
    /// A client that took no part in the case looks for a lock that was left behind.
    Audit,
    /// A client that was disturbed shows that it works again.
    Recovery,
}

/// What happened in one session.
#[derive(Clone, Debug, Default)]
pub(super) struct Record {
    /// The client and thread, such as `c1` or `c1.2`.
    pub(super) name: String,
    pub(super) client: usize,
    pub(super) lock: String,
    /// The other locks that it acquires in the same call.
    pub(super) also: Vec<String>,
    pub(super) mode: Mode,
    pub(super) wait: Duration,
    pub(super) role: Role,
    /// The first call, if there is one, is the acquire.
    pub(super) calls: Vec<Call>,
    /// When the adapter sent `lost`.
    pub(super) notified: Option<Time>,
    /// When it first sent `suspect`.
    pub(super) doubted: Option<Time>,
    /// When it first sent `lost` after the release had begun.
    pub(super) notified_after_release: Option<Time>,
    /// True if the release began while a background message of the client was in flight.
    pub(super) release_raced: bool,
    pub(super) crashed: Option<Time>,
    /// The client's messages during the session.
    pub(super) messages: Vec<MessageKind>,
    /// The position of each of them in the history's log.
    pub(super) logged_at: Vec<usize>,
}

#[derive(Clone, Debug)]
pub(super) struct Call {
    pub(super) kind: CallKind,
    pub(super) asked: Time,
    pub(super) answered: Option<Time>,
    pub(super) outcome: Outcome,
    pub(super) error: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum CallKind {
    Acquire,
    Check,
    Extend,
    Release,
    NestedAcquire,
    NestedCheck,
    NestedRelease,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    Pending,
    Granted { token: Option<u64>, valid: Option<Duration> },
    Refused { definite: bool },
    Held,
    Lost,
    Unknown,
    Released(ReleaseOutcome),
    Cancelled,
}

/// A fault that was injected.
#[derive(Clone, Copy, Debug)]
pub(super) struct Disturbance {
    pub(super) origin: Origin,
    pub(super) victim: Victim,
    pub(super) action: Action,
    /// The phase of the session that triggered it.
    pub(super) phase: Phase,
    pub(super) from: Time,
    pub(super) to: Time,
    /// True if it was triggered by a message.
    pub(super) hit_message: bool,
    /// True if the client had a call pending.
    pub(super) during_call: bool,
}

/// Why a disturbance happened.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Origin {
    /// It is a fault of the case: the position of the session, and its position there.
    Case(usize, usize),
    /// An adapter exited by itself.
    Exit,
    /// The epilogue undid the lasting effect of a fault.
    Repair,
}

/// The node that a fault was injected into.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Victim {
    Client(usize),
    Server { index: usize, was_leader: bool },
}

/// What repetitions of a message have in common.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct MessageKind {
    pub(super) phase: Phase,
    pub(super) is_request: bool,
    pub(super) shape: u64,
}

#[derive(Clone, Debug)]
pub(super) enum Entry {
    /// A call or its outcome, with the name of the session.
    Call(String, String),
    /// A fault or its end, with the name of the node.
    Fault(String, String),
    Stderr(usize, String),
    Message(Message),
}

/// One write that was delivered between a client and a server.
#[derive(Clone, Debug)]
pub(super) struct Message {
    pub(super) client: usize,
    pub(super) server: usize,
    pub(super) is_request: bool,
    pub(super) sent: Time,
    pub(super) text: String,
}

/// A hash of a message that owner ids, timestamps and sequence numbers do not change.
pub(super) fn shape(text: &str, is_request: bool) -> u64 {
    // A script is named by its hash, which follows the command.
    let is_id = |(place, word): &(usize, &str)| {
        let is_script = is_request && *place == 1 && word.len() == 40;
        word.len() > 2 && word.contains(|it: char| it.is_ascii_digit()) && !is_script
    };
    let words = text.split(' ').enumerate().filter(|it| !is_id(it));
    StableHasher::hash_of(&words.map(|(_, word)| word).take(6).collect::<Vec<_>>())
}

impl Message {
    pub(super) fn shape(&self) -> u64 {
        shape(&self.text, self.is_request)
    }

    /// True if it contains this lock's name as a word.
    pub(super) fn names(&self, lock: &str) -> bool {
        self.text.split(|it: char| !it.is_ascii_alphanumeric()).any(|word| word == lock)
    }
}

/// What errors of one kind have in common: their first words, without numbers and names.
pub(super) fn error_shape(error: &str) -> u64 {
    let words = error.split([' ', ':']).filter(|word| word.chars().all(char::is_alphabetic));
    StableHasher::hash_of(&words.take(6).collect::<Vec<_>>())
}

impl History {
    pub(super) fn ticks(&self, ticks: Ticks) -> Duration {
        self.lease * ticks / LEASE
    }

    /// The last tick that has begun by this time.
    pub(super) fn in_ticks(&self, at: Time) -> Ticks {
        (at.since(Time::ZERO) * LEASE).div_duration_f64(self.lease) as Ticks
    }

    pub(super) fn messages(&self) -> impl Iterator<Item = (Time, &Message)> {
        self.log.iter().filter_map(|(at, entry)| match entry {
            Entry::Message(message) => Some((*at, message)),
            _ => None,
        })
    }

    /// A server's replies to the requests that a client sent in a period.
    pub(super) fn replies(&self, link: (usize, usize), period: RangeInclusive<Time>) -> Vec<&str> {
        let messages = self.messages().map(|(_, message)| message);
        let (requests, replies): (Vec<_>, Vec<_>) = messages
            .filter(|it| (it.client, it.server) == link && it.sent >= *period.start())
            .partition(|it| it.is_request);
        let count = requests.iter().filter(|it| it.sent < *period.end()).count();
        replies.into_iter().take(count).map(|reply| &*reply.text).collect()
    }

    /// A client's requests that arrived in a period. A rejected one did nothing, like one that was lost.
    pub(super) fn requests(
        &self,
        client: usize,
        from: Time,
        to: Time,
    ) -> impl Iterator<Item = (Time, &Message)> {
        self.messages().filter(move |(at, it)| {
            it.client == client
                && it.is_request
                && (from..=to).contains(at)
                && !self.was_rejected(it)
        })
    }
}

impl Record {
    pub(super) fn acquire(&self) -> Option<&Call> {
        self.calls.first()
    }

    pub(super) fn granted(&self) -> Option<Time> {
        self.acquire().filter(|call| call.is_granted())?.answered
    }

    pub(super) fn calls_of(&self, kind: CallKind) -> impl DoubleEndedIterator<Item = &Call> {
        self.calls.iter().filter(move |call| call.kind == kind)
    }

    /// The successful reentrant acquire of a lock that had been reported lost.
    pub(super) fn reacquire(&self) -> Option<&Call> {
        self.calls_of(CallKind::NestedCheck).next()?;
        self.calls_of(CallKind::NestedAcquire).next()
    }

    pub(super) fn locks(&self) -> impl Iterator<Item = &str> {
        [&self.lock].into_iter().chain(&self.also).map(String::as_str)
    }

    pub(super) fn shares_lock_with(&self, other: &Self) -> bool {
        self.locks().any(|lock| other.locks().any(|name| name == lock))
    }

    /// True if the other session must not hold its lock together with this one.
    pub(super) fn conflicts_with(&self, other: &Self) -> bool {
        (self.mode == Mode::Write || other.mode == Mode::Write)
            && !std::ptr::eq(self, other)
            && self.shares_lock_with(other)
    }

    /// When the library first reported the loss of the lock, and in which call unless by an event.
    pub(super) fn reported_loss(&self) -> Option<(Time, Option<CallKind>)> {
        let is_known =
            |call: &&Call| !matches!(call.outcome, Outcome::Cancelled | Outcome::Unknown);
        let failed = (CallKind::Release, Outcome::Released(ReleaseOutcome::Failed));
        let mut calls = self.calls.iter().take_while(is_known);
        let call = calls.find(|it| it.outcome == Outcome::Lost || (it.kind, it.outcome) == failed);
        let call = call.and_then(|call| Some((call.answered?, Some(call.kind))));
        call.into_iter().chain(self.notified.map(|at| (at, None))).min_by_key(|(at, _)| *at)
    }

    /// The period from its first call to its last result. `end` is the end of the run.
    pub(super) fn period(&self, end: Time) -> Option<(Time, Time)> {
        let last = self.crashed.or(self.calls.last()?.answered);
        Some((self.acquire()?.asked, last.unwrap_or(end)))
    }

    /// The error of an acquire that failed well before its deadline.
    pub(super) fn early_error(&self) -> Option<&str> {
        let call =
            self.acquire().filter(|it| it.outcome == Outcome::Refused { definite: false })?;
        let is_early = call.answered < Some(call.asked + self.wait / 2);
        is_early.then(|| call.error.as_deref().unwrap_or_default())
    }

    /// True if it may have acquired the lock more often than it has released it.
    pub(super) fn owes_release(&self) -> bool {
        let count =
            |test: fn(Outcome) -> bool| self.calls.iter().filter(|it| test(it.outcome)).count();
        count(|it| matches!(it, Outcome::Granted { .. } | Outcome::Refused { definite: false }))
            > count(|it| it == Outcome::Released(ReleaseOutcome::Done))
    }

    /// The number of requests that arrived during its release.
    pub(super) fn release_requests(&self) -> usize {
        self.messages.iter().filter(|it| it.phase == Phase::Release && it.is_request).count()
    }
}

impl Call {
    pub(super) fn is_granted(&self) -> bool {
        matches!(self.outcome, Outcome::Granted { .. })
    }

    /// True for the calls that report whether the lock is still held.
    pub(super) fn is_query(&self) -> bool {
        matches!(self.kind, CallKind::Check | CallKind::Extend)
    }
}

impl CallKind {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Acquire | Self::NestedAcquire => "acquire",
            Self::Check | Self::NestedCheck => "check",
            Self::Extend => "extend",
            Self::Release | Self::NestedRelease => "release",
        }
    }
}
