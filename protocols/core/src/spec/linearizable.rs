//! `linearizable`: the history of lock operations is linearizable with respect to a sequential
//! lock.
//!
//! Each operation spans the time from its call to its return. A history is *linearizable* if each
//! operation can be assigned an instant in that span, such that a sequential lock that executes the
//! operations at those instants gives the same outcomes (Herlihy and Wing, "Linearizability: a
//! correctness condition for concurrent objects", 1990). No such assignment exists if a lock is
//! granted twice, is released by a non-owner, or issues tokens out of order, although no single
//! client can detect this.
//!
//! # Operations
//!
//! A process acquires and releases. An operation with an *unknown* outcome takes effect at any time
//! after its call, possibly long after the process gave up, or never. A lease expiry is a separate
//! operation by the servers that names the owner; without it, the next grant would be a violation.
//! Losing a lock in a server crash is *not* an expiry, so a second grant after such a loss is
//! reported.
//!
//! Operations with equal times are concurrent, except that each process's operations keep their
//! order. Many events can share one instant of simulated time, and an order that the run did not
//! force must not cause a false alarm.
//!
//! The token of a grant that no client received constrains nothing: tokens may have gaps of any
//! size.
//!
//! # Cores
//!
//! Checking linearizability is NP-complete in general, but easy if each read identifies its write
//! (Gibbons and Korach, "Testing shared memories", 1997). The following lemma, which is our own,
//! shows that locks are such a case.
//!
//! Let the *core* of a critical section extend from the return of its acquire to the call of its
//! release, or to the start of its lease expiry if that is earlier, or forever if there is neither.
//! Then the grants and releases of a plain mutex are linearizable if and only if the cores of each
//! lock are pairwise disjoint. *Proof sketch*: the acquire takes effect no later than its return,
//! and the release no earlier than its call, so the lock is held throughout the core under any
//! assignment, and overlapping cores contradict the mutex. If no cores overlap, choosing exactly
//! those two instants makes each hold equal to its core. An acquire of unknown outcome on which no
//! release depends may never have taken effect, so it is dropped; a release of unknown outcome ends
//! the core at its call. The order of the cores is then the only order of the holds, and tokens
//! must increase along it. ∎
//!
//! The same two instants decide shared locks, because each hold contains its core. A lock with
//! modes is linearizable if and only if no two cores with incompatible modes overlap, and a
//! semaphore if and only if the number of open cores never exceeds its permits.
//!
//! A sort and a sweep are therefore enough (`direct`). If the effect of an operation is ambiguous
//! (that module lists the cases), a search decides, following Wing and Gong, "Testing and verifying
//! concurrent objects", 1993, and Lowe, "Testing for linearizability", 2017. A complete history is
//! searched depth-first, with lookahead (`depth_first`). A run in progress is followed event by
//! event, keeping every possible state (`search`). Each search has a step limit. Beyond it the
//! verdict is unknown, which never counts as linearizable.
//!
//! Each lock is checked separately: a history is linearizable if and only if its subhistory for
//! each lock is (Herlihy and Wing's locality property).

#[cfg(test)]
mod cases;
mod depth_first;
mod direct;
mod explain;
mod history;
mod log;
mod mutex;
mod observations;
mod recorder;
mod search;
mod semantics;
#[cfg(test)]
mod tests;

pub use history::{History, LockAction, LockOperation, Malformed, OperationOutcome};
pub use log::HistoryLog;
pub use mutex::MutexSemantics;
pub use observations::Replay;
pub use recorder::Recorder;
pub use semantics::{LockSemantics, UnknownSemantics};

use depth_first::{BudgetExceeded, DepthFirst};
use direct::Swept;
use explain::{Cause, Facts, FailingOperation};
use history::Layout;
use locklab_contract::id::LockId;
use search::{Search, Stop};

/// The step limit of a search. Each step does bounded work, so this also bounds the time, and
/// unlike a timeout it stops a search at the same point on every machine.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Budget {
    /// The maximum number of steps for each lock.
    pub steps: u64,
}

/// The step limit for explaining a violation that is already certain.
const WORDS: Budget = Budget { steps: 20_000 };

impl Default for Budget {
    /// Returns fifty million steps: about a second of [`check`], which looks at one entry of a state
    /// in each.
    fn default() -> Self {
        Self { steps: 50_000_000 }
    }
}

impl Budget {
    /// One million steps, which takes a [`Recorder`] a few seconds.
    pub const OF_A_RUN: Self = Self { steps: 1_000_000 };

    /// Returns the reason for an unknown verdict when the limit is reached.
    fn spent(self, lock: LockId) -> String {
        format!(
            "the checker reached its limit of {} steps on {lock}; raise it with `--budget`",
            self.steps
        )
    }
}

/// The verdict on a history.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum HistoryVerdict {
    /// The history is linearizable.
    Fits,
    /// The history is not linearizable.
    Broken {
        /// The length of the shortest prefix that is not linearizable, counting calls and returns
        /// in time order (calls first at equal times). If a step limit was reached, a shorter
        /// prefix may exist.
        prefix: usize,
        /// The time of the last event of the prefix.
        at: u64,
        /// Why that event cannot be linearized.
        reason: String,
    },
    /// The check was inconclusive.
    Unknown {
        /// The cause: a malformed history, or a step limit that was reached.
        reason: String,
    },
}

/// Checks that a history is linearizable with respect to a sequential lock with these semantics.
///
/// A history that may belong to a semaphore is never reported as violating a mutex: see
/// [`History::semaphore`].
pub fn check(
    history: &History,
    semantics: impl Into<LockSemantics>,
    budget: Budget,
) -> HistoryVerdict {
    let semantics = semantics.into();
    let layout = match history.layout(semantics.mutex()) {
        Ok(layout) => layout,
        Err(malformed) => return HistoryVerdict::Unknown { reason: malformed.to_string() },
    };
    let swept = match semantics {
        LockSemantics::Mutex(_) | LockSemantics::Semaphore { .. } => {
            direct::sweep(&history.operations, &layout, semantics.mutex())
        }
        LockSemantics::Unowned | LockSemantics::Reentrant { .. } => {
            Swept { broken: None, handed_over: (0..).take(layout.locks.len()).collect() }
        }
    };
    let mut found = Found { broken: swept.broken, unjudged: None };
    if semantics.mutex().converts && !swept.handed_over.is_empty() {
        // The other search knows no holder that goes on in another mode.
        let end = found.broken.map_or(layout.events.len(), |(position, _)| position);
        let mutex = semantics.mutex();
        let searched = search_locks(history, &layout, mutex, budget, &swept.handed_over, end);
        found = Found { broken: searched.broken.or(found.broken), ..searched };
    } else if !swept.handed_over.is_empty() {
        let search = DepthFirst::new(history, &layout, semantics);
        for lock in swept.handed_over {
            let end = found.broken.map_or(layout.events.len(), |(position, _)| position);
            match search.first_violation(lock, end, budget.steps) {
                Ok(None) => {}
                Ok(Some((position, cause))) => {
                    let told = cause_in_words(history, &layout, semantics, lock, position);
                    found.broken = Some((position, told.unwrap_or(cause)));
                }
                Err(BudgetExceeded) => {
                    _ = found.unjudged.get_or_insert(layout.locks[lock as usize])
                }
            }
        }
    }
    let verdict =
        answer(history, &layout, found.broken, found.unjudged.map(|lock| budget.spent(lock)));
    match (verdict, semantics) {
        (HistoryVerdict::Broken { reason, .. }, mutex)
            if history.semaphore && !matches!(mutex, LockSemantics::Semaphore { .. }) =>
        {
            let reason = format!(
                "the history may belong to a semaphore; if so, check it with `--as semaphore:N`. \
                 It is not linearizable as a mutex: {reason}"
            );
            HistoryVerdict::Unknown { reason }
        }
        (verdict, _) => verdict,
    }
}

/// Returns the rule that the event at this position breaks, as the search that knows all that the
/// past allows sees it, if it can tell within a small budget.
fn cause_in_words(
    history: &History,
    layout: &Layout,
    semantics: LockSemantics,
    lock: u32,
    position: usize,
) -> Option<Cause> {
    let LockSemantics::Mutex(mutex) = semantics else { return None };
    let found = search_locks(history, layout, mutex, WORDS, &[lock], position + 1);
    found.broken.filter(|(broken, _)| *broken == position).map(|(_, cause)| cause)
}

/// Returns the same verdict as [`check`], using the slower incremental search. For differential
/// tests.
pub fn check_by_search(
    history: &History,
    semantics: MutexSemantics,
    budget: Budget,
) -> HistoryVerdict {
    let layout = match history.layout(semantics) {
        Ok(layout) => layout,
        Err(malformed) => return HistoryVerdict::Unknown { reason: malformed.to_string() },
    };
    let all: Vec<u32> = (0..).take(layout.locks.len()).collect();
    let found = search_locks(history, &layout, semantics, budget, &all, layout.events.len());
    answer(history, &layout, found.broken, found.unjudged.map(|lock| budget.spent(lock)))
}

/// Returns true if [`check`] decides this history without a search.
pub fn is_direct(history: &History, semantics: MutexSemantics) -> bool {
    history.layout(semantics).is_ok_and(|layout| {
        direct::sweep(&history.operations, &layout, semantics).handed_over.is_empty()
    })
}

/// The result of the search.
struct Found {
    /// The position of the first event that does not fit, and the rule that it breaks.
    broken: Option<(usize, Cause)>,
    /// The first lock whose budget was spent.
    unjudged: Option<LockId>,
}

/// Searches the events of these locks, up to the event at `end`.
fn search_locks(
    history: &History,
    layout: &Layout,
    semantics: MutexSemantics,
    budget: Budget,
    locks: &[u32],
    end: usize,
) -> Found {
    let mut found = Found { broken: None, unjudged: None };
    if locks.is_empty() {
        return found;
    }
    let mut searches = vec![None; layout.locks.len()];
    for lock in locks {
        searches[*lock as usize] = Some((Search::new(semantics), budget.steps));
    }
    let last = layout.last_events(history);
    let mut ids = vec![0; history.operations.len()];
    for (position, event) in layout.events.iter().enumerate().take(end) {
        let index = event.operation as usize;
        let slot = &mut searches[layout.lock[index] as usize];
        let Some((search, steps)) = slot else {
            continue;
        };
        let operation = &history.operations[index];
        let unknown = operation.outcome == OperationOutcome::Unknown;
        let mut end = Ok(());
        if !event.returns {
            ids[index] = search.called(operation.process, operation.action);
        }
        // An operation that will end as unknown may take effect late or never from its call on.
        if event.returns != unknown {
            end = search.returned(ids[index], operation.outcome, steps);
        }
        if last[layout.place[index] as usize] == Some(position) {
            search.gone(operation.process);
        }
        match end {
            Ok(()) => {}
            Err(Stop::Budget) => {
                *slot = None;
                found.unjudged.get_or_insert(layout.locks[layout.lock[index] as usize]);
            }
            Err(Stop::Broken(cause)) => {
                found.broken = Some((position, cause));
                break;
            }
        }
    }
    found
}

/// Builds the verdict, with a reason that is drawn from the events before the break.
fn answer(
    history: &History,
    layout: &Layout,
    broken: Option<(usize, Cause)>,
    unjudged: Option<String>,
) -> HistoryVerdict {
    let Some((position, cause)) = broken else {
        return unjudged.map_or(HistoryVerdict::Fits, |reason| HistoryVerdict::Unknown { reason });
    };
    let event = layout.events[position];
    let last = &history.operations[event.operation as usize];
    let mut facts = Facts::default();
    for event in &layout.events[..position] {
        let operation = &history.operations[event.operation as usize];
        if operation.lock != last.lock {
            continue;
        }
        let LockOperation { process, action, outcome, .. } = *operation;
        match event.returns {
            false => facts.called(process, action, event.at),
            true => facts.returned(process, action, outcome, event.at),
        }
    }
    let culprit = FailingOperation {
        process: last.process,
        lock: last.lock,
        called: last.called,
        returned: event.at,
        outcome: last.outcome,
    };
    let reason = facts.reason(&culprit, cause);
    HistoryVerdict::Broken { prefix: position + 1, at: event.at, reason }
}
