//! The metrics of one lock in one scenario.

use super::cell::guarantee;
use super::{ReportCell, upgrade};
use crate::read::ReadError;
use locklab_comparison::estimate::Estimate;
use locklab_comparison::measures::{LatencyRanges, MeasureRow};
use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use locklab_contract::time::nanos;
use locklab_core::spec::JobCounts;
use locklab_scenarios::judge::{
    Expectations, Latencies, PooledMeasures, RunCounts, SecondCounts, Totals, VerdictCounts,
};
use locklab_sim::updates::Updates;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The metrics of one lock in one scenario.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportMeasures {
    /// The protocol.
    pub protocol: String,
    /// The scenario.
    pub scenario: String,
    /// The number of runs.
    pub runs: u64,
    /// The number of requested runs that were not completed.
    pub missing_runs: u64,
    /// The goals that some run of this protocol should reach here.
    pub goals: Vec<String>,
    /// The goals that some run reached.
    pub reached: Vec<String>,
    /// The number of locks that were granted.
    pub grants: u64,
    /// Acquire latency over all grants; `null` if there were none.
    pub acquire_latency: Option<Quantiles>,
    /// The share of waiting time that ended in a grant within the progress bound, in thousandths;
    /// `null` if no client waited.
    pub availability_permille: Option<Amount>,
    /// Messages per grant, in thousandths; `null` without a grant.
    pub messages_per_grant_permille: Option<Amount>,
    /// Disk writes per grant, in thousandths; `null` without a grant, and for real servers.
    pub disk_writes_per_grant_permille: Option<Amount>,
    /// The number of operations that the storage rejected because of a stale token.
    pub rejected_stale: u64,
    /// The share of updates that were lost, in thousandths; omitted if zero.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost_updates_permille: Option<Amount>,
    /// The scheduled jobs; omitted if there were none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jobs: Option<ReportJobs>,
    /// The time from the heal to the first grant, across runs; `null` if there was no grant.
    pub recovery: Option<Quantiles>,
    /// The 95 % confidence interval of the median recovery time; `null` with too few runs.
    pub recovery_middle_run: Option<(u64, u64)>,
    /// How often each kind of fault took effect.
    #[serde(rename = "bites")]
    pub hits: BTreeMap<String, u64>,
    /// For each kind of fault, the number of runs in which it was healed early; omitted if empty.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub cut_short: BTreeMap<String, u64>,
    /// A histogram of acquire latency: pairs of nanoseconds (rounded up by at most 1/32) and count.
    pub latencies: Vec<(u64, u64)>,
    /// Availability per second.
    pub seconds: ReportSeconds,
    /// Every run.
    pub by_run: ReportRuns,
}

/// Counts of scheduled job occurrences.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportJobs {
    /// The number of occurrences that were due.
    pub due: u64,
    /// The number that no client ran.
    pub missed: u64,
    /// The number of duplicate runs.
    pub run_again: u64,
}

impl ReportJobs {
    /// Reports these counts; `None` if no job was due.
    fn of(jobs: JobCounts) -> Option<Self> {
        let JobCounts { due, run_again, .. } = jobs;
        (due > 0).then_some(Self { due, missed: jobs.missed(), run_again })
    }
}

/// Quantiles of durations.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Quantiles {
    /// The median.
    pub p50: u64,
    /// The 90th percentile.
    pub p90: u64,
    /// The 99th percentile.
    pub p99: u64,
    /// The longest.
    pub max: u64,
    /// The 95 % confidence intervals of each quantile's median across runs; `null` with too few
    /// runs.
    pub middle_run: Option<Amounts>,
}

/// Lower and upper bounds of four quantiles.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Amounts {
    /// The range of the median.
    pub p50: (u64, u64),
    /// The range of the 90th percentile.
    pub p90: (u64, u64),
    /// The range of the 99th percentile.
    pub p99: (u64, u64),
    /// The range of the maximum.
    pub max: (u64, u64),
}

/// An estimate with its confidence interval.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Amount {
    /// The number.
    pub value: u64,
    /// The 95 % confidence interval; `null` with too few runs.
    pub within: Option<(u64, u64)>,
}

/// Per-second columns. Seconds with no waiting client and no active fault are omitted.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportSeconds {
    /// The seconds.
    pub second: Vec<u64>,
    /// The milliseconds that clients spent waiting, summed over all runs.
    pub waited_ms: Vec<u64>,
    /// The part of that time that belongs to waits within the progress bound.
    pub served_ms: Vec<u64>,
    /// The number of runs with an active fault.
    pub faulty_runs: Vec<u64>,
}

/// Per-run columns, ordered by seed.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportRuns {
    /// The seeds, in ascending order.
    pub seed: Vec<u64>,
    /// The number of locks that were granted.
    pub grants: Vec<u64>,
    /// The number of messages sent, excluding storage traffic.
    pub messages: Vec<u64>,
    /// The number of messages due to heartbeats between servers (two for each, with its response); omitted if there were none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub heartbeats: Vec<u64>,
    /// The number of critical sections that were aborted because their lock was lost; omitted if none was.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub aborted: Vec<u64>,
    /// The number of disk writes that the servers made; empty if Locklab cannot see them.
    pub disk_writes: Vec<u64>,
    /// The number of server disk syncs; omitted if there were none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub syncs: Vec<u64>,
    /// The number of operations that the storage rejected because of a stale token.
    pub rejected_stale: Vec<u64>,
    /// The number of writes to the protected data; omitted if there were none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub updates: Vec<u64>,
    /// The number of lost updates; omitted if there were none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost_updates: Vec<u64>,
    /// Scheduled jobs: occurrences due, occurrences run, and duplicate runs; omitted if there were
    /// none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub jobs: Vec<(u64, u64, u64)>,
    /// The waiting time that ended with a grant within the bound.
    pub served: Vec<u64>,
    /// The time in which some client waited.
    pub waited: Vec<u64>,
    /// Acquire latency: p50, p90, p99 and maximum; `null` without a grant.
    pub latency: Vec<Option<(u64, u64, u64, u64)>>,
    /// The time from the heal to the first grant, if one came.
    pub recovery: Vec<Option<u64>>,
    /// The violated guarantees.
    pub broken: Vec<Vec<String>>,
}

impl From<&MeasureRow> for ReportMeasures {
    fn from(row: &MeasureRow) -> Self {
        let names = |goals: &BTreeSet<Goal>| goals.iter().map(|goal| goal.name().into()).collect();
        let ranges = |ranges: LatencyRanges| Amounts {
            p50: ranges.p50,
            p90: ranges.p90,
            p99: ranges.p99,
            max: ranges.max,
        };
        let quantiles = |of: Latencies, middle_run| Quantiles {
            p50: nanos(of.p50),
            p90: nanos(of.p90),
            p99: nanos(of.p99),
            max: nanos(of.max),
            middle_run,
        };
        let acquire = row.acquire_latency_of_runs.map(ranges);
        Self {
            protocol: row.protocol.clone(),
            scenario: row.scenario.clone(),
            runs: row.runs,
            missing_runs: row.missing_runs,
            goals: names(&row.goals),
            reached: names(&row.reached),
            grants: row.grants,
            acquire_latency: row.acquire_latency.map(|of| quantiles(of, acquire)),
            availability_permille: row.availability_permille.map(Amount::from),
            messages_per_grant_permille: row.messages_per_grant_milli.map(Amount::from),
            disk_writes_per_grant_permille: row.disk_writes_per_grant_milli.map(Amount::from),
            rejected_stale: row.rejected_stale,
            lost_updates_permille: row.lost_updates_permille.map(Amount::from),
            jobs: ReportJobs::of(row.jobs),
            recovery: row.recovery.map(|of| quantiles(of, None)),
            recovery_middle_run: row.recovery_of_runs,
            hits: row.pooled.hits.clone(),
            cut_short: row.pooled.cut_short.clone(),
            latencies: row.pooled.latencies.iter().map(|(time, count)| (*time, *count)).collect(),
            seconds: ReportSeconds::from(&row.pooled.seconds),
            by_run: ReportRuns::from(&row.pooled.runs),
        }
    }
}

impl From<Estimate> for Amount {
    fn from(estimate: Estimate) -> Self {
        Self { value: estimate.value, within: estimate.within }
    }
}

impl From<&BTreeMap<u64, SecondCounts>> for ReportSeconds {
    fn from(seconds: &BTreeMap<u64, SecondCounts>) -> Self {
        Self {
            second: seconds.keys().copied().collect(),
            waited_ms: seconds.values().map(|second| second.waited).collect(),
            served_ms: seconds.values().map(|second| second.served).collect(),
            faulty_runs: seconds.values().map(|second| second.faulty).collect(),
        }
    }
}

impl From<&BTreeMap<u64, RunCounts>> for ReportRuns {
    fn from(runs: &BTreeMap<u64, RunCounts>) -> Self {
        let latency = |of: &Latencies| (nanos(of.p50), nanos(of.p90), nanos(of.p99), nanos(of.max));
        let names = |run: &RunCounts| run.broken.iter().map(|one| one.name().into()).collect();
        Self {
            seed: runs.keys().copied().collect(),
            grants: runs.values().map(|run| run.grants).collect(),
            messages: runs.values().map(|run| run.messages).collect(),
            heartbeats: unless_zero(runs.values().map(|run| run.heartbeats)),
            aborted: unless_zero(runs.values().map(|run| run.aborted)),
            disk_writes: Option::from_iter(runs.values().map(|run| run.disk_writes))
                .unwrap_or_default(),
            syncs: unless_zero(runs.values().map(|run| run.syncs)),
            rejected_stale: runs.values().map(|run| run.rejected_stale).collect(),
            updates: unless_zero(runs.values().map(|run| run.updates.made)),
            lost_updates: unless_zero(runs.values().map(|run| run.updates.lost)),
            jobs: unless_zero(runs.values().map(|run| {
                let JobCounts { due, run, run_again } = run.jobs;
                (due, run, run_again)
            })),
            served: runs.values().map(|run| nanos(run.served)).collect(),
            waited: runs.values().map(|run| nanos(run.waited)).collect(),
            latency: runs.values().map(|run| run.latencies.as_ref().map(latency)).collect(),
            recovery: runs.values().map(|run| run.recovery.map(nanos)).collect(),
            broken: runs.values().map(names).collect(),
        }
    }
}

/// A column, which is left out if nothing is in it.
fn unless_zero<T: Default + PartialEq>(column: impl Iterator<Item = T>) -> Vec<T> {
    let column: Vec<T> = column.collect();
    let is_empty = column.iter().all(|value| *value == T::default());
    if is_empty { Vec::new() } else { column }
}

impl ReportMeasures {
    /// Checks that its numbers are what its runs add up to, with these cells of the same pair.
    pub(super) fn is_sound<'a>(
        &self,
        cells: impl Iterator<Item = &'a ReportCell>,
    ) -> Result<(), ReadError> {
        let totals = self.totals(cells)?;
        if totals.runs() != self.runs {
            let (said, found) = (self.runs, totals.runs());
            return self.contradicts(&format!("it has {found} runs but declares {said}"));
        }
        let (protocol, scenario) = (self.protocol.clone(), self.scenario.clone());
        let goals = goals(&self.goals)?;
        let known = Expectations { protocol, scenario, goals, ..Expectations::default() };
        let mut expected = Self::from(&MeasureRow::of(&known, &totals));
        if let (Some(computed), Some(stored)) =
            (&mut expected.lost_updates_permille, self.lost_updates_permille)
        {
            upgrade::accept_narrower_interval(computed, stored);
        }
        if expected == *self {
            Ok(())
        } else {
            self.contradicts("its totals do not match its runs")
        }
    }

    /// The runs of which this is the record, with these cells of the same pair. They can be
    /// merged with those of other seeds and judged again.
    ///
    /// # Errors
    ///
    /// If the record contradicts itself, or names what this version does not know.
    pub(crate) fn totals<'a>(
        &self,
        cells: impl Iterator<Item = &'a ReportCell>,
    ) -> Result<Totals, ReadError> {
        let mut guarantees = BTreeMap::new();
        for cell in cells {
            let counts = cell.counts();
            if counts != VerdictCounts::default() {
                guarantees.insert(cell.guarantee()?, counts);
            }
        }
        let Some(runs) = self.by_run.runs()? else {
            return self.contradicts("its per-run columns differ in length");
        };
        let Some(seconds) = self.seconds.seconds() else {
            return self.contradicts("its per-second columns differ in length");
        };
        let latencies = self.latencies.iter().copied().collect();
        let (hits, cut_short) = (self.hits.clone(), self.cut_short.clone());
        let measures = PooledMeasures { runs, latencies, seconds, hits, cut_short };
        let (missing, reached) = (self.missing_runs, goals(&self.reached)?);
        Ok(Totals { missing, guarantees, reached, measures })
    }

    /// The goals that some run should reach.
    pub(crate) fn wanted_goals(&self) -> Result<BTreeSet<Goal>, ReadError> {
        goals(&self.goals)
    }

    fn contradicts<T>(&self, what: &str) -> Result<T, ReadError> {
        let (protocol, scenario) = (&self.protocol, &self.scenario);
        Err(ReadError::Invalid(format!("inconsistent data for {protocol} in {scenario}: {what}")))
    }
}

impl ReportSeconds {
    fn seconds(&self) -> Option<BTreeMap<u64, SecondCounts>> {
        let rows = self.second.len();
        let columns = [&self.waited_ms, &self.served_ms, &self.faulty_runs];
        let second = |row: usize| {
            let [waited, served, faulty] = columns.map(|column| column[row]);
            (self.second[row], SecondCounts { waited, served, faulty })
        };
        columns.iter().all(|column| column.len() == rows).then(|| (0..rows).map(second).collect())
    }
}

impl ReportRuns {
    /// The runs by their seeds; `None` if the columns differ in length or a seed is there twice.
    fn runs(&self) -> Result<Option<BTreeMap<u64, RunCounts>>, ReadError> {
        let rows = self.seed.len();
        let numbers =
            [&self.grants, &self.messages, &self.rejected_stale, &self.served, &self.waited];
        let others = [self.latency.len(), self.recovery.len(), self.broken.len()];
        let mut lengths = numbers.iter().map(|column| column.len()).chain(others);
        let optional = [
            &self.disk_writes,
            &self.syncs,
            &self.updates,
            &self.lost_updates,
            &self.heartbeats,
            &self.aborted,
        ];
        let optional = optional.map(Vec::len).into_iter().chain([self.jobs.len()]);
        let mut left_out = optional.filter(|length| *length > 0);
        if !lengths.all(|length| length == rows) || !left_out.all(|length| length == rows) {
            return Ok(None);
        }
        let time = Duration::from_nanos;
        let mut runs = BTreeMap::new();
        for (row, seed) in self.seed.iter().enumerate() {
            let names = self.broken[row].iter();
            let broken: Result<BTreeSet<Guarantee>, ReadError> =
                names.map(|name| guarantee(name)).collect();
            let [grants, messages, rejected_stale, served, waited] =
                numbers.map(|column| column[row]);
            let number = |column: &[u64]| column.get(row).copied().unwrap_or_default();
            let (due, run, run_again) = self.jobs.get(row).copied().unwrap_or_default();
            let run = RunCounts {
                grants,
                messages,
                heartbeats: number(&self.heartbeats),
                aborted: number(&self.aborted),
                disk_writes: self.disk_writes.get(row).copied(),
                syncs: number(&self.syncs),
                rejected_stale,
                updates: Updates { made: number(&self.updates), lost: number(&self.lost_updates) },
                jobs: JobCounts { due, run, run_again },
                served: time(served),
                waited: time(waited),
                latencies: self.latency[row].map(|(p50, p90, p99, max)| Latencies {
                    p50: time(p50),
                    p90: time(p90),
                    p99: time(p99),
                    max: time(max),
                }),
                recovery: self.recovery[row].map(time),
                broken: broken?,
            };
            runs.insert(*seed, run);
        }
        Ok((runs.len() == rows).then_some(runs))
    }
}

/// The goals with these names.
fn goals(names: &[String]) -> Result<BTreeSet<Goal>, ReadError> {
    let goal = |name: &String| {
        let found = Goal::ALL.into_iter().find(|goal| goal.name() == name.as_str());
        found.ok_or_else(|| ReadError::Invalid(format!("unknown goal `{name}`")))
    };
    names.iter().map(goal).collect()
}
