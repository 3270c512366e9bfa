//! The operations of the lock table, and their responses.

use locklab_contract::contract::LockSet;
use locklab_contract::id::{LockId, Owner, Token};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// The id of a session: the index of the entry that opened it. Shown as `#12`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct SessionId(pub u64);

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", self.0)
    }
}

/// The number of a command in its session, counted from 1. Shown as `.3`.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct Sequence(pub u64);

impl fmt::Display for Sequence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, ".{}", self.0)
    }
}

/// An operation of the lock table, as it is stored in the log.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Operation {
    /// A request for a session. A repeated one opens another session, which is never used and runs
    /// out.
    OpenSession {
        /// The owner of the new session.
        owner: Owner,
        /// The number of the client's attempt.
        attempt: u64,
        /// The session that the client has given up before; it ends here, if it has not ended yet.
        instead_of: Option<SessionId>,
    },
    /// The renewal of a session.
    KeepAlive {
        /// The owner of the session.
        owner: Owner,
        /// The session to renew.
        session: SessionId,
        /// The number of the client's attempt.
        number: u64,
    },
    /// A request within a session, which takes effect once.
    Command {
        /// The owner of the session.
        owner: Owner,
        /// The session that the request belongs to.
        session: SessionId,
        /// The number of the command; a repeated one keeps it.
        sequence: Sequence,
        /// The number below which the client has received the answers to all commands.
        answered_below: Sequence,
        /// The request to execute.
        request: RaftRequest,
    },
    /// The end of a session that has expired by the leader's clock. It is void if the session was
    /// renewed since it had this version.
    ExpireSession {
        /// The session to end.
        session: SessionId,
        /// The version of the session when the leader's timer was armed.
        version: u64,
    },
    /// The end of a session that its client has given up, or that an operator ends.
    CloseSession {
        /// The session to end.
        session: SessionId,
    },
    /// The deletion of a lock by an operator, if this session still holds it. The session
    /// continues.
    DeleteLock {
        /// The session that holds the lock.
        session: SessionId,
        /// The lock to delete.
        lock: LockId,
    },
    /// The record of how much of a session's time is used up.
    Checkpoint(LeaseCheckpoint),
    /// The deletion of the counters of all locks without a holder or waiter.
    Reap,
    /// The same as [`OpenSession`](Self::OpenSession), with a TTL that the client chooses.
    OpenSessionFor {
        /// The owner of the new session.
        owner: Owner,
        /// The number of the client's attempt.
        attempt: u64,
        /// The session that the client has abandoned, and that ends here.
        instead_of: Option<SessionId>,
        /// The TTL of the new session.
        lease: Duration,
    },
}

/// The part of a session's time that is used up since its last renewal.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct LeaseCheckpoint {
    /// The session.
    pub session: SessionId,
    /// Its version: a renewal makes the checkpoint void.
    pub version: u64,
    /// The time that is used up, in intervals between checkpoints.
    pub count: u32,
}

/// A request of a client in its session.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RaftRequest {
    /// An acquire of all of these locks, or none.
    Acquire {
        /// The locks to acquire.
        locks: LockSet,
        /// True if the request waits until it can have the locks.
        wait: bool,
    },
    /// A release of a lock.
    Release {
        /// The lock to release.
        lock: LockId,
    },
    /// A cancellation of an acquire that waits.
    Cancel {
        /// The number of the acquire.
        acquire: Sequence,
    },
}

/// The answer to a command.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Answer {
    /// The session has all the locks that it asked for.
    Granted {
        /// The index of the entry that granted them.
        token: Token,
    },
    /// The request waits; the grant will come by itself.
    Queued,
    /// The locks cannot be had at once, and the request does not wait.
    Refused,
    /// The lock was released once; it is free after as many releases as grants.
    Released,
    /// The session does not hold the lock that it wants to release.
    NotHeld,
    /// The request waits no longer, and will never be granted.
    Cancelled,
}

/// A reply of the lock table to a client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Reply {
    /// The session is open.
    Opened {
        /// The owner of the session. A restarted client numbers its attempts from 1 again, and must
        /// not adopt the session of its previous incarnation.
        owner: Owner,
        /// The attempt that opened it.
        attempt: u64,
        /// The new session.
        session: SessionId,
    },
    /// The session is renewed.
    Alive {
        /// The renewed session.
        session: SessionId,
        /// The attempt that renewed it.
        number: u64,
    },
    /// A command of the session has this answer.
    Answer {
        /// The session of the command.
        session: SessionId,
        /// The number of the command.
        sequence: Sequence,
        /// The answer, which is the same for every copy of the command.
        answer: Answer,
    },
    /// The session has ended.
    Gone {
        /// The session that the client named.
        session: SessionId,
    },
}
