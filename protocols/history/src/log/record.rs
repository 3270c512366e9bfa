//! The formats of a record: JSON, `key=value` pairs, and text that may end in either.

use crate::json::{self, Fields};
use serde_json::Deserializer;
use std::borrow::Cow;

const LEVELS: [&str; 24] = [
    "info",
    "debug",
    "warn",
    "warning",
    "error",
    "trace",
    "fatal",
    "critical",
    "notice",
    "severe",
    "fine",
    "finer",
    "finest",
    "verbose",
    "information",
    "panic",
    "inf",
    "dbg",
    "wrn",
    "err",
    "vrb",
    "ftl",
    "debu",
    "erro",
];

/// The keys whose values some programs write with spaces but without quotation marks.
const SENTENCES: [&str; 8] = ["msg", "message", "event", "time", "ts", "timestamp", "err", "error"];

pub(crate) enum Record<'a> {
    Fields(Fields<'a>),
    Text(&'a str),
    /// JSON that was cut off or mixed with other output.
    Damaged(&'a str),
}

impl<'a> Record<'a> {
    /// Parses a text that has nothing but JSON or at least two pairs.
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        match text.starts_with(['{', '"']) {
            true => Some(json::object(text).map_or(Self::Damaged(text), Self::Fields)),
            false => pairs(text).filter(|fields| fields.0.len() >= 2).map(Self::Fields),
        }
    }
}

pub(crate) fn is_level(word: &str) -> bool {
    (3..=11).contains(&word.len()) && LEVELS.iter().any(|level| word.eq_ignore_ascii_case(level))
}

/// Returns true if one of the fields says what happened.
pub(crate) fn has_message(fields: &Fields<'_>) -> bool {
    fields.0.iter().any(|(key, _)| matches!(&**key, "msg" | "message" | "event" | "action"))
}

/// Removes colours and the NULs of a truncated file, and replaces spaces that do not break.
pub(crate) fn plain(text: &str) -> Cow<'_, str> {
    let text = text.trim_start_matches('\0').trim();
    if text.is_ascii() && !text.contains('\u{1b}') {
        return text.into();
    }
    let mut pieces = text.split("\u{1b}[");
    let first = pieces.next().into_iter();
    let is_parameter = |sign: char| sign.is_ascii_digit() || sign == ';';
    let rest = pieces.map(|it| it.trim_start_matches(is_parameter).get(1..).unwrap_or_default());
    String::from_iter(first.chain(rest))
        .replace(['\u{a0}', '\u{202f}'], " ")
        .trim()
        .to_owned()
        .into()
}

fn is_key(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || !byte.is_ascii() || b"_.-@/".contains(&byte)
}

/// Returns the start of the key that ends at `end`.
fn key_start(text: &str, end: usize) -> Option<usize> {
    let length = text[..end].bytes().rev().take_while(|byte| is_key(*byte)).count();
    let start = end - length;
    let is_word = text[..start].chars().next_back().is_none_or(|it| " \t:|]".contains(it));
    (length > 0 && is_word).then_some(start)
}

/// Returns the places at which a JSON object or a pair may start.
fn starts(text: &str) -> impl Iterator<Item = usize> {
    text.bytes().enumerate().filter_map(|(at, byte)| match byte {
        b'{' => text[at + 1..].trim_start().starts_with('"').then_some(at),
        b'=' => key_start(text, at),
        _ => None,
    })
}

/// Returns the start of the first JSON object or pair, or of what remains of an object's end.
pub(super) fn start_of_fields(text: &str) -> Option<usize> {
    let remains = || text.find("\":").filter(|_| text.ends_with('}')).and(text.find('"'));
    starts(text).next().or_else(remains)
}

/// Splits a message into its words and the JSON object or the pairs at its end.
pub(crate) fn trailing(text: &str) -> Option<(&str, Fields<'_>)> {
    /// Limits the work for a long message with many `=`.
    const ATTEMPTS: usize = 4;
    // Monolog writes an empty list after its object.
    let text = text.strip_suffix(" []").unwrap_or(text);
    starts(text).take(ATTEMPTS).find_map(|at| {
        let (head, tail) = text.split_at(at);
        let fields = if tail.starts_with('{') { json::object(tail) } else { pairs(tail) };
        Some((head.trim_end(), fields?))
    })
}

/// Reads a text that has nothing but `key=value` pairs.
fn pairs(text: &str) -> Option<Fields<'_>> {
    let mut fields = Vec::with_capacity(8);
    let mut rest = text;
    while !rest.is_empty() {
        let (key, after) = split_key(rest)?;
        let (value, after) = value(key, after)?;
        fields.push((key.into(), value));
        rest = after.trim_start_matches([',', ' ', '\t']);
    }
    Some(Fields(fields))
}

fn split_key(text: &str) -> Option<(&str, &str)> {
    let (key, rest) = text.split_at(text.bytes().take_while(|byte| is_key(*byte)).count());
    (!key.is_empty()).then_some((key, rest.strip_prefix('=')?))
}

/// Splits the value of a pair off a text.
fn value<'a>(key: &str, text: &'a str) -> Option<(Cow<'a, str>, &'a str)> {
    let length = match text.bytes().next() {
        Some(b'"') => return quoted(text),
        Some(b'\'') => return text[1..].split_once('\'').map(|(it, rest)| (it.into(), rest)),
        Some(b'{' | b'[' | b'(') => {
            let mut depth = 0;
            let end = text.bytes().position(|byte| {
                depth += i64::from(b"{[(".contains(&byte)) - i64::from(b"}])".contains(&byte));
                depth == 0
            });
            Some(end? + 1)
        }
        _ if SENTENCES.contains(&key) => {
            let mut ends = text.match_indices(' ').map(|(at, _)| at);
            ends.find(|at| split_key(&text[at + 1..]).is_some())
        }
        _ => text.bytes().position(|byte| byte == b' ' || byte == b'\t'),
    };
    let (value, rest) = text.split_at(length.unwrap_or(text.len()));
    Some((value.trim_end_matches(',').into(), rest))
}

fn quoted(text: &str) -> Option<(Cow<'_, str>, &str)> {
    let mut is_escaped = false;
    let length = text[1..].bytes().position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    })?;
    let (value, rest) = (&text[1..=length], &text[length + 2..]);
    // Go has escapes that JSON lacks, such as `\x00`. They stay as they are.
    let unescaped = || Deserializer::from_str(text).into_iter::<String>().next()?.ok();
    let unescaped = value.contains('\\').then(unescaped).flatten();
    Some((unescaped.map_or(value.into(), Cow::Owned), rest))
}
