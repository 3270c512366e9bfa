//! Parses a file, in each way that its dates allow.

use crate::columns::ColumnChoice;
use crate::format::Format;
use crate::time::{DateOrder, TimeReader, TimeUnit};
use locklab_core::spec::linearizable::{SourceError, SourceEvent, SourceHistory};
use std::collections::BTreeSet;

/// What the user knows about a file, besides the [`ReadOptions`](crate::ReadOptions).
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Layout {
    /// The columns that hold these fields.
    pub columns: Vec<ColumnChoice>,
    /// The order of the numbers in a date such as `01/05/2026`.
    pub date_order: Option<DateOrder>,
}

/// One pass over a file.
pub(crate) struct Reading<'a> {
    pub(crate) choices: &'a [ColumnChoice],
    pub(crate) times: TimeReader,
    /// The indices of the failed operations whose error is not about who holds the lock.
    pub(crate) unrelated_failures: BTreeSet<usize>,
}

/// The result of one pass.
pub(crate) struct Parsed<'a> {
    pub(crate) source: SourceHistory,
    pub(crate) reading: Reading<'a>,
}

impl<'a> Parsed<'a> {
    pub(crate) fn new(
        text: &str,
        format: Format,
        unit: Option<TimeUnit>,
        layout: &'a Layout,
    ) -> Result<Self, SourceError> {
        let invalid = |message| SourceError { line: 1, message };
        ColumnChoice::check_distinct(&layout.columns).map_err(invalid)?;
        if !layout.columns.is_empty() && !format.has_columns() {
            return Err(invalid(format!("`--column` does not apply to a {format} history")));
        }
        let pass = |times| {
            let unrelated_failures = BTreeSet::new();
            let mut reading = Reading { choices: &layout.columns, times, unrelated_failures };
            (format.parse(text, &mut reading).and_then(with_ordered_calls), reading)
        };
        let order = layout.date_order.unwrap_or_default();
        let (mut source, mut reading) = pass(TimeReader::new(order, false));
        if reading.times.numbers_are_dates() && unit.or(reading.times.named_unit).is_none() {
            (source, reading) = pass(TimeReader::new(order, true));
        }
        let example = reading.times.first_unordered.clone();
        match (example, layout.date_order) {
            (Some(example), None) => {
                let others = DateOrder::ALL.into_iter().filter(|other| *other != order);
                let others = others.map(|order| (order, pass(TimeReader::new(order, false))));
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

pub(crate) fn events(source: &SourceHistory) -> impl Iterator<Item = SourceEvent> {
    source.operations.iter().flat_map(|operation| [operation.call].into_iter().chain(operation.end))
}

/// Returns the line of an event whose place in time differs between two readings of a file.
fn first_difference(one: &SourceHistory, other: &SourceHistory) -> Option<usize> {
    let mut pairs: Vec<_> = events(one).zip(events(other)).collect();
    pairs.sort_by_key(|(one, _)| one.time);
    let differs = |pair: &&[(SourceEvent, SourceEvent)]| {
        pair[0].0.time.cmp(&pair[1].0.time) != pair[0].1.time.cmp(&pair[1].1.time)
    };
    pairs.windows(2).find(differs).map(|pair| pair[1].0.line)
}

fn with_ordered_calls(source: SourceHistory) -> Result<SourceHistory, SourceError> {
    match source.operations.iter().find(|one| one.end.is_some_and(|end| end.time < one.call.time)) {
        Some(operation) => Err(SourceError {
            line: operation.call.line,
            message: "time goes backwards: the operation returns before it is called; record \
                      both times from one monotonic clock"
                .to_owned(),
        }),
        None => Ok(source),
    }
}
