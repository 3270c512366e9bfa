//! Routing sockets, as in `rtnetlink(7)`. Go and `getifaddrs` list the network interfaces with them.
//!
//! Such a socket is a [`UdpSocket`](super::super::udp::UdpSocket) whose peer is the kernel.

use super::super::address::UNBOUND;
use super::super::file::FileId;
use super::super::machine::pid_number;
use super::super::udp::Message;
use super::interface::Interface;
use super::memory::field;
use super::{Outcome, Turn, fail};
use libc::*;

const HEADER_SIZE: usize = size_of::<nlmsghdr>();

/// A `sockaddr_nl`. The kernel's port is 0.
pub(super) fn netlink_address(port: u32) -> Vec<u8> {
    [AF_NETLINK as u32, port, 0].map(u32::to_le_bytes).concat()
}

fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut bytes = [&(4 + value.len() as u16).to_le_bytes(), &kind.to_le_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

/// An `ifinfomsg` and its attributes.
fn link(it: Interface) -> (u16, Vec<u8>) {
    let family_and_type = i32::from(it.hardware_type) << 16;
    let parts = [
        [family_and_type, it.index, it.flags, 0].map(i32::to_le_bytes).concat(),
        attribute(IFLA_IFNAME, it.name),
        attribute(IFLA_MTU, &it.mtu.to_le_bytes()),
        attribute(IFLA_ADDRESS, &it.hardware_address),
    ];
    (RTM_NEWLINK, parts.concat())
}

/// An `ifaddrmsg` and its attributes.
fn address(it: Interface) -> (u16, Vec<u8>) {
    let scope = if it.address.is_loopback() { RT_SCOPE_HOST } else { RT_SCOPE_UNIVERSE };
    let parts = [
        [[AF_INET as u8, it.prefix_length, 0, scope], it.index.to_le_bytes()].concat(),
        attribute(IFA_ADDRESS, &it.address.octets()),
        attribute(IFA_LOCAL, &it.address.octets()),
        attribute(IFA_LABEL, it.name),
    ];
    (RTM_NEWADDR, parts.concat())
}

impl Turn<'_> {
    /// Queues the replies to a request.
    pub(super) fn answer_netlink(&mut self, file: FileId, request: &[u8]) -> Outcome<()> {
        let Some(header) = request.get(..HEADER_SIZE) else { return fail(EINVAL) };
        let done = (NLMSG_DONE as u16, vec![0; 4]);
        let interfaces = Interface::of(self.node).into_iter();
        let replies = match u16::from_le_bytes(field(header, 4)) {
            RTM_GETLINK => interfaces.map(link).chain([done]).collect(),
            RTM_GETADDR => interfaces.map(address).chain([done]).collect(),
            RTM_GETROUTE => vec![done],
            _ => vec![(NLMSG_ERROR as u16, [&(-EOPNOTSUPP).to_le_bytes(), header].concat())],
        };
        let sequence = u32::from_le_bytes(field(header, 8));
        for (kind, body) in replies {
            let kind_and_flags = u32::from(kind) | (NLM_F_MULTI as u32) << 16;
            let header =
                [(HEADER_SIZE + body.len()) as u32, kind_and_flags, sequence, pid_number(self.pid)];
            let bytes = [header.map(u32::to_le_bytes).concat(), body].concat();
            self.udp(file)?.unread.push_back(Message { sender: UNBOUND, bytes });
        }
        self.kernel.file(file).changes += 1;
        self.kernel.notify(self.node);
        Ok(())
    }
}
