//! Bucketing for metrics: times by second, durations by rounded length.

use locklab_contract::time::Time;

pub(crate) const SECOND: u64 = 1_000_000_000;

/// The last second that is recorded separately: one simulated hour.
pub(crate) const LAST_SECOND: u64 = 3_600;

/// Returns the per-second bucket of this time.
pub fn second_of(moment: Time) -> u64 {
    (moment.0 / SECOND).min(LAST_SECOND)
}

/// Rounds nanoseconds up to six significant bits, an error of at most 1/32. This keeps histograms
/// small for any number of runs.
pub fn rounded(nanos: u64) -> u64 {
    let spare = (64 - nanos.leading_zeros()).saturating_sub(6);
    let unit = 1_u64 << spare;
    nanos.checked_next_multiple_of(unit).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounding_adds_at_most_one_part_in_32() {
        for nanos in [0, 1, 63, 64, 65, 999, 1_000_003, 14_999_999_999, u64::MAX] {
            let rounded = rounded(nanos);
            assert!(rounded >= nanos && rounded - nanos <= nanos / 32, "{nanos} to {rounded}");
        }
        assert_eq!((rounded(63), rounded(65)), (63, 66));
    }
}
