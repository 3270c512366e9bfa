//! The verdict of a monitor on a run.

use crate::time::Time;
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

impl Verdict {
    /// Creates a verdict for a violation at the given time.
    pub fn broken(at: Time, reason: impl Into<String>) -> Self {
        Self::Broken { at, reason: reason.into() }
    }

    /// Creates a verdict for a guarantee that was not exercised.
    pub fn not_exercised(reason: impl Into<String>) -> Self {
        Self::NotExercised { reason: reason.into() }
    }

    /// Returns true if the guarantee was violated.
    pub fn is_broken(&self) -> bool {
        matches!(self, Self::Broken { .. })
    }
}
