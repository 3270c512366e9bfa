//! Turns a recorded history into a run, so that it can be shown as a story and a diagram.

use locklab_contract::contract::{Guarantee, Observation};
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_core::spec::linearizable::{History, LockSemantics};
use locklab_sim::observer::Observer;
use locklab_sim::trace::Trace;
use locklab_sim::{Plan, RunOutcome};

/// Runs all monitors over a history whose linearizability verdict is already known.
///
/// Clients and locks must be numbered from 1 without gaps. Guarantees that the history says
/// nothing about are not exercised.
pub(crate) fn judged(history: &History, kind: LockSemantics, linearizable: Verdict) -> RunOutcome {
    let clients =
        history.operations.iter().map(|it| it.process.client.0 as usize).max().unwrap_or(0);
    let (semantics, plan) = (kind.for_monitors(), Plan { clients, ..Plan::default() });
    let mut observer = Observer::new(semantics, &plan, Some(Trace::kept())).without_history();
    let mut end = Time::ZERO;
    history.replay(semantics.sharing, &mut |at, Observation { node, event }| {
        observer.observe(at, node, event);
        end = at;
    });
    let mut outcome = observer.finish(0, 0, end, Vec::new());
    outcome.verdicts.insert(Guarantee::Linearizable, linearizable);
    if !history.has_exclusive_owners(kind) {
        let reason = "this kind of lock has no single owner";
        outcome.verdicts.insert(Guarantee::MutualExclusion, Verdict::not_exercised(reason));
    }
    outcome
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_history::{ReadOptions, RecordedHistory};

    fn read(text: &str) -> History {
        RecordedHistory::read(text, &ReadOptions::default()).expect("a history").timeline()
    }

    const OVERLAP: &str = r#"{"client":7,"lock":3,"action":"acquire","called":1,"returned":2,"outcome":"ok"}
{"client":9,"lock":3,"action":"acquire","called":3,"returned":4,"outcome":"ok"}
{"client":7,"lock":3,"action":"release","called":5,"returned":6,"outcome":"ok"}"#;

    #[test]
    fn a_release_may_have_the_same_timestamp_as_its_grant() {
        let coarse = r#"{"client":1,"lock":1,"action":"acquire","called":1,"returned":2,"outcome":"ok"}
{"client":1,"lock":1,"action":"release","called":2,"returned":3,"outcome":"ok"}
{"client":2,"lock":1,"action":"acquire","called":4,"returned":4,"outcome":"ok"}
{"client":2,"lock":1,"action":"release","called":4,"returned":4,"outcome":"ok"}
{"client":1,"lock":1,"action":"acquire","called":4,"returned":5,"outcome":"ok"}"#;
        let history = read(coarse);
        let outcome = judged(&history, "owner-aware-mutex".parse().expect("a kind"), Verdict::Held);
        assert_eq!(outcome.verdicts[&Guarantee::MutualExclusion], Verdict::Held);
    }

    #[test]
    fn two_holders_violate_a_mutex_but_not_a_semaphore() {
        let history = read(OVERLAP);
        let verdict = |kind: &str| {
            let outcome = judged(&history, kind.parse().expect("a kind"), Verdict::Held);
            outcome.verdicts[&Guarantee::MutualExclusion].clone()
        };
        assert!(verdict("owner-aware-mutex").is_broken());
        assert!(!verdict("semaphore:2").is_broken());
        assert!(verdict("read-write-lock").is_broken(), "both write");
        let reads = OVERLAP.replace(r#""acquire""#, r#""acquire","mode":"protected-read""#);
        let reads = read(&reads);
        let outcome = judged(&reads, "read-write-lock".parse().expect("a kind"), Verdict::Held);
        assert!(!outcome.verdicts[&Guarantee::MutualExclusion].is_broken(), "both read");
    }
}
