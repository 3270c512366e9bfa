//! The check that a waiter makes before it takes the lock.
//!
//! etcd and ZooKeeper do not send a grant to a waiter. They notify it that its predecessor is gone,
//! and the waiter then reads its own key again (`concurrency.Mutex.Lock`; Curator's `LockInternals`;
//! kazoo's `Lock`). A waiter that was paused until its session expired therefore gets an error
//! instead of the lock. See [`rechecks_grant`](crate::raft::RaftSettings::rechecks_grant).

use super::{Fx, PendingRequest, RaftClient};
use crate::raft::lock_table::{Answer, Sequence};

impl RaftClient {
    /// Handles a server's answer to a request, which may be the notification of a waiter.
    pub(super) fn replied(&mut self, sequence: Sequence, answer: Answer, fx: &mut Fx) {
        let rechecks = self.settings.rechecks_grant && matches!(answer, Answer::Granted { .. });
        match self.asked.get(&sequence).filter(|_| rechecks) {
            // The servers answer the repeated request with the grant, or say that the session is gone.
            Some(PendingRequest::Waits(locks)) => {
                self.asked.insert(sequence, PendingRequest::Acquire(locks.clone()));
                self.send(sequence, fx);
                self.retry_later(fx);
            }
            // The answer to the pending cancellation does the same.
            Some(PendingRequest::GivenUp(_)) => {}
            _ => self.answered(sequence, answer, fx),
        }
    }
}
