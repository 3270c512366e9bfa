//! Operations as named fields: the common part of the JSON and table readers.

use crate::columns::{Columns, Field, is_among, normalized};
use crate::failures::is_unrelated;
use crate::reading::Reading;
use locklab_core::contract::Mode;
use locklab_core::id::{ClientId, Incarnation, LockId, Owner, Token};
use locklab_core::spec::linearizable::{
    LockAction, OperationOutcome, SourceError, SourceEvent, SourceHistory, SourceOperation,
};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// How programs and databases write a missing value.
const MISSING: &str =
    r"null nil none na n/a #n/a nan nat - \n (null) [null] <null> <nil> undefined";

/// Collects rows into a history.
#[derive(Default)]
pub(crate) struct Rows {
    pub(crate) source: SourceHistory,
    clients: BTreeMap<String, usize>,
    locks: BTreeMap<String, usize>,
    /// The columns of each kind of record so far.
    layouts: BTreeMap<Vec<String>, Rc<Columns>>,
    names: BTreeSet<String>,
}

/// The text of a row's fields.
struct Row<'a> {
    columns: &'a Columns,
    cells: &'a [&'a str],
}

impl Row<'_> {
    fn get(&self, field: Field) -> Option<&str> {
        let cell = self.cells.get(self.columns.position(field)?)?.trim();
        (!cell.is_empty()).then_some(cell)
    }

    fn required(&self, field: Field) -> Result<&str, String> {
        self.get(field).ok_or_else(|| match (field.name(), self.columns.position(field)) {
            (name, Some(_)) => format!("`{name}` is missing"),
            (name, None) => format!("`{name}` is missing: {}", self.columns.how_to_map(name)),
        })
    }

    /// Treats the usual markers of a missing value as an empty cell.
    fn optional(&self, field: Field) -> Option<&str> {
        self.get(field).filter(|cell| !MISSING.split(' ').any(|it| cell.eq_ignore_ascii_case(it)))
    }

    fn number<T: std::str::FromStr>(&self, field: Field) -> Result<Option<T>, String> {
        let parse = |cell: &str| {
            without_zero_fraction(cell)
                .parse()
                .map_err(|_| invalid(field, cell, "a whole number from 0"))
        };
        self.optional(field).map(parse).transpose()
    }

    fn action(&self) -> Result<LockAction, String> {
        let word = self.required(Field::Action)?;
        let action = LockAction::from_word(word).or_else(|| match &*normalized(word) {
            "acquired" | "locked" | "acquirelock" | "obtain" => Some(LockAction::Acquire),
            "released" | "unlocked" | "releaselock" => Some(LockAction::Release),
            "leaseended" | "leaseexpired" | "expire" | "expired" => Some(LockAction::LeaseEnded),
            _ => None,
        });
        let action = action
            .ok_or_else(|| invalid(Field::Action, word, "acquire, release or lease-ended"))?;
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

    fn outcome(&self, action: LockAction) -> Result<OperationOutcome, String> {
        let word = self.required(Field::Outcome)?;
        let token = if action.acquires() { self.number(Field::Token)?.map(Token) } else { None };
        // In a column such as `status`, 0 could mean either.
        let is_flag =
            || is_among(&normalized(self.columns.name(Field::Outcome)), "ok success succeeded");
        let outcome = match &*normalized(word) {
            "ok" | "success" | "successful" | "succeeded" | "granted" | "acquired" | "released"
            | "true" | "t" | "yes" => return Ok(OperationOutcome::Ok(token)),
            "1" if word == "1" && is_flag() => return Ok(OperationOutcome::Ok(token)),
            "fail" | "failed" | "failure" | "denied" | "busy" | "false" | "f" | "no" => {
                OperationOutcome::Fail
            }
            "0" if is_flag() => OperationOutcome::Fail,
            "unknown" | "info" | "timeout" | "timedout" | "error" => OperationOutcome::Unknown,
            _ => return Err(invalid(Field::Outcome, word, "ok, fail or unknown")),
        };
        match token {
            None | Some(Token(0)) => Ok(outcome),
            Some(_) => Err(format!("the outcome is `{word}`, but only a grant has a token")),
        }
    }
}

/// Data frames write whole numbers as floats: `4.0`.
fn without_zero_fraction(cell: &str) -> &str {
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

fn invalid(field: Field, cell: &str, expected: &str) -> String {
    format!("`{}` is `{cell}`; expected {expected}", field.name())
}

/// Returns the index of a name, in order of first appearance.
fn intern(indices: &mut BTreeMap<String, usize>, name: &str) -> usize {
    let name = without_zero_fraction(name);
    indices.get(name).copied().unwrap_or_else(|| {
        indices.insert(name.to_owned(), indices.len());
        indices.len() - 1
    })
}

impl Rows {
    /// Rejects ambiguous columns, and records which will not be used.
    pub(crate) fn accept_columns(
        &mut self,
        columns: &Columns,
        reading: &mut Reading<'_>,
    ) -> Result<(), String> {
        for name in columns.unused()? {
            self.source.ignore_field(name);
        }
        self.names.extend(columns.names.iter().cloned());
        reading.times.named_unit = columns.time_unit()?.or(reading.times.named_unit);
        Ok(())
    }

    /// Adds an operation that names its own fields.
    pub(crate) fn push_record(
        &mut self,
        line: usize,
        record: Vec<(String, String)>,
        reading: &mut Reading<'_>,
    ) -> Result<(), String> {
        let (names, values): (Vec<String>, Vec<String>) = record.into_iter().unzip();
        let columns = match self.layouts.get(&names) {
            Some(columns) => Rc::clone(columns),
            None => {
                let columns = Rc::new(Columns::new(names.clone(), reading.choices));
                self.accept_columns(&columns, reading)?;
                Rc::clone(self.layouts.entry(names).or_insert(columns))
            }
        };
        let cells: Vec<&str> = values.iter().map(String::as_str).collect();
        self.push(line, &columns, &cells, reading)
    }

    pub(crate) fn push(
        &mut self,
        line: usize,
        columns: &Columns,
        cells: &[&str],
        reading: &mut Reading<'_>,
    ) -> Result<(), String> {
        let row = Row { columns, cells };
        let action = row.action()?;
        let client = ClientId::at(intern(&mut self.clients, row.required(Field::Client)?));
        let lock = LockId::at(intern(&mut self.locks, row.get(Field::Lock).unwrap_or_default()));
        if self.locks.len() > 1 && self.locks.contains_key("") {
            return Err("some operations name a lock and others do not; name it in all".to_owned());
        }
        let mut event = |field: Field, cell: &str| match reading.times.parse(cell) {
            Ok(time) => Ok(SourceEvent { line, time, timed: true }),
            Err(problem) => Err(format!("`{}` is `{cell}`: {problem}", field.name())),
        };
        let call = event(Field::Called, row.required(Field::Called)?)?;
        let end = row.optional(Field::Returned).map(|cell| event(Field::Returned, cell));
        let (end, outcome) = (end.transpose()?, row.outcome(action)?);
        if end.is_none() && outcome != OperationOutcome::Unknown {
            let missing = row.required(Field::Returned).err();
            let missing = missing.unwrap_or_else(|| "`returned` is missing".to_owned());
            return Err(format!("{missing}; only an unknown outcome may omit it"));
        }
        if outcome == OperationOutcome::Fail && row.optional(Field::Error).is_some_and(is_unrelated)
        {
            reading.unrelated_failures.insert(self.source.operations.len());
        }
        let incarnation = Incarnation(row.number(Field::Life)?.unwrap_or(1));
        let process = Owner { client, incarnation };
        self.source.semaphore |=
            row.get(Field::Semaphore).is_some_and(|cell| cell.eq_ignore_ascii_case("true"));
        self.source.operations.push(SourceOperation { process, lock, action, outcome, call, end });
        Ok(())
    }

    pub(crate) fn finish(self, reading: &Reading<'_>) -> Result<SourceHistory, SourceError> {
        let Self { mut source, clients, locks, names, .. } = self;
        let names = Vec::from_iter(names);
        if let Some(choice) = reading.choices.iter().find(|it| it.position(&names).is_none()) {
            return Err(SourceError { line: 1, message: choice.not_found(&names) });
        }
        if locks.contains_key("") {
            let hint = match source.ignored_fields.is_empty() {
                true => "",
                false => " (name it with `--column lock=COLUMN`)",
            };
            source.notes.push(format!("no `lock` field, so all operations are on one lock{hint}"));
        }
        source.clients = clients.into_iter().map(|(name, at)| (ClientId::at(at), name)).collect();
        source.locks = locks.into_iter().map(|(name, at)| (LockId::at(at), name)).collect();
        Ok(source)
    }
}
