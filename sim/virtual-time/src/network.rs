//! The caller's control over the network.

use crate::NodeId;
use std::time::Duration;

/// Decides the fate of each packet between two different nodes.
///
/// TCP does the rest: it keeps bytes in order, retransmits with backoff, and times out. To
/// partition two nodes, drop their packets. Traffic inside a node never fails.
pub trait Network {
    /// Returns the packet's delay, or `None` to drop it.
    fn transit(&mut self, packet: Packet) -> Option<Duration>;
}

impl<F: FnMut(Packet) -> Option<Duration>> Network for F {
    fn transit(&mut self, packet: Packet) -> Option<Duration> {
        self(packet)
    }
}

/// A packet that is about to be sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Packet {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// What it carries.
    pub kind: PacketKind,
    /// Whether it was sent before.
    pub retransmission: bool,
}

/// What a packet carries.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PacketKind {
    /// SYN or SYN-ACK.
    Handshake,
    /// Bytes, or FIN.
    Data,
    /// An acknowledgement, a keep-alive probe or a window probe.
    Ack,
    /// RST.
    Reset,
    /// A UDP datagram, or the ICMP message that refuses one.
    Datagram,
}
