//! The table of outcomes on a terminal.

use crate::outcomes::{Answer, OutcomeTable, Sweep, TITLE, Word};
use locklab_text::terminal::{Terminal, TextStyle};

const GAP: usize = 2;

/// The styled parts of one cell on one line.
type Cell = Vec<(TextStyle, String)>;

/// Renders the table, the differences between the locks, and how to read it.
pub(super) fn outcomes(table: &OutcomeTable<'_>, terminal: &Terminal) -> String {
    let paragraph = |text: &str| terminal.wrap(text, 2) + "\n";
    let warning = |text: &String| terminal.paint(TextStyle::Bad, &terminal.wrap(text, 0)) + "\n\n";
    let mut page: String = table.warnings().iter().map(warning).collect();
    let title = table.sweep().map_or(TITLE.to_owned(), Sweep::title);
    page += &format!("{}\n", terminal.paint(TextStyle::Bold, &title));
    page.extend(table.deployment().iter().map(|sentence| paragraph(sentence)));
    if let Some(sweep) = table.sweep() {
        page += &paragraph(&table.bounds());
        for (lock, series) in table.series(sweep) {
            page += &format!("\n{}", grid(&changed_lines(lock, sweep, &series), terminal));
            page.extend(series.constants().iter().map(|sentence| paragraph(sentence)));
        }
    } else {
        page += &format!("\n{}", grid(&lines(table), terminal));
        page.extend(table.differences().iter().map(|sentence| paragraph(sentence)));
        page.push('\n');
        page.extend(
            table.locks().iter().map(|it| paragraph(&format!("{}: {}", it.name, it.about))),
        );
    }
    if !table.shortcuts().is_empty() {
        page += &format!("\n{}\n", terminal.wrap(&table.shortcuts().join(" "), 0));
    }
    let (introduction, command) = table.command();
    let help = terminal.wrap(&format!("{} {introduction}", table.legend()), 0);
    format!("{page}\n{help}\n  {command}\n")
}

fn cell(style: TextStyle, text: &str) -> Cell {
    vec![(style, text.to_owned())]
}

fn word(word: Word) -> Cell {
    vec![(word.style, word.text)]
}

fn line(label: Cell, cells: impl Iterator<Item = Cell>) -> Vec<Cell> {
    [label].into_iter().chain(cells).collect()
}

fn cost_lines(table: &OutcomeTable<'_>) -> impl Iterator<Item = Vec<Cell>> {
    let plain = |text: &str| cell(TextStyle::Plain, text);
    table
        .costs()
        .into_iter()
        .map(move |(label, costs)| line(plain(label), costs.iter().map(|it| plain(it))))
}

/// Returns the lines of one lock in a sweep: its limits and costs, and the results that change.
fn changed_lines(lock: &str, sweep: &Sweep, series: &OutcomeTable<'_>) -> Vec<Vec<Cell>> {
    let bold = |text: &str| cell(TextStyle::Bold, text);
    let mut lines = vec![line(bold(lock), sweep.values.iter().map(|it| bold(it))), Vec::new()];
    lines.extend(cost_lines(series));
    let changes = series.changes();
    lines.extend((!changes.is_empty()).then(Vec::new));
    lines.extend(
        changes.into_iter().map(|(row, words)| line(bold(&row), words.into_iter().map(word))),
    );
    lines
}

/// Returns the cells of each line, with the label first. An empty line stands for a rule.
fn lines(table: &OutcomeTable<'_>) -> Vec<Vec<Cell>> {
    let names = table.locks().iter().map(|lock| cell(TextStyle::Bold, &lock.name));
    let mut lines = vec![line(Vec::new(), names), Vec::new()];
    for row in &table.rows {
        let safety = |answer: &Answer| {
            let parts = answer.safety().into_iter().map(word);
            Vec::from_iter(parts).join(&(TextStyle::Plain, " / ".to_owned()))
        };
        let service = |it: &Answer| word(it.service());
        lines
            .push(line(cell(TextStyle::Bold, row.question.name()), row.answers.iter().map(safety)));
        lines.push(line(
            cell(TextStyle::Dim, &format!(" {}", row.size)),
            row.answers.iter().map(service),
        ));
    }
    lines.push(Vec::new());
    lines.extend(cost_lines(table));
    lines
}

/// Aligns the cells. Locks that do not fit the terminal continue in another table below.
fn grid(lines: &[Vec<Cell>], terminal: &Terminal) -> String {
    let length = |cell: &Cell| cell.iter().map(|(_, text)| text.chars().count()).sum::<usize>();
    let width = |column| {
        lines.iter().filter_map(|line| line.get(column)).map(length).max().unwrap_or(0) + GAP
    };
    let (mut page, mut remaining) = (String::new(), (1..lines[0].len()).peekable());
    while let Some(first) = remaining.next() {
        let (mut columns, mut used) = (vec![0, first], width(0) + width(first) - GAP);
        while let Some(next) = remaining.next_if(|next| used + width(*next) <= terminal.width) {
            used += width(next);
            columns.push(next);
        }
        for line in lines {
            let mut text = if line.is_empty() { "─".repeat(used) } else { String::new() };
            for (column, cell) in columns.iter().filter_map(|it| Some((*it, line.get(*it)?))) {
                text.extend(cell.iter().map(|(style, part)| terminal.paint(*style, part)));
                text += &" ".repeat(width(column) - length(cell));
            }
            page += text.trim_end();
            page.push('\n');
        }
        page.push('\n');
    }
    page
}
