//! TCP, as far as applications can observe it.
//!
//! The model has handshakes, acknowledgements, retransmission, a receive window, keep-alive and
//! resets, with Linux's default timeouts. It has no congestion control and no TIME-WAIT. It does
//! no I/O: it queues [`Effect`]s for the kernel to carry out.

mod end;
mod receive;
mod socket;
mod timeout;

use super::address::PortOwners;
use super::file::FileId;
use crate::{ConnectionId, Event, NodeId, Packet, PacketKind, Time};
use end::{Chunk, End};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddrV4;

pub(crate) use end::{BUFFER_SIZE, Options};

/// One end of a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct EndId {
    pub(super) connection: ConnectionId,
    pub(super) is_server: bool,
}

impl EndId {
    fn peer(self) -> Self {
        Self { is_server: !self.is_server, ..self }
    }
}

/// A packet in flight.
#[derive(Clone, Debug)]
pub(crate) struct Segment {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    receiver: EndId,
    body: Body,
    is_retransmission: bool,
}

#[derive(Clone, Debug)]
enum Body {
    Syn,
    SynAck,
    Data(Chunk),
    /// The stream has arrived up to `received`, and there is room up to `window_end`.
    Ack {
        received: u64,
        window_end: u64,
    },
    /// Asks for an `Ack`.
    Probe,
    Reset,
}

impl Segment {
    pub(super) fn packet(&self) -> Packet {
        let kind = match self.body {
            Body::Syn | Body::SynAck => PacketKind::Handshake,
            Body::Data(_) => PacketKind::Data,
            Body::Ack { .. } | Body::Probe => PacketKind::Ack,
            Body::Reset => PacketKind::Reset,
        };
        Packet { from: self.from, to: self.to, kind, retransmission: self.is_retransmission }
    }
}

#[derive(Clone, Debug)]
pub(crate) enum Effect {
    Send(Segment),
    SetTimer(EndId, Time),
    /// A socket on this node has changed.
    Notify(NodeId),
    Report(Event),
}

#[derive(Clone, Debug)]
struct Listener {
    node: NodeId,
    address: SocketAddrV4,
    options: Options,
    backlog: usize,
    /// Established connections that have not been accepted.
    queue: VecDeque<EndId>,
    changes: u64,
}

/// The TCP stacks of all nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tcp {
    pub(super) effects: VecDeque<Effect>,
    pub(super) reports_traffic: bool,
    /// New connections to a loopback port go to the listener on another one.
    pub(super) forwarded_ports: BTreeMap<u16, u16>,
    /// New connections to an address, from one node or from any, go to a port of a node.
    pub(super) forwards: BTreeMap<(Option<NodeId>, SocketAddrV4), (NodeId, u16)>,
    /// The nodes that neither send nor answer.
    pub(super) powered_off: BTreeSet<NodeId>,
    /// For each connection of which only one end is left: the node of the lost end, that of the open
    /// one, and since when.
    pub(super) abandoned: BTreeMap<ConnectionId, (NodeId, NodeId, Time)>,
    ends: BTreeMap<EndId, End>,
    listeners: BTreeMap<FileId, Listener>,
    owners: PortOwners,
    connections: u64,
    ephemeral_ports: u64,
}

impl Tcp {
    /// Returns when a segment arrives: at `earliest`, or after the segments sent before it.
    pub(super) fn keep_order(&mut self, segment: &Segment, earliest: Time) -> Time {
        let Some(end) = self.ends.get_mut(&segment.receiver) else { return earliest };
        end.last_arrival = end.last_arrival.max(earliest);
        end.last_arrival
    }

    /// Records that the network has dropped a segment. Nothing repeats a reset.
    pub(super) fn lose(&mut self, segment: &Segment, now: Time) {
        if matches!(segment.body, Body::Reset) {
            self.leave_half_open(segment.receiver, now);
        }
    }

    /// Records that an end has lost its peer and has not been told.
    fn leave_half_open(&mut self, id: EndId, now: Time) {
        if let Some(end) = self.ends.get(&id)
            && end.is_established()
            && !end.has_received_fin
        {
            self.abandoned.entry(id.connection).or_insert((end.peer_node, end.node, now));
        }
    }

    /// Resets `node`'s ends of its connections with `peer`, without a packet. Returns how many.
    pub(super) fn reset_connections(&mut self, node: NodeId, peer: NodeId) -> usize {
        let ids =
            self.find(|end| end.node == node && end.peer_node == peer && end.is_established());
        ids.iter().for_each(|&id| self.fail(id, libc::ECONNRESET));
        ids.len()
    }

    /// Replaces `length` unread bytes, which precede the last `later` ones.
    pub(super) fn replace_unread(&mut self, id: EndId, length: usize, later: usize, bytes: &[u8]) {
        let Some(End { inbox, .. }) = self.ends.get_mut(&id) else { return };
        let Some(start) = inbox.len().checked_sub(length + later) else { return };
        let rest = inbox.split_off(start + length);
        inbox.truncate(start);
        inbox.extend(bytes.iter().chain(&rest));
    }

    /// Forgets a node's sockets without telling their peers.
    pub(super) fn power_off(&mut self, node: NodeId) {
        for id in self.find(|end| end.node == node) {
            self.fail(id, libc::ECONNRESET);
        }
        self.powered_off.insert(node);
    }

    fn find(&self, filter: impl Fn(&End) -> bool) -> Vec<EndId> {
        self.ends.iter().filter(|(_, end)| filter(end)).map(|(&id, _)| id).collect()
    }

    /// Runs `action` on an end, if it exists, and then restarts its timer or removes it.
    fn update<T>(
        &mut self,
        id: EndId,
        action: impl FnOnce(&mut End, &mut VecDeque<Effect>) -> T,
    ) -> Option<T> {
        let end = self.ends.get_mut(&id)?;
        let result = action(end, &mut self.effects);
        if end.is_finished() {
            self.ends.remove(&id);
        } else {
            end.arm_timer(&mut self.effects);
        }
        Some(result)
    }

    fn fail(&mut self, id: EndId, errno: i32) {
        self.update(id, |end, effects| end.fail(errno, effects));
    }
}
