//! The verdict of a monitor on a run.

use crate::time::Time;
use serde::{Deserialize, Serialize};

/// The verdict on one guarantee in one run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "verdict")]
pub enum Verdict {
    /// The guarantee was put to the test, and held.
    Held,
    /// The guarantee broke.
    Broken {
        /// The time of the first break.
        at: Time,
        /// A description of the break, in plain words.
        reason: String,
    },
    /// The check could not decide. This never reads as held.
    Unknown {
        /// The cause in plain words, such as a search that ran out of steps.
        reason: String,
    },
    /// The run never put the guarantee to the test. This never reads as held.
    NotExercised {
        /// The event that did not happen, in plain words.
        reason: String,
    },
}

impl Verdict {
    /// Creates the verdict that the guarantee broke at a moment, for a reason.
    pub fn broken(at: Time, reason: impl Into<String>) -> Self {
        Self::Broken { at, reason: reason.into() }
    }

    /// Creates the verdict that the guarantee was not put to the test, for a reason.
    pub fn not_exercised(reason: impl Into<String>) -> Self {
        Self::NotExercised { reason: reason.into() }
    }

    /// Returns true if the guarantee broke.
    pub fn is_broken(&self) -> bool {
        matches!(self, Self::Broken { .. })
    }
}
