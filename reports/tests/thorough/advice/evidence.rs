//! No known violation of a real library contradicts a table or a recommendation.

use super::{assert_prints, choice, output, recommended};
use crate::program::{locklab, stdout};
use locklab_limits::advice::compared_locks;
use locklab_limits::limits::{Trial, known, measured};
use locklab_limits::validation::Pair;
use locklab_scenarios::questions::{Case, Question};
use locklab_scenarios::scenario::Scenario;
use serde_json::Value;
use std::collections::BTreeSet;

const COUNTEREXAMPLES: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios/validation/counterexamples");

fn limits(options: &str, product: &str) -> Value {
    let candidates = choice(options, product)["candidates"].take();
    let mut candidates = candidates.as_array().expect("a list").iter();
    candidates.find(|one| one["lock"] == product).expect("it is a candidate").clone()
}

/// Returns the options of `choose` that describe the system of a scenario.
fn system_of(scenario: &Scenario, has_lease: bool) -> String {
    let holds = scenario.client.values().filter_map(|client| client.hold);
    let job = holds.map(|hold| hold.longest).max().unwrap_or(scenario.workload.hold.longest);
    let lease = format!(" --lease {}ms", scenario.lock.lease_or_default().as_millis());
    let lease = if has_lease { &*lease } else { "" };
    format!("--impact damage --pause 1s --hold {}ms{lease}", job.as_millis())
}

#[test]
fn each_known_violation_changes_its_cell() {
    for violation in known::VIOLATIONS {
        let (product, run) = (violation.product, violation.violation());
        let scenario = known::scenario(&run.scenario).expect("its file is valid");
        let found = limits(&system_of(&scenario, violation.lease_ms.is_some()), product);
        let cell = &found[match violation.row {
            Question::HolderPauses => "pause",
            Question::HolderPartitioned => "partition",
            Question::ServerRestarts => "restart",
            _ => "failover",
        }];
        match cell["pause_ms"].as_u64() {
            Some(limit) => assert!(limit < run.size_ms, "{}: {cell}", run.scenario),
            None => assert_eq!(cell["verdict"], "unsafe", "{}", run.scenario),
        }
        assert_eq!(found["recommended"], false, "{}", run.scenario);
    }
}

/// Returns the first duration in a text, in milliseconds.
fn first_duration_ms(text: &str) -> Option<f64> {
    let words: Vec<&str> = text.split([' ', ',', ';']).collect();
    words.windows(2).find_map(|pair| {
        let units = [("ms", 1.0), ("s", 1e3), ("min", 6e4), ("h", 36e5)];
        let (_, unit) = units.iter().find(|(name, _)| *name == pair[1].trim_end_matches('.'))?;
        Some(pair[0].parse::<f64>().ok()? * unit)
    })
}

/// Returns the size of the fault in a measured run, if its name is one that `run` accepts.
fn size_ms(name: &str) -> Option<u64> {
    let of_trial = || Trial::find(name).map(|it| it.size().as_millis() as u64);
    Case::named(name).map(|it| it.size()).or_else(of_trial)
}

#[test]
fn no_limit_is_longer_than_a_measured_violation() {
    for measurement in measured::built_in() {
        let found = limits("--impact waste", &measurement.product);
        for (fault, result) in &measurement.faults {
            let Some(witness) = &result.witness else { continue };
            let (cell, size) = (&found[fault], witness.size_ms);
            let context = format!("{}, {fault} of {size} ms: {found}", measurement.product);
            if fault == "pause" {
                assert!(cell["pause_ms"].as_u64().is_some_and(|limit| limit < size), "{context}");
                continue;
            }
            assert_eq!(cell["verdict"], "unsafe", "{context}");
            if cell["only_if_long"] == true {
                let stored = cell["run"]["scenario"].as_str().and_then(size_ms);
                let shortest = cell["run"]["tolerated_ms"].as_u64().or(stored);
                assert!(shortest.is_some_and(|it| it <= size), "{context}");
                let reason = found["reason"].as_str().expect("text");
                let quoted = reason
                    .split_once(&format!("a {fault} of"))
                    .and_then(|(_, rest)| first_duration_ms(rest));
                let is_quoted = quoted.is_some_and(|quoted| quoted <= size as f64);
                assert!(is_quoted || found["recommended"] == false, "{context}");
            }
        }
    }
    assert_prints("about etcd-mutex", 0, &["unsafe at 2.1 s"]);
}

#[test]
fn no_limit_is_longer_than_the_fault_of_a_counterexample() {
    for (name, product, fault, size_ms) in [
        ("etcd-mutex-partition-of-3s", "etcd-mutex", "partition", 3_300.0),
        ("etcd-partition-of-28s", "etcd", "partition", 28_000.0),
        ("etcd-one-of-three-restarts", "etcd", "restart", 65_000.0),
    ] {
        let text =
            std::fs::read_to_string(format!("{COUNTEREXAMPLES}/{name}.toml")).expect("it exists");
        let system = system_of(&Scenario::from_toml(name, &text).expect("it is valid"), true);
        assert_eq!(limits(&system, product)[fault]["verdict"], "unsafe", "{name}");
        let page = stdout(&locklab(&["about", product])).to_lowercase();
        let row = page.lines().find(|line| line.contains(fault) && line.contains("unsafe at"));
        assert!(
            row.and_then(first_duration_ms).is_some_and(|quoted| quoted <= size_ms),
            "{name}: {page}"
        );
    }
}

/// `redis-py-7-late-grant` shows a violation that version 8 does not have.
#[test]
fn a_limit_names_its_version() {
    for command in [
        "about redis-py",
        "lease redis-py --leases 10s",
        "choose --impact waste --have redis-py",
        "choose --impact waste --have redis-py --lease 11s",
    ] {
        assert_prints(command, 0, &["redis-py 8.2.1"]);
    }
}

#[test]
fn a_row_lock_is_recommended_on_a_database_with_a_replica() {
    let command =
        "choose --impact damage --workload short --have postgres --same-database --replicas yes";
    assert_prints(
        command,
        0,
        &["Use select-for-update", "Failover: A failover to an asynchronous"],
    );
    assert_eq!(recommended("--impact damage --replicas yes", "select-for-update"), [""; 0]);
}

#[test]
fn a_rejection_suggests_a_command_that_finds_a_lock() {
    for product in ["rfencedlock", "etcd-mutex", "select-for-update"] {
        let text = stdout(&locklab(&["choose", "--impact", "damage", "--have", product]));
        let (_, options) = text.rsplit_once(" choose ").expect("a suggestion");
        assert_prints(&format!("choose {}", options.lines().next().expect("a line")), 0, &["Use "]);
    }
}

#[test]
fn a_mechanism_applies_to_other_products_leases_and_jobs() {
    for (product, options, fault, verdict) in [
        ("mysql", "--hold 20m", "partition", "unsafe"),
        ("pottery", "--hold 1s --lease 45s", "partition", "unsafe"),
        ("consul", "--hold 1s", "partition", "unsafe"),
        ("redis-py", "--hold 26s --lease 30s", "partition", "unsafe"),
        ("redis-py-on-aof", "--hold 1s --lease 30s", "restart", "safe"),
        ("redsync", "--hold 16s --lease 20s", "failover", "unsafe"),
        ("etcd", "--hold 71s", "restart", "unsafe"),
        ("kazoo", "--hold 1m --lease 20s", "restart", "unsafe"),
    ] {
        assert_eq!(limits(options, product)[fault]["verdict"], verdict, "{product} {options}");
    }
    assert_prints("lease python-redis-lock --hold 1m --leases 10s --rtt 100ms", 0, &["10 s 2.9 s"]);
    assert_prints("lease etcd-mutex --leases 60s", 0, &["60 s 4.4 s"]);
    assert!(limits("--lease 30s", "etcdctl")["pause"]["pause_ms"].as_u64() < Some(5_000));
}

#[test]
fn a_brief_partition_is_not_harmless_if_the_job_nearly_fills_the_lease() {
    let is_long = |options| limits(options, "pottery")["partition"]["only_if_long"].clone();
    assert_eq!([is_long("--hold 1s"), is_long("--hold 8500ms")], [true, false]);
}

#[test]
fn lease_and_compare_name_the_source_of_a_limit_that_is_not_simulated() {
    assert_prints("lease consul --leases 60s", 0, &["60 s 15 s", "not simulated: by its design"]);
    assert_prints(
        "run holder-partitioned etcd-mutex",
        0,
        &["does not show this result, but by its design"],
    );
}

#[test]
fn a_transaction_lock_is_recommended_with_its_deadlocks_and_its_failover_loss() {
    let file = format!("{COUNTEREXAMPLES}/advisory-locks-opposite-order.toml");
    let run = stdout(&locklab(&["run", &file, "pg-advisory-xact-lock"]));
    assert!(run.contains("deadlock-free violated"), "{run}");
    let phrases = [
        "Use pg-advisory-xact-lock",
        "Take several locks in one order",
        "Failover: A failover to an asynchronous replica loses",
    ];
    assert_prints("choose --same-database --have pg-advisory-xact-lock", 0, &phrases);
    assert_eq!(recommended("--impact damage", "pg-advisory-xact-lock"), [""; 0]);
}

#[test]
fn a_leader_on_etcd_is_told_not_to_use_campaign() {
    let file = format!("{COUNTEREXAMPLES}/etcd-campaign-without-a-lease.toml");
    let text = std::fs::read_to_string(&file).expect("it exists");
    let system = system_of(&Scenario::from_toml(&file, &text).expect("it is valid"), true);
    assert_eq!(limits(&system, "etcd-mutex")["partition"]["verdict"], "unsafe");
    assert_eq!(recommended(&format!("{system} --workload leader"), "etcd"), [""; 0]);
    assert_prints("choose --workload leader --fence --have etcd", 0, &["`Election.Campaign` can"]);
}

#[test]
fn a_measurement_is_current_and_covers_only_its_own_lease() {
    let pairs = Pair::built_in();
    let required = "redis-py redisson redsync etcd curator kazoo consul client-go postgres";
    assert!(required.split(' ').all(|product| measured::of(product).is_some()));
    assert!(measured::built_in().len() >= 12);
    for one in measured::built_in() {
        let pair = pairs.iter().find(|pair| pair.product == one.product).expect("it has a pair");
        let expected: BTreeSet<_> =
            measured::setups(pair).iter().map(measured::arguments).collect();
        assert_eq!(
            expected,
            measured::all_of(&one.product).map(|it| it.arguments.clone()).collect()
        );
        for run in one.faults.values().filter_map(|fault| fault.witness.as_ref()) {
            assert!(size_ms(&run.scenario).is_some(), "{}", run.scenario);
        }
    }
    let label = |options| limits(options, "redis-py")["validation"].to_string();
    assert!(label("--impact waste").contains("measured on the real library, redis-py"));
    assert!(label("--lease 11s").contains("derived from its design"));
}

#[test]
fn answers_are_short() {
    for options in [
        "--impact waste --workload short --have redis",
        "--impact waste --workload scheduled --have postgres",
        "--impact waste --workload leader --have etcd",
        "--workload short --have postgres",
        "--workload short --have postgres --same-database",
        "--workload leader --have curator --fence",
    ] {
        let text = output(&format!("choose {options}"), 0);
        assert!(text.split(' ').count() < 250 && text.contains("No lock is needed"), "{text}");
    }
    for lock in
        compared_locks().filter(|it| it.product().is_some_and(|it| it.deployment().is_none()))
    {
        let text = stdout(&locklab(&["about", lock.name()]));
        assert!(text.lines().count() <= 60 && text.contains("Evidence: "), "{text}");
    }
}
