//! Classifies steps for the bounds.

use super::{NetworkMessage, NodeInput};
use crate::cuts::Bound;
use locklab_contract::application::AppTimer;
use locklab_contract::contract::{Completion, Event, LeaseEvent, LockEvent, Protocol};
use locklab_contract::system::SystemTimer;

/// Returns the bound that a step counts against. A denied acquire and a release of unknown outcome
/// are failed calls. A timer that only sends is a retry, unless it advances the application.
pub(super) fn spends<P: Protocol>(
    input: &NodeInput<P>,
    sent: &[NetworkMessage<P>],
    seen: &[Event],
    wrote: bool,
) -> Option<Bound> {
    let failed = |event: &Event| {
        matches!(
            event,
            Event::Lock(
                LockEvent::Refused { .. }
                    | LockEvent::Released { outcome: Completion::Unknown, .. }
            )
        )
    };
    if seen.iter().any(failed) {
        return Some(Bound::Failures);
    }
    if seen.iter().any(|event| matches!(event, Event::Lease(LeaseEvent::Expired { .. }))) {
        return Some(Bound::Expiries);
    }
    match input {
        NodeInput::Timer(_) if sent.is_empty() || !seen.is_empty() || wrote => None,
        NodeInput::Timer(SystemTimer::Server(_)) => Some(Bound::ServerTimers),
        NodeInput::Timer(SystemTimer::Client(_) | SystemTimer::Application(AppTimer::Repeat)) => {
            Some(Bound::Retries)
        }
        _ => None,
    }
}

/// Returns true if the cause of a step counts against the total number of faults. A message never
/// does, so a timeout or an expiry that takes several steps counts once.
pub(super) fn is_fault<P: Protocol>(input: &NodeInput<P>, spends: Option<Bound>) -> bool {
    match input {
        NodeInput::Timer(SystemTimer::Application(_)) => spends == Some(Bound::Retries),
        NodeInput::Timer(_) => true,
        _ => false,
    }
}
