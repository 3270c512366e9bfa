//! Per-node state kept by the simulator.

use super::group_commit::LastSync;
use super::timers::Timers;
use crate::clock::Clocks;
use crate::fault::NodeFaults;
use crate::rng::SimRng;
use locklab_contract::contract::Clock;
use locklab_contract::id::{Incarnation, NodeId};
use locklab_contract::system::{
    AnySystem, MessageHandle, PendingEffect, PendingEffects, TimerHandle,
};
use locklab_contract::time::Time;
use std::collections::VecDeque;

/// A step's request for a clock reading or a random value.
#[derive(Clone, Copy, Debug)]
pub(super) enum Question {
    Clock(Clock),
    Draw(u32),
}

/// An input that was deferred while the node was blocked.
pub(super) enum Withheld {
    Timer(TimerHandle),
    Message(WithheldMessage),
}

/// A message that arrived while the node was blocked.
#[derive(Debug)]
pub(super) struct WithheldMessage {
    pub(super) from: usize,
    pub(super) body: MessageHandle,
    pub(super) sent: Time,
    pub(super) arrived: Time,
}

/// The reason why a node's step is blocked.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Busy {
    /// A slow step, until the `Wake` event with this generation or the end of the fault.
    SlowStep(u64),
    /// Processing a message, until the `Wake` event with this generation.
    Service(u64),
    /// A disk sync, until the `Wake` event with this generation.
    Sync(u64),
    /// Its disk is stalled, until the end of the fault.
    StalledDisk,
}

/// The simulator's state for one node.
pub(super) struct NodeState {
    pub(super) id: NodeId,
    pub(super) up: bool,
    /// The time of its latest start.
    pub(super) started: Time,
    pub(super) incarnation: Incarnation,
    /// The time of its latest message.
    pub(super) last_sent: Time,
    /// Whether a power failure would lose some of its writes.
    pub(super) has_unsynced_writes: bool,
    /// Whether its latest sync made nothing durable; `None` before the first.
    pub(super) last_sync_lied: Option<bool>,
    /// Whether its machine is running. This stays true after a crash that keeps the disk intact.
    pub(super) has_power: bool,
    /// Its active faults.
    pub(super) faults: NodeFaults,
    pub(super) busy: Option<Busy>,
    /// Set while a sync is in progress. It completes at the next wake.
    pub(super) syncing: bool,
    /// The sync for which its messages wait, with group commit.
    pub(super) last_sync: LastSync,
    pub(super) clocks: Clocks,
    pub(super) timers: Timers,
    /// Effects of its last step that have not been applied yet.
    pub(super) pending: PendingEffects,
    pub(super) questions: VecDeque<Question>,
    /// Timers that became due while it was blocked, in order.
    pub(super) withheld_timers: VecDeque<(TimerHandle, u64)>,
    /// Messages that arrived while it was blocked, in order.
    pub(super) withheld_messages: VecDeque<WithheldMessage>,
    /// The number of withheld messages that still go before the next withheld timer, once that is
    /// decided.
    pub(super) messages_ahead: Option<u32>,
    pub(super) network_rng: SimRng,
    pub(super) timer_chance: SimRng,
    pub(super) work_chance: SimRng,
    pub(super) order_chance: SimRng,
}

impl NodeState {
    pub(super) fn new(id: NodeId, seed: u64) -> Self {
        Self {
            id,
            up: false,
            started: Time::ZERO,
            incarnation: Incarnation::default(),
            last_sent: Time::ZERO,
            has_unsynced_writes: false,
            last_sync_lied: None,
            has_power: false,
            faults: NodeFaults::default(),
            busy: None,
            syncing: false,
            last_sync: LastSync::default(),
            clocks: Clocks::default(),
            timers: Timers::default(),
            pending: PendingEffects::default(),
            questions: VecDeque::new(),
            withheld_timers: VecDeque::new(),
            withheld_messages: VecDeque::new(),
            messages_ahead: None,
            network_rng: SimRng::new(seed, &("network", id)),
            timer_chance: SimRng::new(seed, &("timers", id)),
            work_chance: SimRng::new(seed, &("work", id)),
            order_chance: SimRng::new(seed, &("order after a pause", id)),
        }
    }

    /// Returns true if it cannot take a step now.
    pub(super) fn is_blocked(&self) -> bool {
        self.busy.is_some() || !self.faults.paused.is_empty()
    }

    /// Frees the handles of this node's timers that are no longer referenced.
    #[cold]
    pub(super) fn forget_timers(&mut self, slot: usize, system: &mut dyn AnySystem) {
        let pending = self.pending.effects.iter().filter_map(|effect| match effect {
            PendingEffect::Arm(timer, ..) | PendingEffect::Disarm(timer) => Some(*timer),
            _ => None,
        });
        let is_used = self.timers.keep(pending.chain(self.withheld_timers.iter().map(|due| due.0)));
        system.forget_timers(slot, &|timer| is_used.get(timer.index()) == Some(&true));
    }

    /// Marks the node as down, and discards its volatile state.
    pub(super) fn die(&mut self, system: &mut dyn AnySystem) {
        self.up = false;
        self.faults.paused.clear();
        self.busy = None;
        self.syncing = false;
        self.timers.clear();
        self.pending.events.clear();
        for effect in self.pending.effects.drain(..) {
            if let PendingEffect::Send(_, body) = effect {
                system.discard_message(body);
            } else if let PendingEffect::Write(change) = effect {
                system.discard_change(change);
            }
        }
        self.questions.clear();
        self.withheld_timers.clear();
        self.withheld_messages.drain(..).for_each(|message| system.discard_message(message.body));
        self.messages_ahead = None;
    }
}
