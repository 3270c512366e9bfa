//! The gate: compares a report with a baseline and decides which changes are regressions.
//!
//! Simulated runs are deterministic, so unchanged code gives unchanged results. But a change that
//! shifts one message alters every run, and counts and latencies then move as they would with
//! other seeds. The gate therefore separates two kinds of change:
//!
//! - *Regressions* fail it: a new violation; a known violation that is no longer found; a rate
//!   whose confidence interval no longer overlaps the old one; a metric that is worse by more than
//!   its tolerance and its variation between runs; anything that is no longer run, exercised or
//!   decided; and a changed or unexpected result of the model checker.
//! - *Other changes* are listed and pass: improvements, additions, random variation, and changes
//!   to promises or to the text of a scenario.
//!
//! Runs of real processes are not repeatable, so their rates are compared statistically. A broken
//! promise, or the first violation of a safety guarantee, is a regression however rare it is.
//!
//! [`Baseline::of`] makes a baseline from a report, and [`GateVerdict`] holds the result.

mod aliases;
mod baseline;
mod cells;
mod change;
mod gated_measure;
mod measures;
mod models;
mod test_reports;
#[cfg(test)]
mod tests;
mod verdict;
mod version_1;

pub use baseline::{Baseline, BaselineCell, BaselineModel, BaselinePair, BaselineScenario};
pub use baseline::{BaselineError, SCHEMA};
pub use change::{BaselineChange, ChangeReason};
pub use gated_measure::{BaselineMeasure, GatedMeasure, Tolerances};
pub(crate) use test_reports::is_exercised;
#[doc(hidden)]
pub use test_reports::{TestGate, check_whole_test};
pub use verdict::GateVerdict;

use crate::ReplayCommands;
use crate::report::{CellAssessment, Report, ReportCell, ReportMeasures};
use locklab_protocols::text::UsageError;
use std::collections::BTreeMap;

/// One protocol in one scenario.
type Pair<'a> = (&'a str, &'a str);

/// The cells and metrics of a report, indexed by lock and scenario.
struct ReportIndex<'a> {
    measures: BTreeMap<Pair<'a>, &'a ReportMeasures>,
    cells: BTreeMap<Pair<'a>, Vec<&'a ReportCell>>,
}

/// Returns all changes from a baseline to a report, in the order of the baseline.
///
/// # Errors
///
/// Fails if the two are not comparable: their seeds differ, or the report is incomplete.
pub fn changes(baseline: &Baseline, report: &Report) -> Result<Vec<BaselineChange>, UsageError> {
    fits(baseline, report)?;
    let baseline = baseline.in_current_units();
    let baseline = &*aliases::with_names_of(report, baseline);
    let said = ReportIndex::of(report);
    let mut calls = ReplayCommands::default();
    for scenario in &baseline.scenarios {
        if let Some(path) = &scenario.path {
            calls.by_path(&scenario.name, path);
        }
    }
    let mut changes = of_the_whole(baseline, report);
    for scenario in &baseline.scenarios {
        let gone = |pair: &&BaselinePair| !said.measures.contains_key(&pair.key());
        let pairs: Vec<&BaselinePair> = (baseline.pairs.iter())
            .filter(|pair| pair.scenario == scenario.name && !is_inapplicable(pair, report))
            .collect();
        if !pairs.is_empty() && pairs.iter().all(gone) {
            changes.push(BaselineChange::gone(None, &scenario.name));
            continue;
        }
        for pair in pairs {
            if gone(&pair) {
                changes.push(BaselineChange::gone(Some(&pair.protocol), &scenario.name));
            } else {
                changes.extend(of_pair(baseline, pair, &said, &calls));
            }
        }
    }
    let known: BTreeMap<Pair<'_>, &BaselinePair> =
        baseline.pairs.iter().map(|pair| (pair.key(), pair)).collect();
    for measures in &report.measures {
        let pair = (measures.protocol.as_str(), measures.scenario.as_str());
        if !known.contains_key(&pair) {
            changes.extend(of_new_pair(pair, &said));
        }
    }
    changes.extend(models::of_models(baseline, report));
    Ok(changes)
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
fn of_the_whole(baseline: &Baseline, report: &Report) -> Vec<BaselineChange> {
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

fn of_pair(
    baseline: &Baseline,
    pair: &BaselinePair,
    said: &ReportIndex<'_>,
    calls: &ReplayCommands,
) -> Vec<BaselineChange> {
    let mut changes = Vec::new();
    let mut cells = said.cells.get(&pair.key()).cloned().unwrap_or_default();
    for (guarantee, was) in &pair.cells {
        let found = cells.iter().position(|cell| cell.guarantee == guarantee.name());
        let is = found.map(|position| cells.remove(position));
        if let Some(change) = is.and_then(|is| cells::of_new_witness(pair, was, is, baseline.seeds))
        {
            changes.push(change);
            continue;
        }
        let by_chance = is.filter(|is| baseline.processes && cells::is_by_chance(pair, was, is));
        match by_chance {
            Some(is) => changes.extend(cells::of_chance(pair, was, is)),
            None => changes.extend(cells::of_cell(pair, *guarantee, (was, is), calls)),
        }
    }
    changes.extend(cells.into_iter().filter_map(|cell| match baseline.predates(&cell.guarantee) {
        true => cells::of_newer_guarantee(cell),
        false => cells::of_new_cell(cell),
    }));
    if baseline.processes {
        // There is no run that could be replayed.
        let blind = changes.iter_mut().filter(|change| change.why == ChangeReason::Blind);
        blind.for_each(|change| change.replay = None);
    }
    if let (false, Some(measures)) = (baseline.processes, said.measures.get(&pair.key())) {
        changes.extend(measures::of_measures(pair, measures, &baseline.tolerances));
    }
    changes
}

/// Reports a pair that is not in the baseline. It passes unless it has an unexpected violation.
fn of_new_pair(pair: Pair<'_>, said: &ReportIndex<'_>) -> Vec<BaselineChange> {
    let (protocol, scenario) = pair;
    let cells = said.cells.get(&pair).into_iter().flatten();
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
