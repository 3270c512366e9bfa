//! The persistent state of a server (figure 2): its term, its vote, its log, and its snapshot.
//!
//! A server holds the same value in memory and applies the same changes to it that it writes, so
//! that memory and disk cannot differ except by a lost write.

use super::lock_table::LockTable;
use super::log::{Configuration, Index, Log, Position, Slot, Term};
use locklab_contract::contract::{AGED, Disk};
use locklab_contract::id::ServerId;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The persistent state of a server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct RaftDisk {
    /// The latest term that the server has seen.
    pub current_term: Term,
    /// The candidate that got its vote in that term, if any.
    pub voted_for: Option<ServerId>,
    /// The log, which may begin after the first entry.
    pub log: Log,
    /// The latest snapshot, its own or one from a leader.
    pub snapshot: Option<Arc<Snapshot>>,
}

/// The state that the log led to, up to an entry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Snapshot {
    /// The last entry that it covers.
    pub last: Position,
    /// The configuration at that entry.
    pub configuration: Configuration,
    /// The lock table, including the sessions.
    pub table: LockTable,
}

/// A write, which changes the persistent state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RaftChange {
    /// A new term, or a vote in the current one.
    Vote {
        /// The term from now on.
        current_term: Term,
        /// The vote in that term; `None` if the server has not voted yet.
        voted_for: Option<ServerId>,
    },
    /// New entries, which replace everything after an index.
    Append {
        /// The index of the last entry that stays.
        after: Index,
        /// The new entries, chained to the one at `after`.
        slots: Vec<Slot>,
    },
    /// A snapshot that the server took itself, after which the log need not go back so far.
    Compact {
        /// The new snapshot.
        snapshot: Arc<Snapshot>,
        /// The last entry to discard.
        discard: Index,
    },
    /// A snapshot from a leader, after which the log begins.
    Install(Arc<Snapshot>),
}

impl RaftDisk {
    /// Returns the disk of a long-running server, whose log is compacted into a snapshot without
    /// locks.
    pub(super) fn aged(configuration: Configuration) -> Self {
        let term = Term(AGED);
        let last = Position { index: Index(AGED), term, digest: AGED };
        let snapshot = Snapshot { last, configuration, table: LockTable::default() };
        let mut disk = Self { current_term: term, ..Self::default() };
        disk.apply(RaftChange::Install(Arc::new(snapshot)));
        disk
    }
}

impl Disk for RaftDisk {
    type Change = RaftChange;

    fn apply(&mut self, change: RaftChange) {
        match change {
            RaftChange::Vote { current_term, voted_for } => {
                self.current_term = current_term;
                self.voted_for = voted_for;
            }
            RaftChange::Append { after, slots } => self.log.replace_after(after, &slots),
            RaftChange::Compact { snapshot, discard } => {
                self.snapshot = Some(snapshot);
                self.log.discard_up_to(discard);
            }
            RaftChange::Install(snapshot) => {
                self.log.begin_after(snapshot.last);
                self.snapshot = Some(snapshot);
            }
        }
    }
}
