//! Behaviour of client-go, Amazon's lock client, Terraform and `ILock`, as read from their sources.

use super::{on_datagrams, violates};
use locklab_contract::contract::Guarantee::{MutualExclusion, Progress};

/// Returns a scenario in which client 1 starts a job of length `hold` at once, and client 2 arrives
/// at `arrival`. Each fault is given as its `when` and its action.
fn two_jobs(settings: &str, hold: &str, arrival: &str, faults: &[(&str, &str)]) -> String {
    let mut text = format!(
        "name = 'test'\nclients = 2\nfencing = 'none'\nheal_at = '60s'\nsettle = '60s'\n\
         progress_within = '30s'\n[lock]\n{settings}\n[workload]\nsections = 1\n\
         [client.1]\nthink = '1ms'\nhold = '{hold}'\n[client.2]\nthink = '{arrival}'\n"
    );
    for (when, action) in faults {
        text += &format!("[[fault]]\nwhen = {when}\n{action}\n");
    }
    text
}

#[test]
fn client_go_candidates_see_only_whole_seconds() {
    let healthy = |lease| {
        format!(
            "name = 'test'\nfencing = 'none'\n[lock]\nlease = '{lease}'\n\
             [workload]\nhold = '20s'\nsections = 1"
        )
    };
    assert!(violates(&healthy("1s"), "client-go", MutualExclusion));
    assert!(!violates(&healthy("2s"), "client-go", MutualExclusion));
    assert!(violates(&healthy("900ms"), "kubernetes-lease", Progress));

    let freeze = [("'2s'", "clock-freeze = { target = 'client 1', for = '30s' }")];
    assert!(violates(&two_jobs("", "40s", "1s", &freeze), "client-go", MutualExclusion));
}

#[test]
fn dynamodb_heartbeats_are_not_aligned_with_the_grant() {
    let text = |length| {
        let pause = format!("pause = {{ target = 'client 1', for = '{length}' }}");
        two_jobs("lease = '20s'", "30s", "1s", &[("'5200ms'", &pause)])
    };
    assert!(violates(&text("19s"), "dynamodb", MutualExclusion));
    assert!(!violates(&text("14s"), "dynamodb", MutualExclusion));
}

#[test]
fn dynamodb_heartbeats_do_not_resume_after_the_lease_has_expired() {
    let pause = [("'1s'", "pause = { target = 'client 1', for = '12s' }")];
    assert!(violates(&two_jobs("", "50s", "20s", &pause), "dynamodb", MutualExclusion));
}

#[test]
fn dynamodb_accepts_a_late_grant() {
    let text = "name = 'test'\nclients = 1\nheal_at = '1s'\nprogress_within = '10s'\n\
                [lock]\nlease = '20s'\n[workload]\nthink = '1ms'\n\
                [[fault]]\nwhen = { event = 'lease-granted' }\n\
                delay = { from = 'servers', to = 'client 1', by = '1500ms', for = '300ms' }";
    assert!(!violates(text, "dynamodb", Progress));
}

#[test]
fn a_crash_between_terraforms_read_and_delete_strands_the_lock() {
    let text = |after| {
        let when = format!("{{ event = 'written', after = '{after}' }}");
        let crash = (when.as_str(), "crash = { target = 'client 1', for = 'ever' }");
        two_jobs("[network]\ndelay = '50ms'", "12s", "65s", &[crash])
    };
    assert!(violates(&text("110ms"), "terraform", Progress));
    assert!(!violates(&text("300ms"), "terraform", Progress));
}

#[test]
fn an_ilock_member_ignores_heartbeats_that_look_old() {
    let text = |fault| format!("name = 'test'\nheal_at = '60s'\n[[fault]]\nwhen = '2s'\n{fault}");
    for (fault, splits) in [
        ("delay = { from = 'servers', to = 'servers', by = '6s', for = '50s' }", true),
        ("delay = { from = 'servers', to = 'servers', by = '1s', for = '50s' }", false),
        ("clock-jump = { target = 'server 2', by = '+30s', for = '50s' }", true),
        ("clock-jump = { target = 'server 2', by = '+1s', for = '50s' }", false),
    ] {
        assert_eq!(violates(&text(fault), "ilock", MutualExclusion), splits, "{fault}");
    }
}

#[test]
fn an_ilock_client_keeps_its_lock_until_its_timeout() {
    let pause = |length| {
        let pause = format!("pause = {{ target = 'client 1', for = '{length}' }}");
        two_jobs("", "30s", "1s", &[("'2s'", &pause)])
    };
    assert!(violates(&pause("15s"), "ilock", MutualExclusion));
    assert!(!violates(&pause("8s"), "ilock", MutualExclusion));

    let crash = |disk| {
        let crash = format!("crash = {{ target = 'client 1', for = '20s'{disk} }}");
        two_jobs("timeouts = 'product'", "5s", "1s", &[("'2s'", &crash)])
    };
    assert!(violates(&crash(", disk = 'unsynced-lost'"), "ilock", Progress));
    assert!(!violates(&crash(""), "ilock", Progress));
}

#[test]
fn an_ilock_survives_a_rolling_restart_that_ends_with_the_oldest_member() {
    let restart = |server| format!("crash = {{ target = 'server {server}', for = '1s' }}");
    let [third, second, first] = [3, 2, 1].map(restart);
    let faults = [("'5s'", &*third), ("'15s'", &*second), ("'25s'", &*first)];
    assert!(!violates(&two_jobs("", "50s", "1s", &faults), "ilock", MutualExclusion));
}

/// Returns a fault that delays the replies to a client that are sent within `length`.
fn late_replies(client: u32, by: &str, length: &str) -> String {
    format!("delay = {{ from = 'servers', to = 'client {client}', by = '{by}', for = '{length}' }}")
}

#[test]
fn client_go_counts_its_deadline_from_a_late_renewal_reply() {
    let text = |by| {
        let faults = [
            ("'1s'", &*late_replies(1, by, "2s")),
            ("'12s'", "cut = { from = 'client 1', to = 'servers', for = '30s' }"),
        ];
        two_jobs("timeouts = 'product'", "40s", "1s", &faults)
    };
    assert!(violates(&text("9s"), "client-go", MutualExclusion));
    assert!(!violates(&text("1s"), "client-go", MutualExclusion));
}

#[test]
fn one_late_reply_to_an_acquiring_write_grants_an_expired_lease() {
    let late = [("{ event = 'lease-granted' }", &*late_replies(1, "18s", "100ms"))];
    let text = two_jobs("", "5s", "1s", &late).replace("[client.2]", "[client.2]\nhold = '20s'");
    for name in ["client-go", "kubernetes-lease", "dynamodb"] {
        assert!(violates(&text, name, MutualExclusion), "{name}");
    }
}

#[test]
fn one_late_reply_blocks_a_waiter() {
    let text = |by| two_jobs("", "2s", "1s", &[("'900ms'", &late_replies(2, by, "300ms"))]);
    // A connection would deliver the reply as soon as the faults are healed.
    let healed = |by| on_datagrams(&text(by).replace("heal_at = '60s'", "heal_at = '2s'"));
    for name in ["client-go", "kubernetes-lease", "dynamodb", "terraform"] {
        assert!(violates(&healed("40s"), name, Progress), "{name}");
        assert!(!violates(&healed("4s"), name, Progress), "{name}");
    }
}

#[test]
fn a_late_reply_does_not_end_dynamodb_heartbeats() {
    let late =
        "reorder = { from = 'servers', to = 'client 1', percent = 50, by = '2s', for = '30s' }";
    let text = two_jobs("", "40s", "5s", &[("'1s'", late)]);
    assert!(!violates(&text, "dynamodb", MutualExclusion));
}

#[test]
fn terraform_backs_off_while_the_state_is_locked() {
    // Client 2 tries at 1, 2, 4, 8, 16, 32 and 48 s, and must have the lock by 40 s.
    let text = |hold| {
        two_jobs("", hold, "1s", &[])
            .replace("heal_at = '60s'", "heal_at = '35s'")
            .replace("progress_within = '30s'", "progress_within = '5s'")
    };
    assert!(violates(&text("33s"), "terraform", Progress));
    assert!(!violates(&text("31s"), "terraform", Progress));
}

#[test]
fn terraform_gives_up_an_unlock_sooner_if_connections_are_refused() {
    let text = |fault| two_jobs("", "2s", "40s", &[("'1s'", fault)]);
    assert!(violates(&text("crash = { target = 'servers', for = '25s' }"), "terraform", Progress));
    let cut = "cut = { from = 'client 1', to = 'servers', for = '25s' }";
    assert!(!violates(&text(cut), "terraform", Progress));
}

const DELETE: &str = "delete-lock = { target = 'client 1' }";

#[test]
fn an_operator_can_delete_the_lock_of_a_crashed_holder() {
    let long_lease = "lease = '300s'";
    for (name, settings) in [
        ("terraform", ""),
        ("kubernetes-lease", long_lease),
        ("dynamodb", long_lease),
        ("redis-py", long_lease),
        ("redsync", long_lease),
        ("etcd", long_lease),
    ] {
        for length in ["ever", "1s"] {
            let crash = format!("crash = {{ target = 'client 1', for = '{length}' }}");
            let text = |faults| two_jobs(settings, "12s", "8s", faults);
            let faults = [("'5s'", &*crash), ("'7s'", DELETE)];
            assert!(violates(&text(&faults[..1]), name, Progress), "{name}, {length}");
            assert!(!violates(&text(&faults), name, Progress), "{name}, {length}");
        }
    }
}

#[test]
fn deleting_an_expired_lock_of_a_crashed_holder_spares_its_successor() {
    let faults = [("'1s'", "crash = { target = 'client 1', for = 'ever' }"), ("'13s'", DELETE)];
    let text = two_jobs("", "5s", "12s", &faults).replace("clients = 2", "clients = 3");
    let text = text.replace("[client.2]", "[client.3]\nthink = '14s'\n[client.2]\nhold = '5s'");
    assert!(!violates(&text, "redis-py", MutualExclusion));
}

#[test]
fn a_demoted_dlm_reader_overlaps_with_a_writer() {
    let text = |demotes| {
        format!(
            "name = 'test'\nfencing = 'none'\n[lock]\nall_modes = false\ndemote_upgrades = {demotes}\n\
             [workload]\nreads = 80\nupgrades = 50\nthink = {{ min = '50ms', max = '200ms' }}"
        )
    };
    assert!(violates(&text(true), "linux-dlm", MutualExclusion));
    assert!(!violates(&text(false), "linux-dlm", MutualExclusion));
}

#[test]
fn a_linux_cluster_recovers_the_locks_of_a_dead_node() {
    let crash = [("'2s'", "crash = { target = 'client 1', for = 'ever' }")];
    let text = two_jobs("timeouts = 'product'", "5s", "1s", &crash);
    assert!(!violates(&text.replace("clients = 2", "clients = 3"), "linux-dlm", Progress));
}

#[test]
fn lost_renewals_do_not_keep_a_waiter_from_taking_over() {
    let text =
        two_jobs("", "40s", "1s", &[("'2s'", "renewal-loss = { from = 'clients', for = '50s' }")]);
    let text = text.replace("sections = 1", "sections = 1\nworks_on = '30s'");
    for name in ["client-go", "dynamodb"] {
        assert!(violates(&text, name, MutualExclusion), "{name}");
    }
}

#[test]
fn a_slow_terraform_unlock_deletes_the_next_runs_lock() {
    let text = include_str!("../../product_cases/terraform-slow-unlock.toml");
    assert!(violates(text, "terraform", MutualExclusion));
}
