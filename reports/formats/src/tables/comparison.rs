//! The complete terminal output of a comparison.

use super::findings::wrong_cells;
use super::harms::harms;
use super::outcomes::outcomes;
use super::{SummaryTable, detail, findings, glance, limits, measures, models};
use crate::outcomes::{OutcomeTable, Searches, elections};
use crate::report::{Report, ReportMeasures, ReportNotRun, ReportPartial, ReportVerdict};
use crate::{checks, gaps, scenario_title};
use locklab_scenarios::catalogue::DANGER_PREFIX;
use locklab_scenarios::catalogue::guests::MAX_COMPARED;
use locklab_scenarios::search::failure_rate_at_most;
use locklab_text::terminal::{Terminal, TextStyle, many, percent};
use locklab_text::visible::visible_record;
use std::collections::BTreeMap;

/// In how many scenarios costs are shown: of few all are of interest.
const FEW: usize = 4;

/// The page of a report at a terminal. Costs are shown in all scenarios, if they are few, or else in
/// the first without faults.
pub fn comparison(report: &Report, terminal: &Terminal) -> String {
    let report = &*visible_record(report);
    let heading = |text: &str| format!("{}\n\n", terminal.paint(TextStyle::Bold, text));
    let table = SummaryTable::of(report);
    let live = report.is_of_processes();
    let mut page = String::new();
    if let Some(partial) = report.partial {
        let text = terminal.wrap(&progress(partial, report), 0);
        page += &format!("{}\n\n", terminal.paint(TextStyle::Bad, &text));
    }
    page.extend(report.limits.as_ref().map(|table| limits(table, terminal)));
    if !table.protocols.is_empty() {
        page += &heading("Guarantees");
        page += &glance(&table, terminal);
        if table.scenarios.len() > 1 {
            page += &format!("\n{}", heading("Violations by scenario"));
            page += &detail(&table, terminal);
        }
        let time = if live { "real" } else { "simulated" };
        page += &format!("\n{}", heading(&format!("Costs ({time} time)")));
        page += &measures(&table, terminal, &measured(&table));
        let gaps = elections::lines(report);
        if !gaps.is_empty() {
            page += &heading(elections::TITLE);
            page.extend(gaps.iter().map(|line| terminal.wrap(line, 4) + "\n"));
            page += &format!(
                "\n{}\n\n",
                terminal.paint(TextStyle::Dim, &terminal.wrap(elections::LEGEND, 0))
            );
        }
        page += &findings(&table, &report.calls(), terminal);
        let harms = harms(report);
        if !harms.is_empty() && table.scenarios.len() <= FEW {
            page += &format!("\n{}", heading("Impact on the application"));
            harms.lines().for_each(|line| page += &format!("{}\n", terminal.wrap(line, 4)));
        }
    }
    if !report.checks.is_empty() {
        page = format!("{}\n\n{}\n", page.trim_end(), models(report, terminal).trim_end());
    }
    for line in not_run(report) {
        page += &format!("\n{}", terminal.wrap(&line, 4));
    }
    for line in cut_short(report) {
        page += &format!("\n{}", terminal.wrap(&line, 4));
    }
    if !report.not_run.is_empty() || !cut_short(report).is_empty() {
        page.push('\n');
    }
    page += &format!("\n{}\n", summary(&table, terminal));
    if !report.checks.is_empty() {
        page += &format!("Model checking: {}\n", checks::summary(&report.checks));
    }
    page
}

/// The default output of a comparison. For the whole catalogue, it has the table of outcomes, or
/// with many locks their limits, and the unexpected results.
pub fn in_short(report: &Report, terminal: &Terminal) -> String {
    let shown = &*visible_record(report);
    if let Some(table) = OutcomeTable::of(shown) {
        return outcomes(&table, terminal) + &conclusion(shown, terminal);
    }
    let is_catalogue =
        report.scenarios.iter().any(|scenario| scenario.name.starts_with(DANGER_PREFIX))
            && report.scenarios.len() > 2 * FEW
            && report.partial.is_none();
    if !is_catalogue || report.protocols.len() <= MAX_COMPARED || !report.checks.is_empty() {
        return comparison(report, terminal);
    }
    let table = SummaryTable::of(shown);
    let wrong = wrong_cells(&table, &shown.calls(), terminal);
    let left_out = not_run(shown).into_iter().chain(cut_short(shown));
    let left_out: String = left_out.map(|line| terminal.wrap(&line, 4) + "\n").collect();
    let more = "For every guarantee and scenario, with costs and replay commands, use `--html FILE` or \
         `--format details`. To compare up to eight locks side by side, name them.";
    let limits = shown.limits.as_ref().map(|table| limits(table, terminal)).unwrap_or_default();
    let heading = terminal.paint(TextStyle::Bold, "Did results match expectations?");
    let (more, summary) = (terminal.wrap(more, 0), summary(&table, terminal));
    format!("{limits}{heading}\n{left_out}{more}\n{wrong}\n{summary}\n")
}

/// Returns what follows the table of outcomes: any unexpected results, and one line on all runs.
fn conclusion(report: &Report, terminal: &Terminal) -> String {
    let mut page = wrong_cells(&SummaryTable::of(report), &report.calls(), terminal);
    if !report.checks.is_empty() {
        page += &format!("\n{}", models(report, terminal));
    }
    let runs = many(
        report.runs().saturating_add(report.searches.as_ref().map_or(0, Searches::runs)),
        "run",
    );
    let scenarios = many(report.scenarios.len(), "scenario");
    let text = format!(
        "{runs}; {}. `--format details` shows the results of {scenarios}.",
        outcome(report)
    );
    page + &gaps::text(&report.gaps(), terminal) + &terminal.wrap(&text, 0) + "\n"
}

/// Says whether the results match the promises and expectations.
fn outcome(report: &Report) -> String {
    match (report.sampled().filter(|cell| cell.is_complaint()).count(), report.partial) {
        (0, None) if !report.gaps().is_empty() => "the result is INCONCLUSIVE".to_owned(),
        (0, None) if report.asks_nothing() => "no guarantee is promised here".to_owned(),
        (0, None) if report.expected_violations().summary().is_some() => {
            "no unexpected results".to_owned()
        }
        (0, None) => "all results are as expected".to_owned(),
        (0, Some(_)) => "no unexpected results so far".to_owned(),
        (1, _) => "1 result is UNEXPECTED".to_owned(),
        (count, _) => format!("{count} results are UNEXPECTED"),
    }
}

/// The scenarios in which costs are shown.
fn measured<'a>(table: &SummaryTable<'a>) -> Vec<&'a str> {
    let mut measured = table.scenarios.clone();
    if measured.len() > 2 * FEW {
        let calm = |name: &&str| {
            let mut scenarios = table.report.scenarios.iter();
            scenarios.any(|known| known.name == *name && known.faults.is_empty())
        };
        measured.retain(calm);
        measured.truncate(2);
    }
    if measured.is_empty() {
        measured.extend(table.scenarios.first());
    }
    measured
}

/// How far a comparison came that was stopped.
pub fn progress(partial: ReportPartial, report: &Report) -> String {
    let ReportPartial { runs, of_runs, of_pairs } = partial;
    let begun = report.measures.len() as u64;
    let complete = report.measures.iter().filter(|row| row.missing_runs == 0).count() as u64;
    // A real run can come to nothing, and then the others go on.
    let how = match report.is_of_processes() {
        true => format!("{runs} of {of_runs} runs finished"),
        false => format!("interrupted after {runs} of {of_runs} runs"),
    };
    format!(
        "PARTIAL: {how}. Of {} of lock and scenario, {complete} are complete, {} are incomplete, \
         and {} have no runs and are omitted.",
        many(of_pairs, "pair"),
        begun - complete,
        of_pairs.saturating_sub(begun)
    )
}

/// The locks that scenarios are not for: one line for each scenario, or their number if they are
/// many.
pub(crate) fn not_run(report: &Report) -> Vec<String> {
    if report.not_run.len() > 2 * FEW {
        let pairs: usize = report.not_run.iter().map(|left_out| left_out.protocols.len()).sum();
        return vec![format!(
            "{pairs} pairs of lock and scenario were skipped as not applicable; the JSON report \
             (`--json`) lists each with its reason."
        )];
    }
    let line = |left_out: &ReportNotRun| {
        let ReportNotRun { scenario, protocols, why } = left_out;
        format!(
            "Scenario {} was skipped for {}: {why}.",
            scenario_title(scenario),
            protocols.join(", ")
        )
    };
    report.not_run.iter().map(line).collect()
}

/// The faults that had less than their time, because the heal came first: one line for each scenario, or their
/// number if they are many.
pub(crate) fn cut_short(report: &Report) -> Vec<String> {
    let mut scenarios: BTreeMap<&str, (&str, u64, u64)> = BTreeMap::new();
    for row in &report.measures {
        for (kind, runs) in &row.cut_short {
            let (_, cut, all) = scenarios.entry(&row.scenario).or_insert((kind, 0, 0));
            *cut += runs;
            *all += row.runs;
        }
    }
    if scenarios.len() > 2 * FEW {
        return vec![format!(
            "In {} scenarios, faults were healed before their full duration; the JSON report \
             (`--json`) counts these runs in `cut_short`.",
            scenarios.len()
        )];
    }
    let line = |(scenario, (kind, cut, all)): (&str, (&str, u64, u64))| {
        format!(
            "In {scenario}, a fault ({kind}) was healed before its full duration in {cut} of \
             {all} runs; raise `heal_at` to let it finish."
        )
    };
    scenarios.into_iter().map(line).collect()
}

/// Counts the verdicts. It also counts the violations, unless the summary of the violations where no
/// promise applies, which follows it, already covers all of them.
pub(crate) fn verdict_count(report: &Report) -> String {
    let found = report.sampled().filter(|cell| cell.verdict == ReportVerdict::Broken).count();
    let is_covered =
        report.expected_violations().cells().len() == found && report.partial.is_none();
    let violations = match found {
        0 => ", no violations".to_owned(),
        _ if is_covered => String::new(),
        _ => format!(", {} in all", many(found, "violation")),
    };
    let verdicts = many(report.sampled().count(), "verdict");
    format!("{verdicts} (one per lock, scenario and guarantee){violations}")
}

/// Returns the last lines: the number of runs, the outcome, and the confidence in it.
fn summary(table: &SummaryTable<'_>, terminal: &Terminal) -> String {
    let report = table.report;
    let runs = report.runs();
    let (outcome, violations) = (outcome(report), report.expected_violations().summary());
    let seeds = match (report.is_of_processes(), report.partial) {
        (true, _) => "live".to_owned(),
        (false, None) => report.seeds.to_string(),
        (false, Some(_)) => format!("some of the {}", report.seeds),
    };
    let mut text = format!(
        "{}: {}, {}, {seeds}.\n{}; {outcome}.",
        many(runs, "run"),
        many(table.protocols.len(), "lock"),
        many(table.scenarios.len(), "scenario"),
        verdict_count(report)
    );
    if let Some(violations) = violations {
        text += &format!(
            "\n{violations}.\nUse `--require GUARANTEE` to treat such violations as failures."
        );
    }
    if let Some(fewest) = fewest_runs(&report.measures) {
        let room = percent(failure_rate_at_most(fewest), 1);
        let bound = format!(
            "A guarantee that held in {} could still have a violation rate of up to {room} \
             (95 % confidence).",
            many(fewest, "run")
        );
        text += &format!("\n{}", terminal.wrap(&bound, 0));
    }
    gaps::text(&report.gaps(), terminal) + &text
}

/// The smallest number of runs of a pair, of those that are complete if any is.
fn fewest_runs(measures: &[ReportMeasures]) -> Option<u64> {
    let complete = measures.iter().filter(|row| row.missing_runs == 0).map(|row| row.runs).min();
    complete.or_else(|| measures.iter().map(|row| row.runs).min())
}
