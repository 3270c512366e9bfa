//! A configuration: one possible state of a lock, with the operations that led to it.

use super::open::{OpenOperations, Pending};
use crate::spec::linearizable::history::{LockAction, OperationOutcome};
use crate::spec::linearizable::mutex::{Mutex, MutexSemantics};
use locklab_contract::contract::{Mode, Sharing};
use locklab_contract::id::{Owner, Token};
use std::collections::BTreeMap;

/// The effect of an operation that took effect before its return.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Taken {
    Granted,
    Refused,
    Released,
    NotHeld,
    LeaseEnded,
}

/// A grant whose token will be seen at the acquire's return.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Unseen {
    id: u32,
    /// The number of the hold to which the grant belongs.
    hold: usize,
    /// The smallest possible token.
    low: u128,
    /// The upper bound of the token, exclusive.
    high: u128,
    /// True while the hold to which the grant belongs is on.
    current: bool,
}

/// One possible state of a lock, as far as its events so far tell.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Configuration {
    mutex: Mutex,
    /// Open operations that took effect.
    taken: BTreeMap<u32, Taken>,
    /// Grants among those, in their order; only where tokens count.
    unseen: Vec<Unseen>,
    /// The number of operations of unknown outcome of each process that may still take effect.
    spare: BTreeMap<(Owner, LockAction), u32>,
}

impl Configuration {
    pub(super) fn holder(&self) -> Option<Owner> {
        self.mutex.holder()
    }

    pub(super) fn is_held_by(&self, process: Owner) -> bool {
        self.mutex.is_held_by(process)
    }

    /// Returns an owner whose hold keeps an operation from its effect.
    pub(super) fn in_the_way(&self, pending: &Pending) -> Option<Owner> {
        self.mutex.in_the_way(pending.process, pending.action.mode())
    }

    /// Returns true if nothing is left of the past but the state of the lock.
    pub(super) fn is_settled(&self) -> bool {
        self.taken.is_empty() && self.unseen.is_empty() && self.spare.is_empty()
    }

    /// Returns the number of its entries, which is what it costs to make it.
    pub(super) fn size(&self) -> usize {
        self.taken.len() + self.unseen.len() + self.spare.len()
    }

    pub(super) fn has_taken(&self, id: u32) -> bool {
        self.taken.contains_key(&id)
    }

    pub(super) fn has_granted(&self, id: u32) -> bool {
        self.taken.get(&id) == Some(&Taken::Granted)
    }

    /// Returns true if all operations that must come before this one have taken effect.
    pub(super) fn is_due(&self, pending: &Pending) -> bool {
        pending.after.iter().all(|id| self.has_taken(*id))
    }

    /// Returns true if only the token can prevent a grant.
    pub(super) fn could_grant(&self, semantics: MutexSemantics, pending: &Pending) -> bool {
        self.mutex.granted(semantics, pending.process, pending.action.mode(), None).is_some()
    }

    /// Returns the same without any operation of unknown outcome that may still take effect.
    pub(super) fn without_unknown_operations(&self) -> Self {
        let Self { mutex, taken, unseen, spare: _ } = self;
        Self {
            mutex: mutex.clone(),
            taken: taken.clone(),
            unseen: unseen.clone(),
            spare: BTreeMap::new(),
        }
    }

    /// Returns true if it differs from the other only in its unknown operations.
    pub(super) fn has_state_of(&self, other: &Self) -> bool {
        self.mutex == other.mutex && self.taken == other.taken && self.unseen == other.unseen
    }

    /// Returns true if every event that fits the other fits this too.
    pub(super) fn covers(&self, other: &Self) -> bool {
        self.has_state_of(other)
            && other.spare.iter().all(|(key, count)| self.spare.get(key) >= Some(count))
    }

    /// Drops the unknown operations of a process that will call no more and has no open operation.
    ///
    /// Its unknown acquires would matter only to its own releases, and its unknown releases and
    /// ends of leases matter only to its own hold. So do its unknown acquires where they may convert it.
    pub(super) fn forget(&mut self, process: Owner, semantics: MutexSemantics) {
        let holds = self.is_held_by(process);
        let matters = |action: LockAction| holds && (semantics.converts || !action.acquires());
        self.spare.retain(|(owner, action), _| *owner != process || matters(*action));
    }

    /// Returns what follows if an operation that had not taken effect ends with an unknown outcome.
    pub(super) fn spared(&self, pending: &Pending) -> Self {
        let mut next = self.clone();
        *next.spare.entry((pending.process, pending.action)).or_default() += 1;
        next
    }

    /// Returns what follows if an operation that had taken effect returns.
    pub(super) fn seen(&self, id: u32, outcome: OperationOutcome) -> Option<Self> {
        let mut next = self.clone();
        let taken = next.taken.remove(&id)?;
        match (taken, outcome) {
            (_, OperationOutcome::Unknown) => next.unseen.retain(|unseen| unseen.id != id),
            (Taken::Granted, OperationOutcome::Ok(token)) => return next.token_seen(id, token),
            (Taken::Released | Taken::LeaseEnded, OperationOutcome::Ok(_))
            | (Taken::Refused | Taken::NotHeld, OperationOutcome::Fail) => {}
            _ => return None,
        }
        Some(next)
    }

    /// Returns what follows if an operation takes effect and returns at once.
    pub(super) fn ended(
        &self,
        semantics: MutexSemantics,
        pending: &Pending,
        outcome: OperationOutcome,
    ) -> Option<Self> {
        match (pending.action, outcome) {
            (action, OperationOutcome::Ok(token)) if action.acquires() => {
                self.granted(semantics, pending.process, action.mode(), token)
            }
            (LockAction::Acquire | LockAction::AcquireIn(_), _) => {
                let mode = pending.action.mode();
                self.mutex.may_refuse(semantics, pending.process, mode).then(|| self.clone())
            }
            (LockAction::Release, OperationOutcome::Ok(_)) => self.released(pending.process),
            (LockAction::Release, _) => (!self.is_held_by(pending.process)).then(|| self.clone()),
            (LockAction::LeaseEnded, _) => Some(self.lease_ended(pending.process)),
        }
    }

    /// Returns all that can follow when one more operation takes effect before operation `towards`
    /// returns. This leaves out the operations that can just as well take effect later.
    pub(super) fn moves(
        &self,
        semantics: MutexSemantics,
        open: &OpenOperations,
        towards: u32,
    ) -> Vec<Self> {
        let caller = open.get(towards).map(|pending| pending.process);
        let always_matters = |process: Owner, action: LockAction| {
            !action.acquires()
                || semantics.busy_means_held
                || (semantics.converts && self.may_convert(process, open))
        };
        let mut moves = Vec::new();
        for (id, pending) in self.candidates(semantics, open, caller) {
            let process = pending.process;
            let due = id != towards && !self.has_taken(id) && self.is_due(pending);
            let matters = || {
                always_matters(process, pending.action)
                    || caller == Some(process)
                    || self.may_end(process, open)
            };
            if due && matters() {
                self.take(semantics, id, open, &mut moves);
            }
        }
        // An unknown acquire can wait until just before a release whose outcome will be seen. There it
        // lets the release succeed, or lets a hold outlast it. A deeper hold needs it for neither.
        let serves = |(process, action): &&(Owner, LockAction)| {
            always_matters(*process, *action)
                || match semantics.sharing {
                    Sharing::Alone => {
                        self.may_release(*process, open) && self.mutex.depth(*process) <= 1
                    }
                    Sharing::Modes | Sharing::Permits(_) => {
                        self.may_release(*process, open) || caller == Some(*process)
                    }
                }
        };
        for (process, action) in self.spare.keys().filter(serves) {
            let next = match action {
                LockAction::Acquire | LockAction::AcquireIn(_) => {
                    self.granted(semantics, *process, action.mode(), None)
                }
                LockAction::Release => self.released(*process),
                LockAction::LeaseEnded if self.is_held_by(*process) => {
                    Some(self.lease_ended(*process))
                }
                LockAction::LeaseEnded => None,
            };
            moves.extend(next.map(|next| next.spent(*process, *action)));
        }
        moves
    }

    /// Returns the open operations by id, without the waiters that cannot matter to `caller`.
    fn candidates<'a>(
        &self,
        semantics: MutexSemantics,
        open: &'a OpenOperations,
        caller: Option<Owner>,
    ) -> Vec<(u32, &'a Pending)> {
        if semantics.busy_means_held || semantics.converts {
            return open.all().collect();
        }
        let ending = self.spare.keys().filter(|(_, action)| !action.acquires()).map(|it| it.0);
        let processes = open.active().map(|(_, pending)| pending.process).chain(ending);
        let mut processes = Vec::from_iter(processes.chain(caller));
        processes.sort_unstable();
        processes.dedup();
        let mut candidates = Vec::from_iter(processes.into_iter().flat_map(|it| open.of(it)));
        candidates.sort_unstable_by_key(|(id, _)| *id);
        candidates
    }

    /// Returns true if an operation called before now can still end a hold of this process. If none
    /// can, granting it the lock brings no return of another process nearer.
    fn may_end(&self, process: Owner, open: &OpenOperations) -> bool {
        let ends =
            |(id, pending): (u32, &Pending)| !pending.action.acquires() && !self.has_taken(id);
        self.spare.contains_key(&(process, LockAction::Release))
            || self.spare.contains_key(&(process, LockAction::LeaseEnded))
            || open.of(process).any(ends)
    }

    /// Returns true if an acquire of this process can still convert a hold of it, perhaps to less, which makes room.
    fn may_convert(&self, process: Owner, open: &OpenOperations) -> bool {
        let spare =
            self.spare.iter().filter(|((of, action), _)| *of == process && action.acquires());
        let called = open
            .of(process)
            .filter(|(id, pending)| pending.action.acquires() && !self.has_taken(*id));
        let acquires = spare.map(|(_, count)| *count as usize).sum::<usize>() + called.count();
        acquires + usize::from(self.is_held_by(process)) > 1
    }

    /// Returns true if an open release of this process can still take effect.
    fn may_release(&self, process: Owner, open: &OpenOperations) -> bool {
        open.of(process).any(|(id, it)| it.action == LockAction::Release && !self.has_taken(id))
    }

    /// Appends all that can follow when an open operation takes effect.
    fn take(
        &self,
        semantics: MutexSemantics,
        id: u32,
        open: &OpenOperations,
        moves: &mut Vec<Self>,
    ) {
        let Some(pending) = open.get(id) else { return };
        let process = pending.process;
        let waited_for = open.of(process).any(|(_, other)| other.after.contains(&id));
        let mut took = |next: Self, taken: Taken| {
            let mut next = next;
            next.taken.insert(id, taken);
            moves.push(next);
        };
        match pending.action {
            LockAction::Acquire | LockAction::AcquireIn(_) => {
                let mode = pending.action.mode();
                if let Some(mut next) = self.granted(semantics, process, mode, None) {
                    if semantics.fenced {
                        next.unseen.push(self.unseen_grant(id, process));
                    }
                    took(next, Taken::Granted);
                }
                // A refusal that says nothing fits at the return as well.
                let early = semantics.busy_means_held || waited_for;
                if early && self.mutex.may_refuse(semantics, process, mode) {
                    took(self.clone(), Taken::Refused);
                }
            }
            LockAction::Release => match self.released(process) {
                Some(next) => took(next, Taken::Released),
                // Only a process that may come to hold the lock has reason to fail early.
                None if waited_for || self.may_come_to_hold(process, open) => {
                    took(self.clone(), Taken::NotHeld);
                }
                None => {}
            },
            LockAction::LeaseEnded => took(self.lease_ended(process), Taken::LeaseEnded),
        }
    }

    /// Returns a grant to this process now, whose token will be seen later.
    fn unseen_grant(&self, id: u32, process: Owner) -> Unseen {
        let nested = self.unseen.iter().find(|unseen| unseen.current);
        let new = self.unseen.iter().map(|unseen| unseen.hold + 1).max().unwrap_or(0);
        let hold = nested.map_or(new, |unseen| unseen.hold);
        let low = self.mutex.lowest(process);
        Unseen { id, hold, low, high: u128::MAX, current: true }
    }

    /// Returns true if an operation called before now can still give the lock to this process.
    fn may_come_to_hold(&self, process: Owner, open: &OpenOperations) -> bool {
        let acquires = |(of, action): (Owner, LockAction)| of == process && action.acquires();
        self.spare.keys().copied().any(acquires)
            || open.of(process).any(|(_, pending)| pending.action.acquires())
    }

    fn spent(mut self, process: Owner, action: LockAction) -> Self {
        if let Some(count) = self.spare.get_mut(&(process, action)) {
            *count -= 1;
            if *count == 0 {
                self.spare.remove(&(process, action));
            }
        }
        self
    }

    fn granted(
        &self,
        semantics: MutexSemantics,
        process: Owner,
        mode: Mode,
        token: Option<Token>,
    ) -> Option<Self> {
        let mutex = self.mutex.granted(semantics, process, mode, token)?;
        let mut next = Self { mutex, ..self.clone() };
        if let Some(token) = token {
            for unseen in &mut next.unseen {
                // A grant while a hold is on goes to its holder, so it belongs to the same hold.
                let same = unseen.current;
                unseen.high = unseen.high.min(u128::from(token.0) + u128::from(same));
            }
        }
        Some(next)
    }

    fn released(&self, process: Owner) -> Option<Self> {
        let mutex = self.mutex.released(process)?;
        Some(Self { mutex, ..self.clone() }.without_ended_holds())
    }

    fn lease_ended(&self, process: Owner) -> Self {
        let mutex = self.mutex.lease_ended(process);
        Self { mutex, ..self.clone() }.without_ended_holds()
    }

    fn without_ended_holds(mut self) -> Self {
        if self.mutex.holder().is_none() {
            for unseen in &mut self.unseen {
                unseen.current = false;
            }
        }
        self
    }

    /// Returns what follows when the token of an early grant is seen: it must lie between those
    /// before and after it.
    fn token_seen(mut self, id: u32, token: Option<Token>) -> Option<Self> {
        let place = self.unseen.iter().position(|unseen| unseen.id == id);
        let (Some(place), Some(token)) = (place, token) else {
            return Some(self);
        };
        let seen = self.unseen.remove(place);
        let number = u128::from(token.0);
        if number < seen.low || number >= seen.high {
            return None;
        }
        for (index, other) in self.unseen.iter_mut().enumerate() {
            let same = other.hold == seen.hold;
            if index < place {
                other.high = other.high.min(number + u128::from(same));
            } else {
                other.low = other.low.max(number + u128::from(!same));
            }
        }
        self.mutex.token_seen(token, seen.current);
        Some(self)
    }
}
