//! Metrics collected during a run.
//!
//! Memory use is bounded for runs of any length. The first few thousand durations are stored
//! exactly; beyond that, all durations are counted in a histogram. Per-second values cover the
//! first hour, and the remainder is aggregated.

pub use crate::resolution::{rounded, second_of};

use crate::load::{LoadOverTime, ServerLoad};
use crate::resolution::LAST_SECOND;
use crate::updates::Updates;
use locklab_contract::time::{Time, nanos};
use locklab_core::spec::JobCounts;
use std::collections::BTreeMap;
use std::time::Duration;

const MILLI: u64 = 1_000_000;

/// The maximum number of durations that are stored exactly.
const EXACT: usize = 4_096;

/// The metrics of a run. Times are simulated.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Measures {
    /// The acquire latency of each grant.
    pub acquire_latencies: Durations,
    /// The steady-state acquire latencies of an open-loop workload. They exclude each client's
    /// first grant and waits in the first two seconds, while servers elect a leader and clients
    /// open sessions.
    pub settled_latencies: Durations,
    /// The latency of each release; recorded only for open-loop workloads.
    pub release_latencies: Durations,
    /// How long each client or critical section that was still waiting at the end of the run had
    /// waited.
    pub unserved: Durations,
    /// The number of critical sections that arrived in an open-loop workload.
    pub arrivals: u64,
    /// The number of those that were granted their first lock.
    pub served_arrivals: u64,
    /// The waiting time in each second of the run. Everything after the first hour is aggregated in
    /// the last entry.
    pub seconds: Vec<WaitCounts>,
    /// The number of messages sent, excluding storage traffic.
    pub messages: u64,
    /// The number of messages due to heartbeats between servers: two for each, with its response.
    pub heartbeats: u64,
    /// The number of critical sections that were aborted because their lock was lost.
    pub aborted: u64,
    /// The number of disk writes that the servers made.
    pub disk_writes: u64,
    /// The number of disk syncs by the servers.
    pub syncs: u64,
    /// The number of operations that the storage rejected because of a stale token.
    pub rejected_stale: u64,
    /// The writes to the protected data, and how many of them were lost.
    pub updates: Updates,
    /// The jobs that were due, and their outcomes.
    pub jobs: JobCounts,
    /// The part of `waited` that belongs to waits granted within the progress bound.
    pub served: Duration,
    /// The time during which a client was waiting.
    pub waited: Duration,
    /// The time from the heal to the next grant, if there was one.
    pub recovery: Option<Duration>,
    /// The load of each server; empty without service times.
    pub servers: Vec<ServerLoad>,
    /// The load in each second, for open-loop workloads or runs with service times.
    pub load: LoadOverTime,
}

impl Measures {
    /// Records a wait that ended with a grant or with the end of the run. A wait counts as served
    /// if it did not exceed the given bound.
    pub fn wait_ended(&mut self, since: Time, until: Time, granted: bool, bound: Duration) {
        let latency = until.since(since);
        let served = latency <= bound;
        self.waited += latency;
        if served {
            self.served += latency;
        }
        if granted {
            self.acquire_latencies.add(latency);
        } else {
            self.unserved.add(latency);
        }
        for (second, millis) in parts(since, until) {
            let second = usize::try_from(second).expect("an hour is not long");
            if self.seconds.len() <= second {
                self.seconds.resize(second + 1, WaitCounts::default());
            }
            self.seconds[second].waited += millis;
            self.seconds[second].served += if served { millis } else { 0 };
        }
    }
}

/// The waits in one second of a run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct WaitCounts {
    /// The time that clients waited, in milliseconds.
    pub waited: u64,
    /// The part of that time that belongs to waits within the bound.
    pub served: u64,
}

/// Splits a period into `(second, milliseconds)` pairs. Both ends are rounded down to whole
/// milliseconds.
fn parts(since: Time, until: Time) -> impl Iterator<Item = (u64, u64)> {
    let (first, last) = (second_of(since), second_of(until));
    let (since, until) = (since.0 / MILLI, until.0 / MILLI);
    (first..=last).filter_map(move |second| {
        let ends = if second == LAST_SECOND { u64::MAX } else { (second + 1) * 1000 };
        let (from, to) = (since.max(second * 1000), until.min(ends));
        (to > from).then_some((second, to - from))
    })
}

/// A collection of durations with bounded memory use.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Durations {
    /// The exact durations in nanoseconds, in insertion order.
    exact: Vec<u64>,
    /// A histogram keyed by [rounded] nanoseconds; empty until `exact` overflows.
    rounded: BTreeMap<u64, u64>,
    /// The maximum.
    longest: Duration,
}

impl Durations {
    /// Adds a duration.
    pub(crate) fn add(&mut self, duration: Duration) {
        if self.exact.len() == EXACT {
            for duration in self.exact.drain(..) {
                *self.rounded.entry(rounded(duration)).or_default() += 1;
            }
        }
        self.exact.push(nanos(duration));
        self.longest = self.longest.max(duration);
    }

    /// Returns the number of durations.
    pub fn count(&self) -> u64 {
        self.exact.len() as u64 + self.rounded.values().sum::<u64>()
    }

    /// Returns the exact maximum; `None` if the collection is empty.
    pub fn longest(&self) -> Option<Duration> {
        (self.count() > 0).then_some(self.longest)
    }

    /// Returns a histogram keyed by nanoseconds. The keys are exact for up to about four thousand
    /// durations, and [rounded] beyond that.
    pub fn by_length(&self) -> BTreeMap<u64, u64> {
        let few = self.rounded.is_empty();
        let mut counts = self.rounded.clone();
        for duration in &self.exact {
            let length = if few { *duration } else { rounded(*duration) };
            *counts.entry(length).or_default() += 1;
        }
        counts
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::resolution::SECOND;

    const BOUND: Duration = Duration::from_secs(2);

    fn waited(since: u64, until: u64) -> Measures {
        let mut measures = Measures::default();
        measures.wait_ended(Time(since * MILLI), Time(until * MILLI), true, BOUND);
        measures
    }

    #[test]
    fn a_wait_is_split_across_the_seconds_that_it_spans() {
        let served = waited(500, 2_000);
        let half = WaitCounts { waited: 500, served: 500 };
        assert_eq!(served.seconds, [half, WaitCounts { waited: 1000, served: 1000 }]);
        let late = waited(0, 2_500);
        assert_eq!(late.seconds[0], WaitCounts { waited: 1000, served: 0 });
        assert_eq!((late.served, late.waited), (Duration::ZERO, Duration::from_millis(2_500)));
    }

    #[test]
    fn times_after_an_hour_share_the_last_bucket() {
        let mut measures = waited(3_599_000, 3_602_000);
        measures.wait_ended(Time(10_000 * SECOND), Time(10_001 * SECOND), false, BOUND);
        assert_eq!(measures.seconds.len(), 3_601);
        assert_eq!(measures.seconds[3_599], WaitCounts { waited: 1000, served: 0 });
        assert_eq!(measures.seconds[3_600], WaitCounts { waited: 3000, served: 1000 });
        assert_eq!(measures.acquire_latencies.count(), 1);
        assert_eq!(measures.unserved.longest(), Some(Duration::from_secs(1)));
    }

    #[test]
    fn few_durations_are_kept_to_the_nanosecond_and_many_are_rounded() {
        let mut durations = Durations::default();
        assert_eq!(durations.longest(), None);
        for length in 0..EXACT as u64 {
            durations.add(Duration::from_nanos(1_000_003 + length));
        }
        assert_eq!(durations.by_length().len(), EXACT);
        assert_eq!(durations.by_length().first_key_value(), Some((&1_000_003, &1)));
        durations.add(Duration::from_nanos(1_000_003));
        assert_eq!(durations.by_length(), BTreeMap::from([(rounded(1_000_003), EXACT as u64 + 1)]));
        assert_eq!(durations.count(), EXACT as u64 + 1);
        assert_eq!(durations.longest(), Some(Duration::from_nanos(1_000_003 + EXACT as u64 - 1)));
    }

    #[test]
    fn many_durations_use_bounded_memory() {
        let mut durations = Durations::default();
        for length in 0..1_000_000_u64 {
            durations.add(Duration::from_nanos(length * 15_000));
        }
        assert!(durations.exact.capacity() <= EXACT, "{}", durations.exact.capacity());
        assert!(durations.rounded.len() < 1_000, "{}", durations.rounded.len());
        assert_eq!(durations.count(), 1_000_000);
    }
}
