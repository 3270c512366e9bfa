//! The liveness check, on the graph of an exhaustive search.
//!
//! 1. Where nothing is in flight and nothing was lost, the lock has no
//!    [unfinished work](Protocol::unfinished_work).
//! 2. Each pending acquire or release of each state has a *witness*: a continuation without faults
//!    in which it completes. Most witnesses are paths of the graph, and are found by propagating
//!    backwards along its edges. Those edges exclude the lock's timers, which fire there in any
//!    order. For the remaining states, `recovery` fires them in the order of their durations.
//! 3. The calls also complete with each tolerated minority of the servers down for good. Few edges
//!    avoid a server, so this needs a continuation for each state, and covers only a sample.

use crate::action::{StepCause, SystemAction};
use crate::observer::PendingCalls;
use crate::recovery::Minority;
use crate::state::{MAX_NODES, SystemState, Used};
use crate::state_space::StateSpace;
use crate::timing::Timing;
use hashbrown::HashTable;
use locklab_contract::contract::Protocol;
use locklab_contract::id::NodeId;
use locklab_contract::stable_hash::StableHasher;
use locklab_contract::system::SystemTimer;
use std::collections::{BTreeSet, VecDeque};

/// The number of states between two checks for cancellation.
const CHECK_EVERY: usize = 64;

/// The explored states, and the steps between them that are not faults.
pub(super) struct Graph<'a, P: Protocol, T: Timing<P>> {
    model: &'a StateSpace<P, T>,
    states: Vec<SystemState<T::Slot>>,
    /// The calls of each state that have no witness yet.
    unresolved: Vec<PendingCalls>,
    /// The steps that can be part of a witness, as pairs of a target and a source.
    edges: Vec<(u32, u32)>,
    /// The steps that lose nothing, each between its source and its target, sorted by source.
    lossless: Vec<(u32, SystemAction, u32)>,
    /// The calls that have a witness, by the fingerprint of the nodes and messages.
    witnessed: HashTable<(u64, u16)>,
}

/// The result of the check.
pub(super) enum Liveness {
    Live,
    /// This path ends with unfinished work.
    Unfinished(Vec<SystemAction>),
    /// No witness was found for a call in the state with this index, without these servers.
    Stuck(u32, Minority),
    Cancelled,
}

impl<'a, P: Protocol, T: Timing<P>> Graph<'a, P, T> {
    pub(super) fn new(model: &'a StateSpace<P, T>) -> Self {
        let (states, unresolved, edges) = (Vec::new(), Vec::new(), Vec::new());
        Self { model, states, unresolved, edges, lossless: Vec::new(), witnessed: HashTable::new() }
    }

    pub(super) fn add_state(&mut self, state: SystemState<T::Slot>) {
        self.unresolved.push(self.model.observer(&state).pending_calls());
        self.states.push(state);
    }

    pub(super) fn add_edge(&mut self, from: u32, action: SystemAction, to: u32) {
        let SystemAction::Step { cause, keep, .. } = action else { return };
        if !self.model.is_lossless(action) {
            return;
        }
        self.lossless.push((from, action, to));
        let is_of_lock = matches!(cause, StepCause::Timer(timer)
            if !matches!(self.model.expander().timer(timer), SystemTimer::Application(_)));
        if !keep && !is_of_lock {
            self.edges.push((to, from));
        }
    }

    /// Makes all three checks. The deepest states come first, because their witnesses also serve
    /// their predecessors.
    pub(super) fn check(&mut self, mut keep_going: impl FnMut() -> bool) -> Liveness {
        if let Some(path) = self.path_to_unfinished_work() {
            return Liveness::Unfinished(path);
        }
        self.edges.sort_unstable();
        let count = self.states.len() as u32;
        self.propagate((0..count).collect());
        let minorities = self.model.tolerance.minorities.iter().copied();
        let sampled = minorities.flat_map(|gone| self.sample(gone).map(move |index| (index, gone)));
        let sampled = Vec::from_iter(sampled);
        let starts = (0..count).rev().map(|index| (index, Minority::NONE)).chain(sampled);
        for (tried, (index, gone)) in starts.enumerate() {
            if tried % CHECK_EVERY == 0 && !keep_going() {
                return Liveness::Cancelled;
            }
            if !self.recovers(index, gone) {
                return Liveness::Stuck(index, gone);
            }
        }
        Liveness::Live
    }

    /// Searches the lossless steps breadth-first. The search itself may have reached the same states
    /// through a loss.
    fn path_to_unfinished_work(&mut self) -> Option<Vec<SystemAction>> {
        let lossless = std::mem::take(&mut self.lossless);
        let mut reached_by: Vec<Option<u32>> = vec![None; self.states.len()];
        let mut queue = VecDeque::from([0]);
        while let Some(index) = queue.pop_front() {
            if self.model.unfinished_work(&self.states[index as usize]).is_some() {
                let step_to = |at: u32| reached_by[at as usize].map(|it| lossless[it as usize]);
                let steps = std::iter::successors(step_to(index), |(from, ..)| step_to(*from));
                let mut path = Vec::from_iter(steps.map(|(_, action, _)| action));
                path.reverse();
                return Some(path);
            }
            let first = lossless.partition_point(|(from, ..)| *from < index);
            let steps = lossless[first..].iter().take_while(|(from, ..)| *from == index);
            for (&(.., to), step) in steps.zip(first as u32..) {
                if to != 0 && reached_by[to as usize].is_none() {
                    reached_by[to as usize] = Some(step);
                    queue.push_back(to);
                }
            }
        }
        None
    }

    /// Returns states with pending calls, evenly spread over the search. They differ in the states of
    /// the other servers, or in the clients that are down.
    fn sample(&self, gone: Minority) -> impl Iterator<Item = u32> + use<P, T> {
        let config = self.model.configuration();
        let mut seen = BTreeSet::new();
        let is_new = |(_, state): &(u32, &SystemState<T::Slot>)| {
            let mut key = [0; MAX_NODES];
            for (slot, (node, local)) in self.model.nodes().iter().zip(state.nodes).enumerate() {
                key[slot] = match node {
                    NodeId::Server(_) if !gone.contains(slot) => local,
                    NodeId::Client(_) => self.model.expander().locals.get(local).is_up().into(),
                    _ => 0,
                };
            }
            !self.model.observer(state).pending_calls().is_empty() && seen.insert(key)
        };
        let distinct = Vec::from_iter((0..).zip(&self.states).filter(is_new).map(|(at, _)| at));
        let stride = distinct.len().div_ceil(config.minority_starts.max(1)).max(1);
        distinct.into_iter().step_by(stride)
    }

    /// Returns true if every call of a state has a witness without these servers, or one can be found.
    pub(super) fn recovers(&mut self, index: u32, gone: Minority) -> bool {
        if gone != Minority::NONE {
            let state = &self.states[index as usize];
            let calls = self.model.observer(state).pending_calls();
            return self.model.hang(state, calls, gone).is_none();
        }
        let (state, wanted) = (self.states[index as usize], self.unresolved[index as usize]);
        if wanted.is_empty() {
            return true;
        }
        let key =
            StableHasher::hash_of(&SystemState { observer: 0, used: Used::default(), ..state });
        let entry = self.witnessed.entry(key, |(known, _)| *known == key, |(known, _)| *known);
        let (_, witnessed) = entry.or_insert((key, 0)).into_mut();
        if self.model.hang(&state, PendingCalls(wanted.0 & !*witnessed), gone).is_some() {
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
