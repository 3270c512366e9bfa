//! Times in the reason for a violation.

use locklab_contract::time::Time;
use std::fmt;

/// The clause " at TIME" of a reason.
///
/// A host without a clock, such as the model checker, reports every event at [`Time::ZERO`]. The
/// clause is then empty, so that its reasons contain no meaningless times.
pub(super) struct At(pub(super) Time);

impl At {
    /// Returns the clause for an earlier event, or nothing if this time is not meaningful.
    pub(super) fn earlier(&self, time: Time) -> String {
        self.details(format!(" at {time}"))
    }

    /// Returns `details`, which consist of times, or nothing if this time is not meaningful.
    pub(super) fn details(&self, details: String) -> String {
        if self.0 == Time::ZERO { String::new() } else { details }
    }
}

impl fmt::Display for At {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 == Time::ZERO { Ok(()) } else { write!(f, " at {}", self.0) }
    }
}
