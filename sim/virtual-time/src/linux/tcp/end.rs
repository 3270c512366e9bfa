//! The state of one end of a connection, and its sending side.

use super::super::file::FileId;
use super::{Body, Effect, EndId, Segment};
use crate::{Delivery, Event, NodeId, RequestId, Time};
use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddrV4;

/// The size of each send buffer and each receive buffer.
pub(crate) const BUFFER_SIZE: usize = 256 * 1024;

/// The most bytes in one segment.
const MAX_CHUNK: usize = 64 * 1024;

/// The socket options that change what TCP does. Times are as `setsockopt` takes them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Options {
    pub(crate) keep_alive: bool,
    pub(crate) keep_idle_seconds: u32,
    pub(crate) keep_interval_seconds: u32,
    pub(crate) keep_count: u32,
    pub(crate) user_timeout_millis: u32,
    /// `SO_LINGER` with a timeout of 0.
    pub(crate) resets_on_close: bool,
}

impl Default for Options {
    /// The defaults in tcp(7).
    fn default() -> Self {
        Self {
            keep_alive: false,
            keep_idle_seconds: 7200,
            keep_interval_seconds: 75,
            keep_count: 9,
            user_timeout_millis: 0,
            resets_on_close: false,
        }
    }
}

/// The bytes of one write, or FIN if there are none.
#[derive(Clone, Debug)]
pub(super) struct Chunk {
    pub(super) offset: u64,
    pub(super) bytes: Vec<u8>,
    pub(super) written: Time,
}

impl Chunk {
    /// The offset after it. FIN counts as one byte.
    pub(super) fn end(&self) -> u64 {
        self.offset + self.bytes.len().max(1) as u64
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum State {
    SynSent,
    SynReceived,
    Established,
    /// Refused, reset or timed out.
    Failed,
}

/// Who reads what arrives.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Owner {
    Guest,
    Caller(RequestId),
    /// The socket is closed, or its handshake is incomplete.
    Nobody,
}

#[derive(Clone, Debug)]
pub(super) struct End {
    pub(super) id: EndId,
    pub(super) node: NodeId,
    pub(super) peer_node: NodeId,
    pub(super) address: SocketAddrV4,
    pub(super) peer_address: SocketAddrV4,
    /// The address of the server, after forwarding.
    pub(super) server_address: SocketAddrV4,
    /// Whether the server may also listen on its node's other address.
    pub(super) is_forwarded: bool,
    /// The listener that answered the SYN, on the server's end.
    pub(super) listener: Option<FileId>,
    pub(super) state: State,
    pub(super) owner: Owner,
    /// Whether both ends belong to guests.
    pub(super) is_between_guests: bool,
    pub(super) options: Options,
    /// The errno that the next call reports.
    pub(super) error: Option<i32>,
    /// Counts the events that an edge-triggered epoll must report.
    pub(super) changes: u64,

    /// The chunks that have not been acknowledged.
    pub(super) outbox: VecDeque<Chunk>,
    /// How many of them have been sent.
    pub(super) in_flight: usize,
    pub(super) written: u64,
    pub(super) peer_window_end: u64,
    pub(super) is_write_closed: bool,

    pub(super) inbox: VecDeque<u8>,
    /// The chunks that arrived after a gap, by offset.
    pub(super) out_of_order: BTreeMap<u64, Chunk>,
    pub(super) received: u64,
    pub(super) advertised_window_end: u64,
    pub(super) has_received_fin: bool,
    pub(super) is_read_closed: bool,
    pub(super) last_arrival: Time,

    /// When the peer was last heard from.
    pub(super) last_heard: Time,
    /// Since when the oldest unacknowledged chunk or handshake has been waiting.
    pub(super) waiting_since: Time,
    pub(super) last_transmission: Time,
    pub(super) retransmissions: u32,
    pub(super) keep_alive_probes: u32,
    /// When the kernel will next call the timer.
    pub(super) timer: Option<Time>,
}

impl End {
    /// A client's end that is about to send SYN.
    pub(super) fn new(
        id: EndId,
        node: NodeId,
        peer_node: NodeId,
        address: SocketAddrV4,
        peer_address: SocketAddrV4,
        now: Time,
    ) -> Self {
        Self {
            id,
            node,
            peer_node,
            address,
            peer_address,
            server_address: peer_address,
            is_forwarded: false,
            listener: None,
            state: State::SynSent,
            owner: Owner::Guest,
            is_between_guests: true,
            options: Options::default(),
            error: None,
            changes: 0,
            outbox: VecDeque::new(),
            in_flight: 0,
            written: 0,
            peer_window_end: BUFFER_SIZE as u64,
            is_write_closed: false,
            inbox: VecDeque::new(),
            out_of_order: BTreeMap::new(),
            received: 0,
            advertised_window_end: BUFFER_SIZE as u64,
            has_received_fin: false,
            is_read_closed: false,
            last_arrival: now,
            last_heard: now,
            waiting_since: now,
            last_transmission: now,
            retransmissions: 0,
            keep_alive_probes: 0,
            timer: None,
        }
    }

    pub(super) fn is_established(&self) -> bool {
        self.state == State::Established
    }

    /// Whether nobody can observe it any more.
    pub(super) fn is_finished(&self) -> bool {
        let is_closed_both_ways = self.has_received_fin && self.outbox.is_empty();
        self.owner == Owner::Nobody && (self.state == State::Failed || is_closed_both_ways)
    }

    pub(super) fn send_room(&self) -> usize {
        let oldest = self.outbox.front().map_or(self.written, |chunk| chunk.offset);
        BUFFER_SIZE.saturating_sub((self.written - oldest) as usize)
    }

    pub(super) fn window_end(&self) -> u64 {
        self.received + BUFFER_SIZE as u64 - self.inbox.len().min(BUFFER_SIZE) as u64
    }

    pub(super) fn send(&self, body: Body, is_retransmission: bool, effects: &mut VecDeque<Effect>) {
        let (from, to, receiver) = (self.node, self.peer_node, self.id.peer());
        effects.push_back(Effect::Send(Segment { from, to, receiver, body, is_retransmission }));
    }

    pub(super) fn acknowledge(&mut self, effects: &mut VecDeque<Effect>) {
        let (received, window_end) = (self.received, self.window_end());
        self.advertised_window_end = window_end;
        self.send(Body::Ack { received, window_end }, false, effects);
    }

    pub(super) fn write(&mut self, bytes: &[u8], now: Time, effects: &mut VecDeque<Effect>) {
        bytes.chunks(MAX_CHUNK).for_each(|bytes| self.enqueue(bytes, now));
        self.transmit(effects);
    }

    pub(super) fn report_write(&self, bytes: &[u8], now: Time, effects: &mut VecDeque<Effect>) {
        effects.extend(bytes.chunks(MAX_CHUNK).map(|bytes| {
            Effect::Report(Event::Written(Delivery {
                connection: self.id.connection,
                from: self.node,
                to: self.peer_node,
                server_port: self.server_address.port(),
                to_server: !self.id.is_server,
                sent: now,
                bytes: bytes.to_vec(),
            }))
        }));
    }

    pub(super) fn close_write(&mut self, now: Time, effects: &mut VecDeque<Effect>) {
        if !std::mem::replace(&mut self.is_write_closed, true) {
            self.enqueue(&[], now);
            self.transmit(effects);
        }
    }

    fn enqueue(&mut self, bytes: &[u8], now: Time) {
        if self.outbox.is_empty() && self.is_established() {
            self.restart_backoff(now);
        }
        let chunk = Chunk { offset: self.written, bytes: bytes.to_vec(), written: now };
        self.written = chunk.end();
        self.outbox.push_back(chunk);
    }

    /// Sends the waiting chunks that fit in the peer's window.
    pub(super) fn transmit(&mut self, effects: &mut VecDeque<Effect>) {
        while self.is_established()
            && let Some(chunk) = self.outbox.get(self.in_flight)
            && chunk.offset + chunk.bytes.len() as u64 <= self.peer_window_end
        {
            self.send(Body::Data(chunk.clone()), false, effects);
            self.in_flight += 1;
        }
    }

    pub(super) fn restart_backoff(&mut self, now: Time) {
        (self.waiting_since, self.last_transmission, self.retransmissions) = (now, now, 0);
    }

    pub(super) fn notify(&mut self, effects: &mut VecDeque<Effect>) {
        self.changes += 1;
        if self.owner == Owner::Guest {
            effects.push_back(Effect::Notify(self.node));
        }
    }

    /// Ends the connection without a packet. Bytes that have arrived can still be read.
    pub(super) fn fail(&mut self, errno: i32, effects: &mut VecDeque<Effect>) {
        if std::mem::replace(&mut self.state, State::Failed) == State::Failed {
            return;
        }
        self.error = Some(errno);
        self.outbox.clear();
        self.in_flight = 0;
        if let Owner::Caller(request) = self.owner {
            self.owner = Owner::Nobody;
            effects.push_back(Effect::Report(Event::Closed { request }));
        }
        self.notify(effects);
    }

    /// Ends the connection and sends RST.
    pub(super) fn abort(&mut self, errno: i32, effects: &mut VecDeque<Effect>) {
        if self.is_established() {
            self.send(Body::Reset, false, effects);
        }
        self.fail(errno, effects);
    }
}
