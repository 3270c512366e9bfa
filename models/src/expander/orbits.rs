//! Computes the images of steps and observations under a permutation of symmetric nodes, by
//! executing each step for both nodes.

use super::{Expander, ObservationKey, Readiness, Transition, step_key};
use crate::action::StepCause;
use crate::observer::GoalSet;
use crate::state::{InFlightMessage, MAX_NODES, MessageSlot, SystemState};
use crate::symmetry::Symmetry;
use crate::timing::Timing;
use locklab_contract::contract::Protocol;

impl<P: Protocol, T: Timing<P>> Expander<P, T> {
    /// Records the images of the initial state. The first is that state itself, and each other one
    /// is its image under the permutation with the same index.
    pub(crate) fn pair_initial_states(
        &self,
        symmetry: &Symmetry,
        beginnings: &[SystemState<T::Slot>],
    ) {
        let permutations = symmetry.permutations();
        for slot in 0..self.nodes.len() {
            let counterpart = |(begun, places): (&SystemState<T::Slot>, &[u8; MAX_NODES])| {
                begun.nodes[usize::from(places[slot])]
            };
            let orbit: Vec<u32> = beginnings.iter().zip(permutations).map(counterpart).collect();
            self.pair_locals(symmetry, &orbit);
        }
        let observers: Vec<u32> = beginnings.iter().map(|begun| begun.observer).collect();
        self.pair_observers(symmetry, &observers);
        let message = |slot: &T::Slot| slot.unpack().message;
        let sent = beginnings.iter().map(|begun| begun.in_flight().iter().map(message).collect());
        let sent: Vec<Vec<u16>> = sent.collect();
        let sent: Vec<&[u16]> = sent.iter().map(Vec::as_slice).collect();
        self.pair_messages(symmetry, &sent);
    }

    /// The transitions that a cause leads to, with their images.
    pub(super) fn paired_choice(
        &self,
        symmetry: &Symmetry,
        slot: usize,
        local: u32,
        cause: StepCause,
    ) -> u32 {
        let bare = |slot, local, cause| {
            self.bare_steps.get_or_compute(step_key(slot, local, cause), || {
                self.choice(slot, local, cause, true)
            })
        };
        let choice = bare(slot, local, cause);
        if symmetry.contradiction().is_some() {
            return choice;
        }
        let mut choices = vec![self.choices.get(choice)];
        for (permutation, places) in symmetry.permutations().iter().enumerate().skip(1) {
            let cause = match cause {
                StepCause::Message(flight) => {
                    let image = symmetry.messages.get(permutation, u32::from(flight.message) - 1);
                    let image =
                        image.map(|image| InFlightMessage { message: image as u16 + 1, ..flight });
                    image.map(StepCause::Message)
                }
                StepCause::Timer(timer) => {
                    let timer = symmetry.timers.get(permutation, timer.into());
                    timer.map(|timer| StepCause::Timer(timer as u16))
                }
                StepCause::Start
                | StepCause::Crash { .. }
                | StepCause::Pause
                | StepCause::Resume => Some(cause),
            };
            let local = symmetry.locals.get(permutation, local);
            let (Some(local), Some(cause)) = (local, cause) else {
                symmetry.contradict(|| "a step has no symmetric counterpart".to_owned());
                return choice;
            };
            choices.push(self.choices.get(bare(usize::from(places[slot]), local, cause)));
        }
        if choices.iter().any(|choice| choice.len() != choices[0].len()) {
            symmetry.contradict(|| "a step has more outcomes at one node".to_owned());
            return choice;
        }
        for path in 0..choices[0].len() {
            let orbit: Vec<u32> = choices.iter().map(|choice| choice[path]).collect();
            self.pair_transitions(symmetry, &orbit);
        }
        choice
    }

    fn pair_transitions(&self, symmetry: &Symmetry, orbit: &[u32]) {
        if symmetry.state(&symmetry.transitions, "step", orbit) {
            return;
        }
        let transitions: Vec<_> = orbit.iter().map(|transition| self.get(*transition)).collect();
        let first = transitions[0];
        for (transition, places) in transitions.iter().zip(symmetry.permutations()) {
            let terms = |of: &Transition| {
                let cost = (of.spends, of.faults, of.silent, of.invisible);
                (of.idle, cost, of.beyond, of.asks, of.end, of.seen == 0, of.sent.len())
            };
            let same = terms(transition) == terms(first);
            if !same || transition.slot != places[usize::from(first.slot)] {
                symmetry
                    .contradict(|| format!("{transition:?} is not the counterpart of {first:?}"));
                return;
            }
        }
        let after: Vec<u32> = transitions.iter().map(|transition| transition.after).collect();
        self.pair_locals(symmetry, &after);
        let during: Vec<u32> = transitions.iter().map(|transition| transition.during).collect();
        self.pair_locals(symmetry, &during);
        let sent: Vec<&[u16]> =
            transitions.iter().map(|transition| transition.sent.as_slice()).collect();
        self.pair_messages(symmetry, &sent);
    }

    /// Pairs the nth message sent on each link with the nth message sent on the corresponding link.
    fn pair_messages(&self, symmetry: &Symmetry, sent: &[&[u16]]) {
        for (place, message) in sent[0].iter().enumerate() {
            let link = self.ends(*message);
            let on_link = |other: &&u16| self.ends(**other) == link;
            let rank = sent[0][..place].iter().filter(on_link).count();
            let mut orbit = Vec::new();
            for (sent, places) in sent.iter().zip(symmetry.permutations()) {
                let link = link.map(|end| usize::from(places[end]));
                let mut there = sent.iter().filter(|other| self.ends(**other) == link);
                let Some(counterpart) = there.nth(rank) else {
                    symmetry.contradict(|| {
                        format!("no symmetric counterpart of {:?} is sent", self.message(*message))
                    });
                    return;
                };
                orbit.push(u32::from(*counterpart) - 1);
            }
            symmetry.state(&symmetry.messages, "message", &orbit);
        }
    }

    fn ends(&self, message: u16) -> [usize; 2] {
        [self.sender(message), self.receiver(message)]
    }

    /// Records the images of a node half a tick later, unless they are known.
    pub(crate) fn pair_later(&self, symmetry: &Symmetry, now: u32, later: u32) {
        let permutations = 0..symmetry.permutations().len();
        // The image of the last permutation is recorded last.
        let is_known = symmetry.locals.get(permutations.end - 1, later).is_some();
        if is_known || symmetry.contradiction().is_some() {
            return;
        }
        let image = |permutation| self.readiness(symmetry.locals.get(permutation, now)?).later;
        match permutations.map(image).collect::<Option<Vec<u32>>>() {
            Some(orbit) => self.pair_locals(symmetry, &orbit),
            None => symmetry.contradict(|| "time advances at only one node".to_owned()),
        }
    }

    /// Records the images of a node and its armed timers. A timer without a known image maps to
    /// itself if possible, and otherwise to any unpaired timer.
    fn pair_locals(&self, symmetry: &Symmetry, orbit: &[u32]) {
        if symmetry.state(&symmetry.locals, "node", orbit) {
            return;
        }
        let ready: Vec<&Readiness> = orbit.iter().map(|local| self.readiness(*local)).collect();
        let moves = |one: &Readiness| (one.timers.len(), one.permits, one.later.is_some());
        if ready.iter().any(|one| moves(one) != moves(ready[0])) {
            symmetry.contradict(|| "a node has more moves than its counterpart".to_owned());
            return;
        }
        let sets: Vec<&[u16]> = ready.iter().map(|one| one.timers.as_slice()).collect();
        let mut orbits: Vec<Vec<u32>> = sets[0].iter().map(|timer| vec![(*timer).into()]).collect();
        for (permutation, set) in sets.iter().enumerate().skip(1) {
            let mut left: Vec<u32> = set.iter().copied().map(u32::from).collect();
            let mut take = |timer: u32| {
                let place = left.iter().position(|other| *other == timer)?;
                Some(left.remove(place))
            };
            let known = |timer: &u16| symmetry.timers.get(permutation, (*timer).into());
            let mut found: Vec<Option<u32>> =
                sets[0].iter().map(|timer| take(known(timer)?)).collect();
            for (timer, found) in sets[0].iter().zip(&mut found) {
                *found = found.or_else(|| take((*timer).into()));
            }
            for (orbit, found) in orbits.iter_mut().zip(found) {
                orbit.push(found.unwrap_or_else(|| left.remove(0)));
            }
        }
        for orbit in orbits {
            symmetry.state(&symmetry.timers, "timer", &orbit);
        }
    }

    fn pair_observers(&self, symmetry: &Symmetry, orbit: &[u32]) {
        let broken = |observer: &u32| &self.observers.get(*observer).broken;
        if orbit.iter().any(|observer| broken(observer) != broken(&orbit[0])) {
            symmetry
                .contradict(|| "a violation at one node has no symmetric counterpart".to_owned());
        }
        symmetry.state(&symmetry.observers, "view", orbit);
    }

    /// The state of an observer after a step, with its images.
    pub(super) fn paired_observation(
        &self,
        symmetry: &Symmetry,
        key: ObservationKey,
    ) -> (u32, GoalSet) {
        let bare = |key| self.bare_observations.get_or_compute(key, || self.observed(key));
        let observed = bare(key);
        let mut orbit = vec![observed.0];
        for permutation in 1..symmetry.permutations().len() {
            let Some(key) = self.permuted_key(symmetry, permutation, key) else {
                symmetry.contradict(|| "an observation has no counterpart".to_owned());
                return observed;
            };
            let (observer, goals) = bare(key);
            if goals != observed.1 {
                symmetry.contradict(|| {
                    "a goal reached by one node is not reached by its counterpart".to_owned()
                });
            }
            orbit.push(observer);
        }
        self.pair_observers(symmetry, &orbit);
        observed
    }

    fn permuted_key(
        &self,
        symmetry: &Symmetry,
        permutation: usize,
        (before, servers): ObservationKey,
    ) -> Option<ObservationKey> {
        let observer = symmetry.observers.get(permutation, (before >> 32) as u32)?;
        let transition = symmetry.transitions.get(permutation, before as u32)?;
        let count = self.config.setting.protocol.servers();
        if count < 2 || !self.observes_servers(before as u32) {
            return Some((u64::from(observer) << 32 | u64::from(transition), 0));
        }
        let mut permuted = [0; MAX_NODES];
        let stepped = usize::from(self.get(before as u32).slot);
        let servers = self.server_states.get(servers);
        for (place, to) in symmetry.permutations()[permutation].iter().enumerate().take(count) {
            if place != stepped {
                permuted[usize::from(*to)] = symmetry.locals.get(permutation, servers[place])?;
            }
        }
        let servers = self.server_states.intern(permuted);
        Some((u64::from(observer) << 32 | u64::from(transition), servers))
    }
}
