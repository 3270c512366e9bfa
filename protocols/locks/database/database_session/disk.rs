//! A server's disk: the token counters, and its role as primary or standby.

use locklab_contract::contract::{AGED, AGED_LOCKS};
use locklab_contract::prelude::*;
use serde::{Deserialize, Serialize};

/// The counters of the locks: a table.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct TokenTable(pub(super) BTreeMap<LockId, Token>);

impl TokenTable {
    /// Returns the counters of locks that were in use for years.
    pub(super) fn aged() -> Self {
        Self((0..AGED_LOCKS).map(|index| (LockId::at(index), Token(AGED))).collect())
    }

    pub(super) fn apply(&mut self, (lock, token): (LockId, Token)) {
        self.0.insert(lock, token);
    }

    /// Returns the higher of a token and the counter of its lock.
    pub(super) fn at_least(&self, lock: LockId, token: Token) -> Token {
        self.0.get(&lock).map_or(token, |counter| token.max(*counter))
    }

    /// Raises each counter to its value in another table.
    pub(super) fn raise_to(&mut self, other: &Self) {
        for (lock, token) in &other.0 {
            self.apply((*lock, self.at_least(*lock, *token)));
        }
    }
}

/// The part that a server plays.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub enum DatabaseRole {
    /// It gives locks.
    #[default]
    Primary,
    /// It follows, and may take over.
    Standby,
    /// It was the primary, and needs a copy of what the new one has before it may take over again.
    Outdated,
}

/// All that is on disk.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct DatabaseDisk {
    pub(super) tokens: TokenTable,
    /// Its timeline and its role in a pair; `None` until they change for the first time.
    pub(super) role: Option<(u64, DatabaseRole)>,
}

/// A write of a database.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum TableChange {
    /// A counter has this value now.
    Token(LockId, Token),
    /// All counters are those of another server.
    Copy(TokenTable),
    /// The server has another role, in the timeline with this number.
    Role(u64, DatabaseRole),
}

impl Disk for DatabaseDisk {
    type Change = TableChange;

    fn apply(&mut self, change: TableChange) {
        match change {
            TableChange::Token(lock, token) => self.tokens.apply((lock, token)),
            TableChange::Copy(tokens) => self.tokens = tokens,
            TableChange::Role(timeline, role) => self.role = Some((timeline, role)),
        }
    }
}
