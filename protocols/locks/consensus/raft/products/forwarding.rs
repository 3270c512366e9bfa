//! Servers that forward requests to the leader, for clients that use one server at a time.
//!
//! The reference client follows a redirect to the leader. Clients of Consul
//! ([`home_server`](crate::raft::RaftSettings::home_server)) and ZooKeeper
//! ([`sticky_sessions`](crate::raft::RaftSettings::sticky_sessions)) stay with their own server, which
//! forwards each request and relays the response.
//!
//! A ZooKeeper server also answers pings itself, and a follower reports them only in response to
//! the leader's next message (`Learner.ping`). A session can therefore expire while its client
//! still gets replies. A server that loses its leader closes all client connections.

use crate::raft::lock_table::{Operation, Reply};
use crate::raft::message::{ClientMessage, Query, RaftMessage};
use crate::raft::server::{Outbox, RaftServer};
use locklab_contract::id::{ClientId, LockId, NodeId, ServerId};
use std::collections::{BTreeMap, BTreeSet};

/// What a server knows about the connections of clients.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Routes {
    /// The server through which each client last sent a request, which may be this one.
    via: BTreeMap<ClientId, ServerId>,
    /// The clients that this server has responded to under its current leader.
    connected: BTreeSet<ClientId>,
    /// The pings that it has answered, but not yet reported to the leader.
    pings: BTreeMap<ClientId, Operation>,
    /// The number of the last blocking query that it forwarded for each lock and client.
    watches: BTreeMap<(LockId, ClientId), u64>,
}

impl RaftServer {
    /// Handles a message from a client: serves it, or forwards it to the leader.
    pub(super) fn accept(&mut self, client: ClientId, body: RaftMessage, out: &mut Outbox) {
        // An operator's commands go to every server, and not through the client's connection.
        let is_operator = matches!(
            body,
            RaftMessage::Propose(Operation::CloseSession { .. } | Operation::DeleteLock { .. })
        );
        let request = (self.settings.forwards() && !is_operator).then(|| body.relayable());
        let Some(request) = request.flatten() else {
            return self.serve(client, body, out);
        };
        self.products.routes.via.insert(client, self.id);
        let answered_ping = self.answer_ping(client, &request, out);
        let Some(leader) = self.known_leader().filter(|leader| *leader != self.id) else {
            return self.serve(client, body, out);
        };
        if let ClientMessage::Watch(Query { number, lock }) = request {
            let last = self.products.routes.watches.entry((lock, client)).or_default();
            *last = number.max(*last);
        }
        match request {
            ClientMessage::Propose(ping) if answered_ping => {
                self.products.routes.pings.insert(client, ping);
            }
            request => out.send(leader, RaftMessage::Forward(Box::new(request), client)),
        }
    }

    /// Answers a connected client's ping from this server's own table. Returns true if it did.
    fn answer_ping(&self, client: ClientId, request: &ClientMessage, out: &mut Outbox) -> bool {
        let &ClientMessage::Propose(Operation::KeepAlive { owner, session, number }) = request
        else {
            return false;
        };
        let answers = self.products.routes.connected.contains(&client)
            && self.table.session(session).is_some_and(|known| known.owner == owner);
        if answers {
            out.send(client, RaftMessage::Reply(Reply::Alive { session, number }));
        }
        answers
    }

    /// Reports the pings that this follower has answered, if `from` is its leader.
    pub(super) fn report_pings(&mut self, from: ServerId, out: &mut Outbox) {
        if self.products.routes.pings.is_empty() || self.known_leader() != Some(from) {
            return;
        }
        for (client, ping) in std::mem::take(&mut self.products.routes.pings) {
            out.send(from, RaftMessage::Forward(Box::new(ClientMessage::Propose(ping)), client));
        }
    }

    /// Serves a request that another server has forwarded.
    pub(super) fn forwarded(
        &mut self,
        from: ServerId,
        client: ClientId,
        request: &ClientMessage,
        out: &mut Outbox,
    ) {
        self.products.routes.via.insert(client, from);
        self.serve(client, request.clone().into(), out);
    }

    /// Sends each response of this step through its client's server.
    pub(super) fn route_responses(&mut self, out: &mut Outbox) {
        if !self.settings.forwards() {
            return;
        }
        let is_serving = self.settings.sticky_sessions && self.known_leader().is_some();
        for (to, message) in std::mem::take(&mut out.messages) {
            let Some((to, message)) = self.routed(to, message) else { continue };
            if let (NodeId::Client(client), RaftMessage::Reply(_) | RaftMessage::Holder(_)) =
                (to, &message)
                && is_serving
            {
                self.products.routes.connected.insert(client);
            }
            out.send(to, message);
        }
    }

    /// Returns the next hop of a message, or `None` if this server has no route to its client.
    fn routed(&self, to: NodeId, message: RaftMessage) -> Option<(NodeId, RaftMessage)> {
        let NodeId::Client(client) = to else { return Some((to, message)) };
        let via = self.products.routes.via.get(&client).copied();
        let is_direct = matches!(message, RaftMessage::StaleHolder(_) | RaftMessage::Disconnected);
        if is_direct || via == Some(self.id) {
            return Some((to, message));
        }
        Some((via?.into(), RaftMessage::Relay(Box::new(message.relayable()?), client)))
    }

    /// Passes the leader's response on to a client of this server.
    pub(super) fn relay(&self, client: ClientId, response: &ClientMessage, out: &mut Outbox) {
        if self.products.routes.via.get(&client) == Some(&self.id) {
            out.send(client, response.clone().into());
        }
    }

    /// Closes the connections of all clients, because this server has lost its leader.
    pub(super) fn disconnect_clients(&mut self, out: &mut Outbox) {
        self.products.routes.pings.clear();
        for client in std::mem::take(&mut self.products.routes.connected) {
            out.send(client, RaftMessage::Disconnected);
        }
    }

    /// Returns the errors that clients get when this process dies.
    pub(super) fn client_errors(&self) -> Vec<(NodeId, RaftMessage)> {
        let served = self.watch_errors();
        if !self.settings.forwards() {
            return served;
        }
        let served = served.into_iter().filter_map(|(to, error)| self.routed(to, error));
        let forwarded = self.products.routes.watches.iter().map(|(&(lock, client), &number)| {
            (client.into(), RaftMessage::WatchFailed(Query { number, lock }))
        });
        let connected = self.products.routes.connected.iter();
        let closed = connected.map(|client| ((*client).into(), RaftMessage::Disconnected));
        served.chain(forwarded).chain(closed).collect()
    }
}
