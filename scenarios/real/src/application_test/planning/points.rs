//! Finds the *fault points* of a run: the first operation of each step that is worth a fault.
//!
//! Such a step changes something, or is the read that leads up to a change. Earlier reads are not
//! points, because a fault after the last one leaves them all stale.

use super::jobs;
use crate::application_test::description::ticks::{SECOND, duration};
use crate::application_test::observation::{Effect, Focus, Operation, Party, Step, Vocabulary};
use crate::application_test::running::LATE_LEAD;
use locklab_contract::time::Time;
use std::collections::{BTreeMap, BTreeSet};

/// How many writes of a batch are points, if they are one step but have different keys.
const BATCH_POINTS: usize = 6;

/// How many transactions before a worker's first work can belong to that job, although they never recur.
const LEAD_IN: usize = 3;

/// How often a heartbeat occurs at least.
const MIN_BEATS: usize = 3;

/// What a step belongs to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    Work,
    /// It occurs only before the work, and has nothing to do with that.
    StartUp,
    /// It keeps writing the same thing outside the jobs, and neither the checks nor the work's claims depend on that.
    Heartbeat,
}

/// Identifies a point across runs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Key {
    pub(super) step: Step,
    /// For a read, the change that follows it on its connection.
    next: Option<Step>,
    /// For a change, its place in a batch.
    occurrence: usize,
}

#[derive(Clone, Debug)]
pub(super) struct Point<'a> {
    pub(super) key: Key,
    pub(super) operation: &'a Operation,
    pub(super) phase: Phase,
}

/// The operations of a run, with their steps.
pub(crate) struct Trace<'a> {
    pub(super) operations: &'a [Operation],
    pub(super) steps: Vec<Step>,
    focus: &'a Focus,
}

impl<'a> Trace<'a> {
    pub(super) fn new(
        operations: &'a [Operation],
        vocabulary: &Vocabulary,
        focus: &'a Focus,
    ) -> Self {
        Self { operations, steps: operations.iter().map(|it| vocabulary.step(it)).collect(), focus }
    }

    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = (&'a Operation, &Step)> {
        self.operations.iter().zip(&self.steps)
    }

    /// The phase of each step that is not mere chatter.
    pub(super) fn phases(&self) -> BTreeMap<&Step, Phase> {
        let mut occurrences = BTreeMap::<_, Vec<_>>::new();
        for (operation, step) in self.iter().filter(|it| it.0.effect != Effect::Chatter) {
            occurrences.entry(step).or_default().push(operation);
        }
        let is_work = |it: &Operation| self.focus.covers(it) && !it.changes_schema();
        let begins = BTreeMap::from_iter(
            self.operations
                .iter()
                .rev()
                .filter(|it| is_work(it))
                .map(|it| (it.route.worker, it.at)),
        );
        let earliest = begins.values().min().copied().unwrap_or_default();
        let is_early =
            |it: &Operation| it.at < begins.get(&it.route.worker).copied().unwrap_or(earliest);
        let later = resources(self.operations.iter().filter(|it| !is_early(it)));
        // When the last few transactions before each worker's work begin.
        let mut lead_ins = BTreeMap::<_, (usize, Time)>::new();
        for it in self.operations.iter().rev().filter(|it| is_early(it) && it.is_visible()) {
            let (count, from) = lead_ins.entry(it.route.worker).or_default();
            *count += usize::from(!it.is_uncommitted);
            *from = if *count <= LEAD_IN { it.at } else { *from };
        }
        let leads_in =
            |it: &&Operation| lead_ins.get(&it.route.worker).is_some_and(|own| it.at >= own.1);
        let is_central = |it: &Operation| is_work(it) || it.is_grant();
        let central = resources(self.operations.iter().filter(|it| is_central(it)));
        let in_jobs = jobs::operations(self.operations, &self.steps, self.focus);
        let job_steps = BTreeSet::from_iter(in_jobs.into_iter().map(|it| &self.steps[it]));
        let end = self.operations.last().map_or(Time::ZERO, |it| it.at);
        let phase = |step: &Step, all: &[&Operation]| {
            let mut by_worker = BTreeMap::<_, Vec<_>>::new();
            all.iter().for_each(|it| by_worker.entry(it.route.worker).or_default().push(*it));
            let (first, service) = (all[0], all[0].route.service);
            let writes =
                |known: &BTreeSet<_>| first.writes().any(|name| known.contains(&(service, name)));
            let recurs =
                by_worker.values().any(|own| own.len() > 1 && !is_early(own[own.len() - 1]));
            // The values of a call are its payload, but a heartbeat in a server has the time.
            let is_alike = |a: &Operation, b: &Operation| {
                a.writes().eq(b.writes())
                    && (a.route.party == Party::Server
                        || a.request.is_undecoded()
                        || a.request.values == b.request.values)
            };
            let is_steady = |own: &Vec<&Operation>| own.iter().all(|it| is_alike(it, own[0]));
            let keeps_beating = |own: &Vec<&Operation>| match own[..] {
                [.., before, last] => {
                    own.len() >= MIN_BEATS
                        && end.since(last.at) <= last.at.since(before.at) * 3 + duration(SECOND)
                }
                _ => false,
            };
            let begins_job = !first.changes_schema()
                && all.iter().any(leads_in)
                && (is_central(first) || writes(&later));
            if is_early(first) && !recurs && !begins_job {
                Phase::StartUp
            } else if by_worker.values().all(is_steady)
                && by_worker.values().any(keeps_beating)
                && !all.iter().any(|it| is_central(it))
                && !writes(&central)
                && !job_steps.contains(step)
            {
                Phase::Heartbeat
            } else {
                Phase::Work
            }
        };
        occurrences.into_iter().map(|(step, all)| (step, phase(step, &all))).collect()
    }

    /// The points after a time, in the order of each command's program.
    pub(super) fn points(&self, after: Time) -> Vec<Point<'a>> {
        let (phases, mut points) = (self.phases(), Points::default());
        // The last read of each connection and of each worker, and the last change of each worker.
        let (mut on_connection, mut of_worker) = (BTreeMap::new(), BTreeMap::new());
        let mut opaque = BTreeSet::new();
        let mut changes = BTreeMap::<_, (&Operation, &Step, usize)>::new();
        let is_target = |it: &Operation| {
            !it.route.is_reliable && it.conclusion().is_some_and(|it| it.sent > after)
        };
        let in_jobs = jobs::operations(self.operations, &self.steps, self.focus);
        for (index, (operation, step)) in self.iter().enumerate() {
            if operation.effect == Effect::Chatter || !is_target(operation) {
                continue;
            }
            let is_in_job = in_jobs.contains(&index);
            let (route, phase) = (operation.route, phases[step]);
            if !operation.is_visible() {
                if route.party != Party::Server {
                    continue;
                }
                if phase == Phase::StartUp {
                    points.reads.push(Point { key: Key::of(step), operation, phase });
                }
                on_connection.insert(route.connection, (operation, step));
                of_worker.insert(route.worker, (operation, step));
                continue;
            }
            // Nothing tells the kinds of undecoded heartbeat apart, so each route has one.
            if phase == Phase::Heartbeat
                && operation.request.is_undecoded()
                && !opaque.insert((route.role, route.service))
            {
                continue;
            }
            let mut occurrence = 0;
            if phase != Phase::Heartbeat {
                let own = on_connection.remove(&route.connection);
                let (read, next) =
                    (own.or(of_worker.remove(&route.worker)), own.map(|_| step.clone()));
                if let Some((operation, step)) = read.filter(|_| phase == Phase::Work) {
                    points.add(
                        Point { key: Key { next, ..Key::of(step) }, operation, phase },
                        is_in_job,
                    );
                }
                let previous = changes
                    .get(&route.worker)
                    .filter(|(other, own, _)| *own == step && continues_batch(other, operation));
                occurrence = previous.map_or(0, |it| (it.2 + 1).min(BATCH_POINTS - 1));
                changes.insert(route.worker, (operation, step, occurrence));
            }
            points.add(
                Point { key: Key { occurrence, ..Key::of(step) }, operation, phase },
                is_in_job,
            );
        }
        // A command that only reads has its last read as its step.
        for (operation, step) in of_worker.into_values() {
            if points.all.iter().all(|it| it.key.step.role != step.role) {
                points.add(Point { key: Key::of(step), operation, phase: Phase::Work }, false);
            }
        }
        points.finish()
    }
}

fn resources<'a>(operations: impl Iterator<Item = &'a Operation>) -> BTreeSet<(usize, &'a str)> {
    operations.flat_map(|own| own.accesses().map(|it| (own.route.service, &*it.name))).collect()
}

fn continues_batch(previous: &Operation, next: &Operation) -> bool {
    next.at.since(previous.end()) <= LATE_LEAD && !previous.writes().eq(next.writes())
}

impl Key {
    fn of(step: &Step) -> Self {
        Self { step: step.clone(), next: None, occurrence: 0 }
    }
}

#[derive(Default)]
struct Points<'a> {
    all: Vec<Point<'a>>,
    /// The keys so far, and those that have a point inside a job.
    seen: BTreeSet<Key>,
    seen_in_job: BTreeSet<Key>,
    /// The reads of the start-up. They are points unless they lead up to the work.
    reads: Vec<Point<'a>>,
}

impl<'a> Points<'a> {
    /// A step that first occurs outside the jobs, as in periodic maintenance, gets a second point in one.
    fn add(&mut self, point: Point<'a>, is_in_job: bool) {
        let is_new_in_job = is_in_job && self.seen_in_job.insert(point.key.clone());
        if self.seen.insert(point.key.clone()) || is_new_in_job {
            self.all.push(point);
        }
    }

    fn finish(mut self) -> Vec<Point<'a>> {
        let mut steps = BTreeSet::from_iter(self.all.iter().map(|it| it.key.step.clone()));
        self.all.extend(self.reads.into_iter().filter(|it| steps.insert(it.key.step.clone())));
        self.all.sort_by_key(|it| (it.key.step.role, it.operation.end()));
        self.all
    }
}

/// The first point in each uncommitted transaction, and all others. A failure anywhere in such a
/// transaction leaves the same data, and nothing else can see its changes.
pub(super) fn one_per_transaction<'a, 'b>(points: &[&'b Point<'a>]) -> Vec<&'b Point<'a>> {
    let mut open = BTreeSet::new();
    points
        .iter()
        .copied()
        .filter(|it| !it.operation.is_uncommitted || open.insert(it.operation.transaction))
        .collect()
}

/// The last point of each transaction. An operation outside one is its own transaction.
pub(super) fn transaction_ends<'a, 'b>(points: &[&'b Point<'a>]) -> Vec<&'b Point<'a>> {
    let mut seen = BTreeSet::new();
    let ends =
        points.iter().rev().filter(|it| it.operation.transaction.is_none_or(|id| seen.insert(id)));
    Vec::from_iter(ends.copied()).into_iter().rev().collect()
}

/// Whether a crash after a point leaves the servers as one after an earlier point does: at almost the same
/// time, and with nothing committed or called in between. Only the worker's own files can differ.
pub(super) fn repeats_crash(point: &Point<'_>, all: &[&Point<'_>], trace: &Trace<'_>) -> bool {
    let own = point.operation;
    let before = trace.operations.iter().rev().skip_while(|it| !std::ptr::eq(*it, own));
    let mut before = before.filter(|it| it.route.worker == own.route.worker).peekable();
    while before.next().is_some_and(|it| !it.is_visible() || it.is_uncommitted) {
        match before.peek().filter(|it| own.end().since(it.end()) <= LATE_LEAD) {
            Some(earlier) if all.iter().any(|it| std::ptr::eq(it.operation, *earlier)) => {
                return true;
            }
            Some(_) => {}
            None => break,
        }
    }
    false
}
