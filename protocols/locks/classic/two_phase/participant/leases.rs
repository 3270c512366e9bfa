//! Release and lease expiry at a participant.
//!
//! A lease runs on the monotonic clock, from the commit or the last renewal. A restart resets it,
//! which can only make it longer. A client needs every guard of a lock, so no other client can
//! acquire it while *one* guard keeps it.

use super::{LedgerChange, Participant, ParticipantTimer};
use crate::two_phase::effects::{Fx, ServerTimer};
use crate::two_phase::message::{TwoPhaseMessage, TwoPhaseRequest};
use locklab_contract::contract::LeaseEvent;
use locklab_contract::id::{LockId, NodeId};

impl Participant {
    /// Starts or restarts the lease on a committed lock.
    pub(super) fn begin_lease(&mut self, lock: LockId, fx: &mut Fx) {
        let Some(lease) = self.settings.lease else { return };
        self.last_lease += 1;
        let number = self.last_lease;
        if let Some(before) = self.leases.insert(lock, number) {
            fx.disarm(ServerTimer::Participant(ParticipantTimer::Lease(lock, before)));
        }
        self.arm(ParticipantTimer::Lease(lock, number), lease, fx);
    }

    /// Ends a lease that ran out. The timer of an earlier lease is stale and does nothing.
    pub(super) fn expire(&mut self, lock: LockId, number: u64, fx: &mut Fx) {
        if self.leases.get(&lock) != Some(&number) {
            return;
        }
        let Some(owner) = self.ledger.owner(lock) else { return };
        self.free(lock, LeaseEvent::Expired { lock, owner }, fx);
        self.reconsider_queue(fx);
    }

    /// Releases a lock for its owner. While the request is in doubt, the release waits for the
    /// commit: a client that has abandoned its request does not repeat it.
    pub(in crate::two_phase) fn release(
        &mut self,
        from: NodeId,
        request: TwoPhaseRequest,
        lock: LockId,
        fx: &mut Fx,
    ) {
        let in_doubt = self.ledger.prepared().find(|(_, it)| it.preparation.request == request);
        if let Some((attempt, _)) = in_doubt {
            self.early_releases.insert((attempt, lock));
            return;
        }
        let freed = self.owned_by(request, lock);
        if freed {
            let owner = request.owner;
            self.free(lock, LeaseEvent::Released { lock, owner, by: owner }, fx);
            fx.sync();
        }
        fx.send(from, TwoPhaseMessage::Released { request, lock, freed });
        if freed {
            self.reconsider_queue(fx);
        }
    }

    /// Prolongs the lease of the owner. While the request is in doubt, the renewal is ignored.
    pub(in crate::two_phase) fn renew(
        &mut self,
        from: NodeId,
        request: TwoPhaseRequest,
        lock: LockId,
        renewal: u32,
        fx: &mut Fx,
    ) {
        if self.ledger.prepared().any(|(_, prepared)| prepared.preparation.request == request) {
            return;
        }
        let kept = self.owned_by(request, lock);
        if kept {
            self.begin_lease(lock, fx);
            let (owner, lease) = (request.owner, self.settings.lease);
            fx.notify(LeaseEvent::Renewed { lock, owner, lease });
        }
        fx.send(from, TwoPhaseMessage::Renewed { request, lock, renewal, kept });
    }

    fn owned_by(&self, request: TwoPhaseRequest, lock: LockId) -> bool {
        self.ledger.holds().get(&lock).is_some_and(|hold| hold.request == request)
    }

    /// Frees a committed lock. The next attempt that gets it is prepared with a sync, which makes
    /// this durable too.
    fn free(&mut self, lock: LockId, why: LeaseEvent, fx: &mut Fx) {
        if let Some(number) = self.leases.remove(&lock) {
            fx.disarm(ServerTimer::Participant(ParticipantTimer::Lease(lock, number)));
        }
        self.write(LedgerChange::Free(lock), fx);
        fx.notify(why);
    }
}
