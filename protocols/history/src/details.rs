//! What a row records beyond the checker's operations.
//!
//! Every row is stored as a [`SourceOperation`], so that names, times and lines have one home. Its
//! [`Detail`] has the same index.

use crate::labels::Label;
use crate::lease::Lease;
use crate::messages::Library;
use crate::source::SourceOperation;
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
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

#[derive(Clone, Debug, Default)]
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
    /// The values of ignored fields that could name the lock.
    pub(crate) labels: Vec<Label>,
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

/// Passes the indices of each process's rows on each lock to `visit`, in the order of their calls.
pub(crate) fn for_each_holder(operations: &[SourceOperation], visit: impl FnMut(&[usize])) {
    let holder = |index: &usize| (operations[*index].lock, operations[*index].process);
    let mut order = Vec::from_iter(0..operations.len());
    order.sort_by_cached_key(|index| (holder(index), operations[*index].call.time));
    order.chunk_by(|one, other| holder(one) == holder(other)).for_each(visit);
}

/// Log viewers export the newest event first, which also reverses events with equal times.
pub(crate) fn put_oldest_first(operations: &mut [SourceOperation], details: &mut [Detail]) {
    let time = |operation: &SourceOperation| operation.call.time;
    if details.iter().all(|detail| detail.is_event)
        && operations.first().map(time) > operations.last().map(time)
        && operations.iter().rev().is_sorted_by_key(time)
    {
        operations.reverse();
        details.reverse();
    }
}

/// Decides whether each [`Kind::Request`] is the operation, or only announces it. Returns true if
/// an `acquire` was taken for an announcement.
pub(crate) fn settle_requests(operations: &mut [SourceOperation], details: &mut [Detail]) -> bool {
    if details.iter().all(|detail| detail.kind != Kind::Request) {
        return false;
    }
    let mut rows = operations.iter().zip(&*details);
    let logs_grants = rows.any(|(it, detail)| is_grant(it) && detail.kind == Kind::Operation);
    let mut remarks = Vec::new();
    for_each_holder(operations, |rows| {
        let mut is_releasing = false;
        for &index in rows {
            let is_request = details[index].kind == Kind::Request;
            match operations[index].action {
                // The critical section ended at the request.
                LockAction::Release if is_releasing && !is_request => {
                    remarks.push(index);
                    is_releasing = false;
                }
                LockAction::Release => is_releasing = is_request,
                LockAction::LeaseEnded => {}
                _ if is_request && logs_grants => remarks.push(index),
                _ => is_releasing &= !is_grant(&operations[index]),
            }
        }
    });
    for detail in details.iter_mut().filter(|detail| detail.kind == Kind::Request) {
        detail.kind = Kind::Operation;
    }
    let has_announcements = remarks.iter().any(|index| operations[*index].action.acquires());
    for index in remarks {
        details[index].kind = Kind::Remark;
        operations[index].action = Kind::NO_ACTION;
    }
    has_announcements
}
