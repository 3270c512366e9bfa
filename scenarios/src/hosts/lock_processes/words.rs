//! The texts with which servers and clients without a host talk to a person.

use super::frame::FrameError;
use crate::story::span;
use locklab_protocols::contract::{Completion, Event, LeaseEvent, LockEvent};

/// The text with which a server tells a person of an event, if the event is for persons.
pub(super) fn told(event: &Event) -> Option<String> {
    // Lives started by hand are numbered by the time of day: too long to read.
    Some(match event {
        Event::Lease(LeaseEvent::Granted { lock, owner, lease }) => {
            let lease = lease.map(|lease| format!(" for {}", span(lease))).unwrap_or_default();
            format!("{lock} goes to {}{lease}", owner.client)
        }
        Event::Lease(LeaseEvent::Renewed { lock, owner, .. }) => {
            format!("{lock} stays with {}: the lease counts anew", owner.client)
        }
        Event::Lease(LeaseEvent::Released { lock, owner, by }) => {
            format!("{lock} is free: {} asked for it; it was with {}", by.client, owner.client)
        }
        Event::Lease(LeaseEvent::Expired { lock, owner }) => {
            format!("{lock} is free: the lease of {} ran out", owner.client)
        }
        _ => return None,
    })
}

/// The text with which a server or a client tells a person of what it refused.
pub(super) fn refused(times: u64, why: &FrameError) -> String {
    let also = match why {
        FrameError::OtherRun => " (do all say the same lock, servers and port?)",
        _ => "",
    };
    format!("refused what came in here, {times} times so far; the last because {why}{also}")
}

/// The text with which a client tells a person of an event.
pub(super) fn said(event: LockEvent) -> String {
    match event {
        LockEvent::Granted { lock, token: Some(token) } => {
            format!("{lock} is yours, with token {token}")
        }
        LockEvent::Granted { lock, token: None } => format!("{lock} is yours"),
        LockEvent::Refused { lock, definite: true } => format!("{lock} is not yours"),
        LockEvent::Refused { lock, definite: false } => {
            format!("{lock} is not yours, as far as anybody knows")
        }
        LockEvent::Lost { lock } => format!("{lock} is LOST: it is no longer yours"),
        LockEvent::Confirmed { lock } => format!("{lock} is still yours"),
        LockEvent::Released { lock, outcome: Completion::Done } => format!("{lock} is given back"),
        LockEvent::Released { lock, outcome: Completion::Failed } => {
            format!("{lock} was not yours any more")
        }
        LockEvent::Released { lock, outcome: Completion::Unknown } => {
            format!("{lock} may or may not be free again: nobody knows")
        }
    }
}
