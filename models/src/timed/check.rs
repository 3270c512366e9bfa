//! One search of the timed model, and its result.

use super::model::TimedModel;
use super::story::{TimedStep, story_of};
use crate::cuts::Bound;
use crate::route::{RouteStep, route};
use crate::search::{SearchProgress, shortest_while};
use locklab_contract::contract::{Erased, Guarantee};
use locklab_contract::goal::Goal;
use locklab_contract::model::TimedConfig;
use locklab_core::spec::Verdict;

/// A violation of a guarantee.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The guarantee.
    pub guarantee: Guarantee,
    /// The monitor's reason.
    pub reason: String,
    /// A shortest counterexample.
    pub story: Vec<TimedStep>,
    /// The same counterexample, in a form that another host can replay.
    pub route: Vec<RouteStep>,
}

/// The results of a search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TimedReport {
    /// The number of distinct states.
    pub unique: usize,
    /// The number of generated states.
    pub generated: usize,
    /// The number of actions in its longest run.
    pub depth: usize,
    /// The number of steps that each bound pruned.
    pub cuts: Vec<(Bound, u64)>,
    /// The goals that were not reached. If there are any, a passing result may be vacuous.
    pub missed: Vec<Goal>,
    /// The guarantees that a complete search never exercised. These also make a passing result
    /// vacuous.
    pub not_exercised: Vec<Guarantee>,
    /// The first violation.
    pub broken: Option<Violation>,
    /// True if the search visited all states. Otherwise it stopped at a violation or at the state
    /// limit.
    pub exhausted: bool,
}

impl TimedReport {
    /// Returns true if the search was complete, was not vacuous, and found no violation.
    pub fn holds(&self) -> bool {
        let has_looked = self.missed.is_empty() && self.not_exercised.is_empty();
        self.exhausted && self.broken.is_none() && has_looked
    }
}

/// Searches breadth-first until a monitored guarantee is violated, or all states or `max` states
/// have been visited. `watch` is called periodically with the progress, and returns whether to
/// continue.
pub fn check(
    configuration: &TimedConfig<Erased>,
    max: usize,
    mut watch: &mut dyn FnMut(SearchProgress) -> bool,
) -> TimedReport {
    let mut model = TimedModel::new(configuration.clone());
    let mut found = shortest_while(&model, max, &mut watch);
    if model.contradiction().is_some() {
        let mut plain = configuration.clone();
        plain.untimed.symmetric_nodes.clear();
        model = TimedModel::new(plain);
        found = shortest_while(&model, max, watch);
    }
    let goals = configuration.untimed.goals.iter().copied();
    let idle = if found.exhausted { model.not_exercised() } else { Vec::new() };
    let broken = found.broken.map(|(guarantee, path)| {
        let reason = match model.verdict(&path, guarantee) {
            Verdict::Broken { reason, .. } => reason,
            other => format!("{other:?}"),
        };
        Violation { guarantee, reason, story: story_of(&model, &path), route: route(&model, &path) }
    });
    TimedReport {
        unique: found.unique,
        generated: found.generated,
        depth: found.depth,
        cuts: found.cuts,
        missed: goals.filter(|goal| !model.has_reached(*goal)).collect(),
        not_exercised: idle.into_iter().map(|(guarantee, _)| guarantee).collect(),
        broken,
        exhausted: found.exhausted,
    }
}
