//! The ways in which a check can end.

/// The outcome of a check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    /// It passed.
    Passed,
    /// It does not apply.
    Skipped(String),
    /// It failed.
    Failed(String),
    /// The adapter violated the protocol, so nothing more can be checked.
    Offence(String),
}
