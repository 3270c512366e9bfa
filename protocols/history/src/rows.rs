//! Collects rows into a history: the common part of the JSON, table and log readers.

mod clients;
mod meaning;
pub(crate) mod unread;

use crate::columns::{ColumnChoice, Columns, Field};
use crate::details::{Detail, Kind};
use crate::failures::is_unrelated;
use crate::json::{self, Fields};
use crate::lease::Lease;
use crate::log::collector::{Line, Origin};
use crate::log::record::Record;
use crate::messages::Found;
use crate::problem::Problem;
use crate::reading::Reading;
use crate::row::{Row, without_zero_fraction};
use crate::source::{SourceError, SourceEvent, SourceHistory, SourceOperation};
use crate::store::Map;
use crate::words::Meaning;
use clients::Clients;
use locklab_contract::id::{Incarnation, LockId, Owner};
use locklab_core::spec::linearizable::OperationOutcome;
use std::collections::BTreeSet;
use std::rc::Rc;
use unread::Candidate;

/// The field with the words of a message that follow a pattern.
const REST: &str = "next-words";

/// Collects rows into a history.
#[derive(Default)]
pub(crate) struct Rows {
    pub(crate) source: SourceHistory,
    clients: Clients,
    locks: Map<String, usize>,
    /// The columns of each kind of record so far, by its joined names.
    layouts: Map<String, Rc<Columns>>,
    /// The index of the layout that was used last.
    layout: usize,
    /// The columns of a line that has only a message.
    text_layout: Option<Rc<Columns>>,
    names: BTreeSet<String>,
    /// The meaning of each action so far, with the index of the user's pattern for it.
    actions: Map<String, (Meaning, Option<usize>)>,
    /// The indices of the user's patterns that matched.
    matched: BTreeSet<usize>,
    /// The number of rows that are not events.
    skipped: usize,
    /// The line of the first of them that mentions a lock.
    first_mention: Option<usize>,
    /// Those of them that look like events.
    candidates: Vec<Candidate>,
    /// The first record that a log may have, but a history may not.
    foreign: Option<SourceError>,
    /// The first unknown action without a lock. It is an error if no row has a lock.
    unknown_action: Option<SourceError>,
}

/// Returns the index of a name, in order of first appearance.
fn intern(indices: &mut Map<String, usize>, name: &str) -> usize {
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
    ) -> Result<(), Problem> {
        if columns.is_accepted.replace(true) {
            return Ok(());
        }
        for name in columns.unused()? {
            self.source.ignore_field(name);
        }
        self.names.extend(columns.names.iter().cloned());
        reading.times.named_unit = columns.time_unit()?.or(reading.times.named_unit);
        Ok(())
    }

    /// Records an error that stands unless the file turns out to be a log.
    pub(crate) fn reject_unless_log(&mut self, error: SourceError) {
        self.foreign.get_or_insert(error);
    }

    /// Adds the line of a log.
    pub(crate) fn push_line(
        &mut self,
        line: usize,
        Line { origin, record }: Line<'_>,
        reading: &mut Reading<'_>,
    ) -> Result<(), Problem> {
        match record {
            Record::Fields(fields) => self.push_record(line, fields, &origin, reading),
            Record::Text(text) => {
                let new = || Rc::new(Columns::new(vec![Field::Message.name().to_owned()], &[]));
                let columns = Rc::clone(self.text_layout.get_or_insert_with(new));
                self.push(line, &columns, &[text], &origin, reading)
            }
            Record::Damaged(text) => {
                let message = "invalid JSON: the line is not a whole object".to_owned();
                self.reject_unless_log(SourceError { line, message });
                self.skip_damaged(line, text, reading);
                Ok(())
            }
        }
    }

    /// Adds a record that names its own fields.
    pub(crate) fn push_record(
        &mut self,
        line: usize,
        mut fields: Fields<'_>,
        origin: &Origin<'_>,
        reading: &mut Reading<'_>,
    ) -> Result<(), Problem> {
        let choices = &reading.options.columns;
        let mut columns = self.layout(&fields, choices);
        if fields.has_objects() && !columns.has_whole_calls(choices) {
            // In an envelope, the message is a record of its own.
            fields = fields.flattened(|at| columns.position(Field::Message) == Some(at));
            columns = self.layout(&fields, choices);
        }
        let cells: Vec<&str> = fields.0.iter().map(|(_, value)| &**value).collect();
        self.push(line, &columns, &cells, origin, reading)
    }

    fn layout(&mut self, fields: &Fields<'_>, choices: &[ColumnChoice]) -> Rc<Columns> {
        let names = || fields.0.iter().map(|(name, _)| &**name);
        if let Some((_, columns)) = self.layouts.get_index(self.layout)
            && names().eq(&columns.names)
        {
            return Rc::clone(columns);
        }
        let entry = self.layouts.entry(names().flat_map(|name| [name, "\0"]).collect());
        self.layout = entry.index();
        Rc::clone(entry.or_insert_with(|| {
            let names = Vec::from_iter(names().map(str::to_owned));
            self.names.extend(names.iter().cloned());
            let applies =
                |it: &&ColumnChoice| !it.is_about_message() || it.position(&names).is_some();
            let choices = Vec::from_iter(choices.iter().filter(applies).cloned());
            Rc::new(Columns::new(names, &choices))
        }))
    }

    /// Adds a row whose meaning is known.
    fn add<'a>(
        &mut self,
        line: usize,
        mut row: Row<'a>,
        Found { meaning, fields, pattern, library }: Found<'a>,
        reading: &mut Reading<'_>,
    ) -> Result<(), Problem> {
        self.matched.extend(pattern);
        row.from_message.extend(fields);
        let (kind, action) = meaning.stored(row.is_bare());
        // Such a row need not name a client or a lock.
        if kind == Kind::Remark {
            self.skipped += 1;
            return Ok(());
        }
        self.accept_columns(row.columns, reading)?;
        let action = row.with_mode(action)?;
        let (is_event, is_logged) = (row.is_event(), row.is_logged());
        let (call, end) = moments(line, &row, reading)?;
        let end = end.or((is_event || kind == Kind::Loss).then_some(call));
        let client =
            self.clients.id(row.client()).ok_or_else(|| match row.columns.names.len() {
                1 => Problem::NoClient,
                _ => row.missing(Field::Client),
            })?;
        let lock = LockId::at(intern(&mut self.locks, &row.lock()));
        let outcome = row.outcome(meaning)?;
        if end.is_none() && outcome != OperationOutcome::Unknown {
            return Err(Problem::NoReturn(Box::new(row.missing(Field::Returned))));
        }
        let has_unrelated_error = outcome == OperationOutcome::Fail
            && row.optional(Field::Error).is_some_and(is_unrelated);
        let mut detail =
            Detail { kind, is_event, is_logged, library, has_unrelated_error, ..Detail::default() };
        self.read_extras(&row, &mut detail, reading)?;
        detail.lease = detail.lease.filter(|_| action.acquires() || kind == Kind::Renewal);
        let incarnation = Incarnation(row.number(Field::Life)?.unwrap_or(1));
        let process = Owner { client, incarnation };
        self.source.semaphore |=
            row.get(Field::Semaphore).is_some_and(|cell| cell.eq_ignore_ascii_case("true"));
        let operation = SourceOperation { process, lock, action, outcome, call, end };
        self.source.operations.push(operation, detail);
        Ok(())
    }

    /// Reads the lease, and the unused fields that could name the lock.
    fn read_extras(
        &mut self,
        row: &Row<'_>,
        detail: &mut Detail,
        reading: &mut Reading<'_>,
    ) -> Result<(), Problem> {
        let columns = row.columns;
        let choices = &reading.options.columns;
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
                    return Err(Problem::invalid(Field::Lease, cell, &expected));
                }
            }
        }
        let has_lock = row.get(Field::Lock).or(row.origin.lock).is_some();
        let mut labels = Vec::new();
        for (name, cell) in unused {
            let mut label = |name: &str, value: &str| {
                labels.extend(reading.labels.label(name, value, has_lock, choices));
            };
            match json::nested_fields(name, cell) {
                Some(fields) => fields.iter().for_each(|(name, value)| label(name, value)),
                None => label(name, cell),
            }
        }
        let in_message = |field| row.from_message.iter().find(|it| it.0 == field);
        if let Some((_, words)) = in_message(Field::Ignore)
            && (!has_lock || in_message(Field::Lock).is_some())
        {
            // A release without the words of its grant shows that they are no part of the name.
            let words = if words.is_empty() { "-" } else { words };
            labels.extend(reading.labels.label(REST, words, false, choices));
        }
        detail.labels = reading.labels.number(labels);
        Ok(())
    }

    pub(crate) fn finish(
        mut self,
        reading: &mut Reading<'_>,
    ) -> Result<SourceHistory, SourceError> {
        let is_log = self.source.operations.shapes().any(|shape| shape.detail.is_logged);
        let has_names = self.locks.keys().any(|name| !name.is_empty());
        let errors = [self.foreign.take(), self.unknown_action.take().filter(|_| !has_names)];
        if let Some(error) =
            errors.into_iter().flatten().min_by_key(|it| it.line).filter(|_| !is_log)
        {
            return Err(error);
        }
        self.names.extend(reading.labels.names());
        let names = Vec::from_iter(std::mem::take(&mut self.names));
        if let Some(choice) =
            reading.options.columns.iter().find(|it| it.position(&names).is_none())
        {
            return Err(SourceError { line: 1, message: choice.not_found(&names) });
        }
        self.withdraw_unnamed()?;
        reading.unread = self.unread();
        if let Some(unread) = reading.unread.first().filter(|_| self.source.operations.is_empty()) {
            return Err(SourceError {
                line: unread.line,
                message: format!("the line {}", unread::ADVICE),
            });
        }
        reading.skipped_rows = self.skipped;
        self.add_notes(reading);
        let Self { mut source, clients, locks, .. } = self;
        source.clients = clients.finish(&mut source.operations);
        source.locks = locks.into_iter().map(|(name, at)| (LockId::at(at), name)).collect();
        if ColumnChoice::of(&reading.options.columns, Field::Lock).any(|it| it.is_for(REST)) {
            reading.labels.split(REST, &mut source);
        }
        Ok(source)
    }

    fn add_notes(&mut self, reading: &Reading<'_>) {
        let Self { source, skipped, .. } = self;
        if *skipped > 0 {
            let hint = self.first_mention.map(|line| {
                format!(
                    "; line {line} is the first that mentions a lock (describe events with --event)"
                )
            });
            let hint = hint.unwrap_or_default();
            source.notes.push(format!("lines that are not events were skipped: {skipped}{hint}"));
        }
        for (index, pattern) in reading.options.events.iter().enumerate() {
            if !self.matched.contains(&index) {
                source.notes.push(format!("`--event {}` matched no line", pattern.written));
            }
        }
        if self.locks.contains_key("") {
            let hint = match source.ignored_fields.is_empty() {
                true => "",
                false => " (name it with `--column lock=COLUMN`)",
            };
            source.notes.push(format!("no `lock` field, so all operations are on one lock{hint}"));
        }
    }
}

/// Returns the call and the return of a row, or the time of its event.
fn moments(
    line: usize,
    row: &Row<'_>,
    reading: &mut Reading<'_>,
) -> Result<(SourceEvent, Option<SourceEvent>), Problem> {
    let event = |field, cell: &str, time| match time {
        Ok(time) => Ok(SourceEvent { line, time, timed: true }),
        Err(reason) => Err(Problem::InvalidTime { field, cell: cell.to_owned(), reason }),
    };
    if row.is_logged() {
        let times = row.times();
        let cell = times.outer.ok_or_else(|| match row.origin.is_tail || row.cells.len() == 1 {
            true => Problem::NoTimestamp,
            false => row.missing(Field::Time),
        })?;
        return Ok((event(Field::Time, cell, reading.times.parse_logged(times))?, None));
    }
    let mut read = |field, cell| event(field, cell, reading.times.parse(cell));
    let first = if row.is_event() { Field::Time } else { Field::Called };
    let call = read(first, row.required(first)?)?;
    Ok((call, row.optional(Field::Returned).map(|cell| read(Field::Returned, cell)).transpose()?))
}
