//! The advice of `choose`, `lease` and `compare` holds at the worst timing.

mod attack;
mod combinations;
mod evidence;
mod limits;
mod random;

use crate::program::{locklab, locklab_in, stderr, stdout};
use locklab_formats::report::Report;
use locklab_limits::advice::{Choice, FaultOutcome, LimitTable, Requirements, Safety};
use locklab_scenarios::scenario::Overrides;
use locklab_text::terminal::Terminal;
use serde_json::Value;

/// Runs a command, and returns its output as one line.
#[track_caller]
fn output(line: &str, code: i32) -> String {
    let output = locklab(&line.split(' ').collect::<Vec<_>>());
    let text = stdout(&output) + &stderr(&output);
    assert_eq!(output.status.code(), Some(code), "{text}");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn assert_prints(line: &str, code: i32, phrases: &[&str]) -> String {
    let text = output(line, code);
    for phrase in phrases {
        assert!(text.contains(phrase), "no `{phrase}` in: {text}");
    }
    text
}

fn choice(options: &str, have: &str) -> Value {
    let arguments = ["choose", "--json", "--have", have].into_iter().chain(options.split(' '));
    let output = locklab(&arguments.collect::<Vec<_>>());
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", stderr(&output)))
}

fn recommended(options: &str, have: &str) -> Vec<String> {
    serde_json::from_value(choice(options, have)["recommended"].take()).expect("a list of names")
}

/// Runs the first replay command in some output, and asserts that it loses an update.
#[track_caller]
fn assert_replay_loses_an_update(text: &str) {
    let (_, command) = text.split_once(" run compare-").expect("a replay command");
    let words = Vec::from_iter(command.split(' '));
    let options = words[1..].chunks(2).take_while(|pair| pair[0].starts_with("--")).flatten();
    let options: String = options.map(|word| format!(" {word}")).collect();
    assert_prints(&format!("run compare-{}{options}", words[0]), 0, &["no-lost-update violated"]);
}

#[test]
fn lease_finds_a_pause_just_before_a_renewal() {
    let phrases = ["30 s 19 s", "60 s 39.9 s", "None of these leases tolerates pauses of 45 s"];
    let text = assert_prints("lease redisson --pause 45s --leases 30s,60s", 0, &phrases);
    assert_replay_loses_an_update(&text);
    assert_prints("lease redis-py --leases 30s", 0, &["jobs of up to 1 s", "30 s 28.9 s"]);
}

#[test]
fn a_lease_that_the_job_outlasts_tolerates_nothing() {
    for lock in ["ttl", "redis-py"] {
        let line = format!("lease {lock} --leases 5s --hold 6s --pause 1ms");
        assert_prints(&line, 0, &["5 s nothing", "None of these leases"]);
    }
}

#[test]
fn a_database_restart_rules_out_session_locks_at_any_job_length() {
    for hold in ["1ms", "2s", "20m", "30days"] {
        let options = format!("--impact damage --replicas no --pause 100ms --hold {hold}");
        assert_eq!(recommended(&options, "rails,select-for-update,innodb"), [""; 0], "{hold}");
    }
    assert_eq!(recommended("--impact damage", "postgres"), [""; 0]);
    assert_eq!(recommended("--impact damage --hold 20m", "postgres"), [""; 0]);
    let text = assert_prints(
        "choose --have postgres --hold 20m --details",
        0,
        &["when the servers lose power for 1 ms"],
    );
    assert_replay_loses_an_update(&text);
}

#[test]
fn a_row_lock_is_recommended_only_for_data_in_its_database() {
    let options = "--impact damage --hold 20m";
    assert_eq!(
        recommended(&format!("{options} --same-database"), "postgres"),
        ["select-for-update", "pg-advisory-xact-lock"]
    );
    assert_prints("choose --have postgres", 0, &["If the data is in your database, lock its row"]);
    assert_eq!(recommended(&format!("{options} --fence"), "postgres"), [""; 0]);
}

#[test]
fn a_lease_without_a_fence_is_never_recommended_against_damage() {
    let options = "--impact damage --workload short --pause 1s";
    assert_eq!(recommended(options, "etcd,zookeeper,consul,redis-py-on-aof"), [""; 0]);
    let phrases =
        ["Unsafe: an update is lost when the holder is cut off from the servers and the storage"];
    assert_prints(&format!("choose --have curator {options}"), 0, &phrases);
}

#[test]
fn an_unfenced_answer_counts_a_delayed_write_as_a_pause() {
    let directory = tempfile::tempdir().expect("a directory");
    let isolation = "name = 'isolation'\nfencing = 'none'\nclients = 3\nheal_at = '200s'\n\
        lock.where-possible.timeouts = 'product'\n\
        workload = { hold = '1s', think = { min = '200ms', max = '3s' } }\n\
        [[fault]]\nwhen = { event = 'checked', nth = 5 }\n\
        cut = { from = 'subject', to = 'all', for = '90s' }\n";
    std::fs::write(directory.path().join("isolation.toml"), isolation).expect("it is writable");
    let run = stdout(&locklab_in(directory.path(), &["run", "isolation.toml", "hazelcast"]));
    assert!(run.contains("no-lost-update violated"), "{run}");

    let condition = "cut off from the storage, counts as a pause";
    let line = "choose --have hazelcast --have curator --workload short --impact waste --details";
    let text = assert_prints(line, 0, &[condition, "none found"]);
    assert!(!text.contains(" safe "), "{text}");
    let text = assert_prints("lease redisson --leases 30s", 0, &[condition]);
    assert!(!text.contains("The lease is 10 s"), "{text}");
}

#[test]
fn a_first_pick_states_its_assumptions_and_suits_the_workload() {
    let assumption = "Fits only if no job takes over 1 s (an assumption";
    assert_prints("choose --have redis-py --impact waste", 0, &[assumption]);
    let leader = "--workload leader --pause 5s";
    let same_database = format!("{leader} --same-database --replicas no");
    assert_eq!(recommended(&same_database, "select-for-update"), [""; 0]);
    assert_eq!(recommended(leader, "statefulset,client-go"), ["statefulset"]);
}

#[test]
fn fencing_needs_a_token_that_survives_every_fault() {
    let fenced = "--impact damage --fence --pause 100ms";
    assert_eq!(recommended(fenced, "redisson,redis-py,redis-py-on-aof,rfencedlock"), [""; 0]);
    assert_eq!(recommended(fenced, "rfencedlock-on-aof,kubernetes"), ["rfencedlock-on-aof"]);
    let phrases = ["Safe at any timing, provided that", "check etcd` model-checks"];
    assert_prints(&format!("choose --have etcd {fenced} --details"), 0, &phrases);
}

#[test]
fn a_failover_is_tested_unless_there_is_no_replica() {
    let failover =
        |options, lock| choice(options, lock)["candidates"][0]["failover"]["verdict"].take();
    assert_eq!(failover("--fence", "redisson"), "unsafe");
    assert_eq!(failover("--replicas no", "redisson"), "not-applicable");
    // The job ends before Sentinel promotes the replica, but later jobs meet two primaries.
    assert_eq!(failover("--hold 4s --lease 25s", "redis-py-on-sentinel"), "unsafe");
    // An append-only file is not simulated together with a replica, and an untested fault supports
    // no recommendation.
    let synced = "redis-py-on-aof";
    assert_eq!(failover("--replicas yes", synced), "not-tested");
    let synced = "rfencedlock-on-aof";
    assert_eq!(recommended("--fence --replicas yes", synced), [""; 0]);
    assert_eq!(recommended("--fence --replicas no", synced), [synced]);
    assert_prints("choose --have elasticache --replicas no", 2, &["has a replica"]);
}

#[test]
fn the_workload_decides_which_kind_of_lock_fits() {
    assert_eq!(recommended("--impact damage", "kubernetes,semaphore"), [""; 0]);
    assert_eq!(recommended("--impact waste --workload short", "statefulset,semaphore"), [""; 0]);
    assert_eq!(
        recommended("--impact damage --workload leader", "statefulset,deployment"),
        ["statefulset"]
    );
    assert_eq!(
        recommended("--impact waste", "statefulset,client-go"),
        ["client-go", "statefulset"]
    );
    assert_eq!(recommended("--impact waste --workload scheduled", "postgres")[0], "shedlock");
    assert_eq!(recommended("--impact waste --hold 20m", "redis-py,redisson"), ["redisson"]);
    assert_eq!(
        recommended("--impact waste --pause 1s", "pottery,redis-py"),
        ["redis-py", "pottery"]
    );
}

#[test]
fn products_are_accepted_as_people_type_them() {
    let considered = |have| {
        let candidates = choice("--impact waste --replicas no", have)["candidates"].take();
        let locks =
            candidates.as_array().expect("a list").iter().map(|one| one["lock"].to_string());
        locks.collect::<Vec<_>>()
    };
    assert_eq!(
        considered("Amazon DynamoDB and Microsoft SQL Server 2019"),
        considered("dynamodb,sqlserver")
    );
    assert_eq!(considered("K8s"), considered("kubernetes"));
    assert_prints("choose --have reddis", 2, &["did you mean `redis`"]);
    assert_prints("choose --have Mongo", 2, &["the closest profile is `shedlock`"]);
    assert_prints("choose --have Chubby", 2, &["the closest profile is `consul`"]);
}

#[test]
fn saved_counterexamples_run_as_files() {
    let directory = tempfile::tempdir().expect("a directory");
    let run = |line: &str| locklab_in(directory.path(), &line.split(' ').collect::<Vec<_>>());
    assert!(run("choose --have redisson --scenarios out --json choice.json").status.success());
    assert!(directory.path().join("choice.json").is_file());
    assert!(
        stdout(&run("run out/redisson-restart.toml redisson")).contains("no-lost-update violated")
    );
    assert!(run("run out/pause.toml ttl").status.success());
}

#[test]
fn a_malformed_trial_name_is_bad_input() {
    for name in [
        "limit-",
        "limit-pause-1",
        "limit-pause-1-job-99999999999999999999",
        "limit-pause-1-job-1-lease-1",
    ] {
        output(&format!("run {name} client-go"), 2);
    }
}

#[test]
fn the_comparison_shows_products_at_their_defaults_and_algorithms_at_equal_leases() {
    let table = LimitTable::measure(&[], &Overrides::default());
    let product =
        |name| table.products.iter().find(|one| one.lock == name).expect("it is compared");
    assert_eq!(product("redisson").timeouts_ms["lease"], 30_000);
    assert!(matches!(product("postgres").restart, FaultOutcome::Unsafe { .. }));
    assert!(matches!(product("etcd").with_fencing, Some(Safety::Safe { .. })));
    assert!(matches!(product("rfencedlock").with_fencing, Some(Safety::Unsafe { .. })));
    let families = table.algorithms.iter();
    let families: Vec<_> =
        families.map(|one| (one.limits.timeouts_ms["lease"], one.outlives_a_server)).collect();
    assert_eq!(families, [(10_000, false), (10_000, false), (10_000, true)]);

    let text = locklab_formats::tables::limits(&table, &Terminal::plain(100));
    assert!(text.starts_with("Without fencing, every per-operation lock here can fail"), "{text}");
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("use a row lock; an asynchronous failover can still lose"), "{text}");
    let page =
        locklab_formats::html::report(&Report { limits: Some(table.clone()), ..Report::default() });
    for limits in &table.products {
        assert_eq!(page.matches(&format!(">{}<title>", limits.lock)).count(), 2, "{}", limits.lock);
    }
    assert!(!page.contains("class=\"banner good\""));
}

#[test]
fn the_short_answer_of_choose_is_that_of_the_whole_ranking() {
    let names = ["redis", "redisson", "sqlserver", "kazoo", "rfencedlock", "dynamodb"];
    let locks = names.map(|name| locklab_scenarios::program::locks().entry(name).unwrap());
    let usual = Requirements::default();
    for (correctness, checks_tokens) in [(true, false), (true, true), (false, false)] {
        let needs = Requirements { correctness, checks_tokens, ..usual.clone() };
        let short = Choice::in_short(&needs, &locks, 1..2);
        assert_eq!(short.answer, Choice::of(&needs, &locks, 1..2).answer);
        assert!(short.candidates.len() < locks.len());
    }
}
