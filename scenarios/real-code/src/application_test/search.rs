//! The random search, which adds faults to earlier runs.

use super::application::Application;
use super::case::{Case, MAX_FAULTS};
use super::driver::History;
use super::plan::{FAULTS, boundaries, fault};
use super::survey::Survey;
use super::traffic::Message;
use crate::campaign::fault::{Action, Server, Ticks};
use locklab_protocols::time::Time;
use locklab_sim::chance::Chance;
use std::collections::BTreeSet;

/// The number of runs from which the random search continues.
const MAX_PARENTS: usize = 64;

pub(super) struct Search {
    chance: Chance,
    /// Runs that violated nothing, with the messages after their last fault. The first is the survey.
    parents: Vec<(Case, Vec<Message>)>,
    /// The shapes of the survey's messages. Others belong to the handling of errors.
    usual: BTreeSet<String>,
}

impl Search {
    pub(super) fn new(
        application: &Application,
        survey: &Survey,
        (seed, shard): (u64, u64),
    ) -> Self {
        let usual = survey.history.messages().map(|it| it.shape.clone()).collect();
        let mut search =
            Self { chance: Chance::new(seed, &("application", shard)), parents: Vec::new(), usual };
        search.observe(application, &survey.base, &survey.history);
        search
    }

    fn pick<'a, T>(chance: &mut Chance, all: &'a [T]) -> Option<&'a T> {
        all.get(chance.below(all.len().max(1) as u64) as usize)
    }

    pub(super) fn observe(&mut self, application: &Application, case: &Case, history: &History) {
        let after = case.faults.last().map_or(history.start, |it| Time(it.sent_ns + 2));
        let messages = boundaries(application, history, after).into_iter().map(|(_, it)| it);
        let messages = messages.filter(|it| history.checked_from.is_none_or(|from| it.sent < from));
        let parent = (case.clone(), Vec::from_iter(messages.cloned()));
        if parent.1.is_empty() || case.faults.len() >= MAX_FAULTS {
            return;
        }
        match self.parents.len() < MAX_PARENTS {
            true => self.parents.push(parent),
            false => self.parents[self.chance.between(1, MAX_PARENTS as u64 - 1) as usize] = parent,
        }
    }

    /// A case with a new seed and no faults, or a known one with one more fault.
    pub(super) fn next(&mut self, application: &Application, survey: &Survey) -> Case {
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
                .min(super::case::MAX_SIZE),
            ..survey.base.clone()
        })
    }

    fn mutate(&mut self, application: &Application, sizes: &[Ticks]) -> Option<Case> {
        let chance = &mut self.chance;
        let parents = if chance.percent(20) { self.parents.get(..1)? } else { &self.parents };
        let (case, messages) = Self::pick(chance, parents)?;
        let unusual = Vec::from_iter(messages.iter().filter(|it| !self.usual.contains(&it.shape)));
        let message = match Self::pick(chance, &unusual).filter(|_| chance.percent(40)) {
            Some(message) => message,
            None => Self::pick(chance, messages)?,
        };
        let faults = Vec::from_iter(FAULTS.iter().filter(|it| it.1 == message.is_request));
        let likely = if chance.percent(50) { 3 } else { faults.len() };
        let mut action = Self::pick(chance, &faults[..likely])?.2;
        let likely = if chance.percent(70) { 1 } else { sizes.len() };
        let typical = f64::from(*Self::pick(chance, &sizes[..likely])?);
        action = action.resized((typical * (0.3 + 1.2 * chance.unit())) as Ticks);
        if let Action::RestartServer(server, _) | Action::PauseServer(server, _) = &mut action
            && application.is_fallible_server(message.peer)
            && chance.percent(30)
        {
            let cluster = Vec::from_iter(application.topology.cluster_of(message.peer));
            *server = Server::At(*Self::pick(chance, &cluster)?);
        }
        let backoff = action.is_partition() && chance.percent(50);
        let faults =
            case.faults.iter().cloned().chain([fault(application, message, action, backoff)?]);
        Some(case.with_faults(faults.collect())).filter(|it| it.is_tolerated(application))
    }
}
