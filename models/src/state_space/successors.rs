//! The enabled steps of a state and their successors.

use super::StateSpace;
use crate::action::{StepCause, SystemAction};
use crate::cuts::Bound;
use crate::expander::Transition;
use crate::node::StepEnd;
use crate::observer::GoalSet;
use crate::state::{InFlightMessage, MessageSlot, NEVER, SystemState, sooner};
use crate::timing::Timing;
use locklab_contract::contract::{Guarantee, Protocol};
use locklab_contract::id::NodeId;
use locklab_contract::model::Bounds;
use std::sync::atomic::Ordering;

/// Counts an event, unless it is unbounded: a count that nothing reads would only split states.
pub(super) fn spend(used: &mut u8, bound: u8) {
    if bound < u8::MAX {
        *used = used.saturating_add(1);
    }
}

/// The result of an action.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Successor<S> {
    pub(crate) state: SystemState<S>,
    /// The goals that the action reached.
    pub(crate) goals: GoalSet,
    /// The position in `state` of the node that took the step.
    pub(crate) stepped: u8,
}

impl<S> Successor<S> {
    fn without_step(state: SystemState<S>) -> Self {
        Self { state, goals: GoalSet::default(), stepped: 0 }
    }
}

impl<P: Protocol, T: Timing<P>> StateSpace<P, T> {
    /// Returns the number of further messages that may be in flight.
    fn room(&self, state: &SystemState<T::Slot>) -> usize {
        usize::from(self.bounds().in_flight).saturating_sub(state.in_flight().len())
    }

    fn allows_faults(&self, state: &SystemState<T::Slot>, faults: u8) -> bool {
        state.used.faults.saturating_add(faults) <= self.bounds().faults
    }

    pub(super) fn crashes_interrupt(&self) -> bool {
        !(self.bounds().delays.is_some() && self.bounds().crashes_when_idle)
    }

    /// Returns true if the bounds allow another crash.
    pub(super) fn allows_crash(&self, state: &SystemState<T::Slot>) -> bool {
        state.used.crashes < self.bounds().crashes && self.allows_faults(state, 1)
    }

    fn exceeds_total_acquires(&self, state: &SystemState<T::Slot>, step: &Transition) -> bool {
        let limit = self.bounds().total_acquires;
        let others = (0..self.nodes().len()).filter(|slot| *slot != usize::from(step.slot));
        let acquires = others.map(|slot| self.expander.locals.get(state.nodes[slot]).acquires);
        limit < u8::MAX && step.asks > 0 && acquires.fold(step.asks, u8::saturating_add) > limit
    }

    /// Returns true if the bounds allow a step, and otherwise counts it as pruned.
    fn allows(&self, state: &SystemState<T::Slot>, step: &Transition, room: usize) -> bool {
        let bounds = self.bounds();
        let used = &state.used;
        // The step was computed anyway, and it is wrong whether or not the bounds allow it.
        if step.breaks_rule && step.end == StepEnd::Whole && step.sent.len() <= room {
            return true;
        }
        if let StepEnd::Dead { power, .. } = step.end {
            let spent = used.crashes >= bounds.crashes
                || power && used.power_failures >= bounds.power_failures;
            if spent {
                return false;
            }
        }
        if !self.allows_faults(state, step.faults)
            || step.silent && used.silent_timers >= bounds.silent_timers
        {
            let is_server = matches!(self.nodes()[usize::from(step.slot)], NodeId::Server(_));
            let timers = if is_server { Bound::ServerTimers } else { Bound::Retries };
            self.cuts.count(step.spends.unwrap_or(timers));
            return false;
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
            _ if self.exceeds_total_acquires(state, step) => Some(Bound::Acquires),
            _ if step.sent.len() > room => Some(Bound::InFlight),
            _ => None,
        };
        if let Some(bound) = cut {
            self.cuts.count(bound);
        }
        cut.is_none()
    }

    /// Returns true if a step has no effect and need not be taken. It still consumes its timer or
    /// message, which matters for liveness.
    fn omits(&self, step: &Transition) -> bool {
        step.idle && !self.configuration().watch.contains(&Guarantee::Progress)
    }

    /// Lists the actions that a search follows from a state: none after a violation.
    pub(crate) fn actions_of(&self, state: &SystemState<T::Slot>, out: &mut Vec<SystemAction>) {
        if self.broken(state).is_empty() {
            self.moves_of(state, out);
        }
    }

    /// Lists the enabled actions of a state.
    pub(crate) fn moves_of(&self, state: &SystemState<T::Slot>, out: &mut Vec<SystemAction>) {
        let bounds = self.bounds();
        if bounds.delays.is_some() {
            return self.timely_moves(state, out);
        }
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
            self.deliveries(state, flight, flight.left == NEVER && bounds.may_lose(), out);
            self.drop_of(state, flight, out);
        }
        for slot in 0..self.active_nodes() {
            self.timers_of(state, slot, out);
            self.crashes_of(state, slot, out);
            self.restart_of(state, slot, out);
            if T::PASSES {
                self.pauses_of(state, slot, out);
            }
        }
        if T::PASSES && self.half_a_tick_later(state).is_some_and(|later| later != *state) {
            out.push(SystemAction::PassTime);
        }
    }

    /// Lists the actions that one cause leads to at a node.
    pub(crate) fn actions_by(
        &self,
        state: &SystemState<T::Slot>,
        slot: usize,
        cause: StepCause,
        out: &mut Vec<SystemAction>,
    ) {
        match cause {
            StepCause::Message(flight) => self.deliveries(state, flight, false, out),
            _ => self.steps_of(state, slot, cause, out),
        }
    }

    /// Lists the deliveries of a message. If it `may_wait` forever, one without effect is omitted.
    pub(super) fn deliveries(
        &self,
        state: &SystemState<T::Slot>,
        flight: InFlightMessage,
        may_wait: bool,
        out: &mut Vec<SystemAction>,
    ) {
        let slot = self.expander.receiver(flight.message);
        let runs = || self.expander.readiness(state.nodes[slot]).permits.runs;
        if T::PASSES && (!runs() || self.expander.timing.is_too_new(flight)) {
            return;
        }
        let (cause, room) = (StepCause::Message(flight), self.room(state));
        for transition in self.transitions(state, slot, cause).iter().copied() {
            let step = self.expander.get(transition);
            if may_wait && self.omits(step) || !self.allows(state, step, room + 1) {
                continue;
            }
            let node = slot as u8;
            out.push(SystemAction::Step { node, cause, transition, keep: false });
            let may_duplicate = state.used.duplicates < self.bounds().duplicates
                && self.allows_faults(state, step.faults + 1);
            if may_duplicate && !step.idle && step.sent.len() <= room {
                out.push(SystemAction::Step { node, cause, transition, keep: true });
            }
        }
    }

    pub(super) fn drop_of(
        &self,
        state: &SystemState<T::Slot>,
        flight: InFlightMessage,
        out: &mut Vec<SystemAction>,
    ) {
        if state.used.drops < self.bounds().drops && self.allows_faults(state, 1) {
            out.push(SystemAction::Drop(flight));
        }
    }

    /// Lists the steps that a cause other than a message leads to.
    fn steps_of(
        &self,
        state: &SystemState<T::Slot>,
        slot: usize,
        cause: StepCause,
        out: &mut Vec<SystemAction>,
    ) {
        for transition in self.transitions(state, slot, cause).iter().copied() {
            let step = self.expander.get(transition);
            if !self.omits(step) && self.allows(state, step, self.room(state)) {
                out.push(SystemAction::Step { node: slot as u8, cause, transition, keep: false });
            }
        }
    }

    pub(super) fn timers_of(
        &self,
        state: &SystemState<T::Slot>,
        slot: usize,
        out: &mut Vec<SystemAction>,
    ) {
        for timer in self.expander.readiness(state.nodes[slot]).timers.iter().copied() {
            if self.configuration().fires(self.expander.timer(timer)) {
                self.steps_of(state, slot, StepCause::Timer(timer), out);
            }
        }
    }

    pub(super) fn crashes_of(
        &self,
        state: &SystemState<T::Slot>,
        slot: usize,
        out: &mut Vec<SystemAction>,
    ) {
        if self.bounds().may_die(self.nodes()[slot]) && self.allows_crash(state) {
            self.steps_of(state, slot, StepCause::Crash { power: false }, out);
            if self.bounds().power_failures > 0 {
                self.steps_of(state, slot, StepCause::Crash { power: true }, out);
            }
        }
    }

    pub(super) fn restart_of(
        &self,
        state: &SystemState<T::Slot>,
        slot: usize,
        out: &mut Vec<SystemAction>,
    ) {
        if !self.expander.locals.get(state.nodes[slot]).is_up() {
            self.steps_of(state, slot, StepCause::Start, out);
        }
    }

    fn pauses_of(&self, state: &SystemState<T::Slot>, slot: usize, out: &mut Vec<SystemAction>) {
        let permits = self.expander.readiness(state.nodes[slot]).permits;
        if permits.may_resume {
            self.steps_of(state, slot, StepCause::Resume, out);
        } else if permits.may_pause && self.must_pause_now(state, slot) {
            self.steps_of(state, slot, StepCause::Pause, out);
        }
    }

    /// Returns true if a client must take a step now unless it pauses. An earlier pause is
    /// indistinguishable from having nothing to do.
    fn must_pause_now(&self, state: &SystemState<T::Slot>, slot: usize) -> bool {
        let is_urgent = |other: &T::Slot| {
            let flight = other.unpack();
            flight.left == 0 && self.expander.receiver(flight.message) == slot
        };
        matches!(self.nodes()[slot], NodeId::Client(_))
            && (self.expander.readiness(state.nodes[slot]).permits.is_due
                || state.in_flight().iter().any(is_urgent))
    }

    /// Returns the state half a tick later; `None` if a step is due before that.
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
        for (slot, node) in next.nodes[..self.nodes().len()].iter_mut().enumerate() {
            *node = readiness(slot).later?;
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

    /// Returns the reduced state after an action; `None` if the action is not enabled.
    pub(crate) fn successor(
        &self,
        state: &SystemState<T::Slot>,
        action: SystemAction,
    ) -> Option<Successor<T::Slot>> {
        let mut next = self.successor_as(state, action, false)?;
        self.discard_dead_messages(&mut next.state);
        if let Some(symmetry) = &self.expander.symmetry {
            let permutation;
            (next.state, permutation) = self.canonical(next.state);
            next.stepped = symmetry.permutations()[permutation][usize::from(next.stepped)];
        }
        Some(next)
    }

    /// Returns the state after an action, without permuting nodes or discarding messages.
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
        let bounds = self.bounds();
        match action {
            SystemAction::PassTime => self.half_a_tick_later(state).map(Successor::without_step),
            SystemAction::Drop(flight) => {
                let mut next = self.before_step(state, StepCause::Message(flight), false)?;
                spend(&mut next.used.drops, bounds.drops);
                spend(&mut next.used.faults, bounds.faults);
                Some(Successor::without_step(next))
            }
            SystemAction::Step { cause, transition, keep, .. } => {
                let mut next = self.before_step(state, cause, keep)?;
                if keep {
                    spend(&mut next.used.duplicates, bounds.duplicates);
                    spend(&mut next.used.faults, bounds.faults);
                }
                let next = self.stepped(next, transition, plain)?;
                let news = next.goals.0 & !self.reached.load(Ordering::Relaxed);
                if news != 0 {
                    self.reached.fetch_or(news, Ordering::Relaxed);
                }
                Some(next)
            }
        }
    }

    /// Removes the message that causes a step, unless a duplicate is kept.
    fn before_step(
        &self,
        state: &SystemState<T::Slot>,
        cause: StepCause,
        keep: bool,
    ) -> Option<SystemState<T::Slot>> {
        if self.bounds().delays.is_some() {
            return self.overtaken(state, cause, keep);
        }
        let mut next = *state;
        match cause {
            StepCause::Message(flight) if !keep => next.take(T::Slot::pack(flight)).then_some(next),
            _ => Some(next),
        }
    }

    pub(super) fn stepped(
        &self,
        mut next: SystemState<T::Slot>,
        number: u32,
        plain: bool,
    ) -> Option<Successor<T::Slot>> {
        let (observer, goals) = self.expander.seen(&next, number, plain);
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
        if step.silent {
            spend(&mut used.silent_timers, bounds.silent_timers);
        }
        (0..step.faults).for_each(|_| spend(&mut used.faults, bounds.faults));
        if let StepEnd::Dead { power, .. } = step.end {
            spend(&mut used.crashes, bounds.crashes);
            if power {
                spend(&mut used.power_failures, bounds.power_failures);
            }
        }
        Some(Successor { state: next, goals, stepped: step.slot })
    }

    fn send(&self, state: &mut SystemState<T::Slot>, message: u16) -> bool {
        let Bounds { in_order, link_room, delays, .. } = *self.bounds();
        let flight = InFlightMessage { message, left: self.expander.timing.delay() };
        if delays.is_some() {
            return self.enqueue(state, flight);
        }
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
        let sent = T::Slot::pack(flight);
        let place = self.place(sent);
        state.send(sent, |other| self.place(other) <= place)
    }
}
