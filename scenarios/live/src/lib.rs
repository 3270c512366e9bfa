//! The live host: runs built-in locks as operating system processes, with real sockets, files and
//! signals.
//!
//! This validates the simulator's predictions. Every server, client and storage node is a separate
//! local process driven by tokio. A pause is SIGSTOP, a crash is SIGKILL, and a partition is a
//! relay that drops messages. Runs are checked by the same monitors and produce the same
//! [`RunOutcome`] as simulated runs.
//!
//! # Design
//!
//! ```text
//!             host process                                  node process (one for each node)
//!   faults ─── signals, rules, words ──────────────────────▶ node ── disk (fsync)
//!   cluster ◀── journal: every input, with its moment ─────── │  ▲
//!      │                                                      ▼  │ frames over TCP
//!      │                                       relay (in the host): delays, cuts, loses, doubles
//!      ▼
//!   replay: the same nodes, stepped again ──▶ observer ──▶ Outcome
//! ```
//!
//! - A [`node`] steps its part of a [`System`](locklab_contract::system::System) and applies the
//!   effects itself: frames over TCP or UDP ([`frame`]), a checksummed append-only file ([`disk`]),
//!   and timers on the system clocks ([`clocks`](locklab_real::supervision::clocks)).
//! - Each node sends its *inputs* to the host ([`journal`]) before any of their effects leave the
//!   process. Nodes are deterministic, so the host replays them and recovers everything that the
//!   simulator would know, including events, server-side ownership and agreement. It does this
//!   during the run to target faults, and again afterwards, in monotonic clock order, to compute
//!   verdicts.
//! - When a fault is triggered by an event, the node blocks at that event until the fault is
//!   injected. A holder can therefore be paused exactly between its check and its write.
//! - The host is compiled once: locks are passed as [`Erased`] protocols, and messages and disk
//!   contents are encoded ([`codec`]).
//! - Nodes exit with the host, and the last process to exit removes the files.
//!
//! # What is emulated
//!
//! Processes, signals, sockets, files, fsyncs and time are real. A relay injects delays, losses and
//! partitions. Clock faults are applied on top of the system clocks. A power failure truncates the
//! file to its last fsync, and disk faults withhold the system call. Each run reports which of
//! these it used. A scenario that needs more than [`MAX_NODES`] processes is skipped, and its
//! verdicts are `not-exercised`.

#![cfg(unix)]

pub mod bench;
mod cluster;
pub mod codec;
pub mod compared;
pub mod disk;
mod faults;
pub mod frame;
pub mod journal;
pub mod mailbox;
pub mod node;
mod process;
mod relay;
mod replay;
pub mod soak;
mod verdict;

use locklab_real::supervision::control::open_many_files;
use mailbox::Transport;

use journal::NodeConfig;
use locklab_contract::contract::{Erased, Guarantee, Protocol};
use locklab_contract::id::NodeId;
use locklab_contract::text::UsageError;
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::RunOutcome;
use locklab_sim::fault::Fault;
use locklab_sim::measures::Measures;
use locklab_sim::outcome::{Coverage, Hits};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, Hasher, RandomState};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// A run of more nodes than this is not made: they would do nothing but wait for a processor.
pub(crate) const MAX_NODES: usize = 40;

/// The options of a run.
#[derive(Clone, Debug)]
pub struct Options {
    /// The program that runs a node when its first argument is `live-node`, and a janitor when it
    /// is `live-janitor`: the one that is running.
    pub program: PathBuf,
    /// The seed of the chance of timers, choices and links. It does not make a run repeat itself:
    /// the machine does not.
    pub seed: u64,
    /// True if a trace is recorded.
    pub traces: bool,
    /// The way in which frames travel.
    pub transport: Transport,
    /// True if nodes talk to each other without the relay: faster, and no fault of links bites.
    pub direct: bool,
    /// True if the faults of one kind count as one when it is asked whether all of them were felt:
    /// of a hundred strikes some find nobody alive.
    pub pools_bites: bool,
    /// Set to end the run.
    pub stop: Arc<AtomicBool>,
}

/// The outcome of a live run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LiveRun {
    /// As of a simulated run. Its times are real, and its hash says nothing.
    pub outcome: RunOutcome,
    /// Notes for persons: torn writes that were cut off, frames that were refused.
    pub notes: Vec<String>,
    /// The faults that were not made by the machine itself.
    pub emulated: Vec<&'static str>,
    /// The faults that the scenario does not have: something else killed nodes or stopped them.
    pub unplanned: Vec<Fault>,
    /// For each strike of a fault, by kind, how long after it the next grant came.
    pub strikes: BTreeMap<&'static str, Vec<Duration>>,
    /// True if somebody ended it before its time.
    pub interrupted: bool,
}

/// The reason that a live run came to nothing.
#[derive(Debug, thiserror::Error)]
pub enum LiveError {
    /// The operating system refuses.
    #[error("cannot {0}: {1}")]
    Io(&'static str, io::Error),
    /// A node ended by itself.
    #[error("{node} exited unexpectedly: {how}")]
    Died {
        /// The node.
        node: NodeId,
        /// The way in which it ended, and its last words.
        how: String,
    },
    /// A node cannot start.
    #[error("{0} is killed externally each time it starts")]
    Killed(NodeId),
    /// The nodes do not start.
    #[error("the nodes did not start within {0:?}")]
    Slow(Duration),
}

impl LiveError {
    fn io(what: &'static str) -> impl Fn(io::Error) -> Self {
        move |error| Self::Io(what, error)
    }
}

/// Runs a scenario with real processes. The nodes die with the calling thread. One that something
/// else kills is started again.
///
/// # Errors
///
/// If the operating system refuses something, or a node ends by itself.
pub fn run(
    protocol: &Erased,
    scenario: &Scenario,
    options: &Options,
) -> Result<LiveRun, LiveError> {
    let nodes = protocol.servers() + scenario.clients + 1;
    if nodes > MAX_NODES {
        let why = format!("{nodes} processes exceed the maximum of {MAX_NODES}: not run live");
        return Ok(LiveRun::not_made(&why, scenario));
    }
    if let Some(key) = scenario.key_of_simulated_servers() {
        let why = format!("`{key}` cannot be applied to real processes");
        return Ok(LiveRun::not_made(&format!("{why}: not run live"), scenario));
    }
    open_many_files();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(LiveError::io("start a runtime"))?;
    let local = tokio::task::LocalSet::new();
    let played = local.block_on(&runtime, cluster::play(protocol, scenario, options))?;
    Ok(verdict::judge(played, options))
}

impl LiveRun {
    /// A run that was not made: nothing was put to the test.
    fn not_made(why: &str, scenario: &Scenario) -> Self {
        let verdict = |guarantee| (guarantee, Verdict::not_exercised(why.to_owned()));
        let hits =
            scenario.faults.iter().map(|fault| Hits { kind: fault.kind.name(), ..Hits::default() });
        let outcome = RunOutcome {
            seed: 0,
            hash: 0,
            steps: 0,
            end: Time::ZERO,
            verdicts: Guarantee::ALL.into_iter().map(verdict).collect(),
            goals: BTreeSet::new(),
            measures: Measures::default(),
            hits: hits.collect(),
            coverage: Coverage::default(),
            trace: Vec::new(),
            omitted_messages: 0,
            unplanned: Vec::new(),
        };
        let notes = vec![why.to_owned()];
        Self {
            outcome,
            notes,
            emulated: Vec::new(),
            unplanned: Vec::new(),
            strikes: BTreeMap::new(),
            interrupted: false,
        }
    }

    /// The scenario as it was in this run, with the faults that nobody planned. The promises of a
    /// lock are held against it.
    pub fn as_it_was(&self, scenario: &Scenario) -> Scenario {
        let mut scenario = scenario.clone();
        if !self.unplanned.is_empty() {
            scenario.faults.extend(self.unplanned.iter().cloned());
            scenario.about += " Nodes were also killed or paused externally.";
        }
        scenario
    }
}

/// A number that nobody else knows.
pub fn fresh_number() -> u64 {
    // The keys of a hash map: the machine's randomness, without a crate for it.
    RandomState::new().build_hasher().finish()
}

/// Runs a process whose first argument is `live-node`: it reads on its standard input which node it
/// is, and is that node until its host is gone. `registry` has the locks that it knows.
///
/// # Errors
///
/// One sentence, for the host to show.
pub fn node_main(registry: &Registry) -> Result<(), UsageError> {
    let config: NodeConfig =
        journal::hear(&mut io::stdin().lock()).ok_or("a node can only be started by its host")?;
    process::die_with(config.host);
    let run_folder =
        config.folder.parent().ok_or("a node's directory must be inside its run's directory")?;
    let _in_use =
        locklab_real::supervision::folder::lock(run_folder).map_err(|error| error.to_string())?;
    let known = registry.known().among_others();
    let known = known.for_these(&[&config.protocol]);
    let scenario = Scenario::from_toml_lenient("the scenario", &config.scenario, &known);
    let scenario = scenario.map_err(|error| error.to_string())?;
    let protocol = registry.erased(&config.protocol, &scenario)?;
    node::run(protocol, &scenario.plan(), config).map_err(|error| error.to_string().into())
}
