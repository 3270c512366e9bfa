//! Runs whose events can be streamed, regardless of their length.
//!
//! Stories, timelines and trace files need every event of a run, and one simulated hour of a busy
//! lock produces about a gigabyte. Runs are deterministic, so only short traces are stored
//! ([`MAX_KEPT`]). A long run is executed again for each output.

use locklab_sim::outcome::{TraceEntry, TraceEvent};
use locklab_sim::{Recording, RunOutcome};
use std::ops::ControlFlow;

/// The memory limit, in bytes, for a run's stored trace and for its undecided story lines. It is
/// enough for every built-in scenario.
pub(crate) const MAX_KEPT: usize = 24 << 20;

/// A run whose events can be streamed in order, any number of times.
pub trait RecordedRun {
    /// Returns its outcome.
    fn outcome(&self) -> &RunOutcome;

    /// Passes every event to the listener.
    fn for_each_event(&self, listener: &mut dyn FnMut(&TraceEntry));

    /// Returns true if its trace is in memory. Otherwise, build nothing whose size grows with the
    /// run.
    fn is_kept(&self) -> bool;
}

/// A run with a trace.
impl RecordedRun for RunOutcome {
    fn outcome(&self) -> &RunOutcome {
        self
    }

    fn for_each_event(&self, listener: &mut dyn FnMut(&TraceEntry)) {
        self.trace.iter().for_each(listener);
    }

    fn is_kept(&self) -> bool {
        true
    }
}

/// A run that is executed again for each listener, if its trace is too long to store.
pub struct RepeatableRun<'a> {
    /// The outcome, without its trace.
    outcome: RunOutcome,
    /// The trace, or empty if it is too long to store.
    trace: Vec<TraceEntry>,
    play: Box<dyn Fn(Recording<'_>) -> RunOutcome + 'a>,
}

impl<'a> RepeatableRun<'a> {
    /// Executes a run. `play` must give the same result each time.
    pub fn new(play: impl Fn(Recording<'_>) -> RunOutcome + 'a) -> Self {
        let (mut trace, mut size) = (Vec::new(), 0);
        let outcome = play(Recording::Streamed(&mut |event| {
            size += size_of_event(&event);
            if size > MAX_KEPT {
                trace = Vec::new();
                return ControlFlow::Break(());
            }
            trace.push(event);
            ControlFlow::Continue(())
        }));
        Self { outcome, trace, play: Box::new(play) }
    }
}

impl RecordedRun for RepeatableRun<'_> {
    fn outcome(&self) -> &RunOutcome {
        &self.outcome
    }

    fn for_each_event(&self, listener: &mut dyn FnMut(&TraceEntry)) {
        if self.is_kept() {
            return self.trace.iter().for_each(listener);
        }
        (self.play)(Recording::Streamed(&mut |event| {
            listener(&event);
            ControlFlow::Continue(())
        }));
    }

    fn is_kept(&self) -> bool {
        !self.trace.is_empty()
    }
}

/// The memory that an event takes, in bytes.
fn size_of_event(event: &TraceEntry) -> usize {
    let text = match &event.what {
        TraceEvent::Sent { message: text, .. }
        | TraceEvent::Delivered { message: text, .. }
        | TraceEvent::Fired { timer: text, .. }
        | TraceEvent::FaultBegins { what: text, .. } => text.capacity(),
        TraceEvent::Seen(_) | TraceEvent::Lead { .. } | TraceEvent::FaultEnds { .. } => 0,
    };
    size_of::<TraceEntry>() + text
}
