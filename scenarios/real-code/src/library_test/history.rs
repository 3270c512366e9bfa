//! The record of one run: calls and their outcomes, faults, and the traffic on the wire.

use super::case::{Action, LEASE, Phase, RECOVERY, Ticks};
use crate::line_protocol::ReleaseOutcome;
use crate::line_protocol::v2::Mode;
use crate::virtual_time::testbed::Message;
use locklab_protocols::stable_hash::StableHasher;
use locklab_protocols::time::Time;
use std::collections::BTreeMap;
use std::time::Duration;

/// What happened in a run. Times count from its start.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    pub(super) lease: Duration,
    pub(super) patience: u32,
    /// One record for each session of the case, followed by those of the auditors.
    pub(super) records: Vec<Record>,
    pub(super) disturbances: Vec<Disturbance>,
    /// When each client last sent a request with the lock's name outside any session.
    pub(super) idle_requests: BTreeMap<usize, Time>,
    pub(super) log: Vec<(Time, Entry)>,
    /// The adapters that exited by themselves, with how.
    pub(super) exits: Vec<String>,
    pub(super) end: Time,
    pub(super) hash: u64,
}

/// What happened in one session.
#[derive(Clone, Debug, Default)]
pub(super) struct Record {
    /// The client and thread, such as `c1` or `c1.2`.
    pub(super) name: String,
    pub(super) client: usize,
    pub(super) mode: Mode,
    pub(super) wait: Duration,
    /// True for the final acquire by a client that took no part in the run.
    pub(super) is_audit: bool,
    /// The first call, if there is one, is the acquire.
    pub(super) calls: Vec<Call>,
    /// When the adapter sent `lost`.
    pub(super) notified: Option<Time>,
    /// When it first sent `lost` after the release had begun.
    pub(super) notified_after_release: Option<Time>,
    /// True if the release began while a background message of the client was in flight.
    pub(super) release_raced: bool,
    pub(super) crashed: Option<Time>,
    /// The client's messages during the session.
    pub(super) messages: Vec<MessageKind>,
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
    /// `None` for a fault of a server.
    pub(super) client: Option<usize>,
    pub(super) action: Action,
    pub(super) from: Time,
    pub(super) to: Time,
    /// True if it was triggered by a message.
    pub(super) hit_message: bool,
    /// True if the client had a call pending.
    pub(super) during_call: bool,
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

/// Summarises a message by its length and its first capital letters, which are usually the command.
/// Owner ids and timestamps do not change the result.
pub(super) fn shape(message: &Message) -> u64 {
    let head = message.bytes.iter().take(16);
    let is_text = head.clone().all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace());
    let command = head.skip_while(|byte| !byte.is_ascii_uppercase());
    let command =
        command.take_while(|byte| is_text && message.is_request && byte.is_ascii_uppercase());
    StableHasher::hash_of(&(message.bytes.len() as u64, command.collect::<Vec<_>>()))
}

impl History {
    pub(super) fn ticks(&self, ticks: Ticks) -> Duration {
        self.lease * ticks / LEASE
    }

    /// The time that a correct lock may take to recover from a fault.
    pub(super) fn recovery(&self) -> Duration {
        self.ticks(RECOVERY) * self.patience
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

    pub(super) fn conflicts_with(&self, other: &Self) -> bool {
        self.mode == Mode::Write || other.mode == Mode::Write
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
