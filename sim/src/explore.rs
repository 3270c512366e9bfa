//! Exploration: runs that record their abstract states, and get new faults in the rare ones.
//!
//! An abstract state is a [kind of step](crate::survey) together with some of its circumstances.
//! The product of all circumstances would make nearly every state unique, so each step is recorded
//! in four separate views:
//!
//! | View | Circumstances |
//! | --- | --- |
//! | 0 | None |
//! | 1 | The node's running timers and unsynced writes, and whether it has restarted |
//! | 2 | The leaders, the clients that believe they hold a lock, and the servers that are down |
//! | 3 | The node's previous kind of step, and the age of the message |
//!
//! View 2 also shows how close a guarantee is to failing: two leaders, two believers, or a believer
//! that the servers no longer list as an owner.
//!
//! At each step, the run calls its [`Director`] with a probability that is inversely proportional to
//! the frequency of the step's states in the [`Archive`]. A rare state therefore gets about as many
//! faults as a common one. The states that follow a fault are rare, so faults form sequences.
//!
//! An added fault has a fixed time, and acts as if it had been in the plan from the start.

mod archive;
mod visits;

pub use archive::Archive;
pub use visits::Visits;
pub(crate) use visits::{NodeMemory, VisitLog};

use crate::fault::{Crash, Fault, FaultKind};
use crate::outcome::{Hits, RunOutcome, TraceEvent};
use crate::survey::Step;
use locklab_contract::contract::Trigger;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use locklab_core::spec::linearizable::Budget;
use std::sync::Arc;

/// The number of views.
const VIEWS: usize = 4;

/// A step at which faults can be injected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Opening {
    /// The step.
    pub step: Step,
    /// Whether the node had sent nothing at this instant before the step.
    pub is_silent: bool,
    /// Whether the step sends a message although earlier writes are not synced, and writes nothing.
    pub is_exposed: bool,
    /// Whether some server is a leader.
    pub has_leader: bool,
}

impl Opening {
    /// Favours the steps at which a crash can leave the disk behind what other nodes have received.
    fn importance(self) -> u64 {
        if self.is_exposed { 8 } else { 1 + 2 * u64::from(self.step.writes) }
    }
}

/// Returns the faults to add at a step, and the time until which it is not called again.
///
/// The faults must have fixed times after the step. If the node [is silent](Opening::is_silent), those
/// that delay, lose or copy its messages may start at the step itself.
pub type Director = Box<dyn FnMut(Opening) -> (Vec<Fault>, Time) + Send>;

/// How a run is explored. By default it records nothing and runs to its end.
#[derive(Default)]
pub struct Exploration {
    /// States are recorded from this time to the heal, and faults are added after it.
    pub from: Option<Time>,
    /// The run ends early once it has recovered: every running client was granted a lock after this
    /// time, and no crashed one is still an owner.
    pub recovers_after: Option<Time>,
    /// The budget of the linearizability check; `None` disables the check.
    pub history: Option<Budget>,
    /// The states of earlier runs.
    pub archive: Arc<Archive>,
    /// The source of new faults.
    pub director: Option<Director>,
    /// The number of calls to the director in a typical run, if it never postpones its next call.
    pub eagerness: u64,
    /// Whether [`Explored::events`] are recorded. That costs much less than a trace.
    pub records_events: bool,
    /// Sees each recorded event. The run ends once it returns true.
    pub is_decided: Option<Decider>,
}

/// Returns true at the event after which the rest of a run does not matter.
pub type Decider = Box<dyn FnMut(TriggerEvent) -> bool + Send>;

/// An event that a node reported, and that a fault could wait for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TriggerEvent {
    /// When it occurred.
    pub at: Time,
    /// The node that reported it.
    pub node: NodeId,
    /// Its kind.
    pub trigger: Trigger,
}

/// The result of an explored run.
#[derive(Debug)]
pub struct Explored {
    /// The outcome, for the plan with the added faults.
    pub outcome: RunOutcome,
    /// The faults that were added and [had an effect](had_effect).
    pub added: Vec<Fault>,
    /// The recorded states.
    pub visits: Visits,
    /// The events of the run, if they were recorded.
    pub events: Vec<TriggerEvent>,
}

impl From<RunOutcome> for Explored {
    fn from(outcome: RunOutcome) -> Self {
        let events = outcome.trace.iter().filter_map(|entry| {
            let TraceEvent::Seen(seen) = &entry.what else { return None };
            Some(TriggerEvent { at: entry.at, node: seen.node, trigger: seen.event.trigger()? })
        });
        Self { events: events.collect(), outcome, added: Vec::new(), visits: Visits::default() }
    }
}

/// Returns false if a run takes the same steps without a fault. A crash of a node that is already down
/// is not counted, but can keep the node down for longer and discard its unsynced writes.
pub fn had_effect(hits: &Hits) -> bool {
    hits.count > 0 || hits.kind == Crash::NAME && hits.injected.is_some()
}
