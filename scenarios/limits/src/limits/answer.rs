//! The results of a limit search.

use super::trial::Trial;
use locklab_contract::contract::Guarantee;
use std::fmt;
use std::time::Duration;

/// The reason why a search has no answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NotTested(pub String);

impl fmt::Display for NotTested {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for NotTested {}

/// A run that violates a guarantee.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Witness {
    /// The fault and its timing.
    pub trial: Trial,
    /// The seed of the run.
    pub seed: u64,
    /// `no-lost-update` if the run loses an update, and `mutual-exclusion` otherwise.
    pub guarantee: Guarantee,
}

/// How much of a fault a lock tolerates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Limit {
    /// The largest size that is tolerated at every timing. `None` if no size causes a violation
    /// and the lock also promises that.
    pub tolerated: Option<Duration>,
    /// The smallest fault that caused a violation. Without one, `tolerated` is the largest size
    /// that was tried.
    pub witness: Option<Witness>,
}

/// What happens to the longest job without any fault.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Baseline {
    /// It finishes, and the waiters get the lock afterwards.
    Completes,
    /// It is aborted because its lease runs out.
    Aborts,
    /// It is still running when another client is granted the lock.
    Overlaps(Box<Witness>),
}
