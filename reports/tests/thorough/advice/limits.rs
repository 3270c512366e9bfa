//! Compares the limit search with the closed forms and with the timed model.

use locklab_models::timed;
use locklab_scenarios::program;
use locklab_scenarios::questions::{Goals, Limit, Question, Setup, Subject, Task};
use locklab_scenarios::scenario::{Overrides, Scenario};
use std::time::Duration;

fn limit(lock: &str, row: Question, numbers: &Overrides) -> Option<Limit> {
    let entry =
        program::locks().entry(lock).expect("a known lock").deployed(&numbers.clone().into());
    let setup = Setup::of(&entry, Scenario::default());
    let task = Task { seed: 1, effort: Task::EFFORT, goals: Goals::Safety };
    Subject::new(&entry, &setup).search(row, task, &|| true).unfenced.limit
}

fn pause_limit(lock: &str, numbers: &Overrides) -> (f64, f64) {
    let limit = limit(lock, Question::HolderPauses, numbers)
        .unwrap_or_else(|| panic!("{lock} has no limit"));
    (limit.tolerated as f64 / 1e3, limit.breaks_at as f64 / 1e3)
}

/// Each closed form follows from the product's documented renewal interval.
#[test]
fn pause_limits_are_at_most_two_percent_below_the_closed_form() {
    type ClosedForm = fn(f64, f64) -> f64;
    let closed_forms: [(&str, ClosedForm); 10] = [
        ("redis-py", |lease, job| lease - job),
        ("pottery", |lease, job| lease - job),
        ("shedlock", |lease, job| lease - job),
        ("redisson", |lease, job| lease - job.min(lease / 3.0)),
        ("python-redis-lock", |lease, job| lease - job.min(lease * 0.67)),
        ("dynamodb", |lease, job| lease - job.min(lease / 4.0)),
        ("client-go", |lease, job| lease - job.min(lease * 2.0 / 15.0)),
        // A keep-alive is sent at the first 500 ms tick after a third of the lease.
        ("etcd", |lease, _| lease - ((lease / 3.0 / 0.5).floor() + 1.0) * 0.5),
        // Every request refreshes a ZooKeeper session, including the acquisition. It lasts at most 40 s.
        ("curator", |lease, job| lease.min(40.0) - job.min(lease.min(40.0) / 3.0)),
        ("consul", |lease, _| lease * 2.0 - lease / 2.0 + 15.0),
    ];
    for (lock, closed_form) in closed_forms {
        for (lease, job) in [(10.0, 0.01), (15.0, 11.0), (60.0, 25.0)] {
            let [lease_time, job_time] =
                [lease, job].map(|time| Some(Duration::from_secs_f64(time)));
            let conditions =
                Overrides { lease: lease_time, hold: job_time, ..Overrides::default() };
            let (expected, (tolerated, fails_at)) =
                (closed_form(lease, job), pause_limit(lock, &conditions));
            let found = format!(
                "{lock}, lease {lease}, job {job}: {tolerated}..{fails_at}, not {expected}"
            );
            assert!((expected * 0.98..=expected).contains(&tolerated), "{found}");
            assert!((tolerated..expected * 1.15).contains(&fails_at), "{found}");
        }
    }
}

/// On a slow network, retried renewals hide the regular interval.
#[test]
fn no_round_trip_time_lifts_a_limit_above_the_closed_form() {
    let closed_forms = [
        ("etcd", 39.5),
        ("etcd-mutex", 39.5),
        ("consul", 105.0),
        ("hazelcast", 55.0),
        ("curator", 39.0),
        ("redisson", 59.0),
        ("dynamodb", 59.0),
    ];
    for (lock, closed_form) in closed_forms {
        for millis in [150, 200, 300] {
            let conditions = Overrides {
                lease: Some(Duration::from_secs(60)),
                hold: Some(Duration::from_secs(1)),
                round_trip: Some(Duration::from_millis(millis)),
                ..Overrides::default()
            };
            let (tolerated, _) = pause_limit(lock, &conditions);
            let expected = closed_form * 0.85..=closed_form;
            assert!(expected.contains(&tolerated), "{lock} at {millis} ms: {tolerated}");
        }
    }
}

#[test]
fn clock_drift_lowers_the_limit_as_the_closed_form_predicts() {
    let lease = Some(Duration::from_secs(30));
    let (tolerated, _) =
        pause_limit("redisson", &Overrides { lease, clock_rate: Some(10), ..Overrides::default() });
    let expected = 30.0 / 1.1 - 10.0 / 0.9;
    assert!((expected * 0.98..=expected).contains(&tolerated), "{tolerated}");
}

/// The timed model covers every job length and every interleaving. Its pauses are whole ticks of
/// one second, and it widens each timer to half ticks, so it can fail half a tick early.
#[test]
fn the_timed_model_agrees_on_both_sides_of_the_limit() {
    let ttl = program::locks().entry("ttl").expect("it is built in").description();
    let model = &(ttl.borders)()[0];
    let lease = Some(Duration::from_secs(model.axes().lease.into()));
    let margin = ttl.settings.iter().find(|setting| setting.key == "drift_percent");
    let margin = margin.and_then(|setting| setting.default.parse().ok()).expect("a default margin");
    for drift in [0, 5] {
        let clock_rate = (drift > 0).then_some(drift);
        let conditions = Overrides { lease, hold: lease, clock_rate, ..Overrides::default() };
        let (tolerated, fails_at) = pause_limit("ttl", &conditions);
        let check = |ticks: f64| {
            timed::check(&model.erased_config(margin, drift, ticks as u16), 10_000_000, &mut |_| {
                true
            })
        };
        assert!(check((tolerated - 0.5).floor()).holds(), "{drift} %: {tolerated}");
        assert!(check(fails_at.ceil()).broken.is_some(), "{drift} %: {fails_at}");
        assert!(fails_at - tolerated < 0.1, "{drift} %: {tolerated}..{fails_at}");
    }
}

fn violation(lock: &str, row: Question, lease: f64, job: f64, round_trip: f64) -> Option<Limit> {
    let [lease, hold, round_trip] =
        [lease, job, round_trip].map(|time| Some(Duration::from_secs_f64(time)));
    limit(lock, row, &Overrides { lease, hold, round_trip, ..Overrides::default() })
}

/// ShedLock computes the expiry before it sends its statement, and waits indefinitely for a reply.
#[test]
fn a_fault_that_delays_a_grant_can_use_up_the_lease() {
    assert!(violation("shedlock", Question::ServerRestarts, 20.0, 0.05, 0.01).is_some());
    // The pool stops waiting for a restart after 30 s.
    assert_eq!(violation("shedlock", Question::ServerRestarts, 60.0, 0.05, 0.01), None);
    // The reference lock measures its validity from the request.
    assert_eq!(violation("ttl", Question::ServersPartitioned, 60.0, 0.05, 0.01), None);
}

#[test]
fn a_restart_is_observed_until_the_new_leader_expires_the_session() {
    assert!(violation("hazelcast", Question::ServerRestarts, 5.46, 23.0, 0.15).is_some());
}

#[test]
fn a_partition_that_is_shorter_than_the_lease_harms_a_leader_election() {
    let is_harmful = |lock, lease, job, round_trip| {
        violation(lock, Question::HolderPartitioned, lease, job, round_trip).map(|it| it.tolerated)
    };
    assert!(is_harmful("kubernetes-lease", 33.48, 23.5, 0.215).is_some_and(|it| it < 33_480));
    assert!(is_harmful("kubernetes-lease", 15.0, 10.0, 0.01).is_some_and(|it| it < 15_000));
}
