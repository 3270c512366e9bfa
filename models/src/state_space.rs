//! The state space: every interleaving of a system's steps, within bounds.
//!
//! # Design
//!
//! A protocol that repeats forever, with elections or heartbeats, is bounded by a
//! `StateConstraint`, such as a maximum number of terms and log entries. A `Prelude` starts the
//! search in an interesting state, for example with an elected leader and open sessions. The Raft
//! models' links hold one message, which a newer message replaces.

mod prelude;
mod successors;
mod timely;

pub(crate) use successors::Successor;

use crate::action::{StepCause, SystemAction};
use crate::cuts::Cuts;
use crate::expander::Expander;
use crate::observer::{GoalSet, ObserverState};
use crate::recovery::Tolerance;
use crate::reduction::dead_messages::DeadMessages;
use crate::reduction::{Reductions, storage};
use crate::state::{MAX_NODES, MessageSlot, SystemState};
use crate::symmetry::Symmetry;
use crate::timing::{Timing, Untimed};
use locklab_contract::contract::{Guarantee, Protocol};
use locklab_contract::goal::Goal;
use locklab_contract::id::NodeId;
use locklab_contract::model::{Bounds, ModelConfig};
use locklab_contract::system::System;
use locklab_core::spec::Verdict;
use std::sync::atomic::{AtomicU32, Ordering};

/// All interleavings of a system that the bounds allow, in a timed or untimed model.
#[derive(Debug)]
pub struct StateSpace<P: Protocol, T: Timing<P>> {
    expander: Expander<P, T>,
    reductions: Reductions,
    dead_messages: DeadMessages,
    cuts: Cuts,
    reached: AtomicU32,
    begin: SystemState<T::Slot>,
    /// What the lock promises about progress.
    pub(crate) tolerance: Tolerance,
    prelude: Vec<SystemAction>,
    prelude_failure: Option<String>,
}

/// The untimed model, in which any armed timer can fire at any moment.
pub type LockModel<P> = StateSpace<P, Untimed>;

impl<P: Protocol> LockModel<P> {
    /// Creates a model of this configuration.
    ///
    /// # Panics
    ///
    /// Panics if the configuration has more than [`MAX_NODES`] nodes.
    pub fn new(config: ModelConfig<P>) -> Self {
        Self::with_timing(config, Untimed)
    }

    /// Creates a model with reductions that are [applicable](Reductions::applicable) to it.
    pub(crate) fn reduced(config: ModelConfig<P>, reductions: Reductions) -> Self {
        Self::build(config, Untimed, reductions)
    }
}

impl<P: Protocol, T: Timing<P>> StateSpace<P, T> {
    pub(crate) fn with_timing(config: ModelConfig<P>, timing: T) -> Self {
        let reductions = Reductions::SYMMETRY.applicable(&config);
        Self::build(config, timing, reductions)
    }

    fn build(config: ModelConfig<P>, timing: T, reductions: Reductions) -> Self {
        let nodes: Vec<NodeId> = System::new(&config.setting).nodes().collect();
        assert!(nodes.len() <= MAX_NODES, "a state supports at most {MAX_NODES} nodes");
        let symmetry =
            Symmetry::new(&nodes, &config.symmetric_nodes).filter(|_| reductions.symmetry);
        let mut model = Self {
            tolerance: Tolerance::of(&config.setting.protocol),
            expander: Expander::new(config, timing, nodes, symmetry, reductions.storage),
            reductions,
            dead_messages: DeadMessages::default(),
            cuts: Cuts::default(),
            reached: AtomicU32::new(0),
            begin: SystemState::empty(0),
            prelude: Vec::new(),
            prelude_failure: None,
        };
        model.run_prelude();
        if let Some(symmetry) = &model.expander.symmetry {
            let begun = symmetry.permutations().iter().map(|places| model.permuted_begin(places));
            match begun.collect::<Option<Vec<_>>>() {
                Some(beginnings) => model.expander.pair_initial_states(symmetry, &beginnings),
                None => symmetry.contradict(|| "they cannot swap roles in the prelude".to_owned()),
            }
        }
        model.reset();
        model
    }

    /// Returns the model's configuration.
    pub(crate) fn configuration(&self) -> &ModelConfig<P> {
        &self.expander.config
    }

    /// Returns the number of steps that each bound pruned.
    pub(crate) fn cuts(&self) -> &Cuts {
        &self.cuts
    }

    /// Returns true if the search has reached a goal.
    pub(crate) fn has_reached(&self, goal: Goal) -> bool {
        GoalSet(self.reached.load(Ordering::Relaxed)).contains(goal)
    }

    /// Returns true if the search has passed a landmark.
    pub(crate) fn has_passed(&self, landmark: usize) -> bool {
        GoalSet(self.reached.load(Ordering::Relaxed)).has_landmark(landmark)
    }

    /// Returns the watched guarantees that no path has exercised, each with the reason. Do not call
    /// it during a search.
    pub(crate) fn not_exercised(&self) -> Vec<(Guarantee, String)> {
        let idle = |guarantee: &Guarantee| {
            let is_derived = self.reductions.storage && storage::DERIVED.contains(guarantee);
            let monitored = if is_derived { Guarantee::TokenOrder } else { *guarantee };
            Some((*guarantee, self.why_not_exercised(monitored)?))
        };
        self.configuration().watch.iter().filter_map(idle).collect()
    }

    /// Returns why a guarantee was never exercised, or `None` if it was. All observer states are
    /// retained, so their monitors can be queried.
    fn why_not_exercised(&self, guarantee: Guarantee) -> Option<String> {
        let mut reasons = Vec::new();
        for observer in self.expander.observers.values() {
            let Verdict::NotExercised { reason } = observer.verdict(guarantee) else { return None };
            if !reasons.contains(&reason) {
                reasons.push(reason);
            }
        }
        // The first reason is that of the initial state. The smallest of the others does not depend
        // on the search order.
        let first = reasons.first().cloned();
        reasons.into_iter().skip(1).min().or(first)
    }

    pub(crate) fn expander(&self) -> &Expander<P, T> {
        &self.expander
    }

    pub(crate) fn reductions(&self) -> Reductions {
        self.reductions
    }

    pub(crate) fn discard_dead_messages(&self, state: &mut SystemState<T::Slot>) {
        if self.reductions.dead_messages {
            self.dead_messages.discard(&self.expander, state);
        }
    }

    /// Returns true if the messages that the last search discarded were dead.
    pub(crate) fn verify_dead_messages(&self) -> bool {
        !self.reductions.dead_messages || self.dead_messages.verify(&self.expander)
    }

    /// Returns the number of nodes that take steps. The storage is the last node.
    fn active_nodes(&self) -> usize {
        self.nodes().len() - usize::from(self.reductions.storage)
    }

    pub(crate) fn nodes(&self) -> &[NodeId] {
        &self.expander.nodes
    }

    /// Assembles the nodes of a state.
    pub(crate) fn system(&self, state: &SystemState<T::Slot>) -> System<P> {
        let mut system = System::new(&self.configuration().setting);
        for (node, local) in self.nodes().iter().zip(state.nodes) {
            system.put(*node, self.expander.locals.get(local).part.clone());
        }
        system
    }

    pub(crate) fn observer(&self, state: &SystemState<T::Slot>) -> &ObserverState {
        self.expander.observers.get(state.observer)
    }

    /// The watched guarantees that are broken in a state.
    pub(crate) fn broken(&self, state: &SystemState<T::Slot>) -> &[Guarantee] {
        &self.observer(state).broken
    }

    /// Returns the canonical initial state, after all nodes have started and the prelude has run.
    pub(crate) fn begin(&self) -> SystemState<T::Slot> {
        self.canonical(self.begin).0
    }

    /// Returns the initial state without permuting symmetric nodes.
    pub(crate) fn plain_begin(&self) -> SystemState<T::Slot> {
        self.begin
    }

    /// Returns the canonical state among all permutations of symmetric nodes, and the permutation
    /// that yields it.
    fn canonical(&self, state: SystemState<T::Slot>) -> (SystemState<T::Slot>, usize) {
        match &self.expander.symmetry {
            None => (state, 0),
            Some(symmetry) => symmetry.canonical(state, |slots| self.arrange(slots)),
        }
    }

    /// Returns the number of states that a canonical state represents.
    pub fn stands_for(&self, state: &SystemState<T::Slot>) -> usize {
        let Some(symmetry) = &self.expander.symmetry else {
            return 1;
        };
        let permutations = 0..symmetry.permutations().len();
        let arrange = |slots: &mut [T::Slot]| self.arrange(slots);
        let all = permutations.filter_map(|one| symmetry.permuted(state, one, arrange));
        all.collect::<std::collections::BTreeSet<_>>().len()
    }

    /// Returns the sort key of a message in flight.
    fn place(&self, slot: T::Slot) -> (u32, u16) {
        let flight = slot.unpack();
        T::order(self.expander.link(flight.message), flight, self.bounds().in_order)
    }

    /// Sorts messages into the order in which a state stores them.
    pub(crate) fn arrange(&self, slots: &mut [T::Slot]) {
        slots.sort_by_key(|slot| self.place(*slot));
    }

    /// Returns why nodes that were declared symmetric are not, if that was detected. The search so
    /// far then proves nothing.
    pub fn contradiction(&self) -> Option<&str> {
        self.expander.symmetry.as_ref()?.contradiction()
    }

    pub(crate) fn bounds(&self) -> &Bounds {
        &self.expander.config.bounds
    }

    pub(crate) fn transitions(
        &self,
        state: &SystemState<T::Slot>,
        slot: usize,
        cause: StepCause,
    ) -> &[u32] {
        let may_crash = self.crashes_interrupt() && self.allows_crash(state);
        self.expander.transitions(slot, state.nodes[slot], cause, may_crash)
    }

    /// Resets the pruning counts and the reached goals.
    pub(crate) fn reset(&self) {
        self.cuts.clear();
        self.reached.store(0, Ordering::Relaxed);
    }
}
