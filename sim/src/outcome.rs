//! The outcome of a run.

use crate::fault::FaultSpec;
use crate::measures::Measures;
use locklab_core::contract::{Guarantee, Observation, Trigger};
use locklab_core::id::{NodeId, ServerId};
use locklab_core::spec::{Goal, Verdict};
use locklab_core::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

/// The outcome of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunOutcome {
    /// The seed.
    pub seed: u64,
    /// The hash of everything that happened, in order.
    pub hash: u64,
    /// The number of steps that the nodes took.
    pub steps: u64,
    /// The moment at which the run ended.
    pub end: Time,
    /// The verdicts of the monitors. If a fault of the plan never bit, what would have been held is
    /// not exercised.
    pub verdicts: BTreeMap<Guarantee, Verdict>,
    /// The goals that were reached.
    pub goals: BTreeSet<Goal>,
    /// The numbers that were counted.
    pub measures: Measures,
    /// The effects of the faults of the plan, in its order.
    pub bites: Vec<Bites>,
    /// The things that the run came by.
    pub coverage: Coverage,
    /// The events of the run, if a trace was asked for; empty otherwise.
    pub trace: Vec<TraceEntry>,
}

/// The effect of one fault of the plan.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Bites {
    /// The name of its kind.
    pub kind: &'static str,
    /// The moment at which it struck first, if it did.
    pub struck: Option<Time>,
    /// The moment at which it ended last; `None` if it never struck, or lasts for ever.
    pub ended: Option<Time>,
    /// The time for which it lasted, if the heal ended it sooner than it was to end.
    pub cut_short: Option<TruncatedFault>,
    /// The number of times that it was felt: a message dropped, a step withheld, a clock read or a
    /// timer fired wrong.
    pub count: u64,
    /// The number of times that it was felt while some client believed that it holds a lock; 0 of a
    /// live run, which counts beside the stream of events.
    pub while_held: u64,
    /// The number of times that it was felt while some client waited for a lock; 0 of a live run.
    pub while_awaited: u64,
}

/// The end of a fault by the heal, before its own time was over.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct TruncatedFault {
    /// The time for which it lasted.
    pub after: Duration,
    /// The time for which it was to last.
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

impl Bites {
    /// Returns true if the nodes that it struck reported its beginning and its end themselves.
    pub fn is_reported_by_nodes(&self) -> bool {
        FaultSpec::named(self.kind).is_some_and(|kind| kind.reported_by_nodes)
    }
}

/// The things that a run came by, as far as one run can be told from another by them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Coverage {
    /// The situations in which each kind of fault struck.
    pub struck: BTreeSet<(&'static str, Situation)>,
    /// The events that followed right on each other, three at a time, of those that faults can wait
    /// for.
    pub sequences: BTreeSet<[Trigger; 3]>,
}

/// The situation in a run, by what can be seen of every lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Situation {
    /// True if some client believes that it holds a lock.
    pub held: bool,
    /// True if some client waits for a lock.
    pub awaited: bool,
    /// The last event that happened, of those that faults can wait for.
    pub last: Option<Trigger>,
}

/// The reason that nothing of a run counts as held: the first fault of its plan that was never
/// felt.
pub fn never_felt(bites: &[Bites]) -> Option<String> {
    let position = bites.iter().position(|bites| bites.count == 0)?;
    let Bites { kind, struck, .. } = &bites[position];
    let number = position + 1;
    Some(match struck {
        Some(at) => format!("fault {number} ({kind}) was injected at {at} but had no effect"),
        None => format!("fault {number} ({kind}) was never injected"),
    })
}

/// One line of a trace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TraceEntry {
    /// The moment at which it happened.
    pub at: Time,
    /// The event.
    pub what: TraceEvent,
}

/// An event of a trace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TraceEvent {
    /// A node, or the world about a node, reports something.
    Seen(Observation),
    /// A message leaves a node.
    Sent {
        /// The node that sends it.
        from: NodeId,
        /// The node to which it goes.
        to: NodeId,
        /// The message, as the program prints it.
        message: String,
        /// The fate of the message.
        fate: Fate,
    },
    /// A message is handed to a node.
    Delivered {
        /// The node that sends it.
        from: NodeId,
        /// The node to which it goes.
        to: NodeId,
        /// The message, as the program prints it.
        message: String,
        /// The moment at which it was sent.
        sent: Time,
    },
    /// A timer fires at a node.
    Fired {
        /// The node.
        node: NodeId,
        /// The timer, as the program prints it.
        timer: String,
    },
    /// Other servers than before lead now: a leader was elected, promoted or deposed, or died.
    Lead {
        /// Those that lead, by their own belief.
        leaders: Vec<ServerId>,
    },
    /// A fault of the plan strikes.
    FaultBegins {
        /// Its position in the plan.
        fault: usize,
        /// The nodes that it strikes.
        nodes: Vec<NodeId>,
        /// The effect of the fault, in plain words.
        what: String,
    },
    /// A fault of the plan ends.
    FaultEnds {
        /// Its position in the plan.
        fault: usize,
    },
}

/// The fate of a message that was sent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Fate {
    /// It will arrive then, unless its link is cut before.
    Arrives(Time),
    /// It is lost by chance.
    Lost,
    /// Its link is cut.
    Cut,
}
