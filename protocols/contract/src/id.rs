//! Identifiers of nodes, locks and tokens.
//!
//! Each is a newtype over a number that starts at 1, so displayed names (`c1`, `s2`, `L1`) match
//! stored values. None depends on wall-clock time, randomness or addresses.

use serde::{Deserialize, Serialize};
use std::fmt;

macro_rules! numbered {
    ($(#[$doc:meta])* $name:ident, $letter:literal) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(pub u32);

        impl $name {
            /// Returns the id at this position (positions start at 0, ids at 1).
            #[inline]
            pub fn at(index: usize) -> Self {
                Self(u32::try_from(index + 1).expect("fewer than 2^32 of them"))
            }

            /// Returns the position of this id, starting at 0. The number 0 is not a valid id, but
            /// can occur in untrusted input; it maps to a position that no node has.
            pub fn index(self) -> usize {
                self.0.wrapping_sub(1) as usize
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, concat!($letter, "{}"), self.0)
            }
        }
    };
}

numbered!(
    /// A client: the process in which an application uses locks. Shown as `c1`, `c2`, ...
    ClientId,
    "c"
);
numbered!(
    /// A server of the lock protocol. Shown as `s1`, `s2`, ...
    ServerId,
    "s"
);
numbered!(
    /// A lock, and the resource at the storage that it guards. Shown as `L1`, `L2`, ...
    LockId,
    "L"
);

/// Any node of the system.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeId {
    /// A server of the lock protocol.
    Server(ServerId),
    /// A client with its application.
    Client(ClientId),
    /// The storage that keeps the guarded resources.
    Storage,
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Server(id) => id.fmt(f),
            Self::Client(id) => id.fmt(f),
            Self::Storage => f.write_str("storage"),
        }
    }
}

/// Identifies one start of a node. The host never gives a node the same number twice.
///
/// It models a value that a real process generates at startup, such as a boot id or a random owner
/// value. Nothing else distinguishes a restarted client from its predecessor.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Incarnation(pub u32);

/// One incarnation of a client, which servers record as the owner of a lock.
///
/// A restarted client is a different owner, like a process with a new random owner value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Owner {
    /// The client.
    pub client: ClientId,
    /// The incarnation, which ends when the client's process does.
    pub incarnation: Incarnation,
}

impl fmt::Display for Owner {
    /// Writes `c1` for the first incarnation, `c1'2` for the second, and so on.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.incarnation.0 {
            0 | 1 => self.client.fmt(f),
            life => write!(f, "{}'{life}", self.client),
        }
    }
}

/// A fencing token: a number that grows with every grant of a lock (Kleppmann 2016; Chubby's
/// sequencer, Burrows 2006, section 2.4).
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Token(pub u64);

impl Token {
    /// Returns the next larger token.
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The version of a resource: the number of writes applied to it, initially 0.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Version(pub u64);

impl Owner {
    /// Returns the first incarnation of a client.
    pub fn first(client: ClientId) -> Self {
        Self { client, incarnation: Incarnation(1) }
    }
}

impl From<ServerId> for NodeId {
    fn from(id: ServerId) -> Self {
        Self::Server(id)
    }
}

impl From<ClientId> for NodeId {
    fn from(id: ClientId) -> Self {
        Self::Client(id)
    }
}
