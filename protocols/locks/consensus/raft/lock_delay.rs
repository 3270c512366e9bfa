//! The lock delay: a lock whose owner lost its session is kept from everybody for a while.
//!
//! The owner may not have heard yet that its session is over, and what it has sent may still be on its way. Each
//! server counts the delay by its own clock from when it applied the end of the session, so the log knows nothing of
//! it, and only the leader asks: before it puts a request into the log. A request that is there already when the
//! session ends has the lock at once.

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
