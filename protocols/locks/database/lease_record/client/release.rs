//! The release of a lease, including client-go's release of a Lease that it has lost.

use super::{RecordClient, RecordStage, RecordTimer};
use crate::lease_record::LeaseRecord;
use locklab_contract::prelude::*;

impl RecordClient {
    pub(super) fn release(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.abdicating.contains_key(&lock) {
            self.step_down(lock, fx);
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
        }
        let Some(RecordStage::Holds { version, rests_on, renews }) = self.locks.get(&lock).copied()
        else {
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Failed });
        };
        fx.disarm(RecordTimer::Over(lock, rests_on));
        if !self.settings.release_on_cancel {
            self.step_down(lock, fx);
            return fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
        }
        if renews && self.believes_it_leads(lock) {
            self.overdue.insert(lock);
        }
        self.locks.insert(lock, RecordStage::Returns(version, false));
        if let Some(timeout) = self.settings.release_timeout {
            fx.arm(RecordTimer::ReleaseTimeout(lock), Clock::Monotonic, timeout);
        }
        self.next(lock, fx);
    }

    /// Handles the reply to a release, given whether it succeeded and whether it was resent.
    pub(super) fn release_answered(
        &mut self,
        lock: LockId,
        LeaseRecord { version, holder, .. }: LeaseRecord,
        is_done: bool,
        repeated: bool,
        fx: &mut Effects<Self>,
    ) {
        // A renewal that was in flight has changed the version.
        let is_mine = holder == Some(self.holder(lock));
        let clears = !is_mine && holder.is_some() && self.clears_successor(lock, repeated);
        if !is_done && (is_mine || clears) {
            self.deposed.extend(clears.then_some(lock));
            self.locks.insert(lock, RecordStage::Returns(version, repeated));
            return self.next(lock, fx);
        }
        if self.abdicating.contains_key(&lock) {
            return self.lose(lock, fx);
        }
        self.forget(lock, fx);
        let outcome = match is_done {
            true => Completion::Done,
            false if repeated => Completion::Unknown,
            false => Completion::Failed,
        };
        fx.notify(LockEvent::Released { lock, outcome });
    }

    /// Returns true if a release that found another holder goes on to clear the record. A repeated
    /// release may have succeeded already, so it does this only if renewals were failing too.
    fn clears_successor(&self, lock: LockId, repeated: bool) -> bool {
        let is_cut_off = self.overdue.contains(&lock) || self.abdicating.contains_key(&lock);
        self.believes_it_leads(lock) && (!repeated || is_cut_off)
    }

    /// Returns true if a release would skip the check of the record's holder.
    pub(super) fn believes_it_leads(&self, lock: LockId) -> bool {
        self.settings.releases_on_failure()
            && !self.settings.release_checks_holder
            && !self.deposed.contains(&lock)
    }

    /// Notes that a release got no reply, and starts the library's time limit at the first repeat.
    pub(super) fn release_unanswered(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let Some(RecordStage::Returns(_, repeated)) = self.locks.get_mut(&lock) else { return };
        let was_repeated = std::mem::replace(repeated, true);
        let limit = self.settings.release_limit(self.is_reset);
        let Some(limit) = limit.filter(|_| !self.abdicating.contains_key(&lock)) else { return };
        let timer = RecordTimer::ReleaseTimeout(lock);
        match limit.saturating_sub(self.settings.repeat()) {
            Duration::ZERO => self.fire(timer, fx),
            remaining if !was_repeated => fx.arm(timer, Clock::Monotonic, remaining),
            _ => {}
        }
    }
}
