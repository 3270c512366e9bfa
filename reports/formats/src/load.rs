//! The load report, `locklab/load/1`.
//!
//! All values are integers and are independent of the machine, the clock and the number of threads.

mod baseline;
mod table;
pub mod upgrade;

pub use baseline::{LoadChange, LoadMismatch, missing_from, worse};
pub use table::table;

use crate::read::{ReadError, check_schema};
use crate::report::ScenarioHash;
use locklab_contract::time::nanos;
use locklab_limits::load::{LoadCurve, LoadLatency, LoadPoint, SecondUnderLoad};
use locklab_scenarios::gap::Gap;
use locklab_scenarios::story::span;
use locklab_text::terminal::percent;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The name and the version of the format.
pub const SCHEMA: &str = "locklab/load/1";

/// The latencies of locks against their load.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LoadReport {
    /// Always [`SCHEMA`].
    pub schema: String,
    /// The version of the program.
    pub version: String,
    /// The scenario in which sections arrived.
    pub scenario: String,
    /// Its hash, as in reports.
    #[serde(default)]
    pub hash: ScenarioHash,
    /// The loads that were asked for; empty if the knee was looked for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rates: Vec<u32>,
    /// The first of the seeds.
    pub first_seed: u64,
    /// The number of seeds that each load was run with.
    pub seeds: u64,
    /// The number of curves that are missing because it was stopped; left out if it was not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing: Option<usize>,
    /// One for each protocol, and each place of clients if any were asked for.
    pub curves: Vec<ReportCurve>,
    /// What was asked for and not done; omitted if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<Gap>,
}

/// The loads that a lock was put under, and what came of them.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReportCurve {
    /// The protocol.
    pub protocol: String,
    /// The place of its clients, if one was asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients_in: Option<String>,
    /// The number of groups of servers among which the locks are divided; left out if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups: Option<u32>,
    /// The heaviest load that it kept up with, in locks a second; `null` if it was none, or nobody looked for it.
    pub knee: Option<u32>,
    /// The loads, from the lightest on.
    pub points: Vec<ReportPoint>,
}

/// One load, and what a lock made of it. Times are simulated, in nanoseconds.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReportPoint {
    /// The number of sections that arrived in a second.
    pub offered: u32,
    /// The number of locks that were granted in a second, in thousandths.
    pub served_milli: u64,
    /// The share of the sections that arrived which were granted their lock before the end, in thousandths.
    pub served_permille: u64,
    /// The time from arrival to grant that half of them did not exceed, or to the end of those that were never granted
    /// a lock; `null` if none arrived.
    pub p50: Option<u64>,
    /// The time that 99 of a hundred did not exceed.
    pub p99: Option<u64>,
    /// The time that 999 of a thousand did not exceed.
    pub p999: Option<u64>,
    /// The time from giving a lock back to the answer that 99 of a hundred did not exceed; `null` if no answer came.
    #[serde(default)]
    pub release_p99: Option<u64>,
    /// The same that half of them did not exceed.
    #[serde(default)]
    pub release_p50: Option<u64>,
    /// The same that 999 of a thousand did not exceed.
    #[serde(default)]
    pub release_p999: Option<u64>,
    /// True if a run ended before its time, because its budget was used up; left out if none did.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_cut: bool,
    /// The part of the time in which the busiest server was busy, in thousandths.
    pub busy_permille: u64,
    /// Each whole second, from the first one on; left out unless it was asked for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seconds: Vec<ReportSecondLoad>,
}

/// One second under a load. Times are simulated, in nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReportSecondLoad {
    /// The number of locks that were granted in it, in thousandths.
    pub served_milli: u64,
    /// The p50, p99 and p99.9 of the times that these had taken; `null` if there were none.
    pub acquire: Option<[u64; 3]>,
    /// The same of the releases that were answered in it.
    pub release: Option<[u64; 3]>,
    /// The part of it in which the busiest server was busy, in thousandths.
    pub busy_permille: u64,
}

impl ReportSecondLoad {
    fn of(second: &SecondUnderLoad) -> Self {
        let SecondUnderLoad { served_milli, latency, release, busy_permille } = *second;
        let all = |LoadLatency { p50, p99, p999 }| [p50, p99, p999].map(nanos);
        Self { served_milli, acquire: latency.map(all), release: release.map(all), busy_permille }
    }

    /// Returns its numbers as people read them: locks, the three quantiles of acquires, the p99 of releases, how busy.
    pub(crate) fn cells(&self) -> [String; 6] {
        let [p50, p99, p999] = [0, 1, 2].map(|place| time(self.acquire.map(|all| all[place])));
        let release = time(self.release.map(|all| all[1]));
        [
            (self.served_milli / 1_000).to_string(),
            p50,
            p99,
            p999,
            release,
            share(self.busy_permille),
        ]
    }
}

/// Returns nanoseconds as people read them.
pub(crate) fn time(nanos: Option<u64>) -> String {
    nanos.map_or_else(|| "-".to_owned(), |nanos| span(Duration::from_nanos(nanos)))
}

/// Returns thousandths as people read them.
pub(crate) fn share(permille: u64) -> String {
    percent(permille as f64 / 1000.0, 0)
}

impl ReportCurve {
    /// Returns false if the budget of a run cut every load short.
    pub fn is_measured(&self) -> bool {
        self.points.iter().any(|point| !point.is_cut)
    }

    /// Returns the title of the curve: the lock, the place of its clients, and its groups of servers.
    pub fn title(&self) -> String {
        let place = self.clients_in.as_ref().map(|place| format!(" from {place}"));
        let groups = self.groups.map(|groups| format!(" x {groups}"));
        format!("{}{}{}", self.protocol, groups.unwrap_or_default(), place.unwrap_or_default())
    }

    /// The curve of a lock on so many groups of servers, with its clients in this place.
    pub fn of(protocol: &str, clients_in: Option<&str>, groups: u32, curve: &LoadCurve) -> Self {
        Self {
            protocol: protocol.to_owned(),
            clients_in: clients_in.map(str::to_owned),
            groups: (groups > 1).then_some(groups),
            knee: curve.knee,
            points: curve.points.iter().map(ReportPoint::of).collect(),
        }
    }
}

impl ReportPoint {
    fn of(point: &LoadPoint) -> Self {
        let LoadPoint { offered, served_milli, served_permille, latency, release, .. } = *point;
        Self {
            offered,
            served_milli,
            served_permille,
            p50: latency.map(|latency| nanos(latency.p50)),
            p99: latency.map(|latency| nanos(latency.p99)),
            p999: latency.map(|latency| nanos(latency.p999)),
            release_p99: release.map(|latency| nanos(latency.p99)),
            release_p50: release.map(|latency| nanos(latency.p50)),
            release_p999: release.map(|latency| nanos(latency.p999)),
            is_cut: point.is_cut,
            busy_permille: point.busy_permille,
            seconds: point.seconds.iter().map(ReportSecondLoad::of).collect(),
        }
    }
}

impl LoadReport {
    /// Reads a report.
    ///
    /// # Errors
    ///
    /// Says why it is none.
    pub fn from_json(text: &str) -> Result<Self, ReadError> {
        let load: Self = serde_json::from_str(text)?;
        check_schema(&load.schema, SCHEMA)?;
        Ok(load)
    }

    /// The text of the report.
    pub fn to_json(&self) -> String {
        let mut text = serde_json::to_string_pretty(self).expect("a load has a form in JSON");
        text.push('\n');
        text
    }
}
