//! The TTL server follows its specification in the built-in scenarios. `raft_random` and
//! `two_phase_random` check the other two reference locks.

use locklab_protocols::contract::{Guarantee, Protocol};
use locklab_protocols::spec::Verdict;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::catalogue;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use rayon::prelude::*;

/// Returns false if the scenario does not run the lock with settings that have a specification.
fn check(registry: &Registry, name: &str, scenario: &Scenario) -> bool {
    let entry = registry.entry(name).expect("a built-in lock");
    if !scenario.is_for(&*entry.build(scenario)) {
        return false;
    }
    let description = entry.description();
    let build = description.build.expect("a state machine");
    let lock = build(description, &scenario.lock.of(description), scenario.servers);
    let lock = lock.expect("valid settings").checking_steps();
    if lock.specification().is_none() {
        return false;
    }
    let outcome = lock.run(scenario, 1, Recording::Nothing);
    let verdict = &outcome.verdicts[&Guarantee::Agreement];
    assert!(!matches!(verdict, Verdict::Broken { .. }), "{name} in {}: {verdict:?}", scenario.name);
    *verdict == Verdict::Held
}

#[test]
fn the_ttl_server_follows_its_specification() {
    let (registry, scenarios) = (Registry::shelf(), catalogue::all());
    for name in ["ttl", "ttl-watchdog"] {
        let checked = scenarios.par_iter().filter(|it| check(&registry, name, it)).count();
        assert!(checked > 50, "{name} was checked in only {checked} scenarios");
    }
}
