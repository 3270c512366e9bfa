//! The configuration of a timed search.

use super::{Bounds, ModelConfig};
use crate::contract::{Fencing, Guarantee, Protocol};
use crate::goal::Goal;
use crate::system::TimerOf;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// The default length of a tick.
pub const TICK: Duration = Duration::from_secs(1);

/// The timing assumptions of a model.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TimeBounds {
    /// The length of a tick, for nodes that measure durations.
    pub tick: Duration,
    /// The clock drift, in percent: a clock may run fast or slow by this much.
    pub rate_percent: u32,
    /// The longest pause of a client, in ticks.
    pub pause: u16,
    /// The maximum message delay, in ticks; `None` for no limit.
    pub delay: Option<u16>,
    /// Whether every message takes at least half a tick. With instantaneous messages, a lease that
    /// expires exactly when its holder gives up counts as a violation.
    pub takes_time: bool,
}

impl TimeBounds {
    /// Creates bounds with this clock drift, client pauses of up to `pause` ticks, and unbounded
    /// message delays. A tick is a [`TICK`].
    pub fn new(rate_percent: u32, pause: u16) -> Self {
        Self { tick: TICK, rate_percent, pause, delay: None, takes_time: false }
    }
}

impl fmt::Display for TimeBounds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { tick, rate_percent, pause, delay, takes_time } = self;
        write!(f, "clock rates within {rate_percent} %, client pauses of up to {pause} ticks, ")?;
        match delay {
            Some(delay) => write!(f, "messages that take up to {delay} ticks, ")?,
            None => f.write_str("arbitrary message delays, ")?,
        }
        if *takes_time {
            f.write_str("and at least half a tick, ")?;
        }
        write!(f, "a tick of {tick:?}")
    }
}

/// Returns true if the model tracks a timer's duration. Any other timer fires at any time, or
/// never.
pub type MeasuredTimerPredicate<P> = Arc<dyn Fn(&TimerOf<P>) -> bool + Send + Sync>;

/// The configuration of a timed search.
#[derive(Clone)]
pub struct TimedConfig<P: Protocol> {
    /// The untimed configuration. In a timed search no node crashes, and landmarks and readings
    /// have no effect.
    pub untimed: ModelConfig<P>,
    /// The bounds of clocks, pauses and delays.
    pub times: TimeBounds,
    /// Returns true if the model tracks a timer's duration.
    pub is_measured: MeasuredTimerPredicate<P>,
}

impl<P: Protocol> TimedConfig<P> {
    /// Creates the configuration of a lease-based lock with two clients that acquire it once each.
    /// `is_measured` selects the timers that determine mutual exclusion: lease expiry on the
    /// servers, and the end of the validity on the holder.
    pub(crate) fn leased(
        protocol: P,
        times: TimeBounds,
        is_measured: impl Fn(&TimerOf<P>) -> bool + Send + Sync + 'static,
    ) -> Self {
        let mut untimed = ModelConfig::new(protocol, 2, 1, Fencing::None);
        untimed = untimed.with_symmetric_nodes(1);
        untimed.watch = vec![Guarantee::MutualExclusion];
        untimed.breaks = Vec::new();
        // Responses from several servers can arrive in any order, so limit the search to about one
        // request at a time.
        let servers = untimed.setting.protocol.servers() as u8;
        let in_flight = if servers > 1 { servers + 1 } else { 12 };
        untimed.bounds = Bounds { in_flight, ..untimed.bounds };
        untimed.goals = vec![Goal::Granted, Goal::Contention, Goal::LeaseExpired, Goal::LossTold];
        if times.pause > 0 {
            untimed.goals.push(Goal::HolderPaused);
        }
        Self { untimed, times, is_measured: Arc::new(is_measured) }
    }
}

impl<P: Protocol> fmt::Debug for TimedConfig<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TimedConfig")
            .field("untimed", &self.untimed)
            .field("times", &self.times)
            .finish_non_exhaustive()
    }
}
