//! Violations by scenario.

use super::summary_table::{SummaryTable, is_idle};
use crate::report::{ReportCell, ReportVerdict};
use crate::sheet::{cell, sheet, text};
use locklab_contract::contract::Guarantee;
use locklab_text::terminal::{Terminal, TextStyle};

/// The width that a column needs beside its text.
const GAP: usize = 3;

/// One column for each protocol, in as many tables below each other as it takes; in each of them
/// one row for each scenario in which one of its protocols broke.
pub(crate) fn detail(summary: &SummaryTable<'_>, terminal: &Terminal) -> String {
    let is_eventful = |scenario: &&str| {
        let mut protocols = summary.protocols.iter();
        protocols.any(|one| summary.of_pair(one, scenario).iter().any(|cell| is_worth_a_row(cell)))
    };
    let (eventful, calm): (Vec<&str>, Vec<&str>) =
        summary.scenarios.iter().copied().partition(|scenario| is_eventful(scenario));
    let mut page = String::new();
    if !eventful.is_empty() {
        let widths = summary.protocols.iter().map(|one| column(summary, &eventful, true, one));
        let in_words = names(&eventful) + widths.sum::<usize>() <= terminal.width;
        page += &legend(summary, terminal, in_words);
        for protocols in blocks(summary, &eventful, in_words, terminal.width) {
            page.push('\n');
            page += &block(summary, terminal, &eventful, in_words, protocols);
        }
        page.push('\n');
    }
    let (mut held, mut untested) = (Vec::new(), Vec::new());
    for scenario in calm {
        let met = summary.protocols.iter().filter(|one| !summary.of_pair(one, scenario).is_empty());
        match idle(summary, scenario) {
            idle if idle.is_empty() => held.push(scenario.to_owned()),
            idle if idle.len() == met.count() => untested.push(scenario.to_owned()),
            idle => held
                .push(format!("{scenario} (which exercised no guarantee of {})", idle.join(", "))),
        }
    }
    for (title, scenarios) in [("No violations in", held), ("Not exercised in", untested)] {
        if !scenarios.is_empty() {
            let line = format!("{title}: {}.", scenarios.join(", "));
            page += &terminal.wrap(&line, 4);
            page.push('\n');
        }
    }
    page
}

/// Explains the letters and marks that occur in the table.
fn legend(summary: &SummaryTable<'_>, terminal: &Terminal, in_words: bool) -> String {
    let shown: Vec<&ReportCell> =
        summary.report.sampled().filter(|one| is_worth_a_row(one)).collect();
    let mut text = String::new();
    if !in_words {
        let occurs = |one: &Guarantee| shown.iter().any(|cell| cell.guarantee == one.name());
        let letters = Guarantee::ALL.into_iter().filter(occurs);
        let letters: Vec<String> = letters.map(|one| format!("{} = {one}", one.letter())).collect();
        text += &format!("Each letter is a violated guarantee: {}. ", letters.join(", "));
    }
    if shown.iter().any(|cell| cell.is_alarm()) {
        text += "`!`: the violation is unexpected. ";
    }
    if shown.iter().any(|cell| cell.verdict == ReportVerdict::Unknown) {
        text += "`?`: not violated, but a check was inconclusive. ";
    }
    text += "Dot: no violation. Dash: not exercised. Blank: the scenario does not apply. \
             Rows without violations are omitted.";
    terminal.paint(TextStyle::Dim, &terminal.wrap(&text, 0)) + "\n"
}

/// Returns the locks that ran in a scenario without exercising any guarantee.
fn idle<'a>(summary: &SummaryTable<'a>, scenario: &str) -> Vec<&'a str> {
    let idle = |protocol: &&&str| is_idle(summary.of_pair(protocol, scenario));
    summary.protocols.iter().filter(idle).copied().collect()
}

fn is_worth_a_row(cell: &ReportCell) -> bool {
    matches!(cell.verdict, ReportVerdict::Broken | ReportVerdict::Unknown)
}

/// The width of the column with the names of scenarios.
fn names(scenarios: &[&str]) -> usize {
    scenarios.iter().map(|name| name.len()).max().unwrap_or(0) + GAP
}

/// The width of the column of a protocol.
fn column(summary: &SummaryTable<'_>, scenarios: &[&str], in_words: bool, protocol: &str) -> usize {
    let said = scenarios.iter().map(|name| summary.of_pair(protocol, name));
    let said = said.map(|cells| breaks(cells, in_words).1.len());
    said.max().unwrap_or(0).max(protocol.len()) + GAP
}

/// Protocols dealt into tables that fit.
fn blocks<'a, 'b>(
    summary: &'a SummaryTable<'b>,
    scenarios: &[&str],
    in_words: bool,
    width: usize,
) -> Vec<&'a [&'b str]> {
    let names = names(scenarios);
    let mut blocks = Vec::new();
    let (mut start, mut used) = (0, names);
    for (position, protocol) in summary.protocols.iter().enumerate() {
        let wide = column(summary, scenarios, in_words, protocol);
        if used + wide > width && position > start {
            blocks.push(&summary.protocols[start..position]);
            (start, used) = (position, names);
        }
        used += wide;
    }
    blocks.push(&summary.protocols[start..]);
    blocks
}

fn block(
    summary: &SummaryTable<'_>,
    terminal: &Terminal,
    scenarios: &[&str],
    in_words: bool,
    protocols: &[&str],
) -> String {
    let heads = protocols.iter().map(|protocol| (*protocol).to_owned());
    let mut table = sheet(terminal, std::iter::once(String::new()).chain(heads));
    for scenario in scenarios {
        let said: Vec<_> =
            protocols.iter().map(|protocol| summary.of_pair(protocol, scenario)).collect();
        if !said.iter().copied().flatten().any(|cell| is_worth_a_row(cell)) {
            continue;
        }
        let mut row = vec![cell(TextStyle::Plain, scenario)];
        for cells in said {
            let (paint, broke) = breaks(cells, in_words);
            row.push(cell(paint, broke));
        }
        table.add_row(row);
    }
    text(table, 2)
}

/// Lists what broke for one protocol in one scenario, in words or letters.
fn breaks(cells: &[&ReportCell], in_words: bool) -> (TextStyle, String) {
    let mut said = Vec::new();
    let mut paint = TextStyle::Notable;
    for cell in cells.iter().filter(|cell| is_worth_a_row(cell)) {
        let mark = if cell.verdict == ReportVerdict::Unknown { "?" } else { "" };
        let alarm = if cell.is_alarm() { "!" } else { "" };
        if cell.is_alarm() {
            paint = TextStyle::Bad;
        }
        let name = if in_words { cell.guarantee.clone() } else { cell.letter().to_string() };
        said.push(format!("{name}{mark}{alarm}"));
    }
    match (cells.is_empty(), said.is_empty()) {
        (true, _) => (TextStyle::Dim, String::new()),
        (_, true) if is_idle(cells) => (TextStyle::Dim, "-".to_owned()),
        (_, true) => (TextStyle::Dim, ".".to_owned()),
        _ => (paint, said.join(if in_words { ", " } else { "" })),
    }
}
