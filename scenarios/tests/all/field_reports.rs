//! Public incident reports, written as scenarios: each must give the result seen in the field.

use locklab_contract::contract::Guarantee::{self, MutualExclusion, NoLostUpdate, Progress};
use locklab_contract::goal::Goal;
use locklab_core::spec::Verdict;
use locklab_scenarios::judge::{Expectations, Totals, judge};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{KnownLocks, Scenario};
use locklab_sim::{Recording, RunOutcome};
use std::time::Duration;

macro_rules! report {
    ($name:literal, $lock:literal) => {
        scenario(include_str!(concat!("../field_reports/", $name, ".toml")), $lock)
    };
}

/// Reads a scenario whose settings are meant for one lock.
fn scenario(text: &str, lock: &str) -> Scenario {
    Scenario::from_toml_for("report.toml", text, &KnownLocks::builtin().for_these(&[lock]))
        .expect("a valid scenario")
}

/// Runs a few seeds, and checks that the result agrees with the lock's promises.
fn runs(scenario: &Scenario, lock: &str) -> Vec<RunOutcome> {
    let lock = Registry::builtin().build(lock, scenario).expect("a built-in lock");
    assert_eq!(scenario.why_not_for(lock.as_ref()), None);
    let runs: Vec<_> = (1..=3).map(|seed| lock.run(scenario, seed, Recording::Nothing)).collect();
    let totals = runs.iter().cloned().map(Totals::of).fold(Totals::default(), Totals::merge);
    for cell in judge(&Expectations::of(lock.as_ref(), scenario), &totals) {
        assert!(cell.assessment.is_fine(), "{}: {}", cell.protocol, cell.assessment);
    }
    runs
}

fn violations(run: &RunOutcome) -> Vec<Guarantee> {
    let broken = run.verdicts.iter().filter(|(_, verdict)| verdict.is_broken());
    broken.map(|(guarantee, _)| *guarantee).collect()
}

#[test]
fn a_former_leader_that_keeps_working_overlaps_with_the_next() {
    let mut scenario = report!("former-leader-keeps-working", "kubernetes-lease");
    for run in runs(&scenario, "kubernetes") {
        assert_eq!(violations(&run), [MutualExclusion, NoLostUpdate]);
    }
    // The overlap does not depend on a write, and a quick shutdown avoids it.
    scenario.expect.clear();
    scenario.workload.hold = Duration::from_secs(3600).into();
    for (seconds, expected) in [(15, &[MutualExclusion][..]), (1, &[])] {
        scenario.workload.works_on = Duration::from_secs(seconds);
        for run in runs(&scenario, "kubernetes") {
            assert_eq!(violations(&run), expected);
        }
    }
}

#[test]
fn a_scheduler_that_skips_every_job_makes_no_progress() {
    for run in runs(&report!("cron-locked-out-for-a-day", "shedlock"), "cron") {
        assert_eq!(violations(&run), [Progress]);
    }
}

#[test]
fn a_standby_behind_a_healthy_leader_is_correct() {
    for lock in ["kubernetes", "etcd", "postgres", "ttl-watchdog"] {
        for run in runs(&report!("healthy-leader-and-standby", "ttl"), lock) {
            assert_eq!(violations(&run), [], "{lock}");
            assert_eq!(run.verdicts[&Progress], Verdict::Held, "{lock}");
            assert_eq!(run.verdicts[&MutualExclusion], Verdict::Held, "{lock}");
        }
    }
}

#[test]
fn a_lock_without_renewal_deposes_a_healthy_leader() {
    for run in runs(&report!("healthy-leader-and-standby", "ttl"), "ttl") {
        assert_eq!(violations(&run), [Progress]);
    }
}

#[test]
fn a_leader_that_resumes_its_lease_is_linearizable() {
    let scenario = report!("api-server-away", "kubernetes");
    for run in runs(&scenario, "kubernetes") {
        assert!(run.goals.contains(&Goal::LossTold));
        assert_eq!(violations(&run), []);
        assert_eq!(run.verdicts[&Guarantee::Linearizable], Verdict::Held);
    }
    let resumes = scenario.set_of("client-go", "new_identity", false);
    for run in runs(&resumes.set_of("client-go", "counter", true), "kubernetes") {
        assert!(run.goals.contains(&Goal::LossTold));
        // `leaseTransitions` does not change, which is why it is not a fencing token.
        assert_eq!(violations(&run), [Guarantee::TokenOrder]);
    }
}

#[test]
fn an_aborted_job_is_not_a_success() {
    let mut scenario = report!("job-longer-than-lease", "ttl");
    for run in runs(&scenario, "ttl") {
        let (aborted, finished) = (run.measures.aborted, run.measures.updates.made);
        assert!(aborted > 0 && finished > 0);
        assert!(run.measures.acquire_latencies.count() - (aborted + finished) <= 1);
    }
    scenario.workload.hold = Duration::from_secs(8).into();
    scenario.clients = 1;
    for run in runs(&scenario, "ttl") {
        assert_eq!(violations(&run), [Progress]);
    }
}

#[test]
fn consul_clients_wait_out_the_lock_delay() {
    for run in runs(&report!("consul-lock-delay", "consul"), "consul") {
        assert!(run.goals.contains(&Goal::LeaseExpiredUnderHolder));
        // The lock stays unused during the delay, as Consul intends.
        assert_eq!(violations(&run), [locklab_contract::contract::Guarantee::NeverWasted]);
    }
}

#[test]
fn a_consul_holder_gives_up_at_an_election() {
    for run in runs(&report!("consul-election", "consul"), "consul") {
        assert!(run.goals.contains(&Goal::LossTold));
        assert!(!run.goals.contains(&Goal::LeaseExpiredUnderHolder), "its session is valid");
        assert_eq!(violations(&run), []);
    }
}

#[test]
fn after_a_permanent_partition_the_majority_must_make_progress() {
    let scenario = scenario(
        r#"
        name = "holder-isolated-forever"
        [[fault]]
        when = { event = "granted", nth = 4 }
        cut = { from = "subject", to = "servers", for = "ever" }
        "#,
        "ttl",
    );
    for run in runs(&scenario, "ttl") {
        assert_eq!(run.hits[0].ended, None);
        assert_eq!(run.verdicts[&Progress], Verdict::Held);
    }
    for run in runs(&scenario, "ticket") {
        assert_eq!(violations(&run), [Progress]);
    }
}

#[test]
fn a_deleted_record_admits_a_second_holder() {
    let scenario = report!("redis-key-deleted", "ttl");
    let locks = "redis ttl-naive ttl-watchdog redisson ttl-replicated redlock read-write shedlock";
    for lock in locks.split(' ') {
        for run in runs(&scenario, lock) {
            assert!(violations(&run).contains(&MutualExclusion), "{lock}");
        }
    }
    for run in runs(&scenario, "semaphore") {
        assert!(run.goals.contains(&Goal::LeaseExpiredUnderHolder));
    }
}
