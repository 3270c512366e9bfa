//! When a holder without a listener learns that its session has expired.
//!
//! Each lock object of Curator, kazoo and Hazelcast knows only its own state, and each
//! `etcdctl lock` has its own session. Acquiring a second lock therefore succeeds in a new session,
//! and reveals nothing about the first. See [`hides_loss`](crate::raft::RaftSettings::hides_loss).

use super::{Fx, PendingRequest, RaftClient, RaftClientTimer};
use crate::raft::service::Belief;
use locklab_contract::contract::LockSet;

impl RaftClient {
    /// Returns true if an acquire of these locks fails because of a loss that was not yet reported.
    pub(super) fn reveals_loss(&self, locks: &LockSet) -> bool {
        !self.lost.is_empty() && !self.ignores_loss(locks)
    }

    fn ignores_loss(&self, locks: &LockSet) -> bool {
        let is_nested = |lock| self.lost.contains(&lock) || self.held.contains_key(&lock);
        self.settings.hides_loss
            && self.settings.belief() == Belief::UntilUsed
            && !locks.iter().any(is_nested)
    }

    /// Removes and returns a holder's pending acquires that continue in its next session.
    pub(in crate::raft) fn take_surviving_acquires(&mut self, fx: &mut Fx) -> Vec<LockSet> {
        let mut acquires = Vec::new();
        if self.held.is_empty() && self.lost.is_empty() {
            return acquires;
        }
        for (sequence, request) in self.pending.clone() {
            if let PendingRequest::Acquire(locks) | PendingRequest::Waits(locks) = request
                && self.ignores_loss(&locks)
            {
                self.pending.remove(&sequence);
                fx.disarm(RaftClientTimer::GiveUp(sequence));
                acquires.push(locks);
            }
        }
        acquires
    }
}
