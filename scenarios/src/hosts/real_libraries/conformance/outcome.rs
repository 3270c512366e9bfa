//! The ways in which a check can end.

/// The outcome of a check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    /// It is so.
    Passed,
    /// It does not apply.
    Skipped(String),
    /// It is not so.
    Failed(String),
    /// The adapter left the protocol: nothing more can be checked.
    Offence(String),
}
