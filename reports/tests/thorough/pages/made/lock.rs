//! The page of a family of locks: its `page.md`, and the further sections in its `runs.md`.

use super::super::markdown::quoted;

/// The page of the family in a folder.
pub(super) fn page(folder: &str) -> String {
    let folder = super::lock_directory(folder);
    let text = std::fs::read_to_string(folder.join("page.md")).expect("it has a page");
    // Few have more to show. What the commands print is filled in with that of all pages.
    let more = std::fs::read_to_string(folder.join("runs.md")).unwrap_or_default();
    let more = if more.is_empty() { more } else { format!("{}\n\n", more.trim()) };
    let names = text.lines().nth(2).expect("the third line names its locks");
    let name = &quoted(names)[0];
    let text = text.trim();
    format!("{text}\n\n{more}## Settings\n\n`locklab list settings {name}` describes them.")
}
