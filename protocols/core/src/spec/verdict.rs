//! The verdict of a monitor on a run.

use locklab_contract::time::Time;
use serde::{Deserialize, Serialize};

/// The verdict on one guarantee in one run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "verdict")]
pub enum Verdict {
    /// The guarantee was exercised and held.
    Held,
    /// The guarantee was violated.
    Broken {
        /// The time of the first violation.
        at: Time,
        /// A description of the violation.
        reason: String,
        /// What revealed the violation.
        #[serde(default, skip_serializing_if = "ViolationCause::is_check")]
        cause: ViolationCause,
    },
    /// The check was inconclusive. This never counts as held.
    Unknown {
        /// The cause, such as a search that reached its step limit.
        reason: String,
    },
    /// The run did not exercise the guarantee. This never counts as held.
    NotExercised {
        /// A description of what did not happen.
        reason: String,
    },
}

/// What revealed a violation.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum ViolationCause {
    /// A check of the guarantee failed. This is a bug only where the lock promises the guarantee.
    #[default]
    Check,
    /// A node panicked. This is a bug whatever the lock promises.
    Panic,
}

impl ViolationCause {
    fn is_check(&self) -> bool {
        *self == Self::Check
    }
}

impl Verdict {
    /// Creates a verdict for a violation at the given time.
    pub fn broken(at: Time, reason: impl Into<String>) -> Self {
        Self::Broken { at, reason: reason.into(), cause: ViolationCause::Check }
    }

    /// Creates a verdict for the panic of a node at the given time.
    pub fn panicked(at: Time, reason: impl Into<String>) -> Self {
        Self::Broken { at, reason: reason.into(), cause: ViolationCause::Panic }
    }

    /// Creates a verdict for a guarantee that was not exercised.
    pub fn not_exercised(reason: impl Into<String>) -> Self {
        Self::NotExercised { reason: reason.into() }
    }

    /// Returns true if the guarantee was violated.
    pub fn is_broken(&self) -> bool {
        matches!(self, Self::Broken { .. })
    }

    /// Returns true if it reports the panic of a node.
    pub fn is_panic(&self) -> bool {
        matches!(self, Self::Broken { cause: ViolationCause::Panic, .. })
    }
}
