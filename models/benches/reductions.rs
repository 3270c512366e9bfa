//! States, time and memory of the largest models, with and without each reduction.
//!
//! `cargo bench -p locklab-models --bench reductions -- [NAME]...` runs the named models (`theorem`,
//! `ttl`, `two-phase`, `raft`), or all. It fails unless each lock's model is exhausted with all
//! reductions within five CPU minutes and 4 GB. A search with fewer reductions stops at the same limits,
//! or after `SECONDS_PER_SEARCH` if that variable is set. Each search has its own process.

#![expect(clippy::disallowed_methods, reason = "a benchmark measures time")]

use locklab_contract::contract::Erased;
use locklab_contract::model::ModelConfig;
use locklab_models::fencing::FencingModel;
use locklab_models::{CheckOutcome, Limits, ModelCheck, Reductions};
use locklab_protocols::locks::{raft, ttl, two_phase};
use std::process::{Command, ExitCode};
use std::time::{Duration, Instant};

const TIME_LIMIT: Duration = Duration::from_secs(300);
const MEMORY_LIMIT_MB: u64 = 4000;

const VARIANTS: [(&str, Reductions); 7] = [
    ("all reductions", Reductions::ALL),
    ("without symmetry", Reductions { symmetry: false, ..Reductions::ALL }),
    ("without storage independence", Reductions { storage: false, ..Reductions::ALL }),
    ("without partial order", Reductions { partial_order: false, ..Reductions::ALL }),
    ("without dead messages", Reductions { dead_messages: false, ..Reductions::ALL }),
    ("without spent budgets", Reductions { budgets: false, ..Reductions::ALL }),
    ("no reductions", Reductions::NONE),
];

fn models() -> [ModelConfig<Erased>; 3] {
    [
        ttl::models::every_fault().erased(),
        two_phase::models::every_fault().erased(),
        raft::models::every_fault().erased(),
    ]
}

/// Returns the peak memory of this process, on Linux.
fn peak_megabytes() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    Some(line.split_whitespace().next()?.parse::<u64>().ok()? / 1000)
}

/// Measures the process's CPU time on Linux, and wall-clock time elsewhere.
#[derive(Clone, Copy)]
struct Stopwatch {
    wall: Instant,
    cpu: Option<Duration>,
}

impl Stopwatch {
    fn start() -> Self {
        Self { wall: Instant::now(), cpu: cpu_time() }
    }

    fn elapsed(self) -> Duration {
        cpu_time().zip(self.cpu).map_or_else(|| self.wall.elapsed(), |(now, start)| now - start)
    }
}

fn cpu_time() -> Option<Duration> {
    // `utime` and `stime` are the 12th and 13th fields after the name, in ticks of 10 ms (proc(5)).
    let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
    let fields = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
    let ticks: Option<u64> = fields.map(|field| field.parse::<u64>().ok()).sum();
    Some(Duration::from_millis(ticks? * 10))
}

fn print_row(name: &str, unique: usize, generated: usize, start: Stopwatch, result: &str) {
    let (seconds, memory) = (start.elapsed().as_secs_f64(), peak_megabytes().unwrap_or_default());
    println!(
        "  {name:30}{unique:>10} states{generated:>11} steps{seconds:>7.1} s{memory:>6} MB  {result}"
    );
}

/// Runs one search, and returns true if every guarantee holds and every goal is reached.
fn search(model: &ModelConfig<Erased>, name: &str, reductions: Reductions) -> bool {
    let seconds = std::env::var("SECONDS_PER_SEARCH").ok().and_then(|text| text.parse().ok());
    let time =
        seconds.filter(|_| reductions != Reductions::ALL).map_or(TIME_LIMIT, Duration::from_secs);
    let (start, limits) =
        (Stopwatch::start(), Limits { threads: 1, breadth: usize::MAX, states: 0 });
    let report = model.check_with(reductions, limits, &mut |_| {
        start.elapsed() < time && peak_megabytes().is_none_or(|peak| peak < MEMORY_LIMIT_MB)
    });
    let mut outcomes = report.outcomes.iter().map(|(_, outcome)| outcome);
    let is_stopped = outcomes.clone().any(|outcome| *outcome == CheckOutcome::Stopped);
    let holds = outcomes.all(|outcome| matches!(outcome, CheckOutcome::Exhausted { .. }))
        && report.missed.is_empty()
        && report.landmarks.iter().all(|landmark| landmark.found);
    let result = match (holds, is_stopped) {
        (true, _) => "exhausted",
        (false, true) => "stopped",
        (false, false) => "FAILED",
    };
    print_row(name, report.unique, report.generated, start, result);
    holds || is_stopped && reductions != Reductions::ALL
}

/// Runs the variants that differ for a model, each in a child process.
fn compare(model: &ModelConfig<Erased>) -> bool {
    println!("{}: {}\n  {}", model.protocol(), model.about(), model.bounds);
    let program = std::env::current_exe().expect("the path of this program");
    let mut passed = true;
    for (index, (_, reductions)) in VARIANTS.iter().enumerate() {
        if index == 0 || reductions.applicable(model) != model.reductions() {
            let arguments = ["--search", model.protocol(), &index.to_string()];
            let status = Command::new(&program).args(arguments).status();
            passed &= status.is_ok_and(|status| status.success());
        }
    }
    passed
}

fn theorem() -> bool {
    println!("theorem");
    [(4, 0), (3, 1), (4, 1)].into_iter().all(|(clients, stragglers)| {
        let (start, report) = (Stopwatch::start(), FencingModel::new(clients, stragglers).check());
        let holds = report.counterexample.is_none();
        let name = format!("{clients} clients, {stragglers} stragglers");
        let result = if holds { "exhausted" } else { "FAILED" };
        print_row(&name, report.unique, report.generated, start, result);
        holds
    })
}

fn main() -> ExitCode {
    let names: Vec<String> = std::env::args().skip(1).filter(|name| name != "--bench").collect();
    let is_named = |name: &str| names.is_empty() || names.iter().any(|other| other == name);
    let models = models();
    let mut named = models.iter().filter(|model| is_named(model.protocol()));
    let passed = match &names[..] {
        [flag, _, index] if flag == "--search" => {
            let (variant, reductions) = VARIANTS[index.parse::<usize>().expect("an index")];
            named.all(|model| search(model, variant, reductions))
        }
        _ => {
            let failures = named.filter(|model| !compare(model)).count();
            (!is_named("theorem") || theorem()) && failures == 0
        }
    };
    if passed { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
