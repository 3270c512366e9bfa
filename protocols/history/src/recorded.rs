//! A history that was read from a file.

use crate::columns::normalized;
use crate::format::Format;
use crate::reading::{Layout, Parsed, events};
use crate::time::{Clock, TimeUnit};
use crate::{failures, json};
use locklab_core::contract::Mode;
use locklab_core::id::{ClientId, LockId};
use locklab_core::spec::linearizable::{
    History, LockAction, LockOperation, OperationOutcome, SourceError, SourceHistory,
};
use locklab_core::time::Time;
use serde_json::Value;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The checkers run on ranks: the nth distinct timestamp becomes n milliseconds. Only the order
/// affects a verdict, and messages print milliseconds, so each time in a message identifies one
/// timestamp of the file exactly.
pub(crate) const NANOS_PER_RANK: u64 = 1_000_000;

/// Overrides for what [`RecordedHistory::read`] otherwise detects.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadOptions {
    /// The format of the file.
    pub format: Option<Format>,
    /// The unit of numeric times.
    pub time_unit: Option<TimeUnit>,
}

/// A history that was read from a file.
#[derive(Debug)]
pub struct RecordedHistory {
    pub(crate) source: SourceHistory,
    pub(crate) format: Format,
    pub(crate) clock: Clock,
    /// The distinct timestamps in ascending order. The index of one is its rank.
    pub(crate) times: Vec<i128>,
    /// The same operations as in `source`, with ranks as times.
    pub(crate) ranked: History,
    /// The indices of the operations that are evidence for or against linearizability.
    pub(crate) evidence: Vec<usize>,
}

impl RecordedHistory {
    /// Reads a history in any supported format.
    ///
    /// # Errors
    ///
    /// If the text is malformed or ambiguous.
    pub fn read(text: &str, options: ReadOptions) -> Result<Self, SourceError> {
        Self::read_with(text, options, &Layout::default())
    }

    /// Reads a history whose columns or dates need an explanation.
    #[doc(hidden)]
    pub fn read_with(
        text: &str,
        options: ReadOptions,
        layout: &Layout,
    ) -> Result<Self, SourceError> {
        let text = with_plain_lines(text);
        let list = json::unwrapped(&text);
        let text = list.as_ref().map_or(&*text, |(_, list)| list);
        let format = options.format.unwrap_or_else(|| Format::detect(text));
        let Parsed { mut source, reading } = Parsed::new(text, format, options.time_unit, layout)?;
        source.notes.extend(list.map(|(key, _)| format!("read only the list in `{key}`")));
        let mut times: Vec<i128> = events(&source).map(|event| event.time).collect();
        times.sort();
        times.dedup();
        let clock = Clock::detect(&reading.times, span(&source), options.time_unit);
        check_times(&source, &times, clock, options.time_unit)?;
        source.end_abandoned_operations();
        renumber(&mut source);
        if options.time_unit.is_some() && !clock.is_numeric() {
            source.notes.push("the time unit has no effect: there are no numeric times".to_owned());
        }
        let rank = |time| times.partition_point(|earlier| *earlier < time) as u64;
        let ranked = source.to_history(|time| rank(time) * NANOS_PER_RANK);
        let evidence = failures::evidence(&source.operations, &reading.unrelated_failures);
        Ok(Self { source, format, clock, times, ranked, evidence })
    }

    /// Returns the history without the failed releases that show nothing about the lock.
    pub(crate) fn for_checker(&self) -> History {
        let operations = self.evidence.iter().map(|index| self.ranked.operations[*index]);
        History { operations: operations.collect(), semaphore: self.ranked.semaphore }
    }

    /// Returns the format that was read.
    pub fn format(&self) -> Format {
        self.format
    }

    /// Returns the numbers of operations, clients and locks.
    pub fn counts(&self) -> (usize, usize, usize) {
        (self.source.operations.len(), self.source.clients.len(), self.source.locks.len())
    }

    /// Describes how the times were interpreted.
    pub fn describe_times(&self) -> String {
        self.clock.describe(span(&self.source))
    }

    /// Returns what the reader ignored or assumed.
    pub fn notes(&self) -> Vec<String> {
        const SHOWN: usize = 20;
        let ignored = &self.source.ignored_fields;
        let mut names: Vec<String> =
            ignored.iter().take(SHOWN).map(|it| format!("`{it}`")).collect();
        if ignored.len() > SHOWN {
            names.push(format!("and {} more", ignored.len() - SHOWN));
        }
        let ignored = (!names.is_empty()).then(|| format!("ignored fields: {}", names.join(", ")));
        let lookalikes = [
            lookalikes("locks", self.source.locks.values()),
            lookalikes("clients", self.source.clients.values()),
        ];
        let notes = self.source.notes.iter().cloned();
        notes.chain(ignored).chain(lookalikes.into_iter().flatten()).collect()
    }

    /// Returns the history for a timeline. Its clients and locks are those that
    /// [`with_own_names`](Self::with_own_names) translates.
    pub fn timeline(&self) -> History {
        retimed(&self.ranked, &self.timeline_nanos())
    }

    /// Converts the time of a verdict to the scale of [`timeline`](Self::timeline).
    pub fn timeline_time(&self, at: Time) -> Time {
        Time(self.timeline_nanos().get(rank_of(at.0)).copied().unwrap_or_default())
    }

    /// Dates count from the first event. Times without a unit become one millisecond per event.
    fn timeline_nanos(&self) -> Vec<u64> {
        let first = self.times.first().and_then(|time| self.clock.to_nanos(*time));
        let origin = first.filter(|_| self.clock.is_date()).unwrap_or_default();
        let nanos = self.times.iter().zip(0..).map(|(time, rank)| {
            self.clock.to_nanos(*time).map_or(rank * i128::from(NANOS_PER_RANK), |it| it - origin)
        });
        strictly_increasing(nanos)
    }

    /// Returns the first `events` calls and returns as JSON lines, with times in nanoseconds.
    pub fn prefix_as_json_lines(&self, events: usize) -> String {
        let nanos = |time: &i128| self.clock.to_nanos(*time).unwrap_or(Clock::ticks(*time));
        let nanos = strictly_increasing(self.times.iter().map(nanos));
        let prefix = retimed(&self.for_checker().first_events(events), &nanos);
        prefix.operations.iter().map(|operation| self.json_line(operation)).collect()
    }

    fn json_line(&self, operation: &LockOperation) -> String {
        let LockOperation { process, lock, action, called, returned, outcome } = *operation;
        let name = |name: &str| match name.parse::<u64>() {
            _ if name.is_empty() => Value::from(lock.0),
            Ok(number) if number.to_string() == name => Value::from(number),
            _ => Value::from(name),
        };
        let action_name = match action {
            LockAction::Acquire | LockAction::AcquireIn(_) => "acquire",
            LockAction::Release => "release",
            LockAction::LeaseEnded => "lease-ended",
        };
        let (outcome, token) = match outcome {
            OperationOutcome::Ok(token) => ("ok", token),
            OperationOutcome::Fail => ("fail", None),
            OperationOutcome::Unknown => ("unknown", None),
        };
        let mode = Some(action.mode()).filter(|mode| *mode != Mode::Exclusive);
        let fields = [
            ("client", Some(name(&self.source.clients[&process.client]))),
            ("life", Some(process.incarnation.0.into())),
            ("lock", Some(name(&self.source.locks[&lock]))),
            ("action", Some(action_name.into())),
            ("mode", mode.map(|mode| serde_json::json!(mode))),
            ("called", Some(called.into())),
            ("returned", returned.map(Value::from)),
            ("outcome", Some(outcome.into())),
            ("token", token.map(|token| token.0.into())),
            ("semaphore", self.source.semaphore.then_some(true.into())),
        ];
        let fields = fields.into_iter().filter_map(|(key, it)| Some(format!("\"{key}\":{}", it?)));
        format!("{{{}}}\n", fields.collect::<Vec<_>>().join(","))
    }
}

/// Warns of two names that differ only in letter case or surrounding punctuation. Lock services
/// treat them as different, but in an edited file they may be meant as one.
fn lookalikes<'a>(kind: &str, mut names: impl Iterator<Item = &'a String>) -> Option<String> {
    let mut seen = BTreeMap::new();
    names.find_map(|name| {
        let plain = name.trim_matches(|sign: char| !sign.is_alphanumeric()).to_lowercase();
        let other = seen.insert(plain, name)?;
        Some(format!("`{other}` and `{name}` were treated as different {kind}"))
    })
}

pub(crate) fn rank_of(time: u64) -> usize {
    (time / NANOS_PER_RANK) as usize
}

fn retimed(ranked: &History, nanos: &[u64]) -> History {
    let mut history = ranked.clone();
    for operation in &mut history.operations {
        operation.called = nanos[rank_of(operation.called)];
        operation.returned = operation.returned.map(|time| nanos[rank_of(time)]);
    }
    history
}

/// Shifts ascending times to start at zero or later, and separates those that are equal.
fn strictly_increasing(nanos: impl Iterator<Item = i128>) -> Vec<u64> {
    let (mut shift, mut previous) = (None, -1);
    let times = nanos.map(|time| {
        previous = (time - *shift.get_or_insert(time.min(0))).max(previous + 1);
        u64::try_from(previous).unwrap_or(u64::MAX)
    });
    times.collect()
}

/// Normalises line endings. Drops the byte order marks that concatenation leaves in a text, and a
/// Markdown fence around it.
fn with_plain_lines(text: &str) -> Cow<'_, str> {
    let fenced = text.strip_prefix("```").and_then(|it| it.trim_end().strip_suffix("```"));
    let text = fenced.map_or(text, |it| it.trim_start_matches(char::is_alphanumeric));
    if !text.contains('\r') && !text.contains('\u{feff}') {
        return Cow::Borrowed(text);
    }
    Cow::Owned(text.replace('\u{feff}', "").replace("\r\n", "\n").replace('\r', "\n"))
}

/// Returns the first and the last timestamp. The return of an unknown outcome is left out, because
/// it is often a stand-in for the end of time.
fn span(source: &SourceHistory) -> (i128, i128) {
    let events = source.operations.iter().flat_map(|operation| {
        let end = operation.end.filter(|_| operation.outcome != OperationOutcome::Unknown);
        [operation.call].into_iter().chain(end)
    });
    let times = events.filter(|event| event.timed).map(|event| (event.time, event.time));
    times.reduce(|(first, last), (time, _)| (first.min(time), last.max(time))).unwrap_or_default()
}

/// Rejects times whose order is not that of the events.
fn check_times(
    source: &SourceHistory,
    times: &[i128],
    clock: Clock,
    unit: Option<TimeUnit>,
) -> Result<(), SourceError> {
    let is_date = |name: &&String| ["date", "day"].iter().any(|it| normalized(name).ends_with(it));
    if let Some(name) =
        source.ignored_fields.iter().find(is_date).filter(|_| clock.is_time_of_day())
    {
        let message = format!("the times have no date; join the column `{name}` with each of them");
        return Err(SourceError { line: 1, message });
    }
    let message = match Clock::mixed_units(times).filter(|_| unit.is_none()) {
        Some((coarse, fine)) => Some(format!(
            "this time is in {fine} since 1970, but others are in {coarse}; convert all to one unit"
        )),
        None => clock.check_span(span(source)).err().map(str::to_owned),
    };
    let line = || events(source).max_by_key(|event| event.time).map_or(1, |event| event.line);
    message.map_or(Ok(()), |message| Err(SourceError { line: line(), message }))
}

/// Numbers the clients and locks that have operations from 1 without gaps, as monitors need.
fn renumber(source: &mut SourceHistory) {
    let SourceHistory { operations, clients, locks, .. } = source;
    close_gaps(operations.iter_mut().map(|it| &mut it.process.client), clients, ClientId::at);
    close_gaps(operations.iter_mut().map(|it| &mut it.lock), locks, LockId::at);
}

fn close_gaps<'a, Id: Copy + Ord + 'a>(
    ids: impl Iterator<Item = &'a mut Id>,
    names: &mut BTreeMap<Id, String>,
    id_at: fn(usize) -> Id,
) {
    let (mut new_ids, mut old_names) = (BTreeMap::new(), std::mem::take(names));
    for id in ids {
        *id = *new_ids.entry(*id).or_insert_with(|| {
            let new_id = id_at(names.len());
            names.insert(new_id, old_names.remove(id).unwrap_or_default());
            new_id
        });
    }
}
