//! UDP. The network may delay, reorder or drop a datagram, and nothing repeats it.

use super::address::{PortOwners, UNBOUND, covers};
use super::file::{Events, FileId, FileKind, events_where};
use super::kernel::{Kernel, Task};
use crate::{Network, NodeId, Packet, PacketKind};
use libc::{ECONNREFUSED, EPOLLERR, EPOLLIN, EPOLLOUT};
use std::collections::VecDeque;
use std::net::SocketAddrV4;

/// A socket drops new datagrams while it has this many unread ones, as Linux does by default.
const MAX_UNREAD: usize = 256;

#[derive(Clone, Debug)]
pub(super) struct UdpSocket {
    /// Whether it is a routing socket, which exchanges datagrams only with the kernel.
    pub(super) is_netlink: bool,
    pub(super) address: SocketAddrV4,
    /// The address that it is connected to.
    pub(super) peer: Option<SocketAddrV4>,
    pub(super) unread: VecDeque<Message>,
    /// The errno that its next call returns.
    pub(super) error: Option<i32>,
}

/// What one call receives from a socket that keeps message boundaries.
#[derive(Clone, Debug)]
pub(super) struct Message {
    pub(super) sender: SocketAddrV4,
    pub(super) bytes: Vec<u8>,
}

/// A message in flight.
#[derive(Clone, Debug)]
pub(super) struct Datagram {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) destination: SocketAddrV4,
    pub(super) message: Message,
    /// Whether it is the ICMP message that says that nothing listens on the sender's port.
    pub(super) is_refusal: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Udp {
    pub(super) owners: PortOwners,
    /// The datagrams that the network has not seen yet.
    pub(super) outgoing: VecDeque<Datagram>,
}

impl UdpSocket {
    pub(super) fn new(is_netlink: bool) -> Self {
        Self { is_netlink, address: UNBOUND, peer: None, unread: VecDeque::new(), error: None }
    }

    pub(super) fn readiness(&self) -> Events {
        let conditions = [(!self.unread.is_empty(), EPOLLIN), (self.error.is_some(), EPOLLERR)];
        EPOLLOUT | events_where(conditions)
    }
}

impl Kernel {
    /// Hands the new datagrams to the network.
    pub(super) fn send_datagrams(&mut self, network: &mut dyn Network) {
        while let Some(datagram @ Datagram { from, to, .. }) = self.udp.outgoing.pop_front() {
            let packet = Packet { from, to, kind: PacketKind::Datagram, retransmission: false };
            if let Some(arrival) = self.arrival(packet, network) {
                self.schedule(arrival, Task::Receive(datagram));
            }
        }
    }

    /// Delivers a datagram. If no socket takes it, a refusal travels back, which gives a connected
    /// sender `ECONNREFUSED`.
    pub(super) fn receive_datagram(&mut self, datagram: Datagram) {
        let Datagram { from, to, destination, message, is_refusal } = datagram;
        if self.tcp.powered_off.contains(&to) {
            return;
        }
        let sender = message.sender;
        let accepts = |peer: Option<_>| peer.is_none_or(|peer| peer == sender);
        if is_refusal {
            if let Some(socket) = self.change_udp_socket(to, destination, |it| it == Some(sender)) {
                socket.error = Some(ECONNREFUSED);
            }
        } else if let Some(socket) = self.change_udp_socket(to, destination, accepts) {
            if socket.unread.len() < MAX_UNREAD {
                socket.unread.push_back(message);
            }
        } else {
            let message = Message { sender: destination, bytes: Vec::new() };
            let refusal =
                Datagram { from: to, to: from, destination: sender, message, is_refusal: true };
            self.udp.outgoing.push_back(refusal);
        }
    }

    /// The most specific socket for an address whose peer matches `filter`. The threads that wait
    /// for it are woken.
    fn change_udp_socket(
        &mut self,
        node: NodeId,
        address: SocketAddrV4,
        filter: impl Fn(Option<SocketAddrV4>) -> bool,
    ) -> Option<&mut UdpSocket> {
        let matching = self.files.iter().filter_map(|(&id, file)| match &file.kind {
            FileKind::Udp(it) if file.node == node && covers(it.address, address) => {
                filter(it.peer).then_some((it.peer.is_some(), it.address == address, id))
            }
            _ => None,
        });
        let (.., id) = matching.max()?;
        self.notify(node);
        self.file(id).changes += 1;
        self.udp_socket(id)
    }

    pub(super) fn udp_socket(&mut self, id: FileId) -> Option<&mut UdpSocket> {
        match &mut self.file(id).kind {
            FileKind::Udp(socket) => Some(socket),
            _ => None,
        }
    }
}
