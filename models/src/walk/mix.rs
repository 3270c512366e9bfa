//! How likely each kind of step is in one walk.
//!
//! Most enabled steps are faults, so a uniform walk spends them all before any client holds the
//! lock. Each walk therefore draws its own weights, which make some faults rare and others frequent
//! (swarm testing; Groce et al., ISSTA 2012).

use crate::action::{StepCause, SystemAction};
use crate::node::StepEnd;
use crate::state::{MessageSlot, SystemState};
use crate::state_space::LockModel;
use crate::timing::{Timing, Untimed};
use locklab_contract::contract::Protocol;
use locklab_contract::id::NodeId;
use locklab_contract::stable_hash::StableHasher;
use std::hash::Hash;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Delivery,
    Application,
    Restart,
    ClientTimeout,
    ServerTimeout,
    Overtaking,
    LateDelivery,
    Duplicate,
    Loss,
    ClientCrash,
    ServerCrash,
}

/// The weights from which a walk draws one for each kind.
const WEIGHTS: [(Kind, [u64; 3]); 11] = [
    (Kind::Delivery, [1000; 3]),
    (Kind::Application, [30, 100, 1000]),
    (Kind::Restart, [100, 1000, 1000]),
    (Kind::ClientTimeout, [30, 100, 300]),
    (Kind::ServerTimeout, [1, 30, 300]),
    (Kind::Overtaking, [1, 30, 200]),
    (Kind::LateDelivery, [30, 100, 300]),
    (Kind::Duplicate, [1, 30, 200]),
    (Kind::Loss, [1, 30, 200]),
    (Kind::ClientCrash, [1, 1, 30]),
    (Kind::ServerCrash, [1, 30, 100]),
];

/// One walk in this many is uniform, which suits a model whose prelude ends just before the
/// critical steps.
const UNIFORM: u64 = 4;

/// The random choices of one walk.
pub(super) struct Mix {
    seed: u64,
    walk: u64,
    weights: [(Kind, u64); WEIGHTS.len()],
}

impl Mix {
    pub(super) fn new(seed: u64, walk: u64) -> Self {
        let draw =
            |kind: Kind| (StableHasher::hash_of(&(seed, walk, "weight", kind as u8)) % 3) as usize;
        Self { seed, walk, weights: WEIGHTS.map(|(kind, weights)| (kind, weights[draw(kind)])) }
    }

    /// Returns a random number that depends only on the walk and on what it decides.
    pub(super) fn draw(&self, decision: impl Hash) -> u64 {
        StableHasher::hash_of(&(self.seed, self.walk, decision))
    }

    pub(super) fn weight(&self, kind: Kind) -> u64 {
        self.weights.iter().find(|(known, _)| *known == kind).map_or(0, |(_, weight)| *weight)
    }

    /// Picks the action for this step of the walk; `None` if there is none. A step that breaks a rule
    /// is always taken.
    pub(super) fn pick<P: Protocol>(
        &self,
        model: &LockModel<P>,
        state: &SystemState<<Untimed as Timing<P>>::Slot>,
        actions: &mut Vec<SystemAction>,
        step: usize,
    ) -> Option<SystemAction> {
        let breaks_rule = |action: &&SystemAction| match action {
            SystemAction::Step { transition, .. } => model.expander().get(*transition).breaks_rule,
            _ => false,
        };
        if let Some(action) = actions.iter().find(breaks_rule) {
            return Some(*action);
        }
        let drawn = self.draw(step as u64);
        if !self.walk.is_multiple_of(UNIFORM) {
            let kinds = Vec::from_iter(actions.iter().map(|action| kind(model, state, *action)));
            let mut enabled = self.weights.into_iter().filter(|(kind, _)| kinds.contains(kind));
            let ticket =
                (drawn >> 32).checked_rem(enabled.clone().map(|(_, weight)| weight).sum())?;
            let mut sum = 0;
            let (chosen, _) = enabled.find(|(_, weight)| {
                sum += weight;
                ticket < sum
            })?;
            let mut kinds = kinds.iter();
            actions.retain(|_| kinds.next() == Some(&chosen));
        }
        Some(actions[drawn.checked_rem(actions.len() as u64)? as usize])
    }
}

fn kind<P: Protocol>(
    model: &LockModel<P>,
    state: &SystemState<<Untimed as Timing<P>>::Slot>,
    action: SystemAction,
) -> Kind {
    let SystemAction::Step { node, cause, transition, keep } = action else { return Kind::Loss };
    let (crash, timeout) = match model.nodes()[usize::from(node)] {
        NodeId::Client(_) => (Kind::ClientCrash, Kind::ClientTimeout),
        _ => (Kind::ServerCrash, Kind::ServerTimeout),
    };
    let step = model.expander().get(transition);
    let is_ordered = model.configuration().bounds.delays.is_some();
    let due = state.in_flight().get(usize::from(state.late)).filter(|_| is_ordered);
    match (cause, due.map(|slot| slot.unpack())) {
        _ if step.end != StepEnd::Whole => crash,
        _ if keep => Kind::Duplicate,
        (StepCause::Message(message), due) if !is_ordered || due == Some(message) => Kind::Delivery,
        (_, Some(_)) => Kind::Overtaking,
        (StepCause::Message(_), None) => Kind::LateDelivery,
        (StepCause::Start, None) => Kind::Restart,
        _ if step.faults > 0 => timeout,
        _ => Kind::Application,
    }
}
