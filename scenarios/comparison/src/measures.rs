//! The metrics of many runs, as one report row. All values are integers.

use crate::estimate::{Estimate, middle, ratio, share};
use locklab_contract::goal::Goal;
use locklab_contract::time::nanos;
use locklab_core::spec::JobCounts;
use locklab_scenarios::judge::{Expectations, Latencies, PooledMeasures, RunCounts, Totals};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The metrics of all runs of one protocol in one scenario. Times are simulated.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MeasureRow {
    /// The protocol.
    pub protocol: String,
    /// The scenario.
    pub scenario: String,
    /// The number of runs.
    pub runs: u64,
    /// The number of requested runs that were not executed.
    pub missing_runs: u64,
    /// The goals that some run of this protocol should reach here.
    pub goals: BTreeSet<Goal>,
    /// The goals that some run reached.
    pub reached: BTreeSet<Goal>,
    /// The number of locks that were granted.
    pub grants: u64,
    /// The acquire latency, with a relative precision of 1/32; `None` if there was no grant.
    pub acquire_latency: Option<Latencies>,
    /// The confidence intervals for the medians of these quantiles across runs; `None` if there are
    /// too few runs.
    pub acquire_latency_of_runs: Option<LatencyRanges>,
    /// The share of waiting time that ended with a grant within the progress bound, in thousandths;
    /// `None` if no client waited.
    pub availability_permille: Option<Estimate>,
    /// The number of messages that each grant took, in thousandths of a message; `None` without a
    /// grant.
    pub messages_per_grant_milli: Option<Estimate>,
    /// The number of disk writes that each grant took, in thousandths of a write; `None` without a
    /// grant.
    pub disk_writes_per_grant_milli: Option<Estimate>,
    /// The number of operations that the storage rejected because of a stale token.
    pub rejected_stale: u64,
    /// The share of writes to the protected data that were lost, in thousandths; `None` if no write
    /// was lost.
    pub lost_updates_permille: Option<Estimate>,
    /// The counts of jobs that were due, run, and run again.
    pub jobs: JobCounts,
    /// The quantiles, across runs, of the time from the heal to the first grant; `None` if no run
    /// had such a grant.
    pub recovery: Option<Latencies>,
    /// The confidence interval for the median recovery time, in nanoseconds; `None` if there are
    /// too few runs.
    pub recovery_of_runs: Option<(u64, u64)>,
    /// The raw counts from which these metrics are computed.
    pub pooled: PooledMeasures,
}

/// For each latency quantile, the 95 % confidence interval for its median across runs, in
/// nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LatencyRanges {
    /// The interval for the median.
    pub p50: (u64, u64),
    /// The interval for the 90th percentile.
    pub p90: (u64, u64),
    /// The interval for the 99th percentile.
    pub p99: (u64, u64),
    /// The interval for the maximum.
    pub max: (u64, u64),
}

impl LatencyRanges {
    fn of(runs: &BTreeMap<u64, RunCounts>) -> Option<Self> {
        let range = |of: fn(&Latencies) -> Duration| {
            middle(
                runs.values().filter_map(|run| Some(nanos(of(run.latencies.as_ref()?)))).collect(),
            )
        };
        Some(Self {
            p50: range(|latencies| latencies.p50)?,
            p90: range(|latencies| latencies.p90)?,
            p99: range(|latencies| latencies.p99)?,
            max: range(|latencies| latencies.max)?,
        })
    }
}

impl MeasureRow {
    /// Computes the row for the runs of one lock in one scenario.
    pub fn of(expectations: &Expectations, totals: &Totals) -> Self {
        let Expectations { protocol, scenario, goals, .. } = expectations;
        let pooled = &totals.measures;
        let runs = &pooled.runs;
        let longest = runs.values().filter_map(|run| run.latencies.map(|of| of.max)).max();
        let recoveries: Vec<u64> =
            runs.values().filter_map(|run| run.recovery.map(nanos)).collect();
        let mut counted: BTreeMap<u64, u64> = BTreeMap::new();
        for recovery in &recoveries {
            *counted.entry(*recovery).or_default() += 1;
        }
        let sum = |of: fn(&RunCounts) -> u64| runs.values().map(of).fold(0, u64::saturating_add);
        let sums = |of: fn(&RunCounts) -> (u64, u64)| {
            ratio(&runs.values().map(of).collect::<Vec<(u64, u64)>>())
        };
        let updates = Vec::from_iter(runs.values().map(|run| (run.updates.lost, run.updates.made)));
        let micros = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        let availability = ratio(
            &runs
                .values()
                .map(|run| (micros(run.served), micros(run.waited)))
                .collect::<Vec<(u64, u64)>>(),
        );
        Self {
            protocol: protocol.clone(),
            scenario: scenario.clone(),
            runs: totals.runs(),
            missing_runs: totals.missing(),
            goals: goals.clone(),
            reached: totals.reached().clone(),
            grants: sum(|run| run.grants),
            acquire_latency: Latencies::of(&pooled.latencies, longest),
            acquire_latency_of_runs: LatencyRanges::of(runs),
            availability_permille: availability.map(Estimate::at_most_whole),
            messages_per_grant_milli: sums(|run| (run.messages, run.grants)),
            disk_writes_per_grant_milli: sums(|run| (run.disk_writes.unwrap_or(0), run.grants))
                .filter(|_| runs.values().all(|run| run.disk_writes.is_some())),
            rejected_stale: sum(|run| run.rejected_stale),
            lost_updates_permille: share(&updates).filter(|_| sum(|run| run.updates.lost) > 0),
            jobs: JobCounts {
                due: sum(|run| run.jobs.due),
                run: sum(|run| run.jobs.run),
                run_again: sum(|run| run.jobs.run_again),
            },
            recovery: Latencies::of(&counted, None),
            recovery_of_runs: middle(recoveries),
            pooled: pooled.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_millis(millis: impl IntoIterator<Item = u64>) -> Option<Latencies> {
        let mut counted = BTreeMap::new();
        for one in millis {
            *counted.entry(one * 1_000_000).or_default() += 1;
        }
        Latencies::of(&counted, None)
    }

    #[test]
    fn quantiles_use_the_nearest_rank() {
        let latencies = of_millis(1..=200).expect("there are some");
        assert_eq!(latencies.p50, Duration::from_millis(100));
        assert_eq!(latencies.p90, Duration::from_millis(180));
        assert_eq!(latencies.p99, Duration::from_millis(198));
        assert_eq!(latencies.max, Duration::from_millis(200));
        assert_eq!(of_millis([]), None);
        let one = of_millis([7]).expect("there is one");
        assert_eq!((one.p50, one.max), (Duration::from_millis(7), Duration::from_millis(7)));
    }
}
