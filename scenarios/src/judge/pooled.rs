//! Mergeable totals over many runs, so that shards add up to the same result as a single run.

use locklab_contract::contract::Guarantee;
use locklab_contract::time::Time;
use locklab_core::spec::JobCounts;
use locklab_sim::measures::{Measures, WaitCounts, rounded, second_of};
use locklab_sim::outcome::Hits;
use locklab_sim::updates::Updates;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The counts of many runs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct PooledMeasures {
    /// The counts of each run, by seed.
    pub runs: BTreeMap<u64, RunCounts>,
    /// A histogram of acquire latencies, keyed by [rounded] nanoseconds.
    pub latencies: BTreeMap<u64, u64>,
    /// The waiting times and faults in each second of simulated time. Seconds without a waiter or a
    /// fault are omitted.
    pub seconds: BTreeMap<u64, SecondCounts>,
    /// The number of times that faults of each kind took effect.
    pub hits: BTreeMap<String, u64>,
    /// For each kind of fault, the number of runs in which the heal ended it early.
    pub cut_short: BTreeMap<String, u64>,
}

/// The counts of one run.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RunCounts {
    /// The number of locks that were granted.
    pub grants: u64,
    /// The number of messages that were sent, excluding storage messages.
    pub messages: u64,
    /// The number of messages due to heartbeats between servers: two for each, with its response.
    pub heartbeats: u64,
    /// The number of critical sections that were aborted because their lock was lost.
    pub aborted: u64,
    /// The number of disk writes that the servers made; `None` if the host cannot see them.
    pub disk_writes: Option<u64>,
    /// The number of times that the servers synced their disks.
    pub syncs: u64,
    /// The number of operations that the storage rejected because of a stale token.
    pub rejected_stale: u64,
    /// The writes to the protected data, and how many of them were lost.
    pub updates: Updates,
    /// The counts of jobs that were due, run, and run again.
    pub jobs: JobCounts,
    /// The waiting time that ended with a grant within the bound.
    pub served: Duration,
    /// The time in which some client waited.
    pub waited: Duration,
    /// The acquire latency. It is exact unless there are thousands of grants, in which case all
    /// values except the maximum are [rounded].
    pub latencies: Option<Latencies>,
    /// The time from the heal to the first grant, if one came.
    pub recovery: Option<Duration>,
    /// The guarantees that were violated.
    pub broken: BTreeSet<Guarantee>,
}

/// One second of simulated time, over many runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct SecondCounts {
    /// The time that clients waited during this second, in milliseconds.
    pub waited: u64,
    /// The part of `waited` that belongs to waits that ended with a grant within the bound.
    pub served: u64,
    /// The number of runs in which a fault was active during this second.
    pub faulty: u64,
}

impl PooledMeasures {
    /// Creates the counts of a single run.
    pub(super) fn of(
        seed: u64,
        measures: &Measures,
        hits: &[Hits],
        broken: BTreeSet<Guarantee>,
        end: Time,
    ) -> Self {
        let mut pooled = Self::default();
        let latencies = &measures.acquire_latencies;
        let by_length = latencies.by_length();
        for (latency, count) in &by_length {
            *pooled.latencies.entry(rounded(*latency)).or_default() += count;
        }
        let run = RunCounts {
            grants: latencies.count(),
            messages: measures.messages,
            heartbeats: measures.heartbeats,
            aborted: measures.aborted,
            disk_writes: Some(measures.disk_writes),
            syncs: measures.syncs,
            rejected_stale: measures.rejected_stale,
            updates: measures.updates,
            jobs: measures.jobs,
            served: measures.served,
            waited: measures.waited,
            latencies: Latencies::of(&by_length, latencies.longest()),
            recovery: measures.recovery,
            broken,
        };
        pooled.runs.insert(seed, run);
        for hits in hits {
            *pooled.hits.entry(hits.kind.to_owned()).or_default() += hits.count;
        }
        let cut_short = hits.iter().filter(|hits| hits.cut_short.is_some());
        pooled.cut_short = cut_short.map(|hits| (hits.kind.to_owned(), 1)).collect();
        pooled.spread(measures, hits, end);
        pooled
    }

    /// Adds the waits and faults of one run to the per-second counts.
    fn spread(&mut self, measures: &Measures, hits: &[Hits], end: Time) {
        let waited = (0..).zip(&measures.seconds).filter(|(_, second)| second.waited > 0);
        self.seconds.extend(waited.map(|(number, second)| {
            let WaitCounts { waited, served } = *second;
            (number, SecondCounts { waited, served, faulty: 0 })
        }));
        let mut faulty: BTreeSet<u64> = BTreeSet::new();
        for hits in hits {
            let Some(injected) = hits.injected else { continue };
            let ended = hits.ended.unwrap_or(end);
            faulty.extend(second_of(injected)..=second_of(ended));
        }
        for second in faulty {
            self.seconds.entry(second).or_default().faulty += 1;
        }
    }

    /// Adds the counts of other runs. The seeds must be disjoint: a shared seed would count once in
    /// `runs`, but twice in the other totals.
    pub(super) fn merge(&mut self, other: Self) {
        self.runs.extend(other.runs);
        add_all(&mut self.latencies, other.latencies);
        add_all(&mut self.hits, other.hits);
        add_all(&mut self.cut_short, other.cut_short);
        for (second, more) in other.seconds {
            let second = self.seconds.entry(second).or_default();
            second.waited += more.waited;
            second.served += more.served;
            second.faulty += more.faulty;
        }
    }
}

fn add_all<K: Ord>(counts: &mut BTreeMap<K, u64>, more: BTreeMap<K, u64>) {
    for (key, count) in more {
        *counts.entry(key).or_default() += count;
    }
}

/// Quantiles of durations, by the nearest-rank method.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Latencies {
    /// The median.
    pub p50: Duration,
    /// The 90th percentile.
    pub p90: Duration,
    /// The 99th percentile.
    pub p99: Duration,
    /// The maximum.
    pub max: Duration,
}

impl Latencies {
    /// Computes the quantiles of a histogram keyed by nanoseconds. If `longest` is given, it is the
    /// maximum and caps all quantiles.
    pub fn of(counted: &BTreeMap<u64, u64>, longest: Option<Duration>) -> Option<Self> {
        let total: u128 = counted.values().map(|count| u128::from(*count)).sum();
        let (last, _) = counted.last_key_value()?;
        let max = longest.unwrap_or(Duration::from_nanos(*last));
        let quantile = |percent: u64| {
            let rank = (total * u128::from(percent)).div_ceil(100);
            let mut seen = 0_u128;
            let found = counted.iter().find(|(_, count)| {
                seen += u128::from(**count);
                seen >= rank
            });
            found.map_or(max, |(nanos, _)| Duration::from_nanos(*nanos).min(max))
        };
        Some(Self { p50: quantile(50), p90: quantile(90), p99: quantile(99), max })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(seed: u64, latency: u64, recovery: Option<u64>) -> PooledMeasures {
        let bound = Duration::from_secs(2);
        let mut measures = Measures::default();
        measures.wait_ended(Time::ZERO, Time(latency * 1_000_000), true, bound);
        measures.recovery = recovery.map(Duration::from_millis);
        let injected = Some(Time(1_000_000_000));
        let hits = [Hits { kind: "pause", injected, count: latency, ..Hits::default() }];
        PooledMeasures::of(seed, &measures, &hits, BTreeSet::new(), Time(2_000_000_000))
    }

    #[test]
    fn pooling_does_not_depend_on_the_order() {
        let mut forth = run(1, 1, Some(3));
        forth.merge(run(2, 2, None));
        let mut back = run(2, 2, None);
        back.merge(run(1, 1, Some(3)));
        assert_eq!(forth, back);
        assert_eq!(forth.hits["pause"], 3);
        assert_eq!(forth.runs.keys().copied().collect::<Vec<u64>>(), [1, 2]);
    }

    #[test]
    fn waits_and_faults_are_counted_per_second() {
        let served = run(1, 1500, None).seconds;
        assert_eq!(served[&0], SecondCounts { waited: 1000, served: 1000, faulty: 0 });
        assert_eq!(served[&1], SecondCounts { waited: 500, served: 500, faulty: 1 });
        assert_eq!(served[&2], SecondCounts { waited: 0, served: 0, faulty: 1 });
        let late = run(1, 2500, None).seconds;
        assert_eq!(late[&0], SecondCounts { waited: 1000, served: 0, faulty: 0 });
    }
}
