//! Behaviour of ShedLock under Spring's scheduler, and of single-replica Kubernetes workloads.

use super::products::violates;
use locklab_contract::contract::Guarantee::{Linearizable, MutualExclusion, NoDoubleRun, Progress};

const SCHEDULED_JOBS: [&str; 3] = ["shedlock", "cron", "cronjob"];

#[test]
fn a_job_that_is_due_while_another_runs_starts_late() {
    let text = |hold| {
        format!(
            "name = 'test'\nclients = 2\nheal_at = '60s'\n\
             [lock]\nlease = '18s'\nlock_at_least = '3s'\n\
             [workload]\nlocks = 2\narrivals = {{ scheduled = '10s' }}\n\
             [client.1]\nhold = '{hold}'\n[[network.link]]\nfrom = 'client 2'\ndelay = '50ms'"
        )
    };
    for name in SCHEDULED_JOBS {
        assert!(violates(&text("15s"), name, NoDoubleRun), "{name}");
        assert!(!violates(&text("11s"), name, NoDoubleRun), "{name}");
    }
}

#[test]
fn a_clock_jump_does_not_shorten_the_schedulers_sleep() {
    let text = "name = 'test'\nheal_at = '110s'\n[lock]\nlock_at_least = '3s'\n\
                [workload]\narrivals = { scheduled = '60s' }\n\
                [[network.link]]\nfrom = 'client 1'\ndelay = '50ms'\n\
                [[fault]]\nwhen = '30s'\nclock-jump = { target = 'client 1', by = '+12s' }";
    for name in SCHEDULED_JOBS {
        assert!(violates(text, name, NoDoubleRun), "{name}");
    }
}

#[test]
fn each_shedlock_instance_uses_its_own_settings() {
    let long_job =
        |own| format!("name = 'test'\n[client.1]\nhold = '4s'\n[client.1.lock]\nlease = '{own}'");
    let late = |own| {
        format!(
            "name = 'test'\n[lock]\nlock_at_least = '3s'\n\
             [workload]\narrivals = {{ scheduled = '10s' }}\n[client.1.lock]\nlock_at_least = '{own}'\n\
             [[fault]]\nwhen = {{ time = '9s', every = '10s' }}\n\
             pause = {{ target = ['client 2', 'client 3'], for = '2s' }}"
        )
    };
    let database_time = "name = 'test'\n[client.1.lock]\ndatabase_time = true";
    for name in SCHEDULED_JOBS {
        assert!(violates(&long_job("2s"), name, MutualExclusion), "{name}");
        assert!(!violates(&long_job("5s"), name, MutualExclusion), "{name}");
        assert!(violates(&late("0s"), name, NoDoubleRun), "{name}");
        assert!(!violates(&late("2s"), name, NoDoubleRun), "{name}");
        assert!(!violates(database_time, name, MutualExclusion), "{name}");
    }
}

#[test]
fn shedlock_never_runs_a_job_whose_minimum_exceeds_its_lease() {
    let text = |least| {
        format!(
            "name = 'test'\n[lock]\nlock_at_least = '{least}'\n\
             [workload]\narrivals = {{ scheduled = '12s' }}"
        )
    };
    assert!(violates(&text("11s"), "shedlock", Progress));
    assert!(!violates(&text("10s"), "shedlock", Progress));
}

/// Returns a scenario with short jobs, in which the first pod's node is cut off.
fn cut_off(settings: &str, cut: &str) -> String {
    format!(
        "name = 'test'\nfencing = 'none'\nclients = 2\nheal_at = '420s'\n[lock]\n{settings}\n\
         [workload]\nthink = {{ min = '1s', max = '3s' }}\nhold = '2s'\nsections = 100\n\
         [[fault]]\nwhen = {{ event = 'granted', after = '100ms' }}\n\
         cut = {{ from = 'servers', to = 'holder', {cut} }}"
    )
}

#[test]
fn a_partitioned_pod_keeps_starting_jobs() {
    let text = |length| cut_off("timeouts = 'product'", &format!("for = '{length}'"));
    assert!(violates(&text("380s"), "deployment", MutualExclusion));
    assert!(!violates(&text("320s"), "deployment", MutualExclusion));
    assert!(!violates(&text("380s"), "statefulset", MutualExclusion));
}

#[test]
fn a_node_that_cannot_receive_loses_its_pod() {
    assert!(violates(&cut_off("", "one_way = true, for = '30s'"), "deployment", MutualExclusion));
}

#[test]
fn a_statefulset_waits_for_a_node_that_dies_between_jobs() {
    let text = |length| {
        format!(
            "name = 'test'\n[client.1]\nthink = '1s'\n[workload]\nthink = '50s'\n\
             [[fault]]\nwhen = {{ event = 'released', after = '500ms' }}\n\
             crash = {{ target = 'subject', for = '{length}' }}"
        )
    };
    assert!(violates(&text("ever"), "statefulset", Progress));
    assert!(!violates(&text("ever"), "deployment", Progress));
    assert!(!violates(&text("5s"), "statefulset", Progress));
}

#[test]
fn a_restarted_node_reports_that_its_idle_pod_has_ended() {
    let text = "name = 'test'\nclients = 1\nheal_at = '70s'\nsettle = '40s'\n\
                [workload]\nthink = '60s'\n\
                [[fault]]\nwhen = '65s'\ncrash = { target = 'client 1', for = '1s' }";
    assert!(!violates(text, "statefulset", Progress));
}

#[test]
fn a_pod_that_died_with_its_node_does_not_count_as_released() {
    let text = "name = 'test'\n[[fault]]\nwhen = { event = 'granted' }\n\
                crash = { target = 'subject', for = '20s' }";
    assert!(!violates(text, "statefulset", Linearizable));
}

#[test]
fn a_rollout_stops_the_old_pod_only_when_the_new_one_runs() {
    let text = "name = 'test'\nclients = 2\nheal_at = '20s'\n[lock]\nrollout_every = '10s'\n\
                [workload]\nsections = 1\n[client.1]\nthink = '100ms'\nhold = '15s'\n\
                [client.2]\nthink = '1s'\nhold = '2s'\n[[fault]]\nwhen = '9s'\n\
                delay = { from = 'servers', to = 'client 2', by = '4s', for = '8s' }";
    assert!(violates(text, "deployment", MutualExclusion));
    assert!(!violates(text, "statefulset", MutualExclusion));
}

#[test]
fn a_rollout_aborts_the_job_of_a_single_node() {
    let text = "name = 'test'\nclients = 1\n[lock]\nrollout_every = '4s'\n[workload]\nhold = '5s'";
    for name in ["deployment", "statefulset"] {
        assert!(violates(text, name, Progress), "{name}");
    }
}

#[test]
fn a_control_plane_that_was_paused_does_not_evict_a_healthy_pod() {
    let text = "name = 'test'\nclients = 2\nheal_at = '50s'\nafter_pause = 'timers-first'\n\
                [workload]\nhold = '45s'\nsections = 1\n\
                [[fault]]\nwhen = '5s'\npause = { target = 'servers', for = '30s' }";
    assert!(!violates(text, "deployment", MutualExclusion));
}
