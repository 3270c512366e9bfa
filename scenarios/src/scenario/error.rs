//! Errors in a scenario file, with their location.

use super::KnownLocks;
use super::bounds::numbers;
use super::hints::hint;
use locklab_contract::text::parse_duration;
use locklab_sim::names;
use miette::{Diagnostic, NamedSource, SourceSpan};
use std::ops::Range;
use std::sync::Arc;
use thiserror::Error;

/// An error in a scenario file.
///
/// It displays as one line, `file:line: message`. As a [`Diagnostic`], it also shows the source.
#[derive(Error, Diagnostic, Debug)]
#[error("{place}: {message}")]
pub struct ScenarioError {
    place: String,
    message: String,
    #[help]
    help: Option<String>,
    #[source_code]
    source_code: Option<Arc<NamedSource<String>>>,
    #[label("here")]
    span: Option<SourceSpan>,
}

/// An error in a value, with its span but without a file name.
#[derive(Debug)]
pub(super) struct FormError {
    message: String,
    help: Option<String>,
    span: Range<usize>,
}

impl FormError {
    /// Creates an error at this span.
    pub(super) fn new(span: Range<usize>, message: impl Into<String>) -> Self {
        Self { message: message.into(), help: None, span }
    }

    /// Adds a suggestion.
    pub(super) fn help(self, help: impl Into<String>) -> Self {
        Self { help: Some(help.into()), ..self }
    }

    /// Attaches the file's name and text.
    pub(super) fn at(self, file: &str, text: &str) -> ScenarioError {
        ScenarioError::placed(file, text, self.span, self.message, self.help)
    }
}

impl ScenarioError {
    /// Returns the message without the location.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Replaces the message of a common mistake with one that names the fix.
    pub(super) fn with_hint(self, text: &str, locks: &KnownLocks<'_>) -> Self {
        let span = self.span.map(|span| span.offset()..span.offset() + span.len());
        match span.and_then(|span| hint(text, &span, &self.message, locks)) {
            Some(message) => Self { message, help: None, ..self },
            None => self,
        }
    }

    fn placed(
        file: &str,
        text: &str,
        span: Range<usize>,
        message: String,
        help: Option<String>,
    ) -> Self {
        let span = rejected_number(text, &span, &message).unwrap_or(span);
        let start = span.start.min(text.len());
        let line = text.as_bytes()[..start].iter().filter(|byte| **byte == b'\n').count() + 1;
        let source = NamedSource::new(file, text.to_owned());
        Self {
            place: format!("{file}:{line}"),
            message,
            help,
            source_code: Some(Arc::new(source.with_language("toml"))),
            span: Some(span.into()),
        }
    }

    fn unplaced(file: &str, message: String, help: &str) -> Self {
        let (place, help) = (file.to_owned(), Some(help.to_owned()));
        Self { place, message, help, source_code: None, span: None }
    }

    /// The file could not be read.
    pub fn unread(file: &str, error: &std::io::Error, help: &str) -> Self {
        let help = match error.kind() {
            std::io::ErrorKind::InvalidData => {
                "a TOML file is UTF-8, or UTF-16 with a byte order mark"
            }
            _ => help,
        };
        Self::unplaced(file, format!("cannot be read: {error}"), help)
    }

    /// An error at the first occurrence of `words` outside a comment, or in the whole file.
    pub fn of_words((file, text): (&str, &str), words: &str, why: String, help: &str) -> Self {
        let is_said =
            |at: &usize| !text[..*at].rsplit('\n').next().is_some_and(|line| line.contains('#'));
        match text.match_indices(words).map(|(at, _)| at).find(is_said) {
            Some(at) if !words.is_empty() => {
                Self::placed(file, text, at..at + words.len(), why, Some(help.to_owned()))
            }
            _ => Self::unplaced(file, why, help),
        }
    }

    /// The text is not valid TOML, or not a valid scenario.
    pub fn of_toml(file: &str, text: &str, error: &toml::de::Error) -> Self {
        let span = error.span().unwrap_or(0..0);
        let message = unusual_character(text, &span)
            .or_else(|| beyond_bounds(text, &span))
            .or_else(|| time_in_wrong_key(text, &span, error.message()))
            .or_else(|| not_a_name(text, &span, error.message()))
            .or_else(|| without_unit(text, &span, error.message()))
            .unwrap_or_else(|| plain(error.message()));
        Self::placed(file, text, span, message, None)
    }
}

/// Returns the message for a syntax error on a line with a character that looks like a space or a
/// quote, outside its strings and its comment.
fn unusual_character(text: &str, span: &Range<usize>) -> Option<String> {
    text.parse::<toml::Table>().err()?;
    let line = text.get(text.get(..span.start)?.rfind('\n').map_or(0, |end| end + 1)..)?;
    let mut quote = None;
    for sign in line.lines().next()?.chars() {
        let (what, fix) = match (quote, sign) {
            (None, '#') => break,
            (None, '\u{a0}') => ("a no-break space", "a plain space"),
            (None, '\u{2000}'..='\u{200d}' | '\u{202f}' | '\u{2060}' | '\u{3000}') => {
                ("a typographic space", "a plain space")
            }
            _ => {
                let opens = matches!(sign, '"' | '\'').then_some(sign);
                quote = quote.map_or(opens, |open| (open != sign).then_some(open));
                continue;
            }
        };
        return Some(format!(
            "this line has {what} (U+{:04X}); replace it with {fix}",
            u32::from(sign)
        ));
    }
    None
}

/// Returns the text up to the `=` that precedes a value, and the key with which that text ends.
fn key_before<'a>(text: &'a str, value: &Range<usize>) -> Option<(&'a str, &'a str)> {
    let before = text.get(..value.start)?.trim_end().strip_suffix('=')?.trim_end();
    let is_of_key = |sign: char| sign.is_ascii_lowercase() || sign == '_';
    Some((before, &before[before.trim_end_matches(is_of_key).len()..]))
}

/// Returns the message for a boolean, number or array that is given in place of an enum variant.
fn not_a_name(text: &str, span: &Range<usize>, message: &str) -> Option<String> {
    if message.trim_end() != "wanted string or table" {
        return None;
    }
    Some(match key_before(text, span).map(|(_, key)| key) {
        Some("fencing") => r#"`fencing` must be "none", "writes" or "reads-and-writes""#.to_owned(),
        Some("") | None => "expected a name in quotes".to_owned(),
        Some(key) => format!("expected a name in quotes for `{key}`"),
    })
}

/// Returns the message for a fault whose time is given as `at`, in place of `when` or inside it.
fn time_in_wrong_key(text: &str, span: &Range<usize>, message: &str) -> Option<String> {
    let line = text.get(text.get(..span.start)?.rfind('\n').map_or(0, |end| end + 1)..)?;
    let line: String = line.lines().next()?.split_whitespace().collect();
    let value = line.strip_prefix("at=\"").or_else(|| line.strip_prefix("when={at=\""))?;
    let time = value.split('"').next().filter(|time| parse_duration(time).is_ok())?;
    let is_about_it = message.contains("`when`") || message.starts_with("unknown target");
    is_about_it.then(|| format!("`at` does not set the time of a fault; write `when = \"{time}\"`"))
}

/// Returns the message for a bare number that is given as the duration of a fault.
fn without_unit(text: &str, span: &Range<usize>, message: &str) -> Option<String> {
    let (_, key) = key_before(text, span).filter(|(_, key)| *key == "for")?;
    let number = text.get(span.clone()).filter(|value| value.parse::<f64>().is_ok())?;
    let is_type_error = message.starts_with("invalid type");
    is_type_error.then(|| format!("`{key}` needs a unit and quotes, such as \"{number}s\""))
}

/// Returns the out-of-bounds message for a number that does not fit its Rust type.
fn beyond_bounds(text: &str, span: &Range<usize>) -> Option<String> {
    let number = text.get(span.clone())?.trim();
    let digits = number.trim_start_matches(['-', '+']);
    if digits.is_empty() || !digits.chars().all(|sign| sign.is_ascii_digit() || sign == '_') {
        return None;
    }
    let (before, key) = key_before(text, span)?;
    let key = key.replace("most_", "max_");
    // Several tables may have this key; choose the table that was opened last.
    let known = numbers().filter(|bounds| bounds.key() == key);
    let bounds = known.max_by_key(|bounds| {
        let table = bounds.path.rsplit('.').nth(1);
        table.map(|table| before.rfind(table))
    })?;
    let value = number.replace('_', "").parse::<u64>();
    let is_within = value.is_ok_and(|value| bounds.check(value).is_ok());
    (!is_within).then(|| bounds.refusal(number))
}

/// Narrows an error on a whole table to the out-of-bounds number that caused it.
///
/// serde passes an error on as text, so the number is identified by checking each one in the table
/// against its bounds, and taking the first that produces the same error.
fn rejected_number(text: &str, table: &Range<usize>, message: &str) -> Option<Range<usize>> {
    let rest = text.get(table.start..)?;
    let spans = numbers().flat_map(|bounds| {
        rest.match_indices(bounds.key()).filter_map(move |(at, key)| {
            let value = rest[at + key.len()..].trim_start().strip_prefix('=')?.trim_start();
            let after = value.trim_start_matches(|c: char| c.is_ascii_digit() || "-.".contains(c));
            let span = text.len() - value.len()..text.len() - after.len();
            (bounds.refusal(&text[span.clone()]) == message).then_some(span)
        })
    });
    let is_exact = |span: &Range<usize>| text.get(table.clone()) == text.get(span.clone());
    spans.min_by_key(|span| span.start).filter(|span| !is_exact(span))
}

/// Translates serde's messages into the terms of scenario files.
fn plain(message: &str) -> String {
    let message = message.trim_end();
    let known = [("unknown field `", "key"), ("unknown variant `", "value")];
    for (opening, kind) in known {
        if let Some(rest) = message.strip_prefix(opening) {
            let mut names = rest.split('`').step_by(2);
            let typed = names.next().unwrap_or_default();
            // The `most_*` keys are hidden aliases of `max_*`.
            return names::unknown(kind, typed, names.filter(|name| !name.starts_with("most_")));
        }
    }
    if let Some(rest) = message.strip_prefix("missing field `") {
        let example = if rest == "when`" { "; for example, `when = \"2s\"`" } else { "" };
        return format!("missing key `{rest}{example}");
    }
    message
        .replace("expected usize", "expected a non-negative integer")
        .replace("expected u32", "expected a non-negative integer")
}
