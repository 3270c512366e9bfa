//! A search includes schedules of changing partitions, for built-in and custom locks.

use super::journal::Journal;
use locklab_scenarios::promise::promised;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::search::generate;
use locklab_sim::Recording;
use locklab_sim::fault::{Cut, Fault, FaultDuration, FaultSpec, Target, Targets};
use locklab_sim::outcome::ineffective_fault;

/// Returns the schedules among the first `count` seeds that are reserved for them, with their seeds.
fn schedules(entry: &RegisteredLock, count: usize) -> impl Iterator<Item = (u64, Scenario)> {
    let seeds = (7..).step_by(8).take(count);
    let scenarios = seeds.map(|seed| (seed, generate(entry, seed)));
    scenarios.filter(|(seed, scenario)| scenario.name == format!("partitions-{seed}"))
}

/// Returns the nodes that a fault cuts off from the holder.
fn cut_from_holder(fault: &Fault) -> Option<&Targets> {
    match &fault.kind {
        FaultSpec::Cut(Cut { from, to, .. }) if *from == Target::Holder.into() => Some(to),
        _ => None,
    }
}

#[test]
fn a_schedule_is_reproducible_within_a_promise_and_fully_exercised() {
    let registry = Registry::builtin().with(Journal { bug: None });
    for name in ["redlock", "etcd", "dlm", "journal"] {
        let entry = registry.entry(name).expect("a registered lock");
        let schedules = Vec::from_iter(schedules(entry, 3));
        assert_eq!(schedules.len(), 3, "{name}");
        for (seed, scenario) in schedules {
            let (lock, text) = (entry.build(&scenario), scenario.to_toml());
            assert_eq!(generate(entry, seed), scenario);
            assert!(!promised(lock.as_ref(), &scenario).is_empty(), "{text}");
            let outcome = lock.run(&scenario, seed, Recording::Nothing);
            assert_eq!(ineffective_fault(&outcome.hits), None, "{text}");
            if name != "journal" {
                assert_eq!(Scenario::from_toml("partitions.toml", &text).ok(), Some(scenario));
            }
        }
    }
}

#[test]
fn a_renewing_holder_reaches_different_servers_in_consecutive_rounds() {
    let registry = Registry::builtin();
    let entry = registry.entry("redlock").expect("a built-in lock");
    assert!(schedules(entry, 12).any(|(_, scenario)| {
        let lock = entry.build(&scenario);
        let changes = |pair: &[Fault]| {
            let cuts = cut_from_holder(&pair[0]).zip(cut_from_holder(&pair[1]));
            let is_partial = |cut: &Targets| cut.0.len() < lock.servers();
            let gap = pair[1].when.delay().saturating_sub(pair[0].when.delay());
            pair[0].kind.lasting() == FaultDuration::For(gap)
                && cuts
                    .is_some_and(|(one, next)| one != next && is_partial(one) && is_partial(next))
        };
        lock.semantics().renews && scenario.faults.windows(2).any(changes)
    }));
}

#[test]
fn late_messages_still_reach_a_separated_leader() {
    let registry = Registry::builtin();
    let entry = registry.entry("raft").expect("a built-in lock");
    assert!(schedules(entry, 12).any(|(_, scenario)| {
        let mut kinds = scenario.faults.iter().map(|fault| &fault.kind);
        kinds.any(|kind| matches!(kind, FaultSpec::Reorder(_)))
            && kinds.any(
                |kind| matches!(kind, FaultSpec::Loss(loss) if loss.to == Target::Leader.into()),
            )
    }));
}
