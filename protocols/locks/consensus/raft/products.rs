//! What etcd, ZooKeeper, Consul and Hazelcast add to the reference server.
//!
//! Each mechanism is a private module here, and does nothing unless its setting enables it.
//!
//! | Module | Mechanism | Setting | Product |
//! | --- | --- | --- | --- |
//! | `checkpoints` | lease time that survives a leader change | `checkpoint_every` | etcd |
//! | `counters` | a token counter for each lock | `counter` | ZooKeeper, Consul |
//! | `deadlines` | session deadlines on every server | `election_extension` | Hazelcast |
//! | `forwarding` | requests through a follower | `home_server`, `sticky_sessions` | Consul, ZooKeeper |
//! | `lock_delay` | a delay before an expired lock is granted again | `lock_delay` | Consul |
//! | `silent_leader` | slow detection of a failed leader | `leader_timeout` | ZooKeeper, Hazelcast |
//! | `watch` | blocking queries | `blocking_queries` | Consul |
//!
//! The reference server cannot see their state. This file wraps its steps, and `leases` calls the
//! `products_` hooks. `silent_leader` also exports the three decisions of the failure detector.

mod checkpoints;
mod counters;
mod deadlines;
mod family;
mod forwarding;
mod lock_delay;
mod silent_leader;
mod watch;

use super::lock_table::{Consequence, Operation, SessionId};
use super::message::RaftMessage;
use super::server::{Outbox, RaftServer, RaftTimer};
use forwarding::Routes;
use locklab_contract::contract::{Input, InputOf};
use locklab_contract::id::{ClientId, LockId, NodeId};
use std::collections::{BTreeMap, BTreeSet};

/// The volatile state of the mechanisms.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Products {
    /// The locks that are in their lock delay.
    delayed: BTreeSet<LockId>,
    /// The sessions whose [`RaftTimer::Deadline`] has passed, with their versions.
    overdue: BTreeMap<SessionId, u64>,
    /// The number of each open blocking query.
    watches: BTreeMap<(LockId, ClientId), u64>,
    /// The connections of clients, if servers forward requests.
    routes: Routes,
    /// Set until [`RaftTimer::Reconnect`].
    is_reconnecting: bool,
}

impl RaftServer {
    /// Handles the inputs that only products have, and passes the rest to [`Self::handle`].
    #[inline]
    pub(super) fn handle_with_products(&mut self, input: InputOf<Self>, out: &mut Outbox) {
        let leadership = if self.settings.sticky_sessions { self.leadership() } else { None };
        match input {
            Input::Started(_) => {
                self.handle(input, out);
                self.reap(out);
            }
            Input::Message { from: NodeId::Server(from), ref body } if from != self.id => {
                match body {
                    RaftMessage::Forward(request, client) => {
                        self.forwarded(from, *client, request, out)
                    }
                    RaftMessage::Relay(response, client) => self.relay(*client, response, out),
                    RaftMessage::Disconnected => self.peer_disconnected(from, out),
                    RaftMessage::AppendEntries(_) | RaftMessage::InstallSnapshot(_) => {
                        self.handle(input, out);
                        self.report_pings(from, out);
                    }
                    _ => self.handle(input, out),
                }
            }
            Input::Message { from: NodeId::Client(from), body } => self.accept(from, body, out),
            Input::Fired(RaftTimer::LockDelay(lock)) => _ = self.products.delayed.remove(&lock),
            Input::Fired(RaftTimer::Checkpoint(checkpoint)) => self.checkpoint(checkpoint, out),
            Input::Fired(RaftTimer::Reconnect) => self.products.is_reconnecting = false,
            Input::Fired(RaftTimer::Reap) => self.reap(out),
            Input::Fired(RaftTimer::Deadline(id, version)) => {
                self.deadline_passed(id, version, out)
            }
            _ => self.handle(input, out),
        }
        if let Some(before) = leadership {
            self.disconnect_if_changed(before, out);
        }
        self.route_responses(out);
    }

    /// Serves a request that this server does not forward.
    fn serve(&mut self, client: ClientId, request: RaftMessage, out: &mut Outbox) {
        match self.unless_delayed(request) {
            RaftMessage::Watch(query) => self.watch(client, query, out),
            body => self.handle(Input::Message { from: client.into(), body }, out),
        }
    }

    /// Lets each mechanism react to the consequences of an operation.
    pub(super) fn products_after_apply(
        &mut self,
        operation: &Operation,
        consequences: &mut Vec<Consequence>,
        out: &mut Outbox,
    ) {
        if !self.settings.service.rules().grant_renews {
            self.table.keep_deadlines(operation, consequences);
        }
        self.notify_watchers(consequences, out);
        self.delete_counters(consequences);
        self.track_deadlines(consequences, out);
        self.plan_checkpoints(operation, consequences, out);
        self.begin_lock_delays(consequences, out);
    }

    /// Returns the errors that other nodes get when this process dies.
    pub(super) fn connection_errors(&self) -> Vec<(NodeId, RaftMessage)> {
        let mut errors = self.client_errors();
        if self.is_leader() && self.settings.leader_timeout.is_some() {
            errors.extend(self.disconnect_peers());
        }
        if self.settings.pins_renewals {
            let clients = self.table.sessions().map(|(_, session)| session.owner.client);
            errors.extend(clients.map(|client| (client.into(), RaftMessage::Redirect(None))));
        }
        errors
    }
}
