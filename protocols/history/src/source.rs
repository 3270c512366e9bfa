//! A history together with its place in a file: names, line numbers and timestamps.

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
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SourceEvent {
    /// The line, counted from 1.
    pub(crate) line: usize,
    /// Its place in the order of events, on the scale of the [`TimeParser`].
    pub(crate) time: i128,
    /// False if the file gives no timestamp, so that `time` reflects only the order of lines.
    pub(crate) timed: bool,
}

/// An operation as a file records it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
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

/// A history as a file records it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct SourceHistory {
    /// The operations, in the order of the file.
    pub(crate) operations: Vec<SourceOperation>,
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
        if operations.iter().all(|operation| operation.outcome != OperationOutcome::Unknown) {
            return;
        }
        let by_client = |index: &usize| operations[*index].action != LockAction::LeaseEnded;
        let mut order: Vec<usize> = (0..operations.len()).filter(by_client).collect();
        order.sort_by_key(|index| {
            let operation = &operations[*index];
            (operation.process, operation.lock, operation.call.time)
        });
        for pair in order.windows(2) {
            let next = operations[pair[1]];
            let open = &mut operations[pair[0]];
            if (open.process, open.lock) == (next.process, next.lock)
                && open.outcome == OperationOutcome::Unknown
                && open.end.is_none_or(|end| end.time > next.call.time)
            {
                open.end = Some(SourceEvent { line: open.call.line, ..next.call });
            }
        }
    }

    /// Returns the history, with each time converted by `nanos`.
    pub(crate) fn to_history(&self, nanos: impl Fn(i128) -> u64) -> History {
        let operations = self.operations.iter().map(|operation| LockOperation {
            process: operation.process,
            lock: operation.lock,
            action: operation.action,
            called: nanos(operation.call.time),
            returned: operation.end.map(|end| nanos(end.time)),
            outcome: operation.outcome,
        });
        History { operations: operations.collect(), semaphore: self.semaphore }
    }

    /// Returns a history whose times were read by [`parse_nanos`].
    pub(crate) fn to_history_in_nanos(&self) -> History {
        self.to_history(|time| u64::try_from(time).unwrap_or(u64::MAX))
    }
}

/// The [`TimeParser`] for whole nanoseconds.
pub(crate) fn parse_nanos(text: &str) -> Result<i128, &'static str> {
    text.parse::<u64>().map(i128::from).map_err(|_| "a time is not a whole number of nanoseconds")
}
