//! Ownership checks, for an application that is about to act: etcd's transaction that compares the
//! holder's key, `sync` and `exists` in ZooKeeper, a consistent read of Consul's key, and
//! Hazelcast's `isLockedByCurrentThread`.
//!
//! The leader responds after confirming its leadership, so the response was true at some point
//! after the query was sent. It may be stale by the time it arrives. Two faster sources may be
//! stale from the start: the client's cache (`owner_cache`) and its own server (`stale_reads`).

use super::{Fx, RaftClient, RaftClientTimer};
use crate::raft::message::{Holder, Query, RaftMessage};
use locklab_contract::contract::{Clock, LockEvent};
use locklab_contract::id::{LockId, ServerId};

impl RaftClient {
    /// Checks whether it still owns a lock, and retries until a server responds.
    pub(super) fn check_ownership(&mut self, lock: LockId, fx: &mut Fx) {
        if self.lost.contains(&lock) {
            return self.report_losses(fx);
        }
        if self.products.cached.contains(&lock) && self.held.contains_key(&lock) {
            return fx.notify(LockEvent::Confirmed { lock });
        }
        self.ownership_check = Some((lock, self.query_number + 1));
        if !self.settings.stale_reads {
            return self.query(fx);
        }
        self.query_number += 1;
        let own = ServerId::at(self.me.client.index() % self.servers);
        fx.send(own, RaftMessage::StaleQuery(Query { number: self.query_number, lock }));
        fx.arm(RaftClientTimer::Query, Clock::Monotonic, self.settings.request_timeout);
    }

    /// Accepts its own server's confirmation of ownership. A denial may only mean that the server
    /// lags, so the client then queries the leader.
    pub(super) fn on_stale_holder(&mut self, Holder { number, lock, holder }: Holder, fx: &mut Fx) {
        if self.ownership_check != Some((lock, number)) {
            return;
        }
        if holder.is_some_and(|(_, session, ..)| self.session() == Some(session)) {
            self.confirmed(lock, true, fx);
        } else {
            self.query(fx);
        }
    }

    /// Remembers for a while that a lock is its own, if it has a cache.
    pub(super) fn cache(&mut self, lock: LockId, fx: &mut Fx) {
        if !self.settings.owner_cache.is_zero() {
            self.products.cached.insert(lock);
            fx.arm(RaftClientTimer::Cached(lock), Clock::Monotonic, self.settings.owner_cache);
        }
    }

    /// Notifies the application whether it owns the lock. The next renewal reveals an ended
    /// session.
    pub(super) fn confirmed(&mut self, lock: LockId, is_mine: bool, fx: &mut Fx) {
        self.ownership_check = None;
        if is_mine {
            self.cache(lock, fx);
            fx.notify(LockEvent::Confirmed { lock });
        } else if self.held.remove(&lock).is_some() {
            self.unwatch(lock, fx);
            fx.notify(LockEvent::Lost { lock });
        }
    }
}
