//! The network with a limited number of late messages ([`Bounds::delays`]).
//!
//! Most of a state space consists of message orders, and most bugs need only one or two messages to
//! be late (Emmi, Qadeer and Rakamarić, "Delay-bounded scheduling", 2011). Limiting their number
//! lets a search reach second acquires, leader changes and combinations of faults. This is a bound,
//! not a reduction: it excludes paths, and is reported with the verdict.
//!
//! The messages of a state are the late ones, sorted, followed by a queue of the others. Delivering
//! a queued message makes those ahead of it late. Firing a timer, delivering a late message or
//! restarting a node makes the whole queue late, so a message can outlive the crash of its receiver.
//!
//! [`Bounds::delays`]: locklab_contract::model::Bounds::delays

use super::StateSpace;
use super::successors::spend;
use crate::action::{StepCause, SystemAction};
use crate::state::{InFlightMessage, MessageSlot, SystemState};
use crate::timing::Timing;
use locklab_contract::contract::Protocol;

impl<P: Protocol, T: Timing<P>> StateSpace<P, T> {
    /// Lists the enabled actions of a state.
    pub(super) fn timely_moves(&self, state: &SystemState<T::Slot>, out: &mut Vec<SystemAction>) {
        let bounds = self.bounds();
        let (late, queue) = state.in_flight().split_at(state.late.into());
        let spare = bounds.delays.unwrap_or_default() - state.used.delays;
        let spare = usize::from(spare.min(bounds.faults - state.used.faults));
        for (ahead, slot) in queue.iter().enumerate().take(spare + 1) {
            if !queue[..ahead].contains(slot) {
                self.deliveries(&self.delayed(state, ahead), slot.unpack(), false, out);
            }
        }
        if let Some(first) = queue.first().map(|slot| slot.unpack()) {
            self.drop_of(state, first, out);
            // The crash of any other node can wait until it is about to receive a message.
            if self.crashes_interrupt() {
                self.crashes_of(state, self.expander.receiver(first.message), out);
            }
        }
        if queue.len() > spare {
            return;
        }
        let quiet = self.delayed(state, queue.len());
        for (position, slot) in late.iter().enumerate() {
            if !queue.contains(slot) && !late[..position].contains(slot) {
                self.deliveries(&quiet, slot.unpack(), true, out);
            }
        }
        for slot in 0..self.active_nodes() {
            self.timers_of(&quiet, slot, out);
            if queue.is_empty() || !self.crashes_interrupt() {
                self.crashes_of(&quiet, slot, out);
            }
            self.restart_of(&quiet, slot, out);
        }
    }

    /// Returns the state in which this many messages at the front of the queue are late.
    fn delayed(&self, state: &SystemState<T::Slot>, count: usize) -> SystemState<T::Slot> {
        let mut next = *state;
        for _ in 0..count {
            next.make_late();
            spend(&mut next.used.delays, self.bounds().delays.unwrap_or_default());
            spend(&mut next.used.faults, self.bounds().faults);
        }
        next
    }

    /// Returns the state in which the messages that a step overtakes are late, and the message that
    /// causes it is gone, or late if it is duplicated. `None` if that message is not in flight.
    pub(super) fn overtaken(
        &self,
        state: &SystemState<T::Slot>,
        cause: StepCause,
        keep: bool,
    ) -> Option<SystemState<T::Slot>> {
        let queue = &state.in_flight()[state.late.into()..];
        let flight = match cause {
            StepCause::Message(flight) => T::Slot::pack(flight),
            StepCause::Crash { .. } if self.crashes_interrupt() => return Some(*state),
            StepCause::Timer(_) | StepCause::Start | StepCause::Crash { .. } => {
                return Some(self.delayed(state, queue.len()));
            }
            StepCause::Pause | StepCause::Resume => return Some(*state),
        };
        let ahead = queue.iter().position(|slot| *slot == flight);
        let mut next = self.delayed(state, ahead.unwrap_or(queue.len()));
        match (ahead, keep) {
            (Some(_), true) => next.make_late(),
            (Some(_), false) => next.take_at(next.late.into()),
            (None, true) => {}
            (None, false) => next.take(flight).then_some(())?,
        }
        Some(next)
    }

    /// Queues a message. Those of the lock go ahead of those of the storage, so that the order of
    /// the lock's steps does not depend on the storage.
    pub(super) fn enqueue(&self, state: &mut SystemState<T::Slot>, sent: InFlightMessage) -> bool {
        let storage = self.nodes().len() - 1;
        let is_data = |message| {
            self.expander.sender(message) == storage || self.expander.receiver(message) == storage
        };
        let queue = &state.in_flight()[state.late.into()..];
        let ahead = |slot: &&T::Slot| is_data(sent.message) || !is_data(slot.unpack().message);
        let position = usize::from(state.late) + queue.iter().take_while(ahead).count();
        state.insert(position, T::Slot::pack(sent))
    }
}
