//! The calls that applications are waiting on, for the liveness check.

use locklab_contract::contract::{Event, HostEvent, LockEvent, WorkEvent};
use locklab_contract::id::{ClientId, NodeId};

/// The offset of the bits for releases.
const RELEASES: usize = 8;

/// A set of pending calls: for each client, one bit for an acquire and one for a release.
///
/// An acquire stays pending when it is denied, because the application tries again.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct PendingCalls(pub(crate) u16);

impl PendingCalls {
    pub(crate) fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Returns true if this node waits for a lock.
    pub(crate) fn has_acquire(self, node: NodeId) -> bool {
        matches!(node, NodeId::Client(client) if self.0 >> client.index() & 1 == 1)
    }

    /// Removes the calls that an event ends, and returns those that it begins.
    pub(crate) fn end(&mut self, node: NodeId, event: &Event) -> Self {
        let NodeId::Client(client) = node else { return Self::default() };
        let (acquire, release) = (1 << client.index(), 1 << (RELEASES + client.index()));
        let (ended, begun) = match event {
            Event::Work(WorkEvent::Acquires { .. }) => (0, acquire),
            Event::Work(WorkEvent::Releases { .. }) => (acquire, release),
            Event::Work(WorkEvent::Skips { .. })
            | Event::Lock(LockEvent::Granted { .. } | LockEvent::Lost { .. }) => (acquire, 0),
            Event::Lock(LockEvent::Released { .. }) => (release, 0),
            Event::Host(HostEvent::Crashed) => (acquire | release, 0),
            _ => (0, 0),
        };
        self.0 &= !ended;
        Self(begun)
    }

    pub(crate) fn observe(&mut self, node: NodeId, event: &Event) {
        let begun = self.end(node, event);
        self.0 |= begun.0;
    }

    /// Describes what the first of these calls is waiting for.
    pub(crate) fn describe(self) -> String {
        let bit = self.0.trailing_zeros() as usize;
        let client = ClientId::at(bit % RELEASES);
        if bit < RELEASES {
            format!("{client} is never granted the lock")
        } else {
            format!("{client}'s release never returns")
        }
    }
}
