//! What a long outage leaves behind in a real client.
//!
//! - etcd's client stops renewing after a lease without a reply, but `Mutex.Lock` does not watch the
//!   session and keeps waiting. A new leader restarts the lease, so the waiter can get a lock that
//!   nothing renews. See [`keeps_waiting`](crate::raft::RaftSettings::keeps_waiting).
//! - Neither `Mutex.Unlock` nor Consul's `Lock.Unlock` retries a request that a server without a
//!   leader has failed. See [`release_timeout`](crate::raft::RaftSettings::release_timeout).

use super::{Fx, PendingRequest, RaftClient, RaftClientTimer};
use crate::raft::lock_table::Sequence;
use locklab_contract::contract::{Clock, Completion, LockEvent, LockSet};
use locklab_contract::id::LockId;
use std::collections::{BTreeMap, BTreeSet};

/// The effects of an outage on the current session.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(in crate::raft) struct Outage {
    /// Set if the session is still in use although its renewals have stopped.
    pub(in crate::raft) is_unrenewed: bool,
    /// The releases whose timeout is running.
    pub(in crate::raft) limited: BTreeSet<Sequence>,
    /// The releases that failed. The session may still hold their locks, and a copy may be in flight.
    pub(in crate::raft) stranded: BTreeMap<Sequence, LockId>,
    /// The locks that are still to be released after `SUSPENDED`, once for each hold.
    pub(in crate::raft) suspended: Vec<LockId>,
    /// The acquires that were in flight when the connection closed, and may have joined the queue.
    pub(in crate::raft) interrupted: BTreeSet<Sequence>,
}

impl RaftClient {
    /// Stops renewing the session but keeps it, if it holds or awaits a lock. Returns true if so.
    pub(in crate::raft) fn waits_without_renewals(&mut self) -> bool {
        let uses = |(sequence, request): (&Sequence, &PendingRequest)| {
            matches!(request, PendingRequest::Waits(_) | PendingRequest::Release(_))
                || self.products.unconfirmed.contains_key(sequence)
                || self.products.outage.interrupted.contains(sequence)
        };
        let waits = self.settings.keeps_waiting
            && self.settings.abandons_after().is_some()
            && (!self.held.is_empty() || self.pending.iter().any(uses));
        self.products.outage.is_unrenewed |= waits;
        waits
    }

    /// Records the acquires that are in flight as the connection closes. Curator continues such an
    /// acquire in its next session, with the node that it created in this one (`LockInternals`).
    pub(super) fn record_interrupted_acquires(&mut self) {
        let pending = self.pending.iter();
        let acquires = pending.filter(|(_, request)| matches!(request, PendingRequest::Acquire(_)));
        self.products.outage.interrupted.extend(acquires.map(|(sequence, _)| *sequence));
    }

    /// Repeats the waiting acquires in place of a renewal, to find out if the session has expired.
    pub(in crate::raft) fn poll_session(&mut self, fx: &mut Fx) {
        for request in self.pending.values_mut() {
            if let PendingRequest::Waits(locks) = request {
                *request = PendingRequest::Acquire(locks.clone());
            }
        }
        self.retry_later(fx);
        fx.arm(RaftClientTimer::Renew, Clock::Monotonic, self.settings.renew_every());
    }

    /// Starts the timeout of each pending release, because a server has no leader.
    pub(in crate::raft) fn limit_releases(&mut self, fx: &mut Fx) {
        let Some(timeout) = self.settings.release_timeout else { return };
        for (sequence, request) in &self.pending {
            if matches!(request, PendingRequest::Release(_))
                && self.products.outage.limited.insert(*sequence)
            {
                fx.arm(RaftClientTimer::GiveUp(*sequence), Clock::Monotonic, timeout);
            }
        }
    }

    /// Gives up a release. Consul's `Unlock` also ends the renewals of its session.
    pub(in crate::raft) fn fail_release(&mut self, sequence: Sequence, lock: LockId, fx: &mut Fx) {
        if self.settings.blocking_queries && self.held.is_empty() {
            return self.lose_session(fx);
        }
        if self.settings.blocking_queries {
            // Each real lock has its own session. This one is shared, so the release is retried.
            return;
        }
        if self.products.unreported.contains(&sequence) {
            // It is part of an acquire, which has its own timeout.
            return;
        }
        self.finish_request(sequence, fx);
        self.products.outage.stranded.insert(sequence, lock);
        fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
    }

    /// Prepares an acquire: replaces a session that is not renewed, and frees a stranded lock. A real
    /// `Lock` finds its own key and reuses it, so that the next `Unlock` deletes it.
    ///
    /// The release keeps its number, so it takes effect once. The acquire
    /// [waits](Self::is_unlocking) for it, or the release could free the new grant.
    pub(super) fn recover(&mut self, locks: &LockSet, fx: &mut Fx) {
        if self.products.outage.is_unrenewed && self.held.is_empty() {
            self.lose_session(fx);
        }
        self.release_suspended(fx);
        for (release, lock) in self.products.outage.stranded.clone() {
            if locks.iter().any(|wanted| wanted == lock) {
                self.products.outage.stranded.remove(&release);
                self.pending.insert(release, PendingRequest::Release(lock));
                self.products.unreported.insert(release);
                self.send(release, fx);
            }
        }
    }
}
