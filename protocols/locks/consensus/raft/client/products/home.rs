//! Clients that stay with one server instead of following the leader.
//!
//! Consul's client has one address. See [`home_server`](crate::raft::RaftSettings::home_server).
//!
//! A ZooKeeper client leaves its server only when the connection closes, or has been silent for
//! two thirds of the session timeout (`ClientCnxn`). Curator reports `SUSPENDED` in both cases. See
//! [`sticky_sessions`](crate::raft::RaftSettings::sticky_sessions).

use super::{Fx, PendingRequest, RaftClient, RaftClientTimer};
use crate::raft::service::Belief;
use locklab_contract::contract::{Clock, LockEvent, LockSet};
use locklab_contract::id::{LockId, ServerId};

impl RaftClient {
    /// Sends later requests to this server, unless the client is bound to its current one.
    pub(in crate::raft) fn move_to(&mut self, server: ServerId) {
        if !self.settings.home_server && !self.products.is_attached {
            self.leader = server;
        }
    }

    /// Uses a server that has responded. A sticky session stays there until the failover timeout.
    pub(in crate::raft) fn attach(&mut self, server: ServerId, fx: &mut Fx) {
        self.move_to(server);
        if self.settings.sticky_sessions && self.leader == server {
            self.products.is_attached = true;
            fx.arm(RaftClientTimer::Failover, Clock::Monotonic, self.settings.failover_time());
        }
    }

    /// Reconnects at once after its server has closed the connection.
    pub(super) fn server_closed(&mut self, server: ServerId, fx: &mut Fx) {
        if server != self.leader || !self.products.is_attached {
            return;
        }
        self.record_interrupted_acquires();
        if self.settings.belief() != Belief::UntilUsed {
            self.suspend_holds(fx);
        }
        if self.session().is_some() && !self.products.outage.is_unrenewed {
            self.attempt(fx);
        }
        self.redirected(server, None, fx);
    }

    /// Notifies the listener, which stops the work. The session keeps its locks, and the client does
    /// not see when the work has stopped. It releases them at the next acquire, or after the third
    /// of the session timeout that a holder has after `SUSPENDED` in a partition.
    fn suspend_holds(&mut self, fx: &mut Fx) {
        self.ownership_check = None;
        for (lock, depth) in std::mem::take(&mut self.held) {
            fx.notify(LockEvent::Lost { lock });
            self.products.outage.suspended.extend((0..depth).map(|_| lock));
            let grace = self.settings.lease - self.settings.validity();
            fx.arm(RaftClientTimer::Unlock, Clock::Monotonic, grace);
        }
    }

    /// Releases the locks whose work the listener has stopped.
    pub(super) fn release_suspended(&mut self, fx: &mut Fx) {
        for lock in std::mem::take(&mut self.products.outage.suspended) {
            let release = self.submit(PendingRequest::Release(lock), fx);
            self.products.unreported.insert(release);
        }
    }

    /// Returns true if a release that the application did not request is pending for one of these
    /// locks. The application's thread is blocked in it, so its next acquire cannot overtake it.
    pub(in crate::raft) fn is_unlocking(&self, locks: &LockSet) -> bool {
        let mut pending =
            self.products.unreported.iter().filter_map(|sequence| self.pending.get(sequence));
        pending.any(
            |it| matches!(it, PendingRequest::Release(lock) if locks.iter().any(|it| it == *lock)),
        )
    }

    /// Sends the acquires that have waited for the release of this lock.
    pub(in crate::raft) fn resume_acquires(&self, lock: LockId, fx: &mut Fx) {
        for (sequence, request) in &self.pending {
            if matches!(request, PendingRequest::Acquire(locks) if locks.iter().any(|it| it == lock))
            {
                self.send(*sequence, fx);
            }
        }
    }
}
