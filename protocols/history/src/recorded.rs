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
use crate::store::{Holders, Packed, Set, Shape, sorted};
use crate::text::{PlainLines, Text, Window};
use crate::time::{Clock, Extremes, TimeUnit};
use crate::{json, lease};
use locklab_contract::id::{ClientId, LockId};
use locklab_contract::time::Time;
use locklab_core::spec::linearizable::{History, LockAction, OperationOutcome};
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::OnceLock;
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
    /// The number of rows of the file.
    pub(crate) row_count: usize,
    pub(crate) holders: Holders,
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
    /// See [`Self::times`]. Only messages and exports need them.
    times: OnceLock<Packed<1>>,
}

impl RecordedHistory {
    /// Reads a history in any supported format.
    ///
    /// # Errors
    ///
    /// If the text is malformed or ambiguous.
    pub fn read(text: &str, options: &ReadOptions) -> Result<Self, SourceError> {
        Self::read_pieces(&text, options)
    }

    /// Like [`Self::read`], for a text that need not fit in memory.
    ///
    /// # Errors
    ///
    /// If the text is malformed or ambiguous.
    pub fn read_pieces(text: &dyn Text, options: &ReadOptions) -> Result<Self, SourceError> {
        let unfenced = without_fence(text);
        let unfenced = unfenced.as_deref();
        let text: &dyn Text = &PlainLines(unfenced.as_ref().map_or(text, |it| it));
        let (key, list) = json::unwrapped(text).unzip();
        let list = list.as_deref();
        let text = list.as_ref().map_or(text, |it| it);
        let format = options.format.unwrap_or_else(|| Format::detect(text, options));
        let Parsed { mut source, reading } = Parsed::new(text, format, options)?;
        source.notes.extend(key.map(|key| format!("read only the list in `{key}`")));
        let Reading { times: reader, labels, mut unread, .. } = reading;
        let span = span(source.operations.iter());
        let mut clock = Clock::detect(&reader, span, options.time_unit);
        check_times(&source, clock, span, options.time_unit)?;
        let start_of_march = skip_leap_day(&mut source, &mut unread, &mut clock);
        if options.time_unit.is_some() && !clock.is_numeric() {
            source.notes.push("the time unit has no effect: there are no numeric times".to_owned());
        }
        details::put_oldest_first(&mut source.operations);
        if details::settle_requests(&mut source.operations) {
            let note = "`acquire` was read as a request, because other events report the grants";
            source.notes.push(note.to_owned());
        }
        let default = on_scale(options.lease, "--lease", clock, &source)?;
        let skew = on_scale(options.skew, "--skew", clock, &source)?;
        source.notes.extend(lease::resolve(&mut source.operations, clock, default));
        let shows_lease =
            |it: &Detail| it.is_event || it.lease.is_some() || it.kind != Kind::Operation;
        let is_leased = source.operations.shapes().any(|shape| shows_lease(&shape.detail));
        let terms = Terms { is_leased, default, second: clock.length(1_000_000_000), nests: true };
        let (allowance, hides_order) = skew::allowance(&mut source.operations, clock, format, skew);
        let history = Self {
            row_count: source.operations.len(),
            source,
            holders: Holders::default(),
            labels,
            terms,
            unread,
            skew,
            allowance,
            hides_order,
            start_of_march,
            format,
            clock,
            expiries: Expiries::default(),
            times: OnceLock::new(),
        };
        Ok(history.prepared())
    }

    /// Derives the checkers' input from the rows.
    fn prepared(mut self) -> Self {
        let source = &mut self.source;
        source.end_abandoned_operations();
        renumber(source);
        self.holders = Holders::of(&source.operations);
        if self.terms.is_leased || self.skew.is_some() {
            self.expiries = Expiries::find(&self, self.terms, &mut |_| {});
        } else {
            self.expiries.is_withheld = vec![false; self.row_count];
        }
        let added = std::mem::take(&mut self.expiries.added);
        if !added.is_empty() {
            self.source.operations.extend(added.rows());
            drop((added, std::mem::take(&mut self.holders)));
            self.holders = Holders::of(&self.source.operations);
        }
        self.withhold_failed_releases();
        self
    }

    /// Returns the history in which these fields are a part of each lock's name.
    pub(crate) fn split_by(&self, fields: &[&str]) -> Self {
        let mut source = self.source.clone();
        source.operations.retain(|index, _, _| index < self.row_count);
        for field in fields {
            self.labels.split(field, &mut source);
        }
        let history = Self {
            source,
            holders: Holders::default(),
            labels: Labels::default(),
            unread: Vec::new(),
            expiries: Expiries::default(),
            times: OnceLock::new(),
            ..*self
        };
        history.prepared()
    }

    #[inline(always)]
    pub(crate) fn row(&self, index: usize) -> SourceOperation {
        self.source.operations.get(index)
    }

    #[inline(always)]
    pub(crate) fn detail(&self, index: usize) -> Detail {
        self.source.operations.detail(index)
    }

    /// Returns the rows of the file.
    pub(crate) fn rows(&self) -> impl Iterator<Item = SourceOperation> + Clone {
        self.source.operations.iter().take(self.row_count)
    }

    /// Returns the rows of the file with their details.
    pub(crate) fn detailed_rows(&self) -> impl Iterator<Item = (SourceOperation, Detail)> + Clone {
        self.source.operations.rows().take(self.row_count)
    }

    pub(crate) fn skew(&self) -> i128 {
        self.skew.unwrap_or(0)
    }

    /// Returns the distinct timestamps in ascending order. The index of one is its rank.
    pub(crate) fn times(&self) -> &Packed<1> {
        self.times.get_or_init(|| {
            let mut previous = None;
            let times = sorted(events(&self.source).map(|event| [event.time]));
            times.filter(|time| previous.replace(*time) != Some(*time)).collect()
        })
    }

    pub(crate) fn rank_time(&self, time: i128) -> Time {
        Time(self.times().count_below([time]) as u64 * NANOS_PER_RANK)
    }

    /// The inverse of [`Self::rank_time`].
    pub(crate) fn file_time(&self, at: Time) -> Option<i128> {
        self.times().get(rank_of(at.0))
    }

    /// Returns the acquire, release or expiry that a row stands for, if any.
    #[inline(always)]
    fn as_operation(&self, index: usize) -> Option<SourceOperation> {
        let (operation, detail) = self.source.operations.row(index);
        if !matches!(detail.kind, Kind::Renewal | Kind::Remark) {
            return Some(operation);
        }
        let is_grant = self.expiries.first_renewals.contains(&index);
        is_grant.then_some(SourceOperation { action: LockAction::Acquire, ..operation })
    }

    /// Returns the operation of a row, if it is evidence for or against linearizability.
    #[inline(always)]
    pub(crate) fn as_evidence(&self, index: usize) -> Option<SourceOperation> {
        self.as_operation(index).filter(|_| self.expiries.is_withheld.get(index) != Some(&true))
    }

    /// Returns the operation of a row, if a client saw it.
    #[inline(always)]
    pub(crate) fn as_seen(&self, index: usize) -> Option<SourceOperation> {
        self.as_operation(index).filter(|_| index < self.row_count)
    }

    /// Returns the operations that are evidence for or against linearizability.
    pub(crate) fn evidence(&self) -> impl Iterator<Item = SourceOperation> + Clone {
        (0..self.source.operations.len()).filter_map(
            #[inline(always)]
            |index| self.as_evidence(index),
        )
    }

    /// Returns true if some evidence has such an action and such an outcome, whatever its token.
    pub(crate) fn has_evidence(&self, is_such: fn(LockAction, OperationOutcome) -> bool) -> bool {
        let may_have =
            |it: &Shape| is_such(it.action, it.outcome) || it.detail.kind == Kind::Renewal;
        self.source.operations.shapes().any(may_have)
            && self.evidence().any(|it| is_such(it.action, it.outcome))
    }

    /// Returns the history of these operations, with ranks as times.
    pub(crate) fn history_of(&self, operations: impl Iterator<Item = SourceOperation>) -> History {
        let operations = operations.map(|it| it.for_checker(|time| self.rank_time(time).0));
        History { operations: operations.collect(), semaphore: self.source.semaphore }
    }

    /// Returns the history without the releases that show nothing about the lock.
    pub fn for_checker(&self) -> History {
        self.history_of(self.evidence())
    }

    /// Returns a number that two files share if the same operations, names and values were read.
    pub fn fingerprint(&self) -> u64 {
        let (Self { source, labels, unread, .. }, mut hasher) = (self, DefaultHasher::new());
        source.operations.rows().for_each(|row| row.hash(&mut hasher));
        let unread = Vec::from_iter(unread.iter().map(|it| (it.line, &it.text)));
        (&source.clients, &source.locks, labels, unread).hash(&mut hasher);
        hasher.finish()
    }

    /// Returns the format that was read.
    pub fn format(&self) -> Format {
        self.format
    }

    /// Returns the numbers of operations, clients and locks.
    pub fn counts(&self) -> (usize, usize, usize) {
        (self.row_count, self.source.clients.len(), self.source.locks.len())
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

    /// Returns the length of each lease that is known.
    pub(crate) fn leases(&self) -> impl Iterator<Item = i128> {
        let has_any = self.source.operations.shapes().any(|shape| shape.detail.lease.is_some());
        let rows = self.detailed_rows().take_while(move |_| has_any);
        rows.filter_map(|(_, detail)| detail.lease?.length()).chain(self.terms.default)
    }

    /// Describes the lease and the skew, if either can affect a verdict.
    pub fn describe_timing(&self) -> Option<String> {
        let show = |length| {
            self.clock.show_length(length).unwrap_or_else(|| Clock::ticks(length).to_string())
        };
        let lease = match (self.leases().min(), self.leases().max()) {
            (Some(min), Some(max)) if min == max => format!("lease of {}", show(min)),
            (Some(min), Some(max)) => format!("leases of {} to {}", show(min), show(max)),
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

/// Returns the text within a Markdown fence, if it has one.
fn without_fence(text: &dyn Text) -> Option<String> {
    let is_fenced = Window::until(text, |start| start.len() >= 3).text().starts_with("```");
    let text = is_fenced.then(|| text.whole())?;
    let fenced = text.strip_prefix("```")?.trim_end().strip_suffix("```")?;
    Some(fenced.trim_start_matches(char::is_alphanumeric).to_owned())
}

/// See [`Clock::skip_leap_day`].
fn skip_leap_day(
    source: &mut SourceHistory,
    unread: &mut [Unread],
    clock: &mut Clock,
) -> Option<i128> {
    let times = events(source).map(|it| it.time).chain(unread.iter().filter_map(|it| it.time));
    let start_of_march = clock.lacks_year().then(|| clock.skip_leap_day(times))??;
    source.operations.update(|_, operation, _| {
        let events = [&mut operation.call].into_iter().chain(&mut operation.end);
        events.for_each(|event| clock.close_leap_day(&mut event.time));
    });
    unread.iter_mut().flat_map(|it| &mut it.time).for_each(|time| clock.close_leap_day(time));
    Some(start_of_march)
}

/// Returns the first and the last timestamp. The return of an unknown outcome is left out, because
/// it is often a stand-in for the end of time.
fn span(operations: impl Iterator<Item = SourceOperation>) -> Extremes {
    let (mut first, mut last) = (i128::MAX, i128::MIN);
    for SourceOperation { call, end, outcome, .. } in operations {
        let end = end.filter(|_| outcome != OperationOutcome::Unknown).unwrap_or(call);
        for event in [call, end].iter().filter(|event| event.timed) {
            (first, last) = (first.min(event.time), last.max(event.time));
        }
    }
    if first <= last { Extremes { first, last } } else { Extremes { first: 0, last: 0 } }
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
    span: Extremes,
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
    let times = events(source).map(|event| event.time);
    let message = match may_mix.then(|| Clock::mixed_units(times)).flatten() {
        Some((coarse, fine)) => Some(format!(
            "this time is in {fine} since 1970, but others are in {coarse}; convert all to one unit"
        )),
        None => clock.check_span(span).err().map(str::to_owned),
    };
    let line = || events(source).max_by_key(|event| event.time).map_or(1, |event| event.line);
    message.map_or(Ok(()), |message| Err(SourceError { line: line(), message }))
}

/// Numbers the clients and locks that have operations from 1 without gaps, as monitors need.
fn renumber(source: &mut SourceHistory) {
    let SourceHistory { operations, clients, locks, .. } = source;
    let (mut client_ids, mut lock_ids) = (Set::default(), Set::default());
    for operation in operations.iter() {
        client_ids.insert(operation.process.client);
        lock_ids.insert(operation.lock);
    }
    let are_kept =
        [close_gaps(&client_ids, clients, ClientId::at), close_gaps(&lock_ids, locks, LockId::at)];
    if are_kept != [true; 2] {
        operations.update(|_, SourceOperation { process, lock, .. }, _| {
            process.client =
                client_ids.get_index_of(&process.client).map_or(process.client, ClientId::at);
            *lock = lock_ids.get_index_of(lock).map_or(*lock, LockId::at);
        });
    }
}

/// Keeps only the names of these ids, under their positions. Returns true if no id changes.
fn close_gaps<Id: Copy + Ord>(
    ids: &Set<Id>,
    names: &mut BTreeMap<Id, String>,
    id_at: fn(usize) -> Id,
) -> bool {
    let (mut old_names, new_ids) = (std::mem::take(names), (0..ids.len()).map(id_at));
    names
        .extend(new_ids.clone().zip(ids.iter().map(|id| old_names.remove(id).unwrap_or_default())));
    new_ids.eq(ids.iter().copied())
}
