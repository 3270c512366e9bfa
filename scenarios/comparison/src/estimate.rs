//! Estimates with confidence intervals, in integer arithmetic.
//!
//! The sampling unit is the run, because events within a run are correlated. A ratio of sums, such
//! as messages per grant, uses the ratio estimator of cluster sampling (Cochran, Sampling
//! Techniques, section 6.4), with Student's t for small samples. The median across runs uses
//! distribution-free order statistics (David and Nagaraja, Order Statistics, section 7.1).

use locklab_scenarios::judge::{Interval, wilson};

/// A value and its 95 % confidence interval, in the same unit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Estimate {
    /// The value.
    pub value: u64,
    /// The lower and upper bounds of the interval; `None` if there are too few runs.
    pub within: Option<(u64, u64)>,
}

impl Estimate {
    /// Caps a proportion in thousandths, and its interval, at 1000.
    #[must_use]
    pub(super) fn at_most_whole(self) -> Self {
        let most = |share: u64| share.min(1000);
        let within = self.within.map(|(least, up)| (most(least), most(up)));
        Self { value: most(self.value), within }
    }
}

/// Student's t for 95 % confidence, in thousandths, for 1 to 30 degrees of freedom.
const T: [u64; 30] = [
    12_707, 4_303, 3_183, 2_777, 2_571, 2_447, 2_365, 2_307, 2_263, 2_229, 2_201, 2_179, 2_161,
    2_145, 2_132, 2_120, 2_110, 2_101, 2_094, 2_086, 2_080, 2_074, 2_069, 2_064, 2_060, 2_056,
    2_052, 2_049, 2_046, 2_043,
];

/// The value for 30 degrees of freedom, which is a conservative choice for any larger number.
const T_OF_MANY: u64 = 2_043;

/// Thousandths of Student's t for the 95 % interval of a mean; `None` with fewer than two runs.
pub fn t_permille(runs: u64) -> Option<u64> {
    let index = usize::try_from(runs.checked_sub(2)?).ok()?;
    Some(T.get(index).copied().unwrap_or(T_OF_MANY))
}

/// Estimates the ratio of two sums, in thousandths. Each pair is one run's numerator and
/// denominator. Returns `None` if the denominators sum to zero.
pub fn ratio(runs: &[(u64, u64)]) -> Option<Estimate> {
    let whole = |number: u64| i128::from(number);
    let above: i128 = runs.iter().map(|(above, _)| whole(*above)).sum();
    let below: i128 = runs.iter().map(|(_, below)| whole(*below)).sum();
    let value = (above * 1000).checked_div(below)?;
    let count = runs.len() as u128;
    let within = t_permille(runs.len() as u64).map(|t| {
        // The residual of a run, in thousandths.
        let rest = |(a, b): &(u64, u64)| {
            (whole(*a) * 1000).saturating_sub(whole(*b).saturating_mul(value)).unsigned_abs()
        };
        let squares = runs.iter().map(|run| rest(run).saturating_pow(2));
        let squares = squares.fold(0, u128::saturating_add);
        let spread = (squares.saturating_mul(count) / (count - 1)).isqrt() + 1;
        let below = u128::try_from(below).unwrap_or(1);
        let half = saturated(spread.saturating_mul(u128::from(t)).div_ceil(1000 * below));
        let value = saturated(value.unsigned_abs());
        (value.saturating_sub(half), value.saturating_add(half))
    });
    Some(Estimate { value: saturated(value.unsigned_abs()), within })
}

/// The share of events that failed, in thousandths; each pair is a run's failures and events.
///
/// Runs that agree with each other have no variance, however few events they contain. The interval
/// is therefore at least as wide as Wilson's, which assumes independent events.
pub(super) fn share(runs: &[(u64, u64)]) -> Option<Estimate> {
    let sum = |of: fn(&(u64, u64)) -> u64| runs.iter().map(of).fold(0, u64::saturating_add);
    let Interval { least, most } = wilson(sum(|run| run.0), sum(|run| run.1));
    let (least, most) = (u64::from(least / 1000), u64::from(most.div_ceil(1000)));
    let Estimate { value, within } = ratio(runs)?.at_most_whole();
    Some(Estimate { value, within: within.map(|(low, high)| (low.min(least), high.max(most))) })
}

fn saturated(number: u128) -> u64 {
    u64::try_from(number).unwrap_or(u64::MAX)
}

/// Returns the 95 % confidence interval for the median of these values, which need not be sorted.
/// Returns `None` for fewer than six values, which is too few for that confidence.
pub(super) fn middle(mut runs: Vec<u64>) -> Option<(u64, u64)> {
    runs.sort_unstable();
    let skipped = runs_beyond_median_bound(runs.len() as u64)?;
    let from = usize::try_from(skipped).ok()?;
    Some((runs[from], runs[runs.len() - 1 - from]))
}

/// Returns how many sorted values to drop at each end, so that the rest span the 95 % confidence
/// interval for the median.
pub fn runs_beyond_median_bound(count: u64) -> Option<u64> {
    if count < 6 {
        return None;
    }
    if count > 100 {
        // Normal approximation: the mean of Binomial(count, 1/2) minus 1.96 standard deviations,
        // rounded outward.
        let deviations = count.checked_mul(9604)?.isqrt() + 1;
        return Some((count * 50).saturating_sub(deviations) / 100 - 1);
    }
    // The probability that at most `k` values are below the median is a sum of binomial
    // coefficients divided by 2^count. It must not exceed 2.5 % at either end.
    let (mut binomial, mut sum, mut k) = (1_u128, 1_u128, 0_u64);
    let all = 1_u128 << count;
    while sum.saturating_mul(40) <= all {
        binomial = binomial * u128::from(count - k) / u128::from(k + 1);
        k += 1;
        sum += binomial;
    }
    k.checked_sub(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_interval_of_a_ratio_widens_with_the_variance_between_runs() {
        let equal = ratio(&[(30, 10); 20]).expect("there are some");
        assert_eq!((equal.value, equal.within), (3000, Some((2999, 3001))));
        let spread: Vec<(u64, u64)> = (1..=20).map(|run| (run * 3, 30)).collect();
        // Mean 1.05, standard deviation 0.5916, standard error 0.13229, t = 2.094: 0.27702, which is
        // rounded outwards to the next thousandth.
        let spread = ratio(&spread).expect("there are some");
        assert_eq!((spread.value, spread.within), (1050, Some((772, 1328))));
    }

    #[test]
    fn the_interval_of_a_share_reflects_the_number_of_events() {
        let within = |runs: &[(u64, u64)]| share(runs).and_then(|share| share.within);
        assert_eq!(within(&[(1, 2); 3]), Some((187, 813)));
        assert_eq!(within(&[(2, 2); 3]), Some((609, 1000)));
        assert_eq!(within(&[(1000, 2000); 3]), Some((487, 513)));
        let correlated = [(0, 1000), (1000, 1000), (0, 1000), (1000, 1000)];
        assert_eq!(within(&correlated), Some((0, 1000)));
        assert!(within(&[(u64::MAX / 2, u64::MAX); 2]).is_some(), "a stored report may say so");
    }

    #[test]
    fn a_ratio_needs_a_nonzero_denominator_and_its_interval_needs_two_runs() {
        assert_eq!(ratio(&[(3, 2)]), Some(Estimate { value: 1500, within: None }));
        assert_eq!(ratio(&[(3, 0), (4, 0)]), None);
        assert_eq!(ratio(&[]), None);
    }

    #[test]
    fn the_median_interval_matches_published_ranks() {
        // Conover, Practical Nonparametric Statistics, gives ranks 6 and 15 for 20 values, 1 and 6
        // for 6 values, and 40 and 61 for 100 values.
        assert_eq!(middle((1..=20).rev().collect()), Some((6, 15)));
        assert_eq!(middle((1..=6).collect()), Some((1, 6)));
        assert_eq!(middle((1..=5).collect()), None);
        assert_eq!(middle((1..=100).collect()), Some((40, 61)));
        // Above 100 values, the normal approximation widens the interval by at most one rank.
        let (least, most) = middle((1..=1000).collect()).expect("enough");
        assert!((468..=470).contains(&least) && (531..=533).contains(&most), "{least} {most}");
    }
}
