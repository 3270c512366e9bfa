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
mod effect;
mod excerpt;
mod failure;
mod faults;
mod fold;
mod message_label;
mod programs;
mod run_state;
mod servers;
mod settle;
mod stall;
mod words;
mod world;
mod writer;

pub use effect::fault_effect;
pub use excerpt::excerpt;
pub(crate) use failure::failure;
pub use message_label::message_label;
pub use words::span;

use crate::recorded_run::RecordedRun;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use std::fmt;
use std::ops::RangeInclusive;

/// One line of a story.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct StoryLine {
    /// The time of the event.
    pub at: Time,
    /// The node at which it occurred; `None` if it concerns several nodes or none.
    pub node: Option<NodeId>,
    /// The text.
    pub text: String,
    /// The kind of line.
    pub mark: LineKind,
}

/// The kind of a line, for colours.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LineKind {
    /// A routine event.
    Event,
    /// An abnormal event, such as a lease that expires under its holder.
    Consequence,
    /// A fault begins or ends.
    Fault,
    /// A guarantee is violated.
    Break,
    /// A summary of omitted lines.
    Fold,
}

/// The amount of detail.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum StoryDetail {
    /// Only the significant lines.
    #[default]
    Brief,
    /// Also the clients' actions in uneventful critical sections.
    Sections,
    /// Every event, message and timer.
    Everything,
}

/// The whole duration of any run.
pub const ALL_TIME: RangeInclusive<Time> = Time::ZERO..=Time(u64::MAX);

/// Returns the whole story of a run. For a long run, [`write_each_line`] and [`excerpt`] use less memory.
pub fn tell(run: &dyn RecordedRun, detail: StoryDetail) -> Vec<StoryLine> {
    let mut lines = Vec::new();
    write_each_line(run, detail, ALL_TIME, &mut |line| lines.push(line));
    lines
}

/// Streams the story lines that fall within this period.
pub fn write_each_line(
    run: &dyn RecordedRun,
    detail: StoryDetail,
    within: RangeInclusive<Time>,
    tell: &mut dyn FnMut(StoryLine),
) {
    let shown_in_full = (detail == StoryDetail::Everything).then(|| within.clone());
    let mut writer = writer::StoryWriter::new(run.outcome(), detail, within, tell);
    let periods = Vec::from_iter(shown_in_full);
    run.for_each_event_thinned(periods, &mut |event| writer.observe(event.at, &event.what));
    writer.finish();
}

impl StoryLine {
    /// The column in which the text of a printed line begins.
    pub const TEXT_COLUMN: usize = 21;
}

impl fmt::Display for StoryLine {
    /// Formats the line in three columns: time, node and text.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let node = self.node.map_or_else(String::new, |node| node.to_string());
        match self.mark {
            LineKind::Break => write!(f, "{:>10}  ^^^      {}", "", self.text),
            LineKind::Fold => write!(f, "{:>10}  ...      {}", "", self.text),
            _ => write!(f, "{:>10}  {node:<7}  {}", self.at.to_string(), self.text),
        }
    }
}

/// Returns the story of a run as text, or an [excerpt] if it is very long.
pub fn text(run: &dyn RecordedRun) -> String {
    let lines = excerpt(run, ALL_TIME);
    lines.iter().map(|line| format!("{line}\n")).collect()
}
