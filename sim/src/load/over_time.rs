//! Per-second load metrics, which show queue growth and recovery that a run-wide mean hides.

use crate::resolution::{rounded, second_of};
use locklab_contract::time::{Time, nanos};
use std::collections::BTreeMap;
use std::time::Duration;

/// The load in each second of a run. Everything after the first hour is aggregated in the last
/// entry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct LoadOverTime(pub Vec<SecondLoad>);

/// The load in one second. Latencies are histograms, keyed by [rounded] nanoseconds.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct SecondLoad {
    /// The latencies of the acquires that were granted in this second.
    pub acquires: BTreeMap<u64, u64>,
    /// The latencies of the releases that completed in this second.
    pub releases: BTreeMap<u64, u64>,
    /// The busy time of the busiest server.
    pub busy: Duration,
}

impl LoadOverTime {
    /// Records an acquire that was due at `since` and granted at `until`.
    pub(crate) fn add_acquire(&mut self, since: Time, until: Time) {
        let second = entry(&mut self.0, second_of(until));
        *second.acquires.entry(rounded(nanos(until.since(since)))).or_default() += 1;
    }

    /// Records a release that started at `since` and completed at `until`.
    pub(crate) fn add_release(&mut self, since: Time, until: Time) {
        let second = entry(&mut self.0, second_of(until));
        *second.releases.entry(rounded(nanos(until.since(since)))).or_default() += 1;
    }

    /// Adds a server's busy time in each second.
    pub(crate) fn add_server(&mut self, busy: &[Duration]) {
        for (number, busy) in (0..).zip(busy) {
            let second = entry(&mut self.0, number);
            second.busy = second.busy.max(*busy);
        }
    }
}

/// Adds the period from `since` to `until` to the per-second totals that it overlaps.
pub(super) fn spread(mut since: Time, until: Time, seconds: &mut Vec<Duration>) {
    for second in second_of(since)..second_of(until) {
        let next = Time::ZERO + Duration::from_secs(second + 1);
        *entry(seconds, second) += next.since(since);
        since = next;
    }
    *entry(seconds, second_of(until)) += until.since(since);
}

fn entry<T: Default>(seconds: &mut Vec<T>, second: u64) -> &mut T {
    let second = usize::try_from(second).expect("an hour is not long");
    if seconds.len() <= second {
        seconds.resize_with(second + 1, T::default);
    }
    &mut seconds[second]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_is_split_across_the_seconds_that_it_spans() {
        let at = |millis| Time::ZERO + Duration::from_millis(millis);
        let mut seconds = Vec::new();
        spread(at(1_800), at(3_100), &mut seconds);
        spread(at(3_200), at(3_250), &mut seconds);
        assert_eq!(seconds, [0, 200, 1_000, 150].map(Duration::from_millis));
    }
}
