//! The operations of the socket API. Errors are errno values; `EAGAIN` means "would block".

use super::super::address::{UNBOUND, source};
use super::super::file::{Events, FileId, events_where};
use super::end::{BUFFER_SIZE, End, Options, Owner, State};
use super::{Body, EndId, Listener, Tcp};
use crate::{ConnectionId, NodeId, RequestId, Time};
use libc::{EAGAIN, EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLRDHUP};
use std::collections::VecDeque;
use std::net::SocketAddrV4;

/// Linux's default `ip_local_port_range`.
const EPHEMERAL_PORTS: (u16, u16) = (32768, 60999);

impl Tcp {
    pub(crate) fn ephemeral_port(&mut self) -> u16 {
        let (first, last) = EPHEMERAL_PORTS;
        let mut candidates = (first..=last).map(|_| {
            self.ephemeral_ports += 1;
            first + (self.ephemeral_ports % u64::from(last - first + 1)) as u16
        });
        let is_free = |port: &u16| self.listeners.values().all(|it| it.address.port() != *port);
        candidates.find(is_free).unwrap_or(first)
    }

    pub(crate) fn listen(
        &mut self,
        id: FileId,
        node: NodeId,
        address: SocketAddrV4,
        backlog: usize,
        options: Options,
    ) {
        let queue = VecDeque::new();
        self.listeners.insert(id, Listener { node, address, options, backlog, queue, changes: 0 });
        self.owners.record(node, address);
    }

    pub(crate) fn close_listener(&mut self, listener: FileId) {
        for id in self.listeners.remove(&listener).into_iter().flat_map(|it| it.queue) {
            self.update(id, |end, effects| {
                end.owner = Owner::Nobody;
                end.abort(libc::ECONNRESET, effects);
            });
        }
    }

    pub(crate) fn accept(&mut self, listener: FileId) -> Option<EndId> {
        self.listeners.get_mut(&listener)?.queue.pop_front()
    }

    /// Starts a handshake from a socket that is bound to `bound`, or from any port if that is 0.
    pub(crate) fn connect(
        &mut self,
        node: NodeId,
        mut bound: SocketAddrV4,
        destination: SocketAddrV4,
        options: Options,
        now: Time,
    ) -> EndId {
        let id = EndId { connection: ConnectionId(self.connections), is_server: false };
        self.connections += 1;
        if bound.port() == 0 {
            bound.set_port(self.ephemeral_port());
        }
        let forward = |from| self.forwards.get(&(from, destination)).copied();
        let forward = forward(Some(node)).or_else(|| forward(None));
        let (server, server_address) = self.route(node, destination, forward);
        let end = End::new(id, node, server, source(node, bound, destination), destination, now);
        let is_forwarded = forward.is_some();
        self.ends.insert(id, End { server_address, is_forwarded, options, ..end });
        self.update(id, |end, effects| end.send(Body::Syn, false, effects));
        id
    }

    /// The node and the address to which a connection goes.
    fn route(
        &self,
        client: NodeId,
        mut address: SocketAddrV4,
        forward: Option<(NodeId, u16)>,
    ) -> (NodeId, SocketAddrV4) {
        let is_loopback = address.ip().is_loopback();
        if let Some((server, port)) = forward {
            let host = if is_loopback { *address.ip() } else { server.address() };
            return (server, SocketAddrV4::new(host, port));
        }
        if let Some(&port) = self.forwarded_ports.get(&address.port()).filter(|_| is_loopback) {
            address.set_port(port);
        }
        (self.owners.route(client, address), address)
    }

    /// Connects on behalf of the caller, who gets what arrives as events.
    pub(crate) fn request(
        &mut self,
        node: NodeId,
        address: SocketAddrV4,
        bytes: &[u8],
        now: Time,
    ) -> RequestId {
        let id = self.connect(node, UNBOUND, address, Options::default(), now);
        let request = RequestId(id.connection.0);
        self.update(id, |end, effects| {
            (end.owner, end.is_between_guests) = (Owner::Caller(request), false);
            end.write(bytes, now, effects);
        });
        request
    }

    pub(crate) fn close_request(&mut self, request: RequestId, now: Time) {
        let id = EndId { connection: ConnectionId(request.0), is_server: false };
        if self.ends.get(&id).is_some_and(|end| end.owner == Owner::Caller(request)) {
            self.close(id, now);
        }
    }

    pub(crate) fn close(&mut self, id: EndId, now: Time) {
        self.update(id, |end, effects| {
            end.owner = Owner::Nobody;
            if end.is_established() && end.inbox.is_empty() && !end.options.resets_on_close {
                end.close_write(now, effects);
            } else {
                end.abort(libc::ECONNRESET, effects);
            }
        });
    }

    /// The end behind an open socket, which exists until the socket is closed.
    fn end(&self, id: EndId) -> &End {
        &self.ends[&id]
    }

    /// The local and the remote address.
    pub(crate) fn addresses(&self, id: EndId) -> (SocketAddrV4, SocketAddrV4) {
        (self.end(id).address, self.end(id).peer_address)
    }

    pub(crate) fn is_connecting(&self, id: EndId) -> bool {
        self.end(id).state == State::SynSent
    }

    pub(crate) fn is_connected(&self, id: EndId) -> bool {
        self.end(id).is_established()
    }

    pub(crate) fn unread_bytes(&self, id: EndId) -> usize {
        self.end(id).inbox.len()
    }

    /// The unread bytes, if the connection is open both ways and has at most `limit` of them, and
    /// room to send more than that.
    pub(crate) fn unread_if_quiet(&mut self, id: EndId, limit: usize) -> Option<&[u8]> {
        let end = self.ends.get_mut(&id)?;
        let is_closing = end.has_received_fin || end.is_read_closed || end.is_write_closed;
        let has_room = end.inbox.len() <= limit && end.send_room() > limit;
        (end.is_established() && !is_closing && has_room).then(|| &*end.inbox.make_contiguous())
    }

    pub(crate) fn take_error(&mut self, id: EndId) -> Option<i32> {
        self.ends.get_mut(&id)?.error.take()
    }

    pub(crate) fn options(&self, id: EndId) -> Options {
        self.end(id).options
    }

    pub(crate) fn set_options(&mut self, id: EndId, options: Options) {
        self.update(id, |end, _| end.options = options);
    }

    pub(crate) fn listener_options(&mut self, id: FileId) -> &mut Options {
        &mut self.listeners.get_mut(&id).expect("an open socket is listening").options
    }

    /// Returns up to `limit` bytes, or none at the end of the stream.
    pub(crate) fn read(&mut self, id: EndId, limit: usize, peek: bool) -> Result<Vec<u8>, i32> {
        let read = self.update(id, |end, effects| {
            if end.inbox.is_empty() && !end.has_received_fin {
                if let Some(errno) = end.error.take() {
                    return Err(errno);
                } else if end.state != State::Failed && !end.is_read_closed {
                    return Err(EAGAIN);
                }
            }
            let count = limit.min(end.inbox.len());
            let bytes = end.inbox.make_contiguous()[..count].to_vec();
            if !peek {
                end.inbox.drain(..count);
            }
            let opened = end.window_end().saturating_sub(end.advertised_window_end);
            if end.is_established() && opened >= BUFFER_SIZE as u64 / 4 {
                end.acknowledge(effects);
            }
            Ok(bytes)
        });
        read.unwrap_or(Err(libc::ENOTCONN))
    }

    /// Returns how many of the bytes fit in the send buffer.
    pub(crate) fn write(&mut self, id: EndId, bytes: &[u8], now: Time) -> Result<usize, i32> {
        let reports = self.reports_traffic;
        let written = self.update(id, |end, effects| {
            if let Some(errno) = end.error.take() {
                return Err(errno);
            } else if end.state == State::Failed || end.is_write_closed {
                return Err(libc::EPIPE);
            } else if !end.is_established() || end.send_room() == 0 {
                return Err(EAGAIN);
            }
            let count = bytes.len().min(end.send_room());
            if reports && end.is_between_guests {
                end.report_write(&bytes[..count], now, effects);
            }
            end.write(&bytes[..count], now, effects);
            Ok(count)
        });
        written.unwrap_or(Err(libc::ENOTCONN))
    }

    pub(crate) fn shut_down(&mut self, id: EndId, read: bool, write: bool, now: Time) {
        self.update(id, |end, effects| {
            end.is_read_closed |= read;
            if write {
                end.close_write(now, effects);
            }
            end.notify(effects);
        });
    }

    pub(crate) fn readiness(&self, id: EndId) -> (Events, u64) {
        let end = self.end(id);
        let has_failed = end.state == State::Failed;
        let is_read_over = has_failed || end.has_received_fin || end.is_read_closed;
        let is_write_over = has_failed || end.is_write_closed;
        let events = events_where([
            (!end.inbox.is_empty(), EPOLLIN),
            (is_read_over, EPOLLIN | EPOLLRDHUP),
            (is_write_over || end.is_established() && end.send_room() > 0, EPOLLOUT),
            (is_read_over && is_write_over, EPOLLHUP),
            (end.error.is_some(), EPOLLERR),
        ]);
        (events, end.changes)
    }

    pub(crate) fn listener_readiness(&self, id: FileId) -> (Events, u64) {
        let listener = &self.listeners[&id];
        (events_where([(!listener.queue.is_empty(), EPOLLIN)]), listener.changes)
    }
}
