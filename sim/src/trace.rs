//! Collects or streams the trace of a run.
//!
//! One simulated hour of a busy lock produces about a gigabyte of trace. A listener therefore
//! receives events in batches on the calling thread, through a bounded channel, and each batch is
//! dropped after use.

mod line;
mod routine;

pub use routine::{LATE, Routine};

use crate::outcome::TraceEntry;
use locklab_contract::time::Time;
use routine::RoutineFilter;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

/// The number of events per batch. Sending them one by one would cost more than the run.
const BATCH: usize = 256;

/// The maximum number of batches queued for a listener; beyond it, the run blocks.
const WAITING: usize = 4;

/// The fields that name a message's operation or result, as they appear in debug output.
const OPERATION_FIELDS: [&str; 4] = ["operation: ", "command: ", "answer: ", "body: "];

/// Maximum length of the gist of a [`wire_message`], in characters.
const WIRE_GIST_LENGTH: usize = 40;

/// Prefix of a [`Fired`](crate::outcome::TraceEvent::Fired) event that carries a line of a real
/// program's standard error instead of a timer.
pub const STDERR_PREFIX: &str = "stderr: ";

/// The trace of a run in progress.
#[derive(Debug)]
pub struct Trace {
    /// The events not yet sent to the listener, or all events if there is no listener.
    events: Vec<TraceEntry>,
    listener: Option<SyncSender<Vec<TraceEntry>>>,
    routine: RoutineFilter,
}

impl Trace {
    /// Creates a trace that keeps every event.
    pub fn kept() -> Self {
        Self { events: Vec::new(), listener: None, routine: RoutineFilter::new(Routine::All) }
    }

    /// Creates a trace that streams its events, and returns it with the receiver of the batches.
    pub(crate) fn streamed(routine: Routine) -> (Self, Receiver<Vec<TraceEntry>>) {
        let (listener, batches) = sync_channel(WAITING);
        let (events, routine) = (Vec::with_capacity(BATCH), RoutineFilter::new(routine));
        (Self { events, listener: Some(listener), routine }, batches)
    }

    /// Returns true if a routine event at this time is wanted.
    pub(crate) fn wants_routine(&mut self, at: Time, is_sending: bool) -> bool {
        self.routine.wants(at, is_sending)
    }

    /// See [`RunOutcome::omitted_messages`](crate::RunOutcome::omitted_messages).
    pub(crate) fn omitted_messages(&self) -> u64 {
        self.routine.omitted_messages
    }

    /// Adds an event. Returns false if the receiver is gone.
    pub(crate) fn push(&mut self, event: TraceEntry) -> bool {
        self.routine.count(&event);
        self.events.push(event);
        match &self.listener {
            Some(listener) if self.events.len() == BATCH => {
                let batch = std::mem::replace(&mut self.events, Vec::with_capacity(BATCH));
                listener.send(batch).is_ok()
            }
            _ => true,
        }
    }

    /// Returns all events if the trace keeps them. Otherwise sends the last batch to the listener,
    /// and returns an empty list.
    pub(crate) fn finish(self) -> Vec<TraceEntry> {
        match self.listener {
            Some(listener) => {
                // The receiver may be gone.
                let _unheard = listener.send(self.events);
                Vec::new()
            }
            None => self.events,
        }
    }
}

/// Marks the text of a message that was captured on a real program's connection.
pub fn wire_message(text: &str) -> String {
    format!("`{text}`")
}

/// Returns true for a [`wire_message`]. Such messages are traced only when they are delivered.
pub fn is_wire_message(message: &str) -> bool {
    message.starts_with('`')
}

/// Summarizes a message by the leading variant names of its debug output and its operation, if it
/// has one. For example, `Storage(Request(Request { operation: Read, .. }))` becomes `Request
/// Read`. A [`wire_message`] is truncated instead.
pub fn gist(message: &str) -> String {
    fn name(text: &str) -> &str {
        &text[..text.find(|c: char| !c.is_alphanumeric()).unwrap_or(text.len())]
    }

    if is_wire_message(message) {
        let text = message.trim_matches('`');
        let end = text.char_indices().nth(WIRE_GIST_LENGTH);
        return end.map_or_else(|| text.to_owned(), |(end, _)| format!("{}...", &text[..end]));
    }
    let inner = ["Lock(", "Storage("].iter().find_map(|wrapper| message.strip_prefix(wrapper));
    let opening = inner.unwrap_or(message).split('{').next().unwrap_or_default();
    let mut names: Vec<&str> = opening.split('(').map(name).filter(|it| !it.is_empty()).collect();
    let operation = OPERATION_FIELDS.iter().find_map(|field| message.split_once(field));
    let keep = usize::from(operation.is_none());
    if let Some(payload) = names.iter().skip(keep).position(|name| is_payload(name)) {
        names.truncate(keep + payload);
    }
    names.extend(operation.map(|(_, operation)| name(operation)));
    names.dedup();
    names.join(" ")
}

/// Returns true for a name that by convention is a type or a value, not a message variant.
fn is_payload(name: &str) -> bool {
    let has_suffix = |suffix| name.strip_suffix(suffix).is_some_and(|stem| !stem.is_empty());
    ["Id", "Request", "Reply", "Message"].into_iter().any(has_suffix)
        || matches!(name, "Incarnation" | "None" | "Some")
        || name.ends_with(|c: char| c.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_summary_keeps_only_variant_names() {
        let read = "Storage(Request(Request { number: 1, operation: Read }))";
        assert_eq!(gist(read), "Request Read");
        let write = "Storage(Request(Request { operation: Write { based_on: Version(3) } }))";
        assert_eq!(gist(write), "Request Write");
        assert_eq!(gist("Ask"), "Ask");
        let set = "Lock(Request(RedisRequest { lock: LockId(1), command: SetNxPx { px: 1 } }))";
        assert_eq!(gist(set), "Request SetNxPx");
        assert_eq!(gist("Lock(Lock(LockId(1), JobRun { number: 1 }))"), "Lock");
        assert_eq!(gist("Lock(DlmMessage { body: Lookup(LockId(1)) })"), "Lookup");
        assert_eq!(gist("Lock(VoteRequest { term: 1 })"), "VoteRequest");
        assert_eq!(gist(&wire_message("SET L1 (x)")), "SET L1 (x)");
    }
}
