//! Counts the steps that each bound pruned.

use locklab_core::contract::Guarantee;
use locklab_core::model::Bounds;
use std::sync::atomic::{AtomicU64, Ordering};

/// A bound by name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Bound {
    /// [`Bounds::acquires`](locklab_core::model::Bounds::acquires).
    Acquires,
    /// [`Bounds::retries`](locklab_core::model::Bounds::retries).
    Retries,
    /// [`Bounds::failures`](locklab_core::model::Bounds::failures).
    Failures,
    /// [`Bounds::expiries`](locklab_core::model::Bounds::expiries).
    Expiries,
    /// [`Bounds::server_timers`](locklab_core::model::Bounds::server_timers).
    ServerTimers,
    /// [`Bounds::link_room`](locklab_core::model::Bounds::link_room).
    LinkRoom,
    /// [`Bounds::in_flight`](locklab_core::model::Bounds::in_flight).
    InFlight,
    /// [`ModelConfig::constraint`](locklab_core::model::ModelConfig::constraint).
    Constraint,
}

impl Bound {
    /// All of them. The number of faults is a bound too, but of the world and not of the search: a
    /// world with fewer faults than it could have is a world.
    pub const ALL: [Self; 8] = [
        Self::Acquires,
        Self::Retries,
        Self::Failures,
        Self::Expiries,
        Self::ServerTimers,
        Self::LinkRoom,
        Self::InFlight,
        Self::Constraint,
    ];

    /// Its name.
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
    /// Returns the events that never happen, because this bound allows none of them at all; `None` if
    /// it allows some, or is about how much there is at once.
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

    /// Returns true if a guarantee holds trivially unless this happens.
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

/// Returns the events that would have put a guarantee to a harder test in a search, if a bound had
/// allowed any of them.
pub(crate) fn untried(
    cuts: &[(Bound, u64)],
    bounds: &Bounds,
    guarantee: Guarantee,
) -> Vec<&'static str> {
    let tried = cuts.iter().filter(|(bound, _)| bound.tries(guarantee));
    tried.filter_map(|(bound, _)| bound.untried(bounds)).collect()
}

/// The number of moves that each bound forbade.
#[derive(Debug, Default)]
pub struct Cuts {
    counts: [AtomicU64; Bound::ALL.len()],
}

impl Cuts {
    /// A bound forbade a move.
    pub(crate) fn count(&self, bound: Bound) {
        self.counts[bound as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// The number of moves that a bound forbade.
    pub fn of(&self, bound: Bound) -> u64 {
        self.counts[bound as usize].load(Ordering::Relaxed)
    }

    /// The bounds that forbade something, with how often.
    pub fn reached(&self) -> Vec<(Bound, u64)> {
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
