//! With their defaults, the fault tests and the model checker find the mistakes in a user's lock.

mod defaults;
mod known_bugs;
mod plain_tests;
mod quirky_lease;
mod quorum_lease;

use locklab::{FaultTests, Registry};
use locklab_contract::contract::Guarantee;
use locklab_contract::model::ModelSize;
use locklab_models::defaults::{derived_models, walk_models, walk_steps};
use locklab_models::{CheckOutcome, Limits, ModelCheck};
use quorum_lease::QuorumLease;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::{Mutex, PoisonError, RwLock};

/// The mistakes that violate safety and involve no clock.
const UNTIMED: [&str; 5] = ["no-sync", "equal-ballot", "count-votes", "stale-free", "forget-owner"];

/// The current mistake. It is not a setting of the lock, because a search varies those.
static MISTAKE: RwLock<&str> = RwLock::new("none");

fn has(mistake: &str) -> bool {
    *MISTAKE.read().unwrap() == mistake
}

fn with<T>(mistake: &'static str, test: impl FnOnce(Registry) -> T) -> T {
    static TURN: Mutex<()> = Mutex::new(());
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    *MISTAKE.write().unwrap() = mistake;
    test(locklab::locks![QuorumLease])
}

fn search_passes(mistake: &'static str, runs: Option<u64>, saved: &Path) -> bool {
    with(mistake, |locks| {
        let tests = FaultTests::of(locks).search(runs, saved);
        catch_unwind(AssertUnwindSafe(|| tests.run_all())).is_ok()
    })
}

fn failures(saved: &Path) -> usize {
    std::fs::read_dir(saved.join("quorum-lease")).map_or(0, Iterator::count)
}

#[test]
fn the_search_finds_and_saves_every_mistake() {
    for mistake in UNTIMED.into_iter().chain(["no-rearm", "wall-clock", "late-timer", "none"]) {
        let saved = tempfile::tempdir().unwrap();
        assert_eq!(search_passes(mistake, None, saved.path()), mistake == "none", "{mistake}");
        assert_eq!(failures(saved.path()), usize::from(mistake != "none"), "{mistake}");
    }
}

#[test]
fn a_saved_failure_runs_until_it_is_fixed() {
    let saved = tempfile::tempdir().unwrap();
    assert!(search_passes("no-rearm", Some(10), saved.path()), "ten runs miss it");
    assert!(!search_passes("no-rearm", None, saved.path()));
    assert!(!search_passes("no-rearm", Some(10), saved.path()));
    assert!(search_passes("none", Some(10), saved.path()));
}

#[test]
fn walks_find_every_untimed_mistake_of_a_lock_without_models() {
    let is_found = |locks: Registry| {
        let models = walk_models(locks.entries()[0].description(), ModelSize::default());
        models.iter().any(|model| walk_steps(model, 300_000, &mut |_| true).broken.is_some())
    };
    let all = UNTIMED.into_iter().chain(["none"]);
    assert_eq!(Vec::from_iter(all.filter(|mistake| with(mistake, is_found))), UNTIMED);
}

#[test]
fn a_derived_model_finds_a_lease_that_never_expires() {
    let hangs = |locks: Registry| {
        let models = derived_models(locks.entries()[0].description(), ModelSize::default());
        let limits = Limits { threads: 1, breadth: 2_000_000, states: 1 };
        let outcomes = models[1].check(limits, &mut |_| true).outcomes;
        outcomes.iter().any(|it| matches!(it, (Guarantee::Progress, CheckOutcome::Broken { .. })))
    };
    assert_eq!([with("no-rearm", hangs), with("none", hangs)], [true, false]);
}

#[test]
fn its_name_can_have_settings() {
    let scenario = locklab_scenarios::scenario::Scenario::default();
    with("none", |locks| {
        let promises = |name, scenario: &_| locks.build(name, scenario).unwrap().promises();
        let named = promises("quorum-lease:lease=3s", &scenario);
        assert_eq!(named, promises("quorum-lease", &scenario.clone().set("lease", "3s")));
        assert_ne!(named, promises("quorum-lease", &scenario));
    });
}

#[test]
fn a_cluster_without_roles_gets_the_faults_of_the_leader_on_each_server() {
    with("none", |locks| {
        let all = locklab_scenarios::catalogue::guests::catalogue_for(&locks).into_iter();
        let own = all.filter(|it| {
            it.name.starts_with("raft-figure-8") && it.is_for(&*locks.entries()[0].build(it))
        });
        let names = [1, 2, 3].map(|server| format!("raft-figure-8-led-by-{server}-of-3"));
        let own = Vec::from_iter(own);
        assert_eq!(Vec::from_iter(own.iter().map(|it| it.name.clone())), names);
        assert!(own[1].run::<QuorumLease>(1).hits.iter().all(|fault| fault.injected.is_some()));
        // The gate finds a scenario by its name.
        assert_eq!(
            locklab_scenarios::catalogue::guests::admit(
                locklab_scenarios::catalogue::find(&names[1]).unwrap(),
                &locks
            ),
            own[1]
        );
    });
}
