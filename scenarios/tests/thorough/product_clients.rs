//! How real clients and servers time their requests, renewals and sessions.
//!
//! Each test also changes the setting or the fault, to show what decides the verdict.

use crate::products::violates;
use locklab_contract::contract::Guarantee::{self, MutualExclusion, NoLostUpdate, Progress};

/// Two clients. The first asks for the lock at 1 s and runs one job; the second arrives later.
#[derive(Clone, Copy)]
struct Pair<'a> {
    settings: &'a str,
    job: &'a str,
    second_arrives: &'a str,
    faults: &'a [(&'a str, &'a str)],
}

impl Pair<'_> {
    fn with<'a>(&'a self, settings: &'a str) -> Pair<'a> {
        Pair { settings, ..*self }
    }

    fn violates(&self, name: &str, guarantee: Guarantee) -> bool {
        let Self { settings, job, second_arrives, faults } = self;
        let faults =
            faults.iter().map(|(when, what)| format!("[[fault]]\nwhen = '{when}'\n{what}\n"));
        let text = format!(
            "name = 'test'\nclients = 2\nfencing = 'none'\nheal_at = '100s'\nsettle = '60s'\n\
             [lock]\n{settings}\n[workload]\nsections = 1\n\
             [client.1]\nthink = '1s'\nhold = '{job}'\n\
             [client.2]\nthink = '{second_arrives}'\nhold = '1s'\n{}",
            faults.collect::<String>()
        );
        violates(&text, name, guarantee)
    }

    fn overlaps(&self, name: &str) -> bool {
        self.violates(name, MutualExclusion)
    }
}

const PRODUCT_TIMEOUTS: &str = "timeouts = 'product'";

#[test]
fn a_client_that_waits_for_a_grant_does_not_take_the_expired_key_again() {
    // The cut begins once the connection is open.
    let cut = "cut = { from = 'servers', to = 'client 1', one_way = true, for = '12s' }";
    let late = [("1000100us", cut)];
    let pair = Pair { settings: "", job: "5s", second_arrives: "14s", faults: &late };
    for name in ["redis", "ioredis", "azure-blob-lease", "node-redlock"] {
        assert!(pair.overlaps(name), "{name}");
    }
    assert!(!pair.overlaps("ttl"));
}

#[test]
fn a_lost_grant_blocks_redis_py_forever_if_the_key_has_no_expiry() {
    let cut = "cut = { from = 'servers', to = 'client 1', one_way = true, for = '7s' }";
    let lost = [("1000100us", cut)];
    let pair =
        Pair { settings: "never_expires = true", job: "1s", second_arrives: "3s", faults: &lost };
    assert!(pair.violates("redis-py", Progress));
    assert!(
        !pair.with("never_expires = true\ndeletes_orphans = true").violates("redis-py", Progress)
    );
}

#[test]
fn redisson_misses_a_server_that_returns_between_two_rounds_of_renewals() {
    let overlaps = |name, length: &str| {
        let cut = format!("cut = {{ from = 'servers', to = 'client 1', for = '{length}' }}");
        let faults = [("10s", cut.as_str())];
        Pair { settings: PRODUCT_TIMEOUTS, job: "50s", second_arrives: "3s", faults: &faults }
            .overlaps(name)
    };
    for name in ["redisson", "rreadwritelock"] {
        assert!(overlaps(name, "19s"), "{name}");
        assert!(!overlaps(name, "16s"), "{name}");
    }
}

#[test]
fn a_late_grant_delays_the_first_renewal_of_python_redis_lock() {
    let overlaps = |delay: &str| {
        let late =
            format!("delay = {{ from = 'servers', to = 'client 1', by = '{delay}', for = '6s' }}");
        Pair { settings: "", job: "20s", second_arrives: "3s", faults: &[("0s", &late)] }
            .overlaps("python-redis-lock")
    };
    assert!(overlaps("4s"));
    assert!(!overlaps("2s"));
}

#[test]
fn a_silent_server_uses_up_redsyncs_lease() {
    let silent = [("0s", "cut = { from = 'client 1', to = 'server 5', for = '30s' }")];
    let pair =
        Pair { settings: PRODUCT_TIMEOUTS, job: "7s", second_arrives: "9s", faults: &silent };
    assert!(pair.overlaps("redsync"));
    assert!(!pair.with("timeouts = 'product'\nawaits_all_votes = false").overlaps("redsync"));
}

#[test]
fn a_silent_server_blocks_rslock_but_a_dead_one_does_not() {
    let blocks = |fault: &str| {
        let text = format!("name = 'test'\n[[fault]]\nwhen = '5s'\n{fault}");
        violates(&text, "rslock", Progress)
    };
    assert!(blocks("cut = { from = 'server 5', to = 'clients', for = 'ever' }"));
    assert!(!blocks("crash = { target = 'server 5', for = 'ever' }"));
}

#[test]
fn zookeeper_caps_the_session_that_a_client_requests() {
    let pause = [("5s", "pause = { target = 'client 1', for = '45s' }")];
    let pair = Pair { settings: "lease = '60s'", job: "60s", second_arrives: "4s", faults: &pause };
    for name in ["zookeeper", "kazoo", "interprocessmutex"] {
        assert!(pair.overlaps(name), "{name}");
        assert!(!pair.with("lease = '60s'\nmax_session = '60s'").overlaps(name), "{name}");
    }
}

#[test]
fn a_waiter_that_was_paused_beyond_its_session_does_not_take_the_lock() {
    let text = |settings| {
        format!(
            "name = 'test'\nclients = 2\nfencing = 'none'\nheal_at = '40s'\n[lock]\n{settings}\n\
             [workload]\nhold = '5s'\n[[fault]]\nwhen = {{ event = 'granted', after = '3s' }}\n\
             pause = {{ target = 'next-waiter', for = '20s' }}"
        )
    };
    for name in ["etcd-mutex", "kazoo", "interprocessmutex"] {
        assert!(!violates(&text(""), name, MutualExclusion), "{name}");
        assert!(violates(&text("rechecks_grant = false"), name, MutualExclusion), "{name}");
    }
}

#[test]
fn an_election_does_not_save_a_paused_hazelcast_holder() {
    let faults = [
        ("5s", "pause = { target = 'client 1', for = '80s' }"),
        ("45s", "crash = { target = 'leader', for = '5s' }"),
    ];
    let pair =
        Pair { settings: PRODUCT_TIMEOUTS, job: "90s", second_arrives: "4s", faults: &faults };
    assert!(pair.overlaps("hazelcast"));
    assert!(!pair.with("lease = '60s'\nelection_extension = '40s'").overlaps("hazelcast"));
    assert!(!Pair { faults: &faults[1..], ..pair }.overlaps("hazelcast"));
}

#[test]
fn a_consul_holder_loses_its_lock_unnoticed_when_its_server_is_isolated() {
    let isolated = [("6s", "cut = { from = 'server 1', to = 'servers', for = '80s' }")];
    let pair =
        Pair { settings: PRODUCT_TIMEOUTS, job: "90s", second_arrives: "10s", faults: &isolated };
    assert!(pair.overlaps("consul"));
    assert!(!pair.with("lease = '15s'\nhome_server = false").overlaps("consul"));
}

#[test]
fn a_scheduled_job_starts_however_late_its_lock_statement_returns() {
    let stall = [("0s", "pause = { target = 'servers', for = '12s' }")];
    let pair = Pair { settings: "", job: "8s", second_arrives: "13s", faults: &stall };
    for name in ["cron", "cronjob"] {
        assert!(pair.overlaps(name), "{name}");
        assert!(
            !pair.with("statement_timeout = '2s'\nconnection_timeout = '2s'").overlaps(name),
            "{name}"
        );
    }
}

#[test]
fn a_fence_does_not_help_linux_dlm() {
    let text = "name = 'test'\nfencing = 'reads-and-writes'\nheal_at = '40s'\n\
                [lock]\ndead_after = '2s'\nfence_delay = '3s'\n\
                [[fault]]\nwhen = { event = 'checked' }\npause = { target = 'subject', for = '20s' }";
    assert!(violates(text, "linux-dlm", NoLostUpdate));
    assert!(!violates(text, "dlm", NoLostUpdate));
}

#[test]
fn mysql_serves_its_waiters_in_order() {
    let text = |settings| {
        format!(
            "name = 'test'\nclients = 10\nheal_at = '1s'\nsettle = '100s'\n\
             [lock]\n{settings}\n[workload]\nhold = '1s'"
        )
    };
    assert!(!violates(&text(""), "mysql", Progress));
    assert!(violates(&text("random_order = true"), "mysql", Progress));
}
