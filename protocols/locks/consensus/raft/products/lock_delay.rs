//! The lock delay: after its owner loses its session, a lock cannot be acquired for some time.
//!
//! The owner may not know yet that its session has expired, and its messages may still be in
//! flight. Each server measures the delay on its own clock, from when it applied the expiry, so the
//! delay is not in the log. Only the leader checks it, before appending a request. A request that
//! is already in the log when the session ends gets the lock immediately.

use crate::raft::lock_table::{Consequence, Operation, RaftRequest};
use crate::raft::message::RaftMessage;
use crate::raft::server::{Outbox, RaftServer, RaftTimer};

impl RaftServer {
    /// Starts the delay of each lock that has expired.
    pub(super) fn begin_lock_delays(&mut self, consequences: &[Consequence], out: &mut Outbox) {
        let delay = self.settings.lock_delay;
        if delay.is_zero() {
            return;
        }
        for consequence in consequences {
            if let Consequence::Expired(lock, _) = consequence {
                self.products.delayed.insert(*lock);
                out.arm(RaftTimer::LockDelay(*lock), delay);
            }
        }
    }

    /// Replaces an acquire of a delayed lock with its cancellation, so that later copies fail too.
    pub(super) fn unless_delayed(&self, mut message: RaftMessage) -> RaftMessage {
        if let RaftMessage::Propose(Operation::Command { sequence, request, .. }) = &mut message
            && let RaftRequest::Acquire { locks, .. } = request
            && locks.iter().any(|lock| self.products.delayed.contains(&lock))
        {
            *request = RaftRequest::Cancel { acquire: *sequence };
        }
        message
    }
}
