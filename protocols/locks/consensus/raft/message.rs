//! The messages between servers and clients: the RPCs of figures 2 and 13, with what the
//! dissertation adds.

mod text;

use super::lock_table::{LockRow, Operation, Reply, Sequence, SessionId};
use super::log::{Configuration, Index, LogEntry, Position, Term};
use locklab_contract::id::{ClientId, LockId, Owner, ServerId, Token};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A message between two servers, or between a client and a server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RaftMessage {
    /// A candidate's request for a vote.
    RequestVote(RequestVote),
    /// The answer to `RequestVote`.
    Vote(Vote),
    /// A leader's next entries for a follower; without entries, a heartbeat.
    AppendEntries(AppendEntries),
    /// The answer to `AppendEntries`.
    Appended(Appended),
    /// A part of a leader's snapshot.
    InstallSnapshot(InstallSnapshot),
    /// The answer to `InstallSnapshot`.
    Installed(Installed),
    /// A leader's request to begin an election now, in this term (dissertation, section 3.10).
    TimeoutNow(Term),
    /// A client's request to put an operation into the log.
    Propose(Operation),
    /// A client's question about the holder of a lock.
    Query(Query),
    /// The leader's reply to what a client proposed.
    Reply(Reply),
    /// The leader's answer to a `Query`.
    Holder(Holder),
    /// The server that a client should ask instead, if the sender knows of one.
    Redirect(Option<ServerId>),
    /// A question that any server answers at once, from its own table.
    StaleQuery(Query),
    /// The answer to that, which may have been out of date for long.
    StaleHolder(Holder),
    /// A blocking query on a lock.
    Watch(Query),
    /// The response to a `Watch`: the current holder, and later that the lock has become free.
    Watched(Holder),
    /// The error with which a `Watch` fails, because there is no leader or it has gone.
    WatchFailed(Query),
    /// A client's request, which its server passes on to the leader.
    Forward(Box<ClientMessage>, ClientId),
    /// The leader's response, for the client's server to pass on.
    Relay(Box<ClientMessage>, ClientId),
    /// The sender has closed its connection.
    Disconnected,
}

/// A [`RaftMessage`] to or from a client that a server can pass on. It is a separate type so that
/// messages cannot nest without limit.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ClientMessage {
    /// See [`RaftMessage::Propose`].
    Propose(Operation),
    /// See [`RaftMessage::Query`].
    Query(Query),
    /// See [`RaftMessage::Watch`].
    Watch(Query),
    /// See [`RaftMessage::Reply`].
    Reply(Reply),
    /// See [`RaftMessage::Holder`].
    Holder(Holder),
    /// See [`RaftMessage::Watched`].
    Watched(Holder),
    /// See [`RaftMessage::WatchFailed`].
    WatchFailed(Query),
}

impl From<ClientMessage> for RaftMessage {
    fn from(message: ClientMessage) -> Self {
        match message {
            ClientMessage::Propose(operation) => Self::Propose(operation),
            ClientMessage::Query(query) => Self::Query(query),
            ClientMessage::Watch(query) => Self::Watch(query),
            ClientMessage::Reply(reply) => Self::Reply(reply),
            ClientMessage::Holder(holder) => Self::Holder(holder),
            ClientMessage::Watched(holder) => Self::Watched(holder),
            ClientMessage::WatchFailed(query) => Self::WatchFailed(query),
        }
    }
}

/// The arguments of `RequestVote` (section 5.2).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RequestVote {
    /// The candidate's term; in a pre-vote, the term that it would begin.
    pub term: Term,
    /// The index of the candidate's last entry.
    pub last_log_index: Index,
    /// The term of the candidate's last entry.
    pub last_log_term: Term,
    /// The kind of election. A server that has a leader only answers a transfer.
    pub kind: Election,
}

/// The kinds of elections.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Election {
    /// A poll that begins no new term and binds no voter (dissertation, section 9.6).
    PreVote,
    /// A regular election (section 5.2).
    Vote,
    /// An election that the leader has asked for, to hand over (dissertation, section 3.10).
    Transfer,
}

/// The answer to `RequestVote`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Vote {
    /// The term of the request if the vote is granted, the voter's own if it is not.
    pub term: Term,
    /// True if the candidate gets the vote.
    pub granted: bool,
    /// True if this answers a pre-vote.
    pub pre_vote: bool,
}

/// The arguments of `AppendEntries` (section 5.3).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct AppendEntries {
    /// The leader's term.
    pub term: Term,
    /// The index of the entry right before the new ones.
    pub prev_log_index: Index,
    /// The term of that entry.
    pub prev_log_term: Term,
    /// The new entries, if there are any.
    pub entries: Vec<Arc<LogEntry>>,
    /// The leader's commit index.
    pub leader_commit: Index,
    /// The number of the leader's broadcast. An answer to it confirms that the sender still leads.
    pub round: u64,
}

/// The answer to `AppendEntries`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Appended {
    /// The follower's term.
    pub term: Term,
    /// The broadcast that it answers, or 0 if that was in an earlier term.
    pub round: u64,
    /// The last index at which the logs are known to match, or the reason for a refusal.
    pub result: Result<Index, Conflict>,
}

/// A rejection of entries, with a hint where the leader should resume (section 5.3, the
/// optimization).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Conflict {
    /// The `prev_log_index` that did not match.
    pub prev_log_index: Index,
    /// The first index of `term`, or the one after the end of the log if there is no entry.
    pub index: Index,
    /// The term of the entry that is there instead, if there is one.
    pub term: Option<Term>,
}

/// The arguments of `InstallSnapshot` (section 7). Offset and data are in rows of the lock table.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct InstallSnapshot {
    /// The leader's term.
    pub term: Term,
    /// The last entry that the snapshot covers.
    pub last: Position,
    /// The configuration at that entry.
    pub configuration: Configuration,
    /// The number of rows before these.
    pub offset: usize,
    /// The next rows, at most `snapshot_chunk` of them.
    pub rows: Vec<LockRow>,
    /// True if these rows are the last.
    pub done: bool,
    /// The number of the leader's broadcast, as in `AppendEntries`.
    pub round: u64,
}

/// The answer to `InstallSnapshot`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Installed {
    /// The follower's term.
    pub term: Term,
    /// The broadcast that it answers, or 0 if that was in an earlier term.
    pub round: u64,
    /// The last entry that the snapshot covers.
    pub last: Index,
    /// The row that the follower wants next; `None` once it has everything up to `last`.
    pub wants: Option<usize>,
}

/// A client's question about the holder of a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Query {
    /// The number of the question, counted by the client.
    pub number: u64,
    /// The lock in question.
    pub lock: LockId,
}

/// The answer to a [`Query`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Holder {
    /// The number of the question.
    pub number: u64,
    /// The lock in question.
    pub lock: LockId,
    /// The owner with its session, the request that was granted last, and its token; `None` if the
    /// lock is free.
    pub holder: Option<(Owner, SessionId, Sequence, Token)>,
}

impl RaftMessage {
    /// Returns a copy that a server can pass on, if this is a client's request or its response.
    pub(super) fn relayable(&self) -> Option<ClientMessage> {
        Some(match self {
            Self::Propose(operation) => ClientMessage::Propose(operation.clone()),
            Self::Query(query) => ClientMessage::Query(*query),
            Self::Watch(query) => ClientMessage::Watch(*query),
            Self::Reply(reply) => ClientMessage::Reply(*reply),
            Self::Holder(holder) => ClientMessage::Holder(*holder),
            Self::Watched(holder) => ClientMessage::Watched(*holder),
            Self::WatchFailed(query) => ClientMessage::WatchFailed(*query),
            _ => return None,
        })
    }

    /// Returns the sender's term, which a server with an older one adopts (figure 2, rules for all
    /// servers). A request for a vote and a granted pre-vote name a term that need not be any
    /// server's.
    pub(super) fn term(&self) -> Option<Term> {
        match self {
            Self::Vote(vote) if vote.pre_vote && vote.granted => None,
            Self::Vote(vote) => Some(vote.term),
            Self::AppendEntries(append) => Some(append.term),
            Self::Appended(appended) => Some(appended.term),
            Self::InstallSnapshot(install) => Some(install.term),
            Self::Installed(installed) => Some(installed.term),
            Self::TimeoutNow(term) => Some(*term),
            _ => None,
        }
    }
}
