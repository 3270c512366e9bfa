//! Checks linearizability one piece of one lock at a time.
//!
//! A *stretch* of a lock's operations ends where all have returned with a known outcome, and the lock
//! must be free. Only its largest token can then affect what follows. So the history is linearizable
//! if and only if each run of stretches is, together with the last stretch before it that has a token.

use crate::details::{is_grant, returned};
use crate::recorded::{NANOS_PER_RANK, RecordedHistory, rank_of};
use crate::source::SourceOperation;
use crate::store::{LockRows, Map, sorted};
use locklab_contract::id::{LockId, Owner};
use locklab_core::spec::linearizable::{
    Budget, History, HistoryVerdict, LockAction, LockSemantics, Malformed, OperationOutcome, check,
};

/// The number of operations after which a piece ends with the next stretch.
const PIECE: usize = 1024;

/// Why a history does not fit, in the checker's order of precedence.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Failure {
    Invalid { row: usize },
    Overlap { time: i128, row: usize },
    Broken(Event),
    Unjudged { lock: LockId, reason: String },
}

/// A call or a return, in the checker's order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Event {
    time: i128,
    returns: bool,
    row: usize,
}

/// The piece that decides the verdict.
struct Finding<'a> {
    failure: Failure,
    lock: LockRows<'a>,
    rows: Vec<usize>,
}

/// The holds that a lock can have at most, after the operations that were called so far.
#[derive(Default)]
struct Open {
    /// Those of each process, and the return of its last grant.
    processes: Map<Owner, (usize, i128)>,
    holds: usize,
    /// The last time at which an operation can take effect.
    until: Option<i128>,
}

impl Open {
    fn is_idle_at(&self, time: i128) -> bool {
        self.holds == 0 && self.until.is_some_and(|until| until < time)
    }

    fn add(&mut self, operation: &SourceOperation) {
        let is_known = operation.outcome != OperationOutcome::Unknown;
        self.until = self.until.max(Some(if is_known { returned(operation) } else { i128::MAX }));
        let OperationOutcome::Ok(_) = operation.outcome else { return };
        let (holds, granted) = self.processes.entry(operation.process).or_insert((0, i128::MIN));
        self.holds -= *holds;
        match operation.action {
            LockAction::Release => *holds = holds.saturating_sub(1),
            LockAction::LeaseEnded if operation.call.time > *granted => *holds = 0,
            // It may have come before the grant.
            LockAction::LeaseEnded => {}
            LockAction::Acquire | LockAction::AcquireIn(_) => {
                (*holds, *granted) = (*holds + 1, returned(operation).max(*granted));
            }
        }
        self.holds += *holds;
    }
}

impl RecordedHistory {
    /// Returns true if the history is known to be linearizable.
    pub(crate) fn fits(&self, semantics: LockSemantics, budget: Budget) -> bool {
        self.first_finding(semantics, budget).is_none()
    }

    /// Returns the checker's verdict on the whole history, with the reason in the terms of the file.
    pub(crate) fn linearizability(
        &self,
        semantics: LockSemantics,
        may_be_semaphore: bool,
        budget: Budget,
    ) -> HistoryVerdict {
        let unknown = |reason: &str, rows: &[usize]| HistoryVerdict::Unknown {
            reason: self.translate(reason, rows),
        };
        let Some(Finding { failure, lock, mut rows }) = self.first_finding(semantics, budget)
        else {
            return HistoryVerdict::Fits;
        };
        match failure {
            Failure::Unjudged { reason, .. } => return unknown(&reason, &rows),
            Failure::Broken(event) => self.add_past(lock, event, &mut rows),
            Failure::Invalid { .. } | Failure::Overlap { .. } => {}
        }
        // The words of the reason need the ranks that the times have in the whole file.
        let history = self.history_of(rows.iter().filter_map(|row| self.as_evidence(*row)));
        match check(&History { semaphore: may_be_semaphore, ..history }, semantics, budget) {
            HistoryVerdict::Broken { prefix, at, reason } => {
                let last = self.nth_event(&rows, prefix - 1);
                let events = (0..self.source.operations.len()).flat_map(|row| self.events(row));
                let prefix = events.filter(|event| *event <= last).count();
                HistoryVerdict::Broken { prefix, at, reason: self.translate(&reason, &rows) }
            }
            HistoryVerdict::Unknown { reason } => unknown(&reason, &rows),
            HistoryVerdict::Fits => unknown("two checks of one lock disagree", &rows),
        }
    }

    fn first_finding(&self, semantics: LockSemantics, budget: Budget) -> Option<Finding<'_>> {
        let mut first: Option<Finding<'_>> = None;
        for lock in self.holders.locks() {
            let mut has_failed = false;
            self.for_each_piece(lock, |rows| {
                let (history, start) = self.piece(rows);
                let is_searched = match first.as_ref().map(|it| &it.failure) {
                    Some(Failure::Invalid { .. } | Failure::Overlap { .. }) => false,
                    Some(Failure::Broken(event)) => !has_failed && start <= event.time,
                    Some(Failure::Unjudged { .. }) | None => !has_failed,
                };
                let verdict = is_searched.then(|| check(&history, semantics, budget));
                let Some(failure) = self.failure(rows, &history, semantics, verdict) else {
                    return;
                };
                has_failed = true;
                if first.as_ref().is_none_or(|it| failure < it.failure) {
                    first = Some(Finding { failure, lock, rows: rows.to_vec() });
                }
            });
        }
        first
    }

    /// A piece without a verdict matters only if it is malformed.
    fn failure(
        &self,
        rows: &[usize],
        history: &History,
        semantics: LockSemantics,
        verdict: Option<HistoryVerdict>,
    ) -> Option<Failure> {
        let reason = match verdict {
            Some(HistoryVerdict::Fits) => return None,
            Some(HistoryVerdict::Broken { prefix, .. }) => {
                return Some(Failure::Broken(self.nth_event(rows, prefix - 1)));
            }
            Some(HistoryVerdict::Unknown { reason }) => Some(reason),
            None => None,
        };
        Some(match history.malformed(semantics) {
            Some(Malformed::Operation(at)) => Failure::Invalid { row: rows[at] },
            Some(Malformed::Overlap(at)) => {
                Failure::Overlap { time: self.row(rows[at]).call.time, row: rows[at] }
            }
            None => Failure::Unjudged { lock: self.row(rows[0]).lock, reason: reason? },
        })
    }

    fn events(&self, row: usize) -> impl Iterator<Item = Event> {
        let events = self.as_evidence(row).into_iter().flat_map(SourceOperation::events);
        events.zip([false, true]).map(move |(it, returns)| Event { time: it.time, returns, row })
    }

    fn nth_event(&self, rows: &[usize], position: usize) -> Event {
        *Vec::from_iter(rows.iter().flat_map(|row| self.events(*row)))
            .select_nth_unstable(position)
            .1
    }

    /// Returns the history of some rows, with the ranks that its times have among themselves, and
    /// its first time.
    fn piece(&self, rows: &[usize]) -> (History, i128) {
        let mut times = Vec::with_capacity(2 * rows.len());
        let mut position = |time| {
            if times.last().is_none_or(|(last, _)| *last != time) {
                times.push((time, times.len()));
            }
            (times.len() - 1) as u64 * NANOS_PER_RANK
        };
        let mut operations = Vec::with_capacity(rows.len());
        let evidence = rows.iter().filter_map(|row| self.as_evidence(*row));
        operations.extend(evidence.map(|it| it.for_checker(&mut position)));
        times.sort();
        let mut ranks = vec![0; times.len()];
        for (equal, rank) in times.chunk_by(|one, other| one.0 == other.0).zip(0..) {
            equal.iter().for_each(|(_, position)| ranks[*position] = rank * NANOS_PER_RANK);
        }
        for operation in &mut operations {
            operation.called = ranks[rank_of(operation.called)];
            operation.returned = operation.returned.map(|at| ranks[rank_of(at)]);
        }
        (History::new(operations), times.first().map_or(0, |(time, _)| *time))
    }

    /// Visits the rows of each piece of a lock, in the order of the file.
    fn for_each_piece(&self, lock: LockRows<'_>, mut visit: impl FnMut(&[usize])) {
        let (mut rows, mut with_token) = (Vec::new(), Vec::new());
        // The number of rows that the piece repeats.
        let mut repeated = 0;
        self.for_each_stretch(lock, |stretch, has_token| {
            if rows.len() - repeated >= PIECE.max(repeated) {
                rows.sort();
                visit(&rows);
                rows.clone_from(&with_token);
                repeated = rows.len();
            }
            rows.extend(stretch);
            if has_token {
                stretch.clone_into(&mut with_token);
            }
        });
        if !rows.is_empty() {
            rows.sort();
            visit(&rows);
        }
    }

    /// Visits the rows of each stretch of a lock, and tells if one of them has a token.
    fn for_each_stretch(&self, lock: LockRows<'_>, mut visit: impl FnMut(&[usize], bool)) {
        let call = |row| Some([self.as_evidence(row)?.call.time, row as i128]);
        let (mut open, mut stretch, mut has_token) = (Open::default(), Vec::new(), false);
        for row in sorted(lock.rows().filter_map(call)).map(|[_, row]| row as usize) {
            let Some(operation) = self.as_evidence(row) else { continue };
            if open.is_idle_at(operation.call.time) {
                visit(&stretch, std::mem::take(&mut has_token));
                stretch.clear();
            }
            open.add(&operation);
            stretch.push(row);
            has_token |= matches!(operation.outcome, OperationOutcome::Ok(Some(_)));
        }
        visit(&stretch, has_token);
    }

    /// Adds the earlier stretches from which the reason of a violation can quote: those with the last
    /// grant and the last expiry of its process.
    fn add_past(&self, lock: LockRows<'_>, violation: Event, rows: &mut Vec<usize>) {
        let process = self.row(violation.row).process;
        let (mut granted, mut expired, mut is_past) = (Vec::new(), Vec::new(), true);
        self.for_each_stretch(lock, |stretch, _| {
            is_past &= !stretch.contains(&violation.row);
            let own = || {
                let operations = stretch.iter().filter_map(|row| self.as_evidence(*row));
                operations.filter(|it| it.process == process)
            };
            if is_past && own().any(|it| is_grant(&it)) {
                stretch.clone_into(&mut granted);
            }
            if is_past && own().any(|it| it.action == LockAction::LeaseEnded) {
                stretch.clone_into(&mut expired);
            }
        });
        rows.extend(granted.into_iter().chain(expired));
        rows.sort();
        rows.dedup();
    }
}
