//! The liveness check: once faults stop, every pending call can still complete.
//!
//! For each reachable state and each pending acquire or release, the check needs a *witness*: a
//! continuation without crashes, losses or duplicates in which the call completes. Retries,
//! elections and expiries are allowed in it, beyond the bounds. Most witnesses are paths of the
//! explored graph, and are found by propagating backwards along its edges. For the remaining
//! states, `recovery` looks for one.

use crate::action::SystemAction;
use crate::node::StepEnd;
use crate::observer::PendingCalls;
use crate::state::{SystemState, Used};
use crate::state_space::StateSpace;
use crate::timing::Timing;
use hashbrown::HashTable;
use locklab_core::contract::Protocol;
use locklab_core::stable_hash::StableHasher;

/// The number of states between two checks for cancellation.
const CHECK_EVERY: usize = 64;

/// The explored states, and the steps between them that are not faults.
pub(super) struct Graph<'a, P: Protocol, T: Timing<P>> {
    model: &'a StateSpace<P, T>,
    states: Vec<SystemState<T::Slot>>,
    /// The calls of each state that have no witness yet.
    unresolved: Vec<PendingCalls>,
    /// Pairs of a target and a source.
    edges: Vec<(u32, u32)>,
    /// The calls that have a witness, by the fingerprint of the nodes and messages.
    witnessed: HashTable<(u64, u16)>,
}

/// The result of the check.
pub(super) enum Liveness {
    Live,
    /// No witness was found for a call in the state with this index.
    Stuck(u32),
    Cancelled,
}

impl<'a, P: Protocol, T: Timing<P>> Graph<'a, P, T> {
    pub(super) fn new(model: &'a StateSpace<P, T>) -> Self {
        let (states, unresolved, edges) = (Vec::new(), Vec::new(), Vec::new());
        Self { model, states, unresolved, edges, witnessed: HashTable::new() }
    }

    pub(super) fn add_state(&mut self, state: SystemState<T::Slot>) {
        self.unresolved.push(self.model.observer(&state).pending_calls());
        self.states.push(state);
    }

    pub(super) fn add_edge(&mut self, from: u32, action: SystemAction, to: u32) {
        if let SystemAction::Step { transition, keep: false, .. } = action
            && self.model.expander().get(transition).end == StepEnd::Whole
        {
            self.edges.push((to, from));
        }
    }

    /// Looks for all witnesses. The deepest states come first, because their witnesses also serve
    /// their predecessors.
    pub(super) fn check(&mut self, mut keep_going: impl FnMut() -> bool) -> Liveness {
        self.edges.sort_unstable();
        let count = self.states.len() as u32;
        self.propagate((0..count).collect());
        for (tried, index) in (0..count).rev().enumerate() {
            if tried % CHECK_EVERY == 0 && !keep_going() {
                return Liveness::Cancelled;
            }
            if !self.recovers(index) {
                return Liveness::Stuck(index);
            }
        }
        Liveness::Live
    }

    /// Returns true if every call of a state has a witness, or one can be found.
    pub(super) fn recovers(&mut self, index: u32) -> bool {
        let (state, wanted) = (self.states[index as usize], self.unresolved[index as usize]);
        if wanted.is_empty() {
            return true;
        }
        let key =
            StableHasher::hash_of(&SystemState { observer: 0, used: Used::default(), ..state });
        let entry = self.witnessed.entry(key, |(known, _)| *known == key, |(known, _)| *known);
        let (_, witnessed) = entry.or_insert((key, 0)).into_mut();
        let stuck = self.model.stuck_calls(&state, PendingCalls(wanted.0 & !*witnessed));
        if !stuck.is_ok_and(|calls| calls.is_empty()) {
            return false;
        }
        *witnessed |= wanted.0;
        self.unresolved[index as usize] = PendingCalls::default();
        self.propagate(vec![index]);
        true
    }

    /// Resolves each call that a successor has resolved, or no longer has.
    fn propagate(&mut self, mut changed: Vec<u32>) {
        while let Some(target) = changed.pop() {
            let remaining = self.unresolved[target as usize].0;
            let first = self.edges.partition_point(|(to, _)| *to < target);
            for (_, source) in self.edges[first..].iter().take_while(|(to, _)| *to == target) {
                let calls = &mut self.unresolved[*source as usize];
                if calls.0 & !remaining != 0 {
                    calls.0 &= remaining;
                    changed.push(*source);
                }
            }
        }
    }
}
