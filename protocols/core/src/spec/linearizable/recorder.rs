//! Checks linearizability during a run.

use super::explain::{Facts, FailingOperation};
use super::history::{LockAction, OperationOutcome};
use super::mutex::MutexSemantics;
use super::search::{Search, Stop};
use super::{Budget, HistoryVerdict};
use locklab_contract::id::{LockId, Owner};
use locklab_contract::time::Time;
use std::collections::BTreeMap;

/// A checker that follows the lock operations of a run and has a verdict at any time.
///
/// It keeps no history. For each lock it keeps the open operations, the unknown ones that may still
/// matter, and the lock's possible states. Completed operations are checked and dropped. Returns
/// are deferred until time advances, because all events at one instant are concurrent. A
/// [`HistoryVerdict::Broken`] verdict is final.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Recorder {
    semantics: MutexSemantics,
    budget: Budget,
    now: u64,
    /// The number of calls so far, and of returns that were judged.
    events: usize,
    locks: BTreeMap<LockId, Watch>,
    /// Returns of this moment.
    due: Vec<Due>,
    /// The final verdict, once there is one: broken, or a flaw of the input.
    decided: Option<HistoryVerdict>,
    /// The reason why some lock could not be judged to the end.
    unjudged: Option<String>,
}

/// The state of one lock.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Watch {
    /// `None` once the budget is spent.
    search: Option<Search>,
    /// The steps that are left of the budget.
    steps: u64,
    facts: Facts,
    /// The open operation of each process.
    open: BTreeMap<Owner, Open>,
    /// The ends of leases that ran out, which nobody has noticed yet.
    ending: BTreeMap<Owner, Open>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Open {
    id: u32,
    action: LockAction,
    called: u64,
}

/// A return that waits for the end of its moment.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Due {
    process: Owner,
    lock: LockId,
    open: Open,
    outcome: OperationOutcome,
}

impl Watch {
    fn new(semantics: MutexSemantics, budget: Budget) -> Self {
        Self {
            search: Some(Search::new(semantics)),
            steps: budget.steps,
            facts: Facts::default(),
            open: BTreeMap::new(),
            ending: BTreeMap::new(),
        }
    }

    fn call(&mut self, process: Owner, action: LockAction, at: u64) -> Open {
        self.facts.called(process, action, at);
        let id = self.search.as_mut().map_or(0, |search| search.called(process, action));
        Open { id, action, called: at }
    }

    fn end(&mut self, id: u32, outcome: OperationOutcome) -> Result<(), Stop> {
        match &mut self.search {
            Some(search) => search.returned(id, outcome, &mut self.steps),
            None => Ok(()),
        }
    }
}

impl Recorder {
    /// Creates a recorder for a run that has not begun.
    pub fn new(semantics: MutexSemantics, budget: Budget) -> Self {
        Self {
            semantics,
            budget,
            now: 0,
            events: 0,
            locks: BTreeMap::new(),
            due: Vec::new(),
            decided: None,
            unjudged: None,
        }
    }

    /// Records that a process calls an acquire or a release.
    pub fn called(&mut self, process: Owner, lock: LockId, action: LockAction, at: u64) {
        self.advance(at);
        if action == LockAction::LeaseEnded {
            return self.lease_ended(process, lock, at);
        }
        let mut watch = self.watch(lock);
        // A lease seldom runs out, and this is asked for every operation.
        if action.acquires() && !watch.ending.is_empty() {
            self.end_before(process, lock);
            watch = self.watch(lock);
        }
        if watch.open.contains_key(&process) {
            return self.flawed(process, lock, "called before its last operation returned", at);
        }
        let open = watch.call(process, action, at);
        watch.open.insert(process, open);
        self.events += 1;
    }

    /// Records that the process's open operation on this lock returns.
    pub fn returned(&mut self, process: Owner, lock: LockId, outcome: OperationOutcome, at: u64) {
        self.advance(at);
        let watch = self.locks.get_mut(&lock);
        let found = watch.map(|watch| (watch.open.remove(&process), watch.ending.is_empty()));
        let Some((Some(open), is_quiet)) = found else {
            return self.flawed(process, lock, "returned without a call", at);
        };
        if !is_quiet {
            self.end_leases(process, lock, open.action, outcome);
        }
        let due = Due { process, lock, open, outcome };
        if outcome == OperationOutcome::Unknown {
            return self.settle(due);
        }
        let acquire = open.action.acquires();
        let flaw = match outcome {
            OperationOutcome::Ok(None) if acquire && self.semantics.fenced => {
                "was granted without a token"
            }
            OperationOutcome::Ok(Some(_)) if !acquire => "released with a token",
            _ => return self.due.push(due),
        };
        self.flawed(process, lock, flaw, at);
    }

    /// Records that the servers expire the lease of `owner`, which need not hold the lock.
    pub fn lease_ended(&mut self, owner: Owner, lock: LockId, at: u64) {
        self.advance(at);
        let open = self.watch(lock).call(owner, LockAction::LeaseEnded, at);
        self.events += 1;
        self.due.push(Due { process: owner, lock, open, outcome: OperationOutcome::Ok(None) });
    }

    fn watch(&mut self, lock: LockId) -> &mut Watch {
        let (semantics, budget) = (self.semantics, self.budget);
        self.locks.entry(lock).or_insert_with(|| Watch::new(semantics, budget))
    }

    /// Records that the lease of `owner` has run out on the servers, so that they may grant the
    /// lock to another client.
    ///
    /// The expiry takes effect when a process observes it: another client is granted the lock, or
    /// the owner's release fails, or the owner requests the lock again. Until then the owner may
    /// still release the lock successfully, because a server that was down may have kept it, or a
    /// server may restart from a disk that does not record the expiry.
    pub(crate) fn lease_ran_out(&mut self, owner: Owner, lock: LockId, at: u64) {
        self.advance(at);
        let watch = self.watch(lock);
        if !watch.ending.contains_key(&owner) {
            let open = watch.call(owner, LockAction::LeaseEnded, at);
            watch.ending.insert(owner, open);
            self.events += 1;
        }
    }

    /// Records that an owner knows that it has lost a lock. If its lease had run out, the expiry
    /// takes effect.
    pub(crate) fn lease_is_over(&mut self, owner: Owner, lock: LockId, at: u64) {
        self.advance(at);
        let due = self.end_of(owner, lock);
        self.due.extend(due);
    }

    /// Ends the leases that ran out, if this return shows it.
    fn end_leases(
        &mut self,
        process: Owner,
        lock: LockId,
        action: LockAction,
        outcome: OperationOutcome,
    ) {
        if action.acquires() && matches!(outcome, OperationOutcome::Ok(_)) {
            self.end_before(process, lock);
        }
        let shows = |owner: &Owner| match outcome {
            OperationOutcome::Ok(_) => *owner != process,
            OperationOutcome::Fail => action == LockAction::Release && *owner == process,
            OperationOutcome::Unknown => false,
        };
        let ending = &mut self.watch(lock).ending;
        let shown: Vec<Owner> = ending.keys().copied().filter(shows).collect();
        for owner in shown {
            let due = self.end_of(owner, lock);
            self.due.extend(due);
        }
    }

    /// Ends the lease of an owner that ran out before anything else: it is not about the hold that the
    /// owner gets now.
    fn end_before(&mut self, owner: Owner, lock: LockId) {
        if let Some(due) = self.end_of(owner, lock) {
            self.settle(due);
        }
    }

    /// Takes the end of a lease that ran out; `None` if there is none.
    fn end_of(&mut self, owner: Owner, lock: LockId) -> Option<Due> {
        let open = self.locks.get_mut(&lock)?.ending.remove(&owner)?;
        Some(Due { process: owner, lock, open, outcome: OperationOutcome::Ok(None) })
    }

    /// Records a client's crash. Its open operations have an unknown outcome, and this incarnation
    /// makes no more calls.
    pub(crate) fn crashed(&mut self, owner: Owner, at: u64) {
        self.advance(at);
        let locks: Vec<LockId> = self.locks.keys().copied().collect();
        for lock in locks {
            let ended = self.end_of(owner, lock);
            self.due.extend(ended);
            let open = self.locks.get_mut(&lock).and_then(|watch| watch.open.remove(&owner));
            if let Some(open) = open {
                self.settle(Due { process: owner, lock, open, outcome: OperationOutcome::Unknown });
            }
            if let Some(search) = self.locks.get_mut(&lock).and_then(|watch| watch.search.as_mut())
            {
                search.gone(owner);
            }
        }
    }

    /// Returns the verdict on all events before the last recorded moment.
    pub(crate) fn answer(&self) -> HistoryVerdict {
        let unjudged = || self.unjudged.clone().map(|reason| HistoryVerdict::Unknown { reason });
        self.decided.clone().or_else(unjudged).unwrap_or(HistoryVerdict::Fits)
    }

    /// Ends the run and returns the verdict on all of it. Open operations have an unknown outcome.
    pub fn finish(&mut self, at: u64) -> HistoryVerdict {
        self.advance(at);
        self.end_moment();
        self.answer()
    }

    /// Moves time on, and judges the returns of the moment that is over.
    fn advance(&mut self, at: u64) {
        if at < self.now {
            let reason = format!("time went back from {} to {}", Time(self.now), Time(at));
            self.decided.get_or_insert(HistoryVerdict::Unknown { reason });
        } else if at > self.now {
            self.end_moment();
            self.now = at;
        }
    }

    fn end_moment(&mut self) {
        for due in std::mem::take(&mut self.due) {
            self.settle(due);
        }
    }

    /// Judges one return.
    fn settle(&mut self, due: Due) {
        self.events += 1;
        let Some(watch) = self.locks.get_mut(&due.lock) else {
            return;
        };
        if self.decided.is_some() {
            // Or its calls would pile up, and make each further one slower.
            watch.search = None;
            return;
        }
        match watch.end(due.open.id, due.outcome) {
            Ok(()) => {}
            Err(Stop::Budget) => {
                watch.search = None;
                let reason = self.budget.spent(due.lock);
                self.unjudged.get_or_insert(reason);
            }
            Err(Stop::Broken(cause)) => {
                let culprit = FailingOperation {
                    process: due.process,
                    lock: due.lock,
                    called: due.open.called,
                    returned: self.now,
                    outcome: due.outcome,
                };
                let reason = watch.facts.reason(&culprit, cause);
                self.decided =
                    Some(HistoryVerdict::Broken { prefix: self.events, at: self.now, reason });
            }
        }
        watch.facts.returned(due.process, due.open.action, due.outcome, self.now);
    }

    fn flawed(&mut self, process: Owner, lock: LockId, what: &str, at: u64) {
        let reason = format!("the history is malformed: {process} at {lock} {what} ({})", Time(at));
        self.decided.get_or_insert(HistoryVerdict::Unknown { reason });
    }
}

#[cfg(test)]
mod tests;
