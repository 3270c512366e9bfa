//! The lock delay: after its owner loses its session, a lock cannot be acquired for some time.
//!
//! The owner may not know yet that its session has expired, and its messages may still be in
//! flight. Each server measures the delay on its own clock, from when it applied the expiry, so the
//! delay is not in the log. Only the leader checks it, before appending a request. A request that
//! is already in the log when the session ends gets the lock immediately.

use super::lock_table::{Consequence, Operation, RaftRequest};
use super::server::{Outbox, RaftServer, RaftTimer};

impl RaftServer {
    /// Keeps the locks of an ended session from everybody for as long as the service says.
    pub(super) fn begin_lock_delays(&mut self, then: &[Consequence], out: &mut Outbox) {
        let delay = self.settings.lock_delay;
        if delay.is_zero() {
            return;
        }
        for consequence in then {
            if let Consequence::Expired(lock, _) = consequence {
                self.delayed.insert(*lock);
                out.arm(RaftTimer::LockDelay(*lock), delay);
            }
        }
    }

    /// Returns an operation, or in place of a request for a lock that nobody gets now its cancellation: so copies
    /// of the request that come later find it cancelled, too.
    pub(super) fn unless_delayed(&self, mut operation: Operation) -> Operation {
        if let Operation::Command { sequence, request, .. } = &mut operation
            && let RaftRequest::Acquire { locks, .. } = request
            && locks.iter().any(|lock| self.delayed.contains(&lock))
        {
            *request = RaftRequest::Cancel { acquire: *sequence };
        }
        operation
    }
}
