//! Per-lock token counters: ZooKeeper's sequence numbers, and Consul's `LockIndex`.
//!
//! They work like a log index until the key or parent node that stores the counter is deleted. They
//! then restart, and a storage that has seen larger tokens rejects the legitimate owner.

use crate::raft::lock_table::{Consequence, Operation, RaftRequest};
use crate::raft::log::Proposal;
use crate::raft::server::{Outbox, RaftServer, RaftTimer};

impl RaftServer {
    /// Creates the counters of the locks that an operation requests.
    pub(in crate::raft) fn products_before_apply(&mut self, operation: &Operation) {
        if self.settings.counter
            && let Operation::Command { request: RaftRequest::Acquire { locks, .. }, .. } =
                operation
        {
            locks.iter().for_each(|lock| self.table.create_counter(lock));
        }
    }

    /// Deletes the counters of locks whose keys were deleted: by an operator, or with their sessions.
    pub(super) fn delete_counters(&mut self, consequences: &[Consequence]) {
        for consequence in consequences {
            match *consequence {
                // ZooKeeper, the only product with sticky sessions, counts in the parent node.
                Consequence::Deleted(lock, _) if !self.settings.sticky_sessions => {
                    self.table.delete_counter(lock);
                }
                Consequence::Expired(lock, _) if self.settings.deletes_key => {
                    self.table.delete_counter(lock);
                }
                _ => {}
            }
        }
    }

    /// Proposes to delete what is not in use, if this server leads, and again later (ZooKeeper's `ContainerManager`).
    pub(super) fn reap(&mut self, out: &mut Outbox) {
        if let Some(every) = self.settings.reap_every {
            self.propose_soon(Proposal::Table(Operation::Reap), out);
            out.arm(RaftTimer::Reap, every);
        }
    }
}
