//! The madsim host: its faults, its rejections, and how it reports failures of the code under test.

mod lease;

use lease::*;
use locklab_contract::contract::{Event, Guarantee, LockEvent};
use locklab_core::spec::Verdict;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::search::first_finding;
use locklab_scenarios::shrink::{self, RngSource};
use locklab_scenarios::single_run::run;
use locklab_sim::outcome::TraceEvent;
use locklab_sim::{Recording, RunOutcome};
use std::ops::{ControlFlow, Range};

/// A short run with a lease of 2 s, and these further tables.
fn scenario(tables: &str) -> Scenario {
    let text = format!(
        "name = 'test'\nheal_at = '8s'\nsettle = '7s'\nprogress_within = '6s'\n\
         [lock]\nlease = '2s'\n{tables}"
    );
    Scenario::from_toml("test", &text).unwrap()
}

/// A fault that is injected after 2 s.
fn with_fault(fault: &str) -> Scenario {
    scenario(&format!("[[fault]]\nwhen = '2s'\n{fault}"))
}

fn registry<const FLAW: u8>() -> Registry {
    Registry::empty().with_async::<Lease<FLAW>>()
}

fn lock<const FLAW: u8>(scenario: &Scenario) -> Box<dyn AnyLock> {
    registry::<FLAW>().build("lease", scenario).unwrap()
}

fn outcome<const FLAW: u8>(scenario: &Scenario) -> RunOutcome {
    lock::<FLAW>(scenario).run(scenario, 1, Recording::Everything)
}

fn grants(outcome: &RunOutcome, millis: Range<u64>) -> usize {
    let entries = outcome.trace.iter().filter(|entry| millis.contains(&(entry.at.0 / 1_000_000)));
    let is_grant = |what: &TraceEvent| match what {
        TraceEvent::Seen(seen) => matches!(seen.event, Event::Lock(LockEvent::Granted { .. })),
        _ => false,
    };
    entries.filter(|entry| is_grant(&entry.what)).count()
}

fn violation(outcome: &RunOutcome, guarantee: Guarantee) -> &str {
    match &outcome.verdicts[&guarantee] {
        Verdict::Broken { reason, .. } => reason,
        other => panic!("{guarantee} is {other:?}"),
    }
}

#[test]
fn a_correct_lock_holds_and_a_flawed_one_has_a_story() {
    let calm = scenario("");
    let correct = outcome::<CORRECT>(&calm);
    for guarantee in [Guarantee::MutualExclusion, Guarantee::TokenOrder, Guarantee::Agreement] {
        assert_eq!(correct.verdicts[&guarantee], Verdict::Held, "{guarantee}");
    }
    let flawed = lock::<GRANTS_TWICE>(&calm);
    let flawed = run(flawed.as_ref(), &calm, 1);
    assert!(flawed.broken_promises().contains(&Guarantee::MutualExclusion));
    assert!(flawed.story().contains("still believed it held the lock"), "{}", flawed.story());
    assert!(!violation(&flawed, Guarantee::MutualExclusion).contains("not reproducible"));
}

#[test]
fn recovery_is_promised_in_the_basic_scenarios() {
    for name in ["calm", "holder-crash", "server-crash", "cut-both-ways", "gc-pause-past-lease"] {
        let scenario = locklab_scenarios::catalogue::find(name).unwrap();
        let lock = lock::<CORRECT>(&scenario);
        let promised = locklab_scenarios::promise::promised(lock.as_ref(), &scenario);
        assert!(promised.contains(&Guarantee::Progress), "{name}");
    }
}

#[test]
fn faults_stop_the_lock_while_they_last() {
    assert!(grants(&outcome::<CORRECT>(&scenario("")), 2_100..5_000) > 3);
    for fault in [
        "pause = { target = 'servers', for = '3s' }",
        "pause = { target = 'clients', for = '3s' }",
        "crash = { target = 'leader', for = '3s' }",
        "crash = { target = 'clients', for = '3s' }",
        "partition = { sides = ['clients', 'servers'], for = '3s' }",
        "cut = { from = 'servers', to = 'clients', one_way = true, for = '3s' }",
        "cut = { from = 'clients', to = 'servers', one_way = true, for = '3s' }",
        "loss = { percent = 100, for = '3s' }",
        "delay = { by = '700ms', for = '3s' }",
        "cancel = { target = 'clients', call = 'acquire', percent = 100, for = '3s' }",
    ] {
        let outcome = outcome::<CORRECT>(&with_fault(fault));
        assert!(outcome.hits[0].count > 0, "{fault}");
        assert_eq!(grants(&outcome, 2_100..5_000), 0, "{fault}");
        assert!(grants(&outcome, 5_000..15_000) > 3, "{fault}");
    }
}

#[test]
fn a_cut_between_idle_nodes_is_not_exercised() {
    let cut = "cut = { from = 'client 1', to = 'client 2', for = '3s' }";
    let outcome = outcome::<CORRECT>(&with_fault(cut));
    assert!(matches!(outcome.verdicts[&Guarantee::MutualExclusion], Verdict::NotExercised { .. }));
}

#[test]
fn clock_faults_reach_only_code_that_reads_the_affected_clock() {
    let with = |fault: &str| {
        let tables = format!("[workload]\nhold = '1700ms'\n[[fault]]\nwhen = '0s'\n{fault}");
        outcome::<CORRECT>(&scenario(&tables))
    };
    violation(
        &with("clock-rate = { target = 'servers', percent = 300 }"),
        Guarantee::MutualExclusion,
    );
    // The holders' timers fire early, so they never finish their work.
    let hurried = with("clock-rate = { target = 'clients', percent = 300 }");
    assert!(grants(&hurried, 0..8_000) > 8);
    assert_eq!(hurried.verdicts[&Guarantee::MutualExclusion], Verdict::Held);
    // The lock reads only monotonic clocks.
    let jump = with("clock-jump = { target = 'servers', by = '+10s' }");
    assert!(matches!(jump.verdicts[&Guarantee::MutualExclusion], Verdict::NotExercised { .. }));
}

#[test]
fn only_a_substantial_fault_excuses_a_lease_that_is_not_renewed() {
    let lease_kept = |fault: &str| {
        let tables = format!("[workload]\nhold = '3s'\n[[fault]]\nwhen = '1s'\n{fault}");
        outcome::<NEVER_RENEWS>(&scenario(&tables)).verdicts[&Guarantee::LeaseKept].clone()
    };
    assert!(lease_kept("cut = { from = 'clients', to = 'servers', for = '150ms' }").is_broken());
    assert_eq!(lease_kept("cut = { from = 'clients', to = 'servers', for = '1s' }"), Verdict::Held);
    assert_eq!(lease_kept("pause = { target = 'servers', for = '1s' }"), Verdict::Held);
}

#[test]
fn what_madsim_cannot_do_is_rejected() {
    let rejected = [
        (with_fault("delay = { from = 'holder', by = '1s' }"), "all links share one latency"),
        (with_fault("duplicate = { percent = 10 }"), "cannot be duplicated"),
        (
            with_fault("cut = { from = 'holder', to = 'servers', reset = 'both' }"),
            "cannot be reset",
        ),
        (with_fault("crash = { target = 'servers', disk = 'unsynced-lost' }"), "unsynced writes"),
        (with_fault("disk-stall = { target = 'servers' }"), "disks have no faults"),
        (with_fault("cancel = { target = 'servers' }"), "only clients make calls"),
        (scenario("[network]\nduplicate_percent = 5"), "duplicates messages"),
    ];
    for (scenario, reason) in rejected {
        let found = scenario.why_not_for(lock::<CORRECT>(&scenario).as_ref()).unwrap();
        assert!(found.contains(reason), "{found}");
        let verdicts = outcome::<CORRECT>(&scenario).verdicts;
        assert!(verdicts.values().all(|verdict| matches!(verdict, Verdict::Unknown { .. })));
    }
    let to_storage = with_fault("duplicate = { to = 'storage', percent = 50 }");
    assert!(outcome::<CORRECT>(&to_storage).hits[0].count > 0);
}

#[test]
fn only_async_locks_accept_cancellation() {
    let cancel = with_fault("cancel = { target = 'clients' }");
    let builtin = Registry::builtin().build("ttl", &cancel).unwrap();
    assert!(cancel.why_not_for(builtin.as_ref()).unwrap().contains("calls of an async lock"));
    assert!(Registry::builtin().async_scenarios().is_empty());
    for scenario in registry::<CORRECT>().async_scenarios() {
        assert_eq!(scenario.why_not_for(lock::<CORRECT>(&scenario).as_ref()), None);
    }
}

#[test]
fn a_panic_is_a_violation_that_names_its_node_and_line() {
    let outcome = outcome::<PANICS>(&scenario(""));
    let reason = violation(&outcome, Guarantee::Agreement);
    assert!(
        reason.starts_with("a panic in s1 at ") && reason.ends_with(": out of tokens"),
        "{reason}"
    );
    assert!(reason.contains("lease.rs:"), "{reason}");
    assert!(matches!(outcome.verdicts[&Guarantee::MutualExclusion], Verdict::Unknown { .. }));
}

#[test]
fn files_survive_a_crash_unless_the_disk_is_wiped() {
    let after_crash = |disk: &str| {
        let fault = format!("crash = {{ target = 'servers', for = '1s', disk = '{disk}' }}");
        outcome::<NEEDS_EMPTY_DISK>(&with_fault(&fault))
    };
    let kept = after_crash("kept");
    assert_eq!(violation(&kept, Guarantee::Agreement), "s1 exited with an error: stale pid file");
    assert_eq!(after_crash("wiped").verdicts[&Guarantee::Agreement], Verdict::Held);
}

#[test]
fn a_busy_loop_a_foreign_task_and_the_event_limit_end_the_run() {
    let limited = Scenario { max_events: 100, ..scenario("") };
    for (outcome, expected) in [
        (outcome::<SPINS>(&scenario("")), "without ever waiting"),
        (outcome::<SPAWNS_ON_TOKIO>(&scenario("")), "spawned on the real tokio"),
        (outcome::<CORRECT>(&limited), "limit of 100 events"),
    ] {
        let verdict = &outcome.verdicts[&Guarantee::Progress];
        assert!(matches!(verdict, Verdict::Unknown { reason } if reason.contains(expected)));
    }
}

#[test]
fn a_seed_determines_the_run() {
    let scenario = with_fault("cancel = { target = 'clients' }");
    let lock = lock::<CORRECT>(&scenario);
    let (traced, schedule) = lock.record_schedule(&scenario, 7, Recording::Everything);
    assert_eq!(lock.run(&scenario, 7, Recording::Nothing).hash, traced.hash);
    assert_eq!(lock.replay(&scenario, &schedule, Recording::Nothing).hash, traced.hash);
    assert_ne!(lock.run(&scenario, 8, Recording::Nothing).hash, traced.hash);
}

#[test]
fn a_failure_that_does_not_repeat_is_flagged() {
    let outcome = outcome::<HAS_GLOBAL_STATE>(&scenario(""));
    assert!(violation(&outcome, Guarantee::MutualExclusion).contains("not reproducible"));
}

#[test]
fn a_search_finds_and_shrinks_a_cancellation_bug() {
    let locks = registry::<NOT_CANCEL_SAFE>();
    let found = first_finding(&locks, 1, 200, &mut || true).unwrap();
    assert!(found.reason.contains("a call is in progress"), "{}", found.reason);
    let (entry, source) = (&locks.entries()[0], RngSource::Seed(found.seed));
    let mut go_on = |_| ControlFlow::Continue(());
    let small = shrink::shrink(entry, &found.scenario, &source, found.guarantee, 30, &mut go_on);
    let small = small.unwrap();
    let kinds: Vec<&str> = small.scenario.faults.iter().map(|fault| fault.kind.name()).collect();
    assert_eq!(kinds, ["cancel"]);
    violation(&small.outcome, Guarantee::Agreement);
}
