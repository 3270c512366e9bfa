//! Parses a file, in each way that its dates allow.

use crate::columns::{ColumnChoice, Field};
use crate::format::Format;
use crate::labels::Labels;
use crate::messages::EventPattern;
use crate::rows::unread::Unread;
use crate::source::{SourceError, SourceEvent, SourceHistory, SourceOperation};
use crate::store::sorted;
use crate::text::Text;
use crate::time::{DateOrder, TimeReader, TimeUnit, UtcOffset};
use std::time::Duration;

/// What the user knows about a file. Anything that is left out is detected.
#[derive(Clone, Debug, Default)]
pub struct ReadOptions {
    /// The format of the file.
    pub format: Option<Format>,
    /// The unit of numeric times.
    pub time_unit: Option<TimeUnit>,
    /// The columns that hold these fields.
    pub columns: Vec<ColumnChoice>,
    /// The order of the numbers in a date such as `01/05/2026`.
    pub date_order: Option<DateOrder>,
    /// The offset of the timestamps that state no time zone.
    pub utc_offset: Option<UtcOffset>,
    /// The user's descriptions of events.
    pub events: Vec<EventPattern>,
    /// The lease of the grants for which the file states none.
    pub lease: Option<Duration>,
    /// The largest difference between the clocks of two clients.
    pub skew: Option<Duration>,
}

/// One pass over a file.
pub(crate) struct Reading<'a> {
    pub(crate) options: &'a ReadOptions,
    pub(crate) times: TimeReader,
    pub(crate) labels: Labels,
    /// The number of rows that are not operations.
    pub(crate) skipped_rows: usize,
    /// Those of them that look like events.
    pub(crate) unread: Vec<Unread>,
}

impl Reading<'_> {
    /// Adds the fields that the user chose to the names of the locks, in a format whose reader
    /// knows no other fields.
    pub(crate) fn name_locks(
        &self,
        mut source: SourceHistory,
    ) -> Result<SourceHistory, SourceError> {
        let names = self.labels.names();
        let position = |choice: &ColumnChoice| {
            let not_found = || SourceError { line: 1, message: choice.not_found(&names) };
            choice.position(&names).ok_or_else(not_found)
        };
        ColumnChoice::of(&self.options.columns, Field::Ignore)
            .try_for_each(|it| position(it).map(drop))?;
        for choice in ColumnChoice::of(&self.options.columns, Field::Lock) {
            let name = &names[position(choice)?];
            self.labels.split(name, &mut source);
            source.ignored_fields.remove(name.strip_prefix("value.").unwrap_or(name));
        }
        Ok(source)
    }
}

/// The result of one pass.
pub(crate) struct Parsed<'a> {
    pub(crate) source: SourceHistory,
    pub(crate) reading: Reading<'a>,
}

impl<'a> Parsed<'a> {
    pub(crate) fn new(
        text: &dyn Text,
        format: Format,
        options: &'a ReadOptions,
    ) -> Result<Self, SourceError> {
        let invalid = |message| SourceError { line: 1, message };
        ColumnChoice::check_distinct(&options.columns).map_err(|it| it.at(1))?;
        if !format.has_columns() && !options.columns.iter().all(ColumnChoice::is_about_lock_name) {
            let problem = "except for `lock` and `ignore`, `--column` does not apply";
            return Err(invalid(format!("{problem} to a {format} history")));
        }
        if !format.has_columns() && !options.events.is_empty() {
            return Err(invalid(format!("`--event` does not apply to a {format} history")));
        }
        let pass = |order, digits_are_dates| {
            let times = TimeReader::new(options, order, digits_are_dates);
            let (labels, unread) = (Labels::default(), Vec::new());
            let mut reading = Reading { options, times, labels, skipped_rows: 0, unread };
            (format.parse(text, &mut reading).and_then(with_ordered_calls), reading)
        };
        let order = options.date_order.unwrap_or_default();
        let (mut source, mut reading) = pass(order, false);
        if reading.times.numbers_are_dates()
            && options.time_unit.or(reading.times.named_unit).is_none()
        {
            (source, reading) = pass(order, true);
        }
        let example = reading.times.first_unordered.clone();
        match (example, options.date_order) {
            (Some(example), None) => {
                let others = DateOrder::ALL.into_iter().filter(|other| *other != order);
                let others = others.map(|order| (order, pass(order, false)));
                Self::settle(&example, [(order, (source, reading))].into_iter().chain(others))
            }
            (None, Some(_)) => {
                let mut source = source?;
                source.notes.push("the date order has no effect: no date depends on it".to_owned());
                Ok(Self { source, reading })
            }
            _ => Ok(Self { source: source?, reading }),
        }
    }

    /// Picks the date order. Several may fit the file, provided that they order the events alike.
    fn settle(
        example: &str,
        passes: impl Iterator<Item = (DateOrder, (Result<SourceHistory, SourceError>, Reading<'a>))>,
    ) -> Result<Self, SourceError> {
        let (mut fitting, mut furthest) =
            (Vec::new(), SourceError { line: 0, message: String::new() });
        for (order, (source, reading)) in passes {
            match source {
                Ok(source) => fitting.push((order, Self { source, reading })),
                Err(error) if error.line > furthest.line => furthest = error,
                Err(_) => {}
            }
        }
        // For display, the shortest recording is the most likely one.
        fitting.sort_by_key(|(_, parsed)| {
            let times = || events(&parsed.source).map(|event| event.time);
            times().max().zip(times().min()).map(|(last, first)| last - first)
        });
        let mut fitting = fitting.into_iter();
        let (order, mut best) = fitting.next().ok_or(furthest)?;
        let mut note = format!("dates were read {order}");
        for (index, (other, parsed)) in fitting.enumerate() {
            if let Some(line) = first_difference(&best.source, &parsed.source) {
                let message = format!(
                    "dates such as `{example}` are ambiguous: they could be {order} or {other}, \
                     and the order of events differs; pass `--date-order {}` or `--date-order {}`",
                    order.abbreviation(),
                    other.abbreviation()
                );
                return Err(SourceError { line, message });
            }
            if index == 0 {
                note += &format!(
                    "; `{example}` is ambiguous, but {other} gives the same order of events (choose \
                     with --date-order)"
                );
            }
        }
        best.source.notes.push(note);
        Ok(best)
    }
}

pub(crate) fn events(source: &SourceHistory) -> impl Iterator<Item = SourceEvent> + Clone {
    source.operations.iter().flat_map(SourceOperation::events)
}

/// Returns the line of an event whose place in time differs between two readings of a file.
fn first_difference(one: &SourceHistory, other: &SourceHistory) -> Option<usize> {
    let pairs = events(one).zip(events(other)).zip(0..);
    let mut pairs =
        sorted(pairs.map(|((it, other), at)| [it.time, at, other.time, it.line as i128]));
    let mut previous = pairs.next()?;
    let [.., line] = pairs.find(|next| {
        let previous = std::mem::replace(&mut previous, *next);
        previous[0].cmp(&next[0]) != previous[2].cmp(&next[2])
    })?;
    Some(line as usize)
}

fn with_ordered_calls(source: SourceHistory) -> Result<SourceHistory, SourceError> {
    let is_backwards = |one: &SourceOperation| one.end.is_some_and(|end| end.time < one.call.time);
    let backwards = source.operations.iter().find(is_backwards);
    match backwards {
        Some(operation) => Err(SourceError {
            line: operation.call.line,
            message: "time goes backwards: the operation returns before it is called; record \
                      both times from one monotonic clock"
                .to_owned(),
        }),
        None => Ok(source),
    }
}
