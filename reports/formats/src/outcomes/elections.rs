//! The time without a working leader, which replaces availability in a scenario of elections.

use crate::report::{Report, ReportHarm, ReportMeasures};
use crate::scenario_title;
use locklab_contract::application::{Purpose, Workload};
use locklab_limits::wording::duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The heading of the results.
pub(crate) const TITLE: &str = "Longest time without a working leader";

/// What they mean.
pub(crate) const LEGEND: &str = "A leader works from its grant until it is paused, crashes or \
    gives up the lock. Candidates are meant to wait, so these scenarios have no availability.";

/// The runs of one lock in a scenario whose purpose is `leader`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Election {
    /// The lock.
    pub protocol: String,
    /// The scenario.
    pub scenario: String,
    /// The longest time without a working leader in each run, in the order of the seeds.
    pub longest_gaps_ms: Vec<u64>,
}

/// Returns one line for each lock and scenario.
pub(crate) fn lines(report: &Report) -> Vec<String> {
    let line = |election: &Election| {
        let mut gaps = election.longest_gaps_ms.clone();
        gaps.sort_unstable();
        Some(format!(
            "{} in {}: {} in the median run, and {} in the worst",
            election.protocol,
            scenario_title(&election.scenario),
            duration(*gaps.get(gaps.len() / 2)?),
            duration(*gaps.last()?),
        ))
    };
    report.searches.iter().flat_map(|it| &it.elections).filter_map(line).collect()
}

/// Returns true if these runs elect a leader. A report stores a purpose only as its harms.
pub(crate) fn is_election(report: &Report, row: &ReportMeasures) -> bool {
    let harms = Workload { purpose: Some(Purpose::Leader), ..Workload::default() }.harms();
    let scenario = report.scenarios.iter().find(|scenario| scenario.name == row.scenario);
    scenario.is_some_and(|it| it.harms.iter().cloned().eq(harms.iter().map(ReportHarm::from)))
}
