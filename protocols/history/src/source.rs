//! A history together with its place in a file: names, line numbers and timestamps.

use crate::store::{Holders, Operations};
use locklab_contract::id::{ClientId, LockId, Owner};
use locklab_core::spec::linearizable::{History, LockAction, LockOperation, OperationOutcome};
use std::collections::{BTreeMap, BTreeSet};

/// Converts the text of a timestamp to a number that orders it, or returns why it cannot.
pub(crate) type TimeParser<'a> = &'a mut dyn FnMut(&str) -> Result<i128, &'static str>;

/// A problem at one line of a history file.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct SourceError {
    /// The line, counted from 1.
    pub line: usize,
    /// The problem.
    pub message: String,
}

/// The call or the return of an operation.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct SourceEvent {
    /// The line, counted from 1.
    pub(crate) line: usize,
    /// Its place in the order of events, on the scale of the [`TimeParser`].
    pub(crate) time: i128,
    /// False if the file gives no timestamp, so that `time` reflects only the order of lines.
    pub(crate) timed: bool,
}

/// An operation as a file records it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct SourceOperation {
    /// The process that called it.
    pub(crate) process: Owner,
    /// The lock.
    pub(crate) lock: LockId,
    /// The kind of operation.
    pub(crate) action: LockAction,
    /// The outcome.
    pub(crate) outcome: OperationOutcome,
    /// The call.
    pub(crate) call: SourceEvent,
    /// The return, or the point at which the caller gave up.
    pub(crate) end: Option<SourceEvent>,
}

impl SourceOperation {
    /// Returns the call, and the end if there is one.
    #[inline(always)]
    pub(crate) fn events(self) -> impl Iterator<Item = SourceEvent> + Clone {
        [self.call].into_iter().chain(self.end)
    }

    /// Returns the operation for a checker, with each time converted by `nanos`.
    #[inline(always)]
    pub(crate) fn for_checker(self, mut nanos: impl FnMut(i128) -> u64) -> LockOperation {
        let Self { process, lock, action, outcome, call, end } = self;
        let (called, returned) = (nanos(call.time), end.map(|end| nanos(end.time)));
        LockOperation { process, lock, action, called, returned, outcome }
    }
}

/// A history as a file records it.
#[derive(Clone, Debug, Default)]
pub(crate) struct SourceHistory {
    /// The operations, in the order of the file.
    pub(crate) operations: Operations,
    /// The file's name for each client.
    pub(crate) clients: BTreeMap<ClientId, String>,
    /// True if the clients are Jepsen processes.
    pub(crate) clients_are_processes: bool,
    /// The file's name for each lock. It is empty for a lock that the file does not name.
    pub(crate) locks: BTreeMap<LockId, String>,
    /// See [`History::semaphore`].
    pub(crate) semaphore: bool,
    /// The fields that the reader did not use.
    pub(crate) ignored_fields: BTreeSet<String>,
    /// Assumptions that the reader made and that the user should know about.
    pub(crate) notes: Vec<String>,
}

impl SourceHistory {
    /// Records that a field was not used.
    pub(crate) fn ignore_field(&mut self, name: &str) {
        if !self.ignored_fields.contains(name) {
            self.ignored_fields.insert(name.to_owned());
        }
    }

    /// Ends each operation of unknown outcome no later than its client's next call on that lock.
    ///
    /// The checker requires one operation at a time per client and lock, but logs often record no
    /// return for a timeout. The operation may still take effect at any later time.
    pub(crate) fn end_abandoned_operations(&mut self) {
        let operations = &mut self.operations;
        if operations.shapes().all(|shape| shape.outcome != OperationOutcome::Unknown) {
            return;
        }
        let mut ends = BTreeMap::new();
        for rows in Holders::of(operations).all() {
            let mut previous = None;
            let calls = rows.map(|index| (index, operations.get(index)));
            for (index, next) in calls.filter(|(_, it)| it.action != LockAction::LeaseEnded) {
                if let Some((index, open)) = previous.replace((index, next))
                    && open.outcome == OperationOutcome::Unknown
                    && open.end.is_none_or(|end| end.time > next.call.time)
                {
                    ends.insert(index, SourceEvent { line: open.call.line, ..next.call });
                }
            }
        }
        if !ends.is_empty() {
            operations.update(|index, it, _| it.end = ends.remove(&index).or(it.end));
        }
    }

    /// Returns a history whose times were read by [`parse_nanos`].
    pub(crate) fn to_history_in_nanos(&self) -> History {
        let nanos = |time| u64::try_from(time).unwrap_or(u64::MAX);
        let operations = self.operations.iter().map(|it| it.for_checker(nanos)).collect();
        History { operations, semaphore: self.semaphore }
    }
}

/// The [`TimeParser`] for whole nanoseconds.
pub(crate) fn parse_nanos(text: &str) -> Result<i128, &'static str> {
    text.parse::<u64>().map(i128::from).map_err(|_| "a time is not a whole number of nanoseconds")
}
