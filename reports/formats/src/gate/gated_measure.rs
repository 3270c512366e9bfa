//! The metrics that the gate compares, and their tolerances.

use crate::report::{Amount, ReportMeasures, ReportRuns};
use locklab_comparison::estimate::ratio;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;

/// A metric that the gate compares.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GatedMeasure {
    /// Grants per run, in thousandths. It is a ratio because uncertain verdicts get more runs.
    Grants,
    /// The median wait for a grant, in nanoseconds.
    WaitMedian,
    /// The 99th percentile of the wait for a grant, in nanoseconds.
    #[serde(rename = "wait-p99")]
    WaitP99,
    /// The share of waiting time that ended in a grant within the progress bound, in thousandths.
    Availability,
    /// Messages per grant, in thousandths.
    Messages,
    /// Disk writes per grant, in thousandths.
    DiskWrites,
    /// Disk syncs per grant, in thousandths, with the tolerance of disk writes. A baseline lists
    /// them apart from the metrics of its pairs.
    #[serde(skip)]
    Syncs,
    /// The median time from the heal to the first grant, in nanoseconds.
    Recovery,
}

/// The value of a metric, with its confidence interval.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BaselineMeasure {
    /// The number.
    pub value: u64,
    /// The 95 % confidence interval, if there are enough runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<(u64, u64)>,
}

/// The tolerance of each metric, in percent of its baseline value; for availability, in percentage
/// points.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Tolerances {
    /// Fewer grants.
    pub grants: u32,
    /// A longer median wait.
    pub wait_median: u32,
    /// A longer 99th percentile of the waits.
    pub wait_p99: u32,
    /// A smaller share.
    pub availability: u32,
    /// More messages.
    pub messages: u32,
    /// More disk writes.
    pub disk_writes: u32,
    /// A longer time.
    pub recovery: u32,
}

impl Default for Tolerances {
    fn default() -> Self {
        Self {
            grants: 20,
            wait_median: 30,
            wait_p99: 50,
            availability: 5,
            messages: 20,
            disk_writes: 20,
            recovery: 50,
        }
    }
}

/// The minimum tolerance of waits and recovery times, because a percentage of a tiny value is
/// meaningless.
const NEARLY_NOTHING: u64 = 50_000_000;

impl GatedMeasure {
    /// The metrics that a baseline has in its pairs.
    pub(crate) const OF_PAIRS: [Self; 7] = [
        Self::Grants,
        Self::WaitMedian,
        Self::WaitP99,
        Self::Availability,
        Self::Messages,
        Self::DiskWrites,
        Self::Recovery,
    ];

    /// Its name.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Grants => "grants",
            Self::WaitMedian => "wait-median",
            Self::WaitP99 => "wait-p99",
            Self::Availability => "availability",
            Self::Messages => "messages",
            Self::DiskWrites => "disk-writes",
            Self::Syncs => "syncs",
            Self::Recovery => "recovery",
        }
    }

    /// Returns the value in a report; `None` if it is undefined.
    pub(crate) fn of(self, row: &ReportMeasures) -> Option<BaselineMeasure> {
        let amount =
            |amount: Amount| BaselineMeasure { value: amount.value, within: amount.within };
        let waits = row.acquire_latency;
        let within = waits.and_then(|waits| waits.middle_run);
        match self {
            Self::Grants => {
                let runs = Vec::from_iter(row.by_run.grants.iter().map(|grants| (*grants, 1)));
                ratio(&runs).map(Amount::from).map(amount)
            }
            Self::WaitMedian => waits.map(|waits| BaselineMeasure {
                value: waits.p50,
                within: within.map(|runs| runs.p50),
            }),
            Self::WaitP99 => waits.map(|waits| BaselineMeasure {
                value: waits.p99,
                within: within.map(|runs| runs.p99),
            }),
            Self::Availability => row.availability_permille.map(amount),
            Self::Messages => row.messages_per_grant_permille.map(amount),
            Self::DiskWrites => row.disk_writes_per_grant_permille.map(amount),
            Self::Syncs => {
                let runs = syncs(&row.by_run).zip(row.by_run.grants.iter().copied());
                ratio(&Vec::from_iter(runs)).map(Amount::from).map(amount)
            }
            Self::Recovery => row.recovery.map(|recovery| BaselineMeasure {
                value: recovery.p50,
                within: row.recovery_middle_run,
            }),
        }
    }

    /// Returns its value in each run that has one, with the run's seed, in ascending order.
    pub(super) fn sorted_samples(self, runs: &ReportRuns) -> Vec<(u64, u64)> {
        let syncs = Vec::from_iter(syncs(runs));
        let value = |run: usize| {
            let permille = |part: &[u64], whole: &[u64]| {
                part.get(run)?.saturating_mul(1000).checked_div(*whole.get(run)?)
            };
            match self {
                Self::Grants => runs.grants.get(run).map(|grants| grants.saturating_mul(1000)),
                Self::WaitMedian => runs.latency.get(run)?.map(|(p50, ..)| p50),
                Self::WaitP99 => runs.latency.get(run)?.map(|(_, _, p99, _)| p99),
                Self::Availability => permille(&runs.served, &runs.waited),
                Self::Messages => permille(&runs.messages, &runs.grants),
                Self::DiskWrites => permille(&runs.disk_writes, &runs.grants),
                Self::Syncs => permille(&syncs, &runs.grants),
                Self::Recovery => *runs.recovery.get(run)?,
            }
        };
        let seeds = runs.seed.iter().enumerate();
        let mut samples =
            Vec::from_iter(seeds.filter_map(|(run, seed)| Some((value(run)?, *seed))));
        samples.sort_unstable();
        samples
    }

    pub(super) fn is_quantile(self) -> bool {
        matches!(self, Self::WaitMedian | Self::WaitP99 | Self::Recovery)
    }

    /// Returns all metrics that are defined for a pair.
    pub(super) fn all_of(row: &ReportMeasures) -> BTreeMap<Self, BaselineMeasure> {
        Self::OF_PAIRS.into_iter().filter_map(|metric| Some((metric, metric.of(row)?))).collect()
    }

    pub(super) fn more_is_worse(self) -> bool {
        !matches!(self, Self::Grants | Self::Availability)
    }

    /// By how much it may be worse than this.
    pub(super) fn tolerated(self, was: u64, tolerances: &Tolerances) -> u64 {
        let share = |percent: u32| {
            u64::try_from(u128::from(was) * u128::from(percent) / 100).unwrap_or(u64::MAX)
        };
        match self {
            Self::Grants => share(tolerances.grants),
            Self::WaitMedian => share(tolerances.wait_median).max(NEARLY_NOTHING),
            Self::WaitP99 => share(tolerances.wait_p99).max(NEARLY_NOTHING),
            Self::Availability => u64::from(tolerances.availability) * 10,
            Self::Messages => share(tolerances.messages),
            Self::DiskWrites | Self::Syncs => share(tolerances.disk_writes),
            Self::Recovery => share(tolerances.recovery).max(NEARLY_NOTHING),
        }
    }

    pub(super) fn words(self, value: u64) -> String {
        let milli = |of: u64| format!("{}.{:03}", of / 1000, of % 1000);
        match self {
            Self::Grants => format!("{} per run", milli(value)),
            Self::WaitMedian | Self::WaitP99 | Self::Recovery => {
                format!("{} s", milli(value / 1_000_000))
            }
            Self::Availability => format!("{}.{} %", value / 10, value % 10),
            Self::Messages | Self::DiskWrites | Self::Syncs => {
                format!("{} per grant", milli(value))
            }
        }
    }
}

/// The syncs of each run. A report omits the column if all are zero.
fn syncs(runs: &ReportRuns) -> impl Iterator<Item = u64> {
    (0..runs.grants.len()).map(|run| runs.syncs.get(run).copied().unwrap_or_default())
}

impl fmt::Display for GatedMeasure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
