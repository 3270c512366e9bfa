//! Omits the routine events of a long run from its trace.
//!
//! Timers and punctual messages are most of a trace, and formatting them costs several times as
//! much as the run. A story needs none of them, and a diagram needs only those of a few periods.

use super::{STDERR_PREFIX, is_wire_message};
use crate::outcome::{Fate, TraceEntry, TraceEvent};
use locklab_contract::time::Time;
use std::ops::RangeInclusive;
use std::time::Duration;

/// A message that is in flight for this long is late.
pub const LATE: Duration = Duration::from_secs(1);

/// The [routine](TraceEntry::is_routine) events that a listener needs.
#[derive(Clone, Debug)]
pub enum Routine {
    /// All of them.
    All,
    /// Those that occur until the trace exceeds this [size](TraceEntry::size).
    UpTo(usize),
    /// Those in these periods, which are ordered by their starts and by their ends.
    Within(Vec<RangeInclusive<Time>>),
}

impl TraceEntry {
    /// Returns true for a timer, the sending of a message that will arrive, or a punctual delivery.
    /// Nothing that a real program does is routine.
    pub fn is_routine(&self) -> bool {
        match &self.what {
            TraceEvent::Sent { fate, .. } => matches!(fate, Fate::Arrives(_)),
            TraceEvent::Delivered { message, sent, .. } => {
                self.at.since(*sent) < LATE && !is_wire_message(message)
            }
            TraceEvent::Fired { timer, .. } => !timer.starts_with(STDERR_PREFIX),
            _ => false,
        }
    }

    /// Returns the memory that it takes, in bytes.
    pub fn size(&self) -> usize {
        let text = match &self.what {
            TraceEvent::Sent { message: text, .. }
            | TraceEvent::Delivered { message: text, .. }
            | TraceEvent::Fired { timer: text, .. }
            | TraceEvent::FaultBegins { what: text, .. } => text.capacity(),
            TraceEvent::Seen(_) | TraceEvent::Lead { .. } | TraceEvent::FaultEnds { .. } => 0,
        };
        size_of::<Self>() + text
    }
}

/// Applies a [`Routine`] to a run in progress.
#[derive(Debug)]
pub(super) struct RoutineFilter {
    wanted: Routine,
    /// The size of the trace so far.
    size: usize,
    /// The number of periods that have ended.
    past: usize,
    /// The number of sent messages that were omitted between two periods.
    pub(super) omitted_messages: u64,
}

impl RoutineFilter {
    pub(super) fn new(wanted: Routine) -> Self {
        Self { wanted, size: 0, past: 0, omitted_messages: 0 }
    }

    pub(super) fn count(&mut self, event: &TraceEntry) {
        self.size += event.size();
    }

    /// Returns true if a routine event at this time is wanted. Times must not decrease.
    pub(super) fn wants(&mut self, at: Time, is_sending: bool) -> bool {
        match &self.wanted {
            Routine::All => true,
            Routine::UpTo(size) => self.size <= *size,
            Routine::Within(periods) => {
                self.past += periods[self.past..].iter().take_while(|it| *it.end() < at).count();
                let Some(next) = periods.get(self.past) else { return false };
                let is_wanted = *next.start() <= at;
                self.omitted_messages += u64::from(is_sending && !is_wanted && self.past > 0);
                is_wanted
            }
        }
    }
}
