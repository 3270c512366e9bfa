//! Replays a model counterexample in the simulator.
//!
//! A counterexample gives only the order of steps, but the simulator's timers have real durations.
//! Reproducing that order requires:
//!
//! - a time for every step, such that each timer fires when it is due and none is due too early
//!   (`times`);
//! - a delay for every message and a duration for every randomized timer, which form a
//!   [`Schedule`](locklab_sim::Schedule) (`plan`);
//! - faults: late nodes are paused, nodes that crash in the model are crashed, and clocks in the
//!   timed model run at the worst-case rate.
//!
//! # Limitations
//!
//! In the untimed model timers fire in any order, so some counterexamples have no valid timing even
//! with pauses: a node would handle an overdue timer first. A crash also cannot be injected between
//! two effects of one step unless a trigger event separates them, and the storage-only model has no
//! scenario. [`stage`] reports which case applies.

use locklab_contract::text::UsageError;
mod plan;
mod times;

use crate::checks::moves;
use locklab_contract::application::Workload;
use locklab_contract::contract::{Fencing, Guarantee, Span};
use locklab_core::spec::Verdict;
use locklab_models::{
    CheckReport, CheckedSystem, Limits, ModelCheck, Reductions, RouteStep, StoryStep,
};
use locklab_scenarios::artifact::Artifact;
use locklab_scenarios::program;
use locklab_scenarios::scenario::{KnownLocks, Scenario};
use locklab_sim::fault::DiskLoss;
use locklab_sim::{Recording, RunOutcome};
use std::time::Duration;

/// The rates of clocks, in percent: 110 is ten percent fast.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClockRates {
    /// Those of servers.
    pub servers: u32,
    /// Those of clients.
    pub clients: u32,
}

impl Default for ClockRates {
    fn default() -> Self {
        Self { servers: 100, clients: 100 }
    }
}

/// A way to be staged.
#[derive(Clone, Debug)]
pub struct StagedRun<'a> {
    /// The lock.
    pub protocol: &'a str,
    /// The guarantee that breaks.
    pub guarantee: Guarantee,
    /// The steps.
    pub route: &'a [RouteStep],
    /// The cluster, the settings, and what the applications do; nothing fails in it.
    pub stage: Scenario,
    /// The rates of clocks.
    pub rates: ClockRates,
}

/// Replays a path through the model in the simulator, and returns an artifact in which the same
/// guarantee is violated. `loss` is the effect of a power failure on a disk.
///
/// # Errors
///
/// A sentence that says why it cannot be staged.
pub fn stage(play: &StagedRun<'_>, loss: DiskLoss) -> Result<(Artifact, RunOutcome), UsageError> {
    let builtin = program::locks();
    let entry = builtin.entry(play.protocol)?;
    let times = times::solve(play.route, play.rates)?;
    let (scenario, schedule) = plan::plan(play, &times, loss)?;
    let known = KnownLocks::of_program().for_these(&[play.protocol]);
    let scenario = scenario.checked(&known).map_err(|error| error.to_string())?;
    let lock = entry.build(&scenario);
    let outcome = lock.replay(&scenario, &schedule, Recording::Nothing);
    match outcome.verdicts.get(&play.guarantee) {
        Some(Verdict::Broken { .. }) => {
            let artifact = Artifact::new(entry, scenario, schedule, play.guarantee, &outcome);
            Ok((artifact, outcome))
        }
        other => Err(format!("in the simulated run, {} is {other:?}", play.guarantee).into()),
    }
}

/// Searches a configuration for counterexamples in the order that is easiest to stage.
///
/// Partial-order reduction moves a client's steps past those of other clients, and the simulator's
/// timers do not allow every such order.
pub fn search_for_staging(subject: &dyn ModelCheck, limits: Limits) -> CheckReport {
    let reductions = Reductions { partial_order: false, ..Reductions::ALL };
    subject.check_with(reductions, limits, &mut |_| true)
}

/// The scenario in which a configuration of the model is staged: its cluster, its locks, and what
/// its applications do. Applications take as long as they like, as in the model.
pub fn scenery(subject: &dyn ModelCheck, guarantee: Guarantee, story: &[StoryStep]) -> Scenario {
    let CheckedSystem { lock, servers, clients, workload, fencing, .. } = subject.system();
    let checks = match fencing {
        Fencing::None => "unfenced",
        Fencing::Writes => "fenced-writes",
        Fencing::ReadsAndWrites => "fenced-reads-and-writes",
    };
    let mut scenario = Scenario {
        name: format!("{}-{checks}-breaks-{guarantee}", subject.protocol()),
        about: format!("Replays this model counterexample: {}.", moves(story).join(", ")),
        servers: (servers > 1).then_some(servers),
        clients,
        fencing,
        workload: at_leisure(workload),
        ..Scenario::default()
    };
    if let Some(known) = KnownLocks::of_program().get(subject.protocol()) {
        let settings = known.unusual_settings(lock);
        if settings.contains_key(known.servers_key) {
            scenario.servers = None;
        }
        settings.into_iter().for_each(|(key, value)| scenario.lock.set(&*key, value));
    }
    scenario
}

/// The same, with applications that take as long as they like, but for what they do at once.
pub fn at_leisure(workload: &Workload) -> Workload {
    let any = |span: Span| match span.longest.is_zero() {
        true => span,
        false => (Duration::ZERO..=LEISURE).into(),
    };
    let Workload { think, hold, retry, .. } = *workload;
    Workload { think: any(think), hold: any(hold), retry: any(retry), ..workload.clone() }
}

/// As long as anybody likes.
const LEISURE: Duration = Duration::from_secs(3600);

/// So much time lies between two steps, and a message takes at least as long.
const APART: Duration = Duration::from_millis(1);
