//! Finds what a row says: in its action, in its message, or in a record inside its message.

use super::Rows;
use crate::columns::{Columns, Field, is_among, normalized};
use crate::log::collector::{Line, Origin};
use crate::log::record::{has_message, plain, trailing};
use crate::messages::{Found, in_action, in_message};
use crate::problem::Problem;
use crate::reading::Reading;
use crate::row::Row;
use crate::time::find_timestamp;
use crate::words::{Meaning, Verb};

/// The number of distinct actions whose meanings are remembered.
const REMEMBERED: usize = 256;

impl Rows {
    pub(crate) fn push(
        &mut self,
        line: usize,
        columns: &Columns,
        cells: &[&str],
        origin: &Origin<'_>,
        reading: &mut Reading<'_>,
    ) -> Result<(), Problem> {
        let row = Row { columns, cells, origin, from_message: Vec::new() };
        let action = row.get(Field::Action);
        if let Some(found) = action.and_then(|text| self.action(text, &row, reading)) {
            return self.add(line, row, found, reading);
        }
        let message = row.get(Field::Message);
        match (action, message) {
            (Some(text), _) => self.doubt_action(line, text, &row)?,
            (None, None) if row.is_logged() => {}
            (None, None) => self.reject_unless_log(row.missing(Field::Action).at(line)),
            (None, Some(_)) => {}
        }
        match message.or(action) {
            Some(message) => {
                let message = row.rendered(message);
                self.push_message(line, row, &plain(&message), reading)
            }
            None => {
                let fields = columns.names.iter().zip(cells).flat_map(|it| [it.0, " ", it.1, " "]);
                let text = String::from_iter([&*origin.client, " "].into_iter().chain(fields));
                self.skip(line, &row, &text, reading);
                Ok(())
            }
        }
    }

    fn action<'a>(
        &mut self,
        text: &'a str,
        row: &Row<'_>,
        reading: &Reading<'_>,
    ) -> Option<Found<'a>> {
        // In `event=lock status=released`, the outcome names the event.
        if row.is_event()
            && ["lock", "lease"].iter().any(|noun| text.eq_ignore_ascii_case(noun))
            && let Some(meaning) = row.get(Field::Outcome).and_then(Meaning::of)
            && meaning.verb != Verb::Nothing
        {
            return Some(Found { fields: vec![(Field::Outcome, "")], ..Found::word(meaning) });
        }
        if let Some(&(meaning, pattern)) = self.actions.get(text) {
            return Some(Found { pattern, ..Found::word(meaning) });
        }
        let mut found = in_action(text, &reading.options.events)?;
        if found.fields == [(Field::Ignore, "")] {
            found.fields.clear();
        }
        if found.fields.is_empty() && found.library.is_none() && self.actions.len() < REMEMBERED {
            self.actions.insert(text.to_owned(), (found.meaning, found.pattern));
        }
        Some(found)
    }

    /// Rejects an unknown action, unless it can be a message that is not about a lock.
    fn doubt_action(&mut self, line: usize, text: &str, row: &Row<'_>) -> Result<(), Problem> {
        let problem = || {
            let expected = format!(
                "acquire, renew, release, lost or lease-ended; explain it with `--event \
                 'MEANING={text}'`, where MEANING is {}",
                Meaning::NAMES
            );
            Problem::invalid(Field::Action, text, &expected)
        };
        let has_lock = !row.lock().is_empty();
        let is_event_name = || {
            let name = normalized(row.columns.name(Field::Action));
            !text.contains(' ') && is_among(&name, "event action op operation")
        };
        match (row.is_logged(), has_lock) {
            (true, true) if is_event_name() => return Err(problem()),
            (true, _) => {}
            (false, false) if row.is_event() => {
                self.unknown_action.get_or_insert_with(|| problem().at(line));
            }
            (false, _) => return Err(problem()),
        }
        Ok(())
    }

    fn push_message<'a>(
        &mut self,
        line: usize,
        row: Row<'a>,
        text: &'a str,
        reading: &mut Reading<'_>,
    ) -> Result<(), Problem> {
        if !row.origin.is_tail
            && let Some(inner) = Line::within(text, || row.as_origin())
        {
            return self.push_line(line, inner, reading);
        }
        let options = reading.options;
        let tail = trailing(text);
        let head = tail.as_ref().map_or(text, |(head, _)| head);
        let tail = tail.map(|(_, fields)| fields).filter(|_| !row.origin.is_tail);
        let has_lock = tail.is_some() || !row.lock().is_empty();
        let found = in_message(head, text, has_lock, &options.events);
        // Fields after a message that names its lock are about the task, unless the user chose one.
        let lacks_fields = |it: &Found<'_>| !it.has(Field::Lock) || !options.columns.is_empty();
        if let Some(mut fields) = tail
            && (has_message(&fields) || found.as_ref().is_some_and(lacks_fields))
        {
            if !has_message(&fields) {
                fields.0.insert(0, (Field::Message.name().into(), text.into()));
            }
            let origin = Origin { is_tail: true, ..row.as_origin() };
            return self.push_record(line, fields, &origin, reading);
        }
        match found {
            Some(found)
                if found.meaning.verb == Verb::Nothing || !is_two_lines(text, &row, reading) =>
            {
                return self.add(line, row, found, reading);
            }
            Some(_) => self.skip_damaged(line, text, reading),
            None => self.skip(line, &row, text, reading),
        }
        Ok(())
    }
}

/// Returns true if the text goes on with another client's event, as when a file that was joined to
/// the next one lacked its last line break.
fn is_two_lines(text: &str, row: &Row<'_>, reading: &Reading<'_>) -> bool {
    let is_alike =
        |time: &std::ops::Range<usize>| Some(time.len()) == row.times().outer.map(str::len);
    find_timestamp(text).filter(is_alike).is_some_and(|time| {
        let rest = text[time.end..].trim_start();
        in_message(rest, rest, false, &reading.options.events).is_some()
    })
}
