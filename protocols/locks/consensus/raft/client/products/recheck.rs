//! The check that a waiter makes before it takes the lock.
//!
//! etcd and ZooKeeper do not send a grant to a waiter. They notify it that its predecessor is gone,
//! and the waiter then reads its own key again (`concurrency.Mutex.Lock`; Curator's `LockInternals`;
//! kazoo's `Lock`). A waiter that was paused until its session expired therefore gets an error
//! instead of the lock. See [`rechecks_grant`](crate::raft::RaftSettings::rechecks_grant).
//!
//! ZooKeeper's recipe lists the queue after it has created its node too, and every request renews
//! the session. See [`rechecks_every_grant`](crate::raft::RaftSettings::rechecks_every_grant).

use super::{Fx, PendingRequest, RaftClient};
use crate::raft::lock_table::{Answer, Sequence};

impl RaftClient {
    /// Handles a server's answer to a request, which may be the notification of a waiter.
    pub(in crate::raft) fn answered_with_products(
        &mut self,
        sequence: Sequence,
        answer: Answer,
        fx: &mut Fx,
    ) {
        let rechecks = self.settings.rechecks_grant && matches!(answer, Answer::Granted { .. });
        let renews = self.settings.rechecks_every_grant;
        match self.pending.get(&sequence).filter(|_| rechecks) {
            Some(PendingRequest::Acquire(locks) | PendingRequest::Waits(locks))
                if self.rechecks_by_query() =>
            {
                self.pending.insert(sequence, PendingRequest::Waits(locks.clone()));
                self.query(fx);
            }
            Some(PendingRequest::Acquire(_) | PendingRequest::Waits(_)) if renews => {
                self.renew_before_grant(sequence, answer, fx);
            }
            // The reply to the repeated request is the grant, or that the session is gone.
            Some(PendingRequest::Waits(locks)) => {
                self.pending.insert(sequence, PendingRequest::Acquire(locks.clone()));
                self.send(sequence, fx);
                self.retry_later(fx);
            }
            // The answer to the pending cancellation does the same.
            Some(PendingRequest::GivenUp(_)) => {}
            _ => self.answered(sequence, answer, fx),
        }
    }

    /// Returns true if a grant is confirmed by a query, because the session is no longer renewed.
    pub(in crate::raft) fn rechecks_by_query(&self) -> bool {
        self.settings.rechecks_every_grant && self.products.outage.is_unrenewed
    }

    fn renew_before_grant(&mut self, sequence: Sequence, grant: Answer, fx: &mut Fx) {
        if !self.products.unconfirmed.contains_key(&sequence) {
            self.attempt(fx);
            let waiting = self.attempts.unanswered.map(|first| (sequence, (first, grant)));
            self.products.unconfirmed.extend(waiting);
        }
    }

    /// Takes the locks that were granted before the renewal with this number was sent.
    pub(in crate::raft) fn confirm_grants(&mut self, renewal: u64, fx: &mut Fx) {
        for (sequence, (first, grant)) in self.products.unconfirmed.clone() {
            if first <= renewal {
                self.products.unconfirmed.remove(&sequence);
                self.answered(sequence, grant, fx);
            }
        }
    }
}
