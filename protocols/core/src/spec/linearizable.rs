//! `linearizable`: the history of lock operations fits a sequential lock.
//!
//! Each operation of a history takes some time, from its call to its return. The history is
//! *linearizable* if one moment can be chosen for each operation, between its call and its
//! return, so that a sequential lock that does the operations at those moments gives the same
//! outcomes (Herlihy and Wing, "Linearizability: a correctness condition for concurrent objects",
//! 1990). A lock that grants twice, frees for a stranger, or hands out tokens in the wrong order
//! has a history for which no such choice exists, and no client can tell this from its own view.
//!
//! # The operations
//!
//! A process acquires and releases. An outcome may be *unknown*: such an operation takes effect at
//! any moment after its call, possibly long after its process gave it up, or never. The end of a
//! lease is an operation of its own, by the servers, that names the owner; without it, the next
//! grant would not fit. The loss of a lock in a server's crash is *not* the end of a lease: a
//! second grant then does not fit, and that is the finding.
//!
//! Operations at equal times count as concurrent, in both directions, except that each process does
//! its own operations in their order. Much can happen at one moment of simulated time, and an order
//! that the run did not force must not raise a false alarm.
//!
//! The token of a grant that no client saw constrains nothing: tokens may have gaps of any size.
//!
//! # Cores
//!
//! In general the problem is NP-complete, but it is easy where each read names its write (Gibbons
//! and Korach, "Testing shared memories", 1997). Locks are such a case, by this lemma of our own.
//!
//! Let the *core* of a critical section reach from the return of its acquire to the call of its
//! release, to the end of its lease if that begins earlier, or without end if there is neither.
//! Then the grants and releases of a plain mutex fit exactly when the cores of each lock are
//! pairwise disjoint. *Proof sketch*: the acquire takes effect at its return or before, the
//! release at its call or after, so the lock is held throughout the core whatever moments are
//! chosen: overlapping cores contradict the mutex. And if they do not overlap, choosing exactly
//! those two moments makes each hold its core. An acquire of unknown outcome that no release rests
//! on may never have taken effect, so it is dropped; a release of unknown outcome ends the core at
//! its call. The order of the cores is then the only order of the holds, along which tokens must
//! grow. ∎
//!
//! Where several may hold the lock at once, the same two moments settle it: each hold contains its core, so a lock
//! with modes fits exactly when no two cores overlap whose modes do not go together, and a semaphore when no more
//! cores are open at once than it has permits.
//!
//! So a sort and a sweep are enough (`direct`). Where the effect of an operation is ambiguous (that
//! module lists the cases), a search decides, after Wing and Gong, "Testing and verifying concurrent
//! objects", 1993, and Lowe, "Testing for linearizability", 2017. There are two of them. A history
//! that is complete is searched depth first, with a look at what comes later (`depth_first`). A run
//! that goes on is followed event by event, with all that its past allows (`search`). Each has a
//! budget of steps, and beyond it the answer is unknown, which never means that the history fits.
//!
//! Each lock is judged by itself: a history fits exactly when its part at each lock does (Herlihy
//! and Wing's locality).

#[cfg(test)]
mod cases;
mod depth_first;
mod direct;
mod edn;
mod explain;
mod history;
mod json;
mod json_records;
mod log;
mod mutex;
mod observations;
mod porcupine;
mod recorder;
mod search;
mod semantics;
mod source;
#[cfg(test)]
mod tests;

pub use edn::{EdnError, EdnProblem, parse_edn, read_edn};
pub use history::{History, LockAction, LockOperation, OperationOutcome};
pub use json::{JsonError, JsonProblem, read_json_lines, write_json_lines};
pub use json_records::{JsonFields, JsonRecords};
pub use log::HistoryLog;
pub use mutex::MutexSemantics;
pub use porcupine::{parse_porcupine, read_porcupine};
pub use recorder::Recorder;
pub use semantics::{LockSemantics, UnknownSemantics};
pub use source::{SourceError, SourceEvent, SourceHistory, SourceOperation, TimeParser};

use crate::id::LockId;
use depth_first::{BudgetExceeded, DepthFirst};
use direct::Swept;
use explain::{Cause, Facts, FailingOperation};
use history::Layout;
use search::{Search, Stop};

/// The limit of a search. It bounds the time as well, for a step is a piece of work of bounded size;
/// and unlike a clock it ends a search at the same place on every machine.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Budget {
    /// The number of steps that it may take, for each lock.
    pub steps: u64,
}

/// The budget for finding the words for a break that is certain.
const WORDS: Budget = Budget { steps: 20_000 };

impl Default for Budget {
    /// Returns fifty million steps: about a second of [`check`], which looks at one entry of a state
    /// in each.
    fn default() -> Self {
        Self { steps: 50_000_000 }
    }
}

impl Budget {
    /// One million steps: some seconds of a [`Recorder`], which makes a whole state in each.
    pub const OF_A_RUN: Self = Self { steps: 1_000_000 };

    /// Returns the reason of an unknown verdict after the budget is spent.
    fn spent(self, lock: LockId) -> String {
        format!(
            "the search at {lock} took more than its {} steps; a larger budget may decide it",
            self.steps
        )
    }
}

/// The verdict on a history.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum HistoryVerdict {
    /// Some order of the operations explains all of it.
    Fits,
    /// No order of the operations explains it.
    Broken {
        /// The length of the shortest prefix that does not fit, in calls and returns in the order
        /// of time (at equal times, calls count before returns). If a budget was spent on the way, a
        /// shorter one may exist.
        prefix: usize,
        /// The time of the last event of the prefix.
        at: u64,
        /// The reason why that event does not fit, in plain words.
        reason: String,
    },
    /// The check could not decide.
    Unknown {
        /// The cause, in plain words: a malformed history, or a budget that was spent.
        reason: String,
    },
}

/// Checks that a history fits the sequential lock of these semantics.
///
/// A history that may be one of a semaphore breaks no mutex: see [`History::semaphore`].
pub fn check(
    history: &History,
    semantics: impl Into<LockSemantics>,
    budget: Budget,
) -> HistoryVerdict {
    let semantics = semantics.into();
    let layout = match history.layout(semantics.mutex()) {
        Ok(layout) => layout,
        Err(reason) => return HistoryVerdict::Unknown { reason },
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
            match search.first_break(lock, end, budget.steps) {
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
                "this may be the history of a semaphore, which is to be judged as one, with the \
                 number of its permits; it does not fit a mutex: {reason}"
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

/// Returns the same verdict as [`check`] by the search that follows a run: slower, for comparison.
pub fn check_by_search(
    history: &History,
    semantics: MutexSemantics,
    budget: Budget,
) -> HistoryVerdict {
    let layout = match history.layout(semantics) {
        Ok(layout) => layout,
        Err(reason) => return HistoryVerdict::Unknown { reason },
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
