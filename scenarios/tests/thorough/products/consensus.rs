//! Session handling in the clients of ZooKeeper, etcd, Consul and Hazelcast.

use super::violates;
use locklab_contract::contract::Guarantee::{self, MutualExclusion, Progress};
use locklab_protocols::profiles;

macro_rules! case {
    ($name:literal) => {
        ($name, include_str!(concat!("../../product_cases/", $name, ".toml")))
    };
}

/// A scenario's name and text, the profiles to run, and the guarantee to check.
type Case = ((&'static str, &'static str), &'static [&'static str], Guarantee);

const ZOOKEEPER: &[&str] = &["zookeeper", "curator", "interprocessmutex", "kazoo"];

const VIOLATED: &[Case] = &[
    (case!("zookeeper-client-session"), ZOOKEEPER, MutualExclusion),
    (case!("zookeeper-old-session"), &["zookeeper"], Progress),
    (case!("curator-cut-after-grant"), &["curator"], MutualExclusion),
    (case!("zookeeper-pause-then-reconnect"), &["zookeeper", "interprocessmutex"], MutualExclusion),
    (case!("etcd-keep-alive-tick"), &["etcd", "etcd-mutex"], MutualExclusion),
    (case!("consul-zero-delay"), &["consul"], Progress),
    (case!("second-lock-after-expiry"), &["etcdctl", "hazelcast"], MutualExclusion),
    (case!("zookeeper-follower-cut-off"), ZOOKEEPER, MutualExclusion),
    (
        case!("zookeeper-leader-paused"),
        &["zookeeper", "interprocessmutex", "kazoo"],
        MutualExclusion,
    ),
    (case!("silent-leader"), &["zookeeper", "curator", "hazelcast"], Progress),
    (case!("try-lock-then-crash"), &["etcd", "etcd-mutex", "zookeeper", "curator"], Progress),
    (case!("consul-server-gone"), &["consul"], Progress),
    (case!("curator-restart-during-acquire"), &["interprocessmutex"], MutualExclusion),
];

const HELD: &[Case] = &[
    (case!("zookeeper-dead-waiter"), ZOOKEEPER, Progress),
    (case!("zookeeper-waiter-cannot-send"), &["zookeeper"], MutualExclusion),
    (case!("etcd-works-on-after-done"), &["etcd"], MutualExclusion),
    (case!("curator-long-session-in-minority"), &["curator"], MutualExclusion),
    (case!("leader-process-dies"), &["zookeeper", "curator", "hazelcast"], Progress),
    (case!("silent-leader"), &["etcd"], Progress),
];

#[test]
fn sessions_end_when_the_products_end_them() {
    let mut wrong = Vec::new();
    for (cases, expected) in [(VIOLATED, true), (HELD, false)] {
        for &((name, text), locks, guarantee) in cases {
            let differs = locks.iter().filter(|lock| violates(text, lock, guarantee) != expected);
            wrong.extend(differs.map(|lock| format!("{lock} in {name}")));
        }
    }
    assert!(wrong.is_empty(), "wrong verdicts: {wrong:?}");
}

#[test]
fn a_profile_lists_only_the_differences_of_its_own_library() {
    let mentions = |name, word| {
        let profile = profiles::find(name).expect("a profile").profile();
        profile.differences.iter().any(|difference| difference.contains(word))
    };
    assert!(mentions("zookeeper", "WriteLock") && !mentions("kazoo", "WriteLock"));
    assert!(mentions("kazoo", "zxid"), "the servers' differences are inherited");
}

#[test]
fn a_client_without_a_listener_has_no_setting_for_one() {
    for (name, has_listener) in [("zookeeper", false), ("hazelcast", false), ("curator", true)] {
        let lock = profiles::find(name).expect("a profile").description();
        assert_eq!(lock.has("reports_loss"), has_listener, "{name}");
    }
}

#[test]
fn every_waiting_etcdctl_runs_a_scheduled_job() {
    let text = "name = 'test'\nheal_at = '100s'\n\
                workload = { arrivals = { scheduled = '60s' }, hold = '15s' }";
    assert!(violates(text, "etcdctl", Guarantee::NoDoubleRun));
}

#[test]
fn deleting_the_holders_node_keeps_zookeepers_sequence_numbers() {
    let text = include_str!("../../product_cases/counter-after-deletion.toml");
    assert!(!violates(text, "curator", Guarantee::TokenOrder));
    assert!(violates(text, "consul", Guarantee::TokenOrder));
}
