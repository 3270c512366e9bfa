//! The outcome of a run.

use crate::fault::FaultSpec;
use crate::measures::Measures;
use locklab_contract::contract::{Guarantee, Observation, Trigger};
use locklab_contract::goal::Goal;
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

/// The outcome of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunOutcome {
    /// The seed.
    pub seed: u64,
    /// The trace hash, which covers every event in order.
    pub hash: u64,
    /// The number of steps that the nodes took.
    pub steps: u64,
    /// The time at which the run ended.
    pub end: Time,
    /// The monitors' verdicts. If a planned fault had no effect, `Held` becomes `NotExercised`.
    pub verdicts: BTreeMap<Guarantee, Verdict>,
    /// The goals that were reached.
    pub goals: BTreeSet<Goal>,
    /// The run's metrics.
    pub measures: Measures,
    /// The effect of each planned fault, in plan order.
    pub hits: Vec<Hits>,
    /// The run's coverage.
    pub coverage: Coverage,
    /// The events of the run if a trace was requested, and empty otherwise.
    pub trace: Vec<TraceEntry>,
    /// The number of sent messages that the trace omits between the periods of
    /// [`Routine::Within`](crate::trace::Routine::Within).
    pub omitted_messages: u64,
    /// The messages that a replayed [`Schedule`](crate::Schedule) delayed, lost or duplicated
    /// although no fault or link could do so at the time.
    pub unplanned: Vec<(NodeId, NodeId, u32)>,
}

/// The effect of one fault of the plan.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Hits {
    /// The name of its kind.
    pub kind: &'static str,
    /// When it was first injected, if ever.
    pub injected: Option<Time>,
    /// When it last ended; `None` if it was never injected or is permanent.
    pub ended: Option<Time>,
    /// Its actual duration, if it was healed early.
    pub cut_short: Option<TruncatedFault>,
    /// How often it took effect, such as a dropped message, a deferred step, or a skewed clock
    /// reading or timer.
    pub count: u64,
    /// How often it took effect while a client believed it held a lock. Always 0 in a live run.
    pub while_held: u64,
    /// How often it took effect while a client was waiting for a lock. Always 0 in a live run.
    pub while_awaited: u64,
}

/// A fault that was healed before its full duration.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TruncatedFault {
    /// Its actual duration.
    pub after: Duration,
    /// Its planned duration.
    pub whole: Duration,
}

impl fmt::Display for TruncatedFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = |time: Duration| Duration::from_millis(time.as_millis() as u64);
        let (after, whole) = (millis(self.after), millis(self.whole));
        let (after, whole) = (humantime::format_duration(after), humantime::format_duration(whole));
        write!(f, "healed early, after {after} of {whole}")
    }
}

impl Hits {
    /// Returns true if its start and end appear as events of the affected nodes.
    pub fn is_reported_by_nodes(&self) -> bool {
        FaultSpec::named(self.kind).is_some_and(|kind| kind.reported_by_nodes)
    }
}

/// The coverage features of a run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Coverage {
    /// The situations in which each kind of fault was injected.
    pub injected: BTreeSet<(&'static str, Situation)>,
    /// The sequences of three consecutive trigger events that occurred.
    pub sequences: BTreeSet<[Trigger; 3]>,
}

/// A lock-independent summary of the state of a run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Situation {
    /// True if some client believes that it holds a lock.
    pub held: bool,
    /// True if some client waits for a lock.
    pub awaited: bool,
    /// The most recent trigger event.
    pub last: Option<Trigger>,
}

/// Describes the first planned fault that had no effect, if any. Such a run does not count as held.
pub fn ineffective_fault(hits: &[Hits]) -> Option<String> {
    let position = hits.iter().position(|hits| hits.count == 0)?;
    let Hits { kind, injected, .. } = &hits[position];
    let number = position + 1;
    Some(match injected {
        Some(at) => format!("fault {number} ({kind}) was injected at {at} but had no effect"),
        None => format!("fault {number} ({kind}) was never injected"),
    })
}

/// One line of a trace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TraceEntry {
    /// When it happened.
    pub at: Time,
    /// The event.
    pub what: TraceEvent,
}

/// An event of a trace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TraceEvent {
    /// A node or the host reports an event.
    Seen(Observation),
    /// A message leaves a node.
    Sent {
        /// The node that sends it.
        from: NodeId,
        /// The node to which it goes.
        to: NodeId,
        /// The message's debug representation.
        message: String,
        /// What the network does with the message.
        fate: Fate,
    },
    /// A message is delivered to a node.
    Delivered {
        /// The node that sends it.
        from: NodeId,
        /// The node to which it goes.
        to: NodeId,
        /// The message's debug representation.
        message: String,
        /// When it was sent.
        sent: Time,
    },
    /// A timer fires at a node.
    Fired {
        /// The node.
        node: NodeId,
        /// The timer's debug representation.
        timer: String,
    },
    /// The set of leaders changed because one was elected, promoted, deposed or crashed.
    Lead {
        /// The servers that believe they are leaders.
        leaders: Vec<ServerId>,
    },
    /// A planned fault is injected.
    FaultBegins {
        /// Its position in the plan.
        fault: usize,
        /// The affected nodes.
        nodes: Vec<NodeId>,
        /// A description of the fault.
        what: String,
        /// True if this is a later effect of the fault: a node panics because of the data that the
        /// fault destroyed, which counts as a crash.
        is_panic: bool,
    },
    /// A fault of the plan ends.
    FaultEnds {
        /// Its position in the plan.
        fault: usize,
    },
}

/// What the network does with a sent message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Fate {
    /// It arrives at this time, unless its link is cut first.
    Arrives(Time),
    /// It is lost at random.
    Lost,
    /// Its link is cut.
    Cut,
    /// Its connection holds it back, and delivers it when a retransmission succeeds.
    Held,
}
