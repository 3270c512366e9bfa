//! The lock table as a list of rows, so that a snapshot can be sent in parts.

use super::{Hold, LeaseCheckpoint, Lock, LockTable, SessionId, SharedSession};
use locklab_contract::id::{LockId, Token};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A row of the table, as snapshots carry it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum LockRow {
    /// A session.
    Session(SessionId, SharedSession),
    /// A lock.
    Lock(LockId, Lock),
    /// The hold of a session in read mode.
    Reader(LockId, Hold),
    /// The last token of a lock that has its own counter.
    Counter(LockId, Token),
    /// The last checkpoint of a session.
    Checkpoint(LeaseCheckpoint),
    /// The TTL that a client chose for its session.
    Lease(SessionId, Duration),
}

impl LockTable {
    /// Returns the number of [rows](LockRow).
    pub(crate) fn len(&self) -> usize {
        let Self { sessions, locks, readers, counters, checkpoints, leases } = self;
        let others = counters.len() + checkpoints.len() + leases.len();
        sessions.len() + locks.len() + readers.len() + others
    }

    /// Returns true if there is neither a session nor a lock.
    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns all rows.
    pub(in crate::raft) fn rows(&self) -> Vec<LockRow> {
        let Self { sessions, locks, readers, counters, checkpoints, leases } = self;
        let mut rows = Vec::with_capacity(self.len());
        rows.extend(sessions.iter().map(|(id, session)| LockRow::Session(*id, session.clone())));
        rows.extend(locks.iter().map(|(id, lock)| LockRow::Lock(*id, lock.clone())));
        rows.extend(readers.iter().map(|(lock, hold)| LockRow::Reader(lock, *hold)));
        rows.extend(counters.iter().map(|(lock, last)| LockRow::Counter(*lock, *last)));
        rows.extend(checkpoints.values().copied().map(LockRow::Checkpoint));
        rows.extend(leases.iter().map(|(id, ttl)| LockRow::Lease(*id, *ttl)));
        rows
    }

    /// Builds the table that has these rows.
    pub(in crate::raft) fn of_rows(rows: Vec<LockRow>) -> Self {
        let mut table = Self::default();
        for row in rows {
            match row {
                LockRow::Session(id, session) => {
                    table.sessions.insert(id, session);
                }
                LockRow::Lock(id, lock) => {
                    table.locks.insert(id, lock);
                }
                LockRow::Reader(id, hold) => table.readers.insert(id, hold),
                LockRow::Counter(id, last) => _ = table.counters.insert(id, last),
                LockRow::Checkpoint(one) => _ = table.checkpoints.insert(one.session, one),
                LockRow::Lease(id, lease) => _ = table.leases.insert(id, lease),
            }
        }
        table
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::lock_table::Sequence;
    use locklab_contract::id::{ClientId, Owner};

    #[test]
    fn its_rows_rebuild_the_table() {
        let mut table = LockTable::default();
        assert!(table.is_empty());
        for number in 1..=3 {
            let session = SharedSession::of(Owner::first(ClientId(number)));
            table.sessions.insert(SessionId(u64::from(number)), session);
        }
        for number in 1..=4 {
            table.locks.insert(LockId(number), Lock::default());
        }
        for number in 1..=2 {
            let (session, sequence, token) = (SessionId(number), Sequence(1), Token(number));
            table.readers.insert(LockId(5), Hold { session, sequence, token, depth: 1 });
        }
        table.counters.insert(LockId(1), Token(7));
        table.keep_checkpoint(LeaseCheckpoint { session: SessionId(1), version: 0, count: 1 });
        table.leases.insert(SessionId(2), Duration::from_secs(6));
        let all = table.rows();
        assert_eq!(all.len(), table.len());
        assert!(!table.is_empty());
        assert_eq!(LockTable::of_rows(all), table);
    }
}
