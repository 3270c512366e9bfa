//! The history of a run's grants.

use crate::recorded_run::RecordedRun;
use locklab_contract::contract::{Event, LockEvent, Observation};
use locklab_contract::id::{ClientId, LockId, NodeId, Token};
use locklab_contract::time::Time;
use locklab_sim::outcome::TraceEvent;
use std::time::Duration;

/// A grant, as its client received it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Grant {
    /// The time since the start of the run.
    pub at: Duration,
    /// The client.
    pub client: ClientId,
    /// The lock.
    pub lock: LockId,
    /// The fencing token, if the lock issues tokens.
    pub token: Option<Token>,
}

pub(super) fn of(run: &dyn RecordedRun) -> Vec<Grant> {
    let mut grants = Vec::new();
    run.for_each_event(&mut |entry| {
        if let TraceEvent::Seen(Observation { node: NodeId::Client(client), event }) = &entry.what
            && let Event::Lock(LockEvent::Granted { lock, token }) = *event
        {
            grants.push(Grant { at: entry.at.since(Time::ZERO), client: *client, lock, token });
        }
    });
    grants
}
