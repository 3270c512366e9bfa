//! Generates values from tiny to extreme, for plans that ignore a lock's assumptions.

use crate::network::Delay;
use crate::rng::SimRng;
use std::time::Duration;

/// Generates values with a uniformly distributed order of magnitude.
#[derive(Debug)]
pub struct Extremes<'a>(pub &'a mut SimRng);

impl Extremes<'_> {
    /// The shortest interval of a repeating action; shorter ones would exhaust a run's event limit.
    pub const SHORT: Duration = Duration::from_millis(5);

    /// The longest wait in a run, which is about half of the run's length.
    pub const LONG: Duration = Duration::from_secs(120);

    /// Returns a number of any order of magnitude in the range, or one of its limits.
    pub fn number(&mut self, min: u64, max: u64) -> u64 {
        let orders = u64::from((max / min.max(1)).checked_ilog2().unwrap_or_default());
        match self.0.below(12) {
            0 => min,
            1 => max,
            _ => {
                let order = self.0.between(0, orders);
                let from = min.max(1).saturating_mul(1 << order);
                self.0.between(from, from.saturating_mul(2)).clamp(min, max)
            }
        }
    }

    /// Returns a duration of any order of magnitude above a millisecond, or one of the limits.
    pub fn time(&mut self, min: Duration, max: Duration) -> Duration {
        match self.0.below(12) {
            0 => min,
            1 => max,
            _ => Duration::from_millis(self.number(1, 100_000)).clamp(min, max),
        }
    }

    /// Returns a delay with any distribution.
    pub fn delay(&mut self) -> Delay {
        let max = self.time(Duration::from_millis(1), Self::LONG / 10);
        let less = self.time(Duration::from_millis(1), max);
        match self.0.below(4) {
            0 => Delay::Constant(less),
            1 => Delay::Uniform(less.min(max), max),
            2 => Delay::Exponential { mean: less, max },
            _ => {
                let sigma_percent = self.number(1, 500) as u32;
                Delay::LogNormal { median: less, sigma_percent, max }
            }
        }
    }
}
