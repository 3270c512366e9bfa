//! The two ends of each connection, and the index by which nodes find theirs.

use crate::network::Transport;
use hashbrown::HashTable;
use locklab_contract::contract::KeepAlive;
use locklab_contract::system::MessageHandle;
use locklab_contract::time::Time;
use std::collections::VecDeque;
use std::ops::{Index, IndexMut};

/// One end of a connection. The two ends have neighbouring numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::world) struct EndId(usize);

impl EndId {
    pub(super) fn peer(self) -> Self {
        Self(self.0 ^ 1)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum State {
    /// The handshake has not succeeded yet.
    Connecting,
    Open,
    /// The process has closed it, and its machine still delivers what it wrote.
    Orphaned,
    /// The machine does not know it. What was in flight still arrives.
    #[default]
    Closed,
}

#[derive(Debug)]
pub(super) enum Payload {
    Message(MessageHandle),
    Close,
    Reset,
}

#[derive(Debug)]
pub(super) struct Segment {
    pub(super) payload: Payload,
    pub(super) sent: Time,
}

/// A wait for an acknowledgement that did not come.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stall {
    pub(super) since: Time,
    pub(super) retransmissions: u32,
    /// The time of the next one.
    pub(super) due: Time,
    /// The generation of its timer.
    pub(super) timer: u64,
}

#[derive(Debug, Default)]
pub(in crate::world) struct End {
    pub(super) slot: usize,
    /// The protocol's number for the connection.
    pub(super) number: u64,
    pub(super) state: State,
    /// Whether its node sends on it, and has yet to learn of its end.
    pub(super) is_listed: bool,
    /// The segments that have not arrived.
    pub(super) outbox: VecDeque<Segment>,
    /// How many of them are in flight.
    pub(super) in_flight: usize,
    /// The generation of their arrivals.
    pub(super) flight: u64,
    pub(super) last_arrival: Time,
    pub(super) last_heard: Time,
    pub(super) stall: Option<Stall>,
    pub(super) keep_alive: Option<KeepAlive>,
    /// The generation of its keep-alive timer.
    pub(super) probe_timer: u64,
    /// Whether a probe waits at its paused peer.
    pub(super) has_waiting_probe: bool,
}

impl End {
    pub(super) fn has_unsent(&self) -> bool {
        self.in_flight < self.outbox.len()
    }

    fn is_finished(&self) -> bool {
        self.state == State::Closed && self.outbox.is_empty()
    }
}

/// A node's slot, its peer's slot, and the protocol's number for their connection.
type Key = (usize, usize, u64);

/// All connections of a run.
#[derive(Debug, Default)]
pub(in crate::world) struct Connections {
    carry_lock: bool,
    carry_storage: bool,
    /// Whether the protocol chooses the connection of each message.
    pub(super) are_numbered: bool,
    /// Whether all faults are healed.
    pub(super) are_healed: bool,
    ends: Vec<End>,
    /// The first end of each pair that can be used again.
    free: Vec<EndId>,
    listed: HashTable<(Key, EndId)>,
    generations: u64,
}

impl Connections {
    pub(in crate::world) fn new(transport: Transport, are_needed: bool) -> Self {
        Self {
            carry_lock: are_needed || transport == Transport::Connections,
            carry_storage: transport != Transport::Datagrams,
            are_numbered: are_needed,
            ..Self::default()
        }
    }

    /// Returns true if they carry the lock's messages, or else those of the storage.
    #[inline(always)]
    pub(super) fn carry(&self, of_lock: bool) -> bool {
        if of_lock { self.carry_lock } else { self.carry_storage }
    }

    /// Returns the end on which a node sends to a peer.
    #[inline]
    pub(in crate::world) fn find(&self, from: usize, to: usize, number: u64) -> Option<EndId> {
        let key = (from, to, number);
        self.listed.find(hash(key), |(known, _)| *known == key).map(|(_, id)| *id)
    }

    /// Returns the listed end of a new connection that has had no handshake.
    pub(super) fn add(&mut self, from: usize, to: usize, number: u64) -> EndId {
        let id = self.free.pop().unwrap_or_else(|| {
            self.ends.resize_with(self.ends.len() + 2, End::default);
            EndId(self.ends.len() - 2)
        });
        for (id, slot, state) in [(id, from, State::Connecting), (id.peer(), to, State::Closed)] {
            let outbox = std::mem::take(&mut self[id].outbox);
            let flight = self.next_generation();
            self[id] = End { slot, number, state, outbox, flight, ..End::default() };
        }
        self.list(id);
        id
    }

    pub(super) fn list(&mut self, id: EndId) {
        let key = self.key(id);
        self.listed.insert_unique(hash(key), (key, id), |(key, _)| hash(*key));
        self[id].is_listed = true;
    }

    /// Returns true if the end was listed.
    pub(super) fn unlist(&mut self, id: EndId) -> bool {
        let found = self.listed.find_entry(hash(self.key(id)), |(_, known)| *known == id);
        if let Ok(entry) = found {
            entry.remove();
        }
        std::mem::take(&mut self[id].is_listed)
    }

    /// Frees a connection once nothing can be observed of it.
    #[inline]
    pub(super) fn free_if_finished(&mut self, id: EndId) {
        // Generations start at 1, so 0 marks a pair that is free already.
        if self[id].is_finished() && self[id.peer()].is_finished() && self[id].flight != 0 {
            (self[id].flight, self[id.peer()].flight) = (0, 0);
            self.free.push(EndId(id.0 & !1));
        }
    }

    /// Makes the queued arrivals of an end stale.
    pub(super) fn forget_flight(&mut self, id: EndId, now: Time) {
        let flight = self.next_generation();
        let end = &mut self[id];
        (end.flight, end.in_flight, end.last_arrival) = (flight, 0, now);
    }

    pub(super) fn next_generation(&mut self) -> u64 {
        self.generations += 1;
        self.generations
    }

    /// Returns the slots of an end's node and of its peer.
    #[inline]
    pub(super) fn slots(&self, id: EndId) -> (usize, usize) {
        (self[id].slot, self[id.peer()].slot)
    }

    fn key(&self, id: EndId) -> Key {
        (self[id].slot, self[id.peer()].slot, self[id].number)
    }

    /// Returns all ends, including those of free pairs, which are closed.
    pub(super) fn ids(&self) -> impl Iterator<Item = EndId> + use<> {
        (0..self.ends.len()).map(EndId)
    }

    /// Returns the number of ends and of segments that are not in flight.
    pub(in crate::world) fn size(&self) -> usize {
        self.ends.iter().map(|end| 1 + end.outbox.len() - end.in_flight).sum()
    }

    pub(in crate::world) fn messages(&self) -> impl Iterator<Item = &MessageHandle> {
        self.ends.iter().flat_map(|end| &end.outbox).filter_map(|segment| match &segment.payload {
            Payload::Message(body) => Some(body),
            Payload::Close | Payload::Reset => None,
        })
    }
}

/// Hashes a key with one multiplication. No run observes the order of the table.
#[inline]
fn hash((from, to, number): Key) -> u64 {
    let mixed = ((from as u64) << 32 | to as u64) ^ number.rotate_left(16);
    mixed.wrapping_mul(0xf135_7aea_2e62_a9c5).rotate_left(26)
}

impl Index<EndId> for Connections {
    type Output = End;

    #[inline]
    fn index(&self, id: EndId) -> &End {
        &self.ends[id.0]
    }
}

impl IndexMut<EndId> for Connections {
    #[inline]
    fn index_mut(&mut self, id: EndId) -> &mut End {
        &mut self.ends[id.0]
    }
}
