//! The volatile state of a server (figure 2): whether it follows, campaigns or leads, what a leader knows of its
//! followers, and the reads and snapshots that are under way.

use super::disk::Snapshot;
use super::lock_table::LockRow;
use super::log::{Index, Position, Proposal};
use super::message::Query;
use locklab_contract::id::{ClientId, ServerId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The state of a server (section 5.1).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum State {
    /// A server that answers leaders and candidates.
    Follower {
        /// The leader that it has heard from within an election timeout.
        leader: Option<ServerId>,
    },
    /// A server that asks which servers would vote for it.
    PreCandidate {
        /// The servers that would, itself included.
        votes: BTreeSet<ServerId>,
    },
    /// A server that asks for votes.
    Candidate {
        /// The servers that voted for it, itself included.
        votes: BTreeSet<ServerId>,
    },
    /// A server that has won an election.
    Leader(Box<Leader>),
}

/// The volatile state of a leader (figure 2).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Leader {
    /// The progress of each server to which it replicates.
    pub(super) followers: BTreeMap<ServerId, Progress>,
    /// Its first entry. Once that is committed, it knows what is committed (section 8).
    pub(super) first: Index,
    /// The number of its broadcasts so far.
    pub(super) round: u64,
    /// The proposals that go into the log with the next write.
    pub(super) proposals: Vec<Proposal>,
    /// The questions that wait for their answers.
    pub(super) reads: Vec<Read>,
    /// The server to which it hands over.
    pub(super) transfer: Option<ServerId>,
    /// Set until the first quorum check after the hand-over began.
    pub(super) transfer_is_new: bool,
    /// A server without a vote that catches up before it gets one.
    pub(super) learner: Option<ServerId>,
    /// The number of consecutive quorum checks that have failed.
    pub(super) failed_checks: u32,
}

impl Leader {
    /// Returns the number of broadcasts since its election.
    pub(crate) fn round(&self) -> u64 {
        self.round
    }
}

/// The progress of a follower, as its leader knows it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Progress {
    /// The index of the next entry to send to it.
    pub next_index: Index,
    /// The index of the last entry that it is known to have.
    pub match_index: Index,
    /// The newest broadcast that it answered.
    pub round: u64,
    /// Set if it was heard from since the last quorum check.
    pub heard: bool,
    /// The snapshot that is being sent to it.
    pub sending: Option<OutgoingSnapshot>,
}

impl Progress {
    /// Returns the progress of a new follower, which is first sent what comes after the leader's
    /// last entry.
    pub(super) fn after(last: Index) -> Self {
        Self {
            next_index: last.next(),
            match_index: Index::default(),
            round: 0,
            heard: false,
            sending: None,
        }
    }
}

/// A question that waits for its answer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Read {
    /// The client that asks.
    pub client: ClientId,
    /// The lock in question, and the number of the question.
    pub query: Query,
    /// The broadcast that a majority must answer first.
    pub round: u64,
    /// The commit index when the question came; `None` while the leader does not know it.
    pub read_index: Option<Index>,
}

/// The record of an answer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct AnswerRecord {
    /// The client that asked.
    pub client: ClientId,
    /// The number of the question.
    pub number: u64,
    /// The last entry that the answer takes into account.
    pub applied: Index,
}

/// A snapshot that is being sent to a server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct OutgoingSnapshot {
    /// The snapshot. It stays the same until the server has it, even if newer ones are taken.
    pub snapshot: Arc<Snapshot>,
    /// Its rows, which are listed once because the table cannot seek to an offset.
    pub rows: Arc<[LockRow]>,
    /// The number of its rows that the server has.
    pub offset: usize,
}

impl OutgoingSnapshot {
    pub(super) fn of(snapshot: &Arc<Snapshot>) -> Self {
        Self { snapshot: snapshot.clone(), rows: snapshot.table.rows().into(), offset: 0 }
    }
}

/// A snapshot that has arrived in part.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct IncomingSnapshot {
    /// The last entry that it covers.
    pub last: Position,
    /// The rows that have arrived.
    pub rows: Vec<LockRow>,
}
