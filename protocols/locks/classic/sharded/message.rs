//! Messages between clients and servers, and between servers that migrate a shard.

use crate::ticket::{Lines, TicketMessage};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The number of a slot, counted from 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct SlotId(pub u32);

/// The place of a slot. Of two places the one after more moves is the newer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct SlotPlace {
    /// The number of times that the slot has moved.
    pub moves: u64,
    /// The server.
    pub server: ServerId,
}

/// The move of a slot to a place.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct SlotMove {
    /// The slot.
    pub slot: SlotId,
    /// Its new place.
    pub to: SlotPlace,
}

/// The messages between clients and servers, and between two servers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ShardedMessage {
    /// A message between a client and the server of a slot about one of its locks.
    Ticket(TicketMessage),
    /// The slot of this lock is not here: it went to this place.
    Moved(LockId, SlotPlace),
    /// A server gives a slot away, with the lines of all its locks.
    Hand(SlotMove, Lines),
    /// The slot is there.
    Taken(SlotMove),
    /// A server asks the one before it for the next slot in turn.
    Ask,
    /// A server asks another for an answer, to see how long it takes; with the number of the question.
    Probe(u64),
    /// The answer to the question with this number.
    Alive(u64),
    /// A server that was asked for so much in the last second would relieve the other one of a slot.
    Relieve(u64),
}
