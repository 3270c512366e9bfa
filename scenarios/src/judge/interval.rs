//! Wilson's score interval for a rate, in integer arithmetic.
//!
//! If `k` of `n` runs fail, the failure rate over all seeds lies within `(k + z²/2 ±
//! z·sqrt(k(n-k)/n + z²/4)) / (n + z²)` with 95 % confidence, where `z = 1.96` (Wilson 1927).
//! Reports must be byte-identical on every machine, so the result is computed in millionths and
//! rounded outward.

/// An interval for a proportion, in millionths.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Interval {
    /// The lower bound.
    pub least: u32,
    /// The upper bound.
    pub most: u32,
}

/// One, in millionths.
const ONE: u128 = 1_000_000;

/// z² for 95 % confidence, times 10 000.
const Z_SQUARED: u128 = 38_416;

/// The scale of [`Z_SQUARED`].
const SCALE: u128 = 10_000;

/// Returns the 95 % confidence interval for the violation rate, if `broken` of `runs` runs had a
/// violation. With no runs, the interval covers all rates.
pub fn wilson(broken: u64, runs: u64) -> Interval {
    if runs == 0 {
        return Interval { least: 0, most: 1_000_000 };
    }
    // Scale down larger counts, which would overflow the products below. Their interval is only
    // about a millionth wide.
    let divisor = runs.div_ceil(1 << 44);
    let (broken, runs) = (broken / divisor, runs / divisor);
    // Everything is scaled by SCALE, so that z² is an integer.
    let (n, k) = (u128::from(runs) * SCALE, u128::from(broken.min(runs)) * SCALE);
    let middle = k + Z_SQUARED / 2;
    // The radicand z² (k (n - k) / n + z² / 4), in units of SCALE².
    let inside = Z_SQUARED * (k * (n - k) / n) + Z_SQUARED * Z_SQUARED / 4;
    let root = inside.isqrt();
    let below = n + Z_SQUARED;
    let least = if broken == 0 { 0 } else { middle.saturating_sub(root + 1) * ONE / below };
    let most = if broken >= runs { ONE } else { ((middle + root + 1) * ONE).div_ceil(below) };
    let millionths = |share: u128| u32::try_from(share.min(ONE)).unwrap_or(1_000_000);
    Interval { least: millionths(least), most: millionths(most) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The textbook formula, in floating point.
    fn textbook(broken: u64, runs: u64) -> (f64, f64) {
        let (k, n, z) = (broken as f64, runs as f64, 1.96_f64);
        let middle = k + z * z / 2.0;
        let root = z * (k * (n - k) / n + z * z / 4.0).sqrt();
        ((middle - root) / (n + z * z), (middle + root) / (n + z * z))
    }

    #[test]
    fn the_interval_matches_the_floating_point_formula() {
        for runs in [1, 2, 7, 20, 100, 9_999] {
            for broken in [0, 1, runs / 3, runs - 1, runs] {
                let Interval { least, most } = wilson(broken, runs);
                let (low, high) = textbook(broken, runs);
                assert!((f64::from(least) / 1e6 - low).abs() < 1e-4, "{broken} of {runs}");
                assert!((f64::from(most) / 1e6 - high).abs() < 1e-4, "{broken} of {runs}");
            }
        }
    }

    #[test]
    fn no_violation_in_100_runs_bounds_the_rate_at_3_7_percent() {
        assert_eq!(wilson(0, 100), Interval { least: 0, most: 36_996 });
    }

    #[test]
    fn zero_runs_give_the_widest_interval() {
        assert_eq!(wilson(0, 0), Interval { least: 0, most: 1_000_000 });
    }
}
