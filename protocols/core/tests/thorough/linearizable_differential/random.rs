//! Random small histories: a simple lock is used at random, then often something is changed.

use locklab_contract::contract::{Mode, Sharing};
use locklab_contract::id::{ClientId, Incarnation, LockId, Owner, Token};
use locklab_core::spec::linearizable::{
    History, LockAction, LockOperation, MutexSemantics, OperationOutcome,
};

/// The generator xorshift64*, and the histories that are drawn from it.
pub(crate) struct Random(u64);

/// A lock that is used while the history is made.
#[derive(Clone, Default)]
struct Lock {
    holder: Option<(Owner, u32)>,
    token: u64,
    /// The holders of a lock that is shared, one entry for each permit.
    beside: Vec<(Owner, Mode)>,
}

impl Random {
    pub(crate) fn new(seed: u64) -> Self {
        let mut random = Self(seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1);
        (0..4).for_each(|_| _ = random.next());
        random
    }

    fn next(&mut self) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        self.0.wrapping_mul(0x2545_F491_4F6C_DD1D)
    }

    fn below(&mut self, limit: u64) -> u64 {
        (self.next() >> 33) % limit
    }

    fn rng(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }

    fn owner(&mut self, processes: u64) -> Owner {
        let client = ClientId(self.below(processes) as u32 + 1);
        Owner { client, incarnation: Incarnation(1) }
    }

    /// Returns a history of at most eight operations.
    pub(crate) fn history(&mut self, semantics: MutexSemantics) -> History {
        self.history_in(semantics, &[Mode::Exclusive])
    }

    /// Returns a history of at most eight operations, whose acquires ask in these modes.
    pub(crate) fn history_in(&mut self, semantics: MutexSemantics, modes: &[Mode]) -> History {
        let processes = 2 + self.below(3);
        let locks = 1 + u32::from(self.rng(10));
        let (step, width) = (1 + self.below(4), 1 + self.below(6));
        let unknowns = [0, 0, 20, 40][self.below(4) as usize];
        let leases = [0, 0, 15, 30][self.below(4) as usize];
        let mut operations: Vec<LockOperation> = Vec::new();
        let mut states = vec![Lock::default(); locks as usize];
        let mut late: Vec<(Owner, LockId, LockAction)> = Vec::new();
        let count = 3 + self.below(6) as usize;
        let mut point = 10;
        for _ in 0..count * 3 {
            if operations.len() == count {
                break;
            }
            point += self.below(step + 1);
            if !late.is_empty() && self.rng(30) {
                let (process, lock, action) = late.remove(0);
                states[lock.index()].apply(semantics, process, action);
            }
            let lock = LockId(self.below(u64::from(locks)) as u32 + 1);
            let state = &mut states[lock.index()];
            let mut process = self.owner(processes);
            let action =
                if self.rng(leases) { LockAction::LeaseEnded } else { LockAction::Acquire };
            if let (Some((holder, _)), true) = (state.holder, self.rng(60)) {
                process = holder;
            }
            if !state.beside.is_empty() && self.rng(50) {
                process = state.beside[self.below(state.beside.len() as u64) as usize].0;
            }
            let mine = state.is_held_by(process);
            let releases = action == LockAction::Acquire && self.rng(if mine { 70 } else { 10 });
            let mut action = if releases { LockAction::Release } else { action };
            if semantics.sharing == Sharing::Modes && action == LockAction::Acquire {
                action = LockAction::acquire_in(modes[self.below(modes.len() as u64) as usize]);
            }
            let free = free_from(&operations, process, lock, action);
            let Some(free) = free.filter(|free| *free <= point) else {
                continue;
            };
            let called = free.max(point - self.below(width));
            let mut returned = Some(point + self.below(width));
            let mut outcome = OperationOutcome::Unknown;
            if self.rng(unknowns) {
                if self.rng(50) {
                    late.push((process, lock, action));
                }
                returned = returned.filter(|_| self.rng(60));
            } else {
                outcome = state.apply(semantics, process, action);
            }
            if action == LockAction::LeaseEnded && self.rng(70) {
                (returned, outcome) = (Some(called), OperationOutcome::Ok(None));
            }
            operations.push(LockOperation { process, lock, action, called, returned, outcome });
        }
        if self.rng(50) {
            without_ties(&mut operations);
        }
        for _ in 0..[0, 1, 1, 2][self.below(4) as usize] {
            self.change(&mut operations, semantics);
        }
        History::new(operations)
    }

    /// Changes one thing, so that the history may not fit any more.
    fn change(&mut self, operations: &mut Vec<LockOperation>, semantics: MutexSemantics) {
        if operations.len() < 2 {
            return;
        }
        let index = self.below(operations.len() as u64) as usize;
        let longer = self.below(4) * if self.rng(50) { 1 } else { 32 };
        let process = self.owner(3);
        let operation = &mut operations[index];
        let before = *operation;
        match self.below(5) {
            0 => {
                operations.remove(index);
                return;
            }
            1 => {
                operation.outcome = match operation.outcome {
                    OperationOutcome::Ok(_) => OperationOutcome::Fail,
                    _ if !operation.action.acquires() => OperationOutcome::Ok(None),
                    _ => OperationOutcome::Ok(Some(Token(longer % 32 + 1))),
                };
                operation.returned = operation.returned.or(Some(operation.called + longer));
            }
            2 => {
                if let OperationOutcome::Ok(Some(token)) = &mut operation.outcome {
                    token.0 = (token.0 + 4).saturating_sub(1 + longer % 32);
                }
            }
            3 => operation.called = operation.called.saturating_sub(longer),
            _ => operation.process = process,
        }
        // Changes that make the history malformed are taken back.
        if !is_well_formed(operations, semantics) {
            operations[index] = before;
        }
    }
}

/// Whether each operation makes sense, and each process does one at a time.
fn is_well_formed(operations: &[LockOperation], semantics: MutexSemantics) -> bool {
    let sensible = |one: &LockOperation| {
        let acquire = one.action.acquires();
        one.returned.is_none_or(|returned| returned >= one.called)
            && match one.outcome {
                OperationOutcome::Ok(token) => {
                    one.returned.is_some()
                        && (acquire || token.is_none())
                        && (token.is_some() || !acquire || !semantics.fenced)
                }
                OperationOutcome::Fail => {
                    one.returned.is_some() && one.action != LockAction::LeaseEnded
                }
                OperationOutcome::Unknown => true,
            }
    };
    let mut calls: Vec<&LockOperation> =
        operations.iter().filter(|one| one.action != LockAction::LeaseEnded).collect();
    calls.sort_by_key(|one| (one.process, one.lock, one.called));
    let apart = |pair: &[&LockOperation]| {
        let same = pair[0].process == pair[1].process && pair[0].lock == pair[1].lock;
        !same || pair[0].returned.is_some_and(|returned| returned <= pair[1].called)
    };
    operations.iter().all(sensible) && calls.windows(2).all(apart)
}

/// Moves calls and returns apart, in an order that their times allow.
fn without_ties(operations: &mut [LockOperation]) {
    for (index, operation) in (0..).zip(operations) {
        let instant = operation.action == LockAction::LeaseEnded
            && operation.returned == Some(operation.called);
        operation.called = operation.called * 32 + index * 2;
        operation.returned = match operation.returned {
            Some(_) if instant => Some(operation.called),
            returned => returned.map(|returned| returned * 32 + index * 2 + 1),
        };
    }
}

/// Returns the time from which a process can call; `None` if its last operation never returned.
fn free_from(
    operations: &[LockOperation],
    process: Owner,
    lock: LockId,
    action: LockAction,
) -> Option<u64> {
    let mut free = Some(0);
    if action == LockAction::LeaseEnded {
        return free;
    }
    for operation in operations {
        let own = operation.process == process && operation.lock == lock;
        if own && operation.action != LockAction::LeaseEnded {
            free = operation.returned;
            free?;
        }
    }
    free
}

impl Lock {
    fn is_held_by(&self, process: Owner) -> bool {
        self.holder.is_some_and(|(holder, _)| holder == process)
            || self.beside.iter().any(|(holder, _)| *holder == process)
    }

    fn share(
        &mut self,
        semantics: MutexSemantics,
        process: Owner,
        action: LockAction,
    ) -> OperationOutcome {
        let place = self.beside.iter().position(|(holder, _)| *holder == process);
        let done = OperationOutcome::Ok(None);
        match (action, place) {
            (LockAction::Release, Some(place)) => {
                self.beside.remove(place);
                done
            }
            (LockAction::Release, None) => OperationOutcome::Fail,
            (LockAction::LeaseEnded, _) => {
                self.beside.retain(|(holder, _)| *holder != process);
                done
            }
            _ if semantics.converts
                && place.is_some_and(|place| self.beside[place].1 != action.mode()) =>
            {
                let mode = action.mode();
                let others = self.beside.iter().filter(|(holder, _)| *holder != process);
                if !semantics.sharing.admits(mode, others.map(|(_, held)| *held)) {
                    return OperationOutcome::Fail;
                }
                let own = self.beside.iter_mut().filter(|(holder, _)| *holder == process);
                own.for_each(|(_, held)| *held = mode);
                done
            }
            _ => {
                let others = self.beside.iter().map(|(_, mode)| *mode);
                let fits = semantics.sharing.admits(action.mode(), others);
                if fits && (place.is_none() || semantics.reentrant) {
                    self.beside.push((process, action.mode()));
                    return done;
                }
                OperationOutcome::Fail
            }
        }
    }

    fn apply(
        &mut self,
        semantics: MutexSemantics,
        process: Owner,
        action: LockAction,
    ) -> OperationOutcome {
        if semantics.sharing != Sharing::Alone {
            return self.share(semantics, process, action);
        }
        let mine = self.is_held_by(process);
        match action {
            LockAction::Acquire if self.holder.is_none() || (mine && semantics.reentrant) => {
                self.token +=
                    u64::from(self.holder.is_none() || process.client.0.is_multiple_of(2));
                self.holder = Some((process, self.holder.map_or(1, |(_, depth)| depth + 1)));
                OperationOutcome::Ok(Some(Token(self.token)))
            }
            LockAction::Release if mine => {
                self.holder = self
                    .holder
                    .filter(|(_, depth)| *depth > 1)
                    .map(|(owner, depth)| (owner, depth - 1));
                OperationOutcome::Ok(None)
            }
            LockAction::LeaseEnded => {
                self.holder = self.holder.filter(|_| !mine);
                OperationOutcome::Ok(None)
            }
            _ => OperationOutcome::Fail,
        }
    }
}
