//! Closed-loop and open-loop arrival of critical sections.
//!
//! A *closed-loop* client starts a critical section after the previous one finishes. A slower lock
//! then receives fewer requests, and concurrency never exceeds the number of clients. In an
//! *open-loop* workload, critical sections arrive independently and queue while their client is
//! busy. Latency is then measured from arrival. Measuring from the request instead would cause
//! *coordinated omission* (Tene, "How NOT to measure latency", 2013).

use crate::time::nanos;
use std::time::Duration;

/// How critical sections arrive at each client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum Arrivals {
    /// Closed loop: each starts after the previous one has finished and the
    /// [`think`](super::Workload::think) time has passed.
    #[default]
    Closed,
    /// At this fixed interval, with a different phase for each client.
    Fixed(Duration),
    /// At random, independently of each other, with this mean interval: a Poisson process.
    Poisson(Duration),
    /// A scheduled job, due whenever a client's wall clock reaches a multiple of this interval. It
    /// is due on all clients at once if their clocks agree. A client that is denied the lock leaves
    /// the job to the holder. The lock chooses the [`Scheduler`].
    Scheduled(Duration),
}

/// How an application starts [scheduled](Arrivals::Scheduled) jobs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum Scheduler {
    /// A job starts when the wall clock reaches its time, even by a jump. A busy client misses it.
    #[default]
    WallClock,
    /// One thread runs all jobs, as with a cron trigger in Spring Boot. When a job finishes, the
    /// delay until its next run is computed from the wall clock, and a later jump does not change
    /// it. A job that is due while another one runs starts afterwards.
    TaskQueue,
}

/// The number of equally likely random values from which an interval is sampled.
pub(super) const DRAWS: u32 = 1 << 31;

/// The random value that corresponds to the mean interval: `DRAWS / e`, rounded.
const MEAN: u32 = 790_015_084;

/// ln 2 in units of 2^-32.
const LN_2: u128 = 2_977_044_472;

/// Maps a uniform random value below [`DRAWS`] to an exponentially distributed interval.
///
/// The result is `-ln(u)` times the mean, computed with integers so that all platforms agree. A
/// value of 0, which a run without randomness receives, gives the mean itself.
pub(super) fn exponential(mean: Duration, draw: u32) -> Duration {
    let odd = 2 * ((draw % DRAWS + MEAN) % DRAWS) + 1;
    let logarithm = (32 << 32) - binary_logarithm(odd.into());
    let halvings = (u128::from(nanos(mean)) * u128::from(logarithm)) >> 32;
    Duration::from_nanos(u64::try_from((halvings * LN_2) >> 32).unwrap_or(u64::MAX))
}

/// Returns the fraction `draw / DRAWS` of an interval, for a value below [`DRAWS`].
pub(super) fn part(interval: Duration, draw: u32) -> Duration {
    let part = u128::from(nanos(interval)) * u128::from(draw % DRAWS) / u128::from(DRAWS);
    Duration::from_nanos(u64::try_from(part).unwrap_or(u64::MAX))
}

/// Returns the base-2 logarithm of a number from 1 to 2^32, in units of 2^-32. Each squaring of the
/// mantissa yields one more binary digit.
fn binary_logarithm(number: u64) -> u64 {
    let whole = number.ilog2();
    let mut rest = number << (62 - whole);
    let mut logarithm = u64::from(whole);
    for _ in 0..32 {
        rest = u64::try_from((u128::from(rest) * u128::from(rest)) >> 62).unwrap_or(u64::MAX);
        let digit = rest >> 63;
        rest >>= digit;
        logarithm = 2 * logarithm + digit;
    }
    logarithm
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn the_logarithm_is_accurate_to_a_millionth() {
        for number in [1, 2, 3, 1_000, 123_456_789, (1 << 32) - 1, 1 << 32] {
            let expected = (number as f64).log2();
            let found = binary_logarithm(number) as f64 / (1_u64 << 32) as f64;
            assert!((found - expected).abs() < 1e-6, "{number}: {found}, not {expected}");
        }
    }

    /// Checks the mean, variance and tail of the distribution over evenly spaced random values.
    #[test]
    fn intervals_are_exponential() {
        let drawn = (0..DRAWS).step_by(10_007).map(|draw| exponential(SECOND, draw).as_secs_f64());
        let drawn: Vec<f64> = drawn.collect();
        let mean = |of: &dyn Fn(f64) -> f64| {
            drawn.iter().map(|one| of(*one)).sum::<f64>() / drawn.len() as f64
        };
        let first = mean(&|one| one);
        assert!((first - 1.0).abs() < 1e-3, "{first}");
        let variance = mean(&|one| (one - first).powi(2));
        assert!((variance - 1.0).abs() < 1e-2, "{variance}");
        let longer = mean(&|one| f64::from(one > 3.0));
        assert!((longer - (-3.0_f64).exp()).abs() < 1e-3, "{longer}");
    }

    #[test]
    fn a_draw_of_zero_gives_the_mean_interval() {
        assert!(SECOND.abs_diff(exponential(SECOND, 0)) < Duration::from_nanos(10));
        assert_eq!(part(SECOND, 0), Duration::ZERO);
        assert_eq!(part(SECOND, DRAWS / 4), SECOND / 4);
        assert_eq!(exponential(Duration::MAX, DRAWS - MEAN), Duration::from_nanos(u64::MAX));
    }
}
