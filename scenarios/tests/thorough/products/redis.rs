//! Verdicts that depend on how Redis drivers and Redlock libraries handle delays and errors.

use super::violates;
use locklab_contract::contract::Guarantee::{self, MutualExclusion, NoDoubleRun, Progress};

/// A scenario in `product_cases/redis`, a guarantee, and the profiles to run it with.
type Case = (&'static str, Guarantee, &'static [&'static str]);

const REDISSON: &[&str] = &["redisson", "rfencedlock", "rreadwritelock", "redisson-on-replica"];

const VIOLATED: &[Case] = &[
    ("late-grant", MutualExclusion, &["redis", "redis-py", "redisson", "rreadwritelock"]),
    ("late-grant-leak", Progress, &["redisson", "rfencedlock", "rreadwritelock"]),
    ("leak-survives-restart", Progress, &["redisson-on-aof", "rfencedlock-on-aof"]),
    ("reset-before-grant", Progress, &["redis", "ioredis", "redis-py", "python-redis-lock"]),
    ("dead-then-unreachable", Progress, &["rslock"]),
    ("restarted-then-paused", MutualExclusion, &["redsync"]),
    ("scheduled-slow-server", NoDoubleRun, &["redsync"]),
    ("scheduled-slow-network", NoDoubleRun, &["node-redlock", "node-redlock-using"]),
    ("using-tied-extension", MutualExclusion, &["node-redlock-using"]),
    ("azure-late-acquire", Progress, &["azure-blob-lease"]),
    ("azure-scheduled-refusal", NoDoubleRun, &["azure-blob-lease"]),
    ("scheduled-long", NoDoubleRun, &["redis-py", "python-redis-lock", "pottery"]),
    ("scheduled-long", NoDoubleRun, REDISSON),
    ("reset-reply", Progress, REDISSON),
    ("reset-unlock", Progress, REDISSON),
    ("reset-idle", Progress, &["rslock"]),
    ("disk-stall", Progress, &["redisson-on-aof"]),
    ("restart-while-idle", MutualExclusion, &["rslock"]),
];

const HELD: &[Case] = &[
    ("reset-stale-grant", MutualExclusion, &["node-redlock", "node-redlock-using"]),
    ("reset-stale-grant", MutualExclusion, &["redis", "azure-blob-lease"]),
    ("jump-in-pause", MutualExclusion, &["redis", "redis-py"]),
    ("scheduled-try", NoDoubleRun, &["redis", "redis-py", "python-redis-lock", "setnx", "pottery"]),
    ("scheduled-try", NoDoubleRun, REDISSON),
    ("scheduled-short", NoDoubleRun, &["azure-blob-lease"]),
    ("disk-stall", Progress, &["redisson", "rfencedlock"]),
    ("reset-idle", Progress, REDISSON),
    ("reset-idle", Progress, &["redsync", "pottery", "node-redlock"]),
    ("restart-while-idle", MutualExclusion, &["redsync", "pottery", "node-redlock"]),
];

/// Returns the scenarios and profiles whose verdict is not the expected one.
fn mismatches(cases: &[Case], is_violated: bool) -> Vec<String> {
    let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/product_cases/redis");
    let mut wrong = Vec::new();
    for (file, guarantee, profiles) in cases {
        let text = std::fs::read_to_string(format!("{directory}/{file}.toml")).expect(file);
        let differs = |name: &&&str| violates(&text, name, *guarantee) != is_violated;
        wrong.extend(profiles.iter().filter(differs).map(|name| format!("{file}: {name}")));
    }
    wrong
}

#[test]
fn delays_and_connection_errors_cause_the_violations_of_the_real_libraries() {
    assert_eq!(mismatches(VIOLATED, true), [""; 0]);
}

#[test]
fn faults_and_schedules_that_the_real_libraries_tolerate_cause_no_violation() {
    assert_eq!(mismatches(HELD, false), [""; 0]);
}
