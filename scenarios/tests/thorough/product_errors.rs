//! The error paths of real clients: releases that fail, attempts that outlast their lease, and
//! transactions that abort.
//!
//! Each test also changes the setting or the fault, to show what decides the verdict.

use crate::products::violates;
use locklab_contract::contract::Guarantee::{
    LeaseKept, Linearizable, MutualExclusion, NoLostUpdate, Progress,
};

/// Returns a scenario in which each client runs one job, given as its start and its length.
fn jobs(head: &str, settings: &str, jobs: &[(&str, &str)], faults: &[(&str, &str)]) -> String {
    let clients = jobs.iter().zip(1..).map(|((start, length), id)| {
        format!("[client.{id}]\nthink = '{start}'\nhold = '{length}'\n")
    });
    let faults = faults.iter().map(|(when, what)| format!("[[fault]]\nwhen = '{when}'\n{what}\n"));
    format!(
        "name = 'test'\nclients = {}\nfencing = 'none'\nsettle = '200s'\n{head}\n\
         [lock]\n{settings}\n[workload]\nsections = 1\n{}",
        jobs.len(),
        clients.chain(faults).collect::<String>()
    )
}

/// Client 1 holds the lock from 3 s, after any election, until 6 s. Client 2 waits for it.
const HANDOVER: [(&str, &str); 2] = [("3s", "3s"), ("4s", "5s")];

/// Returns true if client 2 starves after a fault that covers the release of client 1.
fn stalls(name: &str, settings: &str, fault: &str) -> bool {
    violates(&jobs("heal_at = '80s'", settings, &HANDOVER, &[("5s", fault)]), name, Progress)
}

fn crash(target: &str, length: &str) -> String {
    format!("crash = {{ target = '{target}', for = '{length}', disk = 'kept' }}")
}

fn cut(length: &str) -> String {
    format!("cut = {{ from = 'client 1', to = 'servers', for = '{length}' }}")
}

#[test]
fn client_go_tries_a_release_once() {
    let settings = "lease = '150s'\nrenew_deadline = '10s'\nretry_period = '2s'";
    assert!(stalls("kubernetes-lease", settings, &crash("servers", "3s")));
    assert!(stalls("kubernetes-lease", settings, &cut("20s")));
    assert!(!stalls("kubernetes-lease", settings, &cut("3s")));
}

#[test]
fn the_aws_sdk_soon_gives_up_a_release_that_is_refused() {
    assert!(stalls("dynamodb", "lease = '150s'", &crash("servers", "20s")));
    assert!(!stalls("dynamodb", "lease = '150s'", &cut("20s")));
}

#[test]
fn redis_py_retries_a_release_for_longer_if_the_server_is_silent() {
    // A closed socket retransmits for about 100 s, so the faults heal after that.
    let stalls = |fault: &str| {
        let text = jobs("heal_at = '200s'", "never_expires = true", &HANDOVER, &[("5s", fault)]);
        violates(&text, "redis-py-on-aof", Progress)
    };
    assert!(!stalls(&cut("20s")));
    assert!(stalls(&cut("70s")));
    assert!(stalls(&crash("servers", "20s")));
    assert!(!stalls(&crash("servers", "3s")));
}

#[test]
fn a_del_that_a_partition_delays_frees_the_next_holders_lock() {
    // The retransmission arrives at about 19 s.
    let text = jobs("heal_at = '60s'", "", &[("3s", "3s"), ("4s", "8s")], &[("5s", &cut("10s"))]);
    assert!(violates(&text, "setnx", Linearizable));
    assert!(!violates(&text, "ttl-naive", Linearizable));
    assert!(!violates(&text, "redis", Linearizable));
}

#[test]
fn a_dropped_reply_does_not_strand_the_key_of_setnx() {
    let fault = "cut = { from = 'servers', to = 'client 1', one_way = true, for = '1s' }";
    let text = jobs("heal_at = '20s'", "", &HANDOVER, &[("2900ms", fault)]);
    assert!(!violates(&text, "setnx", Progress));
    assert!(violates(&text, "ttl-naive", Progress));
}

#[test]
fn rslock_leaves_the_keys_of_an_attempt_that_outlasts_the_lease() {
    let stalls = |settings: &str| {
        let faults = [("500ms", "pause = { target = 'servers', for = 'heal' }")];
        let settings = format!("lease = '60s'\n{settings}");
        violates(&jobs("heal_at = '75s'", &settings, &HANDOVER, &faults), "rslock", Progress)
    };
    assert!(stalls(""));
    assert!(!stalls("deletes_orphans = true"));
}

#[test]
fn node_redlock_starts_work_however_late_the_deciding_vote_is() {
    // Client 3 leaves keys on two servers. Client 1 gets two votes at once, and the third 15 s later.
    let clients = [("1s", "3s"), ("14s", "5s"), ("100ms", "1s")];
    let faults = [
        ("0s", "cut = { from = 'client 3', to = ['server 1', 'server 2', 'server 3'] }"),
        ("150ms", "crash = { target = 'client 3', for = 'ever' }"),
        ("900ms", "delay = { from = 'server 3', to = 'client 1', by = '15s' }"),
    ];
    let overlaps = |settings| {
        let text = jobs("heal_at = '60s'", settings, &clients, &faults);
        violates(&text, "node-redlock", MutualExclusion)
    };
    assert!(overlaps(""));
    assert!(!overlaps("awaits_deciding_vote = false"));
}

#[test]
fn a_duplicated_release_succeeds() {
    let text = "name = 'test'\nheal_at = '30s'\n[[fault]]\nwhen = '0s'\n\
                duplicate = { from = 'clients', to = 'servers', percent = 100, for = 'heal' }";
    for name in ["redis", "redisson", "rreadwritelock", "setnx", "terraform", "kubernetes-lease"] {
        assert!(!violates(text, name, Linearizable), "{name}");
    }
}

/// Returns a crash of two of the three servers. Client 1 can still reach server 1.
fn quorum_loss(length: &str) -> String {
    format!("crash = {{ target = ['server 2', 'server 3'], for = '{length}' }}")
}

#[test]
fn an_unlock_without_a_quorum_strands_the_lock_under_a_live_session() {
    assert!(stalls("etcd-mutex", "lease = '60s'", &quorum_loss("15s")));
    assert!(!stalls("etcd-mutex", "lease = '60s'", &quorum_loss("3s")));
    assert!(!stalls("etcd", "lease = '60s'", &quorum_loss("15s")));
}

#[test]
fn a_failed_unlock_leaves_consuls_session_to_expire() {
    let stalls = |length| {
        let settings = "lease = '60s'\nreports_loss = false";
        let text = jobs("heal_at = '20s'", settings, &HANDOVER, &[("5s", &quorum_loss(length))]);
        violates(&text, "consul", Progress)
    };
    assert!(stalls("15s"));
    assert!(!stalls("3s"));
}

#[test]
fn an_etcd_waiter_gets_the_lock_on_a_lease_that_nothing_renews() {
    // Client 2 waits through the outage, after which client 1 releases. Client 3 arrives later.
    let clients = [("3s", "20s"), ("4s", "30s"), ("35s", "1s")];
    let overlaps = |settings: &str| {
        let settings = format!("lease = '10s'\ntimeouts = 'product'\n{settings}");
        let text = jobs("heal_at = '100s'", &settings, &clients, &[("5s", &quorum_loss("15s"))]);
        violates(&text, "etcd-mutex", MutualExclusion)
    };
    assert!(overlaps(""));
    assert!(!overlaps("keeps_waiting = false"));
}

#[test]
fn a_consul_holder_survives_a_reset_but_not_the_death_of_its_server() {
    let reset = "cut = { from = 'client 1', to = 'servers', reset = 'both', for = '10ms' }";
    let head = "heal_at = '60s'\nprogress_within = '1s'";
    let loses = |fault: &str| {
        let text = jobs(head, "", &[("3s", "100s"), ("4s", "1s")], &[("5s", fault)]);
        // Client 2 waits for as long as client 1 keeps the lock.
        !violates(&text, "consul", Progress)
    };
    assert!(!loses(reset));
    assert!(loses(&crash("leader", "10s")));
}

#[test]
fn a_deadlock_victim_is_not_a_second_holder() {
    let text = "name = 'test'\nheal_at = '20s'\n\
                [workload]\nlocks = 2\nlocks_at_once = 2\norder = 'own'";
    for name in ["select-for-update", "innodb", "nowait", "pg-advisory-xact-lock"] {
        assert!(!violates(text, name, MutualExclusion), "{name}");
        assert!(!violates(text, name, LeaseKept), "{name}");
    }
}

#[test]
fn a_row_lock_protects_its_transaction_if_writes_are_fenced() {
    // The restart frees the lock. Client 1 writes between the read and the write of client 2.
    let loses_update = |name, settings, fencing| {
        let faults = [("4500ms", &*crash("servers", "100ms"))];
        let text = jobs("heal_at = '60s'", settings, &[("3s", "5s"), ("4s", "5s")], &faults);
        violates(&text.replace("'none'", fencing), name, NoLostUpdate)
    };
    assert!(!loses_update("innodb", "", "'writes'"));
    assert!(loses_update("innodb", "", "'none'"));
    assert!(loses_update("postgres", "counter = true", "'writes'"));
}

#[test]
fn pgbouncers_pool_grows_until_an_unlock_fails() {
    let stalls = |settings: &str| {
        let text = format!("name = 'test'\nclients = 10\nheal_at = '30s'\n[lock]\n{settings}");
        violates(&text, "pgbouncer", Progress)
    };
    assert!(stalls(""));
    assert!(!stalls("statement_time = '0s'"));
}

#[test]
fn no_pod_is_scheduled_on_a_node_that_has_long_been_unreachable() {
    let clients = [("1s", "60s"), ("2s", "1s"), ("3s", "1s")];
    let faults = [("5s", "crash = { target = 'client 2', for = 'ever' }")];
    let stalls = |settings| {
        violates(&jobs("heal_at = '70s'", settings, &clients, &faults), "statefulset", Progress)
    };
    assert!(!stalls(""));
    assert!(stalls("node_grace_period = '5m'"));
}
