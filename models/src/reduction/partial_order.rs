//! Partial-order reduction: postpones a client's invisible steps until they matter.
//!
//! A client's step is *postponable* if it sends only to servers, reports nothing except a request
//! for a lock, and does not end in a crash. Only two kinds of step depend on it: the client's next
//! step, and the delivery of one of the client's messages. After a postponable step, the search
//! tries only those, and does not store the state in between.
//!
//! # Soundness
//!
//! Take a path to a violation, and its first step `t` that is not postponable. The steps before `t`
//! belong to clients and are independent of those of other clients. `t` depends on those of at most
//! one client, so the others can be moved behind `t`, where they have the same result. The search
//! follows this path up to `t`, and the argument repeats for the rest. The path gets no longer, so
//! counterexamples are still shortest.
//!
//! - Monitors never read a client's state. A later request only raises the bar of `token-order`,
//!   and only excuses fewer expiries in `lease-kept`, so the violation remains.
//! - The counts of the bounds end up the same in any order.
//! - On a link with limited capacity, a message that is received later could be replaced first.
//!   There, only timers are postponable.
//! - Another order may need more messages in flight. If the limit prunes a step, the search starts
//!   again without this reduction.

use super::storage::{ABOUT_THE_LOCK, DERIVED};
use crate::action::{StepCause, SystemAction};
use crate::state_space::StateSpace;
use crate::timing::Timing;
use locklab_contract::contract::{Event, Guarantee, Protocol, WorkEvent};
use locklab_contract::id::NodeId;
use locklab_contract::model::ModelConfig;

/// Returns true if the argument covers a configuration's monitors and faults.
pub(crate) fn applies<P: Protocol>(config: &ModelConfig<P>) -> bool {
    let known = |one: &Guarantee| ABOUT_THE_LOCK.contains(one) || DERIVED.contains(one);
    config.setting.clients > 0 && config.bounds.drops == 0 && config.watch.iter().all(known)
}

/// Returns true if a step with these events and receivers is invisible to all but the servers.
pub(crate) fn is_invisible(events: &[Event], mut receivers: impl Iterator<Item = NodeId>) -> bool {
    events.iter().all(|event| matches!(event, Event::Work(WorkEvent::Acquires { .. })))
        && receivers.all(|to| matches!(to, NodeId::Server(_)))
}

impl<P: Protocol, T: Timing<P>> StateSpace<P, T> {
    pub(crate) fn is_postponable(&self, action: SystemAction) -> bool {
        let SystemAction::Step { cause, transition, .. } = action else { return false };
        let bounds = &self.configuration().bounds;
        let may_wait = match cause {
            StepCause::Timer(_) => true,
            StepCause::Message(_) => !bounds.in_order || bounds.link_room == u8::MAX,
            _ => false,
        };
        may_wait && self.expander().get(transition).invisible
    }

    /// Returns true if an action may depend on a postponable step of the client at this position.
    pub(crate) fn depends_on(&self, action: SystemAction, client: u8) -> bool {
        match action {
            SystemAction::Step { node, .. } if node == client => true,
            SystemAction::Step { cause: StepCause::Message(flight), .. } => {
                self.expander().sender(flight.message) == usize::from(client)
            }
            _ => false,
        }
    }
}
