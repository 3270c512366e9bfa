//! The order in which the timers of a continuation fire.
//!
//! They fire in the order of their durations. A lease that is renewed therefore never expires, and a
//! working leader is never replaced, so neither event can end a hang by accident.

use locklab_contract::contract::{Protocol, Reading, TimerExpiry};
use locklab_contract::id::NodeId;
use locklab_contract::system::TimerOf;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// The longest time for which each timer has been armed in a search. A state has only the timers.
#[derive(Debug)]
pub(crate) struct TimerDurations<P: Protocol>(Mutex<BTreeMap<TimerOf<P>, TimerExpiry>>);

impl<P: Protocol> TimerDurations<P> {
    pub(crate) fn new() -> Self {
        Self(Mutex::default())
    }

    pub(crate) fn note(&self, timer: &TimerOf<P>, when: TimerExpiry) {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let longest = known.entry(timer.clone()).or_insert(when);
        *longest = when.max(*longest);
    }

    pub(super) fn of(&self, timer: &TimerOf<P>) -> Option<TimerExpiry> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(timer).copied()
    }
}

struct Armed<P: Protocol> {
    node: NodeId,
    timer: TimerOf<P>,
    /// Its place in the order.
    turn: u64,
    deadline: Reading,
}

/// The armed timers, and the clock.
pub(super) struct Schedule<P: Protocol> {
    armed: Vec<Armed<P>>,
    /// Whether a timer waits for the square root of its duration. A short timer still beats a long
    /// one, but a lease then ends after tens of heartbeats instead of hundreds.
    is_compressed: bool,
    turn: u64,
    now: Reading,
}

impl<P: Protocol> Schedule<P> {
    pub(super) fn new(now: Reading, is_compressed: bool) -> Self {
        Self { armed: Vec::new(), is_compressed, turn: 0, now }
    }

    /// Returns the time. No timer fires before its deadline on this clock.
    pub(super) fn now(&self) -> Reading {
        self.now
    }

    pub(super) fn arm(&mut self, node: NodeId, timer: TimerOf<P>, wait: Duration) {
        self.disarm(node, &timer);
        let deadline = self.now + wait;
        let nanos = deadline.0 - self.now.0;
        let turn = self.turn.saturating_add(if self.is_compressed { nanos.isqrt() } else { nanos });
        self.armed.push(Armed { node, timer, turn, deadline });
    }

    pub(super) fn disarm(&mut self, node: NodeId, timer: &TimerOf<P>) {
        self.armed.retain(|armed| armed.node != node || armed.timer != *timer);
    }

    /// Advances to the next timer, and removes it.
    pub(super) fn next(&mut self) -> Option<(NodeId, TimerOf<P>)> {
        let first = (0..self.armed.len()).min_by_key(|index| self.armed[*index].turn)?;
        let Armed { node, timer, turn, deadline } = self.armed.remove(first);
        (self.turn, self.now) = (turn, self.now.max(deadline));
        Some((node, timer))
    }
}
