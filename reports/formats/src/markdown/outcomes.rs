//! The table of outcomes in Markdown.

use crate::escaped::{escaped, write_command};
use crate::outcomes::{OutcomeTable, TITLE};
use std::fmt::Write;

/// Writes the table, its lessons, and how to read it.
pub(super) fn write(table: &OutcomeTable<'_>, page: &mut String) {
    for sentence in table.warnings().into_iter().chain(table.deployment()) {
        let _ = writeln!(page, "{}\n", escaped(&sentence));
    }
    let names = Vec::from_iter(table.locks().iter().map(|lock| escaped(&lock.name)));
    let _ = writeln!(page, "**{TITLE}**\n\n| | {} |", names.join(" | "));
    let _ = writeln!(page, "|---|{}", "---|".repeat(names.len()));
    for block in table.blocks() {
        let _ = writeln!(page, "| **{}** |{}", block.title, " |".repeat(names.len()));
        for line in block.lines {
            let cells = Vec::from_iter(line.words.iter().map(|word| escaped(&word.text)));
            let _ = writeln!(page, "| {} | {} |", line.label, cells.join(" | "));
        }
    }
    let _ =
        writeln!(page, "\n{}\n", escaped(&[table.lessons(), table.shortcuts()].concat().join(" ")));
    for (name, lock) in names.iter().zip(table.locks()) {
        let _ = writeln!(page, "- **{name}**: {}", escaped(&lock.about));
    }
    let (introduction, command) = table.command();
    let _ = writeln!(page, "\n{} {introduction}", escaped(&table.legend()));
    write_command(page, &command);
    page.push('\n');
}
