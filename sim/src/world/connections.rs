//! Connections: links on which messages arrive in order and once, unless the connection ends.
//!
//! This models only what a lock can observe. A message stays in its sender's outbox until it
//! arrives, and the outbox is retransmitted as a whole. Acknowledgements are not events: when a
//! message arrives, its sender stops retransmitting unless the way back is blocked. A handshake
//! takes no time, but needs both directions.
//!
//! The machine of a paused process still acknowledges data. Once all faults are healed, stalled
//! connections retransmit at once and no longer back off, so that the progress bound measures the
//! lock and not the length of the last partition.

mod ending;
mod ends;
mod timers;

pub(super) use ends::{Connections, EndId};

use super::{Next, World};
use crate::links::Fates;
use crate::outcome::Fate;
use ends::{Payload, Segment, State};
use locklab_contract::contract::DisconnectReason;
use locklab_contract::id::Incarnation;
use locklab_contract::system::MessageHandle;
use std::time::Duration;

impl World {
    /// Returns the end on which a message leaves, or `None` if it is a datagram. A node that is
    /// down opens no connection.
    #[inline(always)]
    pub(super) fn end_for(
        &mut self,
        from: usize,
        to: usize,
        body: &MessageHandle,
    ) -> Option<EndId> {
        let is_of_lock = body.is_of_lock();
        if !self.connections.carry(is_of_lock) {
            return None;
        }
        let is_numbered = is_of_lock && self.connections.are_numbered;
        let number = if is_numbered { self.system.connection(body) } else { 0 };
        let known = self.connections.find(from, to, number);
        known.or_else(|| self.nodes[from].up.then(|| self.open(from, to, number)))
    }

    #[cold]
    fn open(&mut self, from: usize, to: usize, number: u64) -> EndId {
        let id = self.connections.add(from, to, number);
        self.shake_hands(id);
        id
    }

    /// Establishes a connection, if the machines can reach each other. If the peer's process is
    /// down, its end stays closed, and so resets the connection.
    fn shake_hands(&mut self, id: EndId) -> bool {
        let (from, to) = self.connections.slots(id);
        let peer = &self.nodes[to];
        // The nodes start one after the other, at the same time.
        let listens = peer.up || peer.incarnation == Incarnation::default();
        let is_there = listens || peer.has_power;
        if !is_there || self.is_blocked(from, to) || self.is_blocked(to, from) {
            return false;
        }
        self.establish(id);
        if listens {
            if let Some(replaced) = self.connections.find(to, from, self.connections[id].number) {
                self.notify_of_end(replaced, DisconnectReason::Reset);
            }
            self.connections.list(id.peer());
            self.establish(id.peer());
        }
        true
    }

    fn establish(&mut self, id: EndId) {
        let end = &mut self.connections[id];
        (end.state, end.last_heard) = (State::Open, self.now);
        end.keep_alive = self.system.keep_alive(self.nodes[end.slot].id);
        self.schedule_probe(id, self.now);
    }

    /// Returns true if a fault drops everything on a link, and counts that as its effect.
    #[inline]
    fn is_blocked(&mut self, from: usize, to: usize) -> bool {
        let faults = self.links.blocking(from, to);
        faults.map(|fault| self.faults.record_hit(fault)).count() > 0
    }

    /// Adds a message to an outbox, and transmits it if nothing before it is missing. `delay` is
    /// `None` if the network drops it.
    #[inline]
    pub(super) fn enqueue(&mut self, id: EndId, body: MessageHandle, delay: Option<Duration>) {
        if self.imitates_sockets && self.is_resent(id, &body) {
            return self.system.discard_message(body);
        }
        let fate = self.transmit(id, Payload::Message(body), delay);
        if self.observer.traces_sending(self.now, fate) {
            self.trace_enqueued(id, fate);
        }
    }

    /// Returns true if a node resends, in place of TCP, what its connection has yet to deliver. A real
    /// client sends no such copy, and a delayed one would hold up the messages behind it.
    fn is_resent(&self, id: EndId, body: &MessageHandle) -> bool {
        let is_equal = |segment: &Segment| match &segment.payload {
            Payload::Message(earlier) => self.system.are_equal(earlier, body),
            Payload::Close | Payload::Reset => false,
        };
        self.connections[id].outbox.iter().any(is_equal) && self.system.ordering(body).is_some()
    }

    #[cold]
    fn trace_enqueued(&mut self, id: EndId, fate: Fate) {
        let Some(Segment { payload: Payload::Message(body), .. }) =
            self.connections[id].outbox.back()
        else {
            return;
        };
        let message = format!("{:?}", self.system.message(body));
        let (from, to) = self.connections.slots(id);
        self.trace_sent(from, self.nodes[to].id, message, fate);
    }

    #[inline]
    fn transmit(&mut self, id: EndId, payload: Payload, delay: Option<Duration>) -> Fate {
        let end = &mut self.connections[id];
        let can_leave = end.state != State::Connecting && !end.has_unsent();
        end.outbox.push_back(Segment { payload, sent: self.now });
        match delay.filter(|_| can_leave) {
            Some(delay) => {
                self.launch(id, delay);
                Fate::Arrives(self.connections[id].last_arrival)
            }
            None => {
                self.stall(id, self.now);
                Fate::Held
            }
        }
    }

    /// Puts everything in flight that is not.
    #[inline]
    fn launch(&mut self, id: EndId, delay: Duration) {
        let end = &mut self.connections[id];
        let leaves = self.now.max(self.nodes[end.slot].last_sync.ends);
        end.last_arrival = end.last_arrival.max(leaves + delay);
        while end.has_unsent() {
            end.in_flight += 1;
            self.queue.push(end.last_arrival, Next::Segment { end: id, flight: end.flight });
        }
    }

    /// Samples the delay of a packet that carries no new message; `None` if it is dropped.
    fn packet_delay(&mut self, id: EndId) -> Option<Duration> {
        let (from, to) = self.connections.slots(id);
        first_delay(self.fate(from, to))
    }

    /// Handles the arrival of the first segment in an outbox, unless its flight was lost.
    #[inline]
    pub(super) fn segment_arrives(&mut self, id: EndId, flight: u64) {
        if self.connections[id].flight != flight {
            return;
        }
        let (from, to) = self.connections.slots(id);
        if !self.nodes[to].has_power {
            return self.lose_flight(id);
        }
        let end = &mut self.connections[id];
        let Segment { payload, sent } = end.outbox.pop_front().expect("it is in flight");
        end.in_flight -= 1;
        match payload {
            Payload::Message(body) if self.connections[id.peer()].state == State::Open => {
                self.connections[id.peer()].last_heard = self.now;
                self.arrive(from, to, body, sent);
                // A fault that this step triggers comes before the acknowledgement.
                if self.connections[id].flight == flight && !self.acknowledge(id) {
                    self.stall(id, sent);
                }
            }
            payload => self.arrives_at_the_end(id, Segment { payload, sent }),
        }
    }

    /// Acknowledges all that has arrived from an end. Returns false if the way back is blocked.
    #[inline]
    fn acknowledge(&mut self, id: EndId) -> bool {
        let (from, to) = self.connections.slots(id);
        if self.is_blocked(to, from) {
            return false;
        }
        let end = &mut self.connections[id];
        end.last_heard = self.now;
        if !end.has_unsent() {
            end.stall = None;
        }
        true
    }

    /// Drops what an end has in flight. It is sent again, unless the end is closed.
    #[cold]
    fn lose_flight(&mut self, id: EndId) {
        let oldest = self.connections[id].outbox.front().map(|segment| segment.sent);
        self.connections.forget_flight(id, self.now);
        match oldest {
            _ if self.connections[id].state == State::Closed => self.abort(id),
            Some(sent) => self.stall(id, sent),
            None => {}
        }
    }

    /// Drops the messages and acknowledgements that are in flight on links that have just been cut.
    /// Returns their number.
    pub(super) fn cut_connections(&mut self, is_cut: impl Fn(usize, usize) -> bool) -> u64 {
        let mut dropped = 0;
        for id in self.connections.ids() {
            let (from, to) = self.connections.slots(id);
            let (in_flight, arrived) =
                (self.connections[id].in_flight, self.connections[id].last_arrival);
            if in_flight > 0 && is_cut(from, to) {
                dropped += in_flight as u64;
                self.lose_flight(id);
            } else if in_flight == 0
                && is_cut(to, from)
                && arrived < self.now
                && self.now < arrived + self.links.quality(to, from).delay.plain()
            {
                dropped += 1;
                self.stall(id, arrived);
            }
        }
        dropped
    }
}

/// Returns the delay of a message, if it arrives. A connection discards its duplicate.
pub(super) fn first_delay(fates: Fates) -> Option<Duration> {
    fates.ok().map(|(delay, _)| delay)
}
