//! Settings of locks that change how long something takes, which no verdict shows.

use locklab_scenarios::catalogue;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use locklab_sim::measures::Durations;

fn waits(lock: &str, scenario: &Scenario) -> Durations {
    let lock = Registry::builtin().entry(lock).expect("it is built in").build(scenario);
    lock.run(scenario, 1, Recording::Nothing).measures.acquire_latencies
}

fn named(name: &str) -> Scenario {
    catalogue::find(name).expect("it is in the catalogue")
}

/// Returns the number of grants in a scenario, and in the same with the usual settings.
fn grants_with_and_without(lock: &str, name: &str) -> (u64, u64) {
    let with = named(name);
    let without = Scenario { lock: Scenario::default().lock, ..with.clone() };
    (waits(lock, &with).count(), waits(lock, &without).count())
}

#[test]
fn with_checkpoints_a_lease_ends_though_leaders_change() {
    let longest = |name| waits("etcd", &named(name)).longest().expect("it serves").as_secs();
    assert!(longest("etcd-leaders-prolong-a-lease") > 60);
    let with = longest("etcd-lease-checkpoints");
    assert!((10..25).contains(&with), "{with} s");
}

#[test]
fn a_cache_of_the_owner_saves_a_round_trip() {
    let (with, without) = grants_with_and_without("etcd", "owner-cached");
    assert!(with * 10 > without * 11, "{with} and {without}");
}

#[test]
fn reads_that_lag_serve_fewer() {
    let (with, without) =
        grants_with_and_without("dynamodb", "dynamodb-eventually-consistent-reads");
    assert!(with < without, "{with} and {without}");
}

#[test]
fn readers_that_share_a_lock_get_more_done() {
    let (with, without) = grants_with_and_without("sqlserver", "database-shared-mode");
    assert!(with * 10 > without * 12, "{with} and {without}");
}

#[test]
fn etcd_grants_no_lease_under_two_seconds() {
    let waits = |lease| waits("etcd", &named("holder-gone").set("lease", lease));
    assert_eq!(waits("500ms"), waits("2s"));
    assert_ne!(waits("3s"), waits("2s"));
}

#[test]
fn a_leader_that_does_not_release_keeps_the_others_waiting_for_a_lease() {
    let longest = |releases: bool| {
        let mut scenario =
            Scenario::default().set_of("kubernetes-lease", "release_on_cancel", releases);
        scenario.workload.sections = Some(1);
        waits("kubernetes-lease", &scenario).longest().expect("it serves").as_secs()
    };
    assert!(longest(true) < 10 && longest(false) >= 10);
}

#[test]
fn times_that_client_go_refuses_are_refused() {
    for (setting, words) in [
        ("renew_deadline = \"10s\"", "shorter than the lease"),
        ("renew_deadline = \"1s\"", "longer than 1.2 retry periods"),
        ("retry_period = \"6s\"", "renew deadline divided by 1.2"),
    ] {
        let text = format!("name = \"times\"\n[lock.kubernetes-lease]\n{setting}");
        let error = Scenario::from_toml("times.toml", &text).expect_err("refused").to_string();
        assert!(error.starts_with("times.toml:3") && error.contains(words), "{error}");
    }
}
