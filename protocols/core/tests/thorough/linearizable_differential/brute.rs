//! An exhaustive checker, which tries every order.

use locklab_contract::contract::{Mode, Sharing};
use locklab_contract::id::{LockId, Owner, Token};
use locklab_core::spec::linearizable::{
    History, LockAction, LockOperation, MutexSemantics, OperationOutcome,
};
use std::collections::BTreeMap;

/// A history, prepared for trying every order.
pub(crate) struct Brute<'a> {
    operations: &'a [LockOperation],
    semantics: MutexSemantics,
    events: Vec<(u64, bool, usize)>,
    /// The operations that come before each operation in every order.
    before: Vec<Vec<usize>>,
}

/// A lock that remembers every grant: the number of its hold, and its token.
#[derive(Clone, Default)]
struct State {
    holder: Option<Owner>,
    depth: u32,
    holds: u32,
    grants: Vec<(u32, Option<Token>)>,
    /// The holders of a lock that is shared, one entry for each permit.
    beside: Vec<(Owner, Mode)>,
}

/// The modes that go together, in the words of the lock manager.
const TOGETHER: [(Mode, &[Mode]); 6] = {
    use Mode::{
        ConcurrentRead as CR, ConcurrentWrite as CW, Exclusive as EX, Null as NL,
        ProtectedRead as PR, ProtectedWrite as PW,
    };
    [
        (NL, &[NL, CR, CW, PR, PW, EX]),
        (CR, &[NL, CR, CW, PR, PW]),
        (CW, &[NL, CR, CW]),
        (PR, &[NL, CR, PR]),
        (PW, &[NL, CR]),
        (EX, &[NL]),
    ]
};

impl<'a> Brute<'a> {
    /// Returns all calls and returns; calls come first at equal times.
    pub(crate) fn events(history: &History) -> Vec<(u64, bool, usize)> {
        let mut events = Vec::new();
        for (index, operation) in history.operations.iter().enumerate() {
            events.push((operation.called, false, index));
            events.extend(operation.returned.map(|returned| (returned, true, index)));
        }
        events.sort_unstable();
        events
    }

    /// Returns true if some process calls at the moment of its last return.
    pub(crate) fn touches(history: &History) -> bool {
        let operations = &history.operations;
        operations.iter().enumerate().any(|(index, one)| {
            operations.iter().enumerate().any(|(other_index, other)| {
                index != other_index
                    && one.process == other.process
                    && one.action != LockAction::LeaseEnded
                    && other.action != LockAction::LeaseEnded
                    && one.returned == Some(other.called)
            })
        })
    }

    pub(crate) fn new(history: &'a History, semantics: MutexSemantics) -> Self {
        let operations = &history.operations;
        let before = |later: usize| {
            let earlier = move |earlier: &usize| {
                let (one, two) = (&operations[*earlier], &operations[later]);
                let unknown = one.outcome == OperationOutcome::Unknown;
                let same = one.process == two.process
                    && one.lock == two.lock
                    && one.action != LockAction::LeaseEnded
                    && two.action != LockAction::LeaseEnded
                    && (one.called, *earlier) < (two.called, later);
                !unknown && (same || one.returned < Some(two.called))
            };
            (0..operations.len()).filter(earlier).collect()
        };
        let before = (0..operations.len()).map(before).collect();
        Self { operations, semantics, events: Self::events(history), before }
    }

    /// Returns true if the first events, this many, fit.
    pub(crate) fn fits(&self, events: usize) -> bool {
        let mut called = vec![false; self.operations.len()];
        let mut returned = vec![false; self.operations.len()];
        for (_, returns, index) in &self.events[..events] {
            match returns {
                false => called[*index] = true,
                true => {
                    returned[*index] = self.operations[*index].outcome != OperationOutcome::Unknown
                }
            }
        }
        self.try_all(&called, &returned, &mut vec![false; called.len()], &BTreeMap::new())
    }

    fn try_all(
        &self,
        called: &[bool],
        returned: &[bool],
        done: &mut Vec<bool>,
        states: &BTreeMap<LockId, State>,
    ) -> bool {
        if (0..done.len()).all(|index| done[index] || !returned[index]) {
            return true;
        }
        for index in 0..done.len() {
            let due = self.before[index].iter().all(|earlier| done[*earlier]);
            if done[index] || !called[index] || !due {
                continue;
            }
            let operation = &self.operations[index];
            let state = states.get(&operation.lock).cloned().unwrap_or_default();
            for next in self.results(&state, operation, returned[index]) {
                let mut states = states.clone();
                states.insert(operation.lock, next);
                done[index] = true;
                let fits = self.try_all(called, returned, done, &states);
                done[index] = false;
                if fits {
                    return true;
                }
            }
        }
        false
    }

    /// Returns the states that can follow; an operation that has not returned may do anything that
    /// is legal.
    fn results(&self, state: &State, operation: &LockOperation, returned: bool) -> Vec<State> {
        let process = operation.process;
        let mine = state.holder == Some(process);
        let outcome = if returned { operation.outcome } else { OperationOutcome::Unknown };
        let token = match outcome {
            OperationOutcome::Ok(token) => token.filter(|_| self.semantics.fenced),
            _ => None,
        };
        let (succeeds, fails) = match outcome {
            OperationOutcome::Ok(_) => (true, false),
            OperationOutcome::Fail => (false, true),
            OperationOutcome::Unknown => (true, true),
        };
        if self.semantics.sharing != Sharing::Alone {
            return self.shared_results(state, operation, succeeds, fails);
        }
        let mut results = Vec::new();
        match operation.action {
            LockAction::Acquire | LockAction::AcquireIn(_) => {
                let nested = mine && self.semantics.reentrant;
                if succeeds && (state.holder.is_none() || nested) {
                    results.extend(granted(state, process, token));
                }
                let other = state.holder.is_some() && !nested;
                if fails && (other || !self.semantics.busy_means_held) {
                    results.push(state.clone());
                }
            }
            LockAction::Release => {
                if succeeds && mine {
                    results.push(lowered(state, state.depth - 1));
                }
                if fails && !mine {
                    results.push(state.clone());
                }
            }
            LockAction::LeaseEnded if succeeds && mine => results.push(lowered(state, 0)),
            LockAction::LeaseEnded => results.push(state.clone()),
        }
        results
    }

    fn shared_results(
        &self,
        state: &State,
        operation: &LockOperation,
        succeeds: bool,
        fails: bool,
    ) -> Vec<State> {
        let LockOperation { process, action, .. } = *operation;
        let with = |beside: Vec<(Owner, Mode)>| State { beside, ..state.clone() };
        let place = state.beside.iter().position(|(owner, _)| *owner == process);
        let mut results = Vec::new();
        match action {
            LockAction::Acquire | LockAction::AcquireIn(_)
                if self.semantics.converts
                    && place.is_some_and(|place| state.beside[place].1 != action.mode()) =>
            {
                let mode = action.mode();
                let (own, others): (Vec<_>, Vec<_>) =
                    state.beside.iter().copied().partition(|(owner, _)| *owner == process);
                let fits = others.iter().all(|(_, held)| TOGETHER[mode as usize].1.contains(held));
                if succeeds && fits {
                    let own = own.iter().map(|_| (process, mode));
                    results.push(with(others.into_iter().chain(own).collect()));
                }
                if fails && !(fits && self.semantics.busy_means_held) {
                    results.push(state.clone());
                }
            }
            LockAction::Acquire | LockAction::AcquireIn(_) => {
                let mode = action.mode();
                let fits = match self.semantics.sharing {
                    Sharing::Permits(permits) => state.beside.len() < permits as usize,
                    _ => state.beside.iter().all(|(owner, held)| match *owner == process {
                        true => *held == mode,
                        false => TOGETHER[mode as usize].1.contains(held),
                    }),
                };
                let granted = fits && (place.is_none() || self.semantics.reentrant);
                if succeeds && granted {
                    results.push(with([&state.beside[..], &[(process, mode)]].concat()));
                }
                if fails && !(granted && self.semantics.busy_means_held) {
                    results.push(state.clone());
                }
            }
            LockAction::Release => match place {
                Some(place) if succeeds => {
                    let mut beside = state.beside.clone();
                    beside.remove(place);
                    results.push(with(beside));
                }
                None if fails => results.push(state.clone()),
                _ => {}
            },
            LockAction::LeaseEnded if !succeeds => results.push(state.clone()),
            LockAction::LeaseEnded => {
                let others = state.beside.iter().filter(|(owner, _)| *owner != process);
                results.push(with(others.copied().collect()));
            }
        }
        results
    }
}

fn lowered(state: &State, depth: u32) -> State {
    State { holder: state.holder.filter(|_| depth > 0), depth, ..state.clone() }
}

fn granted(state: &State, process: Owner, token: Option<Token>) -> Option<State> {
    let mut next = state.clone();
    if state.holder.is_none() {
        next.holds += 1;
    }
    for (hold, earlier) in &state.grants {
        let (Some(earlier), Some(token)) = (*earlier, token) else {
            continue;
        };
        if earlier > token || (earlier == token && *hold != next.holds) {
            return None;
        }
    }
    next.holder = Some(process);
    next.depth += 1;
    next.grants.push((next.holds, token));
    Some(next)
}
