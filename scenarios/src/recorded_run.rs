//! Runs whose events can be streamed, regardless of their length.
//!
//! Stories, timelines and trace files need every event of a run, and one simulated hour of a busy
//! lock produces about a gigabyte. Runs are deterministic, so only short traces are stored
//! ([`MOST_KEPT`]). A long run is executed again for each output.

use locklab_sim::outcome::{TraceEntry, TraceEvent};
use locklab_sim::{Recording, RunOutcome};
use std::ops::ControlFlow;

/// The memory that is used to tell a run, in bytes: for its trace, and for the lines of its story of
/// which it is not known yet whether they matter. It is enough for every scenario of the catalogue.
pub const MOST_KEPT: usize = 24 << 20;

/// A run whose events can be heard in order, as often as one likes.
pub trait RecordedRun {
    /// Returns its outcome.
    fn outcome(&self) -> &RunOutcome;

    /// Tells everything that happened in it.
    fn hear(&self, listener: &mut dyn FnMut(&TraceEntry));

    /// Returns true if its trace is in memory. Of a run that is too long for that nothing should be
    /// made whose size grows with it.
    fn is_kept(&self) -> bool;
}

/// A run with a trace.
impl RecordedRun for RunOutcome {
    fn outcome(&self) -> &RunOutcome {
        self
    }

    fn hear(&self, listener: &mut dyn FnMut(&TraceEntry)) {
        self.trace.iter().for_each(listener);
    }

    fn is_kept(&self) -> bool {
        true
    }
}

/// A run that is played again to be heard, if it is too long for its trace to be kept.
pub struct RepeatableRun<'a> {
    /// Without the trace.
    outcome: RunOutcome,
    /// Empty if it would be too long.
    trace: Vec<TraceEntry>,
    play: Box<dyn Fn(Recording<'_>) -> RunOutcome + 'a>,
}

impl<'a> RepeatableRun<'a> {
    /// Plays a run, which comes out the same each time that it is played.
    pub fn new(play: impl Fn(Recording<'_>) -> RunOutcome + 'a) -> Self {
        let (mut trace, mut size) = (Vec::new(), 0);
        let outcome = play(Recording::Told(&mut |event| {
            size += size_of_event(&event);
            if size > MOST_KEPT {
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

    fn hear(&self, listener: &mut dyn FnMut(&TraceEntry)) {
        if self.is_kept() {
            return self.trace.iter().for_each(listener);
        }
        (self.play)(Recording::Told(&mut |event| {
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
