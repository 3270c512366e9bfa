//! Global simulated time, visible only to the observer of a run.
//!
//! Nodes observe time only through their timers and their own clocks.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::{Add, Sub};
use std::time::Duration;

/// A point in simulated time, in nanoseconds since the start of the run.
///
/// In the untimed model it counts steps instead; monitors only compare and subtract it.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Time(pub u64);

impl Time {
    /// The start of the run.
    pub const ZERO: Self = Self(0);

    /// Returns the time that has passed since `earlier`; zero if this is not after it.
    #[inline]
    pub fn since(self, earlier: Self) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

/// Returns a duration in whole nanoseconds, at most 584 years.
#[inline]
pub fn nanos(duration: Duration) -> u64 {
    let seconds = duration.as_secs().saturating_mul(1_000_000_000);
    seconds.saturating_add(u64::from(duration.subsec_nanos()))
}

impl Add<Duration> for Time {
    type Output = Self;

    #[inline]
    fn add(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(nanos(duration)))
    }
}

impl Sub<Duration> for Time {
    type Output = Self;

    #[inline]
    fn sub(self, duration: Duration) -> Self {
        Self(self.0.saturating_sub(nanos(duration)))
    }
}

impl fmt::Display for Time {
    /// Writes seconds with millisecond precision: `12.345 s`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = self.0 / 1_000_000;
        write!(f, "{}.{:03} s", millis / 1000, millis % 1000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_arithmetic_saturates_in_both_directions() {
        let second = Duration::from_secs(1);
        assert_eq!(Time(2_000_000_005) - second, Time(1_000_000_005));
        assert_eq!(Time(5) + second, Time(1_000_000_005));
        assert_eq!(Time(5) - second, Time(0));
        assert_eq!(Time(u64::MAX) + second, Time(u64::MAX));
        assert_eq!(nanos(Duration::new(3, 4)), 3_000_000_004);
        assert_eq!(nanos(Duration::MAX), u64::MAX);
    }

    #[test]
    fn a_time_is_displayed_in_seconds() {
        assert_eq!(Time(12_345_678_901).to_string(), "12.345 s");
    }
}
