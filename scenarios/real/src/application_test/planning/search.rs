//! The random search, which adds faults to earlier runs.

use super::faults::{FAULTS, Target, targets};
use super::points::Trace;
use super::survey::Survey;
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::MAX_SIZE;
use crate::application_test::observation::{Party, Step};
use crate::application_test::running::{Case, Fault, History, MAX_FAULTS};
use crate::campaign::fault::{Action, Server, Ticks};
use locklab_contract::time::Time;
use locklab_sim::rng::SimRng;
use std::collections::BTreeSet;

/// The number of runs from which the random search continues.
const MAX_PARENTS: usize = 64;

pub(crate) struct Search {
    rng: SimRng,
    /// Runs that violated nothing, with the messages after their last fault, and whether each belongs to
    /// a step that the survey lacks. The first is the survey.
    parents: Vec<(Case, Vec<(Target, bool)>)>,
    usual: BTreeSet<Step>,
}

impl Search {
    pub(crate) fn new(survey: &Survey, seed: u64, shard: u64) -> Self {
        let usual = survey.histories().flat_map(|it| survey.trace(it).steps).collect();
        let mut search =
            Self { rng: SimRng::new(seed, &("application", shard)), parents: Vec::new(), usual };
        let cold = survey.start_up.iter().map(|it| (&it.0, &it.1));
        for (case, history) in [(&survey.base, &survey.history)].into_iter().chain(cold) {
            search.observe(survey, case, history, &survey.trace(history));
        }
        search
    }

    fn pick<'a, T>(rng: &mut SimRng, all: &'a [T]) -> Option<&'a T> {
        all.get(rng.below(all.len().max(1) as u64) as usize)
    }

    pub(crate) fn observe(
        &mut self,
        survey: &Survey,
        case: &Case,
        history: &History,
        trace: &Trace<'_>,
    ) {
        let after = case.faults.last().map_or(history.start, |it| Time(it.sent_ns + 2));
        let all = targets(survey, history, trace, after)
            .into_iter()
            .map(|(_, step, it)| (it, !self.usual.contains(&step)));
        let parent = (
            case.clone(),
            Vec::from_iter(
                all.filter(|it| history.checked_from.is_none_or(|from| it.0.message.sent < from)),
            ),
        );
        if parent.1.is_empty() || case.faults.len() >= MAX_FAULTS {
            return;
        }
        match self.parents.len() < MAX_PARENTS {
            true => self.parents.push(parent),
            false => self.parents[self.rng.between(1, MAX_PARENTS as u64 - 1) as usize] = parent,
        }
    }

    /// A case with a new seed and no faults, or a known one with one more fault.
    pub(crate) fn next(&mut self, application: &Application, survey: &Survey) -> Case {
        let attempts = if self.rng.percent(10) { 0 } else { 50 };
        let mutant = (0..attempts).find_map(|_| self.mutate(application, &survey.sizes));
        mutant.unwrap_or_else(|| Case {
            seed: self.rng.below(1 << 32),
            jitter: self.rng.percent(70),
            takes_shortcuts: self.rng.percent(50),
            settle_ms: survey
                .base
                .settle_ms
                .saturating_mul(self.rng.between(1, 3) as Ticks)
                .min(MAX_SIZE),
            ..survey.base.clone()
        })
    }

    fn mutate(&mut self, application: &Application, sizes: &[Ticks]) -> Option<Case> {
        let rng = &mut self.rng;
        let parents = if rng.percent(20) { self.parents.get(..1)? } else { &self.parents };
        let (case, targets) = Self::pick(rng, parents)?;
        let unusual = Vec::from_iter(targets.iter().filter(|it| it.1));
        let (target, _) = match Self::pick(rng, &unusual).filter(|_| rng.percent(40)) {
            Some(target) => target,
            None => Self::pick(rng, targets)?,
        };
        let (message, route) = (&target.message, target.message.route);
        let faults = Vec::from_iter(FAULTS.iter().filter(|it| it.0 == message.is_request));
        let likely = if rng.percent(50) { 3 } else { faults.len() };
        let mut action = Self::pick(rng, &faults[..likely])?.1;
        let likely = if rng.percent(70) { 1 } else { sizes.len() };
        let typical = f64::from(*Self::pick(rng, &sizes[..likely])?);
        action = action.resized((typical * (0.3 + 1.2 * rng.unit())) as Ticks);
        if let Action::RestartServer(server, _) | Action::PauseServer(server, _) = &mut action
            && route.party == Party::Server
            && rng.percent(30)
        {
            let cluster = Vec::from_iter(application.topology.cluster_of(route.peer));
            *server = Server::At(*Self::pick(rng, &cluster)?);
        }
        let backoff = action.is_partition() && rng.percent(50);
        let faults = case
            .faults
            .iter()
            .cloned()
            .chain([Fault { backoff, ..target.fault(application, action)? }]);
        Some(case.with_faults(faults.collect())).filter(|it| it.is_tolerated(application))
    }
}
