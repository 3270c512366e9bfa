//! The output of `locklab-dev serve` and `locklab-dev client`.

use locklab_contract::contract::{Completion, Event, LeaseEvent, LockEvent};
use locklab_live::frame::FrameError;
use locklab_scenarios::story::span;

/// The text with which a server tells a person of an event, if the event is for persons.
pub(super) fn server_event(event: &Event) -> Option<String> {
    // Lives started by hand are numbered by the time of day: too long to read.
    Some(match event {
        Event::Lease(LeaseEvent::Granted { lock, owner, lease }) => {
            let lease = lease.map(|lease| format!(" for {}", span(lease))).unwrap_or_default();
            format!("{lock} granted to {}{lease}", owner.client)
        }
        Event::Lease(LeaseEvent::Renewed { lock, owner, .. }) => {
            format!("{lock} renewed by {}", owner.client)
        }
        Event::Lease(LeaseEvent::Released { lock, owner, by }) => {
            format!("{lock} released by {}; the owner was {}", by.client, owner.client)
        }
        Event::Lease(LeaseEvent::Expired { lock, owner }) => {
            format!("{lock} is free: the lease of {} expired", owner.client)
        }
        _ => return None,
    })
}

/// The text with which a server or a client tells a person of what it refused.
pub(super) fn rejection(times: u64, why: &FrameError) -> String {
    let also = match why {
        FrameError::OtherRun => " (do all nodes use the same lock, server count and port?)",
        _ => "",
    };
    format!("rejected {times} incoming frames so far; last reason: {why}{also}")
}

/// The text with which a client tells a person of an event.
pub(super) fn client_event(event: LockEvent) -> String {
    match event {
        LockEvent::Granted { lock, token: Some(token) } => {
            format!("{lock} acquired with token {token}")
        }
        LockEvent::Granted { lock, token: None } => format!("{lock} acquired"),
        LockEvent::Refused { lock, definite: true } => format!("{lock} denied"),
        LockEvent::Refused { lock, definite: false } => {
            format!("{lock} not acquired; the outcome on the servers is unknown")
        }
        LockEvent::Lost { lock } => format!("{lock} LOST: you no longer hold it"),
        LockEvent::Confirmed { lock } => format!("{lock} is still held"),
        LockEvent::Released { lock, outcome: Completion::Done } => format!("{lock} released"),
        LockEvent::Released { lock, outcome: Completion::Failed } => {
            format!("{lock} not released: you no longer held it")
        }
        LockEvent::Released { lock, outcome: Completion::Unknown } => {
            format!("{lock} may or may not have been released")
        }
    }
}
