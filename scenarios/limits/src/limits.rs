//! Finds how much of a fault a lock tolerates at the worst timing.
//!
//! A lease can be almost used up when a fault begins, so a fault at one convenient moment says
//! little. A [`LimitSearch`] varies the fault's size, its target, its phase in the renewal cycle,
//! its position in the critical section, and the arrival of the waiters. Each combination is a
//! [`Trial`], and a trial that violates the guarantee is a replayable [`Witness`].
//!
//! ```
//! use locklab_limits::limits::{Conditions, Hazard, LimitSearch};
//! use locklab_scenarios::registry::Registry;
//! use std::time::Duration;
//!
//! let locks = Registry::builtin();
//! let conditions = Conditions { lease: Some(Duration::from_secs(60)), ..Conditions::default() };
//! let search = LimitSearch::new(locks.entry("redisson")?, &conditions, 1..2)?;
//!
//! // Redisson renews every 20 s, and a pause can begin just before a renewal.
//! let tolerated = search.limit(Hazard::Pause)?.tolerated.expect("a lease has a limit");
//! assert_eq!(tolerated.as_secs(), 39);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Design
//!
//! The worst phase is a window of milliseconds, which sampling would miss. The search therefore
//! traces one fault-free run to see when the lock renews, and aims its faults just before those
//! moments. The holder's links have the network's longest delay and all others the shortest.
//!
//! The same trace gives the closed form of the pause limit: the lease, minus its greatest age under
//! a working holder. The search starts there and confirms it from both sides. It never reports more
//! than the closed form, because waiters that poll at random can come closer to it than any sample.
//!
//! A trial has one holder and ends as soon as its outcome is decided. Every renewal cycle is like
//! the first few, so a longer job costs no more to simulate.

mod answer;
mod boundaries;
mod cycle;
mod environment;
pub mod known;
mod library;
pub mod measured;
mod overtaking;
mod plan;
mod search;
mod trial;

pub use answer::{Baseline, Limit, NotTested, Witness};
pub use library::LibrarySearch;
pub use search::{LimitSearch, SHORT_JOB};
pub use trial::Trial;

use locklab_scenarios::scenario::Overrides;
use std::time::Duration;

/// The system in which a limit holds.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Conditions {
    /// The lease, if it is not the lock's default.
    pub lease: Option<Duration>,
    /// The longest critical section. See [`LimitSearch::job`] for the default.
    pub job: Option<Duration>,
    /// The round-trip time of every link. By default, a message takes 1 to 10 ms.
    pub round_trip: Option<Duration>,
    /// The clock drift, encoded as in [`Overrides::clock_rate`]. The holder's clock is slow by
    /// this much, and all others are fast.
    pub clock_rate: Option<u32>,
    /// Whether a product runs with its own default timeouts, rather than the common ones.
    pub product_timeouts: bool,
    /// Whether the storage rejects stale tokens. If so, only a lost update is a violation.
    /// Otherwise, two concurrent holders are one too.
    pub fenced: bool,
}

impl From<&Overrides> for Conditions {
    fn from(overrides: &Overrides) -> Self {
        let Overrides { lease, hold, round_trip, clock_rate, pause: _ } = *overrides;
        Self { lease, job: hold, round_trip, clock_rate, ..Self::default() }
    }
}

/// A kind of fault whose size, timing and target a search varies.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Hazard {
    /// The holder is paused.
    Pause,
    /// One server or all servers crash and restart with their disks.
    Restart,
    /// The leader or another server fails, or the leader is cut off from its replicas.
    Failover,
    /// The holder is cut off from the servers, or from most of them, but not from the storage.
    Partition,
    /// The wall clocks of the servers jump forward.
    ServerClockJump,
    /// The wall clocks of the clients jump forward.
    ClientClockJump,
    /// A new version of a workload is rolled out.
    Rollout,
}
