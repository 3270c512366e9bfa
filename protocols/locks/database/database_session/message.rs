//! The messages between clients and databases, and between the two databases of a pair.

use super::disk::TokenTable;
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// A request of a client for a connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ConnectionRequest {
    /// The client.
    pub owner: Owner,
    /// Its number among those of this client; a copy has the same.
    pub number: u64,
}

impl ConnectionRequest {
    /// Returns the number by which the simulator tells this client's connections apart.
    pub(super) fn socket(self) -> u64 {
        u64::from(self.owner.incarnation.0) << 32 | self.number
    }
}

/// A connection that the server has accepted.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ConnectionId {
    /// The life of the server's process.
    pub life: Incarnation,
    /// Its number in that life.
    pub number: u64,
    /// The simulator's number for it.
    pub socket: u64,
}

/// A statement of a client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Statement {
    /// Takes a lock, and waits for it.
    Lock(LockId),
    /// Gives a lock back.
    Unlock(LockId),
    /// Ends the transaction, and with it its locks, of which this is the last that the application gave back.
    Commit(LockId),
    /// Takes a lock in shared mode, and waits for it.
    Share(LockId),
}

/// The result of a statement.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum StatementResult {
    /// The session has the lock; with a token, if there is a counter.
    Locked(Option<Token>),
    /// It has waited for too long.
    TimedOut,
    /// It would wait for ever.
    Deadlocked,
    /// The lock is given back; false if the session did not have it.
    Unlocked(bool),
    /// The transaction is over.
    Committed,
}

/// The messages between clients and servers, and between two servers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum DatabaseMessage {
    /// A client asks for a connection.
    Connect(ConnectionRequest),
    /// The server has accepted it.
    Accepted(ConnectionRequest, ConnectionId),
    /// A statement. A connection has one at a time.
    Execute(ConnectionId, Statement),
    /// The result of the statement.
    Result(ConnectionId, StatementResult),
    /// The connection is closed, or was never open.
    Closed(ConnectionId),
    /// This server only follows: it gives no connection.
    ReadOnly(ConnectionRequest),
    /// A message between the servers of a pair.
    Pair(Timeline, PairMessage),
    /// An operator ends the session of this connection: `pg_terminate_backend`, `KILL`.
    Terminate(ConnectionId),
}

impl DatabaseMessage {
    /// Returns the simulator's number for the connection that carries it.
    pub(super) fn socket(&self) -> u64 {
        match self {
            Self::Connect(request) | Self::Accepted(request, _) | Self::ReadOnly(request) => {
                request.socket()
            }
            Self::Execute(id, _) | Self::Result(id, _) | Self::Closed(id) | Self::Terminate(id) => {
                id.socket
            }
            Self::Pair(..) => 0,
        }
    }
}

/// The stream of changes of one primary in one of its lives.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct Timeline {
    /// Its number, which grows with each promotion.
    pub number: u64,
    /// The life of the primary.
    pub life: Incarnation,
}

/// A message from one server of a pair to the other.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum PairMessage {
    /// The primary has written this change, or none since the one with this number.
    Change(u64, Option<(LockId, Token)>),
    /// The standby has all changes up to this one on its disk.
    Received(u64),
    /// The standby needs a copy of everything.
    Behind,
    /// Everything, up to the change with this number.
    Copy(u64, TokenTable),
}
