//! What the clients of etcd, ZooKeeper, Consul and Hazelcast add to the reference client.

pub(super) mod connection;
mod home;
mod loss;
mod outage;
mod recheck;
pub(in crate::raft) mod watch;

use super::{Fx, PendingRequest, RaftClient, RaftClientTimer, Retry};
use crate::raft::lock_table::{Answer, Reply, Sequence};
use crate::raft::message::RaftMessage;
use locklab_contract::contract::{Clock, Command, Input, InputOf, LockSet};
use locklab_contract::id::{LockId, NodeId};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The state that only the products' clients need.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Products {
    /// Set while a sticky session is bound to its server.
    pub(super) is_attached: bool,
    pub(super) connection: connection::Connection,
    /// The locks whose ownership the servers have recently confirmed.
    pub(super) cached: BTreeSet<LockId>,
    /// The locks that it waits for or holds, if it uses blocking queries.
    pub(super) watches: BTreeMap<LockId, watch::Watch>,
    watch_number: u64,
    /// The releases that the application did not request, and is not notified of.
    pub(super) unreported: BTreeSet<Sequence>,
    pub(super) outage: outage::Outage,
    /// The grants that wait for a renewal, each with the first attempt that confirms it.
    pub(super) unconfirmed: BTreeMap<Sequence, (u64, Answer)>,
}

impl RaftClient {
    /// Handles the inputs that only products have, and passes the rest to [`Self::handle`].
    pub(super) fn handle_with_products(&mut self, input: InputOf<Self>, fx: &mut Fx) {
        match input {
            Input::Command(Command::Acquire { locks }) => self.acquire_with_products(locks, fx),
            Input::Message { .. } if self.is_asleep() => {}
            Input::Message { from: NodeId::Server(from), body } => match body {
                RaftMessage::Disconnected => self.server_closed(from, fx),
                RaftMessage::WatchFailed(query) => self.watch_failed(from, query, fx),
                RaftMessage::Reply(Reply::Alive { .. }) if self.has_timed_out() => {}
                body => self.on_message(from, body, fx),
            },
            Input::Drawn(jitter) => self.sleep(jitter, fx),
            Input::Fired(RaftClientTimer::Renew) if self.may_reconnect() => {
                fx.arm(RaftClientTimer::Ping, Clock::Monotonic, Duration::ZERO);
            }
            Input::Fired(RaftClientTimer::Ping) => self.renew(fx),
            Input::Fired(RaftClientTimer::Cached(lock)) => _ = self.products.cached.remove(&lock),
            Input::Fired(RaftClientTimer::Watch(lock)) => self.watch_again(lock, fx),
            Input::Fired(RaftClientTimer::ReadTimeout) => self.read_timed_out(fx),
            Input::Fired(RaftClientTimer::Listener) => self.report_losses(fx),
            Input::Fired(RaftClientTimer::Failover) => self.products.is_attached = false,
            Input::Fired(RaftClientTimer::Unlock) => self.release_suspended(fx),
            _ => self.handle(input, fx),
        }
    }

    pub(super) fn acquire_with_products(&mut self, locks: LockSet, fx: &mut Fx) {
        self.recover(&locks, fx);
        if self.reveals_loss(&locks) {
            self.report_losses(fx);
            Self::refuse_all(&locks, true, fx);
        } else if self.settings.blocking_queries {
            self.wait_for(locks.only(), fx);
        } else {
            self.acquire(locks, fx);
        }
    }
}
