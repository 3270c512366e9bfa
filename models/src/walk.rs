//! Random walks, which go far beyond the exhaustive bounds but prove nothing.
//!
//! A walk picks at random among the enabled steps until none is left, a guarantee is violated, or
//! the length limit is reached. Each walk's randomness is derived from its index and the seed with
//! a stable hash, so any walk can be reproduced on its own. (stateright's simulation checker does
//! not number its walks, may change its generator between releases, and checks the time only once
//! per second.)

mod mix;
mod unbounded;

pub(crate) use unbounded::is_unbounded;

use crate::action::SystemAction;
use crate::cuts::Bound;
use crate::reduction::Reductions;
use crate::state_space::LockModel;
use crate::story::{StoryStep, story_of};
use locklab_contract::contract::{Guarantee, Protocol};
use locklab_contract::goal::Goal;
use locklab_contract::model::{Bounds, ModelConfig};
use locklab_core::spec::{Verdict, ViolationCause};
use mix::Mix;

/// The number of steps after which interned components are discarded, to bound memory use. A step of
/// `raft` adds about 2 KB of them.
const FORGET_AFTER: u64 = 1 << 16;

/// The limits of walks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WalkLimits {
    /// The seed of all random choices.
    pub seed: u64,
    /// The maximum number of walks.
    pub max: u64,
    /// The maximum number of steps in one walk.
    pub longest: usize,
}

/// A violation that a walk found.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WalkViolation {
    /// The number of the walk, counted from 1.
    pub walk: u64,
    /// The violated guarantee.
    pub guarantee: Guarantee,
    /// The monitor's reason.
    pub reason: String,
    /// What revealed the violation.
    pub cause: ViolationCause,
    /// The walk.
    pub story: Vec<StoryStep>,
}

/// The results of walks.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WalkReport {
    /// The number of walks.
    pub walks: u64,
    /// The total number of steps.
    pub moves: u64,
    /// The number of steps in the longest walk.
    pub longest: usize,
    /// The number of steps that the bounds pruned.
    pub cuts: u64,
    /// The goals that none of them reached.
    pub missed: Vec<Goal>,
    /// The guarantees that no walk exercised.
    pub not_exercised: Vec<Guarantee>,
    /// The first violation.
    pub broken: Option<WalkViolation>,
}

/// Returns the configuration with wider bounds, and without the guarantees that are expected to be
/// violated. The others must hold on a walk of any length.
#[must_use]
pub fn beyond<P: Protocol>(configuration: &ModelConfig<P>) -> ModelConfig<P> {
    let ModelConfig { bounds, breaks, .. } = configuration;
    let wider = |bound: u8, by: u8| if bound == u8::MAX { bound } else { bound.saturating_add(by) };
    let of_datagrams = if configuration.setting.protocol.needs_connections() { 0 } else { 4 };
    let mut beyond = configuration.clone();
    beyond.bounds = Bounds {
        acquires: wider(bounds.acquires, 6),
        retries: wider(bounds.retries, 20),
        failures: wider(bounds.failures, 6),
        server_timers: wider(bounds.server_timers, 20),
        duplicates: wider(bounds.duplicates, of_datagrams),
        drops: wider(bounds.drops, of_datagrams),
        crashes: if bounds.crashes > 0 { wider(bounds.crashes, 3) } else { 0 },
        power_failures: if bounds.power_failures > 0 { wider(bounds.power_failures, 3) } else { 0 },
        delays: bounds.delays.map(|delays| wider(delays, 4)),
        total_acquires: u8::MAX,
        silent_timers: u8::MAX,
        faults: wider(bounds.faults, 20),
        ..*bounds
    };
    beyond.setting.workload = std::sync::Arc::new(locklab_contract::application::Workload {
        sections: Some(beyond.bounds.acquires.into()),
        ..(*beyond.setting.workload).clone()
    });
    // A single path cannot decide liveness.
    beyond.watch.retain(|one| !breaks.contains(one) && *one != Guarantee::Progress);
    beyond.breaks.clear();
    beyond
}

/// Walks until a guarantee is violated, all walks are done, or `go_on` returns false. It is called
/// before each walk.
pub fn walk<P: Protocol>(
    configuration: &ModelConfig<P>,
    walks: WalkLimits,
    mut go_on: impl FnMut(&WalkReport) -> bool,
) -> WalkReport {
    let mut walked = WalkReport::default();
    let ModelConfig { goals, watch, .. } = configuration;
    let mut left = NotYetCovered { cuts: 0, missed: goals.clone(), idle: watch.clone() };
    left.missed.sort_unstable();
    // A reduction merges states, which costs time and saves a walk nothing.
    let fresh = || LockModel::reduced(configuration.clone(), Reductions::NONE);
    let (mut model, mut forget_at) = (fresh(), FORGET_AFTER);
    while walked.walks < walks.max && go_on(&walked) {
        let (path, broken) = one(&model, walks, walked.walks);
        walked.walks += 1;
        walked.moves += path.len() as u64;
        walked.longest = walked.longest.max(path.len());
        if let Some(guarantee) = broken {
            let (reason, cause) = match model.verdict(&path, guarantee) {
                Verdict::Broken { reason, cause, .. } => (reason, cause),
                other => (format!("{other:?}"), ViolationCause::Check),
            };
            let story = story_of(&model, &path);
            walked.broken =
                Some(WalkViolation { walk: walked.walks, guarantee, reason, cause, story });
            break;
        }
        if walked.moves >= forget_at || model.expander().is_nearly_full() {
            left.look(&model);
            (model, forget_at) = (fresh(), walked.moves + FORGET_AFTER);
        }
    }
    left.look(&model);
    WalkReport { cuts: left.cuts, missed: left.missed, not_exercised: left.idle, ..walked }
}

/// The cuts so far, and the goals and guarantees that no walk has covered.
struct NotYetCovered {
    cuts: u64,
    missed: Vec<Goal>,
    idle: Vec<Guarantee>,
}

impl NotYetCovered {
    /// Records a model's coverage before the model is discarded.
    fn look<P: Protocol>(&mut self, model: &LockModel<P>) {
        self.cuts += Bound::ALL.iter().map(|bound| model.cuts().of(*bound)).sum::<u64>();
        self.missed.retain(|goal| !model.has_reached(*goal));
        if !self.idle.is_empty() {
            let idle = model.not_exercised();
            self.idle.retain(|one| idle.iter().any(|(other, _)| other == one));
        }
    }
}

/// Runs the walk with this index. Returns its path, and the guarantee that it violated, if any.
fn one<P: Protocol>(
    model: &LockModel<P>,
    walks: WalkLimits,
    number: u64,
) -> (Vec<SystemAction>, Option<Guarantee>) {
    let (mut state, mix) = (model.begin(), Mix::new(walks.seed, number));
    let (mut path, mut moves) = (Vec::new(), Vec::new());
    while path.len() < walks.longest
        && model.broken(&state).is_empty()
        && !model.expander().is_nearly_full()
    {
        let action = if is_unbounded(&model.configuration().bounds) {
            unbounded::pick(&mix, model, &state, path.len())
        } else {
            moves.clear();
            model.actions_of(&state, &mut moves);
            mix.pick(model, &state, &mut moves, path.len())
        };
        let Some(action) = action else { break };
        let Some(next) = model.successor(&state, action) else { break };
        path.push(action);
        state = next.state;
    }
    (path, model.broken(&state).first().copied())
}
