//! The parts of a page that the tests look at: its blocks of code, its links, its headings.

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};
use std::collections::BTreeSet;
use std::ops::Range;

/// A fenced block of code.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct CodeBlock {
    /// The info string behind the fence: the language, and what else is to be known.
    pub(super) info: String,
    /// Where the code is in the text, from line to line.
    pub(super) place: Range<usize>,
}

fn parsed(text: &str) -> impl Iterator<Item = (Event<'_>, Range<usize>)> {
    Parser::new_ext(text, Options::ENABLE_TABLES).into_offset_iter()
}

/// The fenced blocks of a text.
pub(super) fn code_blocks(text: &str) -> Vec<CodeBlock> {
    let fenced = parsed(text).filter_map(|(event, place)| match event {
        Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(info))) => Some((info, place)),
        _ => None,
    });
    let inner = |place: Range<usize>| {
        let whole = &text[place.clone()];
        let from = whole.find('\n').map_or(whole.len(), |end| end + 1);
        let to = whole.trim_end().rfind('\n').map_or(from, |end| end + 1);
        place.start + from..place.start + to.max(from)
    };
    fenced.map(|(info, place)| CodeBlock { info: info.to_string(), place: inner(place) }).collect()
}

/// The targets of all links and pictures.
pub(super) fn links(text: &str) -> Vec<String> {
    let targets = parsed(text).filter_map(|(event, _)| match event {
        Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
            Some(dest_url.to_string())
        }
        _ => None,
    });
    targets.collect()
}

/// The anchors of the headings, as GitHub and mdBook make them.
pub(super) fn anchors(text: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    let mut heading: Option<String> = None;
    for (event, _) in parsed(text) {
        match (event, &mut heading) {
            (Event::Start(Tag::Heading { .. }), _) => heading = Some(String::new()),
            (Event::End(TagEnd::Heading(_)), _) => {
                anchors.extend(heading.take().map(|heading| anchor(&heading)));
            }
            (Event::Text(text) | Event::Code(text), Some(heading)) => heading.push_str(&text),
            _ => {}
        }
    }
    anchors
}

fn anchor(heading: &str) -> String {
    let kept = |letter: &char| letter.is_alphanumeric() || "-_ ".contains(*letter);
    let letters = heading.trim().chars().filter(kept);
    letters
        .map(|letter| if letter == ' ' { '-' } else { letter })
        .collect::<String>()
        .to_lowercase()
}

/// The words in the text that are set as code.
pub(super) fn quoted(text: &str) -> Vec<String> {
    let codes = parsed(text).filter_map(|(event, _)| match event {
        Event::Code(code) => Some(code.to_string()),
        _ => None,
    });
    codes.collect()
}

#[test]
fn the_parts_of_a_page_are_seen() {
    let text = "# A `b`, c\n\nSee [x](y.md#z) and ![p](q.svg).\n\n```toml file=f\na = 1\n```\n\n\
                ```sh\n```\n\n    [no](link)\n";
    assert_eq!(links(text), ["y.md#z", "q.svg"]);
    assert_eq!(anchors(text), BTreeSet::from(["a-b-c".to_owned()]));
    assert_eq!(quoted(text), ["b"]);
    let blocks = code_blocks(text);
    let codes: Vec<_> =
        blocks.iter().map(|block| (&*block.info, &text[block.place.clone()])).collect();
    assert_eq!(codes, [("toml file=f", "a = 1\n"), ("sh", "")]);
}
