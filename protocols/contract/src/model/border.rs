//! The combinations of margin, clock drift and pause for which a timed search is run.
//!
//! The lock declares which combinations its settings tolerate. The search determines this
//! independently, so each checks the other.

use super::{ModelConfig, TimeBounds, TimedConfig};
use crate::contract::{Erased, Portable, Protocol};
use crate::system::TimerOf;
use crate::text::UsageError;
use std::fmt;
use std::time::Duration;

/// The values that are combined, one search for each combination.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BorderAxes {
    /// The number of servers.
    pub servers: usize,
    /// The lease, in ticks.
    pub lease: u32,
    /// The margins, in percent of the lease.
    pub margins: Vec<u32>,
    /// The clock drifts, in percent: clocks may run fast or slow by this much.
    pub rates: Vec<u32>,
    /// The longest pauses of clients, in ticks.
    pub pauses: Vec<u16>,
    /// The maximum message delay, in ticks; `None` for no limit.
    pub delay: Option<u16>,
    /// Whether every message takes at least half a tick.
    pub takes_time: bool,
}

impl BorderAxes {
    /// Returns the number of combinations.
    pub fn cells(&self) -> usize {
        self.margins.len() * self.rates.len() * self.pauses.len()
    }
}

/// A lease-based lock whose safety boundary a timed search can find.
pub struct TimedBorder<P: Protocol> {
    /// The default values.
    pub axes: BorderAxes,
    /// True if the number of servers can be chosen.
    pub chooses_servers: bool,
    /// Builds the lock from a lease in ticks, a margin in percent of the lease, and a number of
    /// servers.
    pub lock: fn(lease: u32, margin_percent: u32, servers: usize) -> P,
    /// Returns true if the model tracks a timer's duration. This applies to the timers that
    /// determine mutual exclusion: lease expiry on the servers, and the end of the validity on the
    /// holder.
    pub is_measured: fn(&TimerOf<P>) -> bool,
    /// Returns the longest client pause that the lock's settings cover at this clock drift; `None`
    /// if they do not cover the drift.
    pub slack: fn(&P, rate_percent: u32) -> Option<Duration>,
    /// Adjusts the search bounds. The defaults suit locks whose servers expire leases; these use
    /// `|search| search`.
    pub bounded: fn(ModelConfig<P>) -> ModelConfig<P>,
}

/// A type-erased [`TimedBorder`].
pub trait ErasedBorder: fmt::Debug + Send + Sync {
    /// Returns the name of the lock.
    fn protocol(&self) -> &'static str;

    /// Returns the values that are combined.
    fn axes(&self) -> &BorderAxes;

    /// Sets the number of servers.
    ///
    /// # Errors
    ///
    /// Fails if the lock has a fixed number of servers and this one differs.
    fn on_servers(&mut self, servers: usize) -> Result<(), UsageError>;

    /// Returns the configuration of the search for one combination; see [`TimedBorder::config`].
    fn erased_config(
        &self,
        margin_percent: u32,
        rate_percent: u32,
        pause: u16,
    ) -> TimedConfig<Erased>;

    /// Returns the longest pause that the settings cover with this margin; see
    /// [`TimedBorder::slack`].
    fn covered(&self, margin_percent: u32, rate_percent: u32) -> Option<Duration>;
}

impl<P: Portable> ErasedBorder for TimedBorder<P> {
    fn protocol(&self) -> &'static str {
        self.lock(0).name()
    }

    fn axes(&self) -> &BorderAxes {
        &self.axes
    }

    fn on_servers(&mut self, servers: usize) -> Result<(), UsageError> {
        if !self.chooses_servers && self.axes.servers != servers {
            let name = self.protocol();
            return Err(format!(
                "`{name}` has no model with {servers} servers; omit `--servers` to check its default size"
            ).into());
        }
        self.axes.servers = servers;
        Ok(())
    }

    fn erased_config(
        &self,
        margin_percent: u32,
        rate_percent: u32,
        pause: u16,
    ) -> TimedConfig<Erased> {
        self.config(margin_percent, rate_percent, pause).erased()
    }

    fn covered(&self, margin_percent: u32, rate_percent: u32) -> Option<Duration> {
        (self.slack)(&self.lock(margin_percent), rate_percent)
    }
}

/// An operation on a [`TimedBorder`] of any lock type.
pub trait BorderVisitor {
    /// Applies the operation.
    fn visit<P: Portable>(&mut self, border: TimedBorder<P>);
}

impl<P: Protocol> TimedBorder<P> {
    /// Builds the lock with this margin, in percent of the lease.
    pub fn lock(&self, margin_percent: u32) -> P {
        (self.lock)(self.axes.lease, margin_percent, self.axes.servers)
    }

    /// Returns the configuration of the search for one combination.
    pub fn config(&self, margin_percent: u32, rate_percent: u32, pause: u16) -> TimedConfig<P> {
        let BorderAxes { delay, takes_time, .. } = self.axes;
        let times = TimeBounds { delay, takes_time, ..TimeBounds::new(rate_percent, pause) };
        let config = TimedConfig::leased(self.lock(margin_percent), times, self.is_measured);
        TimedConfig { untimed: (self.bounded)(config.untimed), ..config }
    }
}

impl<P: Protocol> Clone for TimedBorder<P> {
    fn clone(&self) -> Self {
        Self { axes: self.axes.clone(), ..*self }
    }
}

impl<P: Protocol> fmt::Debug for TimedBorder<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TimedBorder")
            .field("axes", &self.axes)
            .field("chooses_servers", &self.chooses_servers)
            .finish_non_exhaustive()
    }
}
