//! The decision for a whole history: depth first, with a look at what comes later.
//!
//! This is the search of Wing and Gong (1993) with Lowe's (2017) memory of the states that it has
//! met, as in Knossos and porcupine. At the return of an operation that has not taken effect yet it
//! tries what can take effect now, one after the other, goes on with the first, and comes back to
//! the others at a dead end. What keeps the number of dead ends small:
//!
//! - The history is complete, so the outcome of an operation is known before it returns. What only
//!   observes the lock (a refusal, a release that failed) is done as soon as it fits, for it changes
//!   nothing. Tokens are granted in their order.
//! - Nobody is granted the lock before it must be, unless something can end that hold again before
//!   the operation whose return is due.
//! - Of operations with unknown outcomes only the number counts that is left to each process, as
//!   long as they can matter. A state is a dead end if one was that had as many left, or more.
//!
//! A step is one look at one operation in one state, or at one entry of a state. All work is
//! counted in steps, so a budget of them bounds the time, and ends the search at the same place on
//! every machine.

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
    pub(super) fn first_break(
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
                    _ => Cause::HeldItself,
                }
            }
            (LockAction::Release, _) if !granted => Cause::StillHeld,
            (LockAction::Release, LockSemantics::Unowned) => Cause::NotHeld,
            (LockAction::Release, _) => Cause::NotHolder { holder: None },
            (LockAction::LeaseEnded, _) => Cause::Other,
        }
    }
}
