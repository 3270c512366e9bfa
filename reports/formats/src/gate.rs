//! The gate: what changed since the baseline, and which of it must not pass.
//!
//! Runs are deterministic, so where nothing changed in the code, nothing changes here: any
//! difference is real. But not every difference is worse. A change that shifts a single message
//! plays every seed another way, and then counts and latencies move a little, as they would with
//! other seeds. So the differences are told apart:
//!
//! - *Regressions* make the gate red. A guarantee that held, or was not put to the test, breaks. A
//!   break that was found is not found: the laboratory has gone blind, or the lock was repaired, and only a person can
//!   say which. A rate moved so far that the intervals of before and after do not meet. A measure
//!   is worse by more than its tolerance, and not by what runs scatter anyway. Something is no
//!   longer run, or no longer put to the test. Something that was known is unknown.
//!   A check of the model, if one joined the report, says of a guarantee what it did not say, or
//!   is not as it should be.
//! - *News* are told, and pass: what is better, what is new, what moved as chance moves it, and
//!   what the promises and the texts of the scenarios say now.
//!
//! Real processes never run twice alike. Of them only that counts as a change which chance does not explain, and a
//! promise that broke.
//!
//! A baseline is taken over from a report by [`Baseline::of`], and a person reads the difference
//! before they check it in.

use locklab_protocols::text::UsageError;
mod baseline;
mod cells;
mod change;
mod gated_measure;
mod measures;
mod models;
#[cfg(test)]
mod tests;

pub use baseline::{Baseline, BaselineCell, BaselineModel, BaselinePair, BaselineScenario};
pub use baseline::{BaselineError, SCHEMA};
pub use change::{BaselineChange, ChangeReason};
pub use gated_measure::{BaselineMeasure, GatedMeasure, Tolerances};

use crate::ReplayCommands;
use crate::report::{CellAssessment, Report, ReportCell, ReportMeasures};
use std::collections::BTreeMap;

/// One protocol in one scenario.
type Pair<'a> = (&'a str, &'a str);

/// The cells and measures of a report, by pairs.
struct ReportIndex<'a> {
    measures: BTreeMap<Pair<'a>, &'a ReportMeasures>,
    cells: BTreeMap<Pair<'a>, Vec<&'a ReportCell>>,
}

/// Everything that changed from a baseline to a report, in the order of the baseline.
///
/// # Errors
///
/// If the two cannot be compared: they are of different seeds, or the report is a part of one.
pub fn changes(baseline: &Baseline, report: &Report) -> Result<Vec<BaselineChange>, UsageError> {
    fits(baseline, report)?;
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

/// Checks that a report is whole: a part makes no baseline, and is held against none.
#[doc(hidden)]
pub fn check_whole(report: &Report) -> Result<(), String> {
    if let Some(shard) = report.shard {
        let (number, of) = (shard.number, shard.of);
        return Err(format!("it is part {number}/{of} of a report; `merge` makes it whole"));
    }
    if let Some(partial) = report.partial {
        return Err(format!(
            "the report is not whole: the comparison was stopped after {} of {} runs",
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
        return Err(format!("the report is of {is}, and the baseline of {was}"));
    }
    let (was, is) = (baseline.seeds, report.seeds);
    if baseline.processes && was != is {
        let (was, is) = (was.count, is.count);
        return Err(format!("the report has {is} runs of each pair, and the baseline {was}"));
    }
    if was != is {
        return Err(format!(
            "the report is of {is}, the baseline of {was}; other seeds are other runs"
        ));
    }
    Ok(())
}

/// The changes that concern no pair alone.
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
        let by_chance = is.filter(|is| baseline.processes && cells::is_by_chance(pair, was, is));
        match by_chance {
            Some(is) => changes.extend(cells::of_chance(pair, was, is)),
            None => changes.extend(cells::of_cell(pair, *guarantee, (was, is), calls)),
        }
    }
    changes.extend(cells.into_iter().filter_map(cells::of_new_cell));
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

/// A pair that the baseline does not know: news, but what breaks its promise there is no better
/// for being new.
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
