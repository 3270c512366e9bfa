//! The state space of the timed model.

use super::clock::{ALWAYS, Timed};
use crate::state_space::StateSpace;
use locklab_contract::contract::Protocol;
use locklab_contract::model::{Bounds, ModelConfig, TimeBounds, TimedConfig};

/// A system in which time passes.
pub type TimedModel<P> = StateSpace<P, Timed<P>>;

impl<P: Protocol> TimedModel<P> {
    /// Creates a model of this configuration. All clock readings return the same value, and server
    /// timers are limited only by time, not by a count.
    ///
    /// # Panics
    ///
    /// If there are more nodes than a state can hold, if links are ordered, if a clock can stop, or
    /// if message delays exceed their limit.
    pub fn new(config: TimedConfig<P>) -> Self {
        let TimedConfig { untimed, times, is_measured } = config;
        assert!(times.rate_percent < 100, "the drift of a stopped clock is unbounded");
        assert!(times.tick.as_nanos() > 1, "a tick has two halves");
        assert!(
            !times.takes_time || times.delay != Some(0),
            "the minimum message delay exceeds the maximum"
        );
        assert!(!untimed.bounds.in_order, "the timed model does not support ordered links");
        let untimed = ModelConfig {
            bounds: Bounds { server_timers: u8::MAX, delays: None, ..untimed.bounds },
            readings: vec![ALWAYS],
            ..untimed
        };
        let protocol = untimed.setting.protocol.name();
        Self::with_timing(untimed, Timed { protocol, times, is_measured })
    }

    /// The bounds of clocks, pauses and delays.
    pub(crate) fn times(&self) -> &TimeBounds {
        &self.expander().timing.times
    }
}
