//! Systems of every size that can be asked for.

use locklab_contract::model::ModelSize;
use locklab_models::{CheckOutcome, Limits, MAX_NODES, model_checks};
use locklab_protocols::locks::descriptions;
use std::collections::BTreeSet;

/// The first states are enough to see that a system of this size can be built, and that what happens
/// before the search can happen in it.
const FEW: Limits = Limits { threads: 1, breadth: 200, states: 200 };

#[test]
fn every_model_begins_at_every_size() {
    for servers in [None, Some(1), Some(2), Some(3), Some(4), Some(5)] {
        for clients in 2..=3 {
            if servers.unwrap_or(3) + clients + 1 > MAX_NODES {
                continue;
            }
            let checks =
                model_checks(&descriptions(), ModelSize { servers, clients: Some(clients) });
            for check in &checks {
                let found = check.check(FEW, &mut |_| true);
                assert!(found.unique > 1, "{}: {:?}", check.about(), found.outcomes);
            }
            let mut names = BTreeSet::new();
            let again = checks
                .iter()
                .map(|check| (check.protocol(), check.about()))
                .find(|name| !names.insert(name.clone()));
            assert_eq!(again, None, "{servers:?}");
        }
    }
}

/// A watched guarantee must be able to break, so what it is about must be able to happen: two owners
/// who follow each other, say. Else "exhausted" would say nothing.
/// Searches that are longer than this are looked at by whoever runs them.
#[test]
fn small_searches_try_what_they_watch() {
    let breadth = if std::env::var_os("LOCKLAB_FULL").is_some() { 40_000 } else { 10_000 };
    let short = Limits { threads: 2, breadth, states: 1 };
    let mut finished = 0;
    for check in model_checks(&descriptions(), ModelSize::default()) {
        let found = check.check(short, &mut |_| true);
        if found.outcomes.iter().any(|(_, outcome)| *outcome == CheckOutcome::Stopped) {
            continue;
        }
        finished += 1;
        let idle = |(_, outcome): &&(_, CheckOutcome)| {
            matches!(outcome, CheckOutcome::NotExercised { .. })
        };
        let idle: Vec<_> = found.outcomes.iter().filter(idle).collect();
        assert_eq!((&idle[..], &found.missed[..]), (&[][..], &[][..]), "{}", check.about());
    }
    assert!(finished > 10, "only {finished} came to their end");
}
