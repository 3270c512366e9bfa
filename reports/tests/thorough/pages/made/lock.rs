//! The page of a family of locks: what its folder says of it, what comes out of a pause and of the commands in its
//! `runs.md`, and its settings.

use super::super::markdown::quoted;
use super::{code, table};
use crate::program::{locklab, stderr, stdout};
use serde::Deserialize;
use std::collections::BTreeMap;

/// A setting, as `locklab list settings LOCK --json` has it.
#[derive(Deserialize)]
struct Listed {
    name: String,
    about: String,
}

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
         ```console\n{runs}```\n\n{more}## Settings\n\n{}",
        text.trim(),
        settings(&names)
    )
}

/// A command and the places of the lines that are wanted of its output, which is filled in with those of all
/// pages. Only the first run of a page shows the column headings.
fn run(name: &str, is_first: bool) -> String {
    let headings = if is_first { "title\n\nheads\nrule\n" } else { "" };
    format!(
        "$ locklab run gc-pause-past-lease-unfenced --protocol {name} --seeds 20 --quiet\n\
         {headings}[...]\nmutual-exclusion\n[...]\nno-lost-update\n[...]\n"
    )
}

/// The settings of some locks: each with those that have it.
fn settings(names: &[String]) -> String {
    let mut known: BTreeMap<(String, String), Vec<String>> = BTreeMap::new();
    for name in names {
        let output = locklab(&["list", "settings", name, "--json"]);
        assert!(output.status.success(), "{}", stderr(&output));
        let listed: Vec<Listed> = serde_json::from_str(&stdout(&output)).expect("JSON");
        for Listed { name: setting, about } in listed {
            known.entry((setting, about)).or_default().push(code(name));
        }
    }
    let rows = known.into_iter().map(|((setting, about), locks)| {
        let locks = if locks.len() == names.len() { "all".to_owned() } else { locks.join(", ") };
        [code(&setting), about, locks]
    });
    table(["setting", "meaning", "locks"], rows)
}
