//! The socket calls, and what they do for TCP over IPv4. No real socket is created. The calls that
//! differ for other sockets are in `datagram` and `unix`.

use super::super::address::UNBOUND;
use super::super::file::{FileId, FileKind};
use super::super::process::ThreadState;
use super::super::tcp::{EndId, Options};
use super::super::udp::UdpSocket;
use super::{Outcome, Stop, Turn, fail};
use libc::*;
use std::collections::VecDeque;

const SOCKET_FLAGS: i32 = SOCK_NONBLOCK | SOCK_CLOEXEC;

/// `net.core.somaxconn`.
const MAX_BACKLOG: usize = 4096;

impl Turn<'_> {
    pub(super) fn socket_call(&mut self, number: c_long) -> Option<Outcome> {
        let handler: fn(&mut Self, FileId) -> Outcome = match number {
            SYS_socket => return Some(self.socket()),
            SYS_socketpair if self.int(0) != AF_UNIX => return Some(fail(EOPNOTSUPP)),
            SYS_socketpair => {
                let ends = self.connected_pair(self.int(1) & !SOCKET_FLAGS);
                return Some(self.open_pair(ends, self.int(1) & SOCKET_FLAGS, self.arg(3)));
            }
            SYS_bind => Self::bind,
            SYS_listen => Self::listen,
            SYS_connect => Self::connect,
            SYS_accept => |turn, file| turn.accept(file, 0),
            SYS_accept4 => |turn, file| turn.accept(file, turn.int(3)),
            SYS_shutdown => Self::shutdown,
            SYS_getsockname => Self::local_name,
            SYS_getpeername => Self::peer_name,
            SYS_getsockopt => Self::get_option,
            SYS_setsockopt => Self::set_option,
            _ => return None,
        };
        Some(self.target().and_then(|file| match self.family(file) {
            Some(_) => handler(self, file),
            None => fail(ENOTSOCK),
        }))
    }

    /// The address family of a file that is a socket.
    pub(super) fn family(&self, file: FileId) -> Option<i32> {
        match self.kernel.files[&file].kind {
            FileKind::Stream { is_socket: true, .. } | FileKind::UnixSocket { .. } => Some(AF_UNIX),
            FileKind::Udp(UdpSocket { is_netlink: true, .. }) => Some(AF_NETLINK),
            FileKind::TcpSocket { .. } | FileKind::TcpListener { .. } => Some(AF_INET),
            FileKind::TcpStream(_) | FileKind::Udp(_) => Some(AF_INET),
            _ => None,
        }
    }

    fn socket(&mut self) -> Outcome {
        let kind = match (self.int(0), self.int(1) & !SOCKET_FLAGS) {
            (AF_INET, SOCK_STREAM) => {
                FileKind::TcpSocket { address: UNBOUND, options: Options::default() }
            }
            (AF_INET, SOCK_DGRAM) => FileKind::Udp(UdpSocket::new(false)),
            (AF_NETLINK, _) if self.int(2) == NETLINK_ROUTE => FileKind::Udp(UdpSocket::new(true)),
            (AF_UNIX, socket_type) => {
                FileKind::UnixSocket { socket_type, name: Vec::new(), backlog: None }
            }
            // Programs probe for IPv6, and do without it.
            _ => return fail(EAFNOSUPPORT),
        };
        self.open(kind, self.int(1) & SOCKET_FLAGS)
    }

    fn bind(&mut self, file: FileId) -> Outcome {
        match self.kernel.files[&file].kind {
            FileKind::TcpSocket { address: UNBOUND, options } => {
                let wanted = self.read_own_address()?;
                let address = self.free_address(file, wanted)?;
                self.kernel.file(file).kind = FileKind::TcpSocket { address, options };
                Ok(0)
            }
            FileKind::UnixSocket { backlog: None, .. } => self.bind_unix(file),
            _ => fail(EINVAL),
        }
    }

    fn listen(&mut self, file: FileId) -> Outcome {
        match &mut self.kernel.file(file).kind {
            &mut FileKind::TcpSocket { address, options } => {
                let address = self.free_address(file, address)?;
                let backlog = (self.int(1) as u32 as usize).min(MAX_BACKLOG);
                self.kernel.tcp.listen(file, self.node, address, backlog, options);
                self.kernel.file(file).kind = FileKind::TcpListener { address };
            }
            FileKind::UnixSocket { backlog, .. } => drop(backlog.get_or_insert_with(VecDeque::new)),
            FileKind::TcpListener { .. } => {}
            _ => return fail(EINVAL),
        }
        Ok(0)
    }

    fn connect(&mut self, file: FileId) -> Outcome {
        match self.kernel.files[&file].kind {
            FileKind::TcpSocket { address, options } => {
                let (remote, now) =
                    (self.read_destination(self.pair(1), address)?, self.kernel.now);
                let end = self.kernel.tcp.connect(self.node, address, remote, options, now);
                self.kernel.file(file).kind = FileKind::TcpStream(end);
                self.await_connection(file, end, EINPROGRESS)
            }
            FileKind::TcpStream(end) => match self.kernel.thread(self.tid).state {
                ThreadState::Blocked(_) => self.await_connection(file, end, EINPROGRESS),
                _ => self.await_connection(file, end, EALREADY),
            },
            FileKind::UnixSocket { backlog: None, .. } => self.connect_unix(file),
            _ => fail(EISCONN),
        }
    }

    /// Waits for the end of a handshake. Fails with `unfinished` if it cannot wait any longer.
    fn await_connection(&mut self, file: FileId, end: EndId, unfinished: i32) -> Outcome {
        if self.kernel.tcp.is_connecting(end) {
            return match self.await_file(file, self.kernel.files[&file].send_timeout) {
                Err(Stop::Errno(EAGAIN)) => fail(unfinished),
                outcome => outcome,
            };
        } else if self.kernel.tcp.is_connected(end) {
            return Ok(0);
        }
        // After a failure, the socket can be connected again.
        let tcp = &mut self.kernel.tcp;
        let (errno, options) = (tcp.take_error(end).unwrap_or(ECONNABORTED), tcp.options(end));
        tcp.close(end, self.kernel.now);
        self.kernel.file(file).kind = FileKind::TcpSocket { address: UNBOUND, options };
        fail(errno)
    }

    fn accept(&mut self, listener: FileId, flags: i32) -> Outcome {
        let accepted = match &mut self.kernel.file(listener).kind {
            FileKind::TcpListener { .. } => self.kernel.tcp.accept(listener).map(|end| {
                let file = self.kernel.create_file(self.node, FileKind::TcpStream(end));
                self.kernel.file(file).options = self.kernel.files[&listener].options.clone();
                (file, Some(self.kernel.tcp.addresses(end).1))
            }),
            FileKind::UnixSocket { backlog: Some(backlog), .. } => {
                backlog.pop_front().map(|file| (file, None))
            }
            _ => return fail(EINVAL),
        };
        let Some((file, peer)) = accepted else {
            return self.await_file(listener, self.kernel.files[&listener].receive_timeout);
        };
        self.kernel.file(file).is_nonblocking = flags & SOCK_NONBLOCK != 0;
        let fd = self.install(file, flags)?;
        self.write_address(peer, self.pair(1)).map(|_| fd)
    }

    fn shutdown(&mut self, file: FileId) -> Outcome {
        let (read, write) = (self.int(1) != SHUT_WR, self.int(1) != SHUT_RD);
        match self.kernel.files[&file].kind {
            FileKind::TcpStream(end) if self.kernel.tcp.is_connected(end) => {
                self.kernel.tcp.shut_down(end, read, write, self.kernel.now);
            }
            FileKind::Stream { input, output, .. } => {
                for pipe in [input.filter(|_| read), output.filter(|_| write)].into_iter().flatten()
                {
                    self.kernel.change_pipe(pipe, |pipe| pipe.has_writer = false);
                }
            }
            // This is how servers interrupt a blocked `accept`.
            FileKind::TcpListener { address } if read => {
                self.kernel.tcp.close_listener(file);
                self.kernel.file(file).kind =
                    FileKind::TcpSocket { address, options: Options::default() };
                self.kernel.notify(self.node);
            }
            _ => return fail(ENOTCONN),
        }
        Ok(0)
    }

    fn local_name(&mut self, file: FileId) -> Outcome {
        self.write_address(self.bound_address(file), self.pair(1))
    }

    fn peer_name(&mut self, file: FileId) -> Outcome {
        match self.kernel.files[&file].kind {
            FileKind::TcpStream(end) if self.kernel.tcp.is_connected(end) => {
                self.write_address(Some(self.kernel.tcp.addresses(end).1), self.pair(1))
            }
            FileKind::Stream { .. } => self.write_address(None, self.pair(1)),
            _ => fail(ENOTCONN),
        }
    }
}
