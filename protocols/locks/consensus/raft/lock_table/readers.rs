//! Read holds.
//!
//! Curator's read-write lock creates a sequential node for each request, under one path. A reader
//! holds the lock if no writer's node precedes its own, and a writer if no node does
//! (`InterProcessReadWriteLock`). A writer may also acquire the read lock, and keeps it after
//! releasing the write lock. A reader that requests the write lock deadlocks on itself.

use super::{Answer, Applying, Consequence, Hold, LockTable, SessionId};
use locklab_contract::id::{ClientId, LockId, Owner};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

/// The holds of readers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Readers(BTreeMap<(LockId, SessionId), Hold>);

/// Without readers it adds nothing to a hash: tables of plain locks have those that they had before there were
/// any.
impl Hash for Readers {
    fn hash<H: Hasher>(&self, state: &mut H) {
        if !self.0.is_empty() {
            self.0.hash(state);
        }
    }
}

impl Readers {
    /// Returns the number of holds.
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns the holds with their locks, in the order of locks and sessions.
    pub(super) fn iter(
        &self,
    ) -> impl DoubleEndedIterator<Item = (LockId, &Hold)> + ExactSizeIterator {
        self.0.iter().map(|((lock, _), hold)| (*lock, hold))
    }

    /// Returns the holds on a lock, in the order of sessions.
    fn of(&self, lock: LockId) -> impl Iterator<Item = &Hold> {
        let all = (lock, SessionId(0))..=(lock, SessionId(u64::MAX));
        self.0.range(all).map(|(_, hold)| hold)
    }

    /// Returns true if any session holds this lock in read mode.
    pub(super) fn read(&self, lock: LockId) -> bool {
        self.of(lock).next().is_some()
    }

    /// Returns true if a session has this lock to read.
    pub(super) fn has(&self, lock: LockId, session: SessionId) -> bool {
        self.0.contains_key(&(lock, session))
    }

    /// Adds a hold, or adds it to the one that its session has.
    pub(super) fn insert(&mut self, lock: LockId, hold: Hold) {
        let before = self.0.get(&(lock, hold.session)).map_or(0, |before| before.depth);
        let depth = before + hold.depth;
        self.0.insert((lock, hold.session), Hold { depth, ..hold });
    }

    /// Removes the hold of a session on a lock, if it has one.
    pub(super) fn remove(&mut self, lock: LockId, session: SessionId) -> Option<Hold> {
        self.0.remove(&(lock, session))
    }
}

impl LockTable {
    /// Returns true if any lock is held in read mode.
    pub(in crate::raft) fn has_readers(&self) -> bool {
        self.readers.len() > 0
    }

    /// Returns those who have a lock to read, with their holds.
    pub(crate) fn readers(&self, lock: LockId) -> impl Iterator<Item = (Owner, Hold)> {
        let owner = |hold: &Hold| Some((self.sessions.get(&hold.session)?.owner, *hold));
        self.readers.of(lock).filter_map(owner)
    }

    /// Returns this client with its hold, if it has the lock to read; else another reader.
    pub(in crate::raft) fn reader(&self, lock: LockId, client: ClientId) -> Option<(Owner, Hold)> {
        let own = self.readers(lock).find(|(owner, _)| owner.client == client);
        own.or_else(|| self.readers(lock).next())
    }

    /// Takes a release of a session that has a lock to read, or does not have it.
    pub(super) fn stop_reading(
        &mut self,
        entry: &mut Applying,
        id: SessionId,
        lock: LockId,
    ) -> Answer {
        let Some(mut hold) = self.readers.remove(lock, id) else {
            return Answer::NotHeld;
        };
        hold.depth -= 1;
        if hold.depth > 0 {
            self.readers.insert(lock, hold);
        } else if let Some(session) = self.sessions.get_mut(&id) {
            session.holds.remove(&lock);
            entry.emit(Consequence::Released(lock, session.owner));
            self.free(entry, lock);
        }
        Answer::Released
    }
}
