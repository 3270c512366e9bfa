//! Conflict policies: which attempts wait for prepared or committed locks.

use crate::two_phase::ledger::{Ledger, Record};
use crate::two_phase::message::{Age, AttemptId, Preparation, TwoPhaseRequest};
use crate::two_phase::settings::ConflictPolicy;
use locklab_contract::id::LockId;
use std::collections::BTreeSet;

/// An attempt that has a lock that another one wants.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Blocker {
    /// The lock that both attempts want.
    pub lock: LockId,
    /// The attempt that has it.
    pub attempt: AttemptId,
    /// The request of the attempt.
    pub request: TwoPhaseRequest,
    /// The age of the claim.
    pub age: Age,
    /// True if it has prepared and is not decided, so that it can still be wounded.
    pub in_doubt: bool,
}

/// The decision of a policy about an attempt.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Verdict {
    /// Its locks are free: prepare.
    Prepare,
    /// Queue the attempt.
    Wait,
    /// Vote no.
    Refuse,
}

/// Returns the attempts that have prepared or committed a lock here that this one wants: of those in doubt first, in
/// their order, and then of the others in the order of the locks.
pub(super) fn blockers(
    ledger: &Ledger,
    in_doubt: impl Iterator<Item = AttemptId>,
    wanted: &Preparation,
) -> Vec<Blocker> {
    let wants = |lock: &LockId| wanted.locks.contains(lock);
    let prepared = in_doubt.filter_map(|attempt| match ledger.record(attempt) {
        Some(Record::Prepared(prepared)) if attempt != wanted.attempt => Some((attempt, prepared)),
        _ => None,
    });
    let prepared = prepared.flat_map(|(attempt, prepared)| {
        let Preparation { request, age, .. } = prepared.preparation;
        let locks = prepared.tokens.keys().filter(|lock| wants(lock));
        locks.map(move |lock| Blocker { lock: *lock, attempt, request, age, in_doubt: true })
    });
    let locks: BTreeSet<LockId> = wanted.locks.iter().copied().collect();
    let holds = locks.into_iter().filter_map(|lock| Some((lock, ledger.holds().get(&lock)?)));
    let holds = holds.map(|(lock, hold)| Blocker {
        lock,
        attempt: hold.attempt,
        request: hold.request,
        age: hold.age,
        in_doubt: false,
    });
    prepared.chain(holds).collect()
}

/// Decides on an attempt with these blockers. `overtakes` is true if it would pass a queued attempt
/// that wants one of its locks.
pub(super) fn judge(
    conflict: ConflictPolicy,
    wanted: &Preparation,
    blockers: &[Blocker],
    overtakes: bool,
) -> Verdict {
    let free = blockers.is_empty();
    match conflict {
        ConflictPolicy::Refuse if free => Verdict::Prepare,
        ConflictPolicy::Refuse => Verdict::Refuse,
        // A younger attempt does not pass an older one, because it would only block it.
        ConflictPolicy::WaitDie if free && !overtakes => Verdict::Prepare,
        ConflictPolicy::WaitDie if free => Verdict::Refuse,
        ConflictPolicy::WaitDie if blockers.iter().all(|blocker| wanted.age < blocker.age) => {
            Verdict::Wait
        }
        ConflictPolicy::WaitDie => Verdict::Refuse,
        ConflictPolicy::WoundWait | ConflictPolicy::Wait | ConflictPolicy::Bare
            if free && !overtakes =>
        {
            Verdict::Prepare
        }
        ConflictPolicy::WoundWait | ConflictPolicy::Wait | ConflictPolicy::Bare => Verdict::Wait,
    }
}

/// Returns true if the queue is ordered by age, and false if it is ordered by arrival.
pub(super) fn by_age(conflict: ConflictPolicy) -> bool {
    matches!(conflict, ConflictPolicy::WaitDie | ConflictPolicy::WoundWait)
}

/// Returns true if two attempts want the same lock.
pub(super) fn overlap(one: &Preparation, other: &Preparation) -> bool {
    one.locks.iter().any(|lock| other.locks.contains(lock))
}
