//! A client's held locks: renewal, validity and release.
//!
//! Validity is measured from when a copy of the request was *sent*, or the last renewal that any
//! guard acknowledged, because no other client can get the lock while one guard keeps it. The grant
//! identifies the newest copy that the coordinator had received when it decided. A client that
//! queued for a long time is therefore not granted a lock that is about to expire.

use super::{Client, Fx, TwoPhaseClaim, TwoPhaseClientTimer};
use crate::two_phase::message::{TwoPhaseMessage, TwoPhaseRequest};
use locklab_contract::contract::{Clock, Completion, LockEvent};
use locklab_contract::id::{LockId, ServerId};
use std::collections::BTreeSet;

/// A lock that a client has.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) struct HeldLock {
    /// The number of the request that was granted it.
    pub number: u32,
    /// Set while it is being released.
    pub releasing: bool,
    /// The number of the newest renewal, counted on from the copies of the request.
    renewal: u32,
    /// Set while an answer to it still counts.
    pending: bool,
    /// The copy or the renewal that the validity counts from.
    counted: u32,
    /// The guards that have freed the lock in the release.
    freed: BTreeSet<ServerId>,
    /// The guards that answered that the client does not have the lock (any more).
    missing: BTreeSet<ServerId>,
    /// The number of times that the release was sent.
    copies: u32,
}

impl HeldLock {
    /// The renewal before the newest one, if it has no answer either.
    fn previous(&self) -> Option<u32> {
        Some(self.renewal.saturating_sub(1)).filter(|it| self.pending && *it > self.counted)
    }
}

impl Client {
    /// Begins to hold a lock that was granted to a claim. Its validity has been counting since this
    /// copy of the request was sent.
    pub(super) fn hold(&mut self, lock: LockId, claim: &TwoPhaseClaim, copy: u32, fx: &mut Fx) {
        let TwoPhaseClaim { number, copies, outdated, .. } = *claim;
        let holding = HeldLock { number, renewal: copies, counted: copy, ..HeldLock::default() };
        self.holdings.insert(lock, holding);
        if let Some(lease) = self.settings.lease {
            for other in (outdated + 1..=copies).filter(|other| *other != copy) {
                fx.disarm(TwoPhaseClientTimer::Validity(lock, number, other));
            }
            fx.arm(TwoPhaseClientTimer::Renew(lock, number), Clock::Monotonic, lease / 3);
        }
    }

    /// Returns the holding of a lock, if it was granted to this request.
    fn holding(&mut self, lock: LockId, number: u32) -> Option<&mut HeldLock> {
        self.holdings.get_mut(&lock).filter(|holding| holding.number == number)
    }

    /// Sends a new renewal, whose validity counts from now. The answer to the previous one may be in
    /// flight, and still counts. The one before that is given up.
    pub(super) fn renew(&mut self, lock: LockId, number: u32, fx: &mut Fx) {
        let (Some(lease), Some(validity)) = (self.settings.lease, self.settings.validity()) else {
            return;
        };
        let Some(holding) = self.holding(lock, number).filter(|holding| !holding.releasing) else {
            return;
        };
        if let Some(previous) = holding.previous() {
            fx.disarm(TwoPhaseClientTimer::Validity(lock, number, previous));
        }
        holding.renewal += 1;
        holding.pending = true;
        holding.missing.clear();
        let renewal = holding.renewal;
        fx.arm(TwoPhaseClientTimer::Validity(lock, number, renewal), Clock::Monotonic, validity);
        fx.arm(TwoPhaseClientTimer::Renew(lock, number), Clock::Monotonic, lease / 3);
        self.send_again(lock, number, fx);
    }

    /// Sends the current renewal or release to the guards that have not answered.
    fn send_again(&mut self, lock: LockId, number: u32, fx: &mut Fx) {
        let request = self.request(number);
        let guards = self.settings.guards(lock);
        let Some(holding) = self.holding(lock, number) else { return };
        holding.copies += u32::from(holding.releasing);
        for guard in guards {
            if holding.freed.contains(&guard) || holding.missing.contains(&guard) {
                continue;
            }
            let renewal = holding.renewal;
            let message = match holding.releasing {
                true => TwoPhaseMessage::Release { request, lock },
                false => TwoPhaseMessage::Renew { request, lock, renewal },
            };
            fx.send(guard, message);
        }
        fx.arm(TwoPhaseClientTimer::Again(lock, number), Clock::Monotonic, self.settings.repeat);
    }

    /// Repeats a renewal or a release that was not answered.
    pub(super) fn again(&mut self, lock: LockId, number: u32, fx: &mut Fx) {
        if self.holding(lock, number).is_some_and(|holding| holding.releasing || holding.pending) {
            self.send_again(lock, number, fx);
        }
    }

    /// Handles a guard's answer to a renewal.
    pub(super) fn renewed(
        &mut self,
        from: ServerId,
        request: TwoPhaseRequest,
        lock: LockId,
        renewal: u32,
        kept: bool,
        fx: &mut Fx,
    ) {
        let guards = self.settings.guards(lock).len();
        if request.owner != self.me {
            return;
        }
        let number = request.number;
        let Some(holding) = self.holding(lock, number) else { return };
        let is_newest = holding.pending && holding.renewal == renewal;
        if holding.releasing || !(is_newest || kept && holding.previous() == Some(renewal)) {
            return;
        }
        if kept {
            let skipped = holding.previous().filter(|_| is_newest);
            if is_newest {
                holding.pending = false;
                fx.disarm(TwoPhaseClientTimer::Again(lock, number));
            }
            for older in [holding.counted].into_iter().chain(skipped) {
                fx.disarm(TwoPhaseClientTimer::Validity(lock, number, older));
            }
            holding.counted = renewal;
        } else {
            holding.missing.insert(from);
            if holding.missing.len() == guards {
                self.lose(lock, fx);
            }
        }
    }

    /// Handles the end of the validity that counts from this renewal. The lock is lost even if the
    /// renewal has no reply yet: an earlier validity has ended too, although after a pause its
    /// timer may fire later.
    pub(super) fn outdated(&mut self, lock: LockId, number: u32, renewal: u32, fx: &mut Fx) {
        let Some(holding) = self.holding(lock, number).filter(|holding| !holding.releasing) else {
            return;
        };
        if (holding.counted..=holding.renewal).contains(&renewal) {
            self.lose(lock, fx);
        }
    }

    fn lose(&mut self, lock: LockId, fx: &mut Fx) {
        self.end_holding(lock, fx);
        fx.notify(LockEvent::Lost { lock });
    }

    /// Begins to release a lock, at all its guards.
    pub(super) fn release(&mut self, lock: LockId, fx: &mut Fx) {
        let Some(holding) = self.holdings.get_mut(&lock) else {
            // It was lost before.
            fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
            return;
        };
        if holding.releasing {
            return;
        }
        holding.releasing = true;
        holding.missing.clear();
        let (number, counted, renewal) = (holding.number, holding.counted, holding.renewal);
        if self.settings.lease.is_some() {
            fx.disarm(TwoPhaseClientTimer::Renew(lock, number));
            fx.disarm(TwoPhaseClientTimer::Validity(lock, number, counted));
            if renewal != counted {
                fx.disarm(TwoPhaseClientTimer::Validity(lock, number, renewal));
            }
            if let Some(previous) = holding.previous() {
                fx.disarm(TwoPhaseClientTimer::Validity(lock, number, previous));
            }
        }
        if self.settings.conflict.has_timeouts() {
            let timeout = self.settings.release_timeout;
            fx.arm(TwoPhaseClientTimer::ReleaseOver(lock, number), Clock::Monotonic, timeout);
        }
        self.send_again(lock, number, fx);
    }

    /// Handles a guard's answer to a release. The release ends when all have answered: it is done
    /// if any of them had the lock. If none had it, it took no effect, unless an earlier copy did.
    pub(super) fn released(
        &mut self,
        from: ServerId,
        request: TwoPhaseRequest,
        lock: LockId,
        freed: bool,
        fx: &mut Fx,
    ) {
        let guards = self.settings.guards(lock).len();
        if request.owner != self.me {
            return;
        }
        let Some(holding) = self.holding(lock, request.number) else { return };
        if !holding.releasing {
            return;
        }
        let answers = if freed { &mut holding.freed } else { &mut holding.missing };
        answers.insert(from);
        if holding.freed.union(&holding.missing).count() < guards {
            return;
        }
        let outcome = match (holding.freed.is_empty(), holding.copies) {
            (false, _) => Completion::Done,
            (true, 1) => Completion::Failed,
            (true, _) => Completion::Unknown,
        };
        self.end_holding(lock, fx);
        fx.notify(LockEvent::Released { lock, outcome });
    }

    /// Ends a release that took too long: its outcome is unknown.
    pub(super) fn release_timed_out(&mut self, lock: LockId, number: u32, fx: &mut Fx) {
        if self.holding(lock, number).is_some_and(|holding| holding.releasing) {
            self.end_holding(lock, fx);
            fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
        }
    }

    /// Removes a holding, and disarms its timers.
    fn end_holding(&mut self, lock: LockId, fx: &mut Fx) {
        let Some(holding) = self.holdings.remove(&lock) else { return };
        let number = holding.number;
        fx.disarm(TwoPhaseClientTimer::Again(lock, number));
        if holding.releasing {
            if self.settings.conflict.has_timeouts() {
                fx.disarm(TwoPhaseClientTimer::ReleaseOver(lock, number));
            }
            return;
        }
        fx.disarm(TwoPhaseClientTimer::Renew(lock, number));
        for renewal in [holding.counted, holding.renewal].into_iter().chain(holding.previous()) {
            fx.disarm(TwoPhaseClientTimer::Validity(lock, number, renewal));
        }
    }

    /// Releases a lock that a request may have got, once and without waiting for an answer.
    pub(super) fn give_up_lock(&self, request: TwoPhaseRequest, lock: LockId, fx: &mut Fx) {
        for guard in self.settings.guards(lock) {
            fx.send(guard, TwoPhaseMessage::Release { request, lock });
        }
    }
}
