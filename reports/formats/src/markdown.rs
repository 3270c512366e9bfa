//! Markdown for a pull request comment: unexpected results first, then expected violations, then
//! the table of verdicts.

mod gate;
mod outcomes;
mod search;
mod test_report;

pub use gate::gate_markdown;
pub use search::search_markdown;
pub use test_report::{finding_markdown, test_gate_markdown, test_markdown};

use crate::escaped::{escaped, write_command};
use crate::html::lock_summary;
use crate::outcomes::{OutcomeTable, elections};
use crate::report::{CellAssessment, ExpectedViolations, Report, ReportCell, ReportVerdict};
use crate::tables::not_run;
use crate::{adapter_errors, checks};
use locklab_contract::contract::Guarantee;
use locklab_text::terminal::many;
use locklab_text::visible::visible_record;
use std::fmt::Write;

/// The maximum length of a list in a comment.
const MAX_LISTED: usize = 50;

/// The sign for a result that passes, but is not a plain success.
const WARNING: &str = "\u{26a0}\u{fe0f}";

/// Returns what the simulation of each product in the report omits or assumes.
fn product_caveats(report: &Report) -> impl Iterator<Item = String> {
    report.protocols.iter().filter_map(|lock| Some(format!("{}: {}", lock.name, lock.caveats()?)))
}

/// Renders a report as Markdown, with the error of each run that failed.
pub fn markdown(report: &Report, errors: &[String]) -> String {
    let report = &*visible_record(report);
    let mut page = String::new();
    let runs = report.runs();
    let wrong: Vec<&ReportCell> = report.cells.iter().filter(|cell| cell.is_complaint()).collect();
    let expected = report.expected_violations();
    let headline = match errors.len() {
        0 => headline(report, wrong.len(), &expected),
        count => format!("\u{274c} Locklab: {} failed", many(count, "run")),
    };
    let _ = writeln!(page, "## {headline}\n");
    page.extend(errors.iter().take(MAX_LISTED).map(|error| adapter_errors::markdown(error)));
    if runs == 0 && !errors.is_empty() {
        return page;
    }
    OutcomeTable::of(report).iter().for_each(|table| outcomes::write(table, &mut page));
    let gaps = elections::lines(report);
    if !gaps.is_empty() {
        let items: String = gaps.iter().map(|line| format!("- {}\n", escaped(line))).collect();
        let _ = writeln!(page, "**{}**\n\n{items}", elections::TITLE);
    }
    let locks = many(report.protocols.len(), "lock");
    let scenarios = many(report.scenarios.len(), "scenario");
    let _ = writeln!(page, "{locks}, {scenarios}, {}: {}.\n", report.seeds, many(runs, "run"));
    page += &crate::gaps::markdown(&report.gaps());
    for line in not_run(report).into_iter().chain(product_caveats(report)) {
        let _ = writeln!(page, "{}\n", escaped(&line));
    }
    if !report.checks.is_empty() {
        let _ = writeln!(page, "Model checking: {}\n", checks::summary(&report.checks));
    }
    for cell in wrong.iter().take(MAX_LISTED) {
        let [protocol, scenario, why] =
            [&cell.protocol, &cell.scenario, &cell.why].map(|text| escaped(text));
        let _ = writeln!(page, "- **{protocol}** in **{scenario}**: {why}");
        if let Some(replay) = &cell.replay {
            write_command(&mut page, replay);
        }
    }
    if wrong.len() > MAX_LISTED {
        let _ = writeln!(page, "- and {} more", wrong.len() - MAX_LISTED);
    }
    if !wrong.is_empty() {
        page.push('\n');
    }
    expected_violations(&expected, &mut page);
    table(report, &mut page);
    let _ = writeln!(page, "\n<details><summary>Summary of each lock</summary>\n");
    for protocol in &report.protocols {
        let made = lock_summary(report, protocol);
        let [name, headline] = [&protocol.name, &made.headline].map(|text| escaped(text));
        let _ = writeln!(page, "- **{name}**: {headline}");
    }
    page.push_str("\n</details>\n");
    if !report.checks.is_empty() {
        models(report, &mut page);
    }
    page
}

/// The verdict in one line. It has a green tick only if no run violated anything.
fn headline(report: &Report, unexpected: usize, expected: &ExpectedViolations<'_>) -> String {
    let (sign, verdict) = match unexpected {
        1.. => ("\u{274c}", many(unexpected, "unexpected result")),
        0 if report.partial.is_some() => ("\u{23f8}", "interrupted".to_owned()),
        0 if !report.gaps().is_empty() => (WARNING, "inconclusive".to_owned()),
        0 if report.asks_nothing() => (WARNING, "nothing is promised here".to_owned()),
        0 if !expected.cells().is_empty() => (WARNING, "no unexpected results".to_owned()),
        0 => ("\u{2705}", "all results are as expected".to_owned()),
    };
    let violations = expected.summary().map(|text| format!("; {text}")).unwrap_or_default();
    format!("{sign} Locklab: {verdict}{violations}")
}

/// Lists the violations that do not fail the command.
fn expected_violations(expected: &ExpectedViolations<'_>, page: &mut String) {
    let Some(summary) = expected.summary() else { return };
    let _ = writeln!(page, "<details><summary>{summary}</summary>\n");
    for cell in expected.cells().iter().take(MAX_LISTED) {
        let [lock, scenario, guarantee] =
            [&cell.protocol, &cell.scenario, &cell.guarantee].map(|text| escaped(text));
        let (broken, runs) = (cell.broken_runs, cell.runs);
        let _ = writeln!(
            page,
            "- **{lock}** in **{scenario}**: {guarantee} violated in {broken} of {runs} runs"
        );
    }
    if expected.cells().len() > MAX_LISTED {
        let _ = writeln!(page, "- and {} more", expected.cells().len() - MAX_LISTED);
    }
    page.push_str("\nTo fail on one of these, pass `--require GUARANTEE`.\n\n</details>\n\n");
}

/// Writes the model-checking results: one row per configuration, then the bounds and reasons.
fn models(report: &Report, page: &mut String) {
    page.push_str(
        "\n### Model checking\n\nEvery interleaving of messages, timers and crashes within \
         bounds, with arbitrary timing.\n\n\
         | | configuration | holds within bounds | broken | not proved |\n|---|---|---|---|---|\n",
    );
    let mut details = String::new();
    for check in report.protocols.iter().flat_map(|protocol| report.checks_of(&protocol.name)) {
        let (name, about) = (escaped(&check.protocol), escaped(&check.about));
        let mut said: [Vec<String>; 3] = Default::default();
        let (states, within, cut) = (check.states, escaped(&check.bounds), escaped(&check.cut()));
        let _ = writeln!(details, "- **{name}**, {about}: {states} states within {within}; {cut}.");
        for (judged, cell) in check.guarantees.iter().zip(report.cells_of(check)) {
            let column = match cell.verdict {
                ReportVerdict::Held => 0,
                ReportVerdict::Broken => 1,
                ReportVerdict::Unknown | ReportVerdict::NotExercised => 2,
            };
            let wrong = if cell.standing == CellAssessment::AsExpected { "" } else { "\u{274c} " };
            let guarantee = escaped(&judged.guarantee);
            said[column].push(format!("{wrong}{guarantee}"));
            if column > 0 {
                let says = escaped(&check.says(judged));
                let _ = writeln!(details, "  - {guarantee}: {says}");
            }
        }
        let said = said.map(|names| match names.is_empty() {
            true => "-".to_owned(),
            false => names.join(", "),
        });
        let _ = writeln!(page, "| **{name}** | {about} | {} |", said.join(" | "));
    }
    page.push_str("\n<details><summary>Bounds and violations</summary>\n\n");
    page.push_str(&details);
    page.push_str("\n</details>\n");
}

/// Writes the verdict of each lock on each exercised guarantee, across all scenarios.
fn table(report: &Report, page: &mut String) {
    let tested = |guarantee: &Guarantee| {
        report.sampled().any(|cell| {
            cell.guarantee == guarantee.name() && cell.verdict != ReportVerdict::NotExercised
        })
    };
    let guarantees: Vec<Guarantee> = Guarantee::ALL.into_iter().filter(tested).collect();
    let heads: Vec<&str> = guarantees.iter().map(|guarantee| guarantee.name()).collect();
    let _ = writeln!(page, "| | {} |", heads.join(" | "));
    let _ = writeln!(page, "|---|{}", "---|".repeat(heads.len()));
    for protocol in &report.protocols {
        let said = guarantees.iter().map(|guarantee| {
            let cells = report.sampled().filter(|cell| {
                cell.protocol == protocol.name && cell.guarantee == guarantee.name()
            });
            glance(cells.collect())
        });
        let said: Vec<String> = said.collect();
        let _ = writeln!(page, "| **{}** | {} |", escaped(&protocol.name), said.join(" | "));
    }
    let legend = "\nheld: in every run that exercised it. broken N/M: violated in N of M scenarios, where \
         it is not promised. held\\*: held, and the lock promises it in at least one scenario.";
    let _ = writeln!(page, "{legend}");
}

fn glance(cells: Vec<&ReportCell>) -> String {
    let with = |verdict| cells.iter().filter(|cell| cell.verdict == verdict).count();
    let (held, broken) = (with(ReportVerdict::Held), with(ReportVerdict::Broken));
    let alarms = cells.iter().filter(|cell| cell.is_alarm()).count();
    let star = if cells.iter().any(|cell| cell.promised) { "\\*" } else { "" };
    if alarms > 0 {
        format!("**BROKEN! {alarms}/{}**", held + broken)
    } else if broken > 0 {
        format!("broken {broken}/{}", held + broken)
    } else if with(ReportVerdict::Unknown) > 0 {
        "unknown".to_owned()
    } else if held > 0 {
        format!("held{star}")
    } else {
        "-".to_owned()
    }
}
