//! What Locklab finds in a lock that declares neither promises nor models.

use super::quirky_lease::*;
use locklab::prelude::*;
use locklab_contract::model::ModelConfig;
use locklab_models::defaults::{derived_disk_loss, derived_models, walk_models, walk_steps};
use locklab_models::{CheckOutcome, CheckReport, Limits, ModelCheck};
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::search::standard::{Outcome, Scope};

fn lock<const QUIRK: u8>() -> RegisteredLock {
    locklab::locks![Quirky<QUIRK>].entries()[0].clone()
}

fn violated<const QUIRK: u8>() -> Vec<Guarantee> {
    match Scope::Random.search(&lock::<QUIRK>(), 1000) {
        Outcome::Passed => Vec::new(),
        Outcome::Failed(failures) => failures
            .iter()
            .inspect(|it| println!("{}", it.scenario.run::<Quirky<QUIRK>>(it.seed).story()))
            .map(|it| it.guarantee)
            .collect(),
        Outcome::Untested(why) => panic!("{why}"),
    }
}

fn check<const QUIRK: u8>(breadth: usize) -> CheckReport {
    let models = derived_models(lock::<QUIRK>().description(), Default::default());
    models[0].check(Limits { threads: 1, breadth, states: 60_000_000 }, &mut |_| true)
}

fn restart(when: &str, disk: &str) -> Scenario {
    let text = format!(
        "name = 'restart'\n[[fault]]\nwhen = '{when}'\ncrash = {{ target = 'servers', for = '1s', disk = '{disk}' }}"
    );
    Scenario::from_toml("restart.toml", &text).unwrap()
}

#[test]
fn a_lease_must_pass_on_but_may_expire_lazily() {
    assert_eq!(violated::<SOUND>(), []);
    assert_eq!(violated::<LAZY>(), []);
    assert_eq!(violated::<LEAKS>(), [Guarantee::Progress]);
}

#[test]
fn a_promise_is_added_or_dropped_in_a_line() {
    let defaults = Lease { lease: Duration::from_secs(1), quirk: SOUND }.default_promises();
    let added = Promise::of(Guarantee::LeaseKept, []);
    let edited = defaults.clone().without(Guarantee::NeverWasted).and(added.clone());
    assert_eq!(edited, [&defaults[..defaults.len() - 1], &[added]].concat());
}

#[test]
fn a_panic_fails_its_run_without_a_promise() {
    assert_eq!(violated::<PANICS>(), [Guarantee::Agreement]);
    let story = restart("5s", "kept").run::<Quirky<PANICS>>(1).story();
    assert!(
        story.contains("a panic in s1 at reports/tests/") && story.contains("a lock is held"),
        "{story}"
    );
}

#[test]
fn a_panic_is_a_crash_only_after_synced_data_was_lost() {
    let wiped = restart("5s", "wiped");
    let run = wiped.run::<Quirky<NEEDS_DISK>>(1);
    assert_eq!(run.broken_promises(), []);
    assert!(run.story().matches("this counts as a crash").count() > 1, "{}", run.story());
    let early = restart("1ms", "unsynced-lost");
    assert_eq!(early.run::<Quirky<NEEDS_DISK>>(1).broken_promises(), [Guarantee::Agreement]);
}

#[test]
fn a_servers_lost_disk_does_not_excuse_the_panic_of_a_client() {
    let wiped = restart("20s", "wiped");
    let run = wiped.run::<Quirky<CHECKS_TOKENS>>(1);
    assert_eq!(run.broken_promises(), [Guarantee::Agreement]);
    assert!(run.story().contains("an old token"), "{}", run.story());
    assert_eq!(restart("20s", "kept").run::<Quirky<CHECKS_TOKENS>>(1).broken_promises(), []);
}

#[test]
fn a_panic_in_a_continuation_is_a_counterexample() {
    let lock = Lease { lease: Duration::from_secs(10), quirk: TIRES };
    let mut model = ModelConfig::up_to_faults(lock, 2, 0).with_acquires(1, 2);
    model.watch = vec![Guarantee::Progress];
    let report =
        model.erased().check(Limits { threads: 1, breadth: 100_000, states: 1 }, &mut |_| true);
    let [(_, CheckOutcome::Broken { reason, .. })] = &report.outcomes[..] else {
        panic!("{report:?}")
    };
    assert!(reason.contains("too many attempts, in a fault-free continuation"), "{reason}");
}

#[test]
fn a_late_reply_alone_shows_a_deadline_beyond_that_of_the_server() {
    let late = |by: &str, more: &str| {
        let delay = format!("{{ from = 'servers', to = 'client 1', by = '{by}', for = '20s' }}");
        let text =
            format!("name = 'late'\nclients = 1\n[[fault]]\nwhen = '0s'\ndelay = {delay}\n{more}");
        Scenario::from_toml("late.toml", &text).unwrap()
    };
    // The client trusts half of the lease of 10 s.
    assert_eq!(late("4800ms", "").run::<Quirky<TRUSTS_LATE_GRANTS>>(1).broken_promises(), []);
    assert_eq!(late("6s", "").run::<Quirky<SOUND>>(1).broken_promises(), []);
    let other_pause = "[[fault]]\nwhen = '0s'\npause = { target = 'storage', for = '1s' }";
    for scenario in [late("5500ms", ""), late("5500ms", other_pause)] {
        let run = scenario.run::<Quirky<TRUSTS_LATE_GRANTS>>(1);
        assert_eq!(run.broken_promises(), [Guarantee::MutualExclusion]);
        assert!(run.story().contains("c1 trusts its lease of L1 for too long"), "{}", run.story());
    }
    // The lock promises nothing for a client that pauses, and the run has no second holder.
    let own_pause = other_pause.replace("storage", "client 1");
    let paused = late("5500ms", &own_pause);
    assert!(!paused.run::<Quirky<TRUSTS_LATE_GRANTS>>(1).is_broken(Guarantee::MutualExclusion));
}

#[test]
fn a_derived_model_finds_the_token_that_a_lost_disk_repeats() {
    let model = derived_disk_loss(lock::<SOUND>().description(), Default::default()).unwrap();
    let report = model.check(Limits { threads: 1, breadth: 500_000, states: 1 }, &mut |_| true);
    assert!(
        matches!(report.outcomes[..], [(Guarantee::TokenOrder, CheckOutcome::Broken { .. })]),
        "{report:?}"
    );
}

#[test]
fn a_panic_is_a_counterexample_of_both_searches_and_of_walks() {
    for breadth in [1, 1_000_000] {
        let outcomes = check::<PANICS>(breadth).outcomes;
        let is_panic = |it: &_| matches!(it, CheckOutcome::Broken { reason, .. } if reason.ends_with("a lock is held"));
        assert!(outcomes.iter().any(|(_, outcome)| is_panic(outcome)), "{outcomes:?}");
    }
    let models = walk_models(lock::<PANICS>().description(), Default::default());
    assert!(
        walk_steps(&models[0], 10_000, &mut |_| true)
            .broken
            .unwrap()
            .reason
            .ends_with("a lock is held")
    );
}

#[test]
fn a_run_that_does_not_repeat_says_where() {
    assert!(lock::<SOUND>().divergence().is_none());
    let divergence = lock::<RANDOM>().divergence().unwrap().to_string();
    assert!(
        divergence.contains("The first difference is that s1 sends Lock(Grant("),
        "{divergence}"
    );
    let story = restart("5s", "kept").run::<Quirky<RANDOM>>(1).story();
    assert!(
        story.contains("token-order violated") && story.contains("not reproducible"),
        "{story}"
    );
}

#[test]
fn idle_ticks_cost_a_model_no_faults() {
    let report = check::<TICKS>(1_000_000);
    assert_eq!(report.missed, []);
    assert!(
        report.outcomes.iter().all(|it| matches!(it.1, CheckOutcome::Exhausted { .. })),
        "{report:?}"
    );
}

#[test]
fn a_model_with_an_unbounded_counter_ends_without_a_verdict() {
    for breadth in [1, 20_000_000] {
        assert!(check::<COUNTS>(breadth).outcomes.iter().all(|it| it.1 == CheckOutcome::Stopped));
    }
}
