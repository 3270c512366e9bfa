//! Coverage goals: events that must occur in some run for a passing result to be meaningful.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A coverage goal: a situation that a run should reach.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Goal {
    /// A client is granted a lock.
    Granted,
    /// Two clients want the same lock at once.
    Contention,
    /// The servers expire a lease.
    LeaseExpired,
    /// The servers expire a lease whose holder is running and still relies on it.
    LeaseExpiredUnderHolder,
    /// A client is notified that it lost its lock.
    LossTold,
    /// A client is denied a lock.
    Refused,
    /// The outcome of a client's acquire or release is unknown.
    UnknownOutcome,
    /// The storage rejects a read or write with a stale token.
    StaleRejected,
    /// The storage rejects a write with a stale token.
    StaleWriteRejected,
    /// A client crashes while holding a lock.
    HolderCrashed,
    /// A client is paused while it holds a lock.
    HolderPaused,
    /// A client requests a lock while holding another.
    HoldsAndWaits,
}

impl Goal {
    /// All goals, in the order of their declaration.
    pub const ALL: [Self; 12] = [
        Self::Granted,
        Self::Contention,
        Self::LeaseExpired,
        Self::LeaseExpiredUnderHolder,
        Self::LossTold,
        Self::Refused,
        Self::UnknownOutcome,
        Self::StaleRejected,
        Self::StaleWriteRejected,
        Self::HolderCrashed,
        Self::HolderPaused,
        Self::HoldsAndWaits,
    ];

    /// Returns the goal's name in reports and scenario files.
    pub fn name(self) -> &'static str {
        match self {
            Self::Granted => "granted",
            Self::Contention => "contention",
            Self::LeaseExpired => "lease-expired",
            Self::LeaseExpiredUnderHolder => "lease-expired-under-holder",
            Self::LossTold => "loss-told",
            Self::Refused => "refused",
            Self::UnknownOutcome => "unknown-outcome",
            Self::StaleRejected => "stale-rejected",
            Self::StaleWriteRejected => "stale-write-rejected",
            Self::HolderCrashed => "holder-crashed",
            Self::HolderPaused => "holder-paused",
            Self::HoldsAndWaits => "holds-and-waits",
        }
    }

    /// Returns the meaning of the goal, in one sentence.
    pub fn about(self) -> &'static str {
        match self {
            Self::Granted => "a client is granted a lock",
            Self::Contention => "two clients contend for a lock",
            Self::LeaseExpired => "an owner loses a lock without releasing it",
            Self::LeaseExpiredUnderHolder => {
                "a lock is taken from a holder that still relies on it"
            }
            Self::LossTold => "a client is notified that it lost its lock",
            Self::Refused => "a client is denied a lock",
            Self::UnknownOutcome => "the outcome of a client's operation is unknown",
            Self::StaleRejected => "the storage rejects an operation with a stale token",
            Self::StaleWriteRejected => "the storage rejects a write with a stale token",
            Self::HolderCrashed => "a client crashes while holding a lock",
            Self::HolderPaused => "a client pauses while holding a lock",
            Self::HoldsAndWaits => "a client requests a lock while holding another",
        }
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
