//! A seed determines a run.

use crate::support::{Lab, compile, guest, seeded, shell};
use locklab_virtual_time::{Command, Config, first_difference};
use std::collections::BTreeSet;

fn run(config: Config, command: &Command) -> (String, u64) {
    let mut lab = Lab::new(config);
    lab.start("n1", command);
    (lab.text(1.0), lab.world.trace_hash())
}

#[test]
fn worlds_with_one_seed_agree_even_in_parallel() {
    let command = guest("behavior entropy");
    let first = run(seeded(1), &command);
    assert_eq!(first.0.lines().count(), 9);
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| assert_eq!(run(seeded(1), &command), first));
        }
    });
}

#[test]
fn the_seed_decides_randomness_ids_and_scheduling() {
    let runs: Vec<_> = (1..=8).map(|seed| run(seeded(seed), &guest("behavior entropy"))).collect();
    assert_eq!(runs.iter().map(|run| run.1).collect::<BTreeSet<_>>().len(), 8);
    let values =
        |line| runs.iter().map(|run| run.0.lines().nth(line)).collect::<BTreeSet<_>>().len();
    let counts: Vec<_> = (0..9).map(values).collect();
    assert!(counts[..7].iter().all(|&count| count >= 3) && counts[7..] == [1; 2], "{counts:?}");
}

#[test]
fn static_programs_are_deterministic() {
    let command = Command::new(compile("behavior", &["-static"]), ["entropy"]);
    let first = run(seeded(1), &command);
    assert_eq!(first.0.lines().count(), 9);
    assert_eq!(run(seeded(1), &command), first);
}

#[test]
fn observing_a_run_does_not_change_it() {
    let hash = |observes| {
        let config = Config { log_calls: observes, report_traffic: observes, ..seeded(1) };
        let mut lab = Lab::new(config);
        lab.start("server", &guest("network echo 7000"));
        lab.text(1.0);
        lab.start("client", &guest("network client 7000 send read"));
        assert!(lab.text(2.0).contains("read: ping"));
        lab.world.trace_hash()
    };
    assert_eq!(hash(true), hash(false));
}

#[test]
fn the_call_log_shows_where_runs_diverge() {
    need_shell!();
    let log = |input: &str| {
        let mut lab = Lab::new(Config { log_calls: true, ..seeded(1) });
        std::fs::write(lab.world.host_path("/virtual/input"), input).unwrap();
        lab.start("n1", &shell("read word < input; echo $word"));
        lab.text(1.0);
        (lab.world.calls().to_vec(), lab.world.trace_hash())
    };
    let (one, other) = (log("one\n"), log("two\n"));
    assert_ne!(one.1, other.1);
    assert_eq!(first_difference(&one.0, &log("one\n").0), None);
    let shown = first_difference(&one.0, &other.0).unwrap().to_string();
    assert!(shown.contains(r#"write("one\n") = 4"#), "{shown}");
    assert!(shown.contains(r#"write("two\n") = 4"#), "{shown}");
}
