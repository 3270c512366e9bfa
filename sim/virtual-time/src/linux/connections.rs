//! The part of a world's public interface that concerns names, addresses and connections.

use super::directory::stored_default;
use super::tcp::EndId;
use super::world::World;
use crate::{ConnectionId, Delivery, Error, Event, NodeId, RequestId, Time};
use std::net::{Ipv4Addr, SocketAddrV4};

/// The longest host name that DNS allows.
const MAX_NAME_LENGTH: usize = 253;

impl World {
    /// Makes `name` resolve to a node's address on all nodes, as the node's own name does. A name
    /// that several nodes have resolves to all their addresses.
    ///
    /// Returns false, and does nothing, if `name` is not a host name: that consists of ASCII
    /// letters, digits, `-`, `_` and `.`.
    pub fn add_name(&mut self, node: NodeId, name: &str) -> bool {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        let is_valid = (1..=MAX_NAME_LENGTH).contains(&name.len()) && name.bytes().all(is_allowed);
        if is_valid {
            let line = format!("{} {name}\n", node.address());
            self.kernel.new_hosts.push_str(&line);
        }
        is_valid
    }

    /// Makes the names that were [added](Self::add_name) for one node resolve to another instead.
    ///
    /// # Errors
    ///
    /// If the world's directory is not writable.
    pub fn move_names(&mut self, from: NodeId, to: NodeId) -> Result<(), Error> {
        self.publish_names()?;
        let file = self.host_path(stored_default("/etc/hosts".as_ref()));
        let (old, own) =
            (format!("{} ", from.address()), &self.kernel.nodes[from.0].machine.host_name);
        let moved = |line: &str| match line.strip_prefix(&old).filter(|name| name != own) {
            Some(name) => format!("{} {name}\n", to.address()),
            None => format!("{line}\n"),
        };
        std::fs::read_to_string(&file)
            .and_then(|hosts| std::fs::write(&file, String::from_iter(hosts.lines().map(moved))))
            .map_err(Error::io("write the nodes' names"))
    }

    /// Adds the new names to the file in which guests look them up.
    pub(super) fn publish_names(&mut self) -> Result<(), Error> {
        if self.kernel.new_hosts.is_empty() {
            return Ok(());
        }
        let lines = std::mem::take(&mut self.kernel.new_hosts);
        self.directory.append("/etc/hosts", &lines).map_err(Error::io("write the nodes' names"))
    }

    /// Sends new connections to the loopback port `port` to the listener on `target`.
    pub fn forward_port(&mut self, port: u16, target: u16) {
        self.kernel.tcp.forwarded_ports.insert(port, target);
    }

    /// Sends new connections to `address` to a port of a node, as a proxy on that node would. The
    /// listener may be bound to 127.0.0.1, and then sees its peers there.
    ///
    /// With `from`, this applies only to that node's connections, and takes precedence for them.
    pub fn forward(&mut self, from: Option<NodeId>, address: SocketAddrV4, to: (NodeId, u16)) {
        self.kernel.tcp.forwards.insert((from, address), to);
    }

    /// Resets `node`'s ends of its connections with `peer`, and returns how many there were. The
    /// peer's ends stay half-open until they send something.
    pub fn reset_connections(&mut self, node: NodeId, peer: NodeId) -> usize {
        self.kernel.tcp.reset_connections(node, peer)
    }

    /// Returns the connections that `node` has ended while `peer` still had them open, and when.
    /// Either TCP gave up retransmitting, which sends nothing, or the network dropped its reset.
    pub fn abandoned_connections(&self, node: NodeId, peer: NodeId) -> Vec<(ConnectionId, Time)> {
        let abandoned = self.kernel.tcp.abandoned.iter();
        abandoned
            .filter(|(_, (by, with, _))| (*by, *with) == (node, peer))
            .map(|(id, (.., at))| (*id, *at))
            .collect()
    }

    /// Gives the receiver other bytes in place of the [delivery](Event::Delivered) that
    /// [`run_until`](Self::run_until) has just returned. It has not read them yet.
    pub fn replace_delivery(&mut self, delivery: &Delivery, bytes: &[u8]) {
        let id = EndId { connection: delivery.connection, is_server: delivery.to_server };
        // A retransmission that fills a gap delivers several writes at once.
        let later = self.kernel.events.iter().map(|event| match event {
            Event::Delivered(it)
                if (it.connection, it.to_server) == (id.connection, id.is_server) =>
            {
                it.bytes.len()
            }
            _ => 0,
        });
        self.kernel.tcp.replace_unread(id, delivery.bytes.len(), later.sum(), bytes);
    }

    /// Sends bytes to the client of a connection as if its server had written them, and with
    /// `is_last` also the end of the stream. Does nothing if the connection has failed.
    pub fn send_as_server(&mut self, connection: ConnectionId, bytes: &[u8], is_last: bool) {
        let (id, now) = (EndId { connection, is_server: true }, self.kernel.now);
        if self.kernel.tcp.write(id, bytes, now).is_ok() && is_last {
            self.kernel.tcp.shut_down(id, false, true, now);
        }
    }

    /// Retransmits all unacknowledged packets now. Without this, a connection recovers from a
    /// partition at its next retransmission timeout, up to two minutes later.
    pub fn retransmit_now(&mut self) {
        self.retransmit_between(|_, _| true);
    }

    /// Like [`retransmit_now`](Self::retransmit_now), for the connections between two nodes that
    /// match `filter` in either order.
    pub fn retransmit_between(&mut self, filter: impl Fn(NodeId, NodeId) -> bool) {
        let either = |one, other| filter(one, other) || filter(other, one);
        self.kernel.tcp.retransmit_between(either, self.kernel.now);
    }

    /// Connects from `node` to a port of 127.0.0.1 and sends `bytes`. The outcome arrives as
    /// [`Event::Connected`], [`Event::Reply`] and [`Event::Closed`].
    pub fn request(&mut self, node: NodeId, port: u16, bytes: &[u8]) -> RequestId {
        self.request_to(node, SocketAddrV4::new(Ipv4Addr::LOCALHOST, port), bytes)
    }

    /// Like [`request`](Self::request), to a loopback address or the address of a node.
    ///
    /// # Panics
    ///
    /// If `address` is neither.
    pub fn request_to(&mut self, node: NodeId, address: SocketAddrV4, bytes: &[u8]) -> RequestId {
        assert!(self.kernel.has_route(*address.ip()), "no node has the address {address}");
        self.kernel.tcp.request(node, address, bytes, self.kernel.now)
    }

    /// Closes a request's connection. There are no more events for it.
    pub fn close_request(&mut self, closed: RequestId) {
        self.kernel.tcp.close_request(closed, self.kernel.now);
        self.kernel.events.retain(|event| match event {
            Event::Connected { request }
            | Event::Reply { request, .. }
            | Event::Closed { request } => *request != closed,
            _ => true,
        });
    }
}
