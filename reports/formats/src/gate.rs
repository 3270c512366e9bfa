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
//! Noise is not listed. A difference that the runs are too few to decide makes the gate inconclusive.
//!
//! A known bug excuses only violations with its own cause, and not one that needs no fault.
//!
//! Runs of real processes cannot be repeated, so there the first violation of any safety guarantee
//! is a regression, however rare it is.
//!
//! [`Baseline::of`] makes a baseline from a report, and [`GateVerdict`] holds the result.

mod baseline;
mod cells;
mod change;
mod comparable;
mod evidence;
mod findings;
mod gated_measure;
mod measures;
mod models;
mod test_reports;
#[cfg(test)]
mod tests;
pub mod upgrade;
mod verdict;

pub(crate) use baseline::SCHEMA;
pub use baseline::{
    Baseline, BaselineCell, BaselineModel, BaselinePair, BaselineScenario, BaselineSyncs,
};
pub use change::{BaselineChange, ChangeReason};
pub use comparable::{NotComparable, check_whole};
pub use evidence::MAX_RUNS;
pub use findings::{Excuse, Finding};
pub use gated_measure::{BaselineMeasure, GatedMeasure, Tolerances};
pub use test_reports::{IncompleteTest, TestGate, check_whole_test};
pub use verdict::GateVerdict;

use crate::report::{CellAssessment, Report, ReportCell, ReportMeasures};
use evidence::{Assessment, Difference};
use locklab_contract::contract::Guarantee;
use locklab_scenarios::replay_commands::ReplayCommands;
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
pub fn changes(baseline: &Baseline, report: &Report) -> Result<Vec<BaselineChange>, NotComparable> {
    let Assessment { mut confirmed, unconfirmed } = assess(baseline, report)?;
    confirmed.extend(unconfirmed.iter().filter_map(Difference::undecided));
    Ok(confirmed)
}

/// Returns the locks, each with a scenario, for which more runs might confirm a first regression.
pub fn suspects(
    baseline: &Baseline,
    report: &Report,
) -> Result<BTreeSet<(String, String)>, NotComparable> {
    let Assessment { confirmed, unconfirmed } = assess(baseline, report)?;
    let pair = |change: BaselineChange| change.protocol.zip(change.scenario);
    let failed = confirmed.into_iter().filter(|it| it.why.is_regression()).filter_map(pair);
    let suspects = unconfirmed.into_iter().filter(Difference::is_suspect);
    Ok(&BTreeSet::from_iter(suspects.filter_map(|it| pair(it.change))) - &failed.collect())
}

fn assess(baseline: &Baseline, report: &Report) -> Result<Assessment, NotComparable> {
    comparable::check(baseline, report)?;
    let baseline = &upgrade::align(baseline.clone(), report);
    let syncs = BTreeMap::from_iter(baseline.syncs.iter().map(|it| (it.key(), it.per_grant)));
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

/// Returns the changes to the version and to scenario definitions.
fn of_definitions(baseline: &Baseline, report: &Report) -> Vec<BaselineChange> {
    let mut changes = Vec::new();
    if baseline.version != report.version {
        changes.push(BaselineChange::version(&baseline.version, &report.version));
    }
    let both = baseline
        .scenarios
        .iter()
        .filter_map(|was| Some((was, report.scenarios.iter().find(|now| now.name == was.name)?)));
    if both.clone().any(|(was, now)| !was.hash.is_comparable(&now.hash)) {
        changes.push(BaselineChange::matched_by_name());
    }
    let changed = both.filter(|(was, now)| was.hash.differs_from(&now.hash));
    changes.extend(changed.map(|(was, _)| BaselineChange::scenario_text(&was.name)));
    changes
}

impl ComparedPair<'_> {
    fn differences(&self, index: &ReportIndex<'_>) -> Vec<Difference> {
        let cells = index.cells.get(&self.was.key()).into_iter().flatten().copied();
        let verdicts = Guarantee::ALL.into_iter().flat_map(|guarantee| {
            let is = cells.clone().find(|cell| cell.guarantee == guarantee.name());
            cells::differences(self, guarantee, is)
        });
        let metrics = self.was.measures.iter().map(|(metric, was)| (*metric, *was));
        let metrics = metrics.filter(|_| !self.baseline.processes);
        let metrics = metrics.chain(self.syncs.map(|was| (GatedMeasure::Syncs, was)));
        let costs = metrics.filter_map(|(metric, was)| measures::difference(self, metric, was));
        verdicts.chain(costs).collect()
    }

    /// The numbers of runs in the baseline and in the report.
    fn runs(&self) -> (u64, u64) {
        (self.was.runs, self.is.runs)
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
