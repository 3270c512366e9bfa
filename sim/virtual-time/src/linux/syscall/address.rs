//! Socket addresses in a guest's memory, and the rules for binding them.

use super::super::address::{node_at, overlap};
use super::super::file::{FileId, FileKind};
use super::io::Buffer;
use super::memory::field;
use super::{Outcome, Stop, Turn, fail};
use libc::*;
use std::net::{Ipv4Addr, SocketAddrV4};

/// How many ephemeral ports are tried before a bind fails.
const PORT_ATTEMPTS: usize = 1 << 15;

/// A `sockaddr_in`.
pub(super) fn encode_address(address: SocketAddrV4) -> Vec<u8> {
    let (family, port) = ((AF_INET as u16).to_le_bytes(), address.port().to_be_bytes());
    [&family[..], &port, &address.ip().octets(), &[0; 8]].concat()
}

impl Turn<'_> {
    /// Reads a socket address without its family, which must be `family`.
    pub(super) fn read_address(
        &mut self,
        name: Buffer,
        family: i32,
        least: usize,
    ) -> Outcome<Vec<u8>> {
        let length = (name.1 as u32 as usize).min(size_of::<sockaddr_storage>());
        match self.read(name.0, length)?.split_first_chunk() {
            Some((&tag, _)) if i32::from(u16::from_le_bytes(tag)) != family => fail(EAFNOSUPPORT),
            Some((_, rest)) if length >= least => Ok(rest.to_vec()),
            _ => fail(EINVAL),
        }
    }

    fn read_ip_address(&mut self, name: Buffer) -> Outcome<SocketAddrV4> {
        let bytes = self.read_address(name, AF_INET, size_of::<sockaddr_in>())?;
        Ok(SocketAddrV4::new(field::<4>(&bytes, 2).into(), u16::from_be_bytes(field(&bytes, 0))))
    }

    /// Reads the address of a `bind`, which must be one of this node's.
    pub(super) fn read_own_address(&mut self) -> Outcome<SocketAddrV4> {
        let address = self.read_ip_address(self.pair(1))?;
        let host = *address.ip();
        let is_own = host.is_unspecified() || host.is_loopback() || host == self.node.address();
        if is_own { Ok(address) } else { fail(EADDRNOTAVAIL) }
    }

    /// Reads an address to which a socket that is bound to `own` can send.
    pub(super) fn read_destination(
        &mut self,
        name: Buffer,
        own: SocketAddrV4,
    ) -> Outcome<SocketAddrV4> {
        let address = self.read_ip_address(name)?;
        match *address.ip() {
            Ipv4Addr::UNSPECIFIED => Ok(SocketAddrV4::new(Ipv4Addr::LOCALHOST, address.port())),
            host if !self.kernel.has_route(host) => fail(ENETUNREACH),
            host if own.ip().is_loopback() && node_at(host).is_some_and(|it| it != self.node) => {
                fail(EINVAL)
            }
            _ => Ok(address),
        }
    }

    /// Like `store_address`, for an IPv4 address or an unnamed Unix address.
    pub(super) fn write_address(
        &mut self,
        address: Option<SocketAddrV4>,
        pointers: (u64, u64),
    ) -> Outcome {
        let unnamed = || (AF_UNIX as u16).to_le_bytes().into();
        self.store_address(&address.map_or_else(unnamed, encode_address), pointers)
    }

    /// Stores a socket address and its length through two pointers, unless the first is null.
    pub(super) fn store_address(&mut self, address: &[u8], (name, length): (u64, u64)) -> Outcome {
        if name == 0 {
            return Ok(0);
        }
        let room = self.read_int(length)?.max(0) as usize;
        self.write(name, &address[..room.min(address.len())]);
        self.write_int(length, address.len() as i32);
        Ok(0)
    }

    /// The local address of a TCP or UDP socket.
    pub(super) fn bound_address(&self, file: FileId) -> Option<SocketAddrV4> {
        match &self.kernel.files[&file].kind {
            FileKind::TcpSocket { address, .. } | FileKind::TcpListener { address } => {
                Some(*address)
            }
            FileKind::TcpStream(end) => Some(self.kernel.tcp.addresses(*end).0),
            FileKind::Udp(socket) => Some(socket.address),
            _ => None,
        }
    }

    /// Checks that a socket may have an address, and chooses a port if that is 0.
    pub(super) fn free_address(
        &mut self,
        file: FileId,
        wanted: SocketAddrV4,
    ) -> Outcome<SocketAddrV4> {
        let attempts = if wanted.port() == 0 { PORT_ATTEMPTS } else { 1 };
        let free = (0..attempts).find_map(|_| {
            let mut address = wanted;
            if wanted.port() == 0 {
                address.set_port(self.kernel.tcp.ephemeral_port());
            }
            let mut others = self.kernel.files.keys();
            (!others.any(|&other| self.conflicts(file, address, other))).then_some(address)
        });
        free.ok_or(Stop::Errno(EADDRINUSE))
    }

    /// Whether `other` keeps `file` from having an address, by the rules in `socket(7)`.
    fn conflicts(&self, file: FileId, address: SocketAddrV4, other: FileId) -> bool {
        let [one, two] = [file, other].map(|id| &self.kernel.files[&id]);
        let [is_udp, is_other_udp] = [one, two].map(|it| matches!(it.kind, FileKind::Udp(_)));
        let both_set = |name| [one, two].iter().all(|it| it.options.is_set((SOL_SOCKET, name)));
        let is_listening = matches!(two.kind, FileKind::TcpListener { .. });
        file != other
            && (one.node, is_udp) == (two.node, is_other_udp)
            && self.bound_address(other).is_some_and(|bound| overlap(bound, address))
            && !(both_set(SO_REUSEPORT) || both_set(SO_REUSEADDR) && !is_listening)
    }
}
