//! Inputs and effects that carry handles instead of values, exchanged between a host and a
//! [system](super::AnySystem).
//!
//! [`Input`](crate::contract::Input) and [`Effect`](crate::contract::Effect) are not reused because
//! they own lists, and moving and dropping those would slow down every step.

use super::handles::{ChangeHandle, MessageHandle, TimerHandle};
use crate::contract::{Clock, Event, Reading, TimerExpiry};
use crate::id::{Incarnation, NodeId};
use std::collections::VecDeque;

/// An input from a host; see [`Input`](crate::contract::Input).
#[derive(Debug)]
pub enum HostInput {
    /// The node starts.
    Started(Incarnation),
    /// A message from this node arrives.
    Message(NodeId, MessageHandle),
    /// A timer fires.
    Fired(TimerHandle),
    /// A clock was read.
    Clock(Clock, Reading),
    /// A number was drawn.
    Drawn(u32),
}

/// An effect that has not been applied yet; see [`Effect`](crate::contract::Effect).
#[derive(Debug)]
pub enum PendingEffect {
    /// Sends a message to this node.
    Send(NodeId, MessageHandle),
    /// Starts a timer.
    Arm(TimerHandle, Clock, TimerExpiry),
    /// Stops a timer.
    Disarm(TimerHandle),
    /// Writes to disk.
    Write(ChangeHandle),
    /// Makes every earlier write durable.
    Sync,
    /// Asks for the reading of a clock.
    ReadClock(Clock),
    /// Asks for a random number below this one.
    Draw(u32),
    /// Reports the first of the [events](PendingEffects::events).
    Notify,
    /// Closes the connection with this number to this node.
    Close(NodeId, u64),
}

/// The effects of a node's last step that have not been applied yet.
#[derive(Debug, Default)]
pub struct PendingEffects {
    /// The effects, in order.
    pub effects: VecDeque<PendingEffect>,
    /// An event for each [`PendingEffect::Notify`] among them.
    pub events: VecDeque<Event>,
}
