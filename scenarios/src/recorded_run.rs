//! Runs whose events can be streamed, regardless of their length.
//!
//! Stories, timelines and trace files need every event of a run, and one simulated hour of a busy
//! lock produces about a gigabyte. Runs are deterministic, so only short traces are stored
//! ([`MAX_KEPT`]). Of a longer run, only the events that are not [routine](TraceEntry::is_routine)
//! are stored, if they fit. The run is executed again for each output that needs more.

use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_sim::outcome::TraceEntry;
use locklab_sim::trace::Routine;
use locklab_sim::{Recording, RunOutcome};
use std::ops::{ControlFlow, RangeInclusive};

/// The memory limit, in bytes, for a run's stored trace and for its undecided story lines. It is
/// enough for every built-in scenario.
pub(crate) const MAX_KEPT: usize = 24 << 20;

/// A run whose events can be streamed in order, any number of times.
pub trait RecordedRun {
    /// Returns its outcome.
    fn outcome(&self) -> &RunOutcome;

    /// Passes every event to the listener.
    fn for_each_event(&self, listener: &mut dyn FnMut(&TraceEntry));

    /// Passes the events to the listener, but may omit routine ones outside these ordered periods.
    /// Returns the number of sent messages that were omitted between two periods.
    fn for_each_event_thinned(
        &self,
        _periods: Vec<RangeInclusive<Time>>,
        listener: &mut dyn FnMut(&TraceEntry),
    ) -> u64 {
        self.for_each_event(listener);
        0
    }

    /// Returns true if its whole trace is in memory. Otherwise, build nothing whose size grows with the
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
    stored: StoredTrace,
    play: Box<dyn Fn(Recording<'_>) -> RunOutcome + 'a>,
}

/// As much of a trace as fits in [`MAX_KEPT`].
#[derive(Default)]
struct StoredTrace {
    extent: Extent,
    events: Vec<TraceEntry>,
    size: usize,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Extent {
    #[default]
    Whole,
    WithoutRoutine,
    Nothing,
}

impl StoredTrace {
    fn push(&mut self, event: TraceEntry) -> ControlFlow<()> {
        if self.extent == Extent::Whole || !event.is_routine() {
            self.size += event.size();
            self.events.push(event);
        }
        if self.size > MAX_KEPT && self.extent == Extent::Whole {
            self.extent = Extent::WithoutRoutine;
            self.events.retain(|event| !event.is_routine());
            self.size = self.events.iter().map(TraceEntry::size).sum();
        }
        if self.size > MAX_KEPT {
            *self = Self { extent: Extent::Nothing, ..Self::default() };
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }
}

impl<'a> RepeatableRun<'a> {
    /// Executes a run. `play` must give the same result each time.
    pub fn new(play: impl Fn(Recording<'_>) -> RunOutcome + 'a) -> Self {
        Self::storing(Extent::Whole, Routine::UpTo(MAX_KEPT), play)
    }

    /// Like [`new`](Self::new), but stores only the events that a story needs.
    pub fn for_story(play: impl Fn(Recording<'_>) -> RunOutcome + 'a) -> Self {
        Self::storing(Extent::WithoutRoutine, Routine::Within(Vec::new()), play)
    }

    fn storing(
        extent: Extent,
        routine: Routine,
        play: impl Fn(Recording<'_>) -> RunOutcome + 'a,
    ) -> Self {
        let mut stored = StoredTrace { extent, ..StoredTrace::default() };
        let outcome = play(Recording::Thinned(routine, &mut |event| stored.push(event)));
        Self { outcome, stored, play: Box::new(play) }
    }

    /// Like [`new`](Self::new), but stores no trace, for a caller that needs only the outcome.
    pub fn untraced(play: impl Fn(Recording<'_>) -> RunOutcome + 'a) -> Self {
        let stored = StoredTrace { extent: Extent::Nothing, ..StoredTrace::default() };
        Self { outcome: play(Recording::Nothing), stored, play: Box::new(play) }
    }

    fn repeat(&self, routine: Routine, listener: &mut dyn FnMut(&TraceEntry)) -> RunOutcome {
        // The monitors count towards the memory limit, so a run that stopped early needs them to stop again.
        let is_unknown = |verdict| matches!(verdict, &Verdict::Unknown { .. });
        let may_be_cut = self.outcome.verdicts.values().any(is_unknown);
        let recording = if may_be_cut { Recording::Thinned } else { Recording::Unchecked };
        (self.play)(recording(routine, &mut |event| {
            listener(&event);
            ControlFlow::Continue(())
        }))
    }
}

impl RecordedRun for RepeatableRun<'_> {
    fn outcome(&self) -> &RunOutcome {
        &self.outcome
    }

    fn for_each_event(&self, listener: &mut dyn FnMut(&TraceEntry)) {
        match self.is_kept() {
            true => self.stored.events.iter().for_each(listener),
            false => drop(self.repeat(Routine::All, listener)),
        }
    }

    fn for_each_event_thinned(
        &self,
        periods: Vec<RangeInclusive<Time>>,
        listener: &mut dyn FnMut(&TraceEntry),
    ) -> u64 {
        if self.is_kept() || self.stored.extent == Extent::WithoutRoutine && periods.is_empty() {
            self.stored.events.iter().for_each(listener);
            return 0;
        }
        self.repeat(Routine::Within(periods), listener).omitted_messages
    }

    fn is_kept(&self) -> bool {
        self.stored.extent == Extent::Whole
    }
}
