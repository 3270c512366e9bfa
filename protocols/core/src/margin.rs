//! Computes the safety margin of a lease under clock drift.

use crate::time::nanos;
use std::time::Duration;

/// Returns `duration * numerator / denominator`, rounded down to nanoseconds.
pub fn percent(duration: Duration, numerator: u32, denominator: u32) -> Duration {
    let whole = u128::from(nanos(duration)) * u128::from(numerator) / u128::from(denominator);
    Duration::from_nanos(u64::try_from(whole).unwrap_or(u64::MAX))
}

/// The shortest validity of a lease: a client whose grants are outdated sooner asks again and again,
/// and never gets to work.
const LEAST_VALIDITY: Duration = Duration::from_millis(1);

/// Refuses a lease that leaves a client no validity to rely on.
///
/// # Errors
///
/// The key of the lease, and what is wrong with it.
pub fn check_validity(lease: Duration, validity: Duration) -> Result<(), (String, String)> {
    if validity >= LEAST_VALIDITY {
        return Ok(());
    }
    let why = format!(
        "is {lease:?}, which leaves clients only {validity:?} after the drift margin \
             (`drift_percent`)"
    );
    Err(("lease".to_owned(), why))
}

/// The validity and the length of a lease: the difference is the margin.
#[derive(Clone, Copy, Debug)]
pub struct Margin {
    /// The time for which the holder relies on the lease, by its own clock.
    pub validity: Duration,
    /// The time that the lease runs, by the clock of the server that ends it.
    pub lease: Duration,
}

impl Margin {
    /// Returns the margin of a lease of which clients say that they leave `drift_percent` percent, and
    /// `rounding` besides, unused.
    ///
    /// It is reckoned here and not asked of the clients: one that relies on its lease for longer than it
    /// says breaks its promises by that, and does not shrink them.
    pub fn documented(lease: Duration, drift_percent: u32, rounding: Duration) -> Self {
        let unused = percent(lease, drift_percent.min(100), 100) + rounding;
        Self { validity: lease.saturating_sub(unused), lease }
    }

    /// Returns the true time that is left between the end of the validity and the end of the lease
    /// if the holder's clock is slow and the server's is fast by `rate` percent; `None` if the
    /// lease may end first.
    ///
    /// A clock that is slow by a rate `r` counts the validity `V` in `V / (1 - r)` of true time,
    /// one that is fast counts the lease `L` in `L / (1 + r)`.
    pub fn slack(self, rate: u32) -> Option<Duration> {
        let slowest = percent(self.validity, 100, 100_u32.checked_sub(rate)?);
        percent(self.lease, 100, 100 + rate).checked_sub(slowest)
    }

    /// Returns the largest error of clock rates, in percent, that the margin covers.
    pub fn rate_bound(self) -> u32 {
        (0..100).take_while(|rate| self.slack(*rate).is_some()).last().unwrap_or(0)
    }

    /// Returns pairs of a rate error and the slack that it leaves, best clocks first: no error,
    /// half of the bound, and the bound.
    pub fn trade(self) -> impl Iterator<Item = (u32, Duration)> {
        let bound = self.rate_bound();
        let mut rates = vec![0, bound / 2, bound];
        rates.dedup();
        rates.into_iter().filter_map(move |rate| Some((rate, self.slack(rate)?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_margin_shrinks_as_clocks_get_worse() {
        let seconds = Duration::from_secs;
        let margin = Margin { validity: seconds(8), lease: seconds(10) };
        assert_eq!(margin.slack(0), Some(seconds(2)));
        // 10 / 1.11 = 9.009 and 8 / 0.89 = 8.988, but 10 / 1.12 = 8.929 and 8 / 0.88 = 9.091.
        assert_eq!(margin.rate_bound(), 11);
        assert_eq!(margin.slack(12), None);
        let rates: Vec<u32> = margin.trade().map(|(rate, _)| rate).collect();
        assert_eq!(rates, [0, 5, 11]);
        let none = Margin { validity: seconds(10), lease: seconds(10) };
        assert_eq!(none.trade().collect::<Vec<_>>(), [(0, Duration::ZERO)]);
        let too_much = Margin { validity: seconds(11), lease: seconds(10) };
        assert_eq!(too_much.trade().next(), None);
    }
}
