//! The page of a family of locks: its `page.md`, and the results of a pause and of the commands in its `runs.md`.

use super::super::markdown::quoted;

/// The page of the family in a folder.
pub(super) fn page(folder: &str) -> String {
    let folder = super::lock_directory(folder);
    let text = std::fs::read_to_string(folder.join("page.md")).expect("it has a page");
    // Few have more to show. What the commands print is filled in with that of all pages.
    let more = std::fs::read_to_string(folder.join("runs.md")).unwrap_or_default();
    let more = if more.is_empty() { more } else { format!("{}\n\n", more.trim()) };
    let names = text.lines().nth(2).expect("the third line names its locks");
    let names = quoted(names);
    let runs: String = names.iter().map(|name| run(name, *name == names[0])).collect();
    format!(
        "{}\n\n## Example\n\nThe holder is paused for 15 seconds, and the storage is not fenced:\n\n\
         ```console\n{runs}```\n\n{more}## Settings\n\n\
         Run `locklab list settings {}` for the meaning, the bounds and the default of each setting.",
        text.trim(),
        names[0]
    )
}

/// A command and the places of the lines that are wanted of its output, which is filled in with those of all
/// pages. Only the first run of a page shows the column headings.
fn run(name: &str, is_first: bool) -> String {
    let headings = if is_first { "title\n\nheads\nrule\n" } else { "" };
    format!(
        "$ locklab run gc-pause-past-lease-unfenced {name} --seeds 20 --quiet\n\
         {headings}[...]\nmutual-exclusion\n[...]\nno-lost-update\n[...]\n"
    )
}
