//! One search of a configuration, up to its first violation.

use super::{CheckOutcome, LandmarkResult, Limits};
use crate::action::SystemAction;
use crate::cuts::{Bound, untried};
use crate::reduction::{Reductions, storage};
use crate::route::route;
use crate::search::{SearchProgress, shortest_while};
use crate::state_space::LockModel;
use crate::story::story_of;
use locklab_contract::contract::{Guarantee, Protocol};
use locklab_contract::goal::Goal;
use locklab_contract::model::{Bounds, ModelConfig};
use locklab_core::spec::{Verdict, ViolationCause};
use stateright::{Checker, HasDiscoveries, Model};
use std::time::Duration;

/// The number of searches after which dead messages are no longer discarded, if their verification
/// keeps failing.
const MAX_REFINEMENTS: usize = 3;

/// The result of one search.
#[derive(Default)]
pub(super) struct Pass {
    pub(super) broken: Option<(Guarantee, CheckOutcome)>,
    pub(super) unique: usize,
    pub(super) generated: usize,
    pub(super) depth: usize,
    pub(super) cuts: Vec<(Bound, u64)>,
    pub(super) missed: Vec<Goal>,
    pub(super) landmarks: Vec<LandmarkResult>,
    /// The guarantees that no path exercised, if the search was exhaustive.
    not_exercised: Vec<(Guarantee, String)>,
    exhausted: bool,
    /// Why the search could not be carried out.
    failure: Option<String>,
}

impl Pass {
    pub(super) fn failed(reason: String) -> Self {
        Self { failure: Some(reason), unique: 1, generated: 1, ..Self::default() }
    }

    /// Returns the outcome for a guarantee that was not violated.
    pub(super) fn unbroken(&self, guarantee: Guarantee, bounds: &Bounds) -> CheckOutcome {
        if let Some(reason) = self.failure.clone() {
            return CheckOutcome::Failed { reason };
        }
        let idle = self.not_exercised.iter().find(|(other, _)| *other == guarantee);
        match idle {
            _ if !self.exhausted => CheckOutcome::Stopped,
            Some((_, reason)) => CheckOutcome::NotExercised { reason: reason.clone() },
            None => CheckOutcome::Exhausted { untried: untried(&self.cuts, bounds, guarantee) },
        }
    }

    fn is_decided(&self) -> bool {
        self.exhausted || self.broken.is_some()
    }
}

/// Runs searches within limits, until it is cancelled.
pub(super) struct Searcher<'a> {
    pub(super) limits: Limits,
    pub(super) watch: &'a mut dyn FnMut(SearchProgress) -> bool,
    pub(super) cancelled: bool,
}

impl Searcher<'_> {
    fn keep_going(&mut self, progress: SearchProgress) -> bool {
        self.cancelled |= !(self.watch)(progress);
        !self.cancelled
    }

    /// Searches with those of the `wanted` reductions whose assumptions turn out to be true.
    pub(super) fn search<P: Protocol>(
        &mut self,
        config: &ModelConfig<P>,
        wanted: Reductions,
    ) -> Pass {
        let mut reductions = wanted.applicable(config);
        reductions.storage &= !storage::needs_theorem(config) || storage::theorem_holds();
        let pass = loop {
            match self.attempt(config, reductions) {
                Ok(pass) => break pass,
                Err(fewer) => reductions = fewer,
            }
        };
        if !reductions.storage || pass.broken.is_none() || self.cancelled {
            return pass;
        }
        // The full model has a counterexample that includes the storage, if there is time to find it.
        let full = self.search(config, Reductions { storage: false, ..reductions });
        if full.is_decided() { full } else { pass }
    }

    /// Searches with these reductions. If one is unsound here, returns the others instead.
    fn attempt<P: Protocol>(
        &mut self,
        config: &ModelConfig<P>,
        reductions: Reductions,
    ) -> Result<Pass, Reductions> {
        let model = LockModel::reduced(config.clone(), reductions);
        refuted(&model)?;
        if let Some(reason) = model.prelude_failure() {
            return Ok(Pass::failed(reason.to_owned()));
        }
        for _ in 0..MAX_REFINEMENTS {
            let found = shortest_while(&model, self.limits.breadth, |now| self.keep_going(now));
            let is_decided = found.exhausted || found.broken.is_some();
            let is_verified = !is_decided || model.verify_dead_messages();
            refuted(&model)?;
            if !is_verified {
                continue;
            }
            let may_continue = !self.cancelled && !model.expander().is_nearly_full()
                && self.limits.states > found.generated
                // Liveness needs the graph, which only breadth-first search keeps.
                && !config.watch.contains(&Guarantee::Progress);
            if !is_decided && may_continue {
                return self.depth_first(config, reductions);
            }
            return Ok(Pass {
                broken: found.broken.map(|(guarantee, path)| violation(&model, guarantee, &path)),
                unique: found.unique,
                generated: found.generated,
                depth: found.depth,
                exhausted: found.exhausted,
                ..coverage(&model, &found.landmarks, found.exhausted)
            });
        }
        Err(Reductions { dead_messages: false, ..reductions })
    }

    /// Searches with stateright. A counterexample that only this finds need not be a shortest one.
    fn depth_first<P: Protocol>(
        &mut self,
        config: &ModelConfig<P>,
        reductions: Reductions,
    ) -> Result<Pass, Reductions> {
        let Reductions { symmetry, storage, .. } = reductions;
        let supported = Reductions { symmetry, storage, ..Reductions::NONE };
        let checker = LockModel::reduced(config.clone(), supported)
            .checker()
            .threads(self.limits.threads)
            .target_state_count(self.limits.states)
            .finish_when(HasDiscoveries::AnyFailures)
            .spawn_dfs();
        while !checker.is_done() && !self.cancelled {
            std::thread::sleep(Duration::from_millis(2));
            self.keep_going(SearchProgress {
                generated: checker.state_count(),
                unique: checker.unique_state_count(),
                depth: checker.max_depth(),
                queue: None,
            });
        }
        // stateright cannot be cancelled, so its threads are abandoned.
        let checker = if self.cancelled { checker } else { checker.join() };
        let model = checker.model();
        refuted(model)?;
        // A full model lists no more actions, so stateright could not rebuild a path.
        let is_full = model.expander().is_nearly_full();
        let checked = config.watch.iter().chain([&Guarantee::Agreement]);
        let broken = checked.filter(|_| !is_full).find_map(|guarantee| {
            let path: Vec<SystemAction> = checker.discovery(guarantee.name())?.into_actions();
            Some(violation(model, *guarantee, &path))
        });
        let exhausted = broken.is_none()
            && !self.cancelled
            && !is_full
            && checker.state_count() < self.limits.states;
        Ok(Pass {
            broken,
            unique: checker.unique_state_count(),
            generated: checker.state_count(),
            depth: checker.max_depth(),
            ..coverage(model, &[], exhausted)
        })
    }
}

/// Fails with the remaining reductions if the search has refuted the assumption of one.
fn refuted<P: Protocol>(model: &LockModel<P>) -> Result<(), Reductions> {
    let used = model.reductions();
    let lacks_tokens = used.storage
        && storage::needs_theorem(model.configuration())
        && model.expander().has_grant_without_token();
    let remaining = Reductions {
        symmetry: used.symmetry && model.contradiction().is_none(),
        storage: used.storage && !lacks_tokens,
        partial_order: used.partial_order && model.cuts().of(Bound::InFlight) == 0,
        ..used
    };
    if remaining == used { Ok(()) } else { Err(remaining) }
}

/// Returns what a search has covered, without its counts.
fn coverage<P: Protocol>(
    model: &LockModel<P>,
    paths: &[(usize, Vec<SystemAction>)],
    exhausted: bool,
) -> Pass {
    let ModelConfig { goals, landmarks, .. } = model.configuration();
    let landmarks = landmarks.iter().enumerate().map(|(index, landmark)| LandmarkResult {
        name: landmark.name,
        found: model.has_passed(index),
        story: paths
            .iter()
            .find(|(other, _)| *other == index)
            .map(|(_, path)| story_of(model, path)),
    });
    Pass {
        cuts: model.cuts().reached(),
        missed: goals.iter().copied().filter(|goal| !model.has_reached(*goal)).collect(),
        landmarks: landmarks.collect(),
        not_exercised: if exhausted { model.not_exercised() } else { Vec::new() },
        exhausted,
        ..Pass::default()
    }
}

fn violation<P: Protocol>(
    model: &LockModel<P>,
    guarantee: Guarantee,
    path: &[SystemAction],
) -> (Guarantee, CheckOutcome) {
    let (reason, cause) = match model.verdict(path, guarantee) {
        Verdict::Broken { reason, cause, .. } => (reason, cause),
        other => (format!("{other:?}"), ViolationCause::Check),
    };
    let (story, route) = (story_of(model, path), route(model, path));
    (guarantee, CheckOutcome::Broken { reason, cause, story, route })
}
