//! The sequential locks against which a history can be checked, and their states.
//!
//! The names and the accepted histories match the models in Jepsen's Hazelcast tests and in
//! Knossos, except for the read-write locks, which those do not have.

use super::explain::Cause;
use super::mutex::{Mutex, MutexSemantics};
use locklab_contract::contract::{Mode, Sharing};
use locklab_contract::id::{Owner, Token};
use std::str::FromStr;

/// The sequential lock against which a history is checked.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LockSemantics {
    /// A mutex that only its owner releases.
    Mutex(MutexSemantics),
    /// A mutex that any process can release.
    Unowned,
    /// A mutex that its owner may acquire again, up to a number of times, like Hazelcast's
    /// `FencedLock`.
    Reentrant {
        /// The maximum reentrancy depth.
        times: u32,
        /// Whether grants carry tokens. A nested grant repeats the holder's token, and any other
        /// grant has a larger one.
        fenced: bool,
    },
    /// A semaphore: each acquire takes a permit, and only a process that has one can release it.
    Semaphore {
        /// The number of its permits.
        permits: u32,
    },
}

/// The error for an unknown kind of lock.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "unknown kind of lock `{0}`; expected mutex, owner-aware-mutex, fenced-mutex, \
     reentrant-mutex[:DEPTH], reentrant-fenced-mutex[:DEPTH], semaphore:PERMITS, \
     read-write-lock, reentrant-read-write-lock or upgradable-read-write-lock"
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

    /// Returns the rule that a grant to `process` breaks if only its own hold is in the way.
    pub(super) fn own_hold(&self, semantics: LockSemantics, process: Owner) -> Cause {
        match semantics {
            LockSemantics::Reentrant { times, .. } if self.mutex.depth(process) >= times => {
                Cause::HeldTooOften(times)
            }
            _ => Cause::own_hold(semantics.mutex()),
        }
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
            assert!(error.starts_with(&format!("unknown kind of lock `{wrong}`")), "{error}");
        }
    }
}
