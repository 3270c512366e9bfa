//! Changes of mode within a critical section. In an upgrade, a reader becomes a writer. In a
//! downgrade, a writer becomes a reader, and no other writer may come in between.

use super::{AppOutput, Application, Choice, Held, Phase};
use crate::contract::{Command, LockSet, Mode, Semantics, Sharing, WorkEvent};
use crate::id::{LockId, Token};

/// How a lock downgrades.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Downgrade {
    /// The grant of read mode replaces write mode, as in a lock manager.
    Convert,
    /// The writer acquires read mode too and then releases write mode, as with Java's
    /// `ReentrantReadWriteLock`.
    Nest,
}

impl Application {
    /// Returns true if this read-only section should upgrade. It must still hold exactly one lock.
    pub(super) fn writes_after_all(&self) -> bool {
        self.upgrades == Choice::Made(true)
            && matches!(self.held[..], [Held { believed: true, .. }])
    }

    /// Requests write mode on the lock that it holds in read mode.
    pub(super) fn upgrade(&mut self, out: &mut AppOutput) {
        let Some(lock) = self.held.first().map(|held| held.lock) else { return };
        self.phase = Phase::Upgrading;
        out.effects.notify(WorkEvent::Chooses { lock, mode: Mode::Exclusive });
        out.effects.notify(WorkEvent::Acquires { lock });
        self.asked += 1;
        out.commands.push(Command::Acquire { locks: lock.into() });
    }

    /// Continues as a writer, and reads again, because another client may have written first.
    pub(super) fn upgraded(&mut self, token: Option<Token>, out: &mut AppOutput) {
        self.reads = Some(false);
        self.held.iter_mut().for_each(|held| held.token = token);
        self.ask_storage(Phase::Reading(0), out);
    }

    /// Enables downgrades if the workload has them and a lock with these semantics supports them.
    #[must_use]
    pub(crate) fn downgrading(self, semantics: Semantics) -> Self {
        let downgrade = match semantics {
            _ if !self.workload.downgrades || semantics.sharing != Sharing::Modes => None,
            Semantics { converts: true, .. } => Some(Downgrade::Convert),
            Semantics { reentrant: true, .. } => Some(Downgrade::Nest),
            _ => None,
        };
        Self { downgrade, ..self }
    }

    /// Returns true if the critical section that has just written continues as a reader.
    pub(super) fn downgrades_now(&self) -> bool {
        self.downgrade.is_some()
            && self.depth == 1
            && matches!(self.held[..], [Held { believed: true, .. }])
    }

    pub(super) fn request_read_mode(&mut self, lock: LockId, out: &mut AppOutput) {
        self.phase = Phase::Downgrading;
        out.effects.notify(WorkEvent::Chooses { lock, mode: Mode::READ });
        out.effects.notify(WorkEvent::Acquires { lock });
        self.asked += 1;
        out.commands.push(Command::Acquire { locks: LockSet::from(lock).in_mode(Mode::READ) });
    }

    /// Continues as a reader, which does not upgrade again.
    pub(super) fn downgraded(&mut self, lock: LockId, token: Option<Token>, out: &mut AppOutput) {
        self.reads = Some(true);
        self.upgrades.set_if_enabled(Choice::Made(false));
        self.held.iter_mut().for_each(|held| held.token = token);
        if self.downgrade == Some(Downgrade::Nest) {
            self.phase = Phase::ReleasingWriteMode;
            self.release_lock(lock, out);
        } else {
            self.ask_storage(Phase::Reading(0), out);
        }
    }
}
