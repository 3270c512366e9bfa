//! The state of an observer after a step.

use super::Expander;
use crate::node::StepEnd;
use crate::observer::{GoalSet, ObservedStep, ObserverState};
use crate::state::{MAX_NODES, SystemState};
use crate::timing::Timing;
use locklab_contract::contract::{Observation, Protocol, ServerStates, Servers};
use locklab_contract::id::{NodeId, ServerId};

/// The inputs of an observation: the previous observer state and the transition, packed into one
/// number, and the states of any other servers.
pub(super) type ObservationKey = (u64, u32);

/// The states of the servers, borrowed from their interned nodes.
struct BorrowedServers<'a, S>(Vec<Option<&'a S>>);

impl<S> ServerStates<S> for BorrowedServers<'_, S> {
    fn count(&self) -> usize {
        self.0.len()
    }

    fn state(&self, id: ServerId) -> Option<&S> {
        *self.0.get(id.index())?
    }
}

impl<P: Protocol, T: Timing<P>> Expander<P, T> {
    /// Returns the state of the observer after a step. With `plain`, its images under symmetry are
    /// not computed.
    pub(crate) fn seen(
        &self,
        state: &SystemState<T::Slot>,
        transition: u32,
        plain: bool,
    ) -> (u32, GoalSet) {
        let Some(key) = self.observation_key(state, transition) else {
            return (state.observer, GoalSet::default());
        };
        match &self.symmetry {
            None => self.observations.get_or_compute(key, || self.observed(key)),
            Some(_) if plain => self.bare_observations.get_or_compute(key, || self.observed(key)),
            Some(symmetry) => {
                self.observations.get_or_compute(key, || self.paired_observation(symmetry, key))
            }
        }
    }

    /// Computes and interns the state of the observer after a step, bypassing the cache.
    pub(super) fn observed(&self, key: ObservationKey) -> (u32, GoalSet) {
        let (observer, goals) = self.observer(key, |_| {});
        (self.observers.intern(observer), goals)
    }

    /// Returns true if the observations of a step depend on the servers' states.
    pub(super) fn observes_servers(&self, transition: u32) -> bool {
        matches!(self.nodes[usize::from(self.get(transition).slot)], NodeId::Server(_))
    }

    /// Returns the key of an observation, or `None` if the step has no observable effect.
    fn observation_key(&self, state: &SystemState<T::Slot>, number: u32) -> Option<ObservationKey> {
        let transition = self.get(number);
        let slot = usize::from(transition.slot);
        let server = self.observes_servers(number);
        let still = if server {
            transition.after == state.nodes[slot]
        } else {
            transition.end == StepEnd::Whole
        };
        if transition.seen == 0 && still && transition.panic.is_none() {
            return None;
        }
        let count = self.config.setting.protocol.servers();
        let others = if server && count > 1 {
            let mut others = [0; MAX_NODES];
            others[..count].copy_from_slice(&state.nodes[..count]);
            others[slot] = 0;
            self.server_states.intern(others)
        } else {
            0
        };
        Some((u64::from(state.observer) << 32 | u64::from(number), others))
    }

    /// Reports all observations of a step.
    pub(crate) fn report_step(
        &self,
        state: &SystemState<T::Slot>,
        transition: u32,
        listener: impl FnMut(&Observation),
    ) {
        if let Some(key) = self.observation_key(state, transition) {
            self.observer(key, listener);
        }
    }

    /// Returns the full state of the observer, and passes each observation to `listener`.
    fn observer(
        &self,
        (before, others): ObservationKey,
        listener: impl FnMut(&Observation),
    ) -> (ObserverState, GoalSet) {
        let mut observer = self.observers.get((before >> 32) as u32).clone();
        let transition = self.get(before as u32);
        if let Some(panic) = transition.panic {
            observer.note_panic(self.panics.get(panic));
            return (observer, GoalSet::default());
        }
        let setting = &self.config.setting;
        let node = self.nodes[usize::from(transition.slot)];
        let server = matches!(node, NodeId::Server(_));
        let servers_with = |own: u32| {
            let state = |slot: usize| {
                let is_own = slot == usize::from(transition.slot);
                let local = if is_own { own } else { self.server_states.get(others)[slot] };
                self.locals.get(local).server()
            };
            let slots = 0..setting.protocol.servers();
            BorrowedServers(slots.map(|slot| if server { state(slot) } else { None }).collect())
        };
        let during = servers_with(transition.during);
        let after_crash =
            (transition.end != StepEnd::Whole).then(|| servers_with(transition.after));
        let step = ObservedStep {
            protocol: &setting.protocol,
            locks: setting.workload.locks,
            node,
            during: Servers::of_states(&during),
            after_crash: after_crash.as_ref().map(|servers| Servers::of_states(servers)),
        };
        observer.note_expiries(node, self.events.get(transition.unreported));
        let mut goals = observer.see(&step, self.events.get(transition.seen), listener);
        if server {
            let servers = step.after_crash.unwrap_or(step.during);
            let landmarks = self.config.landmarks.iter().enumerate();
            let here = landmarks.filter(|(_, landmark)| (landmark.is_here)(servers));
            here.for_each(|(place, _)| goals.add_landmark(place));
        }
        (observer, goals)
    }
}
