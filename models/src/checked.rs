//! Adapts the model to stateright's interface.

use crate::action::SystemAction;
use crate::state::SystemState;
use crate::state_space::StateSpace;
use crate::timing::Timing;
use locklab_contract::contract::{Guarantee, Protocol};
use locklab_contract::goal::Goal;
use stateright::{Model, Property};

/// stateright takes function pointers, so each guarantee and each goal has its own function.
type Condition<P, T> = fn(&StateSpace<P, T>, &SystemState<<T as Timing<P>>::Slot>) -> bool;

fn holds<P: Protocol, T: Timing<P>, const INDEX: usize>(
    model: &StateSpace<P, T>,
    state: &SystemState<T::Slot>,
) -> bool {
    !model.broken(state).contains(&Guarantee::ALL[INDEX])
}

fn reached<P: Protocol, T: Timing<P>, const INDEX: usize>(
    model: &StateSpace<P, T>,
    _: &SystemState<T::Slot>,
) -> bool {
    model.has_reached(Goal::ALL[INDEX])
}

fn conditions<P: Protocol, T: Timing<P>>() -> [Condition<P, T>; Guarantee::ALL.len()] {
    [
        holds::<P, T, 0>,
        holds::<P, T, 1>,
        holds::<P, T, 2>,
        holds::<P, T, 3>,
        holds::<P, T, 4>,
        holds::<P, T, 5>,
        holds::<P, T, 6>,
        holds::<P, T, 7>,
        holds::<P, T, 8>,
        holds::<P, T, 9>,
        holds::<P, T, 10>,
        holds::<P, T, 11>,
        holds::<P, T, 12>,
    ]
}

fn goals<P: Protocol, T: Timing<P>>() -> [Condition<P, T>; Goal::ALL.len()] {
    [
        reached::<P, T, 0>,
        reached::<P, T, 1>,
        reached::<P, T, 2>,
        reached::<P, T, 3>,
        reached::<P, T, 4>,
        reached::<P, T, 5>,
        reached::<P, T, 6>,
        reached::<P, T, 7>,
        reached::<P, T, 8>,
        reached::<P, T, 9>,
        reached::<P, T, 10>,
        reached::<P, T, 11>,
    ]
}

impl<P: Protocol, T: Timing<P>> Model for StateSpace<P, T> {
    type State = SystemState<T::Slot>;
    type Action = SystemAction;

    fn init_states(&self) -> Vec<Self::State> {
        vec![self.begin()]
    }

    fn actions(&self, state: &Self::State, actions: &mut Vec<SystemAction>) {
        if !self.expander().is_nearly_full() {
            self.actions_of(state, actions);
        }
    }

    fn next_state(&self, state: &Self::State, action: SystemAction) -> Option<Self::State> {
        Some(self.successor(state, action)?.state)
    }

    fn format_action(&self, action: &SystemAction) -> String {
        self.kind_of(*action).to_string()
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let (watched, wanted) = (&self.configuration().watch, &self.configuration().goals);
        let watches = Guarantee::ALL.into_iter().zip(conditions::<P, T>());
        let watches = watches
            // Liveness is not a property of single states.
            .filter(|(guarantee, _)| *guarantee != Guarantee::Progress)
            // A panic violates `agreement` in any configuration.
            .filter(|(guarantee, _)| {
                watched.contains(guarantee) || *guarantee == Guarantee::Agreement
            })
            .map(|(guarantee, condition)| Property::always(guarantee.name(), condition));
        let wants = Goal::ALL.into_iter().zip(goals::<P, T>());
        let wants = wants
            .filter(|(goal, _)| wanted.contains(goal))
            .map(|(goal, condition)| Property::sometimes(goal.name(), condition));
        watches.chain(wants).collect()
    }
}
