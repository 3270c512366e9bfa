//! A history for other tools: the timeline, and the failing prefix as JSON lines.

use crate::recorded::{NANOS_PER_RANK, RecordedHistory, rank_of};
use crate::time::Clock;
use locklab_contract::contract::Mode;
use locklab_contract::time::Time;
use locklab_core::spec::linearizable::{History, LockAction, LockOperation, OperationOutcome};
use serde_json::Value;

impl RecordedHistory {
    /// Returns the history for a timeline. Its clients and locks are those that
    /// [`with_own_names`](Self::with_own_names) translates.
    pub fn timeline(&self) -> History {
        let seen = (0..self.row_count).filter_map(|index| self.as_seen(index));
        retimed(self.history_of(seen), &self.timeline_nanos())
    }

    /// Converts the time of a verdict to the scale of [`timeline`](Self::timeline).
    pub fn timeline_time(&self, at: Time) -> Time {
        Time(self.timeline_nanos().get(rank_of(at.0)).copied().unwrap_or_default())
    }

    /// Dates count from the first event. Times without a unit become one millisecond per event.
    fn timeline_nanos(&self) -> Vec<u64> {
        let first = self.times().get(0).and_then(|time| self.clock.to_nanos(time));
        let origin = first.filter(|_| self.clock.is_date()).unwrap_or_default();
        let nanos = self.times().iter().zip(0..).map(|(time, rank)| {
            self.clock.to_nanos(time).map_or(rank * i128::from(NANOS_PER_RANK), |it| it - origin)
        });
        strictly_increasing(nanos)
    }

    /// Returns the first `events` calls and returns as JSON lines, with times in nanoseconds.
    pub fn prefix_as_json_lines(&self, events: usize) -> String {
        let nanos = |time| self.clock.to_nanos(time).unwrap_or(Clock::ticks(time));
        let nanos = strictly_increasing(self.times().iter().map(nanos));
        let prefix = retimed(self.for_checker().first_events(events), &nanos);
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

fn retimed(mut history: History, nanos: &[u64]) -> History {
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
