//! Tracks read holds that a writer nests inside its write hold in order to downgrade.
//!
//! Such a writer acquires read mode, releases write mode, and later releases read mode. The
//! sequential lock has one mode per holder, so the history contains only the write hold.
//! `mutual-exclusion` and `grant-exclusion` check the read hold.

use locklab_contract::contract::{Event, HostEvent, LockEvent, Observation, WorkEvent};
use locklab_contract::id::{ClientId, LockId, NodeId};
use std::collections::BTreeMap;

/// The stage of one downgrade.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Stage {
    /// The writer has requested read mode.
    Requested,
    /// It has read mode, and its next release ends the write hold.
    Both,
    /// Only the read hold is left.
    ReadOnly,
}

/// The downgrades in progress.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct NestedReads(BTreeMap<(ClientId, LockId), Stage>);

/// Returns the client and the lock of an event that calls or completes a lock operation.
pub(super) fn operation(seen: &Observation) -> Option<(ClientId, LockId)> {
    let NodeId::Client(client) = seen.node else { return None };
    match seen.event {
        Event::Work(WorkEvent::Acquires { lock } | WorkEvent::Releases { lock })
        | Event::Lock(
            LockEvent::Granted { lock, .. }
            | LockEvent::Refused { lock, .. }
            | LockEvent::Released { lock, .. },
        ) => Some((client, lock)),
        _ => None,
    }
}

impl NestedReads {
    /// Returns true if an event is part of an operation on a nested read hold. `downgrades` is true
    /// if its client holds the lock in write mode and has chosen read mode.
    pub(super) fn includes(&self, seen: &Observation, downgrades: bool) -> bool {
        if matches!(seen.event, Event::Work(WorkEvent::Acquires { .. })) {
            return downgrades;
        }
        let stage = operation(seen).and_then(|key| self.0.get(&key));
        matches!(stage, Some(Stage::Requested | Stage::ReadOnly))
    }

    /// Returns true if a writer has requested read mode and has no answer yet.
    pub(super) fn is_requested(&self, client: ClientId, lock: LockId) -> bool {
        self.0.get(&(client, lock)) == Some(&Stage::Requested)
    }

    /// Handles one event; `downgrades` is as for [`includes`](Self::includes).
    pub(super) fn observe(&mut self, seen: &Observation, downgrades: bool) {
        if let (Event::Host(HostEvent::Crashed), NodeId::Client(client)) = (&seen.event, seen.node)
        {
            self.0.retain(|(of, _), _| *of != client);
        }
        let Some(key) = operation(seen) else { return };
        let next = match (&seen.event, self.0.remove(&key)) {
            (Event::Work(WorkEvent::Acquires { .. }), _) => downgrades.then_some(Stage::Requested),
            // The write hold may have been lost while the request was outstanding.
            (Event::Lock(LockEvent::Granted { .. }), Some(Stage::Requested)) => {
                Some(if downgrades { Stage::Both } else { Stage::ReadOnly })
            }
            (Event::Lock(LockEvent::Released { .. }), Some(Stage::Both)) => Some(Stage::ReadOnly),
            (Event::Lock(_), _) => None,
            (_, stage) => stage,
        };
        self.0.extend(next.map(|stage| (key, stage)));
    }
}
