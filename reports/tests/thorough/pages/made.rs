//! The parts of pages that are made from the types: they stand between `<!-- made: NAME -->` and `<!-- end -->`.

mod lock;
mod reference;
mod validation;

use super::{Page, TREE};
use std::path::Path;

const BEGIN: &str = "<!-- made: ";
/// Where the pages of locks are.
pub(super) const LOCKS: &str = "docs/locks/";

const END: &str = "<!-- end -->\n";

/// A page with what is made in it made anew.
pub(super) fn with_made_parts(text: &str) -> String {
    let mut page = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once(BEGIN) {
        let (name, after) = after.split_once(" -->\n").expect("the comment ends with the line");
        let (_, after) = after.split_once(END).unwrap_or_else(|| panic!("`{name}` has no end"));
        page += &format!("{before}{BEGIN}{name} -->\n\n{}\n\n{END}", part(name).trim());
        rest = after;
    }
    page + rest
}

/// A part by its name.
fn part(name: &str) -> String {
    match name.split_once(' ') {
        Some(("lock", folder)) => lock::page(folder),
        None if name == "validation" => validation::page(),
        _ => reference::part(name),
    }
}

/// A table.
fn table<const N: usize>(heads: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    let line = |cells: &[String; N]| format!("| {} |\n", cells.join(" | ").replace('\n', " "));
    let rule = std::array::from_fn(|_| "---".to_owned());
    let mut table = line(&heads.map(str::to_owned)) + &line(&rule);
    table.extend(rows.into_iter().map(|row| line(&row)));
    table
}

/// Code as it stands in a sentence.
fn code(text: &str) -> String {
    format!("`{text}`")
}

/// The directory of a built-in family.
fn lock_directory(family: &str) -> std::path::PathBuf {
    Path::new(TREE).join(locklab_protocols::locks::directory(family).expect("a built-in family"))
}

/// The names of the built-in families, sorted.
fn lock_folders() -> Vec<String> {
    let mut names: Vec<String> =
        locklab_protocols::locks::FAMILIES.iter().map(|&name| name.into()).collect();
    names.sort_unstable();
    names
}

/// The pages of all locks; one that does not exist yet has nothing but the place for what is made.
pub(super) fn lock_pages() -> Vec<Page> {
    let page = |folder: String| {
        let mut page = Page::read(&format!("{LOCKS}{}.md", folder.replace('_', "-")));
        let part = format!("{BEGIN}lock {folder} -->\n");
        if !page.text.contains(&part) {
            page.text = part + END;
        }
        page
    };
    lock_folders().into_iter().map(page).collect()
}

#[test]
fn a_part_is_put_between_its_marks() {
    let text = "Before.\n<!-- made: verdicts -->\nold\n<!-- end -->\nAfter.\n";
    let made = with_made_parts(text);
    assert!(
        made.starts_with("Before.\n<!-- made: verdicts -->\n\n| verdict | meaning |"),
        "{made}"
    );
    assert!(made.contains("`not-exercised`") && !made.contains("\nold\n"), "{made}");
    assert!(made.ends_with("|\n\n<!-- end -->\nAfter.\n"), "{made}");
}
