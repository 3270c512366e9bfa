//! Computes the safety margin of a lease under clock drift.

use crate::family::InvalidSetting;
use crate::time::nanos;
use std::time::Duration;

/// Returns `duration * numerator / denominator`, rounded down to nanoseconds.
pub fn percent(duration: Duration, numerator: u32, denominator: u32) -> Duration {
    let whole = u128::from(nanos(duration)) * u128::from(numerator) / u128::from(denominator);
    Duration::from_nanos(u64::try_from(whole).unwrap_or(u64::MAX))
}

/// The minimum validity of a lease. With less, a client's grants expire before it can use them, and
/// it retries forever.
const MIN_VALIDITY: Duration = Duration::from_millis(1);

/// Rejects a lease that leaves a client too little validity.
///
/// # Errors
///
/// Returns the key of the lease setting and the reason.
pub fn check_validity(lease: Duration, validity: Duration) -> Result<(), InvalidSetting> {
    if validity >= MIN_VALIDITY {
        return Ok(());
    }
    let why = format!(
        "is {lease:?}, which leaves clients only {validity:?} after the drift margin \
             (`drift_percent`)"
    );
    Err(InvalidSetting::new("lease", why))
}

/// The validity and the length of a lease: the difference is the margin.
#[derive(Clone, Copy, Debug)]
pub struct Margin {
    /// How long the holder relies on the lease, on its own clock.
    pub validity: Duration,
    /// The lease duration, on the clock of the server that expires it.
    pub lease: Duration,
}

impl Margin {
    /// Returns the margin for clients that are documented to leave `drift_percent` percent of the
    /// lease, plus `rounding`, unused.
    ///
    /// The margin is computed here instead of by the clients. A client that relies on its lease for
    /// longer than documented then violates its promises instead of weakening them.
    pub fn documented(lease: Duration, drift_percent: u32, rounding: Duration) -> Self {
        let unused = percent(lease, drift_percent.min(100), 100) + rounding;
        Self { validity: lease.saturating_sub(unused), lease }
    }

    /// Returns the real time between the end of the validity and the expiry of the lease, if the
    /// holder's clock is slow and the server's is fast by `rate` percent; `None` if the lease may
    /// expire first.
    ///
    /// A clock that is slow by a rate `r` takes `V / (1 - r)` of real time to count the validity
    /// `V`. A clock that is fast takes `L / (1 + r)` to count the lease `L`.
    pub fn slack(self, rate: u32) -> Option<Duration> {
        let slowest = percent(self.validity, 100, 100_u32.checked_sub(rate)?);
        percent(self.lease, 100, 100 + rate).checked_sub(slowest)
    }

    /// Returns the largest clock drift, in percent, that the margin covers.
    pub fn rate_bound(self) -> u32 {
        (0..100).take_while(|rate| self.slack(*rate).is_some()).last().unwrap_or(0)
    }

    /// Returns pairs of a clock drift and the slack that it leaves, for no drift, half of the
    /// bound, and the bound.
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
