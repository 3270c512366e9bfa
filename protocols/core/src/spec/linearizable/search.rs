//! Checks a history with ambiguous operations by incremental search.
//!
//! The search follows Wing and Gong (1993) with Lowe's (2017) two improvements: operations take
//! effect just in time, when some operation returns, and visited configurations are not searched
//! again. It advances event by event and keeps *every* configuration that the events so far allow.
//! When none is left, that event ends the shortest prefix that is not linearizable. The search
//! never looks ahead, so it can check a run in progress, and it retains almost no state while no
//! operation is open.

use super::explain::Cause;
use super::history::{LockAction, OperationOutcome};
use super::mutex::MutexSemantics;
use crate::contract::Sharing;
use crate::id::Owner;
use configuration::{Configuration, Pending};
use std::collections::{BTreeMap, BTreeSet};

mod configuration;

/// The reason why the search ends early.
#[derive(Debug)]
pub(super) enum Stop {
    /// No configuration fits any more.
    Broken(Cause),
    /// The search took more steps than its budget.
    Budget,
}

/// The number of configurations from which on a search of what can follow saves work. It is more than
/// a run meets whose clients seldom leave an outcome unknown.
const MANY: usize = 128;

/// The number of entries of a configuration, and of configurations to compare with, that a step
/// covers: what is more costs more, so that a budget bounds the time.
const PER_STEP: usize = 64;

/// The search at one lock: all configurations that its events so far allow.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Search {
    semantics: MutexSemantics,
    /// Operations that were called and have not returned.
    open: BTreeMap<u32, Pending>,
    configurations: BTreeSet<Configuration>,
    /// Processes that will call no more operations.
    gone: BTreeSet<Owner>,
}

impl Search {
    pub(super) fn new(semantics: MutexSemantics) -> Self {
        let configurations = BTreeSet::from([Configuration::default()]);
        Self { semantics, open: BTreeMap::new(), configurations, gone: BTreeSet::new() }
    }

    /// Records a call and returns the number under which it returns.
    pub(super) fn called(&mut self, process: Owner, action: LockAction) -> u32 {
        let first = |(_, pending): &(&u32, &Pending)| {
            let call = action != LockAction::LeaseEnded && pending.is_call();
            call && pending.process == process && !pending.unknown
        };
        let after = self.open.iter().filter(first).map(|(id, _)| *id).collect();
        let id = (0..u32::MAX).find(|id| !self.open.contains_key(id)).unwrap_or(u32::MAX);
        self.open.insert(id, Pending { process, action, after, unknown: false });
        id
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
            self.open.remove(&id);
            self.configurations.clear();
            self.configurations.insert(next);
            return Ok(());
        }
        let Some(pending) = self.open.get_mut(&id) else {
            return Ok(());
        };
        if outcome == OperationOutcome::Unknown && !pending.after.is_empty() {
            // It waits for operations of its process that return at this same moment.
            pending.unknown = true;
            return Ok(());
        }
        let pending = pending.clone();
        let mut kept = BTreeSet::new();
        for configuration in &self.configurations {
            *steps = steps.checked_sub(1).ok_or(Stop::Budget)?;
            if configuration.has_taken(id) {
                kept.extend(configuration.seen(id, outcome));
            } else if outcome == OperationOutcome::Unknown {
                kept.insert(configuration.spared(&pending));
            } else if outcome == OperationOutcome::Fail && self.fails_always(&pending) {
                kept.insert(configuration.clone());
            } else {
                self.just_in_time(configuration, id, outcome, &mut kept, steps)?;
            }
        }
        if kept.is_empty() {
            return Err(Stop::Broken(self.cause(id, &pending, outcome, steps)));
        }
        self.open.remove(&id);
        self.configurations = kept;
        self.forget_the_gone();
        self.keep_the_best(steps)?;
        let mut waited = Vec::new();
        for (other, pending) in &mut self.open {
            if pending.after.remove(&id) && pending.after.is_empty() && pending.unknown {
                waited.push(*other);
            }
        }
        waited.into_iter().try_for_each(|id| self.returned(id, OperationOutcome::Unknown, steps))
    }

    /// Returns the only configuration after a success, in the usual case that no other operation
    /// can have come first: one configuration, nothing left of the past, and no open operations but
    /// those of processes that wait for the lock. None of these can take it while it is held, and
    /// one that took it while it is free would keep it, for nothing called so far ends its hold. Where a
    /// lock is shared, one that could have taken it before still can, or would be in the way.
    fn without_a_choice(&self, id: u32, outcome: OperationOutcome) -> Option<Configuration> {
        let pending = self.open.get(&id)?;
        let configuration = self.configurations.first()?;
        // An operation of unknown outcome waits for others, or it would not be open any more.
        let waits = |(other, waiter): (&u32, &Pending)| {
            *other == id
                || (waiter.action.acquires()
                    && waiter.after.is_empty()
                    && waiter.process != pending.process
                    // Who has the lock may convert it to less, and make room.
                    && !(self.semantics.converts && configuration.is_held_by(waiter.process)))
        };
        let plain = matches!(outcome, OperationOutcome::Ok(_))
            && !self.semantics.busy_means_held
            && self.configurations.len() == 1
            && self.gone.is_empty()
            && pending.after.is_empty()
            && self.open.iter().all(waits);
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

    /// Lets open and unknown operations take effect in every order that ends with this one.
    fn just_in_time(
        &self,
        from: &Configuration,
        id: u32,
        outcome: OperationOutcome,
        kept: &mut BTreeSet<Configuration>,
        steps: &mut u64,
    ) -> Result<(), Stop> {
        let pending = &self.open[&id];
        self.reachable(from, Some(id), steps, |configuration| {
            if configuration.is_due(pending) {
                kept.extend(configuration.ended(self.semantics, pending, outcome));
            }
        })
    }

    /// Visits every configuration that can follow (on the way `towards` the return of one
    /// operation, without that one), itself included. If it is not on the way to anything, it stops
    /// after many.
    fn reachable(
        &self,
        from: &Configuration,
        towards: Option<u32>,
        steps: &mut u64,
        mut visit: impl FnMut(&Configuration),
    ) -> Result<(), Stop> {
        let mut met = BTreeSet::from([from.clone()]);
        let mut todo = vec![from.clone()];
        while let Some(configuration) = todo.pop() {
            visit(&configuration);
            let many = met.len() > MANY;
            if many && towards.is_none() {
                break;
            }
            for next in configuration.moves(self.semantics, &self.open, towards, many) {
                let cost = 1 + next.size() / PER_STEP;
                *steps = steps.checked_sub(cost as u64).ok_or(Stop::Budget)?;
                if !met.contains(&next) {
                    met.insert(next.clone());
                    todo.push(next);
                }
            }
        }
        Ok(())
    }

    /// Drops each configuration that another one can still turn into, or that differs from
    /// another one only by fewer unknown operations left: every event that fits it fits the other.
    fn keep_the_best(&mut self, steps: &mut u64) -> Result<(), Stop> {
        if self.configurations.len() == 1 {
            return Ok(());
        }
        let all: Vec<_> = self.configurations.iter().cloned().collect();
        for configuration in all {
            if self.configurations.len() == 1 {
                return Ok(());
            }
            if !self.configurations.contains(&configuration) {
                continue;
            }
            let (mut worse, mut compared) = (Vec::new(), 0);
            self.reachable(&configuration, None, steps, |next| {
                // All that differ only in what is left stand together, with the one that has nothing left first.
                let alike = self.configurations.range(next.with_nothing_left()..);
                for other in alike.take_while(|other| next.differs_in_what_is_left(other)) {
                    compared += 1;
                    if *other != configuration && next.covers(other) {
                        worse.push(other.clone());
                    }
                }
            })?;
            *steps = steps.checked_sub(compared / PER_STEP as u64).ok_or(Stop::Budget)?;
            for other in worse {
                self.configurations.remove(&other);
            }
        }
        Ok(())
    }

    /// Drops the unknown operations of processes that are gone, once they can have no effect.
    fn forget_the_gone(&mut self) {
        for process in self.gone.clone() {
            let call = |pending: &Pending| pending.process == process && pending.is_call();
            if self.open.values().any(call) {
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
        let mut holders = BTreeSet::new();
        let mut token = false;
        for from in &self.configurations {
            token |= from.has_taken(id);
            let enough = self.reachable(from, Some(id), steps, |configuration| {
                holders.insert(configuration.in_the_way(pending));
                token |= configuration.could_grant(self.semantics, pending);
            });
            if enough.is_err() {
                return Cause::Other;
            }
        }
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
mod tests {
    use super::super::cases::{broken, fits, history};
    use super::super::{Budget, HistoryVerdict, check};
    use super::*;
    use std::fmt::Write;

    #[test]
    fn an_unknown_operation_takes_effect_long_after_it_was_given_up() {
        let text = "c1 acquire 0..1 ok
                    c1 release 2..3 unknown
                    c1 release 4..5 ok
                    c1 acquire 6..7 ok
                    c2 acquire 8..9 ok";
        fits(text, MutexSemantics::PLAIN);
        // It takes effect once.
        let again = format!("{text}\n c2 release 10..11 ok\n c1 acquire 12..13 ok");
        broken(&format!("{again}\n c2 acquire 14..15 ok"), MutexSemantics::PLAIN);
        fits(&again, MutexSemantics::PLAIN);
    }

    #[test]
    fn a_strict_refusal_may_rest_on_an_unknown_acquire() {
        let strict = MutexSemantics { busy_means_held: true, ..MutexSemantics::PLAIN };
        let text = "c1 acquire 0..1 unknown
                    c2 acquire 5..6 fail";
        fits(text, strict);
        // But then some operation must have freed the lock.
        broken(&format!("{text}\n c3 acquire 7..8 ok"), strict);
        fits(&format!("{text}\n c3 acquire 7..8 ok\n c1 lease-ended 6..6 ok"), strict);
        broken(&text.replace("0..1", "7..8"), strict);
    }

    #[test]
    fn tokens_seen_late_keep_their_place() {
        let text = "c1 acquire 0..20 ok 2
                    c1 lease-ended 6..6 ok
                    c2 acquire 1..5 ok 1
                    c2 release 5..5 ok
                    c3 acquire 7..8 ok 3";
        fits(text, MutexSemantics::FENCED);
        broken(&text.replace("ok 2", "ok 0"), MutexSemantics::FENCED);
        broken(&text.replace("ok 2", "ok 4"), MutexSemantics::FENCED);
        fits(&text.replace("ok 2", "ok 4"), MutexSemantics::PLAIN);
    }

    /// The second may have been granted before the token of the first was seen: it is the same.
    #[test]
    fn two_grants_of_one_hold_that_are_seen_at_one_moment_may_have_one_token() {
        let text = "c1 acquire 0..5 ok 5
                    c1 acquire 5..5 ok 5";
        fits(text, MutexSemantics::REENTRANT_FENCED);
        fits(&text.replace("5..5 ok 5", "5..5 ok 6"), MutexSemantics::REENTRANT_FENCED);
        broken(&text.replace("5..5 ok 5", "5..5 ok 4"), MutexSemantics::REENTRANT_FENCED);
        // In the other order, the first is granted before the second returns, and seen after it.
        let turned = "c1 acquire 5..5 ok 5
                      c1 acquire 0..5 ok 5";
        fits(turned, MutexSemantics::REENTRANT_FENCED);
        fits(&turned.replace("5..5 ok 5", "5..5 ok 6"), MutexSemantics::REENTRANT_FENCED);
        broken(&turned.replace("5..5 ok 5", "5..5 ok 4"), MutexSemantics::REENTRANT_FENCED);
        // Another process has it after them, so both were granted before either token was seen.
        let both = format!(
            "c2 acquire 5..5 ok 9
             {turned}
             c1 lease-ended 5..5 ok"
        );
        fits(&both, MutexSemantics::REENTRANT_FENCED);
        fits(&both.replace("5..5 ok 5", "5..5 ok 6"), MutexSemantics::REENTRANT_FENCED);
        broken(&both.replace("5..5 ok 5", "5..5 ok 4"), MutexSemantics::REENTRANT_FENCED);
    }

    /// An end of the lease between the two makes them two holds, though of one owner.
    #[test]
    fn two_holds_of_one_owner_have_two_tokens() {
        let text = "c1 acquire 5..5 ok 6
                    c1 acquire 0..5 ok 5
                    c1 lease-ended 3..3 ok";
        fits(text, MutexSemantics::FENCED);
        broken(&text.replace("ok 6", "ok 5"), MutexSemantics::FENCED);
        fits(&text.replace("ok 6", "ok 5"), MutexSemantics::REENTRANT_FENCED);
    }

    /// Both are granted before the third, and neither token is seen before its grant.
    #[test]
    fn grants_of_two_holds_that_are_seen_late_have_two_tokens() {
        let text = "c1 acquire 0..20 ok 5
                    c1 lease-ended 6..6 ok
                    c2 acquire 0..20 ok 6
                    c2 lease-ended 6..6 ok
                    c3 acquire 7..8 ok 9";
        for semantics in [MutexSemantics::FENCED, MutexSemantics::REENTRANT_FENCED] {
            fits(text, semantics);
            fits(&text.replace("ok 6", "ok 4"), semantics);
            broken(&text.replace("ok 6", "ok 5"), semantics);
            broken(&text.replace("ok 6", "ok 9"), semantics);
        }
    }

    /// Returns a history of clients whose releases are lost, and which all wait again: each may be
    /// granted and freed unseen.
    fn hard(clients: u32) -> String {
        let mut text = String::new();
        for client in 1..=clients {
            let at = client * 10;
            writeln!(text, "c{client} acquire {at}..{} ok", at + 1).expect("a string");
            writeln!(text, "c{client} release {}..{} unknown", at + 2, at + 3).expect("a string");
            writeln!(text, "c{client} release {}..{} ok", at + 4, at + 5).expect("a string");
            writeln!(text, "c{client} acquire {}..9999 ok", at + 6).expect("a string");
        }
        text
    }

    #[test]
    fn beyond_its_budget_it_says_unknown() {
        fits(&hard(4), MutexSemantics::PLAIN);
        let answer = check(&history(&hard(12)), MutexSemantics::PLAIN, Budget { steps: 1_000 });
        let HistoryVerdict::Unknown { reason } = answer else { panic!("{answer:?}") };
        assert!(
            reason.ends_with("limit of 1000 steps on L1; raise it with `--budget`"),
            "{reason}"
        );
    }

    #[test]
    fn a_process_that_is_gone_leaves_nothing_behind() {
        let mut search = Search::new(MutexSemantics::PLAIN);
        let fresh = search.clone();
        let mut steps = 1_000;
        for client in 1..=20 {
            let owner = super::super::cases::owner(client);
            for action in [LockAction::Acquire, LockAction::Release] {
                let id = search.called(owner, action);
                search.returned(id, OperationOutcome::Unknown, &mut steps).expect("it fits");
            }
            search.gone(owner);
        }
        assert_eq!(search, fresh);
    }
}
