//! Limits on a terminal: the summary of a comparison, and the answer of `choose`.

use crate::advice::summary::{algorithm_rows, takeaways};
use crate::advice::wording::{
    ASSUMPTIONS, EVIDENCE_GROUPS, HEADINGS, LEGEND, cells, conditions, evidence_group,
};
use crate::sheet::{cell, sheet, text};
use locklab_limits::advice::{Answer, Candidate, Choice, LimitTable, LockLimits, assumptions};
use locklab_limits::wording::{capitalized, list};
use locklab_scenarios::program;
use locklab_text::terminal::{Terminal, TextStyle};
use locklab_text::visible::visible_record;
use std::fmt::Write;

/// The number of recommendations that are explained in full.
const EXPLAINED: usize = 3;

/// With more rejected locks than this, the table replaces their explanations.
const MAX_REJECTIONS: usize = 8;

/// Formats the short answer, the limits of each product, and the algorithm families.
pub fn limits(table: &LimitTable, terminal: &Terminal) -> String {
    let table = &*visible_record(table);
    let mut page = String::new();
    for takeaway in takeaways(table) {
        page += &paragraph(&takeaway.headline, TextStyle::Bold, terminal);
        if !takeaway.detail.is_empty() {
            page += &paragraph(&takeaway.detail, TextStyle::Plain, terminal);
        }
        page.push('\n');
    }
    page += &paragraph("Limits at the worst timing, without fencing", TextStyle::Bold, terminal);
    page += &evidence(table.products.iter(), terminal);
    let choose = format!(
        "For a recommendation, run `{0} choose`. For replay commands, run `{0} about LOCK --details`.",
        program::call()
    );
    page += &paragraph(&choose, TextStyle::Dim, terminal);
    if !table.algorithms.is_empty() {
        page +=
            &format!("\n{}\n\n", terminal.paint(TextStyle::Bold, "Algorithms at equal timeouts"));
        let families = table.algorithms.iter().map(|algorithm| algorithm.family.clone());
        let mut rows = sheet(terminal, [String::new()].into_iter().chain(families));
        for (heading, values) in algorithm_rows(table) {
            let values = values.into_iter().map(|(style, value)| cell(style, value));
            rows.add_row([cell(TextStyle::Plain, heading)].into_iter().chain(values));
        }
        page += &text(rows, 3);
    }
    page + "\n"
}

/// Formats the recommendation with its condition, its reason, the runner-up and one command.
pub fn short_choice(choice: &Choice, terminal: &Terminal) -> String {
    let Answer { headline, points, command } = &choice.answer;
    let style = if choice.recommended.is_empty() { TextStyle::Bad } else { TextStyle::Bold };
    let mut page = paragraph(headline, style, terminal) + "\n";
    for (label, text) in points {
        page += &(terminal.wrap(&format!("{label}: {text}"), 2) + "\n");
    }
    let footer = format!("{} Add `--details` for every candidate.", choice.requirements);
    format!("{page}\n  {command}\n\n{}", paragraph(&footer, TextStyle::Dim, terminal))
}

/// Returns one product's limits as list items. With `replays`, they include each replay command.
pub fn limit_items(limits: &LockLimits, replays: bool) -> Vec<String> {
    let label = limits.validation.iter().map(|label| format!("Evidence: {label}."));
    let [timeout, pause, takeover, restart, failover, partition, _] = cells(limits).map(|it| it.1);
    let timeout = timeout.replace('*', " (assumed)").replace('\u{2020}', ", not renewed");
    let job = locklab_limits::wording::duration(limits.job_ms);
    let mut items: Vec<String> = label.collect();
    items.push(format!(
        "Timeout: {timeout}. Jobs: up to {job}. Takeover from a dead machine: {takeover}."
    ));
    let pause = match limits.pause.counterexample() {
        Some(_) if pause != "none" => format!("no violation found up to {pause}"),
        _ => pause,
    };
    let runs = limits.counterexamples();
    let faults =
        [("pause", pause), ("restart", restart), ("failover", failover), ("partition", partition)];
    for (fault, cell) in faults.into_iter().filter(|(_, cell)| cell != "n/a") {
        let run = runs.iter().find(|(name, _)| *name == fault).map(|(_, run)| run);
        let why = run.map(|run| format!(" {}.", capitalized(&run.description))).unwrap_or_default();
        let replay = run.filter(|run| replays && !run.scenario.is_empty());
        let replay = replay.map(|run| format!(" Replay: `{}`", run.replay)).unwrap_or_default();
        let cell = cell.replace("none found", "no violation found").replace("unsafe:", "unsafe at");
        items.push(format!("{}: {cell}.{why}{replay}", capitalized(fault)));
    }
    let assumed = assumptions(limits).join(" ");
    items.extend((!assumed.is_empty()).then(|| format!("Condition: {assumed}")));
    items
}

/// Formats the recommendations, the rejections, and the limits behind them.
pub fn choice(choice: &Choice, terminal: &Terminal) -> String {
    let mut page = paragraph(&choice.requirements, TextStyle::Dim, terminal) + "\n";
    let (recommended, rejected) = choice.candidates.split_at(choice.recommended.len());
    if recommended.is_empty() {
        page +=
            &paragraph("None of these locks meets your requirements.", TextStyle::Bad, terminal);
        page.push('\n');
    }
    for (candidate, place) in recommended.iter().take(EXPLAINED).zip(1..) {
        page += &recommendation(candidate, place, terminal);
    }
    if let Some(others) = choice.recommended.get(EXPLAINED..).filter(|others| !others.is_empty()) {
        let others = format!("Also suitable, within the limits below: {}.", list(others));
        page += &(paragraph(&others, TextStyle::Plain, terminal) + "\n");
    }
    if (1..=MAX_REJECTIONS).contains(&rejected.len()) || recommended.is_empty() {
        page += &paragraph("Not recommended", TextStyle::Bold, terminal);
        for Candidate { limits, reason, safety, .. } in rejected {
            let _ = writeln!(page, "{}", terminal.wrap(&format!("- {}: {reason}", limits.lock), 2));
            if let Some(run) = safety.counterexample() {
                let _ = writeln!(page, "  {}", terminal.paint(TextStyle::Dim, &run.replay));
            }
        }
        page.push('\n');
    }
    for note in &choice.notes {
        page += &(paragraph(note, TextStyle::Plain, terminal) + "\n");
    }
    page += &paragraph("Limits at the worst timing", TextStyle::Bold, terminal);
    let locks = || choice.candidates.iter().map(|candidate| &candidate.limits);
    page += &evidence(locks(), terminal);
    let fenced = list(locks().filter(|limits| limits.fenced).map(|limits| &limits.lock));
    if !fenced.is_empty() {
        let note = format!("With fencing, where only a lost update counts: {fenced}.");
        page += &paragraph(&note, TextStyle::Dim, terminal);
    }
    let explained = recommended.len().min(EXPLAINED);
    for limits in locks().skip(explained).filter(|limits| !limits.caveats.is_empty()) {
        let caveats = format!("- {}: {}", limits.lock, limits.caveats.join(" "));
        let _ = writeln!(page, "{}", terminal.paint(TextStyle::Dim, &terminal.wrap(&caveats, 2)));
    }
    page
}

fn recommendation(candidate: &Candidate, place: usize, terminal: &Terminal) -> String {
    let Candidate { limits, reason, .. } = candidate;
    let indented = |text: &str| terminal.wrap(&format!("   {text}"), 3) + "\n";
    let title = terminal.wrap(&format!("{place}. {}: {}", limits.lock, limits.about), 3);
    let mut text = terminal.paint(TextStyle::Bold, &title) + "\n" + &indented(reason);
    let profile = limits.validation.iter().map(|status| format!("Evidence: {status}."));
    let notes: Vec<String> = limits.caveats.iter().cloned().chain(profile).collect();
    if !notes.is_empty() {
        text += &indented(&notes.join(" "));
    }
    if let Some(run) = limits.pause.counterexample() {
        text += &format!("   Just beyond the pause limit:\n   {}\n", run.replay);
    }
    text + "\n"
}

/// Formats the table of limits with its legend and conditions.
fn evidence<'a>(
    locks: impl Iterator<Item = &'a LockLimits> + Clone,
    terminal: &Terminal,
) -> String {
    let mut page = String::from("\n");
    for (group, title) in EVIDENCE_GROUPS.into_iter().enumerate() {
        let mut members = locks.clone().filter(|limits| evidence_group(limits) == group).peekable();
        if members.peek().is_none() {
            continue;
        }
        let headings = HEADINGS.map(|heading| heading.replace(' ', "\n"));
        let mut table = sheet(terminal, [String::new()].into_iter().chain(headings));
        for limits in members {
            let values = cells(limits).map(|(style, value)| cell(style, value));
            table.add_row([cell(TextStyle::Bold, &limits.lock)].into_iter().chain(values));
        }
        let _ = writeln!(page, "{title}:\n{}", text(table, u16::from(terminal.width >= 110)));
    }
    for (term, meaning) in LEGEND {
        page += &paragraph(&format!("{term}: {meaning}"), TextStyle::Dim, terminal);
    }
    for note in conditions(locks) {
        page += &paragraph(&note, TextStyle::Dim, terminal);
    }
    page + &paragraph(ASSUMPTIONS, TextStyle::Dim, terminal)
}

fn paragraph(text: &str, style: TextStyle, terminal: &Terminal) -> String {
    terminal.paint(style, &terminal.wrap(text, 0)) + "\n"
}
