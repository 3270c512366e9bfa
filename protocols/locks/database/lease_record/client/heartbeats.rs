//! The heartbeat thread of Amazon's client, and its view of the lease.
//!
//! The thread runs from the client's construction, so a lock's first heartbeat comes at any point
//! of the period. Later ones are timed from the start of the previous one. No heartbeat starts once
//! the lease has expired on the holder's clock, even if no other client has taken over.

use super::{RecordClient, RecordStage, RecordTimer};
use locklab_contract::prelude::*;

impl RecordClient {
    /// Schedules the next heartbeat after a successful write. `is_first` is set after the grant.
    pub(super) fn await_heartbeat(&mut self, lock: LockId, is_first: bool, fx: &mut Effects<Self>) {
        fx.disarm(RecordTimer::Next(lock));
        if self.expired.remove(&lock) {
            self.stop_heartbeats(lock, fx);
        } else if is_first {
            self.sleep(lock, (Duration::ZERO..=self.settings.heartbeat()).into(), fx);
        } else if !self.sleeping.contains(&lock) {
            self.start_heartbeat(lock, fx);
        }
    }

    /// Starts the period until the next heartbeat.
    pub(super) fn sleep(&mut self, lock: LockId, period: Span, fx: &mut Effects<Self>) {
        self.sleeping.insert(lock);
        fx.arm(RecordTimer::Heartbeat(lock), Clock::Monotonic, period);
    }

    /// Handles the end of a period. An unanswered heartbeat holds up the next one.
    pub(super) fn wake(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        let is_idle =
            matches!(self.locks.get(&lock), Some(RecordStage::Holds { renews: false, .. }));
        if self.sleeping.remove(&lock) && is_idle {
            self.start_heartbeat(lock, fx);
        }
    }

    /// Uses a zero timer, so that an expiry that fell due during the same pause is handled first.
    fn start_heartbeat(&self, lock: LockId, fx: &mut Effects<Self>) {
        fx.arm(RecordTimer::Next(lock), Clock::Monotonic, Duration::ZERO);
    }

    pub(super) fn stop_heartbeats(&mut self, lock: LockId, fx: &mut Effects<Self>) {
        if self.sleeping.remove(&lock) {
            fx.disarm(RecordTimer::Heartbeat(lock));
        }
        fx.disarm(RecordTimer::Next(lock));
    }

    /// Handles the end of the lease that began with a write over version `over`, if that write is
    /// still unanswered.
    pub(super) fn expire_unanswered(&mut self, lock: LockId, over: u64, fx: &mut Effects<Self>) {
        match self.locks.get(&lock).copied() {
            Some(RecordStage::Holds { version, renews: true, .. }) if version == over => {}
            // The application would discard the grant.
            Some(RecordStage::Takes(version)) if version == over && self.settings.reports_loss => {
                return self.watch(lock, fx);
            }
            // `acquireLock` does not check the lease, and neither does this application.
            Some(RecordStage::Takes(version)) if version == over => {}
            _ => return,
        }
        self.expired.insert(lock);
    }
}
