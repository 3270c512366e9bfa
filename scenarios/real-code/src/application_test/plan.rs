//! Chooses the cases: single faults at each message of the survey, and then random combinations.

use super::application::Application;
use super::case::{Case, Fault, MAX_FAULTS, SECOND};
use super::driver::History;
use super::steps::steps;
use super::survey::Survey;
use super::traffic::{Effect, Message};
use crate::campaign::fault::{Action, Links, Server, Ticks};
use crate::campaign::schedule::{Job, Source};
use crate::campaign::tally::step_claim;
use locklab_protocols::time::Time;
use locklab_sim::chance::Chance;
use std::collections::BTreeSet;

/// The faults, most likely to find a bug first. Each has a rank, and whether it is for a request or
/// a reply. A size of 1 stands for each of the survey's sizes.
const FAULTS: [(usize, bool, Action); 23] = [
    (0, false, Action::Pause(1)),
    (0, false, Action::Crash),
    (0, false, Action::Reset),
    (1, true, Action::Cut(1)),
    (1, false, Action::RestartServer(Server::Leader, SECOND / 10)),
    (2, true, Action::Delay(1)),
    (2, false, Action::Delay(1)),
    (2, false, Action::JumpClock(1)),
    (3, true, Action::Reset),
    (3, true, Action::Pause(1)),
    (3, false, Action::JumpClock(-1)),
    (2, true, Action::IsolateServer(Server::Leader, 1)),
    (3, false, Action::RestartServer(Server::Leader, 1)),
    (4, false, Action::PauseServer(Server::Leader, 1)),
    (4, true, Action::PauseServer(Server::Leader, 1)),
    (4, false, Action::CutReplies(1)),
    (2, false, Action::PowerOff),
    (2, false, Action::PowerOffServer(Server::Leader, SECOND / 10)),
    (3, true, Action::StallDisk(Server::Leader, 1)),
    (2, true, Action::PartitionServer(Server::Leader, Links::Peers, 1)),
    (3, true, Action::PartitionServer(Server::Leader, Links::ToPeers, 1)),
    (4, true, Action::PartitionServer(Server::Leader, Links::All, 1)),
    (4, true, Action::Loss(30, 1)),
];

/// How many repetitions of known kinds of message get faults too.
const MAX_REPEATS: usize = 120;

/// The number of runs from which the random search continues.
const MAX_PARENTS: usize = 64;

/// The messages that are worth a fault. Each has a rank, which is 0 for the first of its shape.
fn boundaries<'a>(
    application: &Application,
    history: &'a History,
    after: Time,
) -> Vec<(usize, &'a Message)> {
    let is_target = |it: &&Message| it.sent > after && !application.spec(it.worker).reliable;
    let mut messages = Vec::from_iter(history.messages().filter(is_target));
    messages.sort_by_key(|it| it.sent);
    let (mut seen, mut previous) = (BTreeSet::new(), vec![""; application.workers.len()]);
    let mut ranked = Vec::new();
    for message in messages {
        let (worker, shape) = (message.worker, &*message.shape);
        let (spec, before) =
            (application.workers[worker].1, std::mem::replace(&mut previous[worker], shape));
        let is_new = [(spec, "", shape, 0), (spec, before, shape, 1), (worker, "", shape, 2)]
            .map(|it| seen.insert(it));
        ranked.push((is_new.iter().position(|it| *it).unwrap_or(3), message));
    }
    // The last of a kind of message has no successor that could repair its work.
    if !history.has_work_left {
        let mut seen = BTreeSet::new();
        let last = ranked.iter_mut().rev().filter(|(_, it)| seen.insert(&it.shape));
        last.for_each(|(rank, _)| *rank = 1.min(*rank));
    }
    let mut repeats = 0..MAX_REPEATS;
    ranked.retain(|(rank, _)| *rank < 3 || repeats.next().is_some());
    ranked
        .into_iter()
        .map(|(rank, it)| (2 * rank + if it.effect == Effect::Chatter { 5 } else { 0 }, it))
        .collect()
}

/// The fault, if it applies to this message. It is shortened to what must be tolerated.
fn fault(
    application: &Application,
    message: &Message,
    action: Action,
    backoff: bool,
) -> Option<Fault> {
    let is_cluster = || application.topology.cluster_of(message.peer).len() > 1;
    let applies = match action {
        Action::IsolateServer(..) | Action::PartitionServer(..) => {
            application.is_fallible_server(message.peer) && is_cluster()
        }
        _ => action.server().is_none() || application.is_fallible_server(message.peer),
    };
    let limit = application.file.limit(action.kind()).filter(|_| applies)?;
    Some(Fault::at(message, action.resized(action.size().min(limit)), backoff))
}

/// The cases with one fault, and what the standard ones cover. Those hit every step with the first
/// three faults, and have one fault of each other kind.
pub(super) fn single_faults(
    application: &Application,
    survey: &Survey,
) -> (Vec<Job<Case, ()>>, Option<String>) {
    let start = Time::ZERO + application.file.warm_up.unwrap_or_default();
    let steps = steps(application, &survey.history);
    let job = |source: Source, fault| source.job(survey.base.with_faults(vec![fault]));
    let (mut jobs, mut kinds) = (Vec::new(), Vec::new());
    for step in &steps {
        let actions = FAULTS[..3].iter().map(|(.., action)| action.resized(survey.sizes[0]));
        for fault in actions.filter_map(|action| fault(application, step, action, false)) {
            kinds.extend(Some(fault.action.kind()).filter(|kind| !kinds.contains(kind)));
            jobs.push(Job { step: Some(step.shape.clone()), ..job(Source::Standard, fault) });
        }
    }
    let claim = step_claim(&kinds, "worker", steps.len()).map(|claim| claim + " of the work");
    let mut others = all_faults(application, survey, start);
    others.retain(|fault| jobs.iter().all(|job| job.case.faults[0] != *fault));
    for fault in others {
        let is_first = !kinds.contains(&fault.action.kind());
        kinds.extend(is_first.then(|| fault.action.kind()));
        jobs.push(job(if is_first { Source::Standard } else { Source::Enumerated }, fault));
    }
    jobs.sort_by_key(|job| job.source);
    (jobs, claim)
}

pub(super) fn standard_cases(jobs: &[Job<Case, ()>]) -> Vec<Case> {
    jobs.iter().filter(|job| job.source == Source::Standard).map(|job| job.case.clone()).collect()
}

/// Each fault at each message after a time, in order of promise.
fn all_faults(application: &Application, survey: &Survey, start: Time) -> Vec<Fault> {
    let (mut ranked, mut seen) = (Vec::new(), BTreeSet::new());
    let boundaries = boundaries(application, &survey.history, start);
    for (rank, is_request, action) in FAULTS {
        let sizes = if action.size() == 1 { survey.sizes.clone() } else { vec![action.size()] };
        for (size_rank, size) in sizes.into_iter().enumerate() {
            let messages = boundaries.iter().filter(|(_, it)| it.is_request == is_request);
            for (position, (message_rank, message)) in messages.enumerate() {
                let fault = fault(application, message, action.resized(size), position % 2 == 0);
                let is_new = |it: &Fault| seen.insert((position, is_request, it.action));
                let rank = rank + message_rank + 2 * size_rank;
                ranked.extend(fault.filter(is_new).map(|fault| (rank, fault)));
            }
        }
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, fault)| fault).collect()
}

/// Adds random faults to earlier runs.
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
        let start = Time::ZERO + application.file.warm_up.unwrap_or_default();
        let after = case.faults.last().map_or(start, |it| Time(it.sent_ns + 2));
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
