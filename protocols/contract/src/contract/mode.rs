//! Lock modes and their compatibility.
//!
//! These are the modes of the VMS distributed lock manager, also used by Linux (`fs/dlm`). Other
//! locks use a subset: a plain lock is always [exclusive](Mode::Exclusive), and a read-write lock
//! adds a [read](Mode::READ) mode. A semaphore has [permits](Sharing::Permits) instead of modes.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::hash::{Hash, Hasher};

/// A lock mode: the access that the owner gets, and the access that other clients may have at the
/// same time.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    /// Null (NL): registers interest in the lock and is compatible with every mode.
    Null,
    /// Concurrent read (CR): read while others read and write.
    ConcurrentRead,
    /// Concurrent write (CW): write while others read and write.
    ConcurrentWrite,
    /// Protected read (PR): read while no client writes. This is the read mode of a read-write
    /// lock.
    ProtectedRead,
    /// Protected write (PW): write while no other client writes.
    ProtectedWrite,
    /// Exclusive (EX): the only mode of a plain lock.
    #[default]
    Exclusive,
}

impl Mode {
    /// All modes, in the order of the VMS compatibility table.
    pub const ALL: [Self; 6] = [
        Self::Null,
        Self::ConcurrentRead,
        Self::ConcurrentWrite,
        Self::ProtectedRead,
        Self::ProtectedWrite,
        Self::Exclusive,
    ];

    /// The read mode of a read-write lock.
    pub const READ: Self = Self::ProtectedRead;

    /// Returns the modes that reading or writing sections request from a lock that has all modes,
    /// with the default first. A concurrent writer needs other protection for its data, so a
    /// section in that mode writes nothing here.
    pub(crate) fn of_sections(reads: bool) -> &'static [Self] {
        match reads {
            true => &[Self::READ, Self::ConcurrentRead, Self::ConcurrentWrite, Self::Null],
            false => &[Self::Exclusive, Self::ProtectedWrite],
        }
    }

    /// Returns true if the two modes are compatible.
    pub fn goes_with(self, other: Self) -> bool {
        let (less, more) = (self.min(other), self.max(other));
        match less {
            Self::Null => true,
            Self::ConcurrentRead => more != Self::Exclusive,
            Self::ConcurrentWrite | Self::ProtectedRead => more == less,
            Self::ProtectedWrite | Self::Exclusive => false,
        }
    }

    /// Returns the name in histories and stories.
    pub fn name(self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::ConcurrentRead => "concurrent-read",
            Self::ConcurrentWrite => "concurrent-write",
            Self::ProtectedRead => "protected-read",
            Self::ProtectedWrite => "protected-write",
            Self::Exclusive => "exclusive",
        }
    }
}

impl fmt::Display for Mode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// How many owners may hold a lock at once.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Sharing {
    /// One owner: a plain lock.
    #[default]
    Alone,
    /// Any number with [compatible modes](Mode::goes_with), as in a read-write lock or a lock
    /// manager.
    Modes,
    /// As many as there are permits: a semaphore.
    Permits(u32),
}

impl Sharing {
    /// Returns true if the lock can be granted in this mode while it is held in the given modes
    /// (one entry per holder, or per permit of a semaphore).
    pub fn admits(self, mode: Mode, others: impl IntoIterator<Item = Mode>) -> bool {
        let mut others = others.into_iter();
        match self {
            Self::Alone => others.next().is_none(),
            Self::Modes => others.all(|other| mode.goes_with(other)),
            Self::Permits(permits) => others.count() < permits as usize,
        }
    }
}

/// A plain lock adds nothing to the hash, so support for sharing does not change its state hashes.
impl Hash for Sharing {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self {
            Self::Alone => {}
            Self::Modes => state.write_u32(0),
            Self::Permits(permits) => state.write_u32(*permits),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The compatibility table of the VMS lock manager.
    const TABLE: [[u8; 6]; 6] = [
        // NL CR CW PR PW EX
        [1, 1, 1, 1, 1, 1],
        [1, 1, 1, 1, 1, 0],
        [1, 1, 1, 0, 0, 0],
        [1, 1, 0, 1, 0, 0],
        [1, 1, 0, 0, 0, 0],
        [1, 0, 0, 0, 0, 0],
    ];

    #[test]
    fn mode_compatibility_matches_the_vms_table() {
        for (mode, row) in Mode::ALL.into_iter().zip(TABLE) {
            for (other, cell) in Mode::ALL.into_iter().zip(row) {
                assert_eq!(mode.goes_with(other), cell == 1, "{mode} and {other}");
            }
        }
    }

    #[test]
    fn sharing_admits_only_compatible_holders() {
        let (read, write) = (Mode::READ, Mode::Exclusive);
        assert!(Sharing::Alone.admits(write, []));
        assert!(!Sharing::Alone.admits(read, [read]), "a plain lock knows no modes");
        assert!(Sharing::Modes.admits(read, [read, read]));
        assert!(!Sharing::Modes.admits(write, [read]) && !Sharing::Modes.admits(read, [write]));
        assert!(Sharing::Permits(2).admits(write, [write]));
        assert!(!Sharing::Permits(2).admits(write, [write, write]));
    }
}
