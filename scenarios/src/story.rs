//! The story of a run: what happened, told for readers that have not read the code.
//!
//! A trace says what every node saw. A story says what it means: one line for each event that
//! matters, in order, with its time and its node, and the moment at which each guarantee broke.
//! To say what an event means it follows the run as an observer would: which client believes since
//! when that it holds what, whose lease the servers ended, which node waits or stands still, which
//! write the data stem from.
//!
//! What matters is decided by *sections*. A section is what an application does from asking for a
//! lock to giving it back. If nothing comes of it that a reader should know, its lines are folded
//! into a count; if something does (a pause in it, a lease that ends under it, a second holder, a
//! refused write), they are all told. The same consequence is told in full once; after that it
//! counts as more of the same. [`StoryDetail::Everything`] folds nothing.
//!
//! Words are chosen, never numbers made up: everything in a story stands in the
//! [run](RecordedRun) that it is told from.
//!
//! A story is told while the run is heard, so it takes a bounded amount of memory, however long the run
//! is. What is told may still be long: an [`excerpt`] has a bounded number of lines.

mod clients;
mod excerpt;
mod fold;
mod programs;
mod run_state;
mod servers;
mod settle;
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
