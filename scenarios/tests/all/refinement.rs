//! The servers of the reference locks follow their specifications in the built-in scenarios.

use locklab_contract::contract::{Guarantee, Protocol};
use locklab_core::spec::Verdict;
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
    let (registry, scenarios) = (Registry::builtin(), catalogue::all());
    for name in ["ttl", "ttl-watchdog"] {
        let checked = scenarios.par_iter().filter(|it| check(&registry, name, it)).count();
        assert!(checked > 50, "{name} was checked in only {checked} scenarios");
    }
}

#[test]
fn the_replicated_locks_follow_their_specifications_in_a_share_of_the_scenarios() {
    let registry = Registry::builtin();
    let mut scenarios = catalogue::all();
    scenarios.retain(|it| it.clients <= 5);
    for name in ["two-phase", "raft"] {
        let entry = registry.entry(name).unwrap();
        let promises_agreement = |it: &&Scenario| {
            locklab_scenarios::promise::promised(&*entry.build(it), it)
                .contains(&Guarantee::Agreement)
        };
        let share = Vec::from_iter(scenarios.iter().filter(promises_agreement).step_by(6));
        let checked = share.par_iter().filter(|it| check(&registry, name, it)).count();
        assert!(checked > 8, "{name} was checked in only {checked} scenarios");
    }
}

#[test]
fn a_share_of_the_drawn_scenarios_checks_steps_also_in_a_replay() {
    let registry = Registry::builtin();
    let entry = registry.entry("ttl").unwrap();
    let checks = |name: String| {
        let scenario = Scenario::new(&name);
        let lock = entry.build(&scenario);
        let (outcome, schedule) = lock.record_schedule(&scenario, 1, Recording::Nothing);
        assert_eq!(
            lock.replay(&scenario, &schedule, Recording::Nothing).verdicts,
            outcome.verdicts
        );
        let is_checked = outcome.verdicts[&Guarantee::Agreement] == Verdict::Held;
        let is_promised = lock.promises().iter().any(|it| it.guarantee == Guarantee::Agreement);
        assert_eq!(is_promised, is_checked);
        is_checked
    };
    assert!((3..20).contains(&(0..128).filter(|it| checks(format!("random-{it}"))).count()));
    assert!(!(0..32).any(|it| checks(format!("mine-{it}"))));
}
