//! Checks a complete history by depth-first search with lookahead.
//!
//! This is the search of Wing and Gong (1993) with Lowe's (2017) cache of visited states, as in
//! Knossos and Porcupine. When an operation returns without having taken effect, the search tries
//! each operation that can take effect now, and backtracks at a dead end. Three rules keep dead
//! ends rare:
//!
//! - The history is complete, so an operation's outcome is known before it returns. An operation
//!   that only observes the lock (a denial or a failed release) changes nothing, and takes effect
//!   as soon as it can. Tokens are granted in increasing order.
//! - A grant takes effect as late as possible, unless its hold can also end before the next return.
//! - For operations with unknown outcomes, only the number that each process has left matters. A
//!   state is a dead end if an earlier dead end had at least as many left.
//!
//! A step examines one operation in one state, or one entry of a state. All work is counted in
//! steps, so a step limit bounds the time and stops the search at the same point on every machine.

use super::explain::Cause;
use super::history::{History, Layout, LockAction, OperationOutcome};
use super::semantics::LockSemantics;
use plan::Plan;
use search::{Fit, Search};

mod plan;
mod search;

/// The budget is spent.
#[derive(Debug)]
pub(super) struct BudgetExceeded;

/// Decides the locks of a history, one by one.
pub(super) struct DepthFirst<'a> {
    history: &'a History,
    layout: &'a Layout,
    semantics: LockSemantics,
    /// The positions of the events at each lock.
    events: Vec<Vec<usize>>,
    /// The position of the return of each operation.
    returned: Vec<usize>,
}

impl<'a> DepthFirst<'a> {
    pub(super) fn new(history: &'a History, layout: &'a Layout, semantics: LockSemantics) -> Self {
        let mut events = vec![Vec::new(); layout.locks.len()];
        let mut returned = vec![usize::MAX; history.operations.len()];
        for (position, event) in layout.events.iter().enumerate() {
            let index = event.operation as usize;
            events[layout.lock[index] as usize].push(position);
            if event.returns {
                returned[index] = position;
            }
        }
        Self { history, layout, semantics, events, returned }
    }

    /// Returns the position of the first event at a lock that does not fit, if it is one of the
    /// first `end` events, and the rule that it breaks.
    pub(super) fn first_violation(
        &self,
        lock: u32,
        end: usize,
        mut steps: u64,
    ) -> Result<Option<(usize, Cause)>, BudgetExceeded> {
        let Fit::Until(stuck) = self.fit(lock, end, &mut steps)? else {
            return Ok(None);
        };
        // The search has looked ahead: without what comes later, some more may fit.
        let events = self.events[lock as usize].iter().copied();
        let returns = |position: &usize| self.layout.events[*position].returns;
        let events: Vec<usize> =
            events.filter(|at| (stuck..end).contains(at)).filter(returns).collect();
        let (mut low, mut high, mut stride) = (0, events.len() - 1, 0);
        while low < high {
            let probe = (low + stride).min(high - 1);
            match self.fit(lock, events[probe] + 1, &mut steps) {
                Ok(Fit::Whole(_)) => {
                    low = probe + 1;
                    stride = stride * 2 + 1;
                }
                Ok(Fit::Until(stuck)) => {
                    low = low.max(events.partition_point(|position| *position < stuck));
                    high = probe;
                    stride = (high - low) / 2;
                }
                // What is known to be too long will do.
                Err(BudgetExceeded) => break,
            }
        }
        let position = events[high];
        Ok(Some((position, self.cause(lock, position, &mut steps))))
    }

    fn fit(&self, lock: u32, end: usize, steps: &mut u64) -> Result<Fit, BudgetExceeded> {
        let events = &self.events[lock as usize];
        let events = &events[..events.partition_point(|position| *position < end)];
        let returned = &self.returned;
        let plan = Plan::new(self.history, self.layout, self.semantics, events, returned, steps)?;
        Search::new(&plan, self.semantics, steps).run()
    }

    /// Returns the rule that the return at this position breaks, although all before it fits.
    fn cause(&self, lock: u32, position: usize, steps: &mut u64) -> Cause {
        let operation = self.layout.events[position].operation;
        let operation = &self.history.operations[operation as usize];
        let Ok(Fit::Whole(before)) = self.fit(lock, position, steps) else {
            return Cause::Other;
        };
        let granted = matches!(operation.outcome, OperationOutcome::Ok(_));
        match (operation.action, self.semantics) {
            (action, _) if action.acquires() && !granted => Cause::NotBusy,
            (action, LockSemantics::Semaphore { permits }) if action.acquires() => {
                Cause::NoneLeft(permits)
            }
            (action, LockSemantics::Unowned) if action.acquires() => Cause::NoneLeft(1),
            (LockAction::Acquire | LockAction::AcquireIn(_), _) => {
                let (process, mode) = (operation.process, operation.action.mode());
                match before.in_the_way(process, mode) {
                    Some(by) if by != process => Cause::Held { by },
                    _ if before.granted(self.semantics, process, mode, None).is_some() => {
                        Cause::Token
                    }
                    _ => before.own_hold(self.semantics, process),
                }
            }
            (LockAction::Release, _) if !granted => Cause::StillHeld,
            (LockAction::Release, LockSemantics::Unowned) => Cause::NotHeld,
            (LockAction::Release, _) => Cause::NotHolder { holder: None },
            (LockAction::LeaseEnded, _) => Cause::Other,
        }
    }
}
