//! Event and memory limits of a run.
//!
//! An untrusted or generated plan may repeat an action every microsecond, last a hundred years, or
//! exhaust the machine's memory. Such a run stops at its limit, and guarantees that it has not
//! violated are reported as unknown.
//!
//! Memory use is estimated from the data that the run retains, not measured, so a run stops at the
//! same event on every machine.

use crate::plan::Plan;
use locklab_contract::time::Time;
use std::fmt;
use std::hash::{Hash, Hasher};

/// This many events per node at one instant mean that a node loops without waiting.
const MAX_EVENTS_PER_NODE_AT_ONCE: i64 = 1_000;

/// This many events at one instant are always allowed.
const EVENTS_ALWAYS_ALLOWED: i64 = 10_000;

/// The usual number of events between two memory measurements of a small run.
const CHECK_INTERVAL: u64 = 1 << 14;

/// The minimum number of events between two measurements. This many pending messages and timers
/// also cause one.
const MIN_INTERVAL: u64 = 1 << 10;

/// The minimum number of bytes that can be measured in the time of one event. A large run is
/// measured less often, so that events take most of its time, but often enough that its memory
/// cannot double in between.
const COUNTED_IN_AN_EVENT: u64 = 256;

/// The simulator's overhead for each node, in bytes: its clocks, faults and random number streams.
const OF_NODE: u64 = 1 << 10;

/// The simulator's overhead for each message and timer, in bytes. A full queue doubles, and both
/// copies exist while it does.
const OF_WAITING: u64 = 1 << 9;

/// The hashed bytes that stand for a collection's allocation. A B-tree with one entry has room for
/// eleven, so small maps take many times the size of their contents.
const OF_COLLECTION: u64 = 1 << 7;

const MIB: u64 = 1 << 20;

/// Returns the minimum memory, in MiB, that a run with this many nodes needs before its first
/// event.
pub fn min_memory(nodes: usize) -> u64 {
    (nodes as u64).saturating_mul(OF_NODE).div_ceil(MIB)
}

/// Returns the simulator's overhead for this many nodes, messages and timers.
pub(crate) fn frame(nodes: usize, waiting: usize) -> u64 {
    nodes as u64 * OF_NODE + waiting as u64 * OF_WAITING
}

/// Estimates the size of a value in bytes, as twice the number of bytes that it feeds to a hasher.
/// The factor allows for the spare capacity and the pointers of collections, which are not hashed.
pub(crate) fn memory_of(value: &impl Hash) -> u64 {
    memory_fed(|mut hasher| value.hash(&mut hasher))
}

/// Like `memory_of`, for everything that a function feeds to a hasher.
pub(crate) fn memory_fed(feed: impl FnOnce(&mut dyn Hasher)) -> u64 {
    let mut counted = HashedBytes(0);
    feed(&mut counted);
    2 * counted.0
}

/// A hasher that only counts the bytes that it receives.
struct HashedBytes(u64);

impl Hasher for HashedBytes {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len() as u64;
    }

    /// Counts a length, and the allocation of a collection that is not empty.
    fn write_usize(&mut self, length: usize) {
        self.0 += if length == 0 { 8 } else { OF_COLLECTION };
    }

    /// Counts the discriminant of an enum, with 8 bytes on every platform.
    fn write_isize(&mut self, _: isize) {
        self.0 += 8;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// The reason why a run ended early.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum EarlyEnd {
    /// The run exceeded this event limit.
    Events(u64),
    /// This many events occurred without time advancing.
    AtOnce(i64),
    /// The run reached this memory limit, in MiB.
    Memory(u64),
    /// The run was interrupted.
    Stopped,
}

/// Returns the budget, if any, that this many messages and timers exceed before the first event.
/// Nodes that contact all others at their start send many messages.
pub(crate) fn spent_at_start(plan: &Plan, nodes: usize, waiting: usize) -> Option<EarlyEnd> {
    let is_spent = frame(nodes, waiting) / MIB >= plan.max_memory;
    is_spent.then_some(EarlyEnd::Memory(plan.max_memory))
}

/// The limits of a run, and its usage so far.
#[derive(Debug)]
pub(crate) struct Budget {
    max: u64,
    most_at_once: i64,
    /// In MiB.
    max_memory: u64,
    events: u64,
    /// The events of this instant, less those that were pending when it began. A backlog, such as
    /// that of a connection after a partition, is no loop.
    at_once: i64,
    /// The event count at which memory is next measured.
    next_look: u64,
    /// Memory is measured early if more than this many messages and timers are pending.
    most_waiting: u64,
    /// The event count and the bytes at the previous measurement.
    last_look: (u64, u64),
}

impl Budget {
    /// Returns the initial usage of a run of this plan on this many nodes.
    pub(crate) fn new(plan: &Plan, nodes: usize) -> Self {
        Self {
            max: plan.max_events,
            most_at_once: EVENTS_ALWAYS_ALLOWED.max(MAX_EVENTS_PER_NODE_AT_ONCE * nodes as i64),
            max_memory: plan.max_memory,
            events: 0,
            at_once: 0,
            next_look: 1,
            most_waiting: MIN_INTERVAL,
            last_look: (0, 0),
        }
    }

    /// Counts an event, given the number of pending messages and timers. `same_moment` is true if
    /// no time has passed since the previous event. Returns true in the rare case that a budget may
    /// be exhausted.
    #[inline]
    pub(crate) fn count(&mut self, same_moment: bool, waiting: usize) -> bool {
        self.events += 1;
        self.at_once = if same_moment { self.at_once + 1 } else { -(waiting as i64) };
        self.events > self.max
            || self.at_once >= self.most_at_once
            || self.is_measurement_due(waiting)
    }

    /// Returns the event limit that the latest event exceeded, if any.
    pub(crate) fn spent(&self) -> Option<EarlyEnd> {
        if self.events > self.max {
            return Some(EarlyEnd::Events(self.max));
        }
        (self.at_once >= self.most_at_once).then_some(EarlyEnd::AtOnce(self.at_once))
    }

    /// Returns true if the memory should be measured, given the number of pending messages and
    /// timers.
    #[inline]
    pub(crate) fn is_measurement_due(&self, waiting: usize) -> bool {
        self.events == self.next_look || waiting as u64 > self.most_waiting
    }

    /// Records the run's bytes and its pending messages and timers. Returns the budget that they
    /// exceed, if any.
    pub(crate) fn look(&mut self, bytes: u64, waiting: usize) -> Option<EarlyEnd> {
        let (then, before) = std::mem::replace(&mut self.last_look, (self.events, bytes));
        let events = self.events - then;
        // In a storm of large messages, look again before the same growth would reach the limit.
        let growth = bytes.saturating_sub(before) / events.max(1);
        let room = self.max_memory.saturating_mul(MIB).saturating_sub(bytes);
        let usual = CHECK_INTERVAL + bytes / COUNTED_IN_AN_EVENT;
        // The first look sees the initial state, and no growth.
        let interval = if then == 0 { usual } else { usual.min(room / growth.max(1)) };
        self.next_look = self.events + interval.max(MIN_INTERVAL);
        self.most_waiting = MIN_INTERVAL.max(2 * waiting as u64);
        (bytes / MIB >= self.max_memory).then_some(EarlyEnd::Memory(self.max_memory))
    }
}

impl EarlyEnd {
    /// Explains why a run that stopped at `at`, before `end`, is inconclusive.
    pub(crate) fn reason(self, at: Time, end: Time) -> String {
        format!("{self} at {at} of {end}, and the run ended there")
    }
}

impl fmt::Display for EarlyEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Events(max) => {
                write!(f, "the limit of {max} events (`max_events`) was reached")
            }
            Self::AtOnce(events) => write!(f, "{events} events occurred without time advancing"),
            Self::Memory(max) => {
                write!(f, "the memory limit of {max} MiB (`max_memory`) was reached")
            }
            Self::Stopped => f.write_str("an interrupt was received"),
        }
    }
}
