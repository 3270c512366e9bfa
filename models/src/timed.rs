//! The timed model: every interleaving of a lock under bounded clock drift and bounded pauses.
//!
//! In the [untimed model](crate) any timer can fire at any moment, so a lease never guarantees
//! mutual exclusion. Here time advances, and a timer fires no earlier than the fastest clock allows
//! and, unless its node is paused, no later than the slowest clock requires. The model therefore
//! shows *when* a lease is safe: mutual exclusion holds while drift and pauses are within what the
//! lock's settings tolerate, and is violated one tick beyond. [`border`] computes that threshold.
//!
//! It runs the same nodes and [`System`](locklab_contract::system::System) as the other hosts.
//!
//! # Time
//!
//! Bounds are given in *ticks* ([`TimeBounds`](locklab_contract::model::TimeBounds)). Time advances by
//! half a tick, so that events within one tick can be ordered. Steps take no time, and any number
//! of them may occur in any order between two half ticks. (A continuous-time run with integer
//! bounds can be mapped to integer times without reordering its events: Henzinger, Manna and
//! Pnueli, "What good are digital clocks?", 1992.)
//!
//! States contain no absolute time. Each measured timer has a window: the time until it may fire,
//! and the time until it must. Both count down to zero. States with the same relative times are
//! equal, so the state space is finite for runs of any length.
//!
//! # Clocks
//!
//! A clock may run at any rate within the bound and change rate at any moment. With 25 % drift, a
//! 10-tick timer fires after 8 to 13.3 ticks of real time. The window covers this whole range,
//! rounded outward to half ticks, so results hold for every such clock. This is an
//! over-approximation: two timers of one node may behave as if they ran on different clocks.
//!
//! Reading a clock always returns the same value, and a timer armed for a later reading is measured
//! from the time of the read. This is sound for nodes that arm the timer in the same step as the
//! read; the model rejects other nodes.
//!
//! # Pauses, delays and other timers
//!
//! A client may pause repeatedly, each time for up to the bound, but handles everything that is due
//! between pauses. A pause starts only when something is due, because pausing earlier is equivalent
//! to being idle. Server pauses are unbounded. Message delay is either bounded or unbounded, and an
//! infinite delay is a loss.
//!
//! A [`TimedConfig`](locklab_contract::model::TimedConfig) selects which timers are measured. The
//! others may fire at any moment or never, as in the untimed model, so results hold for all their
//! settings, such as hold times and retry intervals.

pub mod border;
mod check;
mod clock;
mod model;
mod story;
mod window;

pub use check::{TimedReport, Violation, check};
pub use clock::{NodeClock, Timed};
pub use model::TimedModel;
pub use story::TimedStep;
