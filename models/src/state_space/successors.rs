//! The enabled steps of a state and their successors.

use super::StateSpace;
use crate::action::{StepCause, SystemAction};
use crate::cuts::Bound;
use crate::expander::Transition;
use crate::node::StepEnd;
use crate::observer::GoalSet;
use crate::state::{InFlightMessage, MessageSlot, NEVER, SystemState, sooner};
use crate::timing::Timing;
use locklab_core::contract::Protocol;
use locklab_core::id::NodeId;
use locklab_core::model::Bounds;
use std::sync::atomic::Ordering;

/// Counts what has a bound. What has none is not counted, or states would differ by it.
fn spend(used: &mut u8, bound: u8) {
    if bound < u8::MAX {
        *used += 1;
    }
}

/// The state after an action, and the goals that were reached by it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Successor<S> {
    pub(crate) state: SystemState<S>,
    pub(crate) goals: GoalSet,
}

impl<P: Protocol, T: Timing<P>> StateSpace<P, T> {
    /// Says if a bound lets a step happen; if not, that is counted.
    fn allows(&self, state: &SystemState<T::Slot>, step: &Transition, room: usize) -> bool {
        let bounds = self.bounds();
        let used = &state.used;
        if let StepEnd::Dead { power, .. } = step.end {
            let spent = used.crashes >= bounds.crashes
                || power && used.power_failures >= bounds.power_failures;
            if spent {
                return false;
            }
        }
        let cut = match step.spends {
            Some(Bound::Retries) if used.retries >= bounds.retries => Some(Bound::Retries),
            Some(Bound::Failures) if used.failures >= bounds.failures => Some(Bound::Failures),
            Some(Bound::Expiries) if used.expiries >= bounds.expiries => Some(Bound::Expiries),
            Some(Bound::ServerTimers) if used.server_timers >= bounds.server_timers => {
                Some(Bound::ServerTimers)
            }
            _ if step.beyond => Some(Bound::Constraint),
            _ if step.asks > bounds.acquires => Some(Bound::Acquires),
            _ if step.sent.len() > room => Some(Bound::InFlight),
            _ => None,
        };
        if let Some(bound) = cut {
            self.cuts.count(bound);
        }
        cut.is_none()
    }

    /// Everything that can happen in a state, for a search: a run ends where something breaks.
    pub(crate) fn actions_of(&self, state: &SystemState<T::Slot>, out: &mut Vec<SystemAction>) {
        if self.broken(state).is_empty() {
            self.moves_of(state, out);
        }
    }

    /// Everything that can happen in a state.
    pub(crate) fn moves_of(&self, state: &SystemState<T::Slot>, out: &mut Vec<SystemAction>) {
        let bounds = self.bounds();
        let room = usize::from(bounds.in_flight).saturating_sub(state.in_flight().len());
        let mut before = T::Slot::default();
        let mut link = None;
        for slot in state.in_flight().iter().copied() {
            let flight = slot.unpack();
            let its_link = self.expander.link(flight.message);
            let behind = bounds.in_order && link == Some(its_link);
            if slot == before || behind {
                continue;
            }
            before = slot;
            link = Some(its_link);
            self.deliveries(state, flight, room, out);
            if state.used.drops < bounds.drops {
                out.push(SystemAction::Drop(flight));
            }
        }
        for slot in 0..self.nodes().len() {
            self.steps_of(state, slot, room, out);
        }
        if T::PASSES && self.half_a_tick_later(state).is_some_and(|later| later != *state) {
            out.push(SystemAction::PassTime);
        }
    }

    fn deliveries(
        &self,
        state: &SystemState<T::Slot>,
        flight: InFlightMessage,
        room: usize,
        out: &mut Vec<SystemAction>,
    ) {
        let bounds = self.bounds();
        let slot = self.expander.receiver(flight.message);
        let runs = || self.expander.readiness(state.nodes[slot]).permits.runs;
        if T::PASSES && (!runs() || self.expander.timing.is_too_new(flight)) {
            return;
        }
        let cause = StepCause::Message(flight);
        for transition in self.transitions(state, slot, cause).iter().copied() {
            let step = self.expander.get(transition);
            // A message of which nothing comes may stay where it is, if it may stay for ever.
            let waits = step.idle && flight.left == NEVER && bounds.may_lose();
            if waits || !self.allows(state, step, room + 1) {
                continue;
            }
            let node = slot as u8;
            out.push(SystemAction::Step { node, cause, transition, keep: false });
            let again = state.used.duplicates < bounds.duplicates && step.sent.len() <= room;
            if again && !step.idle {
                out.push(SystemAction::Step { node, cause, transition, keep: true });
            }
        }
    }

    /// The steps of a node that no message causes.
    fn steps_of(
        &self,
        state: &SystemState<T::Slot>,
        slot: usize,
        room: usize,
        out: &mut Vec<SystemAction>,
    ) {
        let mut add = |cause| {
            for transition in self.transitions(state, slot, cause).iter().copied() {
                let step = self.expander.get(transition);
                if !step.idle && self.allows(state, step, room) {
                    let node = slot as u8;
                    out.push(SystemAction::Step { node, cause, transition, keep: false });
                }
            }
        };
        let readiness = self.expander.readiness(state.nodes[slot]);
        for timer in readiness.timers.iter().copied() {
            if self.configuration().fires(self.expander.timer(timer)) {
                add(StepCause::Timer(timer));
            }
        }
        let bounds = self.bounds();
        if bounds.may_die(self.nodes()[slot]) {
            add(StepCause::Crash { power: false });
            add(StepCause::Start);
            if bounds.power_failures > 0 {
                add(StepCause::Crash { power: true });
            }
        }
        if readiness.permits.may_resume {
            add(StepCause::Resume);
        } else if readiness.permits.may_pause && self.must_pause_now(state, slot) {
            add(StepCause::Pause);
        }
    }

    /// Says if a node that is to stand still begins to in this state: a client does when something
    /// must happen at it. To stand still before that is the same as to have nothing to do.
    fn must_pause_now(&self, state: &SystemState<T::Slot>, slot: usize) -> bool {
        let is_urgent = |other: &T::Slot| {
            let flight = other.unpack();
            flight.left == 0 && self.expander.receiver(flight.message) == slot
        };
        matches!(self.nodes()[slot], NodeId::Client(_))
            && (self.expander.readiness(state.nodes[slot]).permits.is_due
                || state.in_flight().iter().any(is_urgent))
    }

    /// The same state half a tick later; `None` if something must happen before.
    fn half_a_tick_later(&self, state: &SystemState<T::Slot>) -> Option<SystemState<T::Slot>> {
        let readiness = |slot: usize| self.expander.readiness(state.nodes[slot]);
        let is_urgent = |other: &T::Slot| {
            let flight = other.unpack();
            flight.left == 0 && readiness(self.expander.receiver(flight.message)).permits.runs
        };
        if state.in_flight().iter().any(is_urgent) {
            return None;
        }
        let mut next = *state;
        for slot in 0..self.nodes().len() {
            next.nodes[slot] = readiness(slot).later?;
        }
        if let Some(symmetry) = &self.expander.symmetry {
            let nodes = state.nodes.iter().zip(&next.nodes).take(self.nodes().len());
            nodes.for_each(|(now, later)| self.expander.pair_later(symmetry, *now, *later));
        }
        let length = state.in_flight().len();
        for slot in &mut next.flights[..length] {
            let flight = slot.unpack();
            *slot = T::Slot::pack(InFlightMessage { left: sooner(flight.left), ..flight });
        }
        self.arrange(&mut next.flights[..length]);
        Some(next)
    }

    /// The state after an action; `None` if it cannot happen in this state.
    pub(crate) fn successor(
        &self,
        state: &SystemState<T::Slot>,
        action: SystemAction,
    ) -> Option<Successor<T::Slot>> {
        let next = self.successor_as(state, action, false)?;
        Some(Successor { state: self.canonical(next.state).0, ..next })
    }

    /// The same, with every node under its own name.
    pub(crate) fn plain_successor(
        &self,
        state: &SystemState<T::Slot>,
        action: SystemAction,
    ) -> Option<Successor<T::Slot>> {
        self.successor_as(state, action, true)
    }

    fn successor_as(
        &self,
        state: &SystemState<T::Slot>,
        action: SystemAction,
        plain: bool,
    ) -> Option<Successor<T::Slot>> {
        let mut next = *state;
        let goals = GoalSet::default();
        match action {
            SystemAction::PassTime => {
                Some(Successor { state: self.half_a_tick_later(state)?, goals })
            }
            SystemAction::Drop(flight) => {
                spend(&mut next.used.drops, self.bounds().drops);
                next.take(T::Slot::pack(flight)).then_some(Successor { state: next, goals })
            }
            SystemAction::Step { cause, transition, keep, .. } => {
                match cause {
                    StepCause::Message(_) if keep => {
                        spend(&mut next.used.duplicates, self.bounds().duplicates);
                    }
                    StepCause::Message(flight) if !next.take(T::Slot::pack(flight)) => return None,
                    _ => {}
                }
                let next = self.stepped(state, next, transition, plain)?;
                let news = next.goals.0 & !self.reached.load(Ordering::Relaxed);
                if news != 0 {
                    self.reached.fetch_or(news, Ordering::Relaxed);
                }
                Some(next)
            }
        }
    }

    fn stepped(
        &self,
        state: &SystemState<T::Slot>,
        mut next: SystemState<T::Slot>,
        number: u32,
        plain: bool,
    ) -> Option<Successor<T::Slot>> {
        let (observer, goals) = self.expander.seen(state, number, plain);
        let step = self.expander.get(number);
        next.observer = observer;
        next.nodes[usize::from(step.slot)] = step.after;
        if !step.sent.iter().all(|message| self.send(&mut next, *message)) {
            return None;
        }
        let (used, bounds) = (&mut next.used, self.bounds());
        match step.spends {
            Some(Bound::Retries) => spend(&mut used.retries, bounds.retries),
            Some(Bound::Failures) => spend(&mut used.failures, bounds.failures),
            Some(Bound::Expiries) => spend(&mut used.expiries, bounds.expiries),
            Some(Bound::ServerTimers) => spend(&mut used.server_timers, bounds.server_timers),
            _ => {}
        }
        if let StepEnd::Dead { power, .. } = step.end {
            spend(&mut used.crashes, bounds.crashes);
            if power {
                spend(&mut used.power_failures, bounds.power_failures);
            }
        }
        Some(Successor { state: next, goals })
    }

    fn send(&self, state: &mut SystemState<T::Slot>, message: u16) -> bool {
        let Bounds { in_order, link_room, .. } = *self.bounds();
        if in_order && link_room < u8::MAX {
            let link = self.expander.link(message);
            let on_link = |other: &&T::Slot| self.expander.link(other.unpack().message) == link;
            let mut there = state.in_flight().iter().filter(on_link);
            let (count, oldest) = (there.clone().count(), there.next().copied());
            if let Some(oldest) = oldest.filter(|_| count >= usize::from(link_room)) {
                self.cuts.count(Bound::LinkRoom);
                state.take(oldest);
            }
        }
        let sent = T::Slot::pack(InFlightMessage { message, left: self.expander.timing.delay() });
        let place = self.place(sent);
        state.send(sent, |other| self.place(other) <= place)
    }
}
