//! One run of a scenario with an adapter and its servers, in wall-clock time.

use crate::wall_clock::WallClockEnvironment;
use crate::{Adapter, Recipe, Site};
use locklab_contract::contract::Fencing;
use locklab_driver::host::{self, Fence, PlayedRun, RunMode, RunSpec};
use locklab_driver::line_protocol::AdapterDescription;
use locklab_driver::{RealError, RealLock};
use locklab_scenarios::scenario::Scenario;
use locklab_sim::RunOutcome;
use serde_json::{Map, Value};
use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The suffix in the name of the variant of a scenario whose storage checks no tokens.
pub const UNFENCED: &str = "-unfenced";
/// The suffix in the name of the variant whose storage checks them.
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
    /// The lock, with the semantics that its adapter declares.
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

/// Runs a scenario with an adapter on real servers. The scenario has the times of this run: see [`scaled`](crate::scaled()).
///
/// # Errors
///
/// If the operating system refuses something, a server does not start or ends by itself, or the adapter does
/// not keep to the line protocol.
pub(crate) fn run(
    site: &Site,
    adapter: &Adapter,
    recipe: &Recipe,
    scenario: &Scenario,
    seed: u64,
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
    let mut environment = WallClockEnvironment::start(adapter, recipe, &spec.plan, seed, &folders)?;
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
        Some(usual) if !recipe.is_called(usual) => interned(&format!("{name}@{}", recipe.name)),
        _ => interned(name),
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

/// Gives a name that is read at run time a static lifetime. Each name is leaked once.
pub(crate) fn interned(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = names.get(name) {
        return known;
    }
    let kept: &'static str = Box::leak(name.to_owned().into_boxed_str());
    names.insert(kept);
    kept
}
