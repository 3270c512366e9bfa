//! Histories that were recorded elsewhere, as runs: so that every monitor sees them that can, and they can be
//! told as a story.

use locklab_protocols::contract::{
    Completion, Effects, Event, Guarantee, HostEvent, InputOf, LockEvent, Never, Node, Protocol,
    Semantics, Servers, Sharing, WorkEvent,
};
use locklab_protocols::id::{ClientId, LockId, NodeId, Owner, ServerId};
use locklab_protocols::spec::Verdict;
use locklab_protocols::spec::linearizable::{
    History, LockAction, LockOperation, LockSemantics, OperationOutcome,
};
use locklab_protocols::time::Time;
use locklab_sim::observer::Observer;
use locklab_sim::trace::Trace;
use locklab_sim::{Plan, RunOutcome};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

/// A lock of which nothing is known but its semantics.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct RecordedLock(Semantics);

/// Nobody: a history has no nodes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Nobody;

impl Node for Nobody {
    type Message = Never;
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, _: InputOf<Self>, _: &mut Effects<Self>) {}
}

impl Protocol for RecordedLock {
    type Message = Never;
    type Server = Nobody;
    type Client = Nobody;

    fn name(&self) -> &'static str {
        "recorded"
    }

    fn servers(&self) -> usize {
        0
    }

    fn server(&self, _: ServerId, (): &()) -> Nobody {
        Nobody
    }

    fn client(&self, _: ClientId, (): &()) -> Nobody {
        Nobody
    }

    fn owners(&self, _: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        Vec::new()
    }

    fn semantics(&self) -> Semantics {
        self.0
    }
}

/// Shows a history to all monitors, as if it were a run, of which `linearizable` is known. Clients and locks are
/// numbered in the order in which they come. What it cannot say anything of is not exercised; nor is what only a
/// mutex guarantees, if it is of another kind of lock.
pub fn judged(history: &History, kind: LockSemantics, linearizable: Verdict) -> RunOutcome {
    let (reentrant, fenced, sharing, is_mutex) = match kind {
        LockSemantics::Mutex(mutex) => (mutex.reentrant, mutex.fenced, mutex.sharing, true),
        LockSemantics::Reentrant { fenced, .. } => (true, fenced, Sharing::Alone, true),
        LockSemantics::Unowned | LockSemantics::Semaphore { .. } => {
            (false, false, Sharing::Alone, false)
        }
    };
    let lock = RecordedLock(Semantics { reentrant, fenced, sharing, ..Semantics::default() });
    let processes: BTreeSet<Owner> = history.operations.iter().map(|one| one.process).collect();
    let mut clients = BTreeMap::new();
    for process in &processes {
        let next = ClientId::at(clients.len());
        clients.entry(process.client).or_insert(next);
    }
    let plan = Plan { clients: clients.len(), ..Plan::default() };
    let mut observer =
        Observer::new(lock.semantics(), &plan, Some(Trace::kept())).without_history();
    let mut locks = BTreeMap::new();
    let mut lives = BTreeMap::new();
    let mut end = Time::ZERO;
    for (at, operation, returns) in in_order(history) {
        end = Time(at);
        let client = clients[&operation.process.client];
        let node = NodeId::Client(client);
        let life = operation.process.incarnation;
        if lives.insert(client, life) != Some(life) {
            observer.observe(end, node, HostEvent::Started(life).into());
        }
        let next = LockId::at(locks.len());
        let lock = *locks.entry(operation.lock).or_insert(next);
        let process = Owner { client, incarnation: life };
        if sharing == Sharing::Modes && !returns && operation.action.acquires() {
            let mode = operation.action.mode();
            observer.observe(end, node, WorkEvent::Chooses { lock, mode }.into());
        }
        if let Some(event) = event(operation, lock, process, returns) {
            observer.observe(end, node, event);
        }
    }
    let mut outcome = observer.finish(0, 0, end, Vec::new());
    outcome.verdicts.insert(Guarantee::Linearizable, linearizable);
    if !is_mutex || history.semaphore {
        let only = "several may have it at once, or anybody may give it back: it is no mutex";
        let verdict = Verdict::not_exercised(only.to_owned());
        outcome.verdicts.insert(Guarantee::MutualExclusion, verdict);
    }
    outcome
}

/// Calls and returns in the order of time. At the same time calls come before returns, as they may have been; but what
/// one process did stays in its order, for many a log has a coarse clock.
fn in_order(history: &History) -> Vec<(u64, &LockOperation, bool)> {
    let mut processes: BTreeMap<Owner, Vec<(u64, usize, bool)>> = BTreeMap::new();
    for (index, one) in history.operations.iter().enumerate() {
        let of_it = processes.entry(one.process).or_default();
        of_it.push((one.called, index, false));
        of_it.extend(one.returned.map(|at| (at, index, true)));
    }
    let mut waiting: Vec<_> = processes.into_values().collect();
    for events in &mut waiting {
        // The next one is the last.
        events.sort_unstable_by(|one, other| other.cmp(one));
    }
    let next = |events: &mut Vec<(u64, usize, bool)>, process: usize| {
        events.pop().map(|(at, index, returns)| Reverse((at, returns, index, process)))
    };
    let first =
        waiting.iter_mut().enumerate().filter_map(|(process, events)| next(events, process));
    let mut heads: BinaryHeap<_> = first.collect();
    let mut all = Vec::new();
    while let Some(Reverse((at, returns, index, process))) = heads.pop() {
        all.push((at, &history.operations[index], returns));
        heads.extend(next(&mut waiting[process], process));
    }
    all
}

fn event(operation: &LockOperation, lock: LockId, owner: Owner, returns: bool) -> Option<Event> {
    let LockOperation { action, outcome, .. } = *operation;
    Some(match (action, returns, outcome) {
        (LockAction::Acquire | LockAction::AcquireIn(_), false, _) => {
            WorkEvent::Acquires { lock }.into()
        }
        (LockAction::Release, false, _) => WorkEvent::Releases { lock }.into(),
        (action, true, OperationOutcome::Ok(token)) if action.acquires() => {
            LockEvent::Granted { lock, token }.into()
        }
        (LockAction::Acquire | LockAction::AcquireIn(_), true, outcome) => {
            LockEvent::Refused { lock, definite: outcome == OperationOutcome::Fail }.into()
        }
        (LockAction::Release, true, outcome) => {
            let outcome = match outcome {
                OperationOutcome::Ok(_) => Completion::Done,
                OperationOutcome::Fail => Completion::Failed,
                OperationOutcome::Unknown => Completion::Unknown,
            };
            LockEvent::Released { lock, outcome }.into()
        }
        (LockAction::LeaseEnded, true, _) => Event::LeaseEnded { lock, owner },
        (LockAction::LeaseEnded, false, _) => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_protocols::spec::linearizable::read_json_lines;

    const OVERLAP: &str = r#"{"client":7,"lock":3,"action":"acquire","called":1,"returned":2,"outcome":"ok"}
{"client":9,"lock":3,"action":"acquire","called":3,"returned":4,"outcome":"ok"}
{"client":7,"lock":3,"action":"release","called":5,"returned":6,"outcome":"ok"}"#;

    #[test]
    fn a_release_may_be_called_at_the_moment_of_the_grant() {
        let coarse = r#"{"client":1,"lock":1,"action":"acquire","called":1,"returned":2,"outcome":"ok"}
{"client":1,"lock":1,"action":"release","called":2,"returned":3,"outcome":"ok"}
{"client":2,"lock":1,"action":"acquire","called":4,"returned":4,"outcome":"ok"}
{"client":2,"lock":1,"action":"release","called":4,"returned":4,"outcome":"ok"}
{"client":1,"lock":1,"action":"acquire","called":4,"returned":5,"outcome":"ok"}"#;
        let history = read_json_lines(coarse).expect("a history");
        let outcome = judged(&history, "owner-aware-mutex".parse().expect("a kind"), Verdict::Held);
        assert_eq!(outcome.verdicts[&Guarantee::MutualExclusion], Verdict::Held);
    }

    #[test]
    fn two_holders_are_seen_in_a_mutex_and_allowed_in_a_semaphore() {
        let history = read_json_lines(OVERLAP).expect("a history");
        let verdict = |kind: &str| {
            let outcome = judged(&history, kind.parse().expect("a kind"), Verdict::Held);
            outcome.verdicts[&Guarantee::MutualExclusion].clone()
        };
        assert!(verdict("owner-aware-mutex").is_broken());
        assert!(!verdict("semaphore:2").is_broken());
        assert!(verdict("read-write-lock").is_broken(), "both write");
        let reads = OVERLAP.replace(r#""acquire""#, r#""acquire","mode":"protected-read""#);
        let reads = read_json_lines(&reads).expect("a history");
        let outcome = judged(&reads, "read-write-lock".parse().expect("a kind"), Verdict::Held);
        assert!(!outcome.verdicts[&Guarantee::MutualExclusion].is_broken(), "both read");
    }
}
