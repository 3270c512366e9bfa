//! The comparison report, `locklab/report/2`.
//!
//! Terminal tables, HTML, JUnit and Markdown are all generated from a [`Report`], either directly
//! or from a saved file. These types define the format, independently of the program's internal
//! types. Its JSON Schema (`schema`) is committed as `reports/schema/report-2.json`.
//!
//! All values are integers. Times are in nanoseconds unless the field name says otherwise, and
//! ratios are in thousandths or millionths. Simulated results do not depend on the machine, the
//! clock or the number of threads, so equal inputs give identical bytes. Results from real
//! processes ([`CellSource::Live`]) use real time and are not reproducible. A report keeps per-run
//! data so that shards can be [merged](crate::merge). Model-checking results can be
//! [added](Report::join) and are always kept separate from runs.
//!
//! # Design
//!
//! Latencies are rounded to one part in 32. A reader recomputes the totals from the runs and
//! rejects a report in which they differ. Runs are the samples of every confidence interval,
//! because events within a run are correlated.
//!
//! A combined report contains the model checks themselves and derives their cells from them. Two
//! checks of one configuration that disagree cannot be combined, because one of them is out of
//! date.

mod about;
mod cell;
mod extend;
mod failure;
mod fault_text;
mod hash;
mod layout;
mod measures;
mod model;
mod read;
#[cfg(test)]
mod tests;
mod upgrade;
mod violations;

pub use about::{
    ReportAssumption, ReportContext, ReportFault, ReportHarm, ReportNotRun, ReportPromise,
    ReportProtocol, ReportScenario, Seeds,
};
pub use cell::{CellAssessment, CellSource, ReportCell, ReportVerdict, RunReason, ShareRange};
pub use failure::{ReportFailure, ReportLine, ReportViolation};
pub use hash::ScenarioHash;
pub use measures::{
    Amount, Amounts, Quantiles, ReportJobs, ReportMeasures, ReportRuns, ReportSeconds,
};
pub use model::JoinResult;
pub use violations::ExpectedViolations;

use crate::checks::CheckedConfiguration;
use crate::gaps::WithGaps;
use crate::outcomes::Searches;
use locklab_comparison::suite::Comparison;
use locklab_limits::advice::LimitTable;
use locklab_scenarios::gap::Gap;
use locklab_scenarios::replay_commands::ReplayCommands;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The name and the version of the format.
pub(crate) const SCHEMA: &str = "locklab/report/2";

/// The results of a comparison.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Report {
    /// Always `locklab/report/2`.
    pub schema: String,
    /// The version of Locklab that made it.
    pub version: String,
    /// The seeds on which each lock was run in each scenario.
    pub seeds: Seeds,
    /// Which shard this is; omitted for a full report.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<ReportShard>,
    /// The progress of an interrupted comparison; omitted if it completed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial: Option<ReportPartial>,
    /// The protocols, in the order of reports.
    pub protocols: Vec<ReportProtocol>,
    /// The scenarios, in the order of reports.
    pub scenarios: Vec<ReportScenario>,
    /// The locks that were skipped because a scenario does not apply to them; omitted if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_run: Vec<ReportNotRun>,
    /// One for each guarantee of each protocol in each scenario.
    pub cells: Vec<ReportCell>,
    /// One for each protocol in each scenario.
    pub measures: Vec<ReportMeasures>,
    /// One entry for each run that is a cell's first violation.
    pub failures: Vec<ReportFailure>,
    /// One entry per model-checked configuration; omitted if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<CheckedConfiguration>,
    /// The limits of the locks at the worst timing; omitted unless the whole catalogue was run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<LimitTable>,
    /// The searches behind the table of `compare`; omitted if there were none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub searches: Option<Searches>,
    /// What was asked for and not done; omitted if empty. Any entry makes a pass inconclusive.
    // In memory, it has only the gaps that do not follow from the other fields.
    #[serde(default, skip_serializing, rename = "gaps")]
    pub recorded_gaps: Vec<Gap>,
}

/// A shard of a comparison.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportShard {
    /// The shard number, starting at 1.
    pub number: u64,
    /// The total number of shards.
    pub of: u64,
    /// The seeds of the full comparison.
    pub whole: Seeds,
}

/// The progress of an interrupted comparison.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportPartial {
    /// The number of completed runs.
    pub runs: u64,
    /// The number of requested runs.
    pub of_runs: u64,
    /// The number of requested lock-scenario pairs. Pairs without any completed run are omitted
    /// from the report.
    pub of_pairs: u64,
}

/// JSON with one line for each record.
pub(crate) fn text_of(value: &impl Serialize) -> String {
    layout::text(value)
}

/// The JSON Schema of a report, made from its types.
#[cfg(test)]
pub(crate) fn schema() -> schemars::Schema {
    schemars::schema_for!(Report)
}

impl Report {
    /// The report of a comparison. Without its failures, which have to be played again:
    /// [`with_failures`](Self::with_failures).
    pub fn of(comparison: &Comparison, ran: &ReportContext<'_>) -> Self {
        let (cells, measures) = (comparison.cells.iter(), comparison.measures.iter());
        // What was stopped before it began says nothing.
        let cells = cells.filter(|cell| cell.runs > 0 || cell.missing_runs == 0);
        let begun = measures.clone().filter(|row| row.runs > 0 || row.missing_runs == 0);
        let runs: u64 = measures.clone().map(|row| row.runs).sum();
        let missing: u64 = measures.clone().map(|row| row.missing_runs).sum();
        let of_pairs = measures.len() as u64;
        let partial = ReportPartial { runs, of_runs: runs + missing, of_pairs };
        Self {
            schema: SCHEMA.to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            seeds: ran.seeds,
            shard: None,
            partial: (missing > 0).then_some(partial),
            protocols: ran.protocols(),
            scenarios: ran.scenarios(),
            not_run: ran.not_run(),
            cells: cells.map(|cell| ReportCell::of(cell, ran.calls)).collect(),
            measures: begun.map(ReportMeasures::from).collect(),
            failures: Vec::new(),
            checks: Vec::new(),
            limits: None,
            searches: None,
            recorded_gaps: Vec::new(),
        }
    }

    /// The same with the story and the diagram of each failure.
    #[must_use]
    pub fn with_failures(mut self, ran: &ReportContext<'_>) -> Self {
        self.failures = ReportFailure::all(&self, ran);
        self
    }

    /// The same, when it was real processes that were run, by this command.
    #[must_use]
    pub fn of_processes(mut self, command: &str) -> Self {
        for cell in &mut self.cells {
            cell.source = CellSource::Live;
            cell.replay = cell.first_broken_seed.map(|_| command.to_owned());
        }
        self
    }

    /// The number of completed runs.
    pub fn runs(&self) -> u64 {
        self.measures.iter().fold(0, |runs, row| runs.saturating_add(row.runs))
    }

    /// Returns true if nothing in it is promised or expected, so that nothing can be wrong.
    pub fn asks_nothing(&self) -> bool {
        !self.cells.is_empty()
            && self.cells.iter().all(|cell| !cell.promised && cell.expected.is_none())
    }

    /// Returns true if it is of real processes.
    pub fn is_of_processes(&self) -> bool {
        self.cells.iter().any(|cell| cell.source == CellSource::Live)
    }

    /// The protocols and scenarios that were asked for and met nobody.
    pub(crate) fn unmet(&self) -> Vec<&str> {
        let not_run = |protocol: &str, scenario: &str| {
            self.not_run.iter().any(|left_out| {
                left_out.scenario == scenario
                    && left_out.protocols.iter().any(|one| one == protocol)
            })
        };
        let protocols = self.protocols.iter().map(|protocol| protocol.name.as_str());
        let scenarios = self.scenarios.iter().map(|scenario| scenario.name.as_str());
        let idle = protocols
            .clone()
            .filter(|protocol| scenarios.clone().all(|scenario| not_run(protocol, scenario)));
        let empty = scenarios
            .clone()
            .filter(|scenario| protocols.clone().all(|protocol| not_run(protocol, scenario)));
        idle.chain(empty).collect()
    }

    /// The names of its scenarios on the command line.
    pub fn calls(&self) -> ReplayCommands {
        let mut calls = ReplayCommands::default();
        for scenario in self.scenarios.iter().filter(|one| one.call != one.name) {
            calls.by_path(&scenario.name, &scenario.call);
        }
        if let Some(scenario) = self.scenarios.iter().find(|one| !one.options.is_empty()) {
            calls.with_options(&scenario.options);
        }
        let live = self.cells.iter().filter(|cell| cell.source == CellSource::Live);
        if let Some(command) = live.filter_map(|cell| cell.replay.as_deref()).next() {
            calls.by_command(command);
        }
        calls
    }

    /// The text of the report: one line for each record.
    pub fn to_json(&self) -> String {
        layout::text(&WithGaps { result: self, gaps: self.gaps() })
    }
}
