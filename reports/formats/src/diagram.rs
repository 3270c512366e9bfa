//! Space-time diagrams of a run: messages, client beliefs and server-side ownership.
//!
//! A [`Diagram`] is data: one lane per node, with arrows, bars, bands and tokens. It is built from
//! the event stream and the story lines, which form its rows, so it works for both simulated and
//! live runs. [`html`](crate::html) renders it.
//!
//! A 30 s run has thousands of messages, so a diagram can be [narrowed](Diagram::narrowed) to the
//! period around a violation and to the messages that caused the story lines. Steps take no time,
//! so a node's action is attributed to the messages that it received at the same instant, and those
//! recursively to what their senders received. If a server syncs before responding, its most
//! recently received message is used. Dropped messages are kept too.
//!
//! For a run that is too long to store, only the events around story lines are recorded.

mod builder;
mod drafts;
mod moments;
mod narrow;
#[cfg(test)]
mod tests;

use locklab_scenarios::recorded_run::RecordedRun;
use locklab_scenarios::story::{ALL_TIME, StoryLine};
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A run, or part of one, as a space-time diagram. Times are simulated nanoseconds.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Diagram {
    /// The beginning.
    pub from: u64,
    /// The end.
    pub to: u64,
    /// The end of the run.
    pub run_end: u64,
    /// The zero-based, half-open range of story lines that form its rows.
    pub lines: (usize, usize),
    /// The nodes, one lane each: clients, servers, the storage.
    pub lanes: Vec<String>,
    /// The number of nodes omitted because no displayed event involves them.
    pub lanes_left_out: usize,
    /// The messages, in the order in which they were sent.
    pub messages: Vec<Arrow>,
    /// The number of messages in this period that are not shown.
    pub messages_left_out: usize,
    /// The intervals in which clients believed they held a lock.
    pub beliefs: Vec<Bar>,
    /// The intervals of server-side ownership.
    pub accounts: Vec<Bar>,
    /// The intervals in which faults were active.
    pub bands: Vec<Band>,
    /// The tokens of grants and storage operations.
    pub tokens: Vec<TokenLabel>,
    /// The intervals in which servers were leaders; omitted if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub leaders: Vec<LeaderBar>,
    /// The leases and sessions that expired; omitted if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub endings: Vec<LeaseEnding>,
}

/// A message.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Arrow {
    /// The lane of its sender, counted from 0.
    pub from: usize,
    /// The lane of its receiver.
    pub to: usize,
    /// When it was sent.
    pub sent: u64,
    /// When it was delivered; `null` if it never was.
    pub arrived: Option<u64>,
    /// What happened to it.
    pub fate: ArrowFate,
    /// A summary of its content.
    pub text: String,
}

/// What happened to a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ArrowFate {
    /// It was delivered.
    Delivered,
    /// It was delivered as a duplicate.
    Copy,
    /// It was lost at random.
    Lost,
    /// Its link was cut.
    Cut,
    /// It was never delivered because its receiver was down or the run ended.
    Undelivered,
}

/// An interval in which a client believed it held a lock, or was its server-side owner.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Bar {
    /// The lane of the client.
    pub lane: usize,
    /// The lock.
    pub lock: String,
    /// The start.
    pub from: u64,
    /// The end.
    pub to: u64,
    /// The fencing token, if any.
    pub token: Option<u64>,
    /// How it ended: `released`, `lost`, `crashed`, `expired`, `forgotten`, or `open` at the end of
    /// the run.
    pub end: String,
}

/// An interval in which a fault was active.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Band {
    /// The affected lanes.
    pub lanes: Vec<usize>,
    /// The kind of the fault: `pause` and `crash` for what happened to one node, otherwise the
    /// name of the fault.
    pub kind: String,
    /// The start.
    pub from: u64,
    /// The end.
    pub to: u64,
    /// A description.
    pub text: String,
}

/// A label for a token.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TokenLabel {
    /// The lane in which it was seen.
    pub lane: usize,
    /// When it happened.
    pub at: u64,
    /// The token; `null` for an operation without one.
    pub token: Option<u64>,
    /// The client whose operation it was.
    pub owner: String,
    /// The operation: `granted`, `read`, `written` or `refused`.
    pub what: String,
}

/// An interval in which a server believed it was the leader.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LeaderBar {
    /// The lane of the server.
    pub lane: usize,
    /// The start.
    pub from: u64,
    /// The end.
    pub to: u64,
}

/// The expiry of an owner's lease or session on a server.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LeaseEnding {
    /// The lane of the server.
    pub lane: usize,
    /// When it happened.
    pub at: u64,
    /// The lane of the client that was the owner.
    pub owner: usize,
    /// The lock.
    pub lock: String,
}

impl Diagram {
    /// The whole of a run, with all lines of its story. It takes as much memory as its trace.
    pub fn of(run: &dyn RecordedRun, story: &[StoryLine]) -> Self {
        Self::built(run, story, None, &|_| true)
    }

    /// The part of a run that a reader wants to see, [narrowed](Self::narrowed), in a bounded amount
    /// of memory.
    pub(crate) fn in_short(run: &dyn RecordedRun, story: &[StoryLine]) -> Self {
        let whole = if run.is_kept() {
            let sent = narrow::times_of_sending(run, story);
            Self::built(run, story, None, &|event| match event.what {
                TraceEvent::Sent { .. } => sent.contains(&event.at.0),
                TraceEvent::Delivered { sent: at, .. } => sent.contains(&at.0),
                // A node whose timer fires has reported its start, and has its lane.
                TraceEvent::Fired { .. } => false,
                TraceEvent::Seen(_)
                | TraceEvent::Lead { .. }
                | TraceEvent::FaultBegins { .. }
                | TraceEvent::FaultEnds { .. } => true,
            })
        } else {
            Self::built(run, story, Some(moments::Moments::of(run.outcome(), story)), &|_| true)
        };
        whole.narrowed(story)
    }

    /// Draws the events that matter.
    fn built(
        run: &dyn RecordedRun,
        story: &[StoryLine],
        moments: Option<moments::Moments>,
        matters: &dyn Fn(&TraceEntry) -> bool,
    ) -> Self {
        let periods = moments.as_ref().map_or_else(|| vec![ALL_TIME], moments::Moments::periods);
        let mut builder = builder::DiagramBuilder::new(&run.outcome().hits, moments);
        let omitted = run.for_each_event_thinned(periods, &mut |event| {
            if matters(event) {
                builder.observe(event.at, &event.what);
            }
        });
        let mut diagram = builder.finish(run.outcome().end, story.len());
        diagram.messages_left_out += omitted as usize;
        diagram
    }

    /// Returns true if everything in it is in a lane that it has, and its rows are lines of a story
    /// of this length.
    pub(crate) fn is_sound(&self, story: usize) -> bool {
        let (first, end) = self.lines;
        let of_messages = self.messages.iter().flat_map(|message| [message.from, message.to]);
        let of_bars = self.beliefs.iter().chain(&self.accounts).map(|bar| bar.lane);
        let of_bands = self.bands.iter().flat_map(|band| band.lanes.iter().copied());
        let of_tokens = self.tokens.iter().map(|token| token.lane);
        let of_leaders = self.leaders.iter().map(|leader| leader.lane);
        let of_endings = self.endings.iter().flat_map(|ending| [ending.lane, ending.owner]);
        let of_servers = of_leaders.chain(of_endings);
        let mut lanes =
            of_messages.chain(of_bars).chain(of_bands).chain(of_tokens).chain(of_servers);
        first <= end && end <= story && lanes.all(|lane| lane < self.lanes.len())
    }
}
