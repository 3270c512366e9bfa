//! The gate: compares a report with a baseline and decides which changes are regressions.
//!
//! Simulated runs are deterministic, so unchanged code gives unchanged results. But a change that
//! shifts one message alters every run, and counts and latencies then move as they would with
//! other seeds. The gate therefore fails only on evidence:
//!
//! - A newly violated promise or requirement, a missing lock or scenario, and a changed or
//!   unexpected result of the model checker fail it at once.
//! - A worse rate or cost fails it if the difference is statistically significant, given the number
//!   of comparisons. A cost must also exceed its tolerance.
//!
//! Improvements, additions, and changes to promises or to a scenario's text are listed and pass.
//! Noise is not listed.
//!
//! Runs of real processes cannot be repeated, so there the first violation of any safety guarantee
//! is a regression, however rare it is.
//!
//! [`Baseline::of`] makes a baseline from a report, and [`GateVerdict`] holds the result.

mod aliases;
mod baseline;
mod cells;
mod change;
mod evidence;
mod findings;
mod gated_measure;
mod measures;
mod models;
mod syncs;
mod test_reports;
#[cfg(test)]
mod tests;
mod verdict;
mod version_1;

pub use baseline::{Baseline, BaselineCell, BaselineModel, BaselinePair, BaselineScenario};
pub use baseline::{BaselineError, SCHEMA};
pub use change::{BaselineChange, ChangeReason};
#[doc(hidden)]
pub use findings::{Finding, Findings};
pub use gated_measure::{BaselineMeasure, GatedMeasure, Tolerances};
#[doc(hidden)]
pub use syncs::Syncs;
pub(crate) use test_reports::is_exercised;
#[doc(hidden)]
pub use test_reports::{TestGate, check_whole_test};
pub use verdict::GateVerdict;

use crate::ReplayCommands;
use crate::report::{CellAssessment, Report, ReportCell, ReportMeasures};
use evidence::{Assessment, Difference};
use locklab_protocols::contract::Guarantee;
use locklab_protocols::text::UsageError;
use std::collections::{BTreeMap, BTreeSet};

/// One protocol in one scenario.
type Pair<'a> = (&'a str, &'a str);

/// The cells and metrics of a report, indexed by lock and scenario.
struct ReportIndex<'a> {
    measures: BTreeMap<Pair<'a>, &'a ReportMeasures>,
    cells: BTreeMap<Pair<'a>, Vec<&'a ReportCell>>,
}

/// The old and the new results of one lock in one scenario.
struct ComparedPair<'a> {
    baseline: &'a Baseline,
    was: &'a BaselinePair,
    /// The old syncs per grant.
    syncs: Option<BaselineMeasure>,
    is: &'a ReportMeasures,
    calls: &'a ReplayCommands,
}

/// Returns the changes from a baseline to a report that are more than noise, in the order of the
/// baseline. Those that have too few runs to be decided follow, as [`ChangeReason::Moved`].
///
/// # Errors
///
/// Fails if the two are not comparable: their seeds differ, or the report is incomplete.
pub fn changes(baseline: &Baseline, report: &Report) -> Result<Vec<BaselineChange>, UsageError> {
    let Assessment { mut confirmed, unconfirmed } = assess(baseline, &Syncs::default(), report)?;
    confirmed.extend(unconfirmed.iter().filter_map(Difference::undecided));
    Ok(confirmed)
}

/// Returns the locks, each with a scenario, for which more runs might confirm a first regression.
#[doc(hidden)]
pub fn suspects(
    baseline: &Baseline,
    syncs: &Syncs,
    report: &Report,
) -> Result<BTreeSet<(String, String)>, UsageError> {
    let Assessment { confirmed, unconfirmed } = assess(baseline, syncs, report)?;
    let pair = |change: BaselineChange| change.protocol.zip(change.scenario);
    let failed = confirmed.into_iter().filter(|it| it.why.is_regression()).filter_map(pair);
    let suspects = unconfirmed.into_iter().filter(Difference::is_suspect);
    Ok(&BTreeSet::from_iter(suspects.filter_map(|it| pair(it.change))) - &failed.collect())
}

fn assess(baseline: &Baseline, syncs: &Syncs, report: &Report) -> Result<Assessment, UsageError> {
    fits(baseline, report)?;
    let baseline = baseline.in_current_units();
    let baseline = &*aliases::with_names_of(report, baseline);
    let syncs = syncs.by_pair();
    let index = ReportIndex::of(report);
    let mut calls = ReplayCommands::default();
    for scenario in &baseline.scenarios {
        if let Some(path) = &scenario.path {
            calls.by_path(&scenario.name, path);
        }
    }
    let mut changes =
        Vec::from_iter(of_definitions(baseline, report).into_iter().map(Difference::from));
    for scenario in &baseline.scenarios {
        let gone = |pair: &&BaselinePair| !index.measures.contains_key(&pair.key());
        let pairs: Vec<&BaselinePair> = (baseline.pairs.iter())
            .filter(|pair| pair.scenario == scenario.name && !is_inapplicable(pair, report))
            .collect();
        if !pairs.is_empty() && pairs.iter().all(gone) {
            changes.push(BaselineChange::gone(None, &scenario.name).into());
            continue;
        }
        for was in pairs {
            match index.measures.get(&was.key()) {
                None => {
                    changes.push(BaselineChange::gone(Some(&was.protocol), &scenario.name).into())
                }
                Some(is) => {
                    let syncs = syncs.get(&was.key()).copied();
                    let pair = ComparedPair { baseline, was, syncs, is, calls: &calls };
                    changes.extend(pair.differences(&index));
                }
            }
        }
    }
    let known: BTreeMap<Pair<'_>, &BaselinePair> =
        baseline.pairs.iter().map(|pair| (pair.key(), pair)).collect();
    for measures in &report.measures {
        let pair = (measures.protocol.as_str(), measures.scenario.as_str());
        if !known.contains_key(&pair) {
            changes.extend(of_new_pair(pair, &index).into_iter().map(Difference::from));
        }
    }
    changes.extend(models::of_models(baseline, report).into_iter().map(Difference::from));
    let metrics: usize = baseline.pairs.iter().map(|pair| pair.measures.len()).sum();
    Ok(Assessment::of(changes, metrics + syncs.len()))
}

/// Returns true if a pair exercised nothing in the baseline, and is now rejected before it runs.
fn is_inapplicable(pair: &BaselinePair, report: &Report) -> bool {
    let mut not_run = report.not_run.iter().filter(|skipped| skipped.scenario == pair.scenario);
    pair.cells.values().all(|cell| cell.verdict == crate::report::ReportVerdict::NotExercised)
        && not_run.any(|skipped| skipped.protocols.contains(&pair.protocol))
}

/// Checks that a report is complete. A shard or partial report can neither become a baseline nor be
/// compared with one.
#[doc(hidden)]
pub fn check_whole(report: &Report) -> Result<(), String> {
    if let Some(shard) = report.shard {
        let (number, of) = (shard.number, shard.of);
        return Err(format!(
            "the report is only shard {number}/{of}; combine the shards with `merge` first"
        ));
    }
    if let Some(partial) = report.partial {
        return Err(format!(
            "the report is incomplete: the comparison was interrupted after {} of {} runs",
            partial.runs, partial.of_runs
        ));
    }
    Ok(())
}

fn fits(baseline: &Baseline, report: &Report) -> Result<(), String> {
    check_whole(report)?;
    if baseline.processes != report.is_of_processes() {
        let of = |processes| if processes { "real processes" } else { "the simulator" };
        let (was, is) = (of(baseline.processes), of(!baseline.processes));
        return Err(format!("the report comes from {is}, but the baseline from {was}"));
    }
    let (was, is) = (baseline.seeds, report.seeds);
    if baseline.processes && was != is {
        let (was, is) = (was.count, is.count);
        return Err(format!(
            "the report has {is} runs per lock and scenario, but the baseline has {was}"
        ));
    }
    if was != is {
        return Err(format!(
            "the report uses {is}, but the baseline uses {was}; rerun with the baseline's seeds"
        ));
    }
    Ok(())
}

/// Returns the changes to the version and to scenario definitions.
fn of_definitions(baseline: &Baseline, report: &Report) -> Vec<BaselineChange> {
    let mut changes = Vec::new();
    if baseline.version != report.version {
        changes.push(BaselineChange::version(&baseline.version, &report.version));
    }
    for scenario in &baseline.scenarios {
        let now = report.scenarios.iter().find(|now| now.name == scenario.name);
        if now.is_some_and(|now| now.hash != scenario.hash) {
            changes.push(BaselineChange::scenario_text(&scenario.name));
        }
    }
    changes
}

impl ComparedPair<'_> {
    fn differences(&self, index: &ReportIndex<'_>) -> Vec<Difference> {
        let cells = index.cells.get(&self.was.key()).into_iter().flatten().copied();
        let verdicts = Guarantee::ALL.into_iter().flat_map(|guarantee| {
            let is = cells.clone().find(|cell| cell.guarantee == guarantee.name());
            cells::differences(self, guarantee, is)
        });
        let metrics = GatedMeasure::ALL.into_iter().filter(|_| !self.baseline.processes);
        let costs = metrics.filter_map(|metric| measures::difference(self, metric));
        verdicts.chain(costs).chain(measures::difference_in_syncs(self)).collect()
    }

    /// The numbers of runs in the baseline and in the report.
    fn runs(&self) -> (u64, u64) {
        (self.was.recorded_runs(self.baseline.seeds), self.is.runs)
    }

    /// The command that repeats a run; `None` for real processes.
    fn replay(&self, seed: u64) -> Option<String> {
        let (lock, scenario) = self.was.key();
        (!self.baseline.processes).then(|| self.calls.replay(scenario, lock, seed))
    }
}

/// Reports a pair that is not in the baseline. It passes unless it has an unexpected violation.
fn of_new_pair(pair: Pair<'_>, index: &ReportIndex<'_>) -> Vec<BaselineChange> {
    let (protocol, scenario) = pair;
    let cells = index.cells.get(&pair).into_iter().flatten();
    let wrong = cells.filter(|cell| cell.standing == CellAssessment::Regression);
    let wrong = wrong.filter_map(|cell| cells::of_new_cell(cell));
    std::iter::once(BaselineChange::new_pair(protocol, scenario)).chain(wrong).collect()
}

impl<'a> ReportIndex<'a> {
    fn of(report: &'a Report) -> Self {
        let measures = report
            .measures
            .iter()
            .map(|row| ((row.protocol.as_str(), row.scenario.as_str()), row))
            .collect();
        let mut cells: BTreeMap<Pair<'a>, Vec<&ReportCell>> = BTreeMap::new();
        for cell in report.sampled() {
            cells.entry((&cell.protocol, &cell.scenario)).or_default().push(cell);
        }
        Self { measures, cells }
    }
}
