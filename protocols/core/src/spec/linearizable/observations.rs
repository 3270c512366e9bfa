//! Converts a history to a stream of observations for the monitors.

use super::history::{History, LockAction, LockOperation, OperationOutcome};
use super::semantics::LockSemantics;
use locklab_contract::contract::{
    Completion, Event, HostEvent, LockEvent, Observation, Semantics, Sharing, WorkEvent,
};
use locklab_contract::id::{ClientId, Incarnation, NodeId, Owner, Token};
use locklab_contract::time::Time;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::ops::RangeBounds;

impl LockSemantics {
    /// Returns the semantics with which monitors watch a history of this kind of lock.
    pub fn for_monitors(self) -> Semantics {
        let (reentrant, fenced, sharing) = match self {
            Self::Mutex(mutex) => (mutex.reentrant, mutex.fenced, mutex.sharing),
            Self::Reentrant { fenced, .. } => (true, fenced, Sharing::Alone),
            Self::Unowned | Self::Semaphore { .. } => (false, false, Sharing::Alone),
        };
        Semantics { reentrant, fenced, sharing, ..Semantics::default() }
    }
}

/// A call or a return.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Step {
    at: u64,
    operation: usize,
    returns: bool,
}

/// The order of steps with equal times. A coarse clock makes many of them, and an order that the
/// history does not force must not look like a violation.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Turn {
    Call,
    OtherReturn,
    /// A grant that is released at the same time.
    MomentaryGrant(Option<Token>),
    Grant,
}

/// Replays a history one period at a time, so that only the operations of that period are needed.
#[derive(Debug)]
pub struct Replay {
    sharing: Sharing,
    incarnations: BTreeMap<ClientId, Incarnation>,
}

impl Replay {
    /// Starts before the first period.
    pub fn new(sharing: Sharing) -> Self {
        Self { sharing, incarnations: BTreeMap::new() }
    }

    /// Like [`History::replay`], for the calls and returns in the next period. `history` needs every
    /// operation that has one of them.
    pub fn advance(
        &mut self,
        history: &History,
        period: impl RangeBounds<u64>,
        observe: &mut dyn FnMut(Time, Observation),
    ) {
        for step in history.steps_in_order().into_iter().filter(|it| period.contains(&it.at)) {
            let operation = &history.operations[step.operation];
            let LockOperation { process: Owner { client, incarnation }, lock, action, .. } =
                *operation;
            let mut emit = |event| {
                observe(Time(step.at), Observation { node: NodeId::Client(client), event });
            };
            if self.incarnations.insert(client, incarnation) != Some(incarnation) {
                emit(HostEvent::Started(incarnation).into());
            }
            if self.sharing == Sharing::Modes && !step.returns && action.acquires() {
                emit(WorkEvent::Chooses { lock, mode: action.mode() }.into());
            }
            if let Some(event) = event(operation, step.returns) {
                emit(event);
            }
        }
    }
}

impl History {
    /// Returns true if monitors can check mutual exclusion in this history. They follow owners,
    /// and a semaphore or a mutex that any client may release has no single owner.
    pub fn has_exclusive_owners(&self, semantics: LockSemantics) -> bool {
        !self.semaphore
            && !matches!(semantics, LockSemantics::Unowned | LockSemantics::Semaphore { .. })
    }

    /// Passes each call and return to `observe`, in time order.
    ///
    /// Monitors index tables by client and lock, so both should be numbered densely from 1.
    pub fn replay(&self, sharing: Sharing, observe: &mut dyn FnMut(Time, Observation)) {
        Replay::new(sharing).advance(self, .., observe);
    }

    /// Merges the steps of all processes, each of which keeps its own order.
    fn steps_in_order(&self) -> Vec<Step> {
        let mut processes: BTreeMap<Owner, Vec<Step>> = BTreeMap::new();
        for (operation, one) in self.operations.iter().enumerate() {
            let steps = processes.entry(one.process).or_default();
            steps.push(Step { at: one.called, operation, returns: false });
            steps.extend(one.returned.map(|at| Step { at, operation, returns: true }));
        }
        let mut stacks: Vec<Vec<Step>> = processes.into_values().collect();
        for stack in &mut stacks {
            stack.sort_unstable_by_key(|step| Reverse(*step));
        }
        let pop = |stack: &mut Vec<Step>, process: usize| {
            let step = stack.pop()?;
            Some(Reverse((step.at, self.turn(step, stack.last()), step, process)))
        };
        let firsts = stacks.iter_mut().enumerate().filter_map(|(index, stack)| pop(stack, index));
        let mut heads: BinaryHeap<_> = firsts.collect();
        let mut steps = Vec::with_capacity(self.operations.len() * 2);
        while let Some(Reverse((_, _, step, process))) = heads.pop() {
            steps.push(step);
            heads.extend(pop(&mut stacks[process], process));
        }
        steps
    }

    fn turn(&self, step: Step, next: Option<&Step>) -> Turn {
        let operation = &self.operations[step.operation];
        let releases_at_once = |next: &Step| {
            next.at == step.at && self.operations[next.operation].action == LockAction::Release
        };
        match operation.outcome {
            _ if !step.returns => Turn::Call,
            OperationOutcome::Ok(token) if operation.action.acquires() => {
                if next.is_some_and(releases_at_once) {
                    Turn::MomentaryGrant(token)
                } else {
                    Turn::Grant
                }
            }
            _ => Turn::OtherReturn,
        }
    }
}

fn event(operation: &LockOperation, returns: bool) -> Option<Event> {
    let LockOperation { process: owner, lock, action, outcome, .. } = *operation;
    Some(match (action, returns, outcome) {
        (LockAction::Acquire | LockAction::AcquireIn(_), false, _) => {
            WorkEvent::Acquires { lock }.into()
        }
        (LockAction::Release, false, _) => WorkEvent::Releases { lock }.into(),
        (action, true, OperationOutcome::Ok(token)) if action.acquires() => {
            LockEvent::Granted { lock, token }.into()
        }
        (LockAction::Acquire | LockAction::AcquireIn(_), true, outcome) => {
            LockEvent::Refused { lock, definite: outcome == OperationOutcome::Fail }.into()
        }
        (LockAction::Release, true, outcome) => {
            let outcome = match outcome {
                OperationOutcome::Ok(_) => Completion::Done,
                OperationOutcome::Fail => Completion::Failed,
                OperationOutcome::Unknown => Completion::Unknown,
            };
            LockEvent::Released { lock, outcome }.into()
        }
        (LockAction::LeaseEnded, true, _) => Event::LeaseEnded { lock, owner },
        (LockAction::LeaseEnded, false, _) => return None,
    })
}
