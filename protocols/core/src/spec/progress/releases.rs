//! Releases that never return.
//!
//! An application that is blocked in a release requests no further lock, so it never counts as
//! waiting. If the servers have freed the lock, no other client notices either.

use crate::spec::table::Table;
use locklab_contract::contract::{Event, HostEvent, LockEvent, Observation, WorkEvent};
use locklab_contract::id::{ClientId, LockId, NodeId};
use locklab_contract::time::Time;

/// The outstanding release of each client, with the time of its call.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Releases(Table<Option<(Time, LockId)>>);

impl Releases {
    pub(super) fn observe(&mut self, at: Time, seen: &Observation) {
        let NodeId::Client(client) = seen.node else { return };
        *self.0.at(client.index()) = match seen.event {
            Event::Work(WorkEvent::Releases { lock }) => Some((at, lock)),
            Event::Lock(LockEvent::Released { .. })
            | Event::Work(WorkEvent::Acquires { .. })
            | Event::Host(HostEvent::Crashed) => None,
            _ => return,
        };
    }

    /// Returns the outstanding release that was called first.
    pub(super) fn oldest(&self) -> Option<(Time, ClientId, LockId)> {
        let outstanding = self.0.iter().filter_map(|(index, release)| {
            release.map(|(since, lock)| (since, ClientId::at(index), lock))
        });
        outstanding.min()
    }
}
