//! What real clients do in long outages and silent partitions, and with late replies.
//!
//! Each test also turns the behavior off, to show that it is what decides the verdict.

use crate::products::{scenario, violates};
use locklab_contract::contract::Guarantee::{MutualExclusion, NoLostUpdate, Progress, TokenOrder};

/// Returns a fault that is injected this long after the first grant.
fn after_grant(delay: &str, fault: &str) -> String {
    format!("[[fault]]\nwhen = {{ event = 'granted', after = '{delay}' }}\n{fault}\n")
}

/// Returns true if two clients hold the lock at once during a job of this length.
fn overlaps(name: &str, settings: &str, hold: &str, fault: &str) -> bool {
    let text = format!("settle = '90s'\n{}", scenario(settings, hold, fault));
    violates(&text, name, MutualExclusion)
}

#[test]
fn clients_that_give_up_in_an_outage_lose_a_session_that_survived_it() {
    let outage =
        |length| after_grant("1s", &format!("crash = {{ target = 'servers', for = '{length}' }}"));
    for name in ["etcd-mutex", "etcdctl", "interprocessmutex", "zookeeper", "hazelcast"] {
        assert!(overlaps(name, "", "50s", &outage("20s")), "{name}");
        assert!(!overlaps(name, "", "50s", &outage("3s")), "{name}");
        assert!(!overlaps(name, "abandon_percent = 0", "50s", &outage("20s")), "{name}");
    }
}

#[test]
fn kazoo_sleeps_through_the_end_of_a_long_outage() {
    let outage =
        |length| after_grant("1s", &format!("crash = {{ target = 'servers', for = '{length}' }}"));
    assert!(overlaps("kazoo", "", "100s", &outage("55s")));
    assert!(!overlaps("kazoo", "", "100s", &outage("5s")));
    assert!(!overlaps("kazoo", "reconnect_backoff = '1s'", "100s", &outage("55s")));
}

#[test]
fn etcds_client_stays_with_a_silent_member_but_leaves_a_dead_one() {
    let on_any_member = |settings, kind| {
        (1..=3).any(|member| {
            let fault = format!("{kind} = {{ target = 'server {member}', for = '25s' }}");
            overlaps("etcd-mutex", settings, "30s", &after_grant("1s", &fault))
        })
    };
    assert!(on_any_member("", "pause"));
    assert!(!on_any_member("", "crash"));
    assert!(!on_any_member("pins_renewals = false", "pause"));
}

#[test]
fn a_consul_holder_that_is_partitioned_with_the_leader_is_not_notified() {
    let partition = |length| {
        after_grant(
            "1s",
            &format!(
                "partition = {{ sides = [['leader', 'subject'], ['followers']], for = '{length}' }}"
            ),
        )
    };
    assert!(overlaps("consul", "", "55s", &partition("55s")));
    assert!(!overlaps("consul", "", "55s", &partition("10s")));
}

#[test]
fn a_client_without_a_timeout_accepts_a_grant_that_has_expired() {
    let late = "[[fault]]\nwhen = '0s'\n\
                delay = { from = 'servers', to = 'client 1', by = '12s', for = '45s' }";
    for name in ["redis", "ioredis", "elasticache", "azure-blob-lease", "node-redlock"] {
        assert!(overlaps(name, "", "2s", late), "{name}");
    }
    for name in ["redis-py", "pottery", "redsync", "rslock", "shedlock"] {
        assert!(!overlaps(name, "", "2s", late), "{name}");
    }
    assert!(!overlaps("node-redlock", "checks_validity = true", "2s", late));
    assert!(overlaps("shedlock", "statement_timeout = '1m'", "2s", late));
}

#[test]
fn redlock_libraries_wait_for_votes_as_long_as_their_drivers_do() {
    let scenario = |hold: &str, arrives: &str, faults: &str| {
        format!(
            "name = 'test'\nclients = 2\n[lock]\ntimeouts = 'product'\n[workload]\nhold = '{hold}'\n\
             [client.1]\nthink = '1s'\nsections = 1\n[client.2]\nthink = '{arrives}'\n\
             [[fault]]\nwhen = '500ms'\n{faults}"
        )
    };
    let late_replies = "delay = { from = 'servers', to = 'client 1', by = '3s', for = '4s' }";
    assert!(violates(&scenario("6s", "6s", late_replies), "redsync", MutualExclusion));
    let late_third_vote = "cut = { from = 'client 1', to = 'server 1', for = '7s' }\n\
                           [[fault]]\nwhen = '500ms'\n\
                           cut = { from = 'client 1', to = ['server 2', 'server 3'], for = '25s' }";
    assert!(violates(&scenario("5s", "9s", late_third_vote), "pottery", MutualExclusion));
}

#[test]
fn redlock_libraries_work_on_a_slow_network() {
    let text = format!("clients = 1\n{}[network]\ndelay = '120ms'", scenario("", "1s", ""));
    assert!(violates(&text, "redlock", Progress));
    for name in ["pottery", "redsync", "rslock", "node-redlock"] {
        assert!(!violates(&text, name, Progress), "{name}");
    }
}

#[test]
fn node_redlock_aborts_only_after_its_extensions_were_rejected() {
    let text = |settings| {
        scenario(settings, "30s", &after_grant("1s", "delete-lock = { target = 'holder' }"))
    };
    assert!(!violates(&text(""), "node-redlock-using", NoLostUpdate));
    assert!(violates(&text("extension_attempts = 1000"), "node-redlock-using", NoLostUpdate));
}

#[test]
fn node_redlock_extends_only_once_while_the_reply_is_outstanding() {
    let replies = "from = 'servers', to = 'holder'";
    let late = after_grant("1s", &format!("delay = {{ {replies}, by = '15s', for = '30s' }}"));
    let lost = |length| {
        after_grant("1s", &format!("cut = {{ {replies}, one_way = true, for = '{length}' }}"))
    };
    assert!(overlaps("node-redlock-using", "", "40s", &late));
    assert!(overlaps("node-redlock-using", "", "40s", &lost("30s")));
    // The reply is retransmitted before the extended lease ends.
    assert!(!overlaps("node-redlock-using", "", "40s", &lost("12s")));
}

#[test]
fn a_primary_that_restarts_before_sentinel_notices_comes_back_empty() {
    let restart = after_grant("100ms", "crash = { target = 'leader', for = '4s' }");
    assert!(overlaps("sentinel", "", "8s", &restart));
    assert!(!overlaps("sentinel", "failover_timeout = '2s'", "8s", &restart));
}

#[test]
fn redisson_grants_locks_on_a_promoted_replica_that_has_none_of_its_own() {
    let gone = "[[fault]]\nwhen = '5s'\ncrash = { target = 'leader', for = 'ever' }";
    assert!(!violates(&scenario("", "1s", gone), "redisson-on-replica", Progress));
    let always_waits = scenario("wait_for_replica = true", "1s", gone);
    assert!(violates(&always_waits, "ttl-replicated", Progress));
}

#[test]
fn an_abandoned_database_session_ends_when_the_partition_heals() {
    let cut = after_grant("1s", "cut = { from = 'holder', to = 'servers', for = '100s' }");
    let text = scenario("", "60s", &cut).replace("heal_at = '60s'", "heal_at = '120s'");
    let text = format!("clients = 2\nsettle = '300s'\nprogress_within = '200s'\n{text}");
    for name in ["postgres-on-rds", "mysql-on-rds", "row-lock-on-aurora"] {
        assert!(!violates(&text, name, Progress), "{name}");
    }
}

#[test]
fn a_managed_failover_loses_no_commit_and_needs_only_one_server() {
    let faults = "[[fault]]\nwhen = '5s'\ncut = { from = 'server 1', to = 'server 2', for = '20s' }\n\
                  [[fault]]\nwhen = '7s'\ncrash = { target = 'server 1', for = 'ever' }";
    let text = scenario("", "100ms", faults);
    assert!(violates(&text, "row-lock-on-replica", TokenOrder));
    for name in ["row-lock-on-rds", "row-lock-on-aurora"] {
        assert!(!violates(&text, name, TokenOrder) && !violates(&text, name, Progress), "{name}");
    }
}

#[test]
fn a_failed_release_strands_terraforms_lock() {
    let cut = |length| {
        after_grant(
            "100ms",
            &format!("cut = {{ from = 'holder', to = 'servers', for = '{length}' }}"),
        )
    };
    // With endless runs, the backoff alone can starve a client.
    let text = |length| {
        let text = scenario("", "1s", &format!("sections = 3\n{}", cut(length)));
        text.replace("heal_at = '60s'", "heal_at = '210s'")
    };
    assert!(violates(&text("200s"), "terraform", Progress));
    assert!(!violates(&text("50s"), "terraform", Progress));
}

#[test]
fn a_restarted_leader_does_not_close_the_session_of_a_working_holder() {
    let text = "name = 'test'\nclients = 2\nfencing = 'none'\nheal_at = '40s'\n\
                [workload]\nsections = 1\nhold = '20s'\n\
                [client.1]\nthink = '3s'\n[client.2]\nthink = '21s'\n\
                [[fault]]\nwhen = '6s'\ncrash = { target = 'majority', for = '14s' }";
    assert!(!violates(text, "etcd-mutex", MutualExclusion));
}
