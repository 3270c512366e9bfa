//! Collects rows into a history: the common part of the JSON, table and log readers.

use crate::columns::{ColumnChoice, Columns, Field};
use crate::details::{Detail, Kind};
use crate::failures::is_unrelated;
use crate::json;
use crate::lease::Lease;
use crate::messages::interpret;
use crate::reading::Reading;
use crate::row::{Row, invalid, without_zero_fraction};
use crate::words::{Meaning, Verb};
use locklab_core::id::{ClientId, Incarnation, LockId, Owner};
use locklab_core::spec::linearizable::{
    OperationOutcome, SourceError, SourceEvent, SourceHistory, SourceOperation,
};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// Collects rows into a history.
#[derive(Default)]
pub(crate) struct Rows {
    pub(crate) source: SourceHistory,
    clients: BTreeMap<String, usize>,
    locks: BTreeMap<String, usize>,
    /// The columns of each kind of record so far.
    layouts: BTreeMap<Vec<String>, Rc<Columns>>,
    names: BTreeSet<String>,
    /// The number of messages that are not events.
    skipped: usize,
    /// The line of the first of them that mentions a lock.
    first_suspicious: Option<usize>,
    /// The indices of the user's patterns that matched.
    matched: BTreeSet<usize>,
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
                let columns = Rc::new(Columns::new(names.clone(), &reading.layout.columns));
                self.accept_columns(&columns, reading)?;
                Rc::clone(self.layouts.entry(names).or_insert(columns))
            }
        };
        let cells: Vec<&str> = values.iter().map(String::as_str).collect();
        self.push(line, &columns, &cells, reading)
    }

    /// Records that a message is not an event.
    pub(crate) fn skip(&mut self, line: usize, message: &str) {
        self.skipped += 1;
        if self.first_suspicious.is_none() {
            let message = message.to_lowercase();
            let is_suspicious = ["lock", "lease", "leader"].iter().any(|it| message.contains(it));
            self.first_suspicious = is_suspicious.then_some(line);
        }
    }

    pub(crate) fn push(
        &mut self,
        line: usize,
        columns: &Columns,
        cells: &[&str],
        reading: &mut Reading<'_>,
    ) -> Result<(), String> {
        let mut row = Row { columns, cells, from_message: Vec::new() };
        let Some(meaning) = self.meaning(line, &mut row, reading)? else { return Ok(()) };
        let (kind, action) = meaning.stored(row.is_bare());
        let action = row.with_mode(action)?;
        let client = ClientId::at(intern(&mut self.clients, row.required(Field::Client)?));
        let lock = LockId::at(intern(&mut self.locks, &row.lock()));
        if self.locks.len() > 1 && self.locks.contains_key("") {
            return Err("some operations name a lock and others do not; name it in all".to_owned());
        }
        let mut event = |field: Field, cell: &str| match reading.times.parse(cell) {
            Ok(time) => Ok(SourceEvent { line, time, timed: true }),
            Err(problem) => Err(format!("`{}` is `{cell}`: {problem}", field.name())),
        };
        let is_event = columns.has_events();
        let first = if is_event { Field::Time } else { Field::Called };
        let call = event(first, row.required(first)?)?;
        let end = row.optional(Field::Returned).map(|cell| event(Field::Returned, cell));
        let is_instant = is_event || kind == Kind::Loss;
        let end = end.transpose()?.or(is_instant.then_some(call));
        let outcome = row.outcome(meaning)?;
        if end.is_none() && outcome != OperationOutcome::Unknown {
            let missing = row.required(Field::Returned).err();
            let missing = missing.unwrap_or_else(|| "`returned` is missing".to_owned());
            return Err(format!("{missing}; only an unknown outcome may omit it"));
        }
        let has_unrelated_error = outcome == OperationOutcome::Fail
            && row.optional(Field::Error).is_some_and(is_unrelated);
        let mut detail = Detail { kind, is_event, has_unrelated_error, ..Detail::default() };
        self.read_extras(&row, &mut detail, reading)?;
        detail.lease = detail.lease.filter(|_| action.acquires() || kind == Kind::Renewal);
        let incarnation = Incarnation(row.number(Field::Life)?.unwrap_or(1));
        let process = Owner { client, incarnation };
        self.source.semaphore |=
            row.get(Field::Semaphore).is_some_and(|cell| cell.eq_ignore_ascii_case("true"));
        self.source.operations.push(SourceOperation { process, lock, action, outcome, call, end });
        reading.details.push(detail);
        Ok(())
    }

    /// Returns `None` for a row that is skipped. An unknown action is an error, but a log has many
    /// messages that are not about locks.
    fn meaning(
        &mut self,
        line: usize,
        row: &mut Row<'_>,
        reading: &Reading<'_>,
    ) -> Result<Option<Meaning>, String> {
        let is_message = row.columns.position(Field::Message).is_some();
        let text = match is_message {
            true => row.get(Field::Message).unwrap_or_default(),
            false => row.required(Field::Action)?,
        };
        // In `event=lock status=released`, the outcome names the event.
        if row.columns.has_events()
            && ["lock", "lease"].iter().any(|noun| text.eq_ignore_ascii_case(noun))
            && let Some(meaning) = row.get(Field::Outcome).and_then(Meaning::of)
            && meaning.verb != Verb::Nothing
        {
            row.from_message.push((Field::Outcome, ""));
            return Ok(Some(meaning));
        }
        let Some(found) = interpret(text, &reading.layout.events) else {
            if is_message {
                self.skip(line, text);
                return Ok(None);
            }
            let expected = format!(
                "acquire, renew, release, lost or lease-ended; explain it with `--event \
                 'MEANING={text}'`, where MEANING is {}",
                Meaning::NAMES
            );
            return Err(invalid(Field::Action, text, &expected));
        };
        self.matched.extend(found.pattern);
        row.from_message = found.fields;
        // Such a row need not name a client or a lock.
        if found.meaning.stored(row.is_bare()).0 == Kind::Remark {
            self.skip(line, "");
            return Ok(None);
        }
        Ok(Some(found.meaning))
    }

    /// Reads the lease, and the unused fields that could name the lock.
    fn read_extras(
        &mut self,
        row: &Row<'_>,
        detail: &mut Detail,
        reading: &mut Reading<'_>,
    ) -> Result<(), String> {
        let columns = row.columns;
        let choices = &reading.layout.columns;
        let mut unused =
            Vec::from_iter(columns.unread.iter().map(|at| (&*columns.names[*at], row.cell(*at))));
        if let Some(cell) = row.optional(Field::Lease) {
            let name = columns.name(Field::Lease);
            detail.lease = Lease::parse(cell, name, &reading.times);
            let is_guessed = columns.position(Field::Lease).is_some()
                && ColumnChoice::of(choices, Field::Lease).next().is_none();
            match detail.lease {
                Some(_) => {}
                // A column `lease` may have the name or the id of a lease.
                None if is_guessed && name.eq_ignore_ascii_case("lease") => {
                    self.source.ignore_field(name);
                    unused.push((name, cell));
                }
                None => {
                    let expected = format!(
                        "a duration such as `30s`, or the time of expiry; to skip the column, pass \
                         `--column ignore={name}`"
                    );
                    return Err(invalid(Field::Lease, cell, &expected));
                }
            }
        }
        let has_lock = row.get(Field::Lock).is_some();
        for (name, cell) in unused {
            let mut label = |field: (&str, &str)| {
                detail.labels.extend(reading.labels.label(field, has_lock, choices));
            };
            match json::nested_fields(name, cell) {
                Some(fields) => fields.iter().for_each(|(name, value)| label((name, value))),
                None => label((name, cell)),
            }
        }
        Ok(())
    }

    pub(crate) fn finish(self, reading: &mut Reading<'_>) -> Result<SourceHistory, SourceError> {
        let Self { mut source, clients, locks, names, skipped, first_suspicious, matched, .. } =
            self;
        let names = Vec::from_iter(
            names.into_iter().chain(reading.labels.names()).collect::<BTreeSet<_>>(),
        );
        if let Some(choice) = reading.layout.columns.iter().find(|it| it.position(&names).is_none())
        {
            return Err(SourceError { line: 1, message: choice.not_found(&names) });
        }
        reading.skipped_rows = skipped;
        if skipped > 0 {
            let hint = first_suspicious.map(|line| {
                format!(
                    "; line {line} is the first that mentions a lock (describe events with --event)"
                )
            });
            let hint = hint.unwrap_or_default();
            source.notes.push(format!("lines that are not events were skipped: {skipped}{hint}"));
        }
        for (index, pattern) in reading.layout.events.iter().enumerate() {
            if !matched.contains(&index) {
                source.notes.push(format!("`--event {}` matched no line", pattern.written));
            }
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
