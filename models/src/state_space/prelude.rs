//! The initial state of a search: all nodes started and the configuration's prelude applied.

use super::StateSpace;
use crate::action::{StepCause, SystemAction};
use crate::observer::ObserverState;
use crate::state::{InFlightMessage, MessageSlot, SystemState, Used};
use crate::symmetry::Permutation;
use crate::timing::Timing;
use locklab_core::contract::Protocol;
use locklab_core::id::NodeId;
use locklab_core::model::{ModelConfig, PreludeStep};

impl<P: Protocol, T: Timing<P>> StateSpace<P, T> {
    /// Returns the state after all nodes have started, servers first, as in the simulator. No node
    /// crashes during its first start.
    pub(crate) fn started(&self) -> SystemState<T::Slot> {
        let ModelConfig { setting, watch, .. } = self.configuration();
        let observer = ObserverState::new(&setting.protocol, watch);
        let mut state = SystemState::empty(self.expander().observers.intern(observer));
        for (slot, node) in self.nodes().iter().enumerate() {
            let before_start = self.expander().stepper().before_start(*node);
            state.nodes[slot] = self.expander().locals.intern(before_start);
        }
        for slot in 0..self.nodes().len() {
            // Unlike a restart, the first start overtakes no message.
            let start = self.expander().bare(slot, state.nodes[slot], StepCause::Start)[0];
            state = self.stepped(state, start, true).expect("room for the first messages").state;
        }
        state
    }

    /// Returns the actions of the prelude, for a story.
    pub(crate) fn prelude(&self) -> Vec<SystemAction> {
        self.after_prelude(None).1
    }

    /// Returns the state after the prelude, and the actions that lead to it. If `places` is given,
    /// the prelude's nodes are permuted by it.
    ///
    /// # Panics
    ///
    /// If a step is not enabled in its state.
    pub(crate) fn after_prelude(
        &self,
        places: Option<&Permutation>,
    ) -> (SystemState<T::Slot>, Vec<SystemAction>) {
        let mut state = self.started();
        let mut actions = Vec::new();
        let prelude = self.configuration().prelude.as_ref();
        for step in prelude.iter().flat_map(|prelude| &prelude.steps) {
            let mut moves = 0;
            while let Some((slot, cause)) = self.cause_of(&state, step, places, moves) {
                let action = self.whole(&state, slot, cause);
                state = self.plain_successor(&state, action).expect("room for the messages").state;
                actions.push(action);
                moves += 1;
            }
        }
        (SystemState { used: Used::default(), ..state }, actions)
    }

    /// Returns the cause of the next move in a step of the prelude, after this many moves; `None`
    /// if the step is complete.
    fn cause_of(
        &self,
        state: &SystemState<T::Slot>,
        step: &PreludeStep<P>,
        places: Option<&Permutation>,
        moves: usize,
    ) -> Option<(usize, StepCause)> {
        let slot = |node: NodeId| {
            let slot = self.expander().slot(node);
            places.map_or(slot, |places| usize::from(places[slot]))
        };
        let first = |from: Option<usize>, to: Option<usize>| {
            let wanted = |flight: &InFlightMessage| {
                from.is_none_or(|from| self.expander().sender(flight.message) == from)
                    && to.is_none_or(|to| self.expander().receiver(flight.message) == to)
            };
            state.in_flight().iter().map(|slot| slot.unpack()).find(wanted)
        };
        let delivery = |flight: Option<InFlightMessage>| {
            let flight = flight.unwrap_or_else(|| panic!("{step:?} of a prelude has no message"));
            Some((self.expander().receiver(flight.message), StepCause::Message(flight)))
        };
        match (step, moves) {
            (PreludeStep::Fire(node, timer), 0) => {
                let timer = self.expander().number_of_timer(timer.clone());
                Some((slot(*node), StepCause::Timer(timer)))
            }
            (PreludeStep::Deliver { from, to }, 0) => {
                delivery(first(Some(slot(*from)), Some(slot(*to))))
            }
            (PreludeStep::Finds { node, whom }, _) => {
                let (node, whom) = (slot(*node), slot(*whom));
                match first(Some(node), Some(whom)) {
                    Some(_) => None,
                    None => delivery(first(Some(node), None).or_else(|| first(None, Some(node)))),
                }
            }
            (PreludeStep::Restart(node), 0) => {
                Some((slot(*node), StepCause::Crash { power: false }))
            }
            (PreludeStep::Restart(node), 1) => Some((slot(*node), StepCause::Start)),
            _ => None,
        }
    }

    /// Returns the first action for this cause, which is not interrupted by a crash.
    fn whole(&self, state: &SystemState<T::Slot>, slot: usize, cause: StepCause) -> SystemAction {
        let ways = self.expander().bare(slot, state.nodes[slot], cause);
        let transition = ways.first().copied();
        let transition =
            transition.unwrap_or_else(|| panic!("{cause:?} of a prelude is not enabled"));
        SystemAction::Step { node: slot as u8, cause, transition, keep: false }
    }
}
