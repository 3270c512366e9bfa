//! Directed scenarios are valid, cover settings and promises, and find seeded bugs in a custom lock.

mod journal;
mod partitions;

use journal::{Bug, Journal};
use locklab_contract::contract::{Event, WorkEvent};
use locklab_contract::prelude::*;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_protocols::locks::ttl::Ttl;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::promise::promised;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::search::{BrokenPromise, draw_directed, first_finding};
use locklab_sim::Recording;
use locklab_sim::outcome::TraceEvent;

fn search(bug: Option<Bug>, runs: u64) -> Option<BrokenPromise> {
    first_finding(&Registry::empty().with(Journal { bug }), 1, runs, &mut || true)
}

fn assert_found(bug: Bug, guarantee: Guarantee, runs: u64) {
    let finding = search(Some(bug), runs).expect("the search finds the bug");
    assert_eq!(finding.guarantee, guarantee, "{}", finding.reason);
    let (lock, name) = (Journal { bug: Some(bug) }, &finding.scenario.name);
    assert!(name.starts_with("directed-") || name.starts_with("continued-"), "{name}");
    let alone = AnyLock::run(&lock, &finding.scenario, finding.seed, Recording::Nothing);
    assert!(alone.verdicts[&guarantee].is_broken(), "{name} does not replay");
}

#[test]
fn the_correct_lock_has_no_findings() {
    assert_eq!(search(None, 60), None);
}

#[test]
fn a_missing_sync_in_a_rare_step_is_found() {
    assert_found(Bug::CompactionIsNotSynced, Guarantee::TokenOrder, 300);
}

#[test]
fn a_missing_sync_that_needs_two_crashes_in_short_windows_is_found() {
    assert_found(Bug::RepeatedCompactionIsNotSynced, Guarantee::TokenOrder, 2_000);
}

#[test]
fn a_hang_outside_the_fairness_assumptions_is_found() {
    assert_found(Bug::DropsRequestsOfThirdClient, Guarantee::Progress, 300);
}

#[test]
fn a_directed_scenario_is_reproducible_and_survives_a_toml_round_trip() {
    for entry in Registry::builtin().entries() {
        for number in 1..=3 {
            let scenario = draw_directed(entry, number).expect("built-in locks can be surveyed");
            let text = scenario.to_toml();
            let read = Scenario::from_toml("directed.toml", &text);
            assert_eq!(read.as_ref().ok(), Some(&scenario), "{text}");
            assert!(scenario.is_for(entry.build(&scenario).as_ref()), "{text}");
            if number == 1 {
                assert_eq!(draw_directed(entry, number), Some(scenario));
            }
        }
    }
}

#[test]
fn every_pair_of_settings_is_changed_together() {
    let registry = Registry::builtin();
    let entry = registry.entry("shedlock").expect("a built-in lock");
    let lock = entry.description();
    let mut pairs = BTreeSet::new();
    for scenario in (1..=80).filter_map(|number| draw_directed(entry, number)) {
        let set = scenario.lock.of(lock);
        pairs.extend(
            set.keys().flat_map(|one| set.keys().map(|other| (one.clone(), other.clone()))),
        );
    }
    let keys = ["database_time", "keep_alive", "lock_at_least"].map(str::to_owned);
    for (one, other) in keys.iter().flat_map(|one| keys.iter().map(move |other| (one, other))) {
        assert!(pairs.contains(&(one.clone(), other.clone())), "{one} with {other}");
    }
}

#[test]
fn consul_is_run_where_it_promises_progress_despite_faults() {
    let registry = Registry::builtin();
    let entry = registry.entry("consul").expect("a built-in lock");
    let mut scenarios = (1..=90).filter_map(|number| draw_directed(entry, number));
    assert!(scenarios.any(|scenario| {
        let blocks = !scenario.lock.of(entry.description()).contains_key("blocking_queries");
        let cuts = scenario.faults.iter().any(|fault| fault.kind.harm().cuts);
        let promised = promised(entry.build(&scenario).as_ref(), &scenario);
        blocks && cuts && promised.contains(&Guarantee::Progress)
    }));
}

#[test]
fn a_survey_shows_the_steps_of_the_run() {
    let (lock, scenario) = (Ttl::default(), Scenario::new("survey"));
    let period = Time(1_000_000_000)..Time(5_000_000_000);
    let survey = AnyLock::survey(&lock, &scenario, 7, period.clone()).expect("a state machine");
    let trace = AnyLock::run(&lock, &scenario, 7, Recording::Everything).trace;
    let deliveries: Vec<_> = survey.values().filter(|kind| kind.sample.from.is_some()).collect();
    assert!(deliveries.len() >= 4, "{survey:?}");
    for step in deliveries.into_iter().map(|kind| kind.sample) {
        assert!(period.contains(&step.at));
        assert!(trace.iter().any(|entry| {
            entry.at == step.at
                && matches!(entry.what, TraceEvent::Delivered { to, .. } if to == step.node)
        }));
    }
}

#[test]
fn writers_downgrade_without_a_violation() {
    let text = "name = \"downgrades\"\n[workload]\nreads = 30\ndowngrades = true";
    let scenario = Scenario::from_toml("downgrades.toml", text).expect("a valid scenario");
    let registry = Registry::builtin();
    let build = |name| registry.build(name, &scenario).expect("a built-in lock");
    assert!(!scenario.is_for(build("ttl").as_ref()));
    for name in ["curator-read-write", "dlm"] {
        let outcome = build(name).run(&scenario, 1, Recording::Everything);
        for guarantee in [Guarantee::MutualExclusion, Guarantee::Linearizable, Guarantee::Progress]
        {
            assert_eq!(outcome.verdicts[&guarantee], Verdict::Held, "{name}: {guarantee}");
        }
        let events = outcome.trace.iter().filter_map(|entry| match &entry.what {
            TraceEvent::Seen(seen) if seen.node == ClientId(1).into() => Some(&seen.event),
            _ => None,
        });
        let mut after_write = events
            .skip_while(|event| !matches!(event, Event::Work(WorkEvent::Acknowledged { .. })))
            .filter(|event| matches!(event, Event::Lock(_)));
        let granted = LockEvent::Granted { lock: LockId(1), token: None };
        assert_eq!(after_write.next(), Some(&granted.into()), "{name}");
    }
}
