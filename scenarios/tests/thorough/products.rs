//! Verdicts under a product's name, and the settings that imitate products.

mod consensus;
mod error_paths;
mod records;
mod redis;
mod sql;

use locklab_contract::contract::Guarantee::{self, MutualExclusion, NoLostUpdate, Progress};
use locklab_scenarios::judge::Expectations;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{ExpectedVerdict, KnownLocks, Scenario};
use locklab_scenarios::single_run::run;
use std::sync::LazyLock;

const LONG_JOB: &str = include_str!("../field_reports/job-longer-than-lease.toml");
const LATE_REPLY: &str = include_str!("../product_cases/postgres-reply-after-timeout.toml");
const NO_LEASE: &str = include_str!("../product_cases/record-without-lease.toml");
const FAILOVER: &str = include_str!("../product_cases/redisson-failover.toml");

const SEEDS: u64 = 4;

static LOCKS: LazyLock<Registry> = LazyLock::new(Registry::builtin);

fn try_read(text: &str, lock: &str) -> Result<Scenario, String> {
    let name = LOCKS.entry(lock).expect("a known lock").name();
    let known = KnownLocks::builtin().for_these(&[name]);
    Scenario::from_toml_lenient("test.toml", text, &known).map_err(|error| error.to_string())
}

fn read(text: &str, lock: &str) -> Scenario {
    try_read(text, lock).unwrap_or_else(|error| panic!("{lock}: {error}"))
}

/// Returns true if some seed violates the guarantee. No seed may violate a promise.
pub(crate) fn violates(text: &str, name: &str, guarantee: Guarantee) -> bool {
    let scenario = read(text, name);
    let lock = LOCKS.build(name, &scenario).expect("a known lock");
    assert_eq!(scenario.why_not_for(lock.as_ref()), None, "{name}");
    (1..=SEEDS).any(|seed| {
        let run = run(lock.as_ref(), &scenario, seed);
        run.assert_promises();
        run.is_broken(guarantee)
    })
}

/// Returns the scenario on datagrams, where a cut discards a message instead of delaying it.
pub(crate) fn on_datagrams(text: &str) -> String {
    format!("{text}\n[network]\ntransport = 'datagrams'")
}

/// Returns a scenario without a fence, with these settings, job length and fault.
pub(crate) fn scenario(settings: &str, hold: &str, fault: &str) -> String {
    format!(
        "name = 'test'\nfencing = 'none'\nheal_at = '60s'\n\
         [lock]\n{settings}\n[workload]\nhold = '{hold}'\n{fault}"
    )
}

const CUT_OFF: &str = "[[fault]]\nwhen = { event = 'granted', after = '100ms' }\n\
                       cut = { from = 'holder', to = 'servers', for = '40s' }";

const HOLDER_GONE: &str = "[[fault]]\nwhen = { event = 'granted', after = '100ms' }\n\
                           crash = { target = 'holder', for = '1s' }";

#[test]
fn a_job_longer_than_the_lease_overlaps_with_every_product_that_has_no_deadline() {
    let redis = ["redis", "valkey", "ioredis", "redis-py", "setnx", "sentinel", "elasticache"];
    let redlock = ["pottery", "redsync", "rslock", "node-redlock"];
    for name in [&redis[..], &redlock, &["memorydb", "azure-blob-lease", "cron"]].concat() {
        assert!(violates(LONG_JOB, name, MutualExclusion), "{name}");
        assert!(violates(LONG_JOB, name, NoLostUpdate), "{name}");
    }
}

#[test]
fn a_long_job_is_safe_with_a_deadline_or_with_renewal() {
    let renewing = ["redisson", "redisson-on-replica", "python-redis-lock", "node-redlock-using"];
    for name in [&["ttl", "redlock"][..], &renewing].concat() {
        assert!(!violates(LONG_JOB, name, MutualExclusion), "{name}");
    }
}

#[test]
fn renewal_settings_let_a_long_job_finish_alone() {
    for (name, setting) in [("shedlock", "keep_alive = true"), ("redsync", "renews = true")] {
        assert!(violates(&scenario("", "25s", ""), name, MutualExclusion), "{name}");
        assert!(!violates(&scenario(setting, "25s", ""), name, MutualExclusion), "{name}");
    }
}

#[test]
fn a_holder_that_is_cut_off_keeps_working_unless_it_is_notified() {
    let text = scenario("", "30s", CUT_OFF);
    let silent = ["redisson", "rreadwritelock", "interprocessmutex", "etcd-mutex", "kazoo"];
    for name in silent.into_iter().chain(["dynamodb", "node-redlock-using"]) {
        assert!(violates(&text, name, NoLostUpdate), "{name}");
    }
    for name in ["client-go", "curator", "read-write"] {
        assert!(!violates(&text, name, NoLostUpdate), "{name}");
    }
}

#[test]
fn release_on_cancel_lets_a_cut_off_leader_outlast_its_lease() {
    let text = scenario("timeouts = 'product'", "30s", CUT_OFF);
    assert!(violates(&text, "kubernetes-lease", MutualExclusion));
    assert!(!violates(&text, "client-go", MutualExclusion));
}

#[test]
fn sql_server_drops_a_holder_that_is_cut_off_for_long() {
    let text = scenario("", "50s", CUT_OFF).replace("'40s'", "'55s'");
    assert!(violates(&text, "sqlserver", MutualExclusion));
    assert!(!violates(&text, "postgres", MutualExclusion));
}

#[test]
fn one_failed_renewal_costs_python_redis_lock_its_lock() {
    let violated = |settings: &str, outage: &str| {
        let fault = format!(
            "[[fault]]\nwhen = {{ event = 'granted', after = '19s' }}\n\
             cut = {{ from = 'holder', to = 'servers', for = '{outage}' }}"
        );
        let text = scenario(&format!("lease = '30s'\n{settings}"), "58s", &fault);
        violates(&text, "python-redis-lock", MutualExclusion)
    };
    assert!(violated("", "8s"));
    assert!(!violated("retries_renewal = true", "8s"));
    // redis-py's own retries cover a short outage, unless they are turned off.
    assert!(!violated("", "3s"));
    assert!(violated("reply_timeout = '500ms'", "3s"));
}

#[test]
fn a_fence_helps_only_products_that_have_a_token() {
    let fault =
        "[[fault]]\nwhen = { event = 'checked' }\npause = { target = 'subject', for = '20s' }";
    let text = scenario("", "1s", fault).replace("'none'", "'reads-and-writes'");
    for name in ["redis-py", "redisson", "kazoo", "interprocessmutex"] {
        assert!(violates(&text, name, NoLostUpdate), "{name}");
    }
    for name in ["RFencedLock", "ttl", "etcd"] {
        assert!(!violates(&text, name, NoLostUpdate), "{name}");
    }
}

#[test]
fn a_stock_redis_loses_locks_in_a_crash_and_a_durable_one_does_not() {
    let fault = "[[fault]]\nwhen = { event = 'granted', after = '100ms' }\n\
                 crash = { target = 'server 1', for = '1s' }";
    let text = scenario("", "5s", fault);
    for name in ["redis-py", "redisson", "rreadwritelock"] {
        assert!(violates(&text, name, MutualExclusion), "{name}");
    }
    for name in ["redis-py-on-aof", "redisson-on-memorydb"] {
        assert!(!violates(&text, name, MutualExclusion), "{name}");
    }
}

#[test]
fn a_failover_loses_the_locks_of_every_database() {
    let fault = "[[fault]]\nwhen = { event = 'granted', after = '100ms' }\n\
                 crash = { target = 'leader', for = '40s' }";
    for name in ["rds", "aurora", "mysql-on-rds", "sqlserver-on-rds", "row-lock-on-aurora"] {
        assert!(violates(&scenario("", "15s", fault), name, MutualExclusion), "{name}");
    }
}

#[test]
fn redisson_runs_on_a_replica_when_the_file_waits_for_one() {
    let lock = LOCKS.build("redisson", &read(FAILOVER, "redisson")).expect("a product");
    assert_eq!((lock.name(), lock.servers()), ("redisson", 2));
    assert!(lock.semantics().renews && !lock.semantics().fenced);
    assert!(!violates(FAILOVER, "redisson", Progress));
}

#[test]
fn a_lock_that_never_expires_outlives_its_holder() {
    assert!(violates(NO_LEASE, "dynamodb", Progress));
    assert!(violates(&NO_LEASE.replace("lease = \"1day\"", ""), "terraform", Progress));
    assert!(!violates(&scenario("", "1s", "sections = 3"), "terraform", Progress));
    assert!(violates(&scenario("never_expires = true", "1s", HOLDER_GONE), "redis-py", Progress));
    assert!(!violates(&scenario("", "1s", HOLDER_GONE), "redis-py", Progress));
    assert!(!violates(&scenario("never_expires = true", "25s", ""), "redis-py", MutualExclusion));
}

#[test]
fn a_lock_that_is_granted_after_the_client_timeout_is_never_released() {
    assert!(violates(LATE_REPLY, "postgres", Progress));
    assert!(!violates(&LATE_REPLY.replace("client_timeout = \"5s\"", ""), "postgres", Progress));
}

#[test]
fn an_idle_timeout_ends_the_session_of_a_long_job() {
    assert!(violates(&scenario("idle_timeout = '5s'", "8s", ""), "mysql", MutualExclusion));
    assert!(!violates(&scenario("idle_timeout = '5s'", "1s", ""), "mysql", MutualExclusion));
}

#[test]
fn product_timeouts_apply_only_when_the_file_asks() {
    let fault =
        "[[fault]]\nwhen = { event = 'checked' }\npause = { target = 'subject', for = '15s' }";
    assert!(violates(&scenario("", "1s", fault), "redisson", NoLostUpdate));
    assert!(!violates(&scenario("timeouts = 'product'", "1s", fault), "redisson", NoLostUpdate));
}

#[test]
fn files_accept_product_names_and_aliases_in_every_place() {
    let text = "name = 'names'\nprotocols = ['RLock', 'k8s']\n[lock.rlock]\nlease = '7s'\n\
                [client.1.lock.rlock]\nacquire_timeout = '1s'\n\
                [expect.Redisson]\nprogress = 'held'\n[sometimes.kubernetes]\ncontention = true";
    let scenario = Scenario::from_toml("names.toml", text).expect("it is valid");
    assert_eq!(Vec::from_iter(&scenario.protocols), ["client-go", "redisson"]);
    assert!(scenario.expect.contains_key("redisson"));
    assert!(scenario.sometimes_of.contains_key("client-go"));
    assert_eq!(
        scenario.lock.of(LOCKS.entry("redisson").expect("a product").description())["lease"],
        "7s"
    );
    assert_eq!(Scenario::from_toml("again.toml", &scenario.to_toml()).ok(), Some(scenario));
}

#[test]
fn a_product_inherits_what_a_file_says_about_its_algorithm() {
    let expected = |text: &str| {
        let scenario = read(text, "redis-py");
        let lock = LOCKS.build("redis-py", &scenario).expect("a product");
        assert!(scenario.is_for(lock.as_ref()));
        let description = LOCKS.entry("redis-py").expect("a product").description();
        assert_eq!(scenario.lock.of(description)["lease"], "7s");
        Expectations::of(lock.as_ref(), &scenario).guarantees[&Progress].expected
    };
    let text = "name = 'old'\nprotocols = ['ttl']\n[lock.ttl]\nlease = '7s'\n\
                [expect.ttl]\nprogress = 'broken'\n";
    assert_eq!(expected(text), Some(ExpectedVerdict::Broken));
    let own = format!("{text}[expect.redis-py]\nprogress = 'held'");
    assert_eq!(expected(&own), Some(ExpectedVerdict::Held));
}

#[test]
fn invalid_uses_of_products_are_rejected() {
    let error = |text| try_read(text, "redisson").expect_err("it is invalid");
    let twice =
        "name = 'a'\n[expect.rlock]\nprogress = 'held'\n[expect.redisson]\nprogress = 'held'";
    assert!(error(twice).contains("two tables are about `redisson`"));
    assert!(error("name = 'a'\nprotocols = ['chubby']").contains("closest profile is `consul`"));
    assert!(error("name = 'a'\nprotocols = ['redison']").contains("did you mean `redisson`"));
    assert!(error("name = 'a'\n[lock]\ndeployed_on = 'rds'").contains("\"elasticache\""));

    let scenario = read("name = 'a'\n[server.1.lock]\nwait_for_replica = true", "redisson");
    let lock = LOCKS.build("redisson", &scenario).expect("a product");
    let why = scenario.why_not_for(lock.as_ref()).expect("it is rejected");
    assert!(why.contains("the same for all nodes"), "{why}");
}
