//! The model-checking section of a report: verdicts, counterexamples and bounds, as static text.

use super::command;
use super::summary_point::{Rating, SummaryPoint};
use crate::checks::{CheckVerdict, CheckedConfiguration, CheckedGuarantee, summary};
use crate::report::{CellAssessment, Report, ReportCell, ReportVerdict};
use locklab_contract::contract::Guarantee;
use locklab_text::terminal::many;
use maud::{Markup, html};

/// The section; nothing where no check joined the report.
pub(super) fn section(report: &Report) -> Markup {
    if report.checks.is_empty() {
        return html! {};
    }
    html! {
        section id="models" {
            h2 { "Model checking" }
            p class="dim" {
                "Simulation samples runs. The model checker explores every interleaving of \
                 messages, timers and crashes in a small system, within the stated bounds. Time \
                 is not modelled: a timer may fire at any moment, which covers all pauses and \
                 clock errors. " b { "Holds within bounds" } " means that no reachable state violates the guarantee. These results are \
                      not included in the run counts."
            }
            p { (summary(&report.checks)) }
            @for protocol in &report.protocols {
                @let checks: Vec<&CheckedConfiguration> = report.checks_of(&protocol.name).collect();
                @if !checks.is_empty() {
                    h3 { (protocol.name) }
                    @for check in checks { (configuration(report, check)) }
                }
            }
        }
    }
}

/// The place of the check of a cell.
pub(super) fn link(report: &Report, cell: &ReportCell) -> String {
    let is_of = |check: &CheckedConfiguration| {
        check.protocol == cell.protocol && check.scenario() == cell.scenario
    };
    let at = report.checks.iter().position(is_of);
    at.map_or_else(|| "#models".to_owned(), |at| format!("#model-{}", at + 1))
}

fn configuration(report: &Report, check: &CheckedConfiguration) -> Markup {
    let cells: Vec<&ReportCell> = report.cells_of(check).collect();
    let replay = cells.iter().find_map(|cell| cell.replay.as_deref());
    let anchor = cells.first().map(|cell| link(report, cell).replacen('#', "", 1));
    html! {
        article class="card model" id=[anchor] {
            p class="headline" { (check.about) }
            ul {
                @for (judged, cell) in check.guarantees.iter().zip(cells) {
                    (guarantee(check, judged, cell))
                }
            }
            @for landmark in &check.landmarks {
                @if landmark.found {
                    p class="small" { "Found: " (landmark.name) "." }
                    (way(&format!("Example, {}", many(landmark.story.len(), "step")), &landmark.story))
                } @else {
                    p class="small" { strong class="wrong" { "Not found" } ": " (landmark.name) "." }
                }
            }
            @for goal in &check.missed {
                p class="small" { strong class="wrong" { "Goal not reached" } ": " (goal) "." }
            }
            p class="small dim" {
                (check.states) " distinct states, " (check.generated) " generated. Bounds: "
                (check.bounds) ". " (capital(&check.cut())) "."
            }
            @if let Some(replay) = replay { (command(replay)) }
        }
    }
}

fn guarantee(check: &CheckedConfiguration, judged: &CheckedGuarantee, cell: &ReportCell) -> Markup {
    let wrong = cell.standing != CellAssessment::AsExpected;
    let (class, sign) = match (cell.verdict, wrong) {
        (_, true) => ("bad", "\u{2715}"),
        (ReportVerdict::Held, _) => ("good", "\u{2713}"),
        (ReportVerdict::Broken, _) => ("notable", "!"),
        (ReportVerdict::Unknown | ReportVerdict::NotExercised, _) => ("dim", "?"),
    };
    let should = match (judged.verdict, judged.expected) {
        (CheckVerdict::Broken, CheckVerdict::Exhausted) => ": expected it to hold",
        (CheckVerdict::Exhausted, CheckVerdict::Broken) => ": expected a violation",
        _ => "",
    };
    html! {
        li {
            span class={ "sign " (class) } aria-hidden="true" { (sign) }
            b { (judged.guarantee) } ": " (check.says(judged)) "."
            @if wrong { " " strong class="wrong" { "Unexpected result" (should) "." } }
            (way(&format!("Counterexample, {}", many(judged.story.len(), "step")), &judged.story))
        }
    }
}

/// A way through the model, to be opened; nothing if it has no moves.
fn way(title: &str, story: &[String]) -> Markup {
    html! {
        @if !story.is_empty() {
            details class="small" {
                summary { (title) }
                ol { @for line in story { li { (line) } } }
            }
        }
    }
}

fn capital(text: &str) -> String {
    let mut signs = text.chars();
    signs.next().map_or_else(String::new, |first| first.to_uppercase().chain(signs).collect())
}

/// The point about a lock from its models; nothing without a check of it.
pub(super) fn point(report: &Report, protocol: &str) -> Option<SummaryPoint> {
    let checks: Vec<&CheckedConfiguration> = report.checks_of(protocol).collect();
    let cells: Vec<&ReportCell> = checks.iter().flat_map(|check| report.cells_of(check)).collect();
    if cells.is_empty() {
        return None;
    }
    let systems = many(checks.len(), "small system");
    let mut said: [Vec<String>; 3] = Default::default();
    for name in Guarantee::ALL.map(Guarantee::name) {
        let of_it = || cells.iter().filter(|cell| cell.guarantee == name);
        let with = |verdict| of_it().filter(|cell| cell.verdict == verdict).count();
        let (held, broken) = (with(ReportVerdict::Held), with(ReportVerdict::Broken));
        let all = of_it().count();
        if all > 0 {
            let (sort, number) = match (broken, held) {
                (0, held) if held == all => (0, all),
                (0, _) => (2, all - held),
                (broken, _) => (1, broken),
            };
            let often =
                if number == all { String::new() } else { format!(" in {number} of {all}") };
            said[sort].push(format!("{name}{often}"));
        }
    }
    let [held, broken, open] = said;
    let parts = [("holds within bounds", held), ("broken", broken), ("not proved", open)];
    let parts = parts.into_iter().filter(|(_, names)| !names.is_empty());
    let parts = parts.map(|(word, names)| format!("{word}: {}", names.join(", ")));
    let parts = parts.collect::<Vec<String>>().join("; ");
    let wrong = cells.iter().any(|cell| cell.standing != CellAssessment::AsExpected);
    let held = cells.iter().all(|cell| cell.verdict == ReportVerdict::Held);
    let tone = match (wrong, held) {
        (true, _) => Rating::Bad,
        (false, true) => Rating::Good,
        (false, false) => Rating::Notable,
    };
    let end = if wrong { ". Some of these results are unexpected." } else { "." };
    let text = format!(
        "Model checking of {systems}, with bounded state and arbitrary timing: {parts}{end}"
    );
    Some(SummaryPoint { tone, text, scenarios: Vec::new() })
}
