//! One search of the timed model, and its result.

use super::model::TimedModel;
use super::story::{TimedStep, tell};
use crate::cuts::Bound;
use crate::route::{RouteStep, route};
use crate::search::{SearchProgress, shortest_while};
use locklab_core::contract::{Erased, Guarantee};
use locklab_core::model::TimedConfig;
use locklab_core::spec::{Goal, Verdict};

/// A guarantee that breaks, and how.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The guarantee.
    pub guarantee: Guarantee,
    /// The reason, in the words of its monitor.
    pub reason: String,
    /// A shortest run that breaks it.
    pub story: Vec<TimedStep>,
    /// The same for another host.
    pub route: Vec<RouteStep>,
}

/// The results of a search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TimedReport {
    /// The number of different states that it has seen.
    pub unique: usize,
    /// The number of states that it has made.
    pub generated: usize,
    /// The number of actions in its longest run.
    pub depth: usize,
    /// The number of moves that each bound forbade.
    pub cuts: Vec<(Bound, u64)>,
    /// The goals that it did not reach. A search that has not broken anything and has missed one of
    /// these has not looked.
    pub missed: Vec<Goal>,
    /// The guarantees that no run put to the test, if it has seen all states. The same is true of
    /// these.
    pub not_exercised: Vec<Guarantee>,
    /// The first violation.
    pub broken: Option<Violation>,
    /// Set, if it has seen all states; else it stopped at a break, or at so many states as it was
    /// allowed.
    pub exhausted: bool,
}

impl TimedReport {
    /// Says if it has seen everything, has looked, and nothing broke.
    pub fn holds(&self) -> bool {
        let has_looked = self.missed.is_empty() && self.not_exercised.is_empty();
        self.exhausted && self.broken.is_none() && has_looked
    }
}

/// Searches breadth first until something that is watched breaks, or all states are seen, or `most`
/// of them. `watch` hears from time to time how far it has come, and says whether it shall go on.
pub fn check(
    configuration: &TimedConfig<Erased>,
    most: usize,
    mut watch: &mut dyn FnMut(SearchProgress) -> bool,
) -> TimedReport {
    let mut model = TimedModel::new(configuration.clone());
    let mut found = shortest_while(&model, most, &mut watch);
    if model.contradiction().is_some() {
        let mut plain = configuration.clone();
        plain.untimed.alike.clear();
        model = TimedModel::new(plain);
        found = shortest_while(&model, most, watch);
    }
    let goals = configuration.untimed.goals.iter().copied();
    let idle = if found.exhausted { model.not_exercised() } else { Vec::new() };
    let broken = found.broken.map(|(guarantee, way)| {
        let reason = match model.verdict(&way, guarantee) {
            Verdict::Broken { reason, .. } => reason,
            other => format!("{other:?}"),
        };
        Violation { guarantee, reason, story: tell(&model, &way), route: route(&model, &way) }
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
