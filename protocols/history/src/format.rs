//! History formats, and their detection by content.

use crate::columns::normalized;
use crate::json_records::json_records;
use crate::reading::{ReadOptions, Reading};
use crate::source::{SourceError, SourceHistory};
use crate::text::{Text, Window};
use crate::{jepsen, json, log, table};
use std::fmt;

/// The format of a history file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    /// One JSON object per operation, on separate lines or in an array.
    Json,
    /// A header and one row per operation: CSV, TSV, or a table as a database client prints it.
    Csv,
    /// Jepsen's events: `history.edn`, `history.txt`, `jepsen.log`, or the same events as JSON.
    Edn,
    /// Porcupine's operations as JSON.
    Porcupine,
    /// Lines that have a collector's prefix, `key=value` pairs, or a timestamp and a message.
    Log,
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Json => "JSON",
            Self::Csv => "CSV",
            Self::Edn => "Jepsen",
            Self::Porcupine => "Porcupine",
            Self::Log => "text log",
        })
    }
}

/// What a text looks like, whatever its records mean.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Syntax {
    Json,
    Edn,
    Lines,
}

/// Returns the lines that are not comments, without the brackets that they begin with.
fn code(text: &str) -> impl Iterator<Item = &str> {
    let is_opening = |sign: char| sign.is_whitespace() || matches!(sign, '[' | '(' | '\0');
    let code = text.lines().map(move |line| line.trim_start_matches(is_opening));
    code.filter(|line| !line.is_empty() && !line.starts_with(';'))
}

impl Syntax {
    fn of(text: &dyn Text) -> Self {
        /// The bytes of code that decide. The whole file may be one line.
        const ENOUGH: usize = 1 << 16;
        let start = Window::until(text, |text| code(text).map(str::len).sum::<usize>() >= ENOUGH);
        let mut code = code(start.text());
        let Some(first) = code.next() else { return Self::Json };
        if let Some(object) = first.strip_prefix('{') {
            let key = Some(object.trim_start()).filter(|key| !key.is_empty()).or(code.next());
            let is_json = key.is_none_or(|key| key.starts_with(['"', '\'', '}']));
            return if is_json { Self::Json } else { Self::Edn };
        }
        match first.chars().next() {
            Some('^' | '#') if first.contains('{') => Self::Edn,
            Some(']') => Self::Json,
            _ => Self::Lines,
        }
    }
}

impl Format {
    /// Recognises the format of a text. What is nothing else is taken for a table.
    pub(crate) fn detect(text: &dyn Text, options: &ReadOptions) -> Self {
        match Syntax::of(text) {
            Syntax::Json => Self::of_json(text),
            Syntax::Edn => Self::Edn,
            Syntax::Lines if jepsen::is_text(text) => Self::Edn,
            Syntax::Lines if table::has_header(text, &options.columns) => Self::Csv,
            Syntax::Lines if text.blocks().any(|it| log::has_events(&it, &options.events)) => {
                Self::Log
            }
            Syntax::Lines => Self::Csv,
        }
    }

    fn of_json(text: &dyn Text) -> Self {
        let Some(Ok((_, fields))) = json_records(text).next() else { return Self::Json };
        let names = || fields.iter().map(|(name, _)| name.as_str());
        let has = |wanted: &str| names().any(|name| normalized(name) == wanted);
        match () {
            () if jepsen::has_event_keys(names()) => Self::Edn,
            () if has("input") && !["action", "event", "msg", "message"].into_iter().any(has) => {
                Self::Porcupine
            }
            () => Self::Json,
        }
    }

    /// Returns true if the records of this format have named fields that a user can choose from.
    pub(crate) fn has_columns(self) -> bool {
        matches!(self, Self::Json | Self::Csv | Self::Log)
    }

    pub(crate) fn parse(
        self,
        text: &dyn Text,
        reading: &mut Reading<'_>,
    ) -> Result<SourceHistory, SourceError> {
        match self {
            Self::Json | Self::Log => log::parse(text, reading),
            Self::Csv => table::parse(text, reading),
            Self::Porcupine => json::parse_porcupine(text, reading),
            Self::Edn => match Syntax::of(text) {
                Syntax::Json => jepsen::parse_json(text, reading),
                Syntax::Lines if jepsen::is_text(text) => {
                    jepsen::parse_text(&text.whole(), reading)
                }
                Syntax::Lines | Syntax::Edn => jepsen::parse_edn(text, reading),
            },
        }
    }
}
