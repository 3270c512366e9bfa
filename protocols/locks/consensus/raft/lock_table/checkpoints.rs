//! Session checkpoints in the lock table.

use super::{LeaseCheckpoint, LockTable, SessionId};

impl LockTable {
    /// Returns how much of a session's time is known to be used up; `None` if the session has ended.
    pub fn checkpoint(&self, session: SessionId) -> Option<LeaseCheckpoint> {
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
}
