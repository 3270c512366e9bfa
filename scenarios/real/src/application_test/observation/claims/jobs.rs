//! Follows the jobs that workers take from a table, a list or a script.
//!
//! The run without faults shows what a job is: a field of a reply that differs each time, and that its
//! worker sends back later. The last request that names a job is its acknowledgement.

use super::{Kind, Scene, Sign, Strength, is_committed, is_same_process};
use crate::application_test::observation::{Effect, Operation, Party, Step, Vocabulary};
use crate::secrets::mask_report;
use crate::virtual_time::wire::brief;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Two requests for a job that are at least this far apart renew its claim.
const MIN_RENEWAL_INTERVAL: Duration = Duration::from_millis(100);

/// A step that hands out jobs.
#[derive(Debug)]
struct Queue {
    /// The field of its replies that identifies a job.
    field: usize,
    acknowledgement: Step,
    /// The most requests of that step that name one job.
    repeats: usize,
    /// The ids that the step also sends as other values, as it may a small number.
    ambiguous: BTreeSet<String>,
}

#[derive(Debug, Default)]
pub(super) struct Queues(BTreeMap<Step, Queue>);

/// The operations of a run that name each value.
struct Index<'a> {
    operations: &'a [Operation],
    vocabulary: &'a Vocabulary,
    positions: BTreeMap<&'a str, Vec<usize>>,
}

/// The values of a request, the items of its lists, and the parts of its keys.
fn words(operation: &Operation) -> BTreeSet<&str> {
    let request = &operation.request;
    let items = request.values.iter().filter(|it| it.starts_with(['[', '{']));
    let items = items.flat_map(|it| it.split(['[', ']', '{', '}', ',', ' ', '"']));
    let keys = request.accesses.iter().filter(|_| !request.is_on_tables);
    let parts = keys.flat_map(|it| it.name.split([':', '/', '{', '}']));
    request.values.iter().map(String::as_str).chain(items).chain(parts).collect()
}

/// The operations that may have handed out jobs, by their step.
fn deliveries(operations: &[Operation], vocabulary: &Vocabulary) -> BTreeMap<Step, Vec<usize>> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for (position, it) in operations.iter().enumerate() {
        let is_taken =
            !it.fields.0.is_empty() && !it.is_denied() && is_committed(operations, position);
        if is_taken && it.route.party == Party::Server && !it.route.is_reliable {
            all.entry(vocabulary.step(it).outline()).or_default().push(position);
        }
    }
    all
}

/// The values of a field in some replies, each with the position of its operation.
fn ids<'a>(
    operations: &'a [Operation],
    positions: &[usize],
    field: usize,
) -> Vec<(&'a str, usize)> {
    let of_reply = |position: &usize| {
        let (position, values) = (*position, operations[*position].fields.0.iter());
        values.filter(move |it| it.0 == field).map(move |it| (&*it.1, position))
    };
    positions.iter().flat_map(of_reply).collect()
}

impl<'a> Index<'a> {
    fn new(operations: &'a [Operation], vocabulary: &'a Vocabulary) -> Self {
        let mut positions = BTreeMap::<_, Vec<_>>::new();
        for (position, it) in operations.iter().enumerate() {
            if it.request.effect == Effect::Change && it.asked.is_some() {
                words(it)
                    .into_iter()
                    .for_each(|it| positions.entry(it).or_default().push(position));
            }
        }
        Self { operations, vocabulary, positions }
    }

    fn step(&self, position: usize) -> Step {
        self.vocabulary.step(&self.operations[position]).outline()
    }

    fn naming(&self, id: &str) -> impl DoubleEndedIterator<Item = usize> {
        self.positions.get(id).into_iter().flatten().copied()
    }

    /// The requests with which the receiver of a job names it afterwards.
    fn handling(&self, id: &str, delivery: usize) -> impl DoubleEndedIterator<Item = usize> {
        let own = &self.operations[delivery];
        self.naming(id).filter(move |it| {
            self.operations[*it].at >= own.end() && is_same_process(&self.operations[*it], own)
        })
    }

    /// The queue whose jobs this field identifies, if it does.
    fn queue(&self, deliveries: &[usize], field: usize) -> Option<Queue> {
        let jobs = ids(self.operations, deliveries, field);
        let is_echo =
            |(id, delivery): &(&str, usize)| words(&self.operations[*delivery]).contains(id);
        let distinct = BTreeSet::from_iter(jobs.iter().map(|it| it.0));
        // An id that each worker gets once is its own.
        let takers = jobs.iter().map(|it| &self.operations[it.1]);
        let takers = BTreeSet::from_iter(takers.map(|it| (it.route.worker, it.starts)));
        if takers.len() == jobs.len() || distinct.len() < jobs.len() || jobs.iter().all(is_echo) {
            return None;
        }
        let mut last_steps = BTreeMap::<_, usize>::new();
        for last in jobs.iter().filter_map(|(id, it)| self.handling(id, *it).next_back()) {
            *last_steps.entry(self.step(last)).or_default() += 1;
        }
        let (acknowledgement, count) = last_steps.into_iter().max_by_key(|it| it.1)?;
        if count < 2 || count * 2 < jobs.len() {
            return None;
        }
        let uses =
            |id: &str| self.naming(id).filter(|it| self.step(*it) == acknowledgement).count();
        let mut counts = Vec::from_iter(distinct.into_iter().map(|id| (uses(id), id)));
        counts.sort_unstable();
        let repeats = counts[counts.len() / 2].0.max(1);
        let ambiguous =
            counts.iter().filter(|it| it.0 > repeats).map(|it| it.1.to_owned()).collect();
        Some(Queue { field, acknowledgement, repeats, ambiguous })
    }

    /// Whether the first receiver of a job has kept renewing its claim until it lost the job.
    fn has_renewed(&self, id: &str, [first, second]: [usize; 2]) -> bool {
        let (operations, mut firsts) = (self.operations, BTreeMap::new());
        // A step that has named the id before the job existed sends it as a constant.
        let constant = self.naming(id).filter(|it| *it < first).map(|it| self.step(it));
        let constant = BTreeSet::from_iter(constant);
        let mut renewals = self.handling(id, first).filter(|it| {
            operations[*it].end() < operations[second].end()
                && operations[*it].effect == Effect::Change
        });
        renewals.any(|it| {
            let (step, at) = (self.step(it), operations[it].at);
            !constant.contains(&step)
                && at.since(*firsts.entry(step).or_insert(at)) >= MIN_RENEWAL_INTERVAL
        })
    }
}

impl Queue {
    fn acknowledgements(&self, index: &Index<'_>, id: &str, delivery: usize) -> Vec<usize> {
        index.handling(id, delivery).filter(|it| index.step(*it) == self.acknowledgement).collect()
    }

    fn redelivery(
        &self,
        scene: &Scene<'_>,
        index: &Index<'_>,
        id: &str,
        pair: [usize; 2],
    ) -> Option<Sign> {
        let [first, second] = pair.map(|it| &scene.operations[it]);
        let acknowledgements = self.acknowledgements(index, id, pair[0]).into_iter();
        let later = acknowledgements.filter(|it| scene.operations[*it].at > second.end()).count();
        let of_second = if is_same_process(first, second) { self.repeats } else { 0 };
        (later > of_second && scene.is_healthy(first, second.end())).then(|| Sign {
            // A job may outlast a fixed lease by design.
            strength: if index.has_renewed(id, pair) { Strength::Proof } else { Strength::Doubt },
            ..Sign::between(Kind::Redelivery, scene.operations, pair)
        })
    }

    fn orphan(
        &self,
        scene: &Scene<'_>,
        index: &Index<'_>,
        id: &str,
        delivery: usize,
    ) -> Option<Sign> {
        let own = &scene.operations[delivery];
        let exit = scene.exit(own)?;
        let is_open = self.acknowledgements(index, id, delivery).is_empty();
        (is_open && index.naming(id).all(|it| scene.operations[it].at <= exit.at))
            .then(|| Sign { claim: Some(delivery), ..Sign::of(Kind::Orphan, own.route.worker) })
    }
}

impl Queues {
    pub(super) fn learn(operations: &[Operation], vocabulary: &Vocabulary) -> Self {
        let index = Index::new(operations, vocabulary);
        let queue = |(step, all): (Step, Vec<usize>)| {
            let fields = all.iter().flat_map(|it| &operations[*it].fields.0).map(|it| it.0);
            Some((
                step,
                BTreeSet::from_iter(fields).into_iter().find_map(|it| index.queue(&all, it))?,
            ))
        };
        Self(deliveries(operations, vocabulary).into_iter().filter_map(queue).collect())
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(|it| &*it.name)
    }

    /// Whether the requests of a step ask for jobs.
    pub(super) fn contains(&self, step: &Step) -> bool {
        self.0.contains_key(&step.clone().outline())
    }

    /// The first redelivery and the first orphan of each queue.
    pub(super) fn signs(&self, scene: &Scene<'_>, vocabulary: &Vocabulary) -> Vec<Sign> {
        if self.0.is_empty() {
            return Vec::new();
        }
        let (index, mut all) = (Index::new(scene.operations, vocabulary), Vec::new());
        for (step, positions) in deliveries(scene.operations, vocabulary) {
            let Some(queue) = self.0.get(&step) else { continue };
            let mut jobs = ids(scene.operations, &positions, queue.field);
            jobs.retain(|it| !queue.ambiguous.contains(it.0));
            jobs.sort_by_key(|it| scene.operations[it.1].end());
            let about = |id: &str, sign| Sign {
                subject: step.name.clone(),
                object: brief(&mask_report(id)),
                ..sign
            };
            let (mut latest, mut redelivery) = (BTreeMap::new(), None);
            for (id, second) in jobs {
                let first = latest.insert(id, second).filter(|_| redelivery.is_none());
                let sign =
                    first.and_then(|first| queue.redelivery(scene, &index, id, [first, second]));
                redelivery = redelivery.or(sign.map(|it| about(id, it)));
            }
            let orphan = |(id, it)| Some(about(id, queue.orphan(scene, &index, id, it)?));
            all.extend(redelivery.into_iter().chain(latest.into_iter().find_map(orphan)));
        }
        all
    }
}
