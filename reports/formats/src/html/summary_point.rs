//! The bullet points of a lock summary.

/// One thing to know of a lock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct SummaryPoint {
    /// The rating of the point.
    pub tone: Rating,
    /// The text.
    pub text: String,
    /// The scenarios that show it.
    pub scenarios: Vec<String>,
}

/// The rating of a point about a lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Rating {
    /// For it.
    Good,
    /// Something to know before one relies on it.
    Notable,
    /// Against it.
    Bad,
    /// It cannot be said.
    Dim,
}
