//! The monitor traits, and the record of a first violation.

use super::run_state::RunState;
use super::verdict::Verdict;
use locklab_contract::contract::{Observation, Semantics, ServerView};
use locklab_contract::id::ServerId;
use locklab_contract::time::Time;
use std::time::Duration;

/// The settings of a run on which the verdicts of its monitors depend.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct MonitorSettings {
    /// The sequential lock that the protocol implements.
    pub semantics: Semantics,
    /// The progress bound: how soon a client must be granted its lock, from the heal or from its
    /// first acquire, whichever is later.
    pub progress_bound: Duration,
}

/// A monitor of one guarantee.
///
/// A monitor is a small value whose size depends on the number of clients and locks and not on the
/// length of the run, so that a simulator can feed it every event and a model checker can carry it
/// in its state.
pub(super) trait Monitor {
    /// Handles one event; `run` is the state of the run before it.
    fn observe(&mut self, at: Time, seen: &Observation, run: &RunState);

    /// Handles the same event again; `run` is the state of the run after it.
    fn settle(&mut self, _: Time, _: &Observation, _: &RunState) {}

    /// Returns true if the guarantee has been violated so far.
    fn is_broken(&self) -> bool;

    /// Returns the verdict on a run that ends now; `run` is its state at the end.
    fn verdict(&self, end: Time, run: &RunState) -> Verdict;
}

/// A monitor that [`Monitors`](super::Monitors) can create and feed.
pub(super) trait Watches: Monitor {
    /// True if the monitor keeps the history of a run, with its own clock and counters.
    const KEEPS_HISTORY: bool = false;

    /// Creates a monitor for a run that has not begun.
    fn new(settings: MonitorSettings) -> Self;

    /// Checks the states of the servers after a step of one of them.
    fn look(&mut self, _: Time, _: &dyn ServerView, _: ServerId) {}
}

/// A monitor that may be left out; the verdict on its guarantee is then unknown.
impl<M: Monitor> Monitor for Option<M> {
    fn observe(&mut self, at: Time, seen: &Observation, run: &RunState) {
        if let Some(monitor) = self {
            monitor.observe(at, seen, run);
        }
    }

    fn settle(&mut self, at: Time, seen: &Observation, run: &RunState) {
        if let Some(monitor) = self {
            monitor.settle(at, seen, run);
        }
    }

    fn is_broken(&self) -> bool {
        self.as_ref().is_some_and(Monitor::is_broken)
    }

    fn verdict(&self, end: Time, run: &RunState) -> Verdict {
        match self {
            Some(monitor) => monitor.verdict(end, run),
            None => Verdict::Unknown { reason: "it was not monitored".to_owned() },
        }
    }
}

/// The first violation of a guarantee, if any.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct FirstViolation(Option<Box<(Time, String)>>);

impl FirstViolation {
    /// Remembers a break, unless there was one before.
    #[cold]
    pub(super) fn set(&mut self, at: Time, reason: String) {
        if self.0.is_none() {
            self.0 = Some(Box::new((at, reason)));
        }
    }

    /// Remembers a break that came to light late, unless there was one at the same time or before.
    pub(super) fn set_if_earlier(&mut self, at: Time, reason: String) {
        if self.0.as_ref().is_none_or(|first| at < first.0) {
            self.0 = Some(Box::new((at, reason)));
        }
    }

    /// Returns true if there was a break.
    pub(super) fn is_set(&self) -> bool {
        self.0.is_some()
    }

    /// Returns *broken* if there was a break, else *not exercised* if `idle` gives a reason, else
    /// *held*.
    pub(super) fn verdict_unless(&self, idle: Option<&str>) -> Verdict {
        match (self.0.as_deref(), idle) {
            (Some((at, reason)), _) => Verdict::broken(*at, reason.as_str()),
            (None, Some(reason)) => Verdict::not_exercised(reason),
            (None, None) => Verdict::Held,
        }
    }
}
