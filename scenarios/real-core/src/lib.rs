//! Third-party lock libraries, in any language, on their real servers.
//!
//! An *adapter* is a small program that wraps a library and speaks the [line protocol](line_protocol).
//! A *recipe* describes how to start the servers. A run starts both, lets the applications of a
//! [`Scenario`] use the lock, injects the scenario's faults, and checks the result with the same
//! monitors as for built-in locks. [`library_test`] instead generates its own cases.
//!
//! ```text
//!   applications ── storage            one process: the host
//!        │  ▲
//!        ▼  │  JSON lines
//!     adapters                         one process for each client
//!        │  ▲
//!        ▼  │  TCP, through the proxy
//!      servers                         Redis, PostgreSQL, etcd, ...
//! ```
//!
//! The host simulates the guarded resource, so it detects every lost update. It cannot see inside
//! the servers, so `grant-exclusion`, `lease-kept` and `agreement` are not exercised. In wall-clock
//! time, runs are not reproducible, and clock faults affect only programs that read the clock
//! through libc. A [`VirtualLibrary`] has neither limit.

#![cfg(unix)]
#![cfg_attr(
    not(feature = "applications"),
    expect(dead_code, reason = "`application_test` is the only user of some helpers")
)]

mod adapter;
mod adapter_process;
#[cfg(feature = "applications")]
#[doc(hidden)]
pub mod application_test;
#[doc(hidden)]
pub mod campaign;
mod clock;
mod commands;
pub mod conformance;
mod deployment;
pub mod library_test;
mod placeholder;
#[doc(hidden)]
pub mod project;
mod promises;
mod proxy;
mod recipe;
mod results;
mod scaled;
#[doc(hidden)]
pub mod secrets;
pub mod series;
mod server_names;
mod server_version;
mod servers;
mod shipped;
mod shipped_adapters;
#[doc(hidden)]
pub mod single_server;
mod site;
#[doc(hidden)]
pub mod supervision;
mod unsupported;
mod virtual_time;
mod wall_clock;

pub use adapter::{ADAPTER_FILE, Adapter, AdapterFile};
pub use locklab_host::{RealError, RealLock, RealServer, line_protocol};
#[doc(hidden)]
pub use locklab_kits::rust as kit;
pub use recipe::{ClientTarget, Durability, FailoverCommand, ProcessRecipe, Recipe, ServerCheck};
pub use results::RealResults;
pub use scaled::scaled;
pub use server_names::server_name;
#[doc(hidden)]
pub use server_version::{PackageSource, conda_command, package_source};
pub use shipped::{recipe, recipe_text, recipes, scenario, scenarios};
#[doc(hidden)]
pub use shipped_adapters::new_project;
pub use shipped_adapters::{adapter, adapters, copy_adapter};
pub use site::Site;
pub use unsupported::unsupported_fault;
pub use virtual_time::VirtualLibrary;
#[doc(hidden)]
pub use wall_clock::WallClockLibrary;

use line_protocol::AdapterDescription;
use locklab_host::host::{self, Fence, PlayedRun, RunMode, RunSpec};
use locklab_protocols::contract::Fencing;
use locklab_scenarios_core::scenario::Scenario;
use locklab_sim::RunOutcome;
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use wall_clock::WallClockEnvironment;

/// The ending of the name of a scenario whose storage checks no tokens, where that is all that is different.
pub const UNFENCED: &str = "-unfenced";
/// The same of one whose storage checks them.
pub const FENCED: &str = "-fenced";

/// The options of real runs.
#[derive(Clone, Debug)]
pub struct RealOptions {
    /// True if a trace is recorded.
    pub traces: bool,
    /// Options for the adapter, beside those of its file.
    pub options: Map<String, Value>,
    /// Set to end the run.
    pub stop: Arc<AtomicBool>,
}

/// The outcome of a real run.
#[derive(Clone, Debug)]
pub struct RealRun {
    /// The lock, with what its adapter says that it can.
    pub lock: RealLock,
    /// The outcomes, each with the scenario that it is of: without a fence, and with one too if grants of the
    /// lock carry tokens.
    pub outcomes: Vec<(Scenario, RunOutcome)>,
    /// The longest time that overload delayed the run, if that may matter. It counts as a pause.
    pub stood_still: Option<Duration>,
    /// The adapter's description of itself.
    pub abilities: AdapterDescription,
    /// The programs of the servers, with their versions.
    pub versions: Vec<String>,
    /// Notes for the user.
    pub notes: BTreeSet<String>,
    /// True if it was interrupted.
    pub interrupted: bool,
}

/// Plays a scenario with an adapter on real servers. The scenario has the times of this run: see [`scaled`].
///
/// # Errors
///
/// If the operating system refuses something, a server does not start or ends by itself, or the adapter does
/// not keep to the line protocol.
pub fn run(
    site: &Site,
    (adapter, recipe): (&Adapter, &Recipe),
    (scenario, seed): (&Scenario, u64),
    options: &RealOptions,
) -> Result<RealRun, RealError> {
    crate::supervision::control::open_many_files();
    let mut folders = site.folders_for(adapter, scenario)?;
    folders.stop = options.stop.clone();
    let lease = scenario.lock.lease().unwrap_or(adapter.about.lease);
    let mut spec = RunSpec {
        mode: RunMode::Condensed,
        traces: options.traces,
        stop: &options.stop,
        ..adapter.run_spec(recipe, Arc::new(scenario.plan()), lease, seed)
    };
    spec.options.extend(options.options.clone());
    let mut environment =
        WallClockEnvironment::start((adapter, recipe), (&spec.plan, seed), &folders)?;
    let PlayedRun { mut lock, outcomes, abilities, late, mut notes, interrupted } =
        host::play(&spec, &mut environment);
    let versions = if interrupted.is_ok() { environment.versions() } else { Vec::new() };
    environment.shut_down();
    let interrupted = interrupted?;
    // The directory of a failed run is removed with the site.
    let _removed_later = std::fs::remove_dir_all(&folders.folder);
    lock.name = name_of(adapter, recipe);
    let stood_still = (late > lease / 10).then(|| {
        notes.insert(
            "this machine was overloaded at times, which counts as a pause of all nodes".to_owned(),
        );
        late
    });
    let outcomes = outcomes
        .into_iter()
        .map(|(fence, outcome)| (with_fence(scenario, fence, lock.semantics.fenced), outcome));
    let outcomes = outcomes.collect();
    Ok(RealRun { outcomes, stood_still, lock, abilities, versions, notes, interrupted })
}

/// The name of a lock in reports: that of its adapter, and of its servers if they are not the usual ones.
pub fn name_of(adapter: &Adapter, recipe: &Recipe) -> &'static str {
    let (name, usual) = (&adapter.about.name, adapter.about.servers.first());
    match usual {
        Some(usual) if !recipe.is_called(usual) => known_name(&format!("{name}@{}", recipe.name)),
        _ => known_name(name),
    }
}

/// The scenario with this fence.
fn with_fence(scenario: &Scenario, Fence(fencing): Fence, tokens: bool) -> Scenario {
    let mut scenario = scenario.clone();
    if !tokens {
        // There is nothing to check.
        scenario.fencing = Fencing::None;
    } else if scenario.fencing != fencing {
        scenario.name += if fencing == Fencing::None { UNFENCED } else { FENCED };
        scenario.fencing = fencing;
        scenario.clear_required();
    }
    scenario
}

/// The name of a lock that is read at run time, as long as the program runs. Each is kept once.
fn known_name(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = names.get(name) {
        return known;
    }
    let kept: &'static str = Box::leak(name.to_owned().into_boxed_str());
    names.insert(kept);
    kept
}
