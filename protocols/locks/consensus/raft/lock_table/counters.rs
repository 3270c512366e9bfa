//! Per-lock counters in the lock table. A lock that has a counter uses it for its tokens.

use super::LockTable;
use locklab_contract::id::LockId;

impl LockTable {
    /// Gives a lock a counter, unless it has one.
    pub(crate) fn create_counter(&mut self, lock: LockId) {
        self.counters.entry(lock).or_default();
    }

    /// Deletes the counter of a lock, unless somebody has the lock or waits for it.
    pub(crate) fn delete_counter(&mut self, lock: LockId) {
        if !self.locks.contains_key(&lock) && !self.readers.read(lock) {
            self.counters.remove(&lock);
        }
    }

    /// Deletes all counters that can be deleted.
    pub(super) fn reap(&mut self) {
        let counted: Vec<LockId> = self.counters.keys().copied().collect();
        counted.into_iter().for_each(|lock| self.delete_counter(lock));
    }
}
