//! The kinds of locks that a history can be held against, and their states.
//!
//! The names are those of the models that Jepsen's tests of Hazelcast and its checker Knossos have
//! for them, and the kinds accept what these models accept. They have no read-write lock.

use super::mutex::{Mutex, MutexSemantics};
use crate::contract::{Mode, Sharing};
use crate::id::{Owner, Token};
use std::str::FromStr;

/// The kind of lock that a history must fit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LockSemantics {
    /// A mutex that only its owner releases.
    Mutex(MutexSemantics),
    /// A mutex that anybody releases, whoever acquired it.
    Unowned,
    /// A mutex that its owner may acquire again, up to a number of times, like Hazelcast's
    /// `FencedLock`.
    Reentrant {
        /// The largest number of times that its owner holds it at once.
        times: u32,
        /// Grants carry tokens: a nested one that of its hold, all others a larger one.
        fenced: bool,
    },
    /// A semaphore: each acquire takes one of its permits, and only who has one gives it back.
    Semaphore {
        /// The number of its permits.
        permits: u32,
    },
}

/// The error for a name that no kind of lock has.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "{0} is no kind of lock; there are mutex, owner-aware-mutex, fenced-mutex, reentrant-mutex and \
     reentrant-fenced-mutex (both with :N if it can be held at most N times), semaphore:N with its \
     number of permits, and read-write-lock, reentrant-read-write-lock and upgradable-read-write-lock"
)]
pub struct UnknownSemantics(pub String);

impl From<MutexSemantics> for LockSemantics {
    fn from(semantics: MutexSemantics) -> Self {
        Self::Mutex(semantics)
    }
}

impl FromStr for LockSemantics {
    type Err = UnknownSemantics;

    fn from_str(text: &str) -> Result<Self, UnknownSemantics> {
        let unknown = || UnknownSemantics(text.to_owned());
        let (name, number) = match text.split_once(':') {
            Some((name, number)) => (name, Some(number.parse::<u32>().map_err(|_| unknown())?)),
            None => (text, None),
        };
        let times = number.unwrap_or(u32::MAX);
        match (name, number) {
            (_, Some(0)) => Err(unknown()),
            ("mutex", None) => Ok(Self::Unowned),
            ("owner-aware-mutex", None) => Ok(Self::Mutex(MutexSemantics::PLAIN)),
            ("fenced-mutex", None) => Ok(Self::Mutex(MutexSemantics::FENCED)),
            ("read-write-lock", None) => Ok(Self::Mutex(MutexSemantics::READ_WRITE)),
            ("reentrant-read-write-lock", None) => {
                Ok(Self::Mutex(MutexSemantics { reentrant: true, ..MutexSemantics::READ_WRITE }))
            }
            ("upgradable-read-write-lock", None) => {
                Ok(Self::Mutex(MutexSemantics { converts: true, ..MutexSemantics::READ_WRITE }))
            }
            ("reentrant-mutex", _) => Ok(Self::Reentrant { times, fenced: false }),
            ("reentrant-fenced-mutex", _) => Ok(Self::Reentrant { times, fenced: true }),
            ("semaphore", Some(permits)) => Ok(Self::Semaphore { permits }),
            _ => Err(unknown()),
        }
    }
}

impl LockSemantics {
    /// Returns the semantics of the mutex that is nearest to it.
    pub(super) fn mutex(self) -> MutexSemantics {
        match self {
            Self::Mutex(semantics) => semantics,
            Self::Reentrant { fenced, .. } => {
                MutexSemantics { fenced, ..MutexSemantics::REENTRANT }
            }
            Self::Unowned => MutexSemantics::PLAIN,
            Self::Semaphore { permits } => {
                MutexSemantics { sharing: Sharing::Permits(permits), ..MutexSemantics::REENTRANT }
            }
        }
    }

    /// Returns true if a refusal says that the lock was held.
    pub(super) fn is_strict(self) -> bool {
        self.mutex().busy_means_held
    }
}

/// The state of a lock of any kind.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct LockState {
    mutex: Mutex,
}

impl LockState {
    /// Returns true if this process holds the lock, or a permit.
    pub(super) fn is_held_by(&self, process: Owner) -> bool {
        self.mutex.is_held_by(process)
    }

    /// Returns an owner whose hold keeps this process from a grant in this mode.
    pub(super) fn in_the_way(&self, process: Owner, mode: Mode) -> Option<Owner> {
        self.mutex.in_the_way(process, mode)
    }

    /// Returns the largest token that was seen.
    pub(super) fn newest(&self) -> Option<Token> {
        self.mutex.newest()
    }

    /// Returns the state after a grant to `process` in this mode, or `None` if the lock must refuse it.
    pub(super) fn granted(
        &self,
        semantics: LockSemantics,
        process: Owner,
        mode: Mode,
        token: Option<Token>,
    ) -> Option<Self> {
        if let LockSemantics::Reentrant { times, .. } = semantics
            && (self.mutex.depth(process) >= times || self.mutex.has_another_token(process, token))
        {
            return None;
        }
        let mutex = self.mutex.granted(semantics.mutex(), process, mode, token)?;
        Some(Self { mutex })
    }

    /// Returns the state after a release by `process`, or `None` if it has nothing to release.
    pub(super) fn released(&self, process: Owner) -> Option<Self> {
        Some(Self { mutex: self.mutex.released(process)? })
    }

    /// Returns the state after the lease of `process` ended, and all that it held with it.
    pub(super) fn lease_ended(&self, process: Owner) -> Self {
        Self { mutex: self.mutex.lease_ended(process) }
    }

    /// Returns true if a failed acquire of `process` in this mode fits this state.
    pub(super) fn may_refuse(&self, semantics: LockSemantics, process: Owner, mode: Mode) -> bool {
        self.mutex.may_refuse(semantics.mutex(), process, mode)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_have_the_names_that_jepsen_gives_them() {
        let named = |name: &str| name.parse::<LockSemantics>();
        assert_eq!(named("mutex"), Ok(LockSemantics::Unowned));
        assert_eq!(named("owner-aware-mutex"), Ok(MutexSemantics::PLAIN.into()));
        assert_eq!(named("fenced-mutex"), Ok(MutexSemantics::FENCED.into()));
        let twice = LockSemantics::Reentrant { times: 2, fenced: true };
        assert_eq!(named("reentrant-fenced-mutex:2"), Ok(twice));
        let often = LockSemantics::Reentrant { times: u32::MAX, fenced: false };
        assert_eq!(named("reentrant-mutex"), Ok(often));
        assert_eq!(named("read-write-lock"), Ok(MutexSemantics::READ_WRITE.into()));
        let twice = MutexSemantics { reentrant: true, ..MutexSemantics::READ_WRITE };
        assert_eq!(named("reentrant-read-write-lock"), Ok(twice.into()));
        let upgraded = MutexSemantics { converts: true, ..MutexSemantics::READ_WRITE };
        assert_eq!(named("upgradable-read-write-lock"), Ok(upgraded.into()));
        assert_eq!(named("semaphore:3"), Ok(LockSemantics::Semaphore { permits: 3 }));
        for wrong in ["semaphore", "semaphore:0", "mutex:2", "reentrant-mutex:x", "lock", ""] {
            let error = named(wrong).unwrap_err().to_string();
            assert!(error.starts_with(&format!("{wrong} is no kind of lock")), "{error}");
        }
    }
}
