//! Stories: readable accounts of a run.
//!
//! A trace records what every node observed. A story interprets the trace: it has one line for each
//! significant event, with its time and node, and marks the point at which each guarantee was
//! violated. To do this it tracks which clients believe they hold which locks, which leases have
//! expired, which nodes are waiting or paused, and which write produced the current data.
//!
//! Lines are grouped by *critical section*, from a client's lock request to its release. An
//! uneventful section is folded into a count. A section with a pause, an expired lease, a second
//! holder or a rejected write is printed in full. Each kind of consequence is printed in full once,
//! and later occurrences are counted as repeats. [`StoryDetail::Everything`] disables folding.
//!
//! Every fact in a story comes from the [recorded run](RecordedRun).
//!
//! Stories are streamed, so memory use is bounded regardless of the length of the run. Use
//! [`excerpt`] to bound the number of lines as well.

mod clients;
mod excerpt;
mod fold;
mod programs;
mod run_state;
mod servers;
mod settle;
mod stall;
mod words;
mod world;
mod writer;

pub use excerpt::excerpt;
pub use words::span;

use crate::recorded_run::RecordedRun;
use locklab_protocols::id::NodeId;
use locklab_protocols::time::Time;
use std::fmt;
use std::ops::RangeInclusive;

/// One line of a story.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct StoryLine {
    /// The moment at which it happened.
    pub at: Time,
    /// The node at which it happened; `None` for what concerns several nodes or none.
    pub node: Option<NodeId>,
    /// The text.
    pub text: String,
    /// The kind of line.
    pub mark: LineKind,
}

/// The kind of a line, for colours.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LineKind {
    /// Something that happens every day.
    Event,
    /// Something that went otherwise than the lock would have it.
    Consequence,
    /// A fault begins or ends.
    Fault,
    /// A guarantee breaks.
    Break,
    /// Lines that are left out.
    Fold,
}

/// The amount of detail.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum StoryDetail {
    /// The lines that matter.
    #[default]
    Brief,
    /// These, and what clients did in sections of which nothing came.
    Sections,
    /// Every event, message and timer.
    Everything,
}

/// All the time of a run.
pub const ALL_TIME: RangeInclusive<Time> = Time::ZERO..=Time(u64::MAX);

/// The whole story of a run. Where it may be long, [`tell_each`] and [`excerpt`] take less memory.
pub fn tell(run: &dyn RecordedRun, detail: StoryDetail) -> Vec<StoryLine> {
    let mut lines = Vec::new();
    tell_each(run, detail, ALL_TIME, &mut |line| lines.push(line));
    lines
}

/// Tells the story of a run line by line, as far as it happens within this time.
pub fn tell_each(
    run: &dyn RecordedRun,
    detail: StoryDetail,
    within: RangeInclusive<Time>,
    tell: &mut dyn FnMut(StoryLine),
) {
    let mut writer = writer::StoryWriter::new(run.outcome(), (detail, within), tell);
    run.hear(&mut |event| writer.hear(event.at, &event.what));
    writer.finish();
}

impl StoryLine {
    /// The column in which the text of a printed line begins.
    pub const TEXT_COLUMN: usize = 21;
}

impl fmt::Display for StoryLine {
    /// The line in three columns: time, node, text.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let node = self.node.map_or_else(String::new, |node| node.to_string());
        match self.mark {
            LineKind::Break => write!(f, "{:>10}  ^^^      {}", "", self.text),
            LineKind::Fold => write!(f, "{:>10}  ...      {}", "", self.text),
            _ => write!(f, "{:>10}  {node:<7}  {}", self.at.to_string(), self.text),
        }
    }
}
