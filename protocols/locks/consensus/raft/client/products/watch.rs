//! Blocking queries, the client's side, as in `api.Lock` of Consul's Go client (`api/lock.go`).
//!
//! A waiter watches the key and tries to acquire it only when it is free. If that fails although
//! the key is still free, a lock delay is in effect, and the waiter sleeps before it looks again.
//! A holder keeps watching, and reports the lock as lost as soon as the key is not its own or the
//! query fails (`monitorLock`). That query has no deadline and stays on its connection, and failed
//! renewals are not reported. A holder behind a silent partition therefore keeps working
//! (hashicorp/consul#18271). After a reset, Go's HTTP client repeats the query on a new connection,
//! and the holder gives up only if that fails too.

use super::{Fx, PendingRequest, RaftClient, RaftClientTimer};
use crate::raft::client::session::SessionState;
use crate::raft::message::{Holder, Query, RaftMessage};
use locklab_contract::contract::{Clock, LockEvent};
use locklab_contract::id::{LockId, ServerId};
use std::time::Duration;

/// The sleep after an acquire that a lock delay rejected (`DefaultLockRetryTime`).
pub(in crate::raft) const LOCK_RETRY_TIME: Duration = Duration::from_secs(5);

/// The time after which a blocking query is sent again (`DefaultLockWaitTime`).
pub(in crate::raft) const LOCK_WAIT_TIME: Duration = Duration::from_secs(15);

/// The same for a holder's query, which sets no wait time and gets the server's default.
const DEFAULT_QUERY_TIME: Duration = Duration::from_secs(300);

/// The time after which TCP repeats an attempt to connect.
const CONNECT_RETRY_TIME: Duration = Duration::from_secs(1);

/// The number of attempts to connect after which a holder takes its server for dead.
const CONNECT_ATTEMPTS: u8 = 2;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Stage {
    /// Watching until the lock is free.
    Waiting,
    /// An acquire is in flight.
    Acquiring,
    /// Reading the key to learn why the acquire failed.
    Rejected,
    /// Sleeping during a lock delay.
    Delayed,
    /// Holding the lock, and watching for its loss.
    Holding,
    /// Waiting for the release of an earlier hold, which could otherwise overtake the next acquire.
    Unlocking,
}

/// The client's state for one lock that it wants or holds.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(in crate::raft) struct Watch {
    stage: Stage,
    /// The number of the current query. Responses to earlier stages are ignored.
    number: u64,
    /// The server that the query was last sent to.
    server: ServerId,
    answered: bool,
    /// The number of unanswered attempts to repeat a holder's query after an error.
    reconnects: u8,
}

impl Watch {
    fn is_querying(&self) -> bool {
        matches!(self.stage, Stage::Waiting | Stage::Rejected | Stage::Holding)
    }

    pub(in crate::raft) fn awaits_response(&self) -> bool {
        self.is_querying() && !self.answered
    }

    /// Returns true for a holder's query that a server has accepted.
    fn is_monitoring(&self) -> bool {
        self.stage == Stage::Holding && self.answered
    }
}

impl RaftClient {
    /// Begins an acquire, which blocks until the lock is granted or a query fails.
    pub(super) fn wait_for(&mut self, lock: LockId, fx: &mut Fx) {
        if self.products.watches.contains_key(&lock) {
            return fx.notify(LockEvent::Refused { lock, definite: true });
        }
        if self.session == SessionState::None {
            self.open(fx);
        }
        let unlocks =
            self.pending.values().any(|pending| *pending == PendingRequest::Release(lock));
        let stage = if unlocks { Stage::Unlocking } else { Stage::Waiting };
        let watch = Watch { stage, number: 0, server: self.leader, answered: false, reconnects: 0 };
        self.products.watches.insert(lock, watch);
        self.enter(lock, stage, fx);
    }

    fn enter(&mut self, lock: LockId, stage: Stage, fx: &mut Fx) {
        let Some(watch) = self.products.watches.get_mut(&lock) else { return };
        self.products.watch_number += 1;
        // Servers keep the highest number, so it must also grow across restarts of this client.
        watch.number = u64::from(self.me.incarnation.0) << 32 | self.products.watch_number;
        watch.stage = stage;
        fx.disarm(RaftClientTimer::Watch(lock));
        match stage {
            Stage::Waiting | Stage::Rejected | Stage::Holding => self.send_watch(lock, fx),
            Stage::Acquiring => _ = self.submit(PendingRequest::Acquire(lock.into()), fx),
            Stage::Delayed => {
                fx.arm(RaftClientTimer::Watch(lock), Clock::Monotonic, LOCK_RETRY_TIME);
            }
            Stage::Unlocking => {}
        }
    }

    fn send_watch(&mut self, lock: LockId, fx: &mut Fx) {
        let Some(watch) = self.products.watches.get_mut(&lock) else { return };
        (watch.server, watch.answered) = (self.leader, false);
        fx.send(self.leader, RaftMessage::Watch(Query { number: watch.number, lock }));
        self.retry_later(fx);
    }

    /// Moves the waiters' queries to the current leader, and repeats the unanswered queries if
    /// `retry` is set.
    pub(in crate::raft) fn resend_watches(&mut self, retry: bool, fx: &mut Fx) {
        let due = self.products.watches.iter().filter(|(_, watch)| {
            let moves = watch.server != self.leader && !watch.is_monitoring();
            watch.is_querying() && (moves || retry && !watch.answered)
        });
        for lock in due.map(|(lock, _)| *lock).collect::<Vec<_>>() {
            self.send_watch(lock, fx);
        }
    }

    /// Returns the server that has the holder's query, if the client holds a lock.
    fn monitoring_server(&self) -> Option<ServerId> {
        self.products.watches.values().find(|watch| watch.is_monitoring()).map(|watch| watch.server)
    }

    /// Handles a reply that the session is gone. `api.Lock` ignores the result of a renewal, so a
    /// holder finds out only from its query. That response may be lost, or still in flight.
    pub(in crate::raft) fn lose_session_with_products(&mut self, fx: &mut Fx) {
        if !self.settings.handshakes || self.monitoring_server().is_none() {
            return self.lose_session(fx);
        }
        self.attempts.unanswered = None;
        for (lock, _) in self.products.watches.iter().filter(|(_, watch)| watch.is_monitoring()) {
            let within = Duration::ZERO..=self.settings.lease;
            fx.arm(RaftClientTimer::Watch(*lock), Clock::Monotonic, within);
        }
    }

    /// Handles the response to a query.
    pub(in crate::raft) fn watched(&mut self, reply: Holder, fx: &mut Fx) {
        let Holder { number, lock, holder } = reply;
        let session = self.session();
        let watch = self.products.watches.get_mut(&lock);
        let Some(watch) = watch.filter(|watch| watch.number == number) else { return };
        (watch.answered, watch.reconnects) = (true, 0);
        let is_mine = holder.is_some_and(|(_, owner, ..)| Some(owner) == session);
        match (watch.stage, holder) {
            (Stage::Waiting, None) => self.enter(lock, Stage::Acquiring, fx),
            (Stage::Rejected, None) => self.enter(lock, Stage::Delayed, fx),
            (Stage::Holding, _) if !is_mine => self.abandon(lock, fx),
            (Stage::Holding, _) => {
                fx.arm(RaftClientTimer::Watch(lock), Clock::Monotonic, DEFAULT_QUERY_TIME);
            }
            (Stage::Waiting | Stage::Rejected, _) => {
                watch.stage = Stage::Waiting;
                fx.arm(RaftClientTimer::Watch(lock), Clock::Monotonic, LOCK_WAIT_TIME);
            }
            (Stage::Acquiring | Stage::Delayed | Stage::Unlocking, _) => {}
        }
    }

    /// Handles an error in response to a query: `Lock` returns it, and `monitorLock` gives up.
    pub(super) fn watch_failed(&mut self, from: ServerId, query: Query, fx: &mut Fx) {
        let Some(&watch) = self.products.watches.get(&query.lock) else { return };
        if (watch.number, watch.server) != (query.number, from) {
            return;
        }
        if self.settings.handshakes && watch.is_monitoring() && watch.reconnects == 0 {
            return self.reconnect(query.lock, fx);
        }
        // That server knows of no leader, or is gone.
        self.move_to(ServerId::at((from.index() + 1) % self.servers));
        match watch.stage {
            Stage::Holding => self.abandon(query.lock, fx),
            Stage::Waiting | Stage::Rejected => self.refuse(query.lock, fx),
            Stage::Acquiring | Stage::Delayed | Stage::Unlocking => {}
        }
    }

    /// Repeats a holder's query at the same server, or gives up after the last attempt.
    fn reconnect(&mut self, lock: LockId, fx: &mut Fx) {
        let Some(watch) = self.products.watches.get_mut(&lock) else { return };
        if watch.reconnects == CONNECT_ATTEMPTS {
            return self.abandon(lock, fx);
        }
        watch.reconnects += 1;
        fx.send(watch.server, RaftMessage::Watch(Query { number: watch.number, lock }));
        let wait = CONNECT_RETRY_TIME.min(self.settings.lease / 10) / u32::from(watch.reconnects);
        fx.arm(RaftClientTimer::Watch(lock), Clock::Monotonic, wait);
    }

    /// Gives up the locks whose repeated query reached a server that no longer leads.
    pub(in crate::raft) fn redirect_monitors(&mut self, from: ServerId, fx: &mut Fx) {
        let failed = |watch: &Watch| watch.reconnects > 0 && watch.server == from;
        let locks =
            self.products.watches.iter().filter(|(_, watch)| failed(watch)).map(|(lock, _)| *lock);
        for lock in locks.collect::<Vec<_>>() {
            self.abandon(lock, fx);
        }
    }

    /// Handles the end of a query's wait time, or of the sleep during a lock delay.
    pub(super) fn watch_again(&mut self, lock: LockId, fx: &mut Fx) {
        match self.products.watches.get(&lock) {
            Some(watch) if watch.stage == Stage::Delayed => self.enter(lock, Stage::Waiting, fx),
            Some(watch) if watch.reconnects > 0 => self.reconnect(lock, fx),
            Some(watch) if watch.is_querying() => self.send_watch(lock, fx),
            _ => {}
        }
    }

    /// Starts to monitor a lock that was granted.
    pub(in crate::raft) fn monitor(&mut self, lock: LockId, fx: &mut Fx) {
        if self.settings.reports_loss {
            self.enter(lock, Stage::Holding, fx);
        } else {
            self.unwatch(lock, fx);
        }
    }

    /// Handles an acquire that the servers rejected.
    pub(in crate::raft) fn rejected(&mut self, lock: LockId, fx: &mut Fx) {
        self.enter(lock, Stage::Rejected, fx);
    }

    /// Continues an acquire that waited for the release of an earlier hold.
    pub(in crate::raft) fn unlocked(&mut self, lock: LockId, fx: &mut Fx) {
        if self.products.watches.get(&lock).is_some_and(|watch| watch.stage == Stage::Unlocking) {
            self.enter(lock, Stage::Waiting, fx);
        }
    }

    fn refuse(&mut self, lock: LockId, fx: &mut Fx) {
        self.unwatch(lock, fx);
        fx.notify(LockEvent::Refused { lock, definite: true });
    }

    /// Reports a held lock as lost and releases it, as the caller of `api.Lock` must with `Unlock`:
    /// the session is still renewed, and would keep the key forever.
    fn abandon(&mut self, lock: LockId, fx: &mut Fx) {
        self.unwatch(lock, fx);
        self.held.remove(&lock);
        self.ownership_check.take_if(|(confirmed, _)| *confirmed == lock);
        fx.notify(LockEvent::Lost { lock });
        let release = self.submit(PendingRequest::Release(lock), fx);
        self.products.unreported.insert(release);
    }

    pub(in crate::raft) fn unwatch(&mut self, lock: LockId, fx: &mut Fx) {
        if self.products.watches.remove(&lock).is_some() {
            fx.disarm(RaftClientTimer::Watch(lock));
        }
    }

    /// Ends all watches with the session. The caller reports held locks and acquires in flight.
    pub(in crate::raft) fn end_watches(&mut self, fx: &mut Fx) {
        for (lock, watch) in self.products.watches.clone() {
            match watch.stage {
                Stage::Holding | Stage::Acquiring => self.unwatch(lock, fx),
                Stage::Waiting | Stage::Rejected | Stage::Delayed | Stage::Unlocking => {
                    self.refuse(lock, fx);
                }
            }
        }
    }
}
