//! One lock's subhistory, prepared for the search: its events in order, and the constraints of each
//! operation.

use super::{BudgetExceeded, History, Layout, LockSemantics};
use crate::spec::linearizable::history::{LockAction, LockOperation, OperationOutcome};
use locklab_contract::contract::Mode;
use locklab_contract::id::{ClientId, Incarnation, Owner, Token};
use std::collections::BTreeMap;

/// The owner of a lock that anybody may release.
const ANYBODY: Owner = Owner { client: ClientId(0), incarnation: Incarnation(0) };

/// No moment: the operation does not return.
const NEVER: usize = usize::MAX;

/// The effect that an operation must have before it returns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Demand {
    /// It is granted the lock, with this token.
    Grant(Option<Token>),
    /// It is refused, because the lock is held.
    Refusal,
    /// It releases the lock.
    Release,
    /// Its process does not hold the lock.
    NotHeld,
    /// It ends the lease of its process, which need not hold the lock.
    LeaseEnd,
    /// None: it may take effect or not.
    Any(LockAction),
}

/// An operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Task {
    pub(super) owner: Owner,
    /// The mode in which it asks for the lock, if it does.
    pub(super) mode: Mode,
    pub(super) demand: Demand,
    /// The operation of the same process that comes first, although it returns only at the moment
    /// at which this one is called.
    pub(super) after: Option<u32>,
    /// True if it comes first itself, in that sense.
    pub(super) leads: bool,
    /// The number of the moment at which it returns.
    pub(super) returned: usize,
    /// True if its outcome stays unknown, so that no other operation waits for it.
    unknown: bool,
    /// True if the next operation of its process releases what it was granted.
    pub(super) kept: bool,
    /// The largest token of another grant that is smaller than its own.
    pub(super) below: Option<Token>,
}

/// An event at the lock.
#[derive(Clone, Copy, Debug)]
pub(super) enum Moment {
    /// An operation is called.
    Called(u32),
    /// An operation returns.
    Returned(u32),
    /// An operation of unknown outcome need not wait for another any more.
    Freed(u32),
    /// An operation of unknown outcome is called: it may take effect from now on, once.
    Spare(Owner, LockAction),
}

/// The part of a history at one lock, up to some event.
#[derive(Default, Debug)]
pub(super) struct Plan {
    pub(super) tasks: Vec<Task>,
    pub(super) moments: Vec<Moment>,
    /// For each moment at which an operation returns, the operations that are open.
    pub(super) open: Vec<Vec<u32>>,
    /// For each moment, the position of its event in the history.
    pub(super) positions: Vec<usize>,
    /// For each owner, the last moments at which a grant and a release of it return.
    last: BTreeMap<Owner, (usize, usize)>,
    /// The last moment at which a refusal returns.
    pub(super) refused: usize,
}

/// The last operations of a process, while a plan is made.
#[derive(Clone, Copy, Default)]
struct Past {
    /// The last one whose outcome is known.
    known: Option<u32>,
    /// The last one, if it was granted the lock.
    granted: Option<u32>,
}

/// An operation with its place in the history.
struct Called<'a> {
    operation: &'a LockOperation,
    index: u32,
    /// True if it returns, with a known outcome, before the plan ends.
    returns: bool,
}

impl Plan {
    /// Lays out the events at these positions, and takes a step for each entry. `returned` has the
    /// position of each operation's return.
    pub(super) fn new(
        history: &History,
        layout: &Layout,
        semantics: LockSemantics,
        positions: &[usize],
        returned: &[usize],
        steps: &mut u64,
    ) -> Result<Self, BudgetExceeded> {
        let mut plan = Self::default();
        let Some(end) = positions.last() else { return Ok(plan) };
        let mut numbers = BTreeMap::new();
        let mut pasts = BTreeMap::new();
        let mut open = Vec::new();
        for position in positions {
            let event = layout.events[*position];
            let index = event.operation as usize;
            let operation = &history.operations[index];
            let known = operation.outcome != OperationOutcome::Unknown;
            if !event.returns {
                let returns = known && returned[index] <= *end;
                let place = layout.place[index];
                let called = Called { operation, index: event.operation, returns };
                let past = pasts.entry(place).or_default();
                plan.call(&called, semantics, past, &mut numbers, &mut open);
            } else if let Some(task) = numbers.get(&event.operation).filter(|_| known) {
                *steps = steps.checked_sub(open.len() as u64).ok_or(BudgetExceeded)?;
                plan.end(*task, &mut open);
            }
            plan.positions.resize(plan.moments.len(), *position);
        }
        plan.order_tokens();
        Ok(plan)
    }

    fn call(
        &mut self,
        called: &Called<'_>,
        semantics: LockSemantics,
        past: &mut Past,
        numbers: &mut BTreeMap<u32, u32>,
        open: &mut Vec<u32>,
    ) {
        let LockOperation { process, action, outcome, .. } = *called.operation;
        let unowned = semantics == LockSemantics::Unowned;
        let owner = if unowned { ANYBODY } else { process };
        let demand = match (action, outcome) {
            _ if !called.returns => Demand::Any(action),
            (LockAction::Acquire | LockAction::AcquireIn(_), OperationOutcome::Ok(token)) => {
                Demand::Grant(token.filter(|_| semantics.mutex().fenced))
            }
            _ if action.acquires() && semantics.is_strict() => Demand::Refusal,
            (LockAction::Acquire | LockAction::AcquireIn(_), _) => return,
            (LockAction::Release, OperationOutcome::Ok(_)) => Demand::Release,
            (LockAction::Release, _) if unowned => return,
            (LockAction::Release, _) => Demand::NotHeld,
            (LockAction::LeaseEnded, _) => Demand::LeaseEnd,
        };
        let number = self.tasks.len() as u32;
        let after = past.known.filter(|task| open.contains(task));
        let after = after.filter(|_| action != LockAction::LeaseEnded);
        let unknown = outcome == OperationOutcome::Unknown;
        if action != LockAction::LeaseEnded {
            if let Some(granted) = past.granted.take() {
                self.tasks[granted as usize].kept = demand == Demand::Release && !unowned;
            }
            past.granted = matches!(demand, Demand::Grant(_)).then_some(number);
            past.known = if unknown { past.known } else { Some(number) };
        }
        if unknown && after.is_none() {
            self.add(Moment::Spare(owner, action));
            return;
        }
        if let Some(first) = after {
            self.tasks[first as usize].leads = true;
        }
        self.tasks.push(Task {
            owner,
            mode: action.mode(),
            demand,
            after,
            leads: false,
            returned: NEVER,
            unknown,
            kept: false,
            below: None,
        });
        numbers.insert(called.index, number);
        open.push(number);
        self.add(Moment::Called(number));
    }

    fn end(&mut self, task: u32, open: &mut Vec<u32>) {
        let moment = self.moments.len();
        let Task { owner, demand, .. } = self.tasks[task as usize];
        self.tasks[task as usize].returned = moment;
        let last = self.last.entry(owner).or_default();
        match demand {
            Demand::Grant(_) => last.0 = moment,
            Demand::Release => last.1 = moment,
            Demand::Refusal => self.refused = moment,
            _ => {}
        }
        self.add(Moment::Returned(task));
        self.open[moment].clone_from(open);
        let freed = |other: &u32| {
            let Task { after, unknown, .. } = self.tasks[*other as usize];
            after == Some(task) && unknown
        };
        let freed: Vec<u32> = open.iter().copied().filter(freed).collect();
        open.retain(|other| *other != task && !freed.contains(other));
        for other in freed {
            self.add(Moment::Freed(other));
        }
    }

    fn add(&mut self, moment: Moment) {
        self.moments.push(moment);
        self.open.push(Vec::new());
    }

    /// Finds for each grant the token that must come before its own.
    fn order_tokens(&mut self) {
        let token = |task: &Task| match task.demand {
            Demand::Grant(token) => token,
            _ => None,
        };
        let mut tokens: Vec<Token> = self.tasks.iter().filter_map(token).collect();
        tokens.sort_unstable();
        for task in &mut self.tasks {
            if let Some(token) = token(task) {
                let smaller = tokens.partition_point(|other| *other < token);
                task.below = smaller.checked_sub(1).map(|before| tokens[before]);
            }
        }
    }

    /// Returns true if a grant to this owner returns at this moment or later.
    pub(super) fn will_be_granted(&self, owner: Owner, moment: usize) -> bool {
        self.last.get(&owner).is_some_and(|(granted, _)| *granted >= moment)
    }

    /// Returns true if a release by this owner returns at this moment or later.
    pub(super) fn will_release(&self, owner: Owner, moment: usize) -> bool {
        self.last.get(&owner).is_some_and(|(_, released)| *released >= moment)
    }
}
