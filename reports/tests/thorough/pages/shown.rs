//! Every output that a page shows is real: the commands of its `console` blocks are run, one after the
//! other in one folder, and what they print is what stands there. A line `[...]` stands for any number of
//! lines. A block of code with a `file=NAME` behind its language is put into that folder first.
//! The generated parts of a page must be current.

use super::made::{LOCKS, lock_pages, with_made_parts};
use super::markdown::code_blocks;
use super::{BOOK, Page, all};
use crate::comparison::{README_COMMAND, comparison, readme_comparison};
use crate::program::{command, stderr, stdout};
use locklab_scenarios::scenario::Scenario;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

/// The mark that stands for any number of lines.
const GAP: &str = "[...]";

/// The arguments of a line that calls Locklab, and whether cargo is to call it.
pub(super) fn arguments(line: &str) -> Option<(Vec<&str>, bool)> {
    let cargo_calls = ["cargo run --release -- ", "cargo run --locked --release -- "];
    let by_cargo = cargo_calls.iter().find_map(|call| line.strip_prefix(call));
    let rest = by_cargo.or_else(|| line.strip_prefix("locklab "))?;
    let mut words = Vec::new();
    for (place, part) in rest.split('\'').enumerate() {
        let is_quoted = place % 2 == 1;
        if is_quoted { words.push(part) } else { words.extend(part.split_whitespace()) }
    }
    Some((words, by_cargo.is_some()))
}

/// The program, called as a page calls it: what it prints to be pasted begins in the same way.
pub(super) fn called(line: &str) -> Command {
    let (arguments, by_cargo) = arguments(line).unwrap_or_else(|| panic!("`{line}` is not run"));
    let mut command = command(&arguments);
    if !by_cargo {
        command.arg0("locklab").env_remove("CARGO_PKG_NAME");
    }
    command
}

fn printed(folder: &Path, line: &str) -> String {
    match arguments(line) {
        Some((words, _)) if words == ["compare"] => return stdout(&comparison().output),
        Some((words, false)) if words == README_COMMAND => {
            return stdout(&readme_comparison().output);
        }
        _ => {}
    }
    let output = called(line).current_dir(folder).output().expect("the binary runs");
    assert_ne!(output.status.code(), Some(2), "`{line}`: {}", stderr(&output));
    stdout(&output)
}

/// Returns true if lines are as expected.
fn fits(expected: &[&str], lines: &[&str]) -> bool {
    match (expected, lines) {
        ([], []) | ([GAP], _) => true,
        ([GAP, rest @ ..], _) => (0..=lines.len()).any(|from| fits(rest, &lines[from..])),
        ([first, rest @ ..], [line, lines @ ..]) => {
            first.trim_end() == line.trim_end() && fits(rest, lines)
        }
        _ => false,
    }
}

/// The lines of an output that a page should show, where it showed `expected`: after each gap as many as there were,
/// from the line with the same first word on, where one number is as good as another; after the last gap all that follow.
fn cut<'a>(expected: &[&'a str], lines: &[&'a str]) -> Vec<&'a str> {
    if fits(expected, lines) {
        return expected.to_vec();
    }
    let parts: Vec<&[&str]> = expected.split(|line| *line == GAP).collect();
    let [first, middle @ .., last] = &parts[..] else { return lines.to_vec() };
    let mut shown: Vec<&str> = lines.iter().take(first.len()).copied().collect();
    let mut rest = &lines[shown.len()..];
    let word = |line: &&str| {
        let first = line.split_whitespace().next()?;
        Some(if first.parse::<u64>().is_ok() { "0".to_owned() } else { first.to_owned() })
    };
    for part in middle {
        let wanted = part.first().and_then(word);
        let from = rest.iter().position(|line| word(line) == wanted);
        let from = from.unwrap_or_else(|| panic!("no line begins with {wanted:?}: cut it anew"));
        let to = (from + part.len()).min(rest.len());
        shown.push(GAP);
        shown.extend(&rest[from..to]);
        rest = &rest[to..];
    }
    shown.push(GAP);
    if let Some(wanted) = last.first().map(word) {
        let from = rest.iter().rposition(|line| word(line) == wanted);
        let from = from.unwrap_or_else(|| panic!("no line begins with {wanted:?}: cut it anew"));
        shown.extend(&rest[from..]);
    }
    shown
}

/// The code of a `console` block with the outputs that its commands have.
pub(super) fn replayed(code: &str, folder: &Path) -> String {
    let mut shown = String::new();
    let mut lines = code.lines().peekable();
    while let Some(line) = lines.next() {
        let call = line.strip_prefix("$ ");
        let call = call.unwrap_or_else(|| panic!("`{line}` stands before any command"));
        let mut expected = Vec::new();
        while let Some(line) = lines.next_if(|line| !line.starts_with("$ ")) {
            expected.push(line);
        }
        let text = printed(folder, call);
        let printed: Vec<&str> = text.lines().map(str::trim_end).collect();
        for line in std::iter::once(line).chain(cut(&expected, &printed)) {
            shown.push_str(line);
            shown.push('\n');
        }
    }
    shown
}

/// Saves the code of a block whose info string has `file=NAME`.
pub(super) fn save_file(info: &str, code: &str, folder: &Path) {
    if let Some((_, file)) = info.split_once(" file=") {
        let path = folder.join(file);
        std::fs::create_dir_all(path.parent().expect("it has one")).expect("it can be made");
        std::fs::write(path, code).expect("it can be written");
    }
}

/// A page with the outputs that its commands have.
fn with_outputs(text: &str) -> String {
    let folder = tempfile::tempdir().expect("a folder");
    let mut page = String::new();
    let mut end = 0;
    for block in code_blocks(text) {
        let code = &text[block.place.clone()];
        save_file(&block.info, code, folder.path());
        if block.info == "console" {
            page += &text[end..block.place.start];
            page += &replayed(code, folder.path());
            end = block.place.end;
        }
    }
    page + &text[end..]
}

/// Holds pages against what their commands print and what types say.
fn hold(pages: &[Page]) {
    assert!(!pages.is_empty());
    for page in pages {
        page.hold_against(&with_outputs(&with_made_parts(&page.text)));
    }
}

/// The pages below a folder, or one page.
fn at(path: &str) -> Vec<Page> {
    all().into_iter().filter(|page| page.path.starts_with(path)).collect()
}

/// A test for each part of the book: they share the cores, and an author runs the one that matters.
macro_rules! real {
    ($($(#[$attribute:meta])* $name:ident: $path:literal,)*) => {
        $(#[test]
        $(#[$attribute])*
        fn $name() {
            hold(&at($path));
        })*

        const PARTS: &[&str] = &[$($path),*];
    };
}

real! {
    the_readme_is_real: "README.md",
    the_introduction_is_real: "docs/introduction.md",
    the_comparison_is_real: "docs/comparison.md",
    the_tutorial_is_real: "docs/tutorial.md",
    #[ignore = "takes minutes; `.ci/release manual` runs it"]
    guides_are_real: "docs/how-to/",
    explanations_are_real: "docs/explanation/",
    the_reference_is_real: "docs/reference/",
}

#[test]
fn each_lock_has_a_real_page() {
    hold(&lock_pages());
    // The locks are the last part of the summary, and a new one joins them by its title.
    let summary = Page::read(&format!("{BOOK}/SUMMARY.md"));
    let mut wanted = summary.text.clone();
    for page in lock_pages() {
        let link = &page.path[BOOK.len() + 1..];
        if !wanted.contains(link) {
            let title = page.text.lines().find_map(|line| line.strip_prefix("# "));
            wanted += &format!("- [{}]({link})\n", title.expect("a page has a title"));
        }
    }
    summary.hold_against(&wanted);
}

#[test]
fn every_page_with_a_command_is_in_a_part() {
    let with_commands = all().into_iter().filter(|page| page.text.contains("```console"));
    let paths: Vec<String> = with_commands.map(|page| page.path).collect();
    assert!(paths.len() > 10);
    let is_tried = |path: &str| PARTS.iter().chain([&LOCKS]).any(|part| path.starts_with(part));
    let others = paths.iter().filter(|path| !is_tried(path));
    assert_eq!(others.collect::<Vec<_>>(), Vec::<&String>::new());
}

/// Regenerating a page would otherwise turn a false alarm into the expected output.
#[test]
fn no_page_shows_an_unexpected_result() {
    let pages = all().into_iter().filter(|page| page.text.contains("UNEXPECTED"));
    assert_eq!(Vec::from_iter(pages.map(|page| page.path)), Vec::<String>::new());
}

#[test]
fn scenarios_that_pages_show_can_be_read() {
    let mut count = 0;
    for page in all() {
        for block in code_blocks(&page.text) {
            if let Some(file) = block.info.strip_prefix("toml file=") {
                let read = Scenario::from_toml(file, &page.text[block.place]);
                assert!(read.is_ok(), "{}: {}", page.path, read.expect_err("wrong"));
                count += 1;
            }
        }
    }
    assert!(count >= 5, "only {count} scenarios were read");
}

#[test]
fn the_check_sees_a_difference() {
    assert!(fits(&["a", GAP, "d"], &["a", "b", "c", "d"]));
    assert!(fits(&["a", GAP], &["a"]));
    assert!(!fits(&["a", GAP, "d"], &["a", "b", "c"]));
    assert!(!fits(&["a"], &["a", "b"]));
    assert!(!fits(&["a", "b"], &["a", "x"]));
}

#[test]
fn an_output_is_cut_as_it_was() {
    let lines = ["a", "b", "head", "1", "2", "x", "y", "z"];
    assert_eq!(cut(&[], &lines), lines);
    assert_eq!(cut(&["a", GAP, "z"], &lines), ["a", GAP, "z"]);
    let shown = cut(&["old", GAP, "head old", "0", GAP, "y"], &lines);
    assert_eq!(shown, ["a", GAP, "head", "1", GAP, "y", "z"]);
}
