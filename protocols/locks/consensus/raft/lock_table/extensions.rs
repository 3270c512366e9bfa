//! The parts of the lock table that only products use: session TTLs that clients choose, lease
//! checkpoints, per-lock token counters, and grants that do not renew their session.

use super::{Consequence, LeaseCheckpoint, LockTable, Operation, SessionId};
use locklab_contract::id::LockId;
use std::time::Duration;

impl LockTable {
    /// Returns the TTL of a session, if its client chose one.
    pub(in crate::raft) fn lease(&self, session: SessionId) -> Option<Duration> {
        self.leases.get(&session).copied()
    }

    /// Returns how much of a session's time is known to have elapsed; `None` if the session has ended.
    pub(crate) fn checkpoint(&self, session: SessionId) -> Option<LeaseCheckpoint> {
        let version = self.sessions.get(&session)?.version;
        let last = self.checkpoints.get(&session).filter(|last| last.version == version);
        Some(LeaseCheckpoint { session, version, count: last.map_or(0, |last| last.count) })
    }

    /// Keeps a checkpoint, unless a renewal or a later checkpoint came first.
    pub(super) fn keep_checkpoint(&mut self, new: LeaseCheckpoint) {
        let known = self.checkpoint(new.session);
        if known.is_some_and(|known| known.version == new.version && known.count < new.count) {
            self.checkpoints.insert(new.session, new);
        }
    }

    /// Gives a lock a counter, unless it has one.
    pub(crate) fn create_counter(&mut self, lock: LockId) {
        self.counters.entry(lock).or_default();
    }

    /// Deletes the counter of a lock, unless the lock is held or has waiters.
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

    /// Undoes the renewals that came with an operation's grants.
    pub(in crate::raft) fn keep_deadlines(
        &mut self,
        applied: &Operation,
        consequences: &mut Vec<Consequence>,
    ) {
        if matches!(applied, Operation::KeepAlive { .. }) {
            return;
        }
        consequences.retain(|consequence| match consequence {
            // Version 0 belongs to a new session.
            Consequence::Prolonged(id, 1..) => {
                self.sessions.entry(*id).and_modify(|session| session.version -= 1);
                false
            }
            Consequence::Renewed(..) => false,
            _ => true,
        });
    }
}
