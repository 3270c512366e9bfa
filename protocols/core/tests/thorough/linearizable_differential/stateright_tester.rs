//! The same question to stateright's linearizability tester.

use super::brute::Brute;
use locklab_contract::id::{Owner, Token};
use locklab_core::spec::linearizable::{History, LockAction, MutexSemantics, OperationOutcome};
use stateright::semantics::{ConsistencyTester, LinearizabilityTester, SequentialSpec};

/// The lock as stateright's reference object.
#[derive(Clone)]
struct Lock {
    semantics: MutexSemantics,
    holder: Option<(Owner, u32)>,
    /// The largest token; true if it belongs to the present hold.
    newest: Option<(Token, bool)>,
}

impl SequentialSpec for Lock {
    type Op = (Owner, LockAction);
    type Ret = OperationOutcome;

    /// Applies an operation that never returned: it takes effect if it can.
    fn invoke(&mut self, op: &Self::Op) -> Self::Ret {
        let ok = OperationOutcome::Ok(None);
        if self.is_valid_step(op, &ok) { ok } else { OperationOutcome::Fail }
    }

    fn is_valid_step(&mut self, (process, action): &Self::Op, ret: &Self::Ret) -> bool {
        let mine = self.holder.is_some_and(|(holder, _)| holder == *process);
        match (action, ret) {
            // Only histories of plain locks are asked about.
            (LockAction::AcquireIn(_), _) => false,
            (LockAction::Acquire, OperationOutcome::Ok(token)) => {
                let nested = mine && self.semantics.reentrant;
                if self.holder.is_some() && !nested {
                    return false;
                }
                if let (true, Some(token)) = (self.semantics.fenced, token) {
                    if let Some((newest, own)) = self.newest
                        && (newest > *token || (newest == *token && !(own && nested)))
                    {
                        return false;
                    }
                    self.newest = Some((*token, true));
                } else if !nested {
                    self.newest = self.newest.map(|(newest, _)| (newest, false));
                }
                self.holder = Some((*process, self.holder.map_or(1, |(_, depth)| depth + 1)));
                true
            }
            (LockAction::Acquire, _) => {
                let other = self.holder.is_some() && !(mine && self.semantics.reentrant);
                other || !self.semantics.busy_means_held
            }
            (LockAction::Release, OperationOutcome::Ok(_)) => {
                let depth = self.holder.filter(|_| mine).map(|(_, depth)| depth);
                self.holder = match depth {
                    Some(2..) => depth.map(|depth| (*process, depth - 1)),
                    Some(_) => None,
                    None => self.holder,
                };
                mine
            }
            (LockAction::Release, _) => !mine,
            (LockAction::LeaseEnded, _) => {
                self.holder = self.holder.filter(|_| !mine);
                true
            }
        }
    }
}

/// Returns true if stateright can express a history: it has one lock, threads that end with their
/// unknown operation, and no operation that begins at the moment at which its thread's last one
/// ended.
pub(crate) fn can_express(history: &History) -> bool {
    let operations = &history.operations;
    operations.iter().all(|operation| operation.lock == operations[0].lock)
        && operations.iter().enumerate().all(|(index, operation)| {
            let last = operations.iter().enumerate().all(|(other_index, other)| {
                other.process != operation.process
                    || other.action == LockAction::LeaseEnded
                    || (other.called, other_index) <= (operation.called, index)
            });
            let lease = operation.action == LockAction::LeaseEnded;
            (operation.outcome != OperationOutcome::Unknown || last || lease)
                && (!lease || operation.outcome != OperationOutcome::Fail)
        })
        && !Brute::touches(history)
}

/// Returns true if stateright says that the history fits.
pub(crate) fn fits(history: &History, semantics: MutexSemantics) -> bool {
    let lock = Lock { semantics, holder: None, newest: None };
    let mut tester = LinearizabilityTester::new(lock);
    for (_, returns, index) in Brute::events(history) {
        let operation = &history.operations[index];
        // The servers end leases concurrently: each end is a thread of its own.
        let lease = (operation.action == LockAction::LeaseEnded).then_some(index);
        let thread = (operation.process, lease);
        let known = operation.outcome != OperationOutcome::Unknown;
        let told = match returns {
            false => tester.on_invoke(thread, (operation.process, operation.action)).map(|_| ()),
            true if known => tester.on_return(thread, operation.outcome).map(|_| ()),
            true => Ok(()),
        };
        told.expect("the history is one that stateright can express");
    }
    tester.is_consistent()
}
