//! The messages between clients and Redis-like servers.

use locklab_contract::id::{LockId, Owner, Token};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::time::Duration;

/// The value of a key: unique to each request that may take a lock, like the random string of
/// `SET key value NX PX`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RedisValue {
    /// The client incarnation that sent the request.
    pub owner: Owner,
    /// The number of the request, counted from 1 by its owner. A repeated request keeps it.
    pub serial: u32,
}

/// A command to a server, which executes it in one atomic step.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RedisRequest {
    /// The lock, whose name is the key.
    pub lock: LockId,
    /// The value to set or to compare with; other commands carry it only to name the sender.
    pub value: RedisValue,
    /// The command, with its arguments.
    pub command: RedisCommand,
}

/// The commands of a server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RedisCommand {
    /// `SETNX key value`: sets a missing key, without expiry.
    Setnx,
    /// `EXPIRE key lease`, whatever the value of the key.
    Expire {
        /// The time until the key expires.
        lease: Duration,
    },
    /// `DEL key`, whatever the value of the key.
    Del,
    /// `SET key value NX PX lease`; a key that already has this very value counts as set by an
    /// earlier copy of the same request, and stays as it is.
    SetNxPx {
        /// The time until the key expires.
        lease: Duration,
        /// Set if the same step also counts up a fencing token (a script with `INCR`).
        fenced: bool,
    },
    /// The script that deletes the key if it has this value.
    DelIfMine,
    /// The script that sets the expiry if the key has this value.
    PexpireIfMine {
        /// The time until the key expires.
        lease: Duration,
        /// The number of this renewal, which the answer repeats.
        renewal: u32,
    },
}

/// A server's answer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RedisReply {
    /// The lock of the request.
    pub lock: LockId,
    /// The value of the request.
    pub value: RedisValue,
    /// The result of the command.
    pub answer: RedisAnswer,
}

/// The result of a command.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RedisAnswer {
    /// The key is set, with the token that was counted for it.
    Taken {
        /// The token of the grant, if the request was fenced.
        token: Option<Token>,
    },
    /// The key exists already.
    Held,
    /// The answer to `EXPIRE`: true if there was a key.
    Expiring(bool),
    /// The answer to a deletion: true if a key was deleted.
    Deleted(bool),
    /// The answer to a renewal.
    Prolonged {
        /// The number of the renewal.
        renewal: u32,
        /// True if the key had the value, and so was prolonged.
        mine: bool,
    },
    /// `READONLY`: this server is a replica, and did nothing.
    ReadOnly,
    /// `NOREPLICAS`: the key is set, but no replica has it yet.
    NoReplicas,
    /// The connection was reset after the server had executed the request.
    Reset,
    /// The connection was refused, because the server's process is down.
    Refused,
}

/// A request or its answer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RedisMessage {
    /// A request of a client.
    Request(RedisRequest),
    /// The answer of a server.
    Reply(RedisReply),
}

impl RedisRequest {
    /// Returns true if it restarts a lease.
    pub(crate) fn is_renewal(&self) -> bool {
        matches!(self.command, RedisCommand::PexpireIfMine { .. })
    }

    /// Returns true if a server with a [`reply_timeout`](super::RedisSettings::reply_timeout)
    /// ignores further copies of this request once it has given this response. The exceptions are an
    /// operator's deletion, and a conditional one that found nothing: it may have overtaken the acquire.
    pub fn is_deduplicated(&self, response: RedisAnswer) -> bool {
        let may_be_early =
            self.command == RedisCommand::DelIfMine && response != RedisAnswer::Deleted(true);
        !may_be_early && !self.is_eviction()
    }
}

impl From<RedisRequest> for RedisMessage {
    fn from(request: RedisRequest) -> Self {
        Self::Request(request)
    }
}

impl From<RedisReply> for RedisMessage {
    fn from(reply: RedisReply) -> Self {
        Self::Reply(reply)
    }
}

impl RedisRequest {
    /// Returns a reply to this request.
    pub(crate) fn reply(&self, answer: RedisAnswer) -> RedisReply {
        RedisReply { lock: self.lock, value: self.value, answer }
    }
}

/// Shown as the string that a client would send: `c1#3`, the third request of client 1.
impl fmt::Display for RedisValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}#{}", self.owner, self.serial)
    }
}

/// Shown in the words of Redis, scripts by what they do.
impl fmt::Display for RedisRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { lock, value, .. } = self;
        match self.command {
            RedisCommand::Setnx => write!(f, "SETNX {lock} {value}"),
            RedisCommand::Expire { lease } => write!(f, "EXPIRE {lock} {lease:?} for {value}"),
            RedisCommand::Del => write!(f, "DEL {lock} for {value}"),
            RedisCommand::SetNxPx { lease, fenced } => {
                let count = if fenced { " and INCR" } else { "" };
                write!(f, "SET {lock} {value} NX PX {lease:?}{count}")
            }
            RedisCommand::DelIfMine => write!(f, "DEL {lock} if it is {value}"),
            RedisCommand::PexpireIfMine { lease, renewal } => {
                write!(f, "PEXPIRE {lock} {lease:?} if it is {value}, renewal {renewal}")
            }
        }
    }
}

impl fmt::Display for RedisReply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { lock, value, .. } = self;
        match self.answer {
            RedisAnswer::Taken { token: None } => write!(f, "{lock} is {value}"),
            RedisAnswer::Taken { token: Some(token) } => {
                write!(f, "{lock} is {value}, token {token}")
            }
            RedisAnswer::Held => write!(f, "{lock} is not {value}: taken"),
            RedisAnswer::Expiring(true) => write!(f, "{lock} expires, for {value}"),
            RedisAnswer::Expiring(false) => write!(f, "no {lock} to expire, for {value}"),
            RedisAnswer::Deleted(true) => write!(f, "{lock} deleted, for {value}"),
            RedisAnswer::Deleted(false) => write!(f, "no such {lock} to delete, for {value}"),
            RedisAnswer::Prolonged { renewal, mine } => {
                let done = if mine { "done" } else { "not yours" };
                write!(f, "renewal {renewal} of {lock} for {value}: {done}")
            }
            RedisAnswer::ReadOnly => write!(f, "READONLY, for {value}"),
            RedisAnswer::NoReplicas => write!(f, "NOREPLICAS, for {value}"),
            RedisAnswer::Reset => write!(f, "connection reset, for {value}"),
            RedisAnswer::Refused => write!(f, "connection refused, for {value}"),
        }
    }
}

impl fmt::Display for RedisMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Request(request) => request.fmt(f),
            Self::Reply(reply) => reply.fmt(f),
        }
    }
}
