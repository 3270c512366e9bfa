//! One seed, one run: in one process and in two, on one thread and on several, in debug and in
//! release, today and tomorrow.
//!
//! `golden/hashes.txt` in the folder of each family of locks holds the hashes of some runs. A debug
//! build and a release build are both held against it. A change of a lock, of the simulator or of a
//! scenario changes hashes; look at the difference, and write the files anew with
//! `LOCKLAB_REWRITE=1 cargo thorough determinism`.

use locklab_protocols::locks::FAMILIES;
use locklab_scenarios::catalogue;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{KnownLocks, Scenario};
use locklab_sim::Recording;
use rayon::prelude::*;
use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

const SCENARIOS: [&str; 5] =
    ["calm", "gc-pause-past-lease", "loss", "server-power-failure-unsynced", "clock-strobe"];

/// The root of the repository.
const TREE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Tells a copy of this program to print its hashes and nothing else.
const PRINT: &str = "LOCKLAB_PRINT_HASHES";

/// One line: scenario, protocol, seed, hash, number of steps.
fn line(scenario: &str, protocol: &str, seed: u64) -> String {
    // To read the whole catalogue takes longer than to play a run.
    static FOUND: LazyLock<Vec<Scenario>> = LazyLock::new(|| {
        let all = catalogue::all().into_iter();
        all.filter(|scenario| SCENARIOS.contains(&scenario.name.as_str())).collect()
    });
    let scenario =
        FOUND.iter().find(|found| found.name == scenario).expect("it is in the catalogue");
    let lock = Registry::builtin().build(protocol, scenario).expect("it is built in");
    let outcome = lock.run(scenario, seed, Recording::Nothing);
    let (name, hash, steps) = (&scenario.name, outcome.hash, outcome.steps);
    format!("{name} {protocol} {seed} {hash:016x} {steps}")
}

fn runs() -> Vec<(&'static str, &'static str, u64)> {
    let builtin = KnownLocks::builtin();
    let protocols = builtin.names();
    let of = |scenario: &'static str| {
        protocols
            .iter()
            .flat_map(move |protocol| [(scenario, *protocol, 1), (scenario, *protocol, 2)])
    };
    SCENARIOS.into_iter().flat_map(of).collect()
}

fn lines() -> String {
    let mut lines = String::new();
    for (scenario, protocol, seed) in runs() {
        writeln!(lines, "{}", line(scenario, protocol, seed)).expect("a string takes it");
    }
    lines
}

#[test]
fn the_same_seed_is_the_same_run_in_one_process() {
    assert_eq!(lines(), lines());
}

#[test]
fn another_seed_is_another_run() {
    for protocol in KnownLocks::builtin().names() {
        assert_ne!(line("calm", protocol, 1), line("calm", protocol, 2).replace(" 2 ", " 1 "));
    }
}

#[test]
fn threads_make_no_difference() {
    let runs = runs();
    let on = |threads: usize| -> Vec<String> {
        let pool = rayon::ThreadPoolBuilder::new().num_threads(threads).build().expect("threads");
        let run = |(scenario, protocol, seed): &(&str, &str, u64)| line(scenario, protocol, *seed);
        pool.install(|| runs.par_iter().map(run).collect())
    };
    assert_eq!(on(1), on(2));
}

/// A trace that is written down must not change what happens.
#[test]
fn looking_makes_no_difference() {
    let scenario = catalogue::find("gc-pause-past-lease").expect("it is in the catalogue");
    for protocol in KnownLocks::builtin().names() {
        let lock = Registry::builtin().build(protocol, &scenario).expect("it is built in");
        let mut seen = lock.run(&scenario, 1, Recording::Everything);
        assert!(!seen.trace.is_empty());
        seen.trace.clear();
        assert_eq!(seen, lock.run(&scenario, 1, Recording::Nothing));
    }
}

#[test]
fn another_process_sees_the_same() {
    let program = std::env::current_exe().expect("this program has a path");
    let output = Command::new(program)
        .args(["--exact", "determinism::prints_its_hashes_when_asked_to", "--nocapture"])
        .env(PRINT, "1")
        .output()
        .expect("this program runs again");
    let printed = String::from_utf8(output.stdout).expect("hashes are text");
    let begins = |line: &&str| SCENARIOS.iter().any(|name| line.starts_with(&format!("{name} ")));
    let theirs: Vec<&str> = printed.lines().filter(begins).collect();
    assert_eq!(theirs, lines().lines().collect::<Vec<_>>());
}

#[test]
fn prints_its_hashes_when_asked_to() {
    if std::env::var_os(PRINT).is_some() {
        // The name of the test stands on a line of its own after this.
        println!("\n{}", lines());
    }
}

/// Those lines that are about the locks of a family, of whose folder this is the name.
fn of_family(folder: &str, lines: &str) -> String {
    let builtin = KnownLocks::builtin();
    let family = folder.replace('_', "-");
    let is_of_it = |line: &&str| {
        let lock = line.split(' ').nth(1).expect("each line names its lock");
        builtin.get(lock).expect("it is built in").family == family
    };
    lines.lines().filter(is_of_it).map(|line| format!("{line}\n")).collect()
}

#[test]
fn the_hashes_are_those_written_down() {
    let lines = lines();
    for folder in FAMILIES {
        let directory = locklab_protocols::locks::directory(folder).expect("a built-in family");
        let path = Path::new(TREE).join(directory).join("golden/hashes.txt");
        let now = of_family(folder, &lines);
        if std::env::var_os("LOCKLAB_REWRITE").is_some() {
            std::fs::write(&path, &now).expect("the file can be written");
        }
        let golden = std::fs::read_to_string(&path);
        let golden = golden.unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        for (now, golden) in now.lines().zip(golden.lines()) {
            assert_eq!(now, golden, "left: this build; right: {}", path.display());
        }
        assert_eq!(now.lines().count(), golden.lines().count(), "{}", path.display());
    }
}
