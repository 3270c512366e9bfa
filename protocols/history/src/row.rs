//! The fields of one row of a table, one JSON object or one line of a log.

use crate::columns::{Columns, Field, is_among, normalized};
use crate::words::{Meaning, Verb};
use locklab_core::contract::Mode;
use locklab_core::id::Token;
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};
use std::borrow::Cow;

/// How programs and databases write a missing value.
const MISSING: &str =
    r"null nil none na n/a #n/a nan nat - \n (null) [null] <null> <nil> undefined";

/// The text of a row's fields.
pub(crate) struct Row<'a> {
    pub(crate) columns: &'a Columns,
    pub(crate) cells: &'a [&'a str],
    /// The fields that the row's message gives. They override the columns.
    pub(crate) from_message: Vec<(Field, &'a str)>,
}

impl<'a> Row<'a> {
    pub(crate) fn cell(&self, at: usize) -> &'a str {
        self.cells.get(at).map_or("", |cell| cell.trim())
    }

    pub(crate) fn get(&self, field: Field) -> Option<&'a str> {
        let stated = self.from_message.iter().find(|it| it.0 == field).map(|it| it.1);
        let cell = stated.or_else(|| Some(self.cell(self.columns.position(field)?)))?;
        (!cell.is_empty()).then_some(cell)
    }

    pub(crate) fn required(&self, field: Field) -> Result<&'a str, String> {
        self.get(field).ok_or_else(|| match (field.name(), self.columns.position(field)) {
            (name, Some(_)) => format!("`{name}` is missing"),
            (name, None) => format!("`{name}` is missing: {}", self.columns.how_to_map(name)),
        })
    }

    /// Treats the usual markers of a missing value as an empty cell.
    pub(crate) fn optional(&self, field: Field) -> Option<&str> {
        self.get(field).filter(|cell| !MISSING.split(' ').any(|it| cell.eq_ignore_ascii_case(it)))
    }

    pub(crate) fn number<T: std::str::FromStr>(&self, field: Field) -> Result<Option<T>, String> {
        let parse = |cell: &str| {
            without_zero_fraction(cell)
                .parse()
                .map_err(|_| invalid(field, cell, "a whole number from 0"))
        };
        self.optional(field).map(parse).transpose()
    }

    /// Returns the name of the lock, which the user may have spread over several columns.
    pub(crate) fn lock(&self) -> Cow<'_, str> {
        match self.columns.positions(Field::Lock) {
            [] | [_] => self.get(Field::Lock).unwrap_or_default().into(),
            parts => Vec::from_iter(parts.iter().map(|at| self.cell(*at))).join("/").into(),
        }
    }

    /// Applies the `mode` field to an action.
    pub(crate) fn with_mode(&self, action: LockAction) -> Result<LockAction, String> {
        match self.get(Field::Mode).filter(|_| action.acquires()) {
            // `null` is a mode too, so it is looked up before the markers of a missing value.
            Some(word) => match (mode(word), self.optional(Field::Mode)) {
                (Some(mode), _) => Ok(LockAction::acquire_in(mode)),
                (None, None) => Ok(action),
                (None, Some(_)) => Err(invalid(Field::Mode, word, "read, write or a DLM mode")),
            },
            None => Ok(action),
        }
    }

    /// Returns true for an event whose wording alone gives its outcome. Log services put the level
    /// of a line in `status`.
    pub(crate) fn is_bare(&self) -> bool {
        let is_level = |word: &str| is_among(&normalized(word), "debug info notice warn warning");
        self.columns.has_events() && self.optional(Field::Outcome).is_none_or(is_level)
    }

    pub(crate) fn outcome(&self, meaning: Meaning) -> Result<OperationOutcome, String> {
        let token = match meaning.verb {
            Verb::Lose | Verb::Nothing => return Ok(OperationOutcome::Fail),
            Verb::Operation(action) if !action.acquires() => None,
            Verb::Operation(_) | Verb::Renew => self.number(Field::Token)?.map(Token),
        };
        let implied = meaning.implied_outcome();
        if self.is_bare() || implied == OperationOutcome::Fail {
            let is_ok = implied == OperationOutcome::Ok(None);
            return Ok(if is_ok { OperationOutcome::Ok(token) } else { implied });
        }
        let word = self.required(Field::Outcome)?;
        // In a column such as `status`, 0 could mean either.
        let is_flag =
            || is_among(&normalized(self.columns.name(Field::Outcome)), "ok success succeeded");
        let outcome = match &*normalized(word) {
            "ok" | "success" | "successful" | "succeeded" | "granted" | "acquired" | "released"
            | "renewed" | "extended" | "true" | "t" | "yes" => {
                return Ok(OperationOutcome::Ok(token));
            }
            "1" if word == "1" && is_flag() => return Ok(OperationOutcome::Ok(token)),
            "fail" | "failed" | "failure" | "denied" | "busy" | "lost" | "false" | "f" | "no" => {
                OperationOutcome::Fail
            }
            "0" if is_flag() => OperationOutcome::Fail,
            "unknown" | "info" | "timeout" | "timedout" | "error" => OperationOutcome::Unknown,
            _ => return Err(invalid(Field::Outcome, word, "ok, fail or unknown")),
        };
        match token {
            None | Some(Token(0)) => Ok(outcome),
            Some(_) if meaning.verb == Verb::Renew => Ok(outcome),
            Some(_) => Err(format!("the outcome is `{word}`, but only a grant has a token")),
        }
    }
}

/// Data frames write whole numbers as floats: `4.0`.
pub(crate) fn without_zero_fraction(cell: &str) -> &str {
    let whole = cell.strip_suffix(".0").or_else(|| cell.strip_suffix(".00"));
    whole.filter(|whole| whole.parse::<u64>().is_ok()).unwrap_or(cell)
}

fn mode(word: &str) -> Option<Mode> {
    Some(match &*normalized(word) {
        "null" => Mode::Null,
        "concurrentread" => Mode::ConcurrentRead,
        "concurrentwrite" => Mode::ConcurrentWrite,
        "protectedread" | "read" | "shared" => Mode::ProtectedRead,
        "protectedwrite" => Mode::ProtectedWrite,
        "exclusive" | "write" => Mode::Exclusive,
        _ => return None,
    })
}

pub(crate) fn invalid(field: Field, cell: &str, expected: &str) -> String {
    format!("`{}` is `{cell}`; expected {expected}", field.name())
}
