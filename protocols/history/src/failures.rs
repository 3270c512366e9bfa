//! What a failed release shows. The rule is the same for every format.
//!
//! The checker takes a failed release as evidence that its client did not hold the lock. But a
//! release also fails if it never reaches the server, and Jepsen's `:fail` covers both cases. The
//! checker therefore does not get a failed release whose error names another cause, or which its
//! client retries with success. The monitors get every call: a client that calls release has left
//! its critical section, whatever the outcome.

use crate::columns::normalized;
use crate::recorded::RecordedHistory;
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

impl RecordedHistory {
    /// Withholds the failed releases that are no evidence from the linearizability checker.
    pub(crate) fn withhold_failed_releases(&mut self) {
        const FAILED_RELEASE: (LockAction, OperationOutcome) =
            (LockAction::Release, OperationOutcome::Fail);
        if self.source.operations.shapes().all(|it| (it.action, it.outcome) != FAILED_RELEASE) {
            return;
        }
        for rows in self.holders.all() {
            // True while the next call that does not fail is a release.
            let mut is_retrying = false;
            for index in rows.rev() {
                let Some(SourceOperation { action, outcome, .. }) = self.as_evidence(index) else {
                    continue;
                };
                if (action, outcome) == FAILED_RELEASE {
                    self.expiries.is_withheld[index] =
                        is_retrying || self.detail(index).has_unrelated_error;
                } else if outcome != OperationOutcome::Fail {
                    is_retrying =
                        action == LockAction::Release && outcome != OperationOutcome::Unknown;
                }
            }
        }
    }
}
