//! Operations as named fields: the common part of the JSON and CSV readers.

use crate::time::TimeReader;
use locklab_core::contract::Mode;
use locklab_core::id::{ClientId, Incarnation, LockId, Owner, Token};
use locklab_core::spec::linearizable::{
    JsonRecords, LockAction, OperationOutcome, SourceError, SourceEvent, SourceHistory,
    SourceOperation,
};
use serde_json::Value;
use std::collections::BTreeMap;

/// A field of an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Field {
    Client,
    Lock,
    Action,
    Called,
    Returned,
    Outcome,
    Token,
    Mode,
    Life,
    Semaphore,
}

/// The names of each field in the order of [`Field`], the preferred name first.
const NAMES: [&[&str]; 10] = [
    &["client", "clientid", "process"],
    &["lock", "lockid", "lockname", "key", "resource"],
    &["action", "op", "operation"],
    &["called", "call", "start", "starttime"],
    &["returned", "return", "end", "endtime"],
    &["outcome", "result", "status"],
    &["token", "fence", "fencingtoken"],
    &["mode"],
    &["life", "incarnation"],
    &["semaphore"],
];

/// The fields without which a table is not a history.
pub(crate) const REQUIRED: [Field; 5] =
    [Field::Client, Field::Action, Field::Called, Field::Returned, Field::Outcome];

impl Field {
    pub(crate) fn name(self) -> &'static str {
        NAMES[self as usize][0]
    }
}

/// Drops letter case, spaces and punctuation from a name or a keyword.
pub(crate) fn normalized(word: &str) -> String {
    word.chars().filter(|sign| sign.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The position of each field in a row.
#[derive(Default)]
pub(crate) struct Columns {
    pub(crate) names: Vec<String>,
    positions: [Option<usize>; NAMES.len()],
}

impl Columns {
    pub(crate) fn new(names: Vec<String>) -> Self {
        let plain: Vec<String> = names.iter().map(|name| normalized(name)).collect();
        let position = |wanted: &&str| plain.iter().position(|name| name == wanted);
        Self { positions: NAMES.map(|aliases| aliases.iter().find_map(position)), names }
    }

    pub(crate) fn position(&self, field: Field) -> Option<usize> {
        self.positions[field as usize]
    }
}

/// Collects rows into a history.
#[derive(Default)]
pub(crate) struct Rows {
    pub(crate) source: SourceHistory,
    clients: BTreeMap<String, usize>,
    locks: BTreeMap<String, usize>,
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
        self.get(field).ok_or_else(|| format!("`{}` is missing", field.name()))
    }

    /// Treats the usual markers of a missing value as an empty cell.
    fn optional(&self, field: Field) -> Option<&str> {
        const MISSING: [&str; 8] = ["null", "nil", "none", "na", "n/a", "#n/a", "nan", "-"];
        self.get(field).filter(|cell| !MISSING.iter().any(|mark| cell.eq_ignore_ascii_case(mark)))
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
        let action = LockAction::from_word(word).or_else(|| {
            let ended = matches!(&*normalized(word), "leaseended" | "leaseexpired");
            ended.then_some(LockAction::LeaseEnded)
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
        let outcome = match &*normalized(word) {
            "ok" | "success" | "true" => return Ok(OperationOutcome::Ok(token)),
            "fail" | "failed" | "false" => OperationOutcome::Fail,
            "unknown" | "info" | "timeout" => OperationOutcome::Unknown,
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
    /// Rejects a field that appears twice, and records the columns that will not be used.
    pub(crate) fn accept_columns(&mut self, columns: &Columns) -> Result<(), String> {
        let used = || columns.positions.iter().flatten();
        for (position, name) in columns.names.iter().enumerate() {
            if name.is_empty() || used().any(|used| *used == position) {
                continue;
            }
            if used().any(|used| normalized(&columns.names[*used]) == normalized(name)) {
                return Err(format!("`{name}` appears twice; rename or remove one"));
            }
            self.source.ignore_field(name);
        }
        Ok(())
    }

    pub(crate) fn push(
        &mut self,
        line: usize,
        columns: &Columns,
        cells: &[&str],
        times: &mut TimeReader,
    ) -> Result<(), String> {
        let row = Row { columns, cells };
        let action = row.action()?;
        let client = ClientId::at(intern(&mut self.clients, row.required(Field::Client)?));
        let lock = LockId::at(intern(&mut self.locks, row.get(Field::Lock).unwrap_or_default()));
        if self.locks.len() > 1 && self.locks.contains_key("") {
            return Err("some operations name a lock and others do not; name it in all".to_owned());
        }
        let mut event = |field: Field, cell: &str| match times.parse(cell) {
            Ok(time) => Ok(SourceEvent { line, time, timed: true }),
            Err(problem) => Err(format!("`{}` is `{cell}`: {problem}", field.name())),
        };
        let call = event(Field::Called, row.required(Field::Called)?)?;
        let end = row.optional(Field::Returned).map(|cell| event(Field::Returned, cell));
        let (end, outcome) = (end.transpose()?, row.outcome(action)?);
        if end.is_none() && outcome != OperationOutcome::Unknown {
            return Err("`returned` is missing; only an unknown outcome may omit it".to_owned());
        }
        let incarnation = Incarnation(row.number(Field::Life)?.unwrap_or(1));
        let process = Owner { client, incarnation };
        self.source.semaphore |=
            row.get(Field::Semaphore).is_some_and(|cell| cell.eq_ignore_ascii_case("true"));
        self.source.operations.push(SourceOperation { process, lock, action, outcome, call, end });
        Ok(())
    }

    pub(crate) fn finish(self) -> SourceHistory {
        let Self { mut source, clients, locks } = self;
        if locks.contains_key("") {
            source.notes.push("no `lock` field, so all operations are on one lock".to_owned());
        }
        source.clients = clients.into_iter().map(|(name, at)| (ClientId::at(at), name)).collect();
        source.locks = locks.into_iter().map(|(name, at)| (LockId::at(at), name)).collect();
        source
    }
}

/// Reads JSON objects, one per operation.
pub(crate) fn parse_json(text: &str, times: &mut TimeReader) -> Result<SourceHistory, SourceError> {
    let mut rows = Rows::default();
    // Optional fields give the objects of a file a few different layouts.
    let mut layouts: BTreeMap<Vec<String>, Columns> = BTreeMap::new();
    for record in JsonRecords::new(text) {
        let (line, fields) = record?;
        let at_line = |message| SourceError { line, message };
        let (names, values): (Vec<String>, Vec<String>) =
            fields.into_iter().map(|(name, value)| (name, text_of(value))).unzip();
        let columns = match layouts.get(&names) {
            Some(columns) => columns,
            None => {
                let columns = Columns::new(names.clone());
                rows.accept_columns(&columns).map_err(at_line)?;
                layouts.entry(names).or_insert(columns)
            }
        };
        let cells: Vec<&str> = values.iter().map(String::as_str).collect();
        rows.push(line, columns, &cells, times).map_err(at_line)?;
    }
    Ok(rows.finish())
}

fn text_of(value: Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text,
        other => other.to_string(),
    }
}
