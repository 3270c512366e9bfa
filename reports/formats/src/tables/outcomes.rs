//! The table of outcomes on a terminal.

use crate::outcomes::{Block, OutcomeTable};
use locklab_text::terminal::{Terminal, TextStyle};

const GAP: usize = 2;

/// Renders the table, its lessons, and how to read it.
pub(super) fn outcomes(table: &OutcomeTable<'_>, terminal: &Terminal) -> String {
    let paragraph = |text: &str| terminal.wrap(text, 0) + "\n";
    let warning = |text: &String| terminal.paint(TextStyle::Bad, &terminal.wrap(text, 0)) + "\n\n";
    let mut page: String = table.warnings().iter().map(warning).collect();
    page.extend(table.deployment().iter().map(|sentence| paragraph(sentence)));
    if let Some(sweep) = table.sweep() {
        page += &format!("{}\n\n", terminal.paint(TextStyle::Bold, &sweep.title()));
        for (lock, series) in table.series(sweep) {
            page += &grid(lock, &Vec::from_iter(&sweep.values), &series.blocks(), terminal);
        }
    } else {
        let names = Vec::from_iter(table.locks().iter().map(|lock| &lock.name));
        page += &grid("", &names, &table.blocks(), terminal);
        page.extend(
            Some(table.lessons().join(" ")).filter(|it| !it.is_empty()).map(|it| paragraph(&it)),
        );
    }
    let (introduction, command) = table.command();
    let help = [table.shortcuts(), vec![table.legend(), introduction]].concat().join(" ");
    format!("{page}{}\n  {command}\n", terminal.paint(TextStyle::Dim, &terminal.wrap(&help, 0)))
}

/// Aligns the cells. Locks that do not fit the terminal continue in another table below.
fn grid(corner: &str, names: &[&String], blocks: &[Block], terminal: &Terminal) -> String {
    let length = |text: &str| text.chars().count();
    let lines = || blocks.iter().flat_map(|block| &block.lines);
    let labels =
        lines().map(|line| length(line.label)).chain([length(corner)]).max().unwrap_or(0) + GAP;
    let width = |lock: usize| {
        let texts = lines().map(|line| &line.words[lock].text).chain([names[lock]]);
        texts.map(|text| length(text)).max().unwrap_or(0) + GAP
    };
    let cell = |style, text: &str, width: usize| {
        terminal.paint(style, text) + &" ".repeat(width - length(text))
    };
    let (mut page, mut remaining) = (String::new(), (0..names.len()).peekable());
    while let Some(first) = remaining.next() {
        let (mut locks, mut used) = (vec![first], labels + width(first) - GAP);
        while let Some(next) = remaining.next_if(|next| used + width(*next) <= terminal.width) {
            used += width(next);
            locks.push(next);
        }
        let heads = locks.iter().map(|lock| cell(TextStyle::Bold, names[*lock], width(*lock)));
        let mut rows = vec![cell(TextStyle::Bold, corner, labels) + &String::from_iter(heads)];
        for Block { title, lines } in blocks {
            let rule = "─".repeat(used.saturating_sub(length(title) + 1));
            rows.push(format!("{} {rule}", terminal.paint(TextStyle::Bold, title)));
            rows.extend(lines.iter().map(|line| {
                let cells = locks
                    .iter()
                    .map(|it| cell(line.words[*it].style, &line.words[*it].text, width(*it)));
                cell(TextStyle::Plain, line.label, labels) + &String::from_iter(cells)
            }));
        }
        page.extend(rows.iter().map(|row| format!("{}\n", row.trim_end())));
        page.push('\n');
    }
    page
}
