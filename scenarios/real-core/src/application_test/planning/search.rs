//! The random search, which adds faults to earlier runs.

use super::faults::{FAULTS, Target, targets};
use super::survey::Survey;
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::MAX_SIZE;
use crate::application_test::observation::{Party, Step};
use crate::application_test::running::{Case, Fault, History, MAX_FAULTS};
use crate::campaign::fault::{Action, Server, Ticks};
use locklab_protocols::time::Time;
use locklab_sim::chance::Chance;
use std::collections::BTreeSet;

/// The number of runs from which the random search continues.
const MAX_PARENTS: usize = 64;

pub(crate) struct Search {
    chance: Chance,
    /// Runs that violated nothing, with the messages after their last fault, and whether each belongs to
    /// a step that the survey lacks. The first is the survey.
    parents: Vec<(Case, Vec<(Target, bool)>)>,
    usual: BTreeSet<Step>,
}

impl Search {
    pub(crate) fn new(survey: &Survey, (seed, shard): (u64, u64)) -> Self {
        let usual = survey.histories().flat_map(|it| survey.trace(it).steps).collect();
        let mut search =
            Self { chance: Chance::new(seed, &("application", shard)), parents: Vec::new(), usual };
        search.observe(survey, &survey.base, &survey.history);
        survey.start_up.iter().for_each(|(case, history)| search.observe(survey, case, history));
        search
    }

    fn pick<'a, T>(chance: &mut Chance, all: &'a [T]) -> Option<&'a T> {
        all.get(chance.below(all.len().max(1) as u64) as usize)
    }

    pub(crate) fn observe(&mut self, survey: &Survey, case: &Case, history: &History) {
        let after = case.faults.last().map_or(history.start, |it| Time(it.sent_ns + 2));
        let all = targets(survey, history, after)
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
            false => self.parents[self.chance.between(1, MAX_PARENTS as u64 - 1) as usize] = parent,
        }
    }

    /// A case with a new seed and no faults, or a known one with one more fault.
    pub(crate) fn next(&mut self, application: &Application, survey: &Survey) -> Case {
        let attempts = if self.chance.percent(10) { 0 } else { 50 };
        let mutant = (0..attempts).find_map(|_| self.mutate(application, &survey.sizes));
        mutant.unwrap_or_else(|| Case {
            seed: self.chance.below(1 << 32),
            jitter: self.chance.percent(70),
            takes_shortcuts: self.chance.percent(50),
            settle_ms: survey
                .base
                .settle_ms
                .saturating_mul(self.chance.between(1, 3) as Ticks)
                .min(MAX_SIZE),
            ..survey.base.clone()
        })
    }

    fn mutate(&mut self, application: &Application, sizes: &[Ticks]) -> Option<Case> {
        let chance = &mut self.chance;
        let parents = if chance.percent(20) { self.parents.get(..1)? } else { &self.parents };
        let (case, targets) = Self::pick(chance, parents)?;
        let unusual = Vec::from_iter(targets.iter().filter(|it| it.1));
        let (target, _) = match Self::pick(chance, &unusual).filter(|_| chance.percent(40)) {
            Some(target) => target,
            None => Self::pick(chance, targets)?,
        };
        let (message, route) = (&target.message, target.message.route);
        let faults = Vec::from_iter(FAULTS.iter().filter(|it| it.0 == message.is_request));
        let likely = if chance.percent(50) { 3 } else { faults.len() };
        let mut action = Self::pick(chance, &faults[..likely])?.1;
        let likely = if chance.percent(70) { 1 } else { sizes.len() };
        let typical = f64::from(*Self::pick(chance, &sizes[..likely])?);
        action = action.resized((typical * (0.3 + 1.2 * chance.unit())) as Ticks);
        if let Action::RestartServer(server, _) | Action::PauseServer(server, _) = &mut action
            && route.party == Party::Server
            && chance.percent(30)
        {
            let cluster = Vec::from_iter(application.topology.cluster_of(route.peer));
            *server = Server::At(*Self::pick(chance, &cluster)?);
        }
        let backoff = action.is_partition() && chance.percent(50);
        let faults = case
            .faults
            .iter()
            .cloned()
            .chain([Fault { backoff, ..target.fault(application, action)? }]);
        Some(case.with_faults(faults.collect())).filter(|it| it.is_tolerated(application))
    }
}
