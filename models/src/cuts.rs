//! Counts the steps that each bound pruned.

use locklab_contract::contract::Guarantee;
use locklab_contract::model::Bounds;
use std::sync::atomic::{AtomicU64, Ordering};

/// A bound that can prune steps of a search.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Bound {
    /// [`Bounds::acquires`](locklab_contract::model::Bounds::acquires).
    Acquires,
    /// [`Bounds::retries`](locklab_contract::model::Bounds::retries).
    Retries,
    /// [`Bounds::failures`](locklab_contract::model::Bounds::failures).
    Failures,
    /// [`Bounds::expiries`](locklab_contract::model::Bounds::expiries).
    Expiries,
    /// [`Bounds::server_timers`](locklab_contract::model::Bounds::server_timers).
    ServerTimers,
    /// [`Bounds::link_room`](locklab_contract::model::Bounds::link_room).
    LinkRoom,
    /// [`Bounds::in_flight`](locklab_contract::model::Bounds::in_flight).
    InFlight,
    /// [`ModelConfig::constraint`](locklab_contract::model::ModelConfig::constraint).
    Constraint,
}

impl Bound {
    /// All bounds. Limits on the number of faults are not included: they define the modelled
    /// environment, and a run with fewer faults is still a complete run.
    pub(crate) const ALL: [Self; 8] = [
        Self::Acquires,
        Self::Retries,
        Self::Failures,
        Self::Expiries,
        Self::ServerTimers,
        Self::LinkRoom,
        Self::InFlight,
        Self::Constraint,
    ];

    /// Returns the name that reports use for the bound.
    pub fn name(self) -> &'static str {
        match self {
            Self::Acquires => "acquires",
            Self::Retries => "retries",
            Self::Failures => "failed calls",
            Self::Expiries => "expiries",
            Self::ServerTimers => "server retries",
            Self::LinkRoom => "link capacity",
            Self::InFlight => "messages in flight",
            Self::Constraint => "server state",
        }
    }
}

impl Bound {
    /// Returns the kind of event that this bound excludes entirely. Returns `None` if the bound
    /// allows some of these events, or limits a quantity other than faults.
    fn untried(self, bounds: &Bounds) -> Option<&'static str> {
        let (allowed, what) = match self {
            Self::Retries => (bounds.retries, "client retries"),
            Self::Failures => (bounds.failures, "client timeouts"),
            Self::Expiries => (bounds.expiries, "lease expiries"),
            Self::ServerTimers => (bounds.server_timers, "server retries"),
            Self::Acquires | Self::LinkRoom | Self::InFlight | Self::Constraint => return None,
        };
        (allowed == 0).then_some(what)
    }

    /// Returns true if a guarantee holds trivially without the events that this bound limits.
    fn tries(self, guarantee: Guarantee) -> bool {
        use Guarantee::{Agreement, GrantExclusion, MutualExclusion, TokenOrder};
        match self {
            Self::Expiries => !matches!(guarantee, Agreement | TokenOrder),
            Self::Retries => matches!(guarantee, GrantExclusion | MutualExclusion | TokenOrder),
            Self::Failures => matches!(guarantee, GrantExclusion | MutualExclusion),
            Self::ServerTimers => guarantee == Agreement,
            Self::Acquires | Self::LinkRoom | Self::InFlight | Self::Constraint => false,
        }
    }
}

/// Returns the kinds of event that the bounds excluded entirely, and that would have exercised the
/// guarantee further.
pub(crate) fn untried(
    cuts: &[(Bound, u64)],
    bounds: &Bounds,
    guarantee: Guarantee,
) -> Vec<&'static str> {
    let tried = cuts.iter().filter(|(bound, _)| bound.tries(guarantee));
    tried.filter_map(|(bound, _)| bound.untried(bounds)).collect()
}

/// The number of steps that each bound pruned.
#[derive(Debug, Default)]
pub struct Cuts {
    counts: [AtomicU64; Bound::ALL.len()],
}

impl Cuts {
    /// Records that a bound pruned a step.
    pub(crate) fn count(&self, bound: Bound) {
        self.counts[bound as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the number of steps that a bound pruned.
    pub(crate) fn of(&self, bound: Bound) -> u64 {
        self.counts[bound as usize].load(Ordering::Relaxed)
    }

    /// Returns the bounds that pruned at least one step, with their counts.
    pub(crate) fn reached(&self) -> Vec<(Bound, u64)> {
        let all = Bound::ALL.into_iter().map(|bound| (bound, self.of(bound)));
        all.filter(|(_, cuts)| *cuts > 0).collect()
    }

    /// Resets the counts.
    pub(crate) fn clear(&self) {
        for count in &self.counts {
            count.store(0, Ordering::Relaxed);
        }
    }
}
