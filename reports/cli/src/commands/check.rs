//! `locklab check`: every interleaving of a small system, within bounds.

mod artifacts;
mod beyond;
mod exhaustive;
mod timed;
mod walks;

use crate::error::CliError;
use crate::options::jobs::Jobs;
use crate::output::{self, note, progress};
use clap::{ArgGroup, Args, value_parser};
use indicatif::ProgressBar;
use locklab_contract::family::Description;
use locklab_contract::model::ModelSize;
use locklab_contract::text::parse_duration;
use locklab_formats::checks::THEOREM;
use locklab_formats::exit::Exit;
use locklab_models::defaults::are_derived;
use locklab_models::{Limits, MAX_NODES, ModelCheck, SearchProgress, model_checks};
use locklab_scenarios::program;
use locklab_scenarios::registry::RegisteredLock;
use locklab_text::terminal::{Terminal, many};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The number of states that breadth-first search may store: about 2 GB.
const MAX_BREADTH: usize = 20_000_000;

/// The default time for the smallest derived model of a lock, and for its walks. The deeper models
/// share half as much. Nothing is known about the cost of its states.
const PHASE_TIME: Duration = Duration::from_secs(60);

/// Checks every interleaving of a small system.
#[derive(Args, Debug)]
#[command(group = ArgGroup::new("walking").args(["walk", "walks"]).multiple(true))]
pub(crate) struct Check {
    /// Locks to check, or `theorem` for the fencing theorem [default: all]
    #[arg(value_name = "LOCK")]
    protocols: Vec<String>,
    /// Same as the LOCK argument (repeatable)
    #[arg(long, value_name = "LOCK")]
    protocol: Vec<String>,
    #[command(flatten)]
    size: SizeArguments,
    /// Stop checking a configuration after N million states; undecided guarantees are reported as
    /// unknown [default: 60; a lock without models of its own gets at most 160 s]
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..))]
    million_states: Option<u16>,
    /// Model time as well, to find which combinations of clock drift, pause length and lease safety
    /// margin are safe
    #[arg(long, conflicts_with_all = ["walk", "walks", "clients", "out"])]
    timed: bool,
    /// Run random walks for TIME per configuration, such as `30s`. A walk is one random execution,
    /// and may exceed the model checker's bounds
    #[arg(long, value_name = "TIME", value_parser = parse_duration, conflicts_with = "out")]
    walk: Option<Duration>,
    /// Run N random walks per configuration, with no time limit
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..), conflicts_with = "out")]
    walks: Option<u64>,
    /// Seed for the random walks; requires --walk or --walks
    #[arg(long, value_name = "K", default_value_t = 1, requires = "walking")]
    seed: u64,
    /// After the table, print every configuration with its verdicts, bounds and counterexamples
    #[arg(long, conflicts_with_all = ["timed", "walk", "walks"])]
    details: bool,
    /// Save counterexamples to this directory for `locklab replay`
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Write a JSON report to FILE
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    #[command(flatten)]
    pub(super) jobs: Jobs,
    /// Do not print progress, notes or counterexamples
    #[arg(long, short)]
    quiet: bool,
}

/// The size of the system.
#[derive(Args, Clone, Copy, Debug)]
pub(super) struct SizeArguments {
    /// Number of servers, for locks with a configurable cluster size [default: 3]
    #[arg(long, value_name = "N", value_parser = value_parser!(u8).range(1..=5))]
    servers: Option<u8>,
    /// Number of clients [default: 2]
    #[arg(long, value_name = "N", value_parser = value_parser!(u8).range(2..=3))]
    clients: Option<u8>,
}

impl SizeArguments {
    pub(super) fn size(self) -> Result<ModelSize, CliError> {
        let servers = self.servers.unwrap_or(3);
        let clients = self.clients.unwrap_or(2);
        // The storage is a node too.
        let nodes = usize::from(servers) + usize::from(clients) + 1;
        if nodes > MAX_NODES {
            return Err(CliError::Asked(format!(
                "{servers} servers, {clients} clients and the storage make {nodes} nodes, but a \
                 model supports at most {MAX_NODES}; use fewer servers or clients"
            )));
        }
        Ok(ModelSize {
            servers: self.servers.map(usize::from),
            clients: self.clients.map(usize::from),
        })
    }
}

/// Returns the model configurations of these locks, or of all locks if none is named.
pub(super) fn chosen(
    names: &[String],
    size: ModelSize,
) -> Result<Vec<Box<dyn ModelCheck>>, CliError> {
    if names.iter().any(|name| name == THEOREM) {
        return Err(CliError::Asked(format!(
            "`{THEOREM}` can only be checked exhaustively; run `locklab check {THEOREM}`"
        )));
    }
    ensure_repeatable(names)?;
    let modelled = models(ModelSize::default());
    let meant = |name: &String| match name.as_str() {
        "storage" => Ok("storage"),
        name => crate::options::named::modelled_lock(name).map(algorithm_of).map_err(|error| {
            match locklab_sim::names::nearest(name, [THEOREM]) {
                Some(near) => {
                    CliError::Asked(format!("unknown lock `{name}`; did you mean `{near}`?"))
                }
                None => error,
            }
        }),
    };
    let meant = names.iter().map(meant).collect::<Result<Vec<&str>, _>>();
    let typed = names;
    let names = meant?;
    if let Some(name) = names.iter().find(|name| !modelled.contains(name)) {
        let there = modelled.join(", ");
        return Err(CliError::Asked(format!("`{name}` has no model; locks with a model: {there}")));
    }
    let sized = models(size);
    if let Some(name) = names.iter().find(|name| !sized.contains(name)) {
        let servers = size.servers.unwrap_or_default();
        return Err(CliError::Asked(format!(
            "`{name}` has no model with {}; omit `--servers` to check its default size",
            many(servers, "server")
        )));
    }
    warn_of_products(typed);
    let mut chosen = model_checks(&program::locks().descriptions(), size);
    chosen.retain(|one| names.is_empty() || names.contains(&one.protocol()));
    Ok(chosen)
}

/// A model computes each step once, and so cannot represent a lock whose steps do not repeat.
fn ensure_repeatable(names: &[String]) -> Result<(), CliError> {
    let is_meant =
        |lock: &&RegisteredLock| names.is_empty() || names.iter().any(|it| it == lock.name());
    let locks = program::locks().entries().iter().filter(is_meant);
    for lock in locks.filter(|lock| lock.is_own() && lock.description().build.is_some()) {
        if let Some(divergence) = lock.divergence() {
            return Err(CliError::Asked(format!("`{}` is {divergence}", lock.name())));
        }
    }
    Ok(())
}

/// Returns the name of the lock to check: for a product, its algorithm.
fn algorithm_of(lock: &RegisteredLock) -> &str {
    lock.product().map_or(lock.name(), |product| product.algorithm())
}

/// Warns that a check of an algorithm is not a check of the products that were named.
fn warn_of_products(names: &[String]) {
    let locks = names.iter().filter_map(|name| program::locks().entry(name).ok());
    for lock in locks.filter(|lock| algorithm_of(lock) != lock.name()) {
        let name = lock.name();
        let algorithm = algorithm_of(lock);
        output::tell(&format!(
            "warning: `{name}` is the lock `{algorithm}` with different settings. The model checker \
             does not use those settings, so the result may not hold for `{name}`"
        ));
    }
}

fn models(size: ModelSize) -> Vec<&'static str> {
    let mut names: Vec<&str> = Vec::new();
    for subject in model_checks(&program::locks().descriptions(), size) {
        if !names.contains(&subject.protocol()) {
            names.push(subject.protocol());
        }
    }
    names
}

impl Check {
    /// The locks from the arguments and from `--protocol`.
    fn locks(&self) -> Vec<String> {
        [&self.protocols[..], &self.protocol].concat()
    }

    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        if self.timed {
            return self.run_timed(terminal);
        }
        if self.walk.is_some() || self.walks.is_some() {
            return self.run_walks(&chosen(&self.locks(), self.size.size()?)?);
        }
        self.run_exhaustive(terminal)
    }

    fn phase_time(&self, lock: &Description) -> Option<Duration> {
        (self.million_states.is_none() && are_derived(lock)).then_some(PHASE_TIME)
    }

    fn limits(&self) -> Limits {
        let threads = rayon::current_num_threads();
        let states = usize::from(self.million_states.unwrap_or(60)) * 1_000_000;
        Limits { threads, breadth: states.min(MAX_BREADTH), states }
    }
}

/// The progress line of a check, and its limits on time and memory.
struct Watch {
    bar: ProgressBar,
    /// What the progress line counts: states or walks.
    counted: &'static str,
    /// The time limit.
    budget: Option<Duration>,
}

impl Watch {
    fn new(quiet: bool, number: usize, total: usize, protocol: &str) -> Self {
        let bar = progress::styled_bar(quiet, "states", "{prefix}: {wide_msg}");
        bar.set_prefix(format!("{number}/{total} {protocol}"));
        Self { bar, counted: "states", budget: None }
    }

    /// Counts random walks instead of states.
    fn of_walks(self, budget: Option<Duration>) -> Self {
        Self { counted: "walks", budget, ..self }
    }

    fn over<T>(
        self,
        check: impl FnOnce(&mut dyn FnMut(SearchProgress) -> bool) -> T,
        stop: &AtomicBool,
    ) -> T {
        let mut told = Duration::ZERO;
        let mut looked = Duration::ZERO;
        // An unbounded model would exhaust the machine's memory before it reaches the state limit.
        let room = room();
        let mut full = false;
        let mut watch = |progress: SearchProgress| {
            let now = self.bar.elapsed();
            if now > told + Duration::from_millis(200) {
                told = now;
                self.bar.set_position(progress.generated as u64);
                self.bar.set_message(self.words(progress));
            }
            if now > looked + Duration::from_millis(100) {
                looked = now;
                full |= memory().zip(room).is_some_and(|(used, room)| used > room);
            }
            !stop.load(Ordering::Relaxed) && !full && self.budget.is_none_or(|budget| now < budget)
        };
        let found = check(&mut watch);
        self.bar.finish_and_clear();
        if full {
            note(
                false,
                "stopped after using 75 % of the available memory; bound the servers' state",
            );
        }
        found
    }

    fn words(&self, progress: SearchProgress) -> String {
        let SearchProgress { generated, unique, depth, queue } = progress;
        let seconds = self.bar.elapsed().as_secs().max(1);
        let rate = generated as u64 / seconds;
        let queue = queue.map_or_else(String::new, |queue| format!(", {queue} queued"));
        let memory = memory().map_or_else(String::new, |mib| format!(", {mib} MiB"));
        let counted = self.counted;
        format!("{unique} {counted} of {generated}, {rate}/s, depth {depth}{queue}{memory}")
    }
}

/// The resident memory of this process in MiB, if the system reports it.
fn memory() -> Option<u64> {
    read_mebibytes("/proc/self/status", "VmRSS:")
}

/// The memory that this process may use, in MiB: three quarters of what is free.
fn room() -> Option<u64> {
    Some(memory()? + read_mebibytes("/proc/meminfo", "MemAvailable:")? / 4 * 3)
}

fn read_mebibytes(file: &str, name: &str) -> Option<u64> {
    let status = std::fs::read_to_string(file).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix(name))?;
    let kib: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib / 1024)
}
