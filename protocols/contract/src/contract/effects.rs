//! The effects of a step, as an ordered list.

use super::event::Event;
use super::node::{Clock, DiskChange, Node, Reading};
use crate::id::NodeId;
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;
use std::time::Duration;

/// A timer's duration, as a range from which the host picks a value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Span {
    /// The shortest duration that the host may pick.
    pub shortest: Duration,
    /// The longest duration that the host may pick.
    pub longest: Duration,
}

impl From<Duration> for Span {
    fn from(exactly: Duration) -> Self {
        Self { shortest: exactly, longest: exactly }
    }
}

impl From<RangeInclusive<Duration>> for Span {
    fn from(range: RangeInclusive<Duration>) -> Self {
        Self { shortest: *range.start(), longest: *range.end() }
    }
}

/// When a timer fires, measured on its clock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum TimerExpiry {
    /// This long after it was armed.
    After(Span),
    /// When the clock reaches this reading, or immediately if it already has.
    At(Reading),
}

/// One effect of a step, generic over the types of messages, timers and disk changes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Effect<M, T, C> {
    /// Sends a message.
    Send {
        /// The receiver.
        to: NodeId,
        /// The content, in the protocol's own type.
        body: M,
    },
    /// Starts a timer, replacing any running timer with the same value.
    Arm {
        /// The value that identifies the timer when it fires.
        timer: T,
        /// The clock that the timer runs on.
        clock: Clock,
        /// When it fires.
        when: TimerExpiry,
    },
    /// Stops a timer.
    Disarm(T),
    /// Writes to disk. The write survives a crash of the process, but not a power failure.
    Write(C),
    /// Makes every earlier write durable before any later effect leaves the node.
    Sync,
    /// Requests a clock reading.
    ReadClock(Clock),
    /// Requests a random number below this bound.
    Draw(u32),
    /// Reports an event to the observer. A [`LockEvent`](super::LockEvent) is also delivered to the
    /// application.
    Notify(Event),
    /// Closes the connection with this number to this peer, if there is one.
    Close(NodeId, u64),
}

/// The ordered effects of one step.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct EffectList<M, T, C> {
    effects: Vec<Effect<M, T, C>>,
}

/// The effects of a node.
pub type Effects<N> = EffectList<<N as Node>::Message, <N as Node>::Timer, DiskChange<N>>;

impl<M, T, C> Default for EffectList<M, T, C> {
    fn default() -> Self {
        Self { effects: Vec::new() }
    }
}

impl<M, T, C> EffectList<M, T, C> {
    /// Sends a message.
    pub fn send(&mut self, to: impl Into<NodeId>, body: M) {
        self.effects.push(Effect::Send { to: to.into(), body });
    }

    /// Closes the connection to a peer that has this [number](super::Protocol::connection), which
    /// is usually 0. What was sent is still delivered. Has no effect on datagrams.
    pub fn close(&mut self, peer: impl Into<NodeId>, connection: u64) {
        self.effects.push(Effect::Close(peer.into(), connection));
    }

    /// Starts a timer that fires after a fixed duration, or after a random duration within a range.
    pub fn arm(&mut self, timer: T, clock: Clock, after: impl Into<Span>) {
        self.effects.push(Effect::Arm { timer, clock, when: TimerExpiry::After(after.into()) });
    }

    /// Starts a timer that fires when the clock reaches `reading`.
    pub fn arm_at(&mut self, timer: T, clock: Clock, reading: Reading) {
        self.effects.push(Effect::Arm { timer, clock, when: TimerExpiry::At(reading) });
    }

    /// Stops a timer.
    pub fn disarm(&mut self, timer: T) {
        self.effects.push(Effect::Disarm(timer));
    }

    /// Writes to disk; only a [`sync`](Self::sync) makes the write survive a power failure.
    pub fn write(&mut self, change: C) {
        self.effects.push(Effect::Write(change));
    }

    /// Makes every earlier write durable before any later effect leaves the node.
    pub fn sync(&mut self) {
        self.effects.push(Effect::Sync);
    }

    /// Requests a clock reading, which is delivered as the next input.
    pub fn read_clock(&mut self, clock: Clock) {
        self.effects.push(Effect::ReadClock(clock));
    }

    /// Requests a random number below `choices`, which is delivered as the next input.
    pub fn draw(&mut self, choices: u32) {
        self.effects.push(Effect::Draw(choices));
    }

    /// Reports an event to the observer. A [`LockEvent`](super::LockEvent) is also delivered to the
    /// application.
    pub fn notify(&mut self, event: impl Into<Event>) {
        self.effects.push(Effect::Notify(event.into()));
    }

    /// Adds an effect.
    pub fn push(&mut self, effect: Effect<M, T, C>) {
        self.effects.push(effect);
    }

    /// Removes and returns the effects, in order.
    pub fn drain(&mut self) -> std::vec::Drain<'_, Effect<M, T, C>> {
        self.effects.drain(..)
    }

    /// Returns the effects, in order.
    pub fn as_slice(&self) -> &[Effect<M, T, C>] {
        &self.effects
    }

    pub(crate) fn as_mut_slice(&mut self) -> &mut [Effect<M, T, C>] {
        &mut self.effects
    }
}

impl<M, T, C> Effect<M, T, C> {
    /// Converts the types of the message, the timer and the disk change in this effect.
    pub fn lift<M2, T2, C2>(
        self,
        message: impl FnOnce(M) -> M2,
        timer: impl FnOnce(T) -> T2,
        change: impl FnOnce(C) -> C2,
    ) -> Effect<M2, T2, C2> {
        match self {
            Self::Send { to, body } => Effect::Send { to, body: message(body) },
            Self::Arm { timer: t, clock, when } => Effect::Arm { timer: timer(t), clock, when },
            Self::Disarm(t) => Effect::Disarm(timer(t)),
            Self::Write(c) => Effect::Write(change(c)),
            Self::Sync => Effect::Sync,
            Self::ReadClock(clock) => Effect::ReadClock(clock),
            Self::Draw(choices) => Effect::Draw(choices),
            Self::Notify(event) => Effect::Notify(event),
            Self::Close(peer, connection) => Effect::Close(peer, connection),
        }
    }
}
