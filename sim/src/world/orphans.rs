//! Lets `delete-lock` delete the locks that a crashed client left behind.
//!
//! Only a running client can produce the operator's messages, so they are recorded just before it
//! crashes.

use super::World;
use locklab_contract::contract::OperatorAct;
use locklab_contract::id::{LockId, NodeId, Owner};
use locklab_contract::system::MessageHandle;

/// The locks that a client held when it crashed.
pub(super) struct Orphans {
    slot: usize,
    owners: Vec<(LockId, Owner)>,
    /// The messages that delete them.
    pub(super) deletions: Vec<(NodeId, MessageHandle)>,
}

impl World {
    /// Records the locks of a node that is about to crash, if a fault may delete them later.
    pub(super) fn record_orphans(&mut self, slot: usize) {
        let id = self.nodes[slot].id;
        let mut acts = self.plan.faults.iter().filter_map(|fault| fault.kind.harm().operator);
        if !matches!(id, NodeId::Client(_)) || !acts.any(|act| act == OperatorAct::DeleteLocks) {
            return;
        }
        let owners: Vec<_> = (1..=self.plan.workload.locks)
            .map(LockId)
            .flat_map(|lock| self.system.owners(lock).into_iter().map(move |owner| (lock, owner)))
            .filter(|(_, owner)| id == owner.client.into())
            .collect();
        if !owners.is_empty() {
            let deletions = self.system.operated(id, OperatorAct::DeleteLocks);
            self.orphans.push(Orphans { slot, owners, deletions });
        }
    }

    /// Returns the messages that delete the locks of a client's previous incarnations. A deletion
    /// can be unconditional, so an incarnation is skipped once it has lost any of its locks.
    pub(super) fn delete_orphans(&mut self, slot: usize) -> Vec<(NodeId, MessageHandle)> {
        let system = &self.system;
        let is_stored = |(lock, owner): &(LockId, Owner)| system.owners(*lock).contains(owner);
        self.orphans
            .extract_if(.., |orphans| orphans.slot == slot && orphans.owners.iter().all(is_stored))
            .flat_map(|orphans| orphans.deletions)
            .collect()
    }
}
