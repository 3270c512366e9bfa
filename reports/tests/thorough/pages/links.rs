//! Everything that a page points at is there: pages, headings, files and folders of this tree.

use super::markdown::{anchors, links, quoted};
use super::{BOOK, Page, TREE, all, book};
use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

/// The path without `.` and `..`; nothing, if it leaves the tree.
fn resolved(path: &Path) -> Option<PathBuf> {
    let mut resolved = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => resolved.pop().then_some(())?,
            Component::CurDir => {}
            Component::Normal(_) | Component::RootDir | Component::Prefix(_) => resolved.push(part),
        }
    }
    Some(resolved)
}

/// Says what is wrong with a link of a page, if anything is.
fn wrong(page: &Page, link: &str) -> Option<String> {
    if link.contains("://") {
        return None;
    }
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let folder = Path::new(&page.path).parent().expect("it is a file");
    let path =
        if file.is_empty() { Some((&page.path).into()) } else { resolved(&folder.join(file)) };
    let Some(path) = path.filter(|path| Path::new(TREE).join(path).exists()) else {
        return Some(format!("{}: there is no {link}", page.path));
    };
    let has_no_place_of_its_own =
        ["SUMMARY.md", "README.md"].iter().any(|name| path.ends_with(name));
    if page.path.starts_with(BOOK) && path.starts_with(BOOK) && has_no_place_of_its_own {
        return Some(format!("{}: mdBook makes no page of {link}", page.path));
    }
    let leaves_the_book = page.path.starts_with(BOOK) && !path.starts_with(BOOK);
    // So that `reports/packaging/book.sh` knows which links are to lead to the repository.
    let top = "../".repeat(folder.components().count());
    if leaves_the_book && file != format!("{top}{}", path.display()) {
        return Some(format!(
            "{}: {link} leaves the book, but not by the top of the tree",
            page.path
        ));
    }
    let is_there = anchor.is_empty()
        || anchors(&Page::read(path.to_str().expect("a path of text")).text).contains(anchor);
    (!is_there).then(|| format!("{}: {link} has no such heading", page.path))
}

/// The files and folders of the tree that a text names with their crate.
fn named(text: &str) -> Vec<String> {
    let crates = ["protocols/", "sim/", "models/", "scenarios/", "reports/"];
    let paths = quoted(text).into_iter().filter(|word| !word.contains(['*', ' ']));
    paths.filter(|word| crates.iter().any(|start| word.starts_with(start))).collect()
}

#[test]
fn what_a_page_points_at_is_there() {
    let mut count = 0;
    let mut all_wrong = Vec::new();
    for page in all() {
        let links = links(&page.text);
        count += links.len();
        all_wrong.extend(links.iter().filter_map(|link| wrong(&page, link)));
        let paths = named(&page.text).into_iter();
        let missing = paths.filter(|path| !Path::new(TREE).join(path).exists());
        all_wrong.extend(missing.map(|path| format!("{}: there is no {path}", page.path)));
    }
    assert!(count > 100, "only {count} links were looked at");
    assert!(all_wrong.is_empty(), "{all_wrong:#?}");
}

#[test]
fn every_page_of_the_book_is_in_its_summary_once() {
    let summary = Page::read(&format!("{BOOK}/SUMMARY.md"));
    let listed = links(&summary.text);
    let names: BTreeSet<&str> = listed.iter().map(String::as_str).collect();
    assert_eq!(names.len(), listed.len(), "a page is listed twice");
    let pages = book().into_iter().map(|page| page.path[BOOK.len() + 1..].to_owned());
    let pages: Vec<String> = pages.filter(|page| page != "SUMMARY.md").collect();
    let pages: BTreeSet<&str> = pages.iter().map(String::as_str).collect();
    let differ: Vec<&&str> = names.symmetric_difference(&pages).collect();
    assert!(differ.is_empty(), "either without a file or without a line in SUMMARY.md: {differ:?}");
}

#[test]
fn the_check_sees_what_is_wrong() {
    let page = |path: &str| Page { path: path.to_owned(), text: "# Here\n".to_owned() };
    let readme = page("README.md");
    assert_eq!(wrong(&readme, "https://mutants.rs"), None);
    assert_eq!(wrong(&readme, "docs/glossary.md#locks"), None);
    assert!(
        wrong(&readme, "docs/glossary.md#keys").is_some_and(|wrong| wrong.ends_with("heading"))
    );
    assert!(wrong(&readme, "nowhere.md").is_some_and(|wrong| wrong.contains("there is no")));
    assert!(wrong(&readme, "../README.md").is_some());
    let deep = page("docs/how-to/ci.md");
    assert_eq!(wrong(&deep, "../../LICENSE"), None);
    assert!(wrong(&deep, "../../docs/../LICENSE").is_some_and(|wrong| wrong.contains("leaves")));
    assert!(wrong(&deep, "../SUMMARY.md").is_some_and(|wrong| wrong.contains("no page")));
    assert_eq!(named("`sim/a.rs` and `a/b`, `sim/*/x`"), ["sim/a.rs"]);
}
