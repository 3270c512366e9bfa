//! A history that was read from a file.

use crate::columns::normalized;
use crate::details::{self, Detail, Kind};
use crate::expiry::{Expiries, Terms};
use crate::format::Format;
use crate::labels::Labels;
use crate::reading::{Parsed, ReadOptions, Reading, events};
use crate::rows::unread::Unread;
use crate::skew;
use crate::source::{SourceError, SourceHistory, SourceOperation};
use crate::time::{Clock, Extremes, TimeUnit};
use crate::{failures, json, lease};
use locklab_contract::id::{ClientId, LockId};
use locklab_contract::time::Time;
use locklab_core::spec::linearizable::{History, LockAction, OperationOutcome};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use unicode_normalization::UnicodeNormalization;

/// The checkers run on ranks: the nth distinct timestamp becomes n milliseconds. Only the order
/// affects a verdict, and messages print milliseconds, so each time in a message identifies one
/// timestamp of the file exactly.
pub(crate) const NANOS_PER_RANK: u64 = 1_000_000;

/// A history that was read from a file.
#[derive(Debug)]
pub struct RecordedHistory {
    /// The rows of the file, and after them the expiries that their leases imply.
    pub(crate) source: SourceHistory,
    /// One for each row.
    pub(crate) details: Vec<Detail>,
    pub(crate) labels: Labels,
    pub(crate) terms: Terms,
    /// The lines that look like events, but could not be read.
    pub(crate) unread: Vec<Unread>,
    /// The user's bound on the skew, on the scale of the times.
    pub(crate) skew: Option<i128>,
    /// The longest overlap that the clocks and the order of logging can explain.
    pub(crate) allowance: i128,
    /// True if equal times of two clients can be up to a second apart, in either order.
    pub(crate) hides_order: bool,
    /// The time at which March starts, if the dates have no year and a 29 February may precede it.
    pub(crate) start_of_march: Option<i128>,
    pub(crate) expiries: Expiries,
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
    pub fn read(text: &str, options: &ReadOptions) -> Result<Self, SourceError> {
        let text = with_plain_lines(text);
        let list = json::unwrapped(&text);
        let text = list.as_ref().map_or(&*text, |(_, list)| list);
        let format = options.format.unwrap_or_else(|| Format::detect(text, options));
        let Parsed { mut source, reading } = Parsed::new(text, format, options)?;
        source.notes.extend(list.map(|(key, _)| format!("read only the list in `{key}`")));
        let Reading { times: reader, mut details, labels, mut unread, .. } = reading;
        let mut clock = Clock::detect(&reader, span(&source.operations), options.time_unit);
        check_times(&source, clock, options.time_unit)?;
        let start_of_march = clock.lacks_year().then(|| {
            let events = source
                .operations
                .iter_mut()
                .flat_map(|it| [&mut it.call].into_iter().chain(&mut it.end));
            let unread = unread.iter_mut().flat_map(|it| &mut it.time);
            clock.skip_leap_day(events.map(|it| &mut it.time).chain(unread).collect())
        });
        if options.time_unit.is_some() && !clock.is_numeric() {
            source.notes.push("the time unit has no effect: there are no numeric times".to_owned());
        }
        details::put_oldest_first(&mut source.operations, &mut details);
        if details::settle_requests(&mut source.operations, &mut details) {
            let note = "`acquire` was read as a request, because other events report the grants";
            source.notes.push(note.to_owned());
        }
        let default = on_scale(options.lease, "--lease", clock, &source)?;
        let skew = on_scale(options.skew, "--skew", clock, &source)?;
        source.notes.extend(lease::resolve(&source.operations, &mut details, clock, default));
        let shows_lease =
            |it: &Detail| it.is_event || it.lease.is_some() || it.kind != Kind::Operation;
        let is_leased = details.iter().any(shows_lease);
        let terms = Terms { is_leased, default, second: clock.length(1_000_000_000), nests: true };
        let (allowance, hides_order) =
            skew::allowance(&mut source.operations, &details, clock, format, skew);
        let history = Self {
            source,
            details,
            labels,
            terms,
            unread,
            skew,
            allowance,
            hides_order,
            start_of_march: start_of_march.flatten(),
            format,
            clock,
            expiries: Expiries::default(),
            times: Vec::new(),
            ranked: History::default(),
            evidence: Vec::new(),
        };
        Ok(history.prepared())
    }

    /// Derives the checkers' input from the rows.
    fn prepared(mut self) -> Self {
        let source = &mut self.source;
        source.end_abandoned_operations();
        renumber(source);
        if self.terms.is_leased || self.skew.is_some() {
            self.expiries = Expiries::find(&source.operations, &self.details, self.terms);
        }
        source.operations.append(&mut self.expiries.added);
        self.times = distinct_times(source);
        self.ranked = self.source.to_history(|time| self.rank_time(time).0);
        for index in &self.expiries.first_renewals {
            self.ranked.operations[*index].action = LockAction::Acquire;
        }
        let withheld = BTreeSet::from_iter(&self.expiries.withheld);
        let shown = self.operations().filter(|index| !withheld.contains(index)).collect();
        self.evidence = failures::evidence(&self.source.operations, &self.details, shown);
        self
    }

    /// Returns the history in which these fields are a part of each lock's name.
    pub(crate) fn split_by(&self, fields: &[&str]) -> Self {
        let mut source = self.source.clone();
        source.operations.truncate(self.details.len());
        for field in fields {
            self.labels.split(field, &mut source, &self.details);
        }
        let history = Self {
            source,
            details: self.details.clone(),
            labels: Labels::default(),
            unread: Vec::new(),
            expiries: Expiries::default(),
            times: Vec::new(),
            ranked: History::default(),
            evidence: Vec::new(),
            ..*self
        };
        history.prepared()
    }

    /// Returns the rows of the file.
    pub(crate) fn rows(&self) -> &[SourceOperation] {
        &self.source.operations[..self.details.len()]
    }

    pub(crate) fn skew(&self) -> i128 {
        self.skew.unwrap_or(0)
    }

    pub(crate) fn rank_time(&self, time: i128) -> Time {
        Time(self.times.partition_point(|earlier| *earlier < time) as u64 * NANOS_PER_RANK)
    }

    /// Returns the indices of the acquires, releases and expiries.
    fn operations(&self) -> impl Iterator<Item = usize> {
        (0..self.ranked.operations.len()).filter(|index| {
            let kind = self.details.get(*index).map(|detail| detail.kind);
            !matches!(kind, Some(Kind::Renewal | Kind::Remark))
                || self.ranked.operations[*index].action != Kind::NO_ACTION
        })
    }

    fn history_of(&self, indices: impl Iterator<Item = usize>) -> History {
        let operations = indices.map(|index| self.ranked.operations[index]).collect();
        History { operations, semaphore: self.ranked.semaphore }
    }

    /// Returns the history without the releases that show nothing about the lock.
    pub fn for_checker(&self) -> History {
        self.history_of(self.evidence.iter().copied())
    }

    /// Returns the history as the clients saw it.
    pub(crate) fn for_monitors(&self) -> History {
        self.history_of(self.operations().take_while(|index| *index < self.details.len()))
    }

    /// Returns a text that two files share if the same operations, names and values were read.
    pub fn fingerprint(&self) -> String {
        let Self { source, details, labels, unread, .. } = self;
        let unread = Vec::from_iter(unread.iter().map(|it| (it.line, &it.text)));
        format!(
            "{:?}",
            (&source.operations, &source.clients, &source.locks, details, labels, unread)
        )
    }

    /// Returns the format that was read.
    pub fn format(&self) -> Format {
        self.format
    }

    /// Returns the numbers of operations, clients and locks.
    pub fn counts(&self) -> (usize, usize, usize) {
        (self.details.len(), self.source.clients.len(), self.source.locks.len())
    }

    /// Describes how the times were interpreted.
    pub fn describe_times(&self) -> String {
        self.clock.describe(span(self.rows()))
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

    /// Returns true if the lock was taken to have a lease.
    pub fn is_leased(&self) -> bool {
        self.terms.is_leased
    }

    /// Describes the lease and the skew, if either can affect a verdict.
    pub fn describe_timing(&self) -> Option<String> {
        let show = |length| {
            self.clock.show_length(length).unwrap_or_else(|| Clock::ticks(length).to_string())
        };
        let stated = self.details.iter().filter_map(|detail| detail.lease?.length());
        let lengths = BTreeSet::from_iter(stated.chain(self.terms.default));
        let lease = match (lengths.first(), lengths.last()) {
            (Some(min), Some(max)) if min == max => format!("lease of {}", show(*min)),
            (Some(min), Some(max)) => format!("leases of {} to {}", show(*min), show(*max)),
            _ if self.terms.is_leased => "lease unknown (set it with --lease)".to_owned(),
            _ => "no lease".to_owned(),
        };
        match self.skew {
            Some(skew) => Some(format!("{lease}; clocks differ by at most {}", show(skew))),
            None if self.allowance > 0 => Some(format!(
                "{lease}; an overlap of up to {} is unknown (bound the skew with --skew)",
                show(self.allowance)
            )),
            None => self
                .terms
                .is_leased
                .then(|| format!("{lease}; one clock (bound the skew with --skew)")),
        }
    }
}

/// Warns of two names that differ only in letter case, surrounding punctuation or the encoding of
/// an accent. Lock services
/// treat them as different, but in an edited file they may be meant as one.
fn lookalikes<'a>(kind: &str, mut names: impl Iterator<Item = &'a String>) -> Option<String> {
    let mut seen = BTreeMap::new();
    names.find_map(|name| {
        let plain = String::from_iter(name.nfkc());
        let plain = plain.trim_matches(|sign: char| !sign.is_alphanumeric()).to_lowercase();
        let other = seen.insert(plain, name)?;
        Some(format!("`{other}` and `{name}` were treated as different {kind}"))
    })
}

pub(crate) fn rank_of(time: u64) -> usize {
    (time / NANOS_PER_RANK) as usize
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
fn span(operations: &[SourceOperation]) -> Extremes {
    let events = operations.iter().flat_map(|operation| {
        let end = operation.end.filter(|_| operation.outcome != OperationOutcome::Unknown);
        [operation.call].into_iter().chain(end)
    });
    let times = events.filter(|event| event.timed).map(|event| event.time);
    Extremes { first: times.clone().min().unwrap_or(0), last: times.max().unwrap_or(0) }
}

fn distinct_times(source: &SourceHistory) -> Vec<i128> {
    let mut times: Vec<i128> = events(source).map(|event| event.time).collect();
    times.sort();
    times.dedup();
    times
}

/// Converts the duration of an option to the scale of the file's times.
fn on_scale(
    duration: Option<Duration>,
    option: &str,
    clock: Clock,
    source: &SourceHistory,
) -> Result<Option<i128>, SourceError> {
    let Some(duration) = duration else { return Ok(None) };
    if let Some(event) = events(source).find(|event| !event.timed) {
        let message = format!("`{option}` needs a time for every event, and this one has none");
        return Err(SourceError { line: event.line, message });
    }
    let message =
        format!("`{option}` needs the unit of the times; pass `--time-unit s`, `ms`, `us` or `ns`");
    let line = events(source).next().map(|event| event.line);
    match (clock.length(lease::nanos(duration)), line) {
        (None, Some(line)) => Err(SourceError { line, message }),
        (length, _) => Ok(length),
    }
}

/// Rejects times whose order is not that of the events.
fn check_times(
    source: &SourceHistory,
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
    let may_mix = unit.is_none() && clock.is_numeric();
    let message = match may_mix.then(|| Clock::mixed_units(&distinct_times(source))).flatten() {
        Some((coarse, fine)) => Some(format!(
            "this time is in {fine} since 1970, but others are in {coarse}; convert all to one unit"
        )),
        None => clock.check_span(span(&source.operations)).err().map(str::to_owned),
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
