//! Closing and resetting a connection, and telling its nodes.

use super::ends::{EndId, Payload, Segment, State};
use crate::node_set::NodeSet;
use crate::outcome::Fate;
use crate::world::{Next, World};
use locklab_contract::contract::{Disconnect, DisconnectReason};
use locklab_contract::id::NodeId;

impl World {
    /// Closes a node's connection to a peer, if it has that one.
    pub(in crate::world) fn close_connection(&mut self, from: usize, peer: NodeId, number: u64) {
        if let Some(id) = self.slot(peer).and_then(|to| self.connections.find(from, to, number)) {
            self.close(id);
        }
    }

    fn close(&mut self, id: EndId) {
        self.connections.unlist(id);
        match self.connections[id].state {
            State::Connecting => self.abort(id),
            State::Open => {
                self.connections[id].state = State::Orphaned;
                let delay = self.packet_delay(id);
                self.transmit(id, Payload::Close, delay);
            }
            State::Orphaned | State::Closed => {}
        }
    }

    /// Ends the connections of a node that has crashed. Without power, its machine tells nobody.
    pub(in crate::world) fn drop_connections(&mut self, slot: usize) {
        for id in self.connections.ids() {
            match self.nodes[slot].has_power {
                _ if self.connections[id].slot != slot => {}
                true => self.close(id),
                false => self.abort(id),
            }
        }
    }

    /// Resets the ends that the nodes `at` have to the nodes `of`, and returns their number.
    pub(in crate::world) fn reset_ends(&mut self, of: &NodeSet, at: &NodeSet) -> u64 {
        let mut count = 0;
        for id in self.connections.ids() {
            let (own, peer) = self.connections.slots(id);
            if at.contains(own) && of.contains(peer) {
                count += u64::from(self.connections[id].is_listed);
                self.notify_of_end(id, DisconnectReason::Reset);
                self.abort(id);
            }
        }
        count
    }

    /// Handles a segment that ends a connection, or whose receiver has closed it.
    #[cold]
    pub(super) fn arrives_at_the_end(&mut self, id: EndId, Segment { payload, sent }: Segment) {
        let (from, to) = self.connections.slots(id);
        let reason = match payload {
            Payload::Message(body) => {
                // If the reset is lost, the sender's retransmission causes another.
                self.stall(id, sent);
                self.reset(id.peer());
                return match self.nodes[to].up {
                    true => self.system.discard_message(body),
                    false => self.refuse(from, to, body),
                };
            }
            Payload::Close => {
                self.abort(id);
                DisconnectReason::Closed
            }
            Payload::Reset => DisconnectReason::Reset,
        };
        self.notify_of_end(id.peer(), reason);
        self.abort(id.peer());
    }

    /// Closes an end and sends a reset, which is never retransmitted.
    pub(super) fn reset(&mut self, id: EndId) {
        self.drop_unsent(id);
        if self.connections[id.peer()].state != State::Closed
            && let Some(delay) = self.packet_delay(id)
        {
            self.transmit(id, Payload::Reset, Some(delay));
        }
        self.connections.free_if_finished(id);
    }

    /// Closes an end without telling its peer.
    pub(super) fn abort(&mut self, id: EndId) {
        self.drop_unsent(id);
        self.connections.free_if_finished(id);
    }

    fn drop_unsent(&mut self, id: EndId) {
        self.connections.unlist(id);
        let end = &mut self.connections[id];
        (end.state, end.stall) = (State::Closed, None);
        for segment in end.outbox.drain(end.in_flight..) {
            if let Payload::Message(body) = segment.payload {
                self.system.discard_message(body);
            }
        }
    }

    /// Tells a lock's node that its connection has ended, unless it knows. Its next send opens
    /// another. An application needs no notice, because it repeats its requests to the storage.
    pub(super) fn notify_of_end(&mut self, id: EndId, reason: DisconnectReason) {
        let (to, from) = self.connections.slots(id);
        let (own, peer) = (self.nodes[to].id, self.nodes[from].id);
        if !self.connections.unlist(id) || [own, peer].contains(&NodeId::Storage) {
            return;
        }
        let connection = self.connections[id].number;
        let body = self.system.disconnect(Disconnect { peer, connection, reason });
        if self.observer.traces_sending(self.now, Fate::Arrives(self.now)) {
            let message = format!("{:?}", self.system.message(&body));
            self.trace_sent(from, own, message, Fate::Arrives(self.now));
        }
        self.queue.push(self.now, Next::Notice { from, to, body });
    }
}
