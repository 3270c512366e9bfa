//! What happens when a segment arrives.

use super::super::address::{covers, source};
use super::super::file::FileId;
use super::end::{Chunk, End, Owner, State};
use super::{Body, Effect, Segment, Tcp};
use crate::{Delivery, Event, Time};
use libc::{ECONNREFUSED, ECONNRESET, EPIPE};
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};

impl Tcp {
    pub(crate) fn arrive(&mut self, segment: Segment, now: Time) {
        if self.powered_off.contains(&segment.to) {
            return;
        }
        let id = segment.receiver;
        let state = self.ends.get(&id).map_or(State::Failed, |end| end.state);
        match (state, &segment.body) {
            (State::Failed, Body::Syn) => return self.accept_syn(&segment, now),
            (State::Failed, Body::Ack { .. } | Body::Reset) => return,
            (State::Failed, _) => return self.refuse(&segment),
            (State::SynReceived, Body::Ack { .. } | Body::Data(_) | Body::Probe)
                if !self.complete_handshake(&segment, now) =>
            {
                return;
            }
            _ => {}
        }
        let reports_traffic = self.reports_traffic;
        self.update(id, |end, effects| end.receive(segment.body, now, reports_traffic, effects));
    }

    /// Answers a segment that belongs to no connection.
    fn refuse(&mut self, segment: &Segment) {
        self.effects.push_back(Effect::Send(Segment {
            from: segment.to,
            to: segment.from,
            receiver: segment.receiver.peer(),
            body: Body::Reset,
            is_retransmission: false,
        }));
    }

    fn accept_syn(&mut self, syn: &Segment, now: Time) {
        // Sequence numbers would expose a duplicate SYN from a handshake that is over.
        let client = self.ends.get(&syn.receiver.peer());
        let Some(client) = client.filter(|client| client.state == State::SynSent) else { return };
        let Some((id, address)) = self.find_listener(client) else { return self.refuse(syn) };
        let listener = &self.listeners[&id];
        if listener.queue.len() > listener.backlog {
            return;
        }
        let peer_address = match client.is_forwarded {
            true => source(
                syn.from,
                SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, client.address.port()),
                address,
            ),
            false => client.address,
        };
        let end = End {
            state: State::SynReceived,
            owner: Owner::Nobody,
            server_address: address,
            listener: Some(id),
            is_between_guests: client.is_between_guests,
            options: listener.options,
            ..End::new(syn.receiver, syn.to, syn.from, address, peer_address, now)
        };
        self.ends.insert(syn.receiver, end);
        self.update(syn.receiver, |end, effects| end.send(Body::SynAck, false, effects));
    }

    /// The listener that a client connects to, and the address at which it does.
    fn find_listener(&self, client: &End) -> Option<(FileId, SocketAddrV4)> {
        let (node, wanted) = (client.peer_node, client.server_address);
        let other = if wanted.ip().is_loopback() { node.address() } else { Ipv4Addr::LOCALHOST };
        let other = client.is_forwarded.then(|| SocketAddrV4::new(other, wanted.port()));
        std::iter::once(wanted).chain(other).find_map(|address| {
            let on_node = self.listeners.iter().filter(|(_, it)| it.node == node);
            let mut matching: Vec<_> =
                on_node.filter(|(_, it)| covers(it.address, address)).collect();
            if matching.iter().any(|(_, it)| it.address == address) {
                matching.retain(|(_, it)| it.address == address);
            }
            // Listeners that share a port with `SO_REUSEPORT` take turns.
            let turn = (client.id.connection.0 as usize).checked_rem(matching.len())?;
            Some((*matching[turn].0, address))
        })
    }

    /// Moves a connection to its listener's queue. Returns false if the listener is gone.
    fn complete_handshake(&mut self, segment: &Segment, now: Time) -> bool {
        let Some(end) = self.ends.get_mut(&segment.receiver) else { return false };
        let Some(listener) = end.listener.and_then(|id| self.listeners.get_mut(&id)) else {
            self.ends.remove(&segment.receiver);
            self.refuse(segment);
            return false;
        };
        (end.state, end.owner) = (State::Established, Owner::Guest);
        end.restart_backoff(now);
        listener.queue.push_back(end.id);
        listener.changes += 1;
        self.effects.push_back(Effect::Notify(end.node));
        true
    }
}

impl End {
    fn receive(&mut self, body: Body, now: Time, reports: bool, effects: &mut VecDeque<Effect>) {
        (self.last_heard, self.keep_alive_probes) = (now, 0);
        match (self.state, body) {
            (State::SynSent, Body::Reset) => self.fail(ECONNREFUSED, effects),
            (State::SynSent, Body::SynAck) => {
                self.state = State::Established;
                self.restart_backoff(now);
                self.acknowledge(effects);
                self.transmit(effects);
                self.notify(effects);
                if let Owner::Caller(request) = self.owner {
                    effects.push_back(Effect::Report(Event::Connected { request }));
                }
            }
            (State::SynReceived, Body::Syn) => self.send(Body::SynAck, true, effects),
            (_, Body::Reset) => {
                self.fail(if self.has_received_fin { EPIPE } else { ECONNRESET }, effects);
            }
            (State::Established, Body::SynAck | Body::Probe) => self.acknowledge(effects),
            (State::Established, Body::Ack { received, window_end }) => {
                self.receive_ack(received, window_end, now, effects);
            }
            (State::Established, Body::Data(chunk)) => {
                self.receive_data(chunk, reports, now, effects)
            }
            _ => {}
        }
    }

    fn receive_ack(&mut self, up_to: u64, window: u64, now: Time, effects: &mut VecDeque<Effect>) {
        let was_full = self.send_room() == 0;
        while self.in_flight > 0 && self.outbox.front().is_some_and(|chunk| chunk.end() <= up_to) {
            self.outbox.pop_front();
            self.in_flight -= 1;
            self.restart_backoff(now);
        }
        if window > self.peer_window_end && self.in_flight == 0 {
            self.restart_backoff(now);
        }
        self.peer_window_end = self.peer_window_end.max(window);
        self.transmit(effects);
        if was_full && self.send_room() > 0 {
            self.notify(effects);
        }
    }

    fn receive_data(
        &mut self,
        chunk: Chunk,
        reports: bool,
        now: Time,
        effects: &mut VecDeque<Effect>,
    ) {
        if chunk.offset >= self.received {
            if self.owner == Owner::Nobody && !chunk.bytes.is_empty() {
                return self.abort(ECONNRESET, effects);
            }
            self.out_of_order.insert(chunk.offset, chunk);
        }
        while let Some(chunk) = self.out_of_order.remove(&self.received) {
            self.received = chunk.end();
            self.has_received_fin = chunk.bytes.is_empty();
            self.notify(effects);
            match self.owner {
                Owner::Caller(request) if self.has_received_fin => {
                    self.owner = Owner::Nobody;
                    self.close_write(now, effects);
                    effects.push_back(Effect::Report(Event::Closed { request }));
                }
                Owner::Caller(request) => {
                    effects.push_back(Effect::Report(Event::Reply { request, bytes: chunk.bytes }));
                }
                Owner::Guest | Owner::Nobody => {
                    self.inbox.extend(&chunk.bytes);
                    if reports && self.is_between_guests && !self.has_received_fin {
                        effects.push_back(Effect::Report(Event::Delivered(self.delivery(chunk))));
                    }
                }
            }
        }
        self.acknowledge(effects);
    }

    fn delivery(&self, chunk: Chunk) -> Delivery {
        Delivery {
            connection: self.id.connection,
            from: self.peer_node,
            to: self.node,
            server_port: self.server_address.port(),
            to_server: self.id.is_server,
            sent: chunk.written,
            bytes: chunk.bytes,
        }
    }
}
