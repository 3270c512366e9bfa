//! History formats, and their detection by content.

use crate::rows::normalized;
use crate::time::TimeReader;
use crate::{rows, table};
use locklab_core::spec::linearizable::{
    JsonRecords, SourceError, SourceHistory, parse_edn, parse_porcupine,
};
use std::borrow::Cow;
use std::fmt;

/// The format of a history file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Format {
    /// One JSON object per operation, on separate lines or in an array.
    Json,
    /// A header and one row per operation, separated by commas, semicolons, tabs or bars.
    Csv,
    /// Jepsen's `history.edn` or `history.txt`.
    Edn,
    /// Porcupine's operations as JSON.
    Porcupine,
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Json => "JSON",
            Self::Csv => "CSV",
            Self::Edn => "Jepsen",
            Self::Porcupine => "Porcupine",
        })
    }
}

impl Format {
    /// Recognises the format of a text. What is neither JSON nor EDN is taken for a table.
    pub(crate) fn detect(text: &str) -> Self {
        let code = text.lines().map(|line| line.trim_start_matches(is_opening));
        let mut code = code.filter(|line| !line.is_empty() && !line.starts_with(';'));
        let Some(first) = code.next() else { return Self::Json };
        if let Some(object) = first.strip_prefix('{') {
            let key = Some(object.trim_start()).filter(|key| !key.is_empty()).or(code.next());
            return match key {
                Some(key) if !key.starts_with(['"', '\'', '}']) => Self::Edn,
                _ if is_porcupine(text) => Self::Porcupine,
                _ => Self::Json,
            };
        }
        let is_tagged = first.starts_with(['^', '#']) && first.contains('{');
        match () {
            () if is_tagged || is_jepsen_text(text) => Self::Edn,
            () if first.starts_with(']') => Self::Json,
            () => Self::Csv,
        }
    }

    pub(crate) fn parse(
        self,
        text: &str,
        times: &mut TimeReader,
    ) -> Result<SourceHistory, SourceError> {
        match self {
            Self::Json => rows::parse_json(text, times),
            Self::Csv => table::parse(text, times),
            Self::Porcupine => parse_porcupine(text, &mut |time| times.parse(time)),
            Self::Edn => parse_edn(&as_edn(text), &mut |time| times.parse(time)).map_err(|error| {
                SourceError { line: error.line, message: error.problem.to_string() }
            }),
        }
    }
}

fn is_opening(sign: char) -> bool {
    sign.is_whitespace() || matches!(sign, '[' | '(')
}

fn is_porcupine(text: &str) -> bool {
    let Some(Ok((_, fields))) = JsonRecords::new(text).next() else { return false };
    let has = |wanted: &str| fields.iter().any(|(name, _)| normalized(name) == wanted);
    has("input") && !has("action")
}

/// Jepsen's `history.txt` has a line of process, type, function and value for each event.
fn is_jepsen_text(text: &str) -> bool {
    matches!(text.split_whitespace().nth(1), Some(":invoke" | ":info"))
        && !text.trim_start().starts_with(['{', '[', '(', ';', '#', '^'])
}

/// Rewrites `history.txt` as EDN, line for line.
fn as_edn(text: &str) -> Cow<'_, str> {
    if !is_jepsen_text(text) {
        return Cow::Borrowed(text);
    }
    let event = |line: &str| {
        let mut rest = line.trim();
        let [process, kind, function] = [(); 3].map(|()| {
            let (word, after) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
            rest = after.trim_start();
            word
        });
        // A further column holds the error.
        let value = rest.split('\t').next().filter(|value| !value.is_empty()).unwrap_or("nil");
        match process {
            "" | ":nemesis" => "\n".to_owned(),
            _ => format!("{{:process {process} :type {kind} :f {function} :value {value}}}\n"),
        }
    };
    Cow::Owned(text.lines().map(event).collect())
}
