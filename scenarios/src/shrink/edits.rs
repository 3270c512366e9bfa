//! The edits from which shrinking passes build their candidates.

use crate::scenario::Scenario;
use std::time::Duration;

/// Returns a copy of the scenario with one change applied.
pub(super) fn with(scenario: &Scenario, change: impl FnOnce(&mut Scenario)) -> Scenario {
    let mut smaller = scenario.clone();
    change(&mut smaller);
    smaller
}

/// Returns the number of decimal places of a time in seconds.
pub(super) fn digits(time: Duration) -> u32 {
    let nanos = time.subsec_nanos();
    (0..=9).find(|digits| nanos.is_multiple_of(10_u32.pow(9 - digits))).unwrap_or(9)
}

/// Returns the nonzero roundings of a time, from the coarsest to the time itself.
pub(super) fn rounder(time: Duration) -> Vec<Duration> {
    let units = [1_000_000_000, 100_000_000, 10_000_000, 1_000_000].map(Duration::from_nanos);
    let mut rounder: Vec<Duration> = units.into_iter().map(|unit| rounded(time, unit)).collect();
    rounder.push(time);
    rounder.dedup();
    rounder.retain(|rounded| !rounded.is_zero());
    rounder
}

/// Rounds a time to the nearest multiple of `unit`.
pub(super) fn rounded(time: Duration, unit: Duration) -> Duration {
    let (time, unit) = (time.as_nanos(), unit.as_nanos());
    Duration::from_nanos(u64::try_from((time + unit / 2) / unit * unit).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_rounded_from_coarse_to_fine() {
        let millis = Duration::from_millis;
        let expected = [millis(1_000), millis(1_200), millis(1_230), millis(1_234)];
        assert_eq!(rounder(millis(1_234)), expected);
        assert_eq!(rounder(millis(3)), [millis(3)]);
        assert_eq!((digits(millis(1_200)), digits(millis(2_000))), (1, 0));
    }
}
