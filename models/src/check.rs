//! Checks whether each monitored guarantee holds in every run within the bounds.
//!
//! A time-limited breadth-first search runs first, so the reported counterexample is a shortest
//! one. Because a run ends at a violation, the violated guarantee is then dropped and the search
//! restarts for the others. If breadth-first search cannot finish, stateright's depth-first checker
//! takes over, using much less memory and several threads.

use crate::action::SystemAction;
use crate::cuts::{Bound, untried};
use crate::route::{RouteStep, route};
use crate::search::{SearchProgress, shortest_while};
use crate::state_space::LockModel;
use crate::story::{StoryStep, tell};
use locklab_core::contract::{Guarantee, Protocol};
use locklab_core::model::{Bounds, ModelConfig};
use locklab_core::spec::{Goal, Verdict};
use stateright::{Checker, HasDiscoveries, Model};
use std::cell::Cell;
use std::time::Duration;

/// The limits of a check.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The number of threads of the depth-first checker.
    pub threads: usize,
    /// The number of distinct states after which breadth-first search switches to depth-first.
    pub breadth: usize,
    /// The maximum number of states that depth-first search generates.
    pub states: usize,
}

/// Whether the search reached a landmark.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LandmarkResult {
    /// Its name.
    pub name: &'static str,
    /// Whether the search reached it.
    pub found: bool,
    /// A shortest path to it; `None` if only depth-first search reached it.
    pub story: Option<Vec<StoryStep>>,
}

/// The outcome of a check for one guarantee.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CheckOutcome {
    /// It holds in every run within the bounds, and at least one run exercised it.
    Exhausted {
        /// Events that the bounds excluded, and that would have exercised it further.
        untried: Vec<&'static str>,
    },
    /// No run within the bounds exercised it.
    NotExercised {
        /// The monitor's reason.
        reason: String,
    },
    /// It is violated.
    Broken {
        /// The monitor's reason.
        reason: String,
        /// A shortest counterexample.
        story: Vec<StoryStep>,
        /// The same counterexample, in a form that another host can replay.
        route: Vec<RouteStep>,
    },
    /// The search stopped before exploring all states.
    Stopped,
}

/// The results of a check.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CheckReport {
    /// The outcome for each monitored guarantee, in order.
    pub outcomes: Vec<(Guarantee, CheckOutcome)>,
    /// The number of distinct states in the last search.
    pub unique: usize,
    /// The number of states that it generated.
    pub generated: usize,
    /// The number of actions in its longest run.
    pub depth: usize,
    /// The number of steps that each bound pruned.
    pub cuts: Vec<(Bound, u64)>,
    /// The goals that were not reached. If there are any, the passing results may be vacuous.
    pub missed: Vec<Goal>,
    /// The landmarks. A landmark that was not reached also makes passing results vacuous.
    pub landmarks: Vec<LandmarkResult>,
}

/// Checks a configuration. `watch` is called periodically with the progress, and returns whether to
/// continue.
pub fn check<P: Protocol>(
    configuration: &ModelConfig<P>,
    limits: Limits,
    mut watch: impl FnMut(SearchProgress) -> bool,
) -> CheckReport {
    let mut left = configuration.clone();
    let mut broken: Vec<(Guarantee, CheckOutcome)> = Vec::new();
    loop {
        let goes_on = Cell::new(true);
        let mut watch = |progress| {
            goes_on.set(watch(progress));
            goes_on.get()
        };
        let mut pass = breadth_first(&left, limits, &mut watch);
        if pass.as_ref().is_some_and(|pass| pass.broken.is_none() && pass.stopped) && goes_on.get()
        {
            pass = depth_first(&left, limits, &mut watch);
        }
        let Some(mut pass) = pass else {
            left.alike.clear();
            continue;
        };
        let over = pass.broken.is_none();
        if let Some(found) = pass.broken.take() {
            left.watch.retain(|other| *other != found.0);
            broken.push(found);
        }
        if over || left.watch.is_empty() {
            let outcome = |guarantee: &Guarantee| {
                let known = broken.iter().find(|(other, _)| other == guarantee);
                let unbroken = || pass.unbroken(*guarantee, &configuration.bounds);
                (*guarantee, known.map_or_else(unbroken, |(_, outcome)| outcome.clone()))
            };
            let outcomes = configuration.watch.iter().map(outcome).collect();
            let Pass { unique, generated, depth, cuts, missed, landmarks, .. } = pass;
            return CheckReport { outcomes, unique, generated, depth, cuts, missed, landmarks };
        }
    }
}

/// One search. There is none where nodes turned out not to be alike: the ways that it found are no runs, and cannot be told.
struct Pass {
    broken: Option<(Guarantee, CheckOutcome)>,
    unique: usize,
    generated: usize,
    depth: usize,
    cuts: Vec<(Bound, u64)>,
    missed: Vec<Goal>,
    landmarks: Vec<LandmarkResult>,
    /// The guarantees that were never put to the test, if the search has seen everything.
    not_exercised: Vec<(Guarantee, String)>,
    stopped: bool,
}

impl Pass {
    /// The outcome for a guarantee that did not break.
    fn unbroken(&self, guarantee: Guarantee, bounds: &Bounds) -> CheckOutcome {
        let idle = self.not_exercised.iter().find(|(other, _)| *other == guarantee);
        match idle {
            _ if self.stopped => CheckOutcome::Stopped,
            Some((_, reason)) => CheckOutcome::NotExercised { reason: reason.clone() },
            None => CheckOutcome::Exhausted { untried: untried(&self.cuts, bounds, guarantee) },
        }
    }
}

fn breadth_first<P: Protocol>(
    configuration: &ModelConfig<P>,
    limits: Limits,
    watch: &mut impl FnMut(SearchProgress) -> bool,
) -> Option<Pass> {
    let model = LockModel::new(configuration.clone());
    let found = shortest_while(&model, limits.breadth, watch);
    if model.contradiction().is_some() {
        return None;
    }
    let way_to = |place: usize| {
        let mut ways = found.landmarks.iter();
        ways.find(|(other, _)| *other == place).map(|(_, way)| tell(&model, way))
    };
    let landmarks = passed(&model, way_to);
    let outcome = |(guarantee, way): (Guarantee, Vec<SystemAction>)| {
        (guarantee, broken(&model, guarantee, &way))
    };
    Some(Pass {
        broken: found.broken.map(outcome),
        unique: found.unique,
        generated: found.generated,
        depth: found.depth,
        cuts: found.cuts,
        missed: missed(&model),
        landmarks,
        not_exercised: if found.exhausted { model.not_exercised() } else { Vec::new() },
        stopped: !found.exhausted,
    })
}

fn missed<P: Protocol>(model: &LockModel<P>) -> Vec<Goal> {
    let goals = model.configuration().goals.iter().copied();
    goals.filter(|goal| !model.has_reached(*goal)).collect()
}

fn passed<P: Protocol>(
    model: &LockModel<P>,
    way_to: impl Fn(usize) -> Option<Vec<StoryStep>>,
) -> Vec<LandmarkResult> {
    let landmarks = model.configuration().landmarks.iter().enumerate();
    let passed = landmarks.map(|(place, landmark)| LandmarkResult {
        name: landmark.name,
        found: model.has_passed(place),
        story: way_to(place),
    });
    passed.collect()
}

/// A break that only this finds is not told by a shortest story: there are more than
/// [`Limits::breadth`] states before it.
fn depth_first<P: Protocol>(
    configuration: &ModelConfig<P>,
    limits: Limits,
    watch: &mut impl FnMut(SearchProgress) -> bool,
) -> Option<Pass> {
    let checker = LockModel::new(configuration.clone())
        .checker()
        .threads(limits.threads)
        .target_state_count(limits.states)
        .finish_when(HasDiscoveries::AnyFailures)
        .spawn_dfs();
    let mut stopped = false;
    while !checker.is_done() && !stopped {
        std::thread::sleep(Duration::from_millis(2));
        stopped = !watch(SearchProgress {
            generated: checker.state_count(),
            unique: checker.unique_state_count(),
            depth: checker.max_depth(),
            queue: None,
        });
    }
    // stateright cannot be told to stop: its threads are left alone.
    let checker = if stopped { checker } else { checker.join() };
    let model = checker.model();
    if model.contradiction().is_some() {
        return None;
    }
    let cuts = model.cuts().reached();
    let broken = configuration.watch.iter().find_map(|guarantee| {
        let way: Vec<SystemAction> = checker.discovery(guarantee.name())?.into_actions();
        Some((*guarantee, broken(model, *guarantee, &way)))
    });
    let stopped = broken.is_none() && (stopped || checker.state_count() >= limits.states);
    let is_over = broken.is_none() && !stopped;
    Some(Pass {
        stopped,
        not_exercised: if is_over { model.not_exercised() } else { Vec::new() },
        broken,
        unique: checker.unique_state_count(),
        generated: checker.state_count(),
        depth: checker.max_depth(),
        cuts,
        missed: missed(model),
        landmarks: passed(model, |_| None),
    })
}

fn broken<P: Protocol>(
    model: &LockModel<P>,
    guarantee: Guarantee,
    way: &[SystemAction],
) -> CheckOutcome {
    let reason = match model.verdict(way, guarantee) {
        Verdict::Broken { reason, .. } => reason,
        other => format!("{other:?}"),
    };
    CheckOutcome::Broken { reason, story: tell(model, way), route: route(model, way) }
}
