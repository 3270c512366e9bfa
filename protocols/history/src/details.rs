//! What a row records beyond the checker's operations.
//!
//! Every row is stored as a [`SourceOperation`], so that names, times and lines have one home. A
//! [`Detail`] is stored with it.

use crate::lease::Lease;
use crate::messages::Library;
use crate::source::SourceOperation;
use crate::store::{Holders, Operations};
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) enum Kind {
    /// An acquire, a release or an expiry.
    #[default]
    Operation,
    /// An event such as `release`, which a later `released` may complete.
    Request,
    /// The client renews its lease. With an unknown outcome, it only shows that the client still
    /// acts as the holder.
    Renewal,
    /// The client learns that it has lost the lock. It is stored as a failed release.
    Loss,
    /// A row that shows nothing about who holds the lock.
    Remark,
}

impl Kind {
    /// The action of a renewal or a remark. Like them, an expiry may overlap its client's calls.
    pub(crate) const NO_ACTION: LockAction = LockAction::LeaseEnded;
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Detail {
    pub(crate) kind: Kind,
    /// True if the row has one time, and not a call and a return.
    pub(crate) is_event: bool,
    /// True if the row is from a log, whose level may hide other events.
    pub(crate) is_logged: bool,
    /// The library whose message it is.
    pub(crate) library: Option<Library>,
    /// True for a failure whose error is not about who holds the lock.
    pub(crate) has_unrelated_error: bool,
    pub(crate) lease: Option<Lease>,
    /// The values of ignored fields that could name the lock, as [`Labels::of`] numbers them.
    ///
    /// [`Labels::of`]: crate::labels::Labels::of
    pub(crate) labels: usize,
}

pub(crate) fn succeeded(operation: &SourceOperation) -> bool {
    matches!(operation.outcome, OperationOutcome::Ok(_))
}

pub(crate) fn is_grant(operation: &SourceOperation) -> bool {
    operation.action.acquires() && succeeded(operation)
}

/// Returns the time of the return, or of the call if there is none.
pub(crate) fn returned(operation: &SourceOperation) -> i128 {
    operation.end.unwrap_or(operation.call).time
}

/// Log viewers export the newest event first, which also reverses events with equal times.
pub(crate) fn put_oldest_first(operations: &mut Operations) {
    let backwards = || (0..operations.len()).rev();
    let times = || backwards().map(|index| operations.get(index).call.time);
    if operations.shapes().all(|shape| shape.detail.is_event)
        && times().next() < times().next_back()
        && times().is_sorted()
    {
        let mut reversed = Operations::default();
        reversed.extend(backwards().map(|index| operations.row(index)));
        *operations = reversed;
    }
}

/// Decides whether each [`Kind::Request`] is the operation, or only announces it. Returns true if
/// an `acquire` was taken for an announcement.
pub(crate) fn settle_requests(operations: &mut Operations) -> bool {
    if operations.shapes().all(|shape| shape.detail.kind != Kind::Request) {
        return false;
    }
    let logs_grants =
        operations.rows().any(|(it, detail)| is_grant(&it) && detail.kind == Kind::Operation);
    let mut is_remark = vec![false; operations.len()];
    for rows in Holders::of(operations).all() {
        let mut is_releasing = false;
        for index in rows {
            let (operation, detail) = operations.row(index);
            let is_request = detail.kind == Kind::Request;
            match operation.action {
                // The critical section ended at the request.
                LockAction::Release if is_releasing && !is_request => {
                    is_remark[index] = true;
                    is_releasing = false;
                }
                LockAction::Release => is_releasing = is_request,
                LockAction::LeaseEnded => {}
                _ if is_request && logs_grants => is_remark[index] = true,
                _ => is_releasing &= !is_grant(&operation),
            }
        }
    }
    let mut has_announcements = false;
    operations.update(|index, operation, detail| {
        if is_remark[index] {
            has_announcements |= operation.action.acquires();
            (detail.kind, operation.action) = (Kind::Remark, Kind::NO_ACTION);
        } else if detail.kind == Kind::Request {
            detail.kind = Kind::Operation;
        }
    });
    has_announcements
}
