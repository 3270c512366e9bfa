//! The program runs scenario files that others have changed, each in a process of its own with bounds,
//! as somebody would run the file of a stranger.
//!
//! Some are run here. For many, with a program that was built for speed:
//!
//! ```sh
//! cargo build --release
//! LOCKLAB_PROGRAM=$PWD/target/release/locklab LOCKLAB_FUZZ=2500000 \
//!     cargo thorough fuzz::program -- --nocapture
//! ```

use super::mutate::{Dice, Samples};
use super::readers::lock_for;
use super::valid::inputs_of;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

/// Enough for a few simulated minutes of most locks.
const MAX_EVENTS: &str = "10000";

/// A process costs more than a reader: one of so many inputs is run.
const PROCESSES: usize = 25;

/// In MiB, as the program counts it.
const MAX_MEMORY: &str = "128";

/// In KiB, as the system counts it.
const ADDRESSES: u64 = 1 << 20;

/// The seconds of processor time that a run may take: a busy machine makes it wait, and gives it no more work.
const SECONDS: u64 = 5;

/// The time after which a run that uses no processor is taken to hang.
const PATIENCE: Duration = Duration::from_secs(120);

/// Scenarios in which each number is within its bounds, and all together are absurd: each took
/// minutes or gigabytes once.
const ABSURD: [(&str, &str); 6] = [
    ("two-phase-bare", "clients = 1000"),
    (
        "two-phase",
        "clients = 10000\n[workload]\nlocks = 100000\nlocks_at_once = 100\nchoice = \"zipf\"",
    ),
    (
        "two-phase-wound-wait",
        "clients = 1000\n[workload]\nlocks = 2\nlocks_at_once = 2\norder = \"set\"",
    ),
    (
        "two-phase",
        "clients = 10000\nservers = 100\n[workload]\nlocks = 100000\nlocks_at_once = 100",
    ),
    (
        "raft",
        "clients = 3000\n[lock.raft]\nservers = 99\nsnapshot_every = 1\nreconfigure_every = \"1ms\"\n\
         [workload]\nlocks = 100000\nlocks_at_once = 100",
    ),
    (
        "ttl",
        "clients = 1000\n[workload]\nlocks = 100000\nthink = \"0s\"\nhold = \"0s\"\n\
         storage_timeout = \"10us\"\n[[network.link]]\nfrom = \"clients\"\nto = \"storage\"\n\
         delay = \"1h\"",
    ),
];

/// Runs a scenario file with a lock, and returns how that ended: an exit code, or a signal or a
/// time-out in words.
#[expect(clippy::disallowed_methods, reason = "a process has real time, not that of a simulation")]
fn ended(file: &Path, lock: &str, seed: u64) -> String {
    let program = std::env::var_os("LOCKLAB_PROGRAM");
    let bounded = format!("ulimit -v {ADDRESSES}; ulimit -t {SECONDS}; exec \"$0\" \"$@\"");
    let mut command = Command::new("sh");
    command.args(["-c", &bounded]);
    command.arg(program.unwrap_or_else(|| env!("CARGO_BIN_EXE_locklab").into()));
    command.args(["compare", "--quiet", "--seeds", "1", "--first-seed", &seed.to_string()]);
    command.args(["--max-events", MAX_EVENTS, "--max-memory", MAX_MEMORY]);
    command.args(["--protocol", lock, "--scenario"]).arg(file);
    let mut child =
        command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("a shell runs");
    let begun = Instant::now();
    loop {
        if let Some(status) = child.try_wait().expect("it can be waited for") {
            return status.code().map_or(status.to_string(), |code| code.to_string());
        }
        if begun.elapsed() > PATIENCE {
            child.kill().expect("it can be killed");
            child.wait().expect("it is dead");
            return "no end in its time".to_owned();
        }
        sleep(Duration::from_millis(1));
    }
}

#[test]
#[cfg(target_os = "linux")]
fn the_program_ends_well_whatever_scenario_it_runs() {
    let samples = Samples::new(inputs_of("run"));
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("scenario.toml");
    let (mut codes, mut bad) = (BTreeMap::<String, u64>::new(), Vec::new());
    for number in 0..super::inputs().div_ceil(PROCESSES) as u64 {
        let input = samples.changed(&mut Dice(number));
        std::fs::write(&file, &input).expect("written");
        let lock = lock_for(&input);
        let code = ended(&file, lock, number + 1);
        if !["0", "1", "2", "3"].contains(&code.as_str()) {
            let kept = std::env::temp_dir().join(format!("locklab-run-{number}.toml"));
            std::fs::write(&kept, &input).expect("written");
            println!("{} with {lock}, seed {}: {code}", kept.display(), number + 1);
            bad.push(kept);
        }
        *codes.entry(code).or_default() += 1;
    }
    println!("scenario files by exit code: {codes:?}");
    assert_eq!(bad, Vec::<std::path::PathBuf>::new());
    assert!(codes.len() > 1, "{codes:?}: that looks at one side only");
}

#[test]
#[cfg(target_os = "linux")]
fn absurd_scenarios_end_in_their_time_and_memory() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("scenario.toml");
    for (lock, rest) in ABSURD {
        std::fs::write(&file, format!("name = \"absurd\"\n{rest}\n")).expect("written");
        assert_eq!(ended(&file, lock, 1), "3", "{lock}: {rest}");
    }
}
