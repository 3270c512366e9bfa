//! The summary table: which lock to use, and the result under each fault.

use crate::advice::{Answers, DangerOutcome, MetDanger, Tier, timeouts_used};
use crate::report::Report;
use crate::sheet::{cell, sheet, text};
use crate::terminal::{Terminal, TextStyle};
use locklab_scenarios::story::span;
use std::fmt::Write;

/// The answers; nothing if the report has no runs of the dangers.
pub(super) fn answers(report: &Report, terminal: &Terminal) -> String {
    let Some(answers) = Answers::of(report) else { return String::new() };
    let mut page = String::new();
    for question in answers.questions() {
        let style = if question.is_yes { TextStyle::Good } else { TextStyle::Bad };
        let said = format!("{} {}", question.answer, question.reasons);
        let _ = writeln!(page, "{}", terminal.paint(TextStyle::Bold, &question.question));
        let _ = writeln!(page, "{}\n", terminal.paint(style, &terminal.wrap(&said, 0)));
    }
    let shown = || ('A'..='Z').zip(answers.dangers.iter().filter(|one| one.tier != Tier::Calm));
    for (letter, danger) in shown() {
        let tier = if danger.tier == Tier::Rare { " (rare)" } else { "" };
        let _ = writeln!(page, "  {letter}  {}{tier}", danger.name);
    }
    let legend = "lost: an update was lost. lost*: lost only without fencing. two: two clients worked at \
         once, but no update was lost. waits: a client was not served. abort: a job was aborted. \
         -: not tested.";
    let legend = terminal.paint(TextStyle::Dim, &terminal.wrap(legend, 0));
    let _ = writeln!(page, "\n{legend}\n");
    let heads = shown().map(|(letter, _)| letter.to_string());
    let heads = std::iter::once(String::new()).chain(heads).chain(["wait".to_owned()]);
    let mut table = sheet(terminal, heads);
    for lock in &answers.locks {
        let met = answers.dangers.iter().zip(lock.unfenced.iter().zip(&lock.fenced));
        let met = met.filter(|(danger, _)| danger.tier != Tier::Calm);
        let fields = met.map(|(_, (alone, fenced))| {
            let (style, words) = said(alone);
            let is_saved = lock.has_tokens
                && matches!(alone.outcome, DangerOutcome::UpdateLost(_))
                && !matches!(fenced.outcome, DangerOutcome::UpdateLost(_));
            cell(style, if is_saved { format!("{words}*") } else { words.to_owned() })
        });
        let wait = lock.wait.map_or_else(|| "-".to_owned(), span);
        let first = std::iter::once(cell(TextStyle::Bold, &lock.name));
        table.add_row(first.chain(fields).chain([cell(TextStyle::Plain, wait)]));
    }
    let _ = writeln!(page, "{}", text(table, u16::from(terminal.width >= 100)));
    let timeouts = timeouts_used(answers.locks.iter().map(|lock| &*lock.name), &answers.dangers);
    let note = format!("{timeouts} For products with their own defaults, run `choose`.");
    let _ = writeln!(page, "{}\n", terminal.paint(TextStyle::Dim, &terminal.wrap(&note, 0)));
    page
}

fn said(met: &MetDanger) -> (TextStyle, &'static str) {
    match met.outcome {
        DangerOutcome::Fine => (TextStyle::Good, "ok"),
        DangerOutcome::NotMet => (TextStyle::Dim, "-"),
        DangerOutcome::TwoAtOnce(_) | DangerOutcome::DoneTwice(_) => (TextStyle::Notable, "two"),
        DangerOutcome::NotServed(_) => (TextStyle::Notable, "waits"),
        DangerOutcome::UpdateLost(_) => (TextStyle::Bad, "lost"),
        DangerOutcome::Aborted(_) => (TextStyle::Notable, "abort"),
    }
}
