//! The answers of the reports of earlier releases, whose searches measured no amounts. Their fixed
//! scenarios and their limits can make a cell worse, but never safe.

use super::{Answer, Example, Safety};
use crate::report::{Report, ReportCell, ReportScenario};
use locklab_contract::contract::Guarantee;
use locklab_limits::advice::{Column, Counterexample, FaultOutcome, JobOutcome, LockLimits};
use locklab_limits::limits::Trial;
use locklab_scenarios::questions::{Harm, Question, RunId};
use std::time::Duration;

/// Adds what else a report knows to the answer of its searches, if it has any.
pub(super) fn answer(
    report: &Report,
    lock: &str,
    row: Question,
    searched: Option<Answer>,
) -> Answer {
    let mut answer = searched.unwrap_or_else(|| without_search(report, lock, row));
    let column = report.searches.as_ref().and_then(|searches| searches.columns.get(lock));
    add_violations(report, lock, column, row, &mut answer);
    answer
}

impl Safety {
    fn worsen(&mut self, other: Self) {
        if *self != Self::NoTokens && other.harm() > self.harm() {
            *self = other;
        }
    }
}

/// Returns the answer of a report that has no searches, before its violations are added.
fn without_search(report: &Report, lock: &str, row: Question) -> Answer {
    let cells = fixed_cells(report, lock, row);
    let safety = |guarantee: Guarantee| {
        let has_held =
            cells.iter().any(|(_, it)| it.guarantee == guarantee.name() && it.held_runs > 0);
        if has_held { Safety::NoneFound(None) } else { Safety::NotTested }
    };
    Answer {
        unfenced: safety(Guarantee::MutualExclusion),
        fenced: safety(Guarantee::TokenOrder),
        stall: None,
        question: row,
        survival: None,
        typical_stall: None,
        starves: false,
        reach: None,
    }
}

/// Replaces each result that is better than a violation elsewhere in the report.
fn add_violations(
    report: &Report,
    lock: &str,
    column: Option<&Column>,
    row: Question,
    answer: &mut Answer,
) {
    if let Some(violation) = column.and_then(|column| violation_of_column(column, row)) {
        answer.unfenced.worsen(violation);
    }
    for (scenario, cell) in fixed_cells(report, lock, row) {
        let guarantee = Guarantee::ALL.into_iter().find(|it| it.name() == cell.guarantee);
        let Some((guarantee, seed)) = guarantee.zip(cell.first_broken_seed) else { continue };
        let run = Example::Run(RunId { scenario: scenario.call.clone(), seed });
        if let Some(harm) = Harm::unfenced(guarantee) {
            answer.unfenced.worsen(Safety::Unsafe(harm, run.clone(), None));
        }
        // Without tokens, a fenced storage accepts everything.
        let is_fenced =
            scenario.fencing == "reads-and-writes" && answer.fenced != Safety::NotTested;
        if let Some(harm) = Harm::fenced(guarantee, is_fenced) {
            answer.fenced.worsen(Safety::Unsafe(harm, run, None));
        }
    }
    let mut limits = report.limits.iter().flat_map(|table| &table.products);
    if let Some(limits) = limits.find(|limits| limits.lock == lock && limits.job_ms > 0) {
        add_limits(limits, column, row, answer);
    }
}

/// Returns the violation that the limits of a column show for a row.
fn violation_of_column(column: &Column, row: Question) -> Option<Safety> {
    match row {
        Question::NoFault => {
            let job = column.job.as_ref().filter(|job| job.outcome == JobOutcome::Overlaps);
            job.map(|job| Safety::Unsafe(Harm::TwoHolders, Example::Run(job.run.clone()), None))
        }
        Question::HolderPauses if !column.tolerates_pauses() => {
            column.beyond.as_ref().map(known_violation)
        }
        _ => None,
    }
}

fn known_violation(run: &Counterexample) -> Safety {
    let harm = Trial::find(&run.scenario).map_or(Harm::TwoHolders, |trial| trial.harm());
    Safety::Unsafe(harm, Example::Known(run.clone()), None)
}

/// Returns the verdicts of the scenarios in which the row's fault took effect. With overrides there
/// are none, because those scenarios keep jobs and faults that may be outside the row's bounds.
fn fixed_cells<'a>(
    report: &'a Report,
    lock: &str,
    row: Question,
) -> Vec<(&'a ReportScenario, &'a ReportCell)> {
    let names = locklab_comparison::fixed::scenario_names(row);
    let is_affected = |scenario: &&ReportScenario| {
        let runs =
            report.measures.iter().find(|it| it.protocol == lock && it.scenario == scenario.name);
        let hits =
            runs.zip(scenario.faults.first()).and_then(|(it, fault)| it.hits.get(&fault.kind));
        hits.is_some_and(|count| *count > 0)
    };
    let scenarios =
        names.iter().filter_map(|name| report.scenarios.iter().find(|it| it.name == *name));
    let cells = Vec::from_iter(report.sampled().filter(|cell| cell.protocol == lock));
    let of_scenario = |scenario: &'a ReportScenario| {
        cells
            .iter()
            .filter(|cell| cell.scenario == scenario.name)
            .map(move |cell| (scenario, *cell))
    };
    scenarios.filter(is_affected).flat_map(of_scenario).collect()
}

fn add_limits(limits: &LockLimits, column: Option<&Column>, row: Question, answer: &mut Answer) {
    fn failure(outcome: &FaultOutcome) -> Option<&Counterexample> {
        if let FaultOutcome::Unsafe { run, .. } = outcome { Some(run) } else { None }
    }
    // The failovers of a single server were measured in another deployment, with a replica.
    // Cutting off that server cuts off the holder.
    let row = match row {
        Question::ServerLost if limits.servers <= 1 => return,
        Question::ServersPartitioned if limits.servers == 0 => return,
        Question::ServersPartitioned if limits.servers == 1 => Question::HolderPartitioned,
        _ => row,
    };
    let has_fault =
        |run: &Counterexample| Trial::find(&run.scenario).and_then(|it| it.question()) == Some(row);
    // A pause limit is firm. The shortest partition that is known to break a real product is not.
    let pause =
        limits.pause.counterexample().filter(|_| !column.is_some_and(Column::tolerates_pauses));
    let bound = column.filter(|_| limits.validation.is_none()).map(|it| it.max_outage_ms);
    let is_too_long =
        |trial: &Trial| bound.is_some_and(|it| trial.is_longer_than(Duration::from_millis(it)));
    let unfenced = [
        (failure(&limits.fault_free), Question::NoFault),
        (pause, Question::HolderPauses),
        (failure(&limits.restart), Question::ServerRestarts),
        (failure(&limits.failover), Question::ServerLost),
        (failure(&limits.partition), Question::HolderPartitioned),
    ];
    for run in
        unfenced.into_iter().filter_map(|(run, of)| run.filter(|it| of == row || has_fault(it)))
    {
        if !Trial::find(&run.scenario).as_ref().is_some_and(is_too_long) {
            answer.unfenced.worsen(known_violation(run));
        }
    }
    let fenced = limits.with_fencing.as_ref().and_then(|safety| safety.counterexample());
    if let Some(run) = fenced.filter(|run| has_fault(run)) {
        let lost = Safety::Unsafe(Harm::LostUpdate, Example::Known(run.clone()), None);
        answer.unfenced.worsen(lost.clone());
        answer.fenced.worsen(lost);
    }
}
