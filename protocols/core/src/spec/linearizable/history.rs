//! Histories of a lock: operations with their calls, returns and outcomes.

use super::mutex::MutexSemantics;
use super::semantics::LockSemantics;
use locklab_contract::contract::Mode;
use locklab_contract::id::{LockId, Owner, Token};
use locklab_contract::time::Time;
use std::collections::BTreeMap;

/// The kind of an operation on a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LockAction {
    /// A process requests the lock.
    Acquire,
    /// A process releases the lock.
    Release,
    /// The servers expire the named owner's lease. This has no effect if that owner does not hold
    /// the lock.
    LeaseEnded,
    /// A process requests the lock in a non-exclusive mode.
    AcquireIn(Mode),
}

impl LockAction {
    /// Returns the acquire in this mode.
    pub fn acquire_in(mode: Mode) -> Self {
        if mode == Mode::Exclusive { Self::Acquire } else { Self::AcquireIn(mode) }
    }

    /// Returns the action for a name that checkers and libraries use, such as `lock`, `try-lock`,
    /// `RLock` or `unlock`. Letter case, `-` and `_` are ignored.
    pub fn from_word(word: &str) -> Option<Self> {
        let letters = word.chars().filter(char::is_ascii_alphanumeric);
        let word: String = letters.map(|letter| letter.to_ascii_lowercase()).collect();
        Some(match word.as_str() {
            "acquire" | "lock" | "trylock" | "tryacquire" | "writelock" | "lockwrite"
            | "acquirewrite" | "wlock" => Self::Acquire,
            "readlock" | "lockread" | "acquireread" | "rlock" | "tryrlock" | "lockshared"
            | "acquireshared" => Self::AcquireIn(Mode::ProtectedRead),
            "release" | "unlock" | "writeunlock" | "unlockwrite" | "releasewrite" | "wunlock"
            | "readunlock" | "unlockread" | "releaseread" | "runlock" | "unlockshared"
            | "releaseshared" => Self::Release,
            _ => return None,
        })
    }

    /// Returns true for an acquire in any mode.
    pub fn acquires(self) -> bool {
        matches!(self, Self::Acquire | Self::AcquireIn(_))
    }

    /// Returns the requested mode.
    pub fn mode(self) -> Mode {
        if let Self::AcquireIn(mode) = self { mode } else { Mode::Exclusive }
    }
}

/// The outcome of an operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum OperationOutcome {
    /// The operation took effect between its call and its return. An acquire may carry its token.
    Ok(Option<Token>),
    /// The operation had no effect. A failed release also implies that its process did not hold the
    /// lock.
    Fail,
    /// The operation may take effect at any moment after its call, even after its return, or never.
    Unknown,
}

/// One operation on one lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LockOperation {
    /// The process that called it; for [`LockAction::LeaseEnded`], the owner of the lease.
    pub process: Owner,
    /// The lock. Each lock is checked separately.
    pub lock: LockId,
    /// The kind of the operation.
    pub action: LockAction,
    /// The time of the call, in nanoseconds (or steps: only the order counts).
    pub called: u64,
    /// The time of the return; for an unknown outcome, when the caller gave up, if it ever did.
    pub returned: Option<u64>,
    /// The outcome, as the caller knows it.
    pub outcome: OperationOutcome,
}

/// A history. Operations may be in any order, except that one process's operations with equal times
/// must be in execution order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct History {
    /// The operations on all locks.
    pub operations: Vec<LockOperation>,
    /// True if the recorded acquires suggest that the locks are semaphores. Two simultaneous
    /// holders may then be legal, and a history does not record the number of permits. A history
    /// that is not linearizable as a mutex is therefore inconclusive until it is checked as a
    /// semaphore.
    pub semaphore: bool,
}

/// A call or a return, at its place in the order of all of them.
///
/// At equal times, calls come before returns. This makes them concurrent, and it makes each prefix
/// of a history that fits fit as well.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Event {
    pub(super) at: u64,
    pub(super) returns: bool,
    pub(super) operation: u32,
}

/// A history whose form was checked, laid out for the checkers.
#[derive(Debug)]
pub(super) struct Layout {
    /// All calls and returns in their order.
    pub(super) events: Vec<Event>,
    /// The number of the lock of each operation.
    pub(super) lock: Vec<u32>,
    /// The number of the process of each operation, at its lock.
    pub(super) place: Vec<u32>,
    /// The locks by number.
    pub(super) locks: Vec<LockId>,
    /// The number of pairs of process and lock.
    pub(super) places: usize,
}

/// An assumption of the checker that a history violates.
#[derive(Debug, thiserror::Error)]
pub(super) enum MalformedHistory {
    #[error("more than 2^32 operations")]
    TooLong,
    #[error("operation {number} ({name}): {flaw}")]
    Operation { number: usize, name: String, flaw: &'static str },
    #[error(
        "{name} was called at {called}, before the operation called at {earlier} had returned; a \
         process can have only one open operation per lock"
    )]
    Overlap { index: usize, name: String, called: Time, earlier: Time },
}

/// An operation that keeps a history from being checked, by its index.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Malformed {
    /// The first operation that is invalid by itself.
    Operation(usize),
    /// Without such an operation: the earliest call by a process that has an open one on that lock.
    Overlap(usize),
}

impl History {
    /// Creates a history of these operations.
    pub fn new(operations: Vec<LockOperation>) -> Self {
        Self { operations, semaphore: false }
    }

    /// Returns the prefix with the first `count` calls and returns, in time order (calls first at
    /// equal times). An operation that returns later has an unknown outcome in the prefix.
    #[must_use]
    pub fn first_events(&self, count: usize) -> Self {
        let calls =
            self.operations.iter().enumerate().map(|(index, one)| (one.called, false, index));
        let returns = self.operations.iter().enumerate();
        let returns = returns.filter_map(|(index, one)| Some((one.returned?, true, index)));
        let mut events: Vec<(u64, bool, usize)> = calls.chain(returns).collect();
        events.sort_unstable();
        let mut included = vec![[false; 2]; self.operations.len()];
        for (_, returns, index) in events.into_iter().take(count) {
            included[index][usize::from(returns)] = true;
        }
        let called = self.operations.iter().zip(included).filter(|(_, [called, _])| *called);
        let operations = called.map(|(operation, [_, returned])| match returned {
            true => *operation,
            false => {
                LockOperation { returned: None, outcome: OperationOutcome::Unknown, ..*operation }
            }
        });
        Self { operations: operations.collect(), semaphore: self.semaphore }
    }

    /// Returns the operation because of which [`check`](super::check) rejects the history, if any.
    pub fn malformed(&self, semantics: LockSemantics) -> Option<Malformed> {
        Some(match self.layout(semantics.mutex()).err()? {
            MalformedHistory::TooLong => Malformed::Operation(self.operations.len() - 1),
            MalformedHistory::Operation { number, .. } => Malformed::Operation(number - 1),
            MalformedHistory::Overlap { index, .. } => Malformed::Overlap(index),
        })
    }

    /// Lays the history out, if it satisfies the assumptions of the checker.
    pub(super) fn layout(&self, semantics: MutexSemantics) -> Result<Layout, MalformedHistory> {
        let count = self.operations.len();
        let mut events = Vec::with_capacity(count * 2);
        for (index, operation) in self.operations.iter().enumerate() {
            let number = u32::try_from(index).map_err(|_| MalformedHistory::TooLong)?;
            if let Some(flaw) = flaw(operation, semantics) {
                return Err(MalformedHistory::Operation {
                    number: index + 1,
                    name: name(operation),
                    flaw,
                });
            }
            events.push(Event { at: operation.called, returns: false, operation: number });
            if let Some(at) = operation.returned {
                events.push(Event { at, returns: true, operation: number });
            }
        }
        events.sort();
        let mut layout = Layout {
            events,
            lock: Vec::with_capacity(count),
            place: Vec::with_capacity(count),
            locks: Vec::new(),
            places: 0,
        };
        self.number(&mut layout);
        self.one_at_a_time(&layout)?;
        Ok(layout)
    }

    /// Gives each lock, and each process at each lock, a small number.
    fn number(&self, layout: &mut Layout) {
        let mut locks = BTreeMap::new();
        let mut places = BTreeMap::new();
        for operation in &self.operations {
            let lock = *locks.entry(operation.lock).or_insert_with(|| {
                layout.locks.push(operation.lock);
                layout.locks.len() as u32 - 1
            });
            let next = places.len() as u32;
            let place = *places.entry((lock, operation.process)).or_insert(next);
            layout.lock.push(lock);
            layout.place.push(place);
        }
        layout.places = places.len();
    }

    /// Checks that no process calls an operation before its last one on that lock has returned.
    fn one_at_a_time(&self, layout: &Layout) -> Result<(), MalformedHistory> {
        const NONE: u32 = u32::MAX;
        let mut open = vec![NONE; layout.places];
        for event in &layout.events {
            let operation = &self.operations[event.operation as usize];
            if operation.action == LockAction::LeaseEnded {
                continue;
            }
            let slot = &mut open[layout.place[event.operation as usize] as usize];
            if event.returns {
                if *slot == event.operation {
                    *slot = NONE;
                }
                continue;
            }
            if *slot != NONE && self.operations[*slot as usize].returned != Some(event.at) {
                return Err(MalformedHistory::Overlap {
                    index: event.operation as usize,
                    name: name(operation),
                    called: Time(event.at),
                    earlier: Time(self.operations[*slot as usize].called),
                });
            }
            *slot = event.operation;
        }
        Ok(())
    }
}

impl Layout {
    /// Returns for each process at each lock the position of the last event of its own operations.
    pub(super) fn last_events(&self, history: &History) -> Vec<Option<usize>> {
        let mut last = vec![None; self.places];
        for (position, event) in self.events.iter().enumerate() {
            let index = event.operation as usize;
            if history.operations[index].action != LockAction::LeaseEnded {
                last[self.place[index] as usize] = Some(position);
            }
        }
        last
    }
}

/// Returns an operation in words: `c1's acquire of L1`.
pub(super) fn name(operation: &LockOperation) -> String {
    let action = match operation.action {
        LockAction::Acquire | LockAction::AcquireIn(_) => "acquire",
        LockAction::Release => "release",
        LockAction::LeaseEnded => "lease expiry",
    };
    format!("{}'s {action} of {}", operation.process, operation.lock)
}

/// Returns a flaw of one operation by itself, if it has one.
fn flaw(operation: &LockOperation, semantics: MutexSemantics) -> Option<&'static str> {
    let acquire = operation.action.acquires();
    match (operation.outcome, operation.returned) {
        (_, Some(returned)) if returned < operation.called => Some("it returned before its call"),
        (OperationOutcome::Ok(_) | OperationOutcome::Fail, None) => {
            Some("it has an outcome but no return")
        }
        (OperationOutcome::Fail, _) if operation.action == LockAction::LeaseEnded => {
            Some("a lease expiry cannot fail; omit one that did not happen")
        }
        (OperationOutcome::Ok(Some(_)), _) if !acquire => Some("only an acquire carries a token"),
        (OperationOutcome::Ok(None), _) if acquire && semantics.fenced => {
            Some("a grant of a fenced lock must carry its token")
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::id::{ClientId, Incarnation};

    fn operation(
        client: u32,
        action: LockAction,
        called: u64,
        returned: Option<u64>,
        outcome: OperationOutcome,
    ) -> LockOperation {
        let process = Owner { client: ClientId(client), incarnation: Incarnation(1) };
        LockOperation { process, lock: LockId(1), action, called, returned, outcome }
    }

    fn flaw_of(operations: &[LockOperation], semantics: MutexSemantics) -> String {
        History::new(operations.to_vec()).layout(semantics).map(|_| ()).unwrap_err().to_string()
    }

    #[test]
    fn names_what_it_cannot_judge() {
        let ok = OperationOutcome::Ok(None);
        let backwards = operation(1, LockAction::Acquire, 5, Some(4), ok);
        assert!(flaw_of(&[backwards], MutexSemantics::PLAIN).contains("returned before its call"));
        let endless = operation(1, LockAction::Release, 5, None, OperationOutcome::Fail);
        assert!(flaw_of(&[endless], MutexSemantics::PLAIN).contains("no return"));
        let failed = operation(1, LockAction::LeaseEnded, 5, Some(6), OperationOutcome::Fail);
        assert!(flaw_of(&[failed], MutexSemantics::PLAIN).contains("cannot fail"));
        let token =
            operation(1, LockAction::Release, 5, Some(6), OperationOutcome::Ok(Some(Token(1))));
        assert!(flaw_of(&[token], MutexSemantics::PLAIN).contains("only an acquire"));
        let bare = operation(1, LockAction::Acquire, 5, Some(6), ok);
        assert!(flaw_of(&[bare], MutexSemantics::FENCED).contains("must carry its token"));
    }

    #[test]
    fn one_operation_at_a_time_unless_they_touch() {
        let ok = OperationOutcome::Ok(None);
        let first = operation(1, LockAction::Acquire, 0, Some(5), ok);
        let touching = operation(1, LockAction::Release, 5, Some(6), ok);
        let overlapping = operation(1, LockAction::Release, 4, Some(6), ok);
        let other = operation(2, LockAction::Release, 4, Some(6), ok);
        assert!(History::new(vec![first, touching]).layout(MutexSemantics::PLAIN).is_ok());
        assert!(History::new(vec![first, other]).layout(MutexSemantics::PLAIN).is_ok());
        assert!(
            flaw_of(&[first, overlapping], MutexSemantics::PLAIN).contains("one open operation")
        );
        // An operation that was never given up is still open.
        let unknown = operation(1, LockAction::Acquire, 0, None, OperationOutcome::Unknown);
        assert!(
            flaw_of(&[unknown, touching], MutexSemantics::PLAIN).contains("one open operation")
        );
        let given_up = operation(1, LockAction::Acquire, 0, Some(3), OperationOutcome::Unknown);
        assert!(History::new(vec![given_up, touching]).layout(MutexSemantics::PLAIN).is_ok());
    }

    #[test]
    fn calls_come_before_returns_of_the_same_moment() {
        let ok = OperationOutcome::Ok(None);
        let operations = vec![
            operation(1, LockAction::Acquire, 0, Some(5), ok),
            operation(2, LockAction::Acquire, 5, Some(5), ok),
        ];
        let layout = History::new(operations).layout(MutexSemantics::PLAIN).unwrap();
        let order: Vec<_> =
            layout.events.iter().map(|event| (event.operation, event.returns)).collect();
        assert_eq!(order, [(0, false), (1, false), (0, true), (1, true)]);
    }
}
