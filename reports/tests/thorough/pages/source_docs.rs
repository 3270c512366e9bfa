//! The documentation of types as data: the reference says what the types say, word for word. It is read off
//! the sources, which are formatted, so that a line is an attribute, a comment, a field or a variant.

use super::TREE;
use std::path::Path;

/// A field of a struct, or a variant of an enum.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Member {
    /// Its name, as files spell it.
    pub(super) name: String,
    /// Its type; nothing for a variant without one.
    pub(super) of: String,
    /// Its documentation.
    pub(super) about: String,
    /// The fields of a variant that has some.
    pub(super) fields: Vec<Self>,
}

/// A source file of the tree.
pub(super) fn source(file: &str) -> String {
    let text = std::fs::read_to_string(Path::new(TREE).join(file));
    text.unwrap_or_else(|why| panic!("{file}: {why}"))
}

/// The members of a public struct or enum.
///
/// # Panics
///
/// If the file has none of that name.
pub(super) fn members(file: &str, item: &str) -> Vec<Member> {
    let text = source(file);
    let begins = |line: &&str| {
        let mut words = line.trim_start_matches("pub ").split([' ', '<', '(']);
        ["struct", "enum"].contains(&words.next().unwrap_or_default()) && words.next() == Some(item)
    };
    let mut lines = text.lines().skip_while(|line| !begins(line));
    assert!(lines.next().is_some(), "{file} has no {item}");
    body(&mut lines)
}

fn body<'t>(lines: &mut impl Iterator<Item = &'t str>) -> Vec<Member> {
    let mut members = Vec::new();
    let (mut about, mut renamed) = (String::new(), None);
    while let Some(line) = lines.next().map(str::trim).filter(|line| !line.starts_with('}')) {
        if let Some(comment) = line.strip_prefix("///") {
            about = format!("{about} {}", comment.trim()).trim().to_owned();
        } else if line.starts_with("#[") {
            let name = line.split_once("rename = \"").and_then(|(_, rest)| rest.split_once('"'));
            renamed = name.map(|(name, _)| name.to_owned()).or(renamed);
        } else if !line.is_empty() {
            let (name, of) = named(line);
            let fields = if line.ends_with('{') { body(lines) } else { Vec::new() };
            let about = plain(&std::mem::take(&mut about));
            members.push(Member { name: renamed.take().unwrap_or(name), of, about, fields });
        }
    }
    members
}

/// The name and the type in the line of a field or a variant.
fn named(line: &str) -> (String, String) {
    let line = line.trim_start_matches("pub(super) ").trim_start_matches("pub ");
    let line = line.trim_end_matches([',', '{', ' ']);
    match line.split_once(": ") {
        Some((field, of)) => (field.to_owned(), of.to_owned()),
        None => {
            let (variant, of) = line.split_once('(').unwrap_or((line, ""));
            (in_a_file(variant), of.trim_end_matches(')').to_owned())
        }
    }
}

/// The name of a variant as files spell it: `UnsyncedLost` is `unsynced-lost`.
pub(super) fn in_a_file(variant: &str) -> String {
    let mut name = String::new();
    for letter in variant.chars() {
        if letter.is_uppercase() && !name.is_empty() {
            name.push('-');
        }
        name.extend(letter.to_lowercase());
    }
    name
}

/// Documentation without its links, which lead to other items.
fn plain(text: &str) -> String {
    let mut plain = String::new();
    let mut rest = text;
    while let Some((before, link)) = rest.split_once('[') {
        let Some((words, after)) = link.split_once(']') else { break };
        plain += before;
        plain += words;
        let target = after.strip_prefix('(').and_then(|target| target.split_once(')'));
        rest = target.map_or(after, |(_, after)| after);
    }
    plain + rest
}

#[test]
fn the_documentation_of_a_type_is_read() {
    let crash = members("sim/src/fault/kinds/crash.rs", "Crash");
    let names: Vec<(&str, &str)> = crash.iter().map(|one| (&*one.name, &*one.of)).collect();
    assert_eq!(names[..3], [("target", "Targets"), ("for", "FaultDuration"), ("disk", "DiskLoss")]);
    assert_eq!(crash[0].about, "The affected nodes.");
    let losses = members("sim/src/fault/does.rs", "DiskLoss");
    assert_eq!(losses[1].name, "unsynced-lost");
    let requests = members("scenarios/driver/src/line_protocol.rs", "AdapterOperation");
    assert_eq!((&*requests[1].name, requests[1].fields.len()), ("acquire", 2));
    assert_eq!(plain("See [`a`](crate::b) and [c] of d."), "See `a` and c of d.");
}
