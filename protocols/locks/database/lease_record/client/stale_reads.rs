//! Keeps the reply to an earlier write from being taken for the reply to the current one.
//!
//! HTTP matches each reply with its request. Here a reply repeats the write that it answers, so
//! two writes that can have different results must differ. After a stale read, a client could
//! repeat a write that once succeeded, and a late copy of that reply would grant the lock. Such a
//! write therefore uses a provisional identity, which the client keeps only if the write succeeds
//! because the database has lost data. Only client-go needs this, because Amazon's client has a new
//! identity for each attempt.

use super::RecordClient;
use locklab_contract::prelude::*;

/// What a client needs to recognise and handle stale reads.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct StaleReads {
    /// The newest version of each record in a reply to a write under the current identity.
    newest: BTreeMap<LockId, u64>,
    /// The locks whose pending write has a provisional identity.
    provisional: BTreeSet<LockId>,
}

impl RecordClient {
    /// Switches to an identity under which no write has succeeded.
    pub(super) fn change_identity(&mut self, lock: LockId) {
        *self.acquires.entry(lock).or_default() += 1;
        self.stale_reads.newest.remove(&lock);
        self.stale_reads.provisional.remove(&lock);
    }

    /// Takes a provisional identity for a write over `version`, if that is known to be outdated.
    pub(super) fn distinguish_write(&mut self, lock: LockId, version: u64) {
        if self.stale_reads.newest.get(&lock).is_some_and(|newest| version < *newest) {
            *self.acquires.entry(lock).or_default() += 1;
            self.stale_reads.provisional.insert(lock);
        }
    }

    /// Records the version in the reply to a write, and keeps or drops a provisional identity.
    pub(super) fn write_answered(&mut self, lock: LockId, version: u64, is_mine: bool) {
        let newest = self.stale_reads.newest.entry(lock).or_default();
        *newest = version.max(*newest);
        if self.stale_reads.provisional.remove(&lock) {
            if is_mine {
                *newest = version;
            } else {
                self.acquires.entry(lock).and_modify(|acquire| *acquire -= 1);
            }
        }
    }
}
