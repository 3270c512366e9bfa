//! The fields of one row of a table, one JSON object or one line of a log.

use crate::columns::{Columns, Field, is_among, normalized};
use crate::log::collector::Origin;
use crate::problem::Problem;
use crate::time::LineTimes;
use crate::words::{Meaning, Verb};
use locklab_contract::contract::Mode;
use locklab_contract::id::Token;
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};
use std::borrow::Cow;

/// How programs and databases write a missing value.
const MISSING: [&str; 15] = [
    "null",
    "nil",
    "none",
    "na",
    "n/a",
    "#n/a",
    "nan",
    "nat",
    "-",
    r"\n",
    "(null)",
    "[null]",
    "<null>",
    "<nil>",
    "undefined",
];

/// The text of a row's fields.
pub(crate) struct Row<'a> {
    pub(crate) columns: &'a Columns,
    pub(crate) cells: &'a [&'a str],
    pub(crate) origin: &'a Origin<'a>,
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

    pub(crate) fn required(&self, field: Field) -> Result<&'a str, Problem> {
        self.get(field).ok_or_else(|| self.missing(field))
    }

    pub(crate) fn missing(&self, field: Field) -> Problem {
        match self.columns.position(field) {
            Some(_) => Problem::EmptyCell(field),
            None => Problem::MissingColumn { field, advice: self.columns.how_to_map(field.name()) },
        }
    }

    /// Treats the usual markers of a missing value as an empty cell.
    pub(crate) fn optional(&self, field: Field) -> Option<&'a str> {
        self.get(field).filter(|cell| !MISSING.iter().any(|it| cell.eq_ignore_ascii_case(it)))
    }

    pub(crate) fn number<T: std::str::FromStr>(&self, field: Field) -> Result<Option<T>, Problem> {
        let parse = |cell: &str| {
            without_zero_fraction(cell)
                .parse()
                .map_err(|_| Problem::invalid(field, cell, "a whole number from 0"))
        };
        self.optional(field).map(parse).transpose()
    }

    /// Returns the name of the lock, which the user may have spread over several columns.
    pub(crate) fn lock(&self) -> Cow<'a, str> {
        Some(self.joined(Field::Lock))
            .filter(|it| !it.is_empty())
            .unwrap_or(self.origin.lock.unwrap_or_default().into())
    }

    fn joined(&self, field: Field) -> Cow<'a, str> {
        match self.columns.positions(field) {
            [] | [_] => self.get(field).unwrap_or_default().into(),
            parts if parts.iter().all(|at| self.cell(*at).is_empty()) => "".into(),
            parts => Vec::from_iter(parts.iter().map(|at| self.cell(*at))).join("/").into(),
        }
    }

    /// Returns the client's name in the collector's prefix or envelope, and in the row itself.
    /// Either may be empty.
    pub(crate) fn client(&self) -> (&'a str, Cow<'a, str>) {
        if let Some((_, name)) = self.from_message.iter().find(|it| it.0 == Field::Client) {
            // Each host numbers its own processes.
            let is_number = name.bytes().all(|it| it.is_ascii_digit());
            return (if is_number { &self.origin.client } else { "" }, (*name).into());
        }
        let (outer, own) = (&*self.origin.client, self.joined(Field::Client));
        match () {
            () if outer.is_empty() || own.is_empty() => (outer, own),
            () if self.origin.is_client_stated => (outer, "".into()),
            () if self.columns.is_client_stated => ("", own),
            () if self.columns.is_client_vague => (outer, "".into()),
            () => (outer, own),
        }
    }

    pub(crate) fn times(&self) -> LineTimes<'a> {
        // After a message, a field such as `time` or `at` is about something else.
        let is_own = !self.origin.is_tail || self.origin.times.outer.is_none();
        self.origin.times.with(self.get(Field::Time).filter(|_| is_own))
    }

    /// Returns true for a row that has one time, and not a call and a return.
    pub(crate) fn is_event(&self) -> bool {
        self.columns.has_events()
            || self.origin.times.outer.is_some() && self.columns.position(Field::Called).is_none()
    }

    /// Returns true for a row of a log, which need not be about a lock.
    pub(crate) fn is_logged(&self) -> bool {
        self.columns.is_log || self.origin.depth > 0 && self.is_event()
    }

    /// Returns what the row says about a record in its message.
    pub(crate) fn as_origin(&self) -> Origin<'a> {
        let (outer, own) = self.client();
        let is_client_stated =
            self.origin.is_client_stated || self.columns.is_client_stated && !own.is_empty();
        let mut origin = Origin {
            client: outer.into(),
            lock: self.get(Field::Lock).or(self.origin.lock),
            times: self.times(),
            depth: self.origin.depth + 1,
            ..Origin::default()
        };
        origin.add_name(own);
        Origin { is_client_stated, ..origin }
    }

    /// Replaces each `{Name}` in a message with the field of that name, as Serilog does.
    pub(crate) fn rendered(&self, template: &'a str) -> Cow<'a, str> {
        let name = || normalized(self.columns.name(Field::Message));
        if !template.contains('{') || !is_among(&name(), "mt messagetemplate") {
            return template.into();
        }
        let mut pieces = template.split('{');
        let mut text = pieces.next().unwrap_or_default().to_owned();
        for (hole, rest) in pieces.map(|piece| piece.split_once('}').unwrap_or(("", piece))) {
            let hole = hole.trim_start_matches(['@', '$']).split([':', ',']).next();
            let at = self.columns.names.iter().position(|name| name.rsplit('.').next() == hole);
            text.extend([at.map_or("", |at| self.cell(at)), rest]);
        }
        text.into()
    }

    /// Applies the `mode` field to an action.
    pub(crate) fn with_mode(&self, action: LockAction) -> Result<LockAction, Problem> {
        match self.get(Field::Mode).filter(|_| action.acquires()) {
            // `null` is a mode too, so it is looked up before the markers of a missing value.
            Some(word) => match (mode(word), self.optional(Field::Mode)) {
                (Some(mode), _) => Ok(LockAction::acquire_in(mode)),
                (None, None) => Ok(action),
                (None, Some(_)) => {
                    Err(Problem::invalid(Field::Mode, word, "read, write or a DLM mode"))
                }
            },
            None => Ok(action),
        }
    }

    /// Returns true for an event whose wording alone gives its outcome. Log services put the level
    /// of a line in `status`.
    pub(crate) fn is_bare(&self) -> bool {
        let is_level = |word: &str| is_among(&normalized(word), "debug info notice warn warning");
        self.is_event() && self.optional(Field::Outcome).is_none_or(is_level)
    }

    pub(crate) fn outcome(&self, meaning: Meaning) -> Result<OperationOutcome, Problem> {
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
        let plain = if word == "ok" { Cow::Borrowed(word) } else { normalized(word).into() };
        let outcome = match &*plain {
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
            _ => return Err(Problem::invalid(Field::Outcome, word, "ok, fail or unknown")),
        };
        match token {
            None | Some(Token(0)) => Ok(outcome),
            Some(_) if meaning.verb == Verb::Renew => Ok(outcome),
            Some(_) => Err(Problem::TokenWithoutGrant(word.to_owned())),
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
