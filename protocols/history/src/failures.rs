//! What a failed release shows. The rule is the same for every format.
//!
//! The checker takes a failed release as evidence that its client did not hold the lock. But a
//! release also fails if it never reaches the server, and Jepsen's `:fail` covers both cases. The
//! checker therefore does not get a failed release whose error names another cause, or which its
//! client retries with success. The monitors get every call: a client that calls release has left
//! its critical section, whatever the outcome.

use crate::columns::normalized;
use crate::details::Detail;
use crate::source::SourceOperation;
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};

/// What the errors of lock libraries contain if the caller does not hold the lock.
const NOT_THE_HOLDER: &str = "notheld nothold nolongerheld notown notlockown nottheown nolongerown \
    notlocked nolock notfound expired illegalmonitorstate ownershiplost locklost leaselost";

/// Returns true if there is an error, and it does not state that the caller is not the holder.
pub(crate) fn is_unrelated(error: &str) -> bool {
    let error = normalized(error);
    !matches!(&*error, "" | "nil" | "false" | "0")
        && !NOT_THE_HOLDER.split_whitespace().any(|phrase| error.contains(phrase))
}

/// Returns those of the operations at `indices` that the linearizability checker gets, in order.
pub(crate) fn evidence(
    operations: &[SourceOperation],
    details: &[Detail],
    mut indices: Vec<usize>,
) -> Vec<usize> {
    let is_failed_release = |it: &SourceOperation| {
        (it.action, it.outcome) == (LockAction::Release, OperationOutcome::Fail)
    };
    if !operations.iter().any(is_failed_release) {
        return indices;
    }
    indices.sort_by_key(|at| {
        (operations[*at].process, operations[*at].lock, operations[*at].call.time)
    });
    let mut kept = Vec::new();
    // The client and the lock, while the next call that does not fail is a release.
    let mut retrying = None;
    for index in indices.into_iter().rev() {
        let operation = &operations[index];
        let caller = Some((operation.process, operation.lock));
        if is_failed_release(operation)
            && (retrying == caller || details[index].has_unrelated_error)
        {
            continue;
        }
        kept.push(index);
        if operation.outcome != OperationOutcome::Fail {
            let is_release = operation.action == LockAction::Release;
            retrying =
                caller.filter(|_| is_release && operation.outcome != OperationOutcome::Unknown);
        }
    }
    kept.sort_unstable();
    kept
}
