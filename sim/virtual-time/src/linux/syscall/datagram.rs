//! The calls on sockets that keep message boundaries: UDP, routing, and some Unix sockets.

use super::super::address::source;
use super::super::file::FileId;
use super::super::machine::pid_number;
use super::super::udp::{Datagram, Message, UdpSocket};
use super::io::{Buffer, next_parts};
use super::netlink::netlink_address;
use super::{Outcome, Stop, Turn, fail};
use libc::*;
use std::net::SocketAddrV4;

/// The largest payload of a datagram over IPv4.
const MAX_PAYLOAD: u64 = 65_507;

/// The offset of a field in a `msghdr`.
const NAME_LENGTH_AT: u64 = 8;

/// A null socket address.
const NO_NAME: Buffer = (0, 0);

/// Handles a call on a socket.
type Handler<'a> = fn(&mut Turn<'a>, FileId) -> Outcome;

impl<'a> Turn<'a> {
    /// Handles the calls that differ between these and stream sockets.
    pub(super) fn datagram_call(&mut self, number: c_long) -> Option<Outcome> {
        let (handler, also_unix) = match Self::transfer_handler(number) {
            Some(handler) => (handler, true),
            None => (Self::address_handler(number)?, false),
        };
        let file = self.target().ok()?;
        let applies = self.kernel.udp_socket(file).is_some()
            || also_unix && self.message_pipes(file).is_some();
        applies.then(|| handler(self, file))
    }

    fn transfer_handler(number: c_long) -> Option<Handler<'a>> {
        Some(match number {
            SYS_read => |turn, file| {
                turn.receive_datagram(file, &[turn.pair(1)], 0, NO_NAME).map(|(length, _)| length)
            },
            SYS_readv => |turn, file| {
                let buffers = turn.vector(turn.arg(1), turn.arg(2))?;
                turn.receive_datagram(file, &buffers, 0, NO_NAME).map(|(length, _)| length)
            },
            SYS_recvfrom => |turn, file| {
                turn.receive_datagram(file, &[turn.pair(1)], turn.int(3), turn.pair(4))
                    .map(|(length, _)| length)
            },
            SYS_recvmsg => Self::receive_datagram_message,
            SYS_write => |turn, file| turn.send_datagram(file, &[turn.pair(1)], 0, NO_NAME),
            SYS_writev => |turn, file| {
                let buffers = turn.vector(turn.arg(1), turn.arg(2))?;
                turn.send_datagram(file, &buffers, 0, NO_NAME)
            },
            SYS_sendto => {
                |turn, file| turn.send_datagram(file, &[turn.pair(1)], turn.int(3), turn.pair(4))
            }
            SYS_sendmsg => Self::send_datagram_message,
            _ => return None,
        })
    }

    fn address_handler(number: c_long) -> Option<Handler<'a>> {
        Some(match number {
            SYS_bind => Self::bind_udp,
            SYS_connect => Self::connect_udp,
            SYS_getsockname => |turn, file| match *turn.udp(file)? {
                UdpSocket { is_netlink: true, .. } => {
                    turn.store_address(&netlink_address(pid_number(turn.pid)), turn.pair(1))
                }
                UdpSocket { address, peer, .. } => {
                    let address = peer.map_or(address, |peer| source(turn.node, address, peer));
                    turn.write_address(Some(address), turn.pair(1))
                }
            },
            SYS_getpeername => |turn, file| {
                let peer = turn.udp(file)?.peer.ok_or(Stop::Errno(ENOTCONN))?;
                turn.write_address(Some(peer), turn.pair(1))
            },
            _ => return None,
        })
    }

    pub(super) fn udp(&mut self, file: FileId) -> Outcome<&mut UdpSocket> {
        self.kernel.udp_socket(file).ok_or(Stop::Errno(ENOTSOCK))
    }

    fn bind_udp(&mut self, file: FileId) -> Outcome {
        if self.udp(file)?.is_netlink {
            return Ok(0);
        }
        let address = self.read_own_address()?;
        if self.udp(file)?.address.port() != 0 {
            return fail(EINVAL);
        }
        self.assign_udp_address(file, address).map(|_| 0)
    }

    fn assign_udp_address(&mut self, file: FileId, wanted: SocketAddrV4) -> Outcome<SocketAddrV4> {
        let address = self.free_address(file, wanted)?;
        self.kernel.udp.owners.record(self.node, address);
        self.udp(file)?.address = address;
        Ok(address)
    }

    /// Returns a socket's address, after binding it to any port if it has none.
    fn ensure_bound(&mut self, file: FileId) -> Outcome<SocketAddrV4> {
        match self.udp(file)?.address {
            address if address.port() == 0 => self.assign_udp_address(file, address),
            address => Ok(address),
        }
    }

    fn connect_udp(&mut self, file: FileId) -> Outcome {
        let disconnects = self.read(self.arg(1), 2)? == (AF_UNSPEC as u16).to_le_bytes();
        let own = self.udp(file)?.address;
        let peer = if disconnects { None } else { Some(self.read_destination(self.pair(1), own)?) };
        self.ensure_bound(file)?;
        self.udp(file)?.peer = peer;
        Ok(0)
    }

    fn send_datagram_message(&mut self, file: FileId) -> Outcome {
        let [name, name_length, vector, count] = self.read_words(self.arg(1))?;
        let buffers = self.vector(vector, count)?;
        self.send_datagram(file, &buffers, self.int(2), (name, name_length))
    }

    fn send_datagram(
        &mut self,
        file: FileId,
        buffers: &[Buffer],
        flags: i32,
        name: Buffer,
    ) -> Outcome {
        if let Some((_, output)) = self.message_pipes(file) {
            let files = self.files_to_pass(file)?;
            return match self.send_unix_message(output, buffers) {
                Err(Stop::Errno(EAGAIN)) if flags & MSG_DONTWAIT == 0 => {
                    self.await_file(file, self.kernel.files[&file].send_timeout)
                }
                outcome => outcome.inspect(|_| self.pass_files(file, files, 1)),
            };
        }
        let parts = next_parts(buffers, 0);
        let UdpSocket { is_netlink, address, peer, .. } = *self.udp(file)?;
        if is_netlink {
            let request = self.gather(parts)?;
            return self.answer_netlink(file, &request).map(|()| request.len() as i64);
        }
        let destination = match name.0 {
            0 => peer.ok_or(Stop::Errno(EDESTADDRREQ))?,
            _ => self.read_destination(name, address)?,
        };
        if parts.iter().map(|&(_, length)| length).sum::<u64>() > MAX_PAYLOAD {
            return fail(EMSGSIZE);
        } else if let Some(errno) = self.udp(file)?.error.take() {
            return fail(errno);
        }
        let (from, bytes) = (self.node, self.gather(parts)?);
        self.request.traced.clone_from(&bytes);
        let length = bytes.len() as i64;
        let message =
            Message { sender: source(from, self.ensure_bound(file)?, destination), bytes };
        let to = self.kernel.udp.owners.route(from, destination);
        self.kernel.udp.outgoing.push_back(Datagram {
            from,
            to,
            destination,
            message,
            is_refusal: false,
        });
        Ok(length)
    }

    fn next_message(&mut self, file: FileId, peek: bool) -> Outcome<Option<Message>> {
        if let Some((input, _)) = self.message_pipes(file) {
            let message = self.next_unix_message(input, peek);
            return self.receive_files(input, message.iter().len(), peek).map(|()| message);
        }
        let socket = self.udp(file)?;
        match socket.error.take() {
            Some(errno) => fail(errno),
            None if peek => Ok(socket.unread.front().cloned()),
            None => Ok(socket.unread.pop_front()),
        }
    }

    /// Returns the result of the call, and whether the datagram was truncated.
    fn receive_datagram(
        &mut self,
        file: FileId,
        buffers: &[Buffer],
        flags: i32,
        name: Buffer,
    ) -> Outcome<(i64, bool)> {
        let Some(Message { sender, bytes }) = self.next_message(file, flags & MSG_PEEK != 0)?
        else {
            if flags & MSG_DONTWAIT != 0 {
                return fail(EAGAIN);
            }
            let timeout = self.kernel.file(file).receive_timeout;
            return self.await_file(file, timeout).map(|result| (result, false));
        };
        let stored = self.scatter(next_parts(buffers, 0), &bytes);
        match self.family(file) {
            Some(AF_NETLINK) => self.store_address(&netlink_address(0), name)?,
            Some(AF_INET) => self.write_address(Some(sender), name)?,
            _ => self.store_address(&[], name)?,
        };
        let length = if flags & MSG_TRUNC != 0 { bytes.len() } else { stored };
        Ok((length as i64, stored < bytes.len()))
    }

    fn receive_datagram_message(&mut self, file: FileId) -> Outcome {
        let header = self.arg(1);
        let [name, _, vector, count] = self.read_words(header)?;
        let (buffers, name) =
            (self.vector(vector, count)?, (name, header.wrapping_add(NAME_LENGTH_AT)));
        let (length, is_truncated) = self.receive_datagram(file, &buffers, self.int(2), name)?;
        self.store_message_flags(if is_truncated { MSG_TRUNC } else { 0 });
        Ok(length)
    }
}
