//! Checks whether each monitored guarantee holds in every run within the bounds.
//!
//! Breadth-first search runs first, so the reported counterexample is a shortest one. Because a run
//! ends at a violation, the violated guarantee is then dropped and the search restarts for the
//! others. If breadth-first search cannot finish, stateright's depth-first checker takes over,
//! using much less memory and several threads.

mod pass;

use crate::cuts::Bound;
use crate::reduction::Reductions;
use crate::route::RouteStep;
use crate::search::SearchProgress;
use crate::story::StoryStep;
use locklab_contract::contract::{Guarantee, Protocol};
use locklab_contract::goal::Goal;
use locklab_contract::model::ModelConfig;
use locklab_core::panics;
use locklab_core::spec::ViolationCause;
use pass::{Pass, Searcher};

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
        /// What revealed the violation.
        cause: ViolationCause,
        /// A shortest counterexample.
        story: Vec<StoryStep>,
        /// The same counterexample, in a form that another host can replay.
        route: Vec<RouteStep>,
    },
    /// The search stopped before exploring all states.
    Stopped,
    /// The search could not be carried out, for example because its prelude failed.
    Failed {
        /// What went wrong.
        reason: String,
    },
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

/// Checks a configuration with every reduction that applies to it. `watch` is called periodically
/// with the progress, and returns whether to continue.
pub fn check<P: Protocol>(
    configuration: &ModelConfig<P>,
    limits: Limits,
    mut watch: impl FnMut(SearchProgress) -> bool,
) -> CheckReport {
    check_with(configuration, Reductions::ALL, limits, &mut watch)
}

/// Like [`check()`], with only some of the reductions.
pub(crate) fn check_with<P: Protocol>(
    configuration: &ModelConfig<P>,
    reductions: Reductions,
    limits: Limits,
    watch: &mut dyn FnMut(SearchProgress) -> bool,
) -> CheckReport {
    let mut searcher = Searcher { limits, watch, cancelled: false };
    let mut remaining = configuration.clone();
    let mut broken: Vec<(Guarantee, CheckOutcome)> = Vec::new();
    let pass = loop {
        // The lock's own predicates run outside its nodes, and can panic on a state that is new to them.
        let pass = panics::catch(|| searcher.search(&remaining, reductions));
        let mut pass = pass.unwrap_or_else(|panic| Pass::failed(panic.reason("the search")));
        let Some(violation) = pass.broken.take() else { break pass };
        remaining.watch.retain(|other| *other != violation.0);
        // Another search would hit the same panic.
        let has_panicked =
            matches!(violation.1, CheckOutcome::Broken { cause: ViolationCause::Panic, .. });
        broken.insert(0, violation);
        if has_panicked || remaining.watch.is_empty() || searcher.cancelled {
            break pass;
        }
    };
    let outcome = |guarantee: &Guarantee| {
        let known = broken.iter().find(|(other, _)| other == guarantee);
        let unbroken = || pass.unbroken(*guarantee, &configuration.bounds);
        (*guarantee, known.map_or_else(unbroken, |(_, outcome)| outcome.clone()))
    };
    let unwatched = broken.iter().map(|it| &it.0).filter(|it| !configuration.watch.contains(it));
    let outcomes = configuration.watch.iter().chain(unwatched).map(outcome).collect();
    let Pass { unique, generated, depth, cuts, missed, landmarks, .. } = pass;
    CheckReport { outcomes, unique, generated, depth, cuts, missed, landmarks }
}
