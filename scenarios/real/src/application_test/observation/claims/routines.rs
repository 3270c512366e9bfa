//! Notices when something stops that goes on for as long as a run without faults does.

use super::{Kind, Norm, Scene, Sign, Strength};
use crate::application_test::observation::vocabulary::{Form, form};
use crate::application_test::observation::{Effect, Operation, Party, Step, Vocabulary};
use locklab_contract::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Work recurs if it is done at least this often.
const MIN_ROUNDS: usize = 4;

/// A request that follows a silence of this length is no reaction to a job.
const SILENCE: Duration = Duration::from_millis(100);

/// What a request may be late by, beyond a share of its interval.
const SLACK: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct Routines {
    /// The requests that a worker and all its copies keep sending.
    requests: BTreeMap<(usize, Step), Request>,
    /// The work that keeps being done, by any worker.
    work: BTreeMap<Form, Work>,
}

#[derive(Debug)]
struct Request {
    interval: Duration,
    /// Whether the worker sends it even if it gets no job: to ask for one, or when a timer fires.
    is_unprompted: bool,
}

#[derive(Debug)]
struct Work {
    interval: Duration,
    name: String,
    worker: usize,
}

/// The longest interval between some times, if they keep that pace until the end.
fn pace(times: &[Time], end: Time) -> Option<Duration> {
    let interval = times.windows(2).map(|pair| pair[1].since(pair[0])).max()?;
    (*times.last()? + interval * 2 >= end).then_some(interval)
}

/// Whether an operation gets a claim, calls an endpoint, or adds something that the checks read.
fn is_work(operation: &Operation, Norm { vocabulary, focus, queues, .. }: &Norm) -> bool {
    let is_done = operation.effect == Effect::Change
        && operation.conclusion().is_some()
        && !operation.is_denied();
    is_done
        && !operation.route.is_reliable
        && (operation.request.is_claim
            || operation.route.party == Party::Endpoint
            || operation.request.is_cumulative && focus.covers(operation)
            || !operation.fields.0.is_empty() && queues.contains(&vocabulary.step(operation)))
}

impl Routines {
    pub(super) fn learn(operations: &[Operation], end: Time, roles: &[usize], norm: &Norm) -> Self {
        let Norm { vocabulary, queues, .. } = norm;
        let (mut requests, mut work) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, Vec<_>>::new());
        for it in operations {
            if it.asked.is_some() {
                requests
                    .entry((it.route.worker, vocabulary.step(it).request()))
                    .or_default()
                    .push(it);
            }
            if is_work(it, norm) {
                work.entry(form(it)).or_default().push(it);
            }
        }
        let replies = operations.iter().filter(|it| it.answered.is_some());
        let replies = BTreeSet::from_iter(replies.map(|it| (it.route.worker, it.end())));
        let is_reaction = |it: &Operation| {
            let last =
                replies.range((it.route.worker, Time::ZERO)..=(it.route.worker, it.at)).next_back();
            last.is_some_and(|(_, at)| it.at.since(*at) < SILENCE)
        };
        let interval = |all: &[&Operation], time: fn(&Operation) -> Time| {
            let mut times = Vec::from_iter(all.iter().map(|it| time(it)));
            times.sort();
            pace(&times, end)
        };
        let regular = |((worker, step), all): (&(usize, Step), &Vec<&Operation>)| {
            let mut copies = (0..roles.len()).filter(|it| roles[*it] == step.role);
            let keeps_pace = |copy| interval(requests.get(&(copy, step.clone()))?, |it| it.at);
            let woken = all.iter().filter(|it| !is_reaction(it)).count();
            let is_unprompted = all.len() >= MIN_ROUNDS
                && all[0].request.effect != Effect::Chatter
                && all[0].route.party == Party::Server
                && !all[0].route.is_reliable
                && (woken * 2 > all.len() || all[0].request.is_claim || queues.contains(step));
            let request = Request { interval: keeps_pace(*worker)?, is_unprompted };
            copies.all(|it| keeps_pace(it).is_some()).then(|| ((*worker, step.clone()), request))
        };
        let recurring = |(form, all): (Form, Vec<&Operation>)| {
            let interval = interval(&all, Operation::end).filter(|_| all.len() >= MIN_ROUNDS)?;
            let (name, worker) = (vocabulary.step(all[0]).name, all[0].route.worker);
            Some((form, Work { interval, name, worker }))
        };
        Self {
            requests: requests.iter().filter_map(regular).collect(),
            work: work.into_iter().filter_map(recurring).collect(),
        }
    }

    /// The names of the steps that the workers keep taking by themselves.
    pub(super) fn polls(&self) -> impl Iterator<Item = &str> {
        self.requests.iter().filter(|it| it.1.is_unprompted).map(|it| &*it.0.1.name)
    }

    pub(super) fn work(&self) -> impl Iterator<Item = &str> {
        self.work.values().map(|it| &*it.name)
    }

    pub(super) fn forget_work(&mut self) {
        self.work.clear();
    }

    pub(super) fn signs(&self, scene: &Scene<'_>, norm: &Norm) -> Vec<Sign> {
        let mut all = self.silences(scene, &norm.vocabulary);
        for (kind, Work { interval, name, worker }) in &self.work {
            let is_alike = |it: &Operation| is_work(it, norm) && form(it) == *kind;
            let last = scene.operations.iter().rposition(is_alike);
            let done = last.map(|it| scene.operations[it].end()).unwrap_or_default();
            if scene.now.since(done) > *interval * 2 + SLACK {
                let worker = last.map_or(*worker, |it| scene.operations[it].route.worker);
                let (subject, strength) = (name.clone(), Strength::Proof);
                all.push(Sign { subject, claim: last, strength, ..Sign::of(Kind::Stall, worker) });
            }
        }
        all
    }

    fn silences(&self, scene: &Scene<'_>, vocabulary: &Vocabulary) -> Vec<Sign> {
        let mut last = BTreeMap::new();
        for (position, it) in
            scene.operations.iter().enumerate().rev().filter(|it| it.1.asked.is_some())
        {
            if last.len() == self.requests.len() {
                break;
            }
            let key = (it.route.worker, vocabulary.step(it).request());
            if let Some((key, _)) = self.requests.get_key_value(&key) {
                last.entry(key).or_insert(position);
            }
        }
        let silence = |(key @ (worker, step), request): (&(usize, Step), &Request)| {
            let (started, claim) =
                (scene.workers.get(*worker)?.running_since?, last.get(key).copied());
            let sent = claim.map(|it| scene.operations[it].at).unwrap_or_default();
            let silent = scene.now.since(sent.max(scene.healed).max(started));
            let strength = if request.is_unprompted { Strength::Doubt } else { Strength::Hint };
            let sign = Sign {
                subject: step.name.clone(),
                claim,
                strength,
                ..Sign::of(Kind::Silence, *worker)
            };
            (silent > request.interval * 5 / 4 + SLACK).then_some(sign)
        };
        self.requests.iter().filter_map(silence).collect()
    }
}
