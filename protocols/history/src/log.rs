//! Logs, and files of JSON records.
//!
//! Every line is read in three steps. [`collector`] strips what a collector wrote before the
//! record, [`record`] parses the record as JSON, as `key=value` pairs or as text, and [`Rows`] reads
//! its fields. If a field is itself a log's line, as in an envelope, the steps repeat for it.

pub(crate) mod collector;
pub(crate) mod record;

use crate::json::{self, Fields};
use crate::json_records::{Place, Unfinished};
use crate::messages::{self, EventPattern};
use crate::problem::Problem;
use crate::reading::Reading;
use crate::rows::Rows;
use crate::rows::unread::Resemblance;
use crate::source::{SourceError, SourceHistory};
use crate::text::{Text, Window};
use collector::{Line, Origin};
use record::{Record, plain};

/// Returns true if some line is a record with fields, or looks like an event.
pub(crate) fn has_events(text: &str, patterns: &[EventPattern]) -> bool {
    text.lines().any(|line| match Line::parse(&plain(line), Origin::default()) {
        Line { record: Record::Text(text), origin } => {
            let head = record::trailing(text).map_or(text, |(head, _)| head);
            let resembles = || Resemblance::of(text, false).is_some_and(|it| it.has_noun);
            line.contains(':') && messages::in_message(head, text, true, patterns).is_some()
                || origin.times.outer.is_some() && (resembles() || head.len() < text.len())
        }
        _ => true,
    })
}

pub(crate) fn parse(
    text: &dyn Text,
    reading: &mut Reading<'_>,
) -> Result<SourceHistory, SourceError> {
    let (mut rows, mut window, mut place) = (Rows::default(), Window::new(text), Place::START);
    loop {
        let (after, entry) = match next_entry(place, &window) {
            Ok(Some(next)) => next,
            Ok(None) => return rows.finish(reading),
            Err(Unfinished) => {
                place.read_on(&mut window);
                continue;
            }
        };
        place = after;
        match entry {
            Entry::Object(line, fields) => {
                let mut push = |it| rows.push_record(line, it, &Origin::default(), reading);
                json::try_for_each_entry(fields, &mut push).map_err(|it| it.at(line))?;
            }
            Entry::Line(line, text, error) => {
                error.into_iter().for_each(|error| rows.reject_unless_log(error));
                let plain = plain(text);
                let pushed = rows.push_line(line, Line::parse(&plain, Origin::default()), reading);
                pushed.map_err(|problem| located(&problem, line, text))?;
            }
            Entry::BrokenArray(error) => return Err(error),
        }
    }
}

enum Entry<'a> {
    Object(usize, Fields<'a>),
    /// A line of text, with its error if it begins like JSON.
    Line(usize, &'a str, Option<SourceError>),
    BrokenArray(SourceError),
}

/// Returns the entry at a place, and the place after it.
fn next_entry<'a>(
    mut start: Place,
    window: &'a Window<'_>,
) -> Result<Option<(Place, Entry<'a>)>, Unfinished> {
    let (mut place, mut failure) = (start, None);
    if start.is_at_json(window)? {
        match place.take_record(window)? {
            None => return Ok(None),
            Some(Ok((line, fields))) => return Ok(Some((place, Entry::Object(line, fields)))),
            Some(Err(error)) if start.is_at_array(window) => {
                return Ok(Some((place, Entry::BrokenArray(error))));
            }
            Some(Err(error)) => failure = Some(error),
        }
    }
    let line = start.take_line(window)?;
    Ok(line.map(|(line, text)| (start, Entry::Line(line, text, failure))))
}

/// Adds the column to the error about a timestamp, which no field of a line names.
fn located(problem: &Problem, line: usize, text: &str) -> SourceError {
    let mut error = problem.at(line);
    if let Problem::InvalidTime { cell, reason, .. } = problem
        && let Some(start) = text.find(cell)
    {
        let column = 1 + text[..start].chars().count();
        error.message = format!("the timestamp at column {column} is `{cell}`: {reason}");
    }
    error
}
