//! Logs, and files of JSON records.
//!
//! Every line is read in three steps. [`collector`] strips what a collector wrote before the
//! record, [`record`] parses the record as JSON, as `key=value` pairs or as text, and [`Rows`] reads
//! its fields. If a field is itself a log's line, as in an envelope, the steps repeat for it.

pub(crate) mod collector;
pub(crate) mod record;

use crate::json::{self, Fields};
use crate::json_records::JsonRecords;
use crate::messages::{self, EventPattern};
use crate::problem::Problem;
use crate::reading::Reading;
use crate::rows::Rows;
use crate::rows::unread::Resemblance;
use crate::source::{SourceError, SourceHistory};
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

pub(crate) fn parse(text: &str, reading: &mut Reading<'_>) -> Result<SourceHistory, SourceError> {
    let mut rows = Rows::default();
    let mut records = JsonRecords::<Fields<'_>>::new(text);
    loop {
        let start = records.clone();
        if records.is_at_json() {
            match records.next() {
                None => break,
                Some(Ok((line, fields))) => {
                    for fields in json::entries(fields) {
                        let pushed = rows.push_record(line, fields, &Origin::default(), reading);
                        pushed.map_err(|it| it.at(line))?;
                    }
                    continue;
                }
                Some(Err(error)) if start.is_at_array() => return Err(error),
                Some(Err(error)) => rows.reject_unless_log(error),
            }
            records = start;
        }
        let Some((line, text)) = records.take_line() else { break };
        let plain = plain(text);
        let pushed = rows.push_line(line, Line::parse(&plain, Origin::default()), reading);
        pushed.map_err(|problem| located(&problem, line, text))?;
    }
    rows.finish(reading)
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
