//! The IPv4 addresses of nodes, and which node an address leads to.
//!
//! Each node has its own address and its own ports. Unlike on real machines, a loopback address
//! can lead to another node: to the one that has served the port, if the sender never has. Programs
//! that are configured for a single machine can therefore run on separate nodes.

use super::kernel::Kernel;
use crate::NodeId;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};

/// The size of the private network of a world.
pub(super) const PREFIX_LENGTH: u8 = 16;

/// The address of a socket that is not bound.
pub(super) const UNBOUND: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0);

/// The node that would have this address. It may not exist.
pub(super) fn node_at(host: Ipv4Addr) -> Option<NodeId> {
    let index = host.to_bits().checked_sub(NodeId(0).address().to_bits())?;
    (index < u32::MAX >> PREFIX_LENGTH).then_some(NodeId(index as usize))
}

/// Whether a socket that is bound to `bound` receives what is sent to `destination`.
pub(super) fn covers(bound: SocketAddrV4, destination: SocketAddrV4) -> bool {
    bound.port() == destination.port()
        && (bound.ip().is_unspecified() || bound.ip() == destination.ip())
}

/// Whether two sockets of a node would receive the same packets.
pub(super) fn overlap(one: SocketAddrV4, other: SocketAddrV4) -> bool {
    covers(one, other) || covers(other, one)
}

/// The address from which a socket of `node` sends to `destination`.
pub(super) fn source(node: NodeId, bound: SocketAddrV4, destination: SocketAddrV4) -> SocketAddrV4 {
    let host = match *bound.ip() {
        host if !host.is_unspecified() => host,
        _ if destination.ip().is_loopback() => Ipv4Addr::LOCALHOST,
        _ => node.address(),
    };
    SocketAddrV4::new(host, bound.port())
}

/// The nodes that have served each port of one protocol, the latest last. A packet goes to such a
/// node even while its server is down, so that the node's faults apply to it.
#[derive(Clone, Debug, Default)]
pub(super) struct PortOwners(BTreeMap<u16, Vec<(NodeId, SocketAddrV4)>>);

impl PortOwners {
    pub(super) fn record(&mut self, node: NodeId, bound: SocketAddrV4) {
        let owners = self.0.entry(bound.port()).or_default();
        owners.retain(|owner| *owner != (node, bound));
        owners.push((node, bound));
    }

    /// The node that gets what `sender` sends to `destination`.
    pub(super) fn route(&self, sender: NodeId, destination: SocketAddrV4) -> NodeId {
        let owners = self.0.get(&destination.port()).into_iter().flatten();
        let owners = owners.filter(|(_, bound)| covers(*bound, destination)).map(|(node, _)| *node);
        let own_or_latest = || owners.max_by_key(|node| *node == sender);
        node_at(*destination.ip()).or_else(own_or_latest).unwrap_or(sender)
    }
}

impl Kernel {
    /// Whether packets to this address lead to a node.
    pub(super) fn has_route(&self, host: Ipv4Addr) -> bool {
        host.is_loopback() || node_at(host).is_some_and(|node| node.0 < self.nodes.len())
    }
}
