//! Checks a history with ambiguous operations by incremental search.
//!
//! The search follows Wing and Gong (1993) with Lowe's (2017) two improvements: operations take
//! effect just in time, when some operation returns, and visited configurations are not searched
//! again. It advances event by event and keeps *every* configuration that the events so far allow.
//! When none is left, that event ends the shortest prefix that is not linearizable. The search
//! never looks ahead, so it can check a run in progress, and it retains almost no state while no
//! operation is open.
//!
//! Operations of unknown outcome accumulate, because each may take effect at any later time. Two
//! rules keep their number from multiplying the work. A configuration is dropped if another has the
//! same state with at least as many of them left. An unknown acquire takes effect only where it can
//! explain an outcome.

use super::explain::Cause;
use super::history::{LockAction, OperationOutcome};
use super::mutex::MutexSemantics;
use best::Best;
use configuration::Configuration;
use locklab_contract::contract::Sharing;
use locklab_contract::id::Owner;
use open::{OpenOperations, Pending};
use std::collections::{BTreeSet, VecDeque};

mod best;
mod configuration;
mod open;

/// The reason why the search ends early.
#[derive(Debug)]
pub(super) enum Stop {
    /// No configuration fits any more.
    Broken(Cause),
    /// The search took more steps than its budget.
    Budget,
}

/// The search at one lock: all configurations that its events so far allow.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Search {
    semantics: MutexSemantics,
    open: OpenOperations,
    configurations: BTreeSet<Configuration>,
    /// Processes that will call no more operations.
    gone: BTreeSet<Owner>,
}

impl Search {
    pub(super) fn new(semantics: MutexSemantics) -> Self {
        let configurations = BTreeSet::from([Configuration::default()]);
        Self { semantics, open: OpenOperations::default(), configurations, gone: BTreeSet::new() }
    }

    /// Records a call and returns the number under which it returns.
    pub(super) fn called(&mut self, process: Owner, action: LockAction) -> u32 {
        let first = |(_, pending): &(u32, &Pending)| {
            action != LockAction::LeaseEnded && pending.is_call() && !pending.unknown
        };
        let after = self.open.of(process).filter(first).map(|(id, _)| id).collect();
        self.open.insert(Pending { process, action, after, unknown: false })
    }

    /// Records a return and keeps the configurations that fit it.
    pub(super) fn returned(
        &mut self,
        id: u32,
        outcome: OperationOutcome,
        steps: &mut u64,
    ) -> Result<(), Stop> {
        if let Some(next) = self.without_a_choice(id, outcome) {
            *steps = steps.checked_sub(1).ok_or(Stop::Budget)?;
            self.open.remove(id);
            self.configurations.clear();
            self.configurations.insert(next);
            return Ok(());
        }
        let Some(pending) = self.open.get(id) else {
            return Ok(());
        };
        if outcome == OperationOutcome::Unknown && !pending.after.is_empty() {
            // It waits for operations of its process that return at this same moment.
            self.open.give_up(id);
            return Ok(());
        }
        let pending = pending.clone();
        let mut kept = BTreeSet::new();
        let mut not_taken = Vec::new();
        for configuration in &self.configurations {
            *steps = steps.checked_sub(1).ok_or(Stop::Budget)?;
            if configuration.has_taken(id) {
                kept.extend(configuration.seen(id, outcome));
            } else if outcome == OperationOutcome::Unknown {
                kept.insert(configuration.spared(&pending));
            } else if outcome == OperationOutcome::Fail && self.fails_always(&pending) {
                kept.insert(configuration.clone());
            } else {
                not_taken.push(configuration.clone());
            }
        }
        for configuration in self.reachable(not_taken, id, steps)? {
            if configuration.is_due(&pending) {
                kept.extend(configuration.ended(self.semantics, &pending, outcome));
            }
        }
        if kept.is_empty() {
            return Err(Stop::Broken(self.cause(id, &pending, outcome, steps)));
        }
        self.open.remove(id);
        self.configurations = kept;
        self.forget_the_gone();
        self.keep_the_best(steps)?;
        let waited = self.open.unblock(id);
        waited.into_iter().try_for_each(|id| self.returned(id, OperationOutcome::Unknown, steps))
    }

    /// Returns the only configuration after a success, in the usual case that no other operation
    /// can have come first: one configuration, nothing left of the past, and no open operations but
    /// those of processes that wait for the lock. None of these can take it while it is held, and
    /// one that took it while it is free would keep it, for nothing called so far ends its hold. Where a
    /// lock is shared, one that could have taken it before still can, or would be in the way.
    fn without_a_choice(&self, id: u32, outcome: OperationOutcome) -> Option<Configuration> {
        let pending = self.open.get(id)?;
        let configuration = self.configurations.first()?;
        // An operation of unknown outcome waits for others, or it would not be open any more.
        let mut rivals = self.open.active().chain(self.open.of(pending.process));
        // Who has the lock may convert it to less, and make room.
        let may_convert = |(other, waiter): (u32, &Pending)| {
            other != id && configuration.is_held_by(waiter.process)
        };
        let plain = matches!(outcome, OperationOutcome::Ok(_))
            && !self.semantics.busy_means_held
            && self.configurations.len() == 1
            && self.gone.is_empty()
            && pending.after.is_empty()
            && rivals.all(|(other, _)| other == id)
            && !(self.semantics.converts && self.open.all().any(may_convert));
        if plain && configuration.is_settled() {
            configuration.ended(self.semantics, pending, outcome)
        } else {
            None
        }
    }

    /// Records that a process will call no more; its open operations must have returned as unknown.
    pub(super) fn gone(&mut self, process: Owner) {
        // Where refusals assert a holder, even a dead process can be that holder.
        if !self.semantics.busy_means_held {
            self.gone.insert(process);
            self.forget_the_gone();
        }
    }

    /// Returns true if a failure of this operation says nothing about the lock.
    fn fails_always(&self, pending: &Pending) -> bool {
        match pending.action {
            LockAction::Acquire | LockAction::AcquireIn(_) => !self.semantics.busy_means_held,
            LockAction::Release => false,
            LockAction::LeaseEnded => true,
        }
    }

    /// Returns the best configurations that can precede the return of operation `id`: those that
    /// follow from `from` when other open and unknown operations take effect, in any order.
    fn reachable(
        &self,
        from: Vec<Configuration>,
        id: u32,
        steps: &mut u64,
    ) -> Result<BTreeSet<Configuration>, Stop> {
        let mut reached = Best::default();
        // The shortest path to a state uses the fewest unknown operations, so it is searched first.
        let mut todo = VecDeque::from(from);
        while let Some(configuration) = todo.pop_front() {
            if reached.insert(&configuration, steps)? {
                let moves = configuration.moves(self.semantics, &self.open, id);
                *steps = steps.checked_sub(moves.len() as u64).ok_or(Stop::Budget)?;
                todo.extend(moves);
            }
        }
        Ok(reached.into_set())
    }

    /// Drops each configuration that another one covers.
    fn keep_the_best(&mut self, steps: &mut u64) -> Result<(), Stop> {
        if self.configurations.len() > 1 {
            let mut best = Best::default();
            for configuration in &self.configurations {
                best.insert(configuration, steps)?;
            }
            self.configurations = best.into_set();
        }
        Ok(())
    }

    /// Drops the unknown operations of processes that are gone, once they can have no effect.
    fn forget_the_gone(&mut self) {
        for process in self.gone.clone() {
            if self.open.of(process).any(|(_, pending)| pending.is_call()) {
                continue;
            }
            let configurations = std::mem::take(&mut self.configurations);
            let forget = |mut configuration: Configuration| {
                configuration.forget(process, self.semantics);
                configuration
            };
            self.configurations = configurations.into_iter().map(forget).collect();
            if !self.configurations.iter().any(|one| one.is_held_by(process)) {
                self.gone.remove(&process);
            }
        }
    }

    /// Returns the reason why no configuration fits the return of this operation.
    fn cause(
        &self,
        id: u32,
        pending: &Pending,
        outcome: OperationOutcome,
        steps: &mut u64,
    ) -> Cause {
        let from = self.configurations.iter().cloned().collect();
        let Ok(reached) = self.reachable(from, id, steps) else {
            return Cause::Other;
        };
        let holders: BTreeSet<_> = reached.iter().map(|one| one.in_the_way(pending)).collect();
        let token = reached
            .iter()
            .any(|one| one.has_granted(id) || one.could_grant(self.semantics, pending));
        // A process that holds the lock before anything else takes effect is the better example.
        let now = self.configurations.iter().filter_map(|one| one.in_the_way(pending));
        let others =
            now.chain(holders.into_iter().flatten()).find(|holder| *holder != pending.process);
        match (pending.action, outcome) {
            (action, OperationOutcome::Ok(_)) if action.acquires() => {
                match (self.semantics.sharing, others) {
                    _ if token => Cause::Token,
                    (Sharing::Permits(permits), _) => Cause::NoneLeft(permits),
                    (Sharing::Alone | Sharing::Modes, Some(by)) => Cause::Held { by },
                    (Sharing::Alone | Sharing::Modes, None) => Cause::own_hold(self.semantics),
                }
            }
            (LockAction::Acquire | LockAction::AcquireIn(_), _) => Cause::NotBusy,
            (LockAction::Release, OperationOutcome::Ok(_)) => {
                let all = |holder: &Owner| {
                    self.configurations.iter().all(|one| one.holder() == Some(*holder))
                };
                Cause::NotHolder { holder: others.filter(all) }
            }
            (LockAction::Release, _) => Cause::StillHeld,
            (LockAction::LeaseEnded, _) => Cause::Other,
        }
    }
}

#[cfg(test)]
mod tests;
