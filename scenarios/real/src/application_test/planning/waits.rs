//! The faults at which workers wait: for a timer, or for a server to give them work.

use super::faults::Target;
use super::points::Trace;
use super::survey::Survey;
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::{SECOND, Ticks, duration};
use crate::application_test::observation::{Effect, Operation, Party, Step};
use crate::application_test::running::{Fault, History, LATE_LEAD, LONG_PERIOD};
use crate::campaign::fault::Action;
use locklab_contract::time::Time;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// How late a worker is. The first is that of the standard cases.
const LATENESS: [Ticks; 3] = [3 * SECOND, 300, 20];

/// The number of standard cases in which a worker is late.
const STANDARD_LATE: usize = 4;

/// How many reads of the clock at either end of a sleep get a pause.
const MAX_READS: u64 = 24;

/// Those that get one in the standard cases, counted from the start and from the end of a sleep.
const STANDARD_READS: [&[u64]; 2] = [&[1, 2], &[1, 2, 4, 8, 16]];

/// How many blocking requests are compared.
const MAX_BLOCKED: usize = 200;

/// The first request with which a worker starts, or wakes up and then takes a step, for each such step.
/// Each comes with whether it is the start.
fn awakenings<'a>(trace: &'a Trace<'_>, after: Time) -> Vec<(&'a Operation, &'a Step, bool)> {
    let (mut last, mut pending, mut seen, mut all) =
        (BTreeMap::new(), BTreeMap::new(), BTreeSet::new(), Vec::new());
    for (operation, step) in trace.iter().filter(|it| !it.0.route.is_reliable) {
        let worker = operation.route.worker;
        let before = last.insert(worker, operation.end());
        if operation.asked.is_some()
            && operation.at > after
            && before.is_none_or(|at| operation.at.since(at) > LATE_LEAD)
        {
            pending.insert(worker, (operation, step, before.is_none()));
        }
        if operation.effect == Effect::Change
            && let Some(first) = pending.remove(&worker)
            && seen.insert((first.2, step))
        {
            all.push(first);
        }
    }
    all
}

/// Whether the silence before a request is a part of a job. From its first time on, such a request
/// comes exactly once after each of one other step, which the start of a job does not.
fn continues_job(trace: &Trace<'_>, worker: usize, step: &Step) -> bool {
    let own = trace.iter().filter(|(it, _)| {
        it.asked.is_some() && it.route.worker == worker && it.effect != Effect::Chatter
    });
    let (own, step) =
        (Vec::from_iter(own.map(|it| it.1.clone().request())), step.clone().request());
    let first = own.iter().position(|it| *it == step);
    first
        .and_then(|at| own.get(at.checked_sub(1)?))
        .is_some_and(|before| own.windows(2).all(|pair| (pair[0] == *before) == (pair[1] == step)))
}

/// Delays the awakenings, or only the starts. One in the middle of a job is a pause, which must be tolerated too.
fn late(
    application: &Application,
    trace: &Trace<'_>,
    after: Time,
    size: Ticks,
    only_starts: bool,
) -> Vec<Fault> {
    let fault = |(operation, step, _): (&Operation, &Step, bool)| {
        let worker = operation.route.worker;
        let limit = match continues_job(trace, worker, step) {
            true => {
                application.file.faults.tolerated("pause", &[&application.spec(worker).name])?
            }
            false => size,
        };
        Target::new(operation.asked.as_ref()?, step)
            .fault(application, Action::Late(size.min(limit)))
    };
    awakenings(trace, after)
        .into_iter()
        .filter(|it| it.2 || !only_starts)
        .filter_map(fault)
        .collect()
}

pub(super) fn late_starts(
    application: &Application,
    survey: &Survey,
) -> impl Iterator<Item = Fault> + use<> {
    let trace = survey.trace(&survey.history);
    late(application, &trace, survey.history.start, LATENESS[0], false)
        .into_iter()
        .take(STANDARD_LATE)
}

/// Delays the start of each command, in a run without a warm-up.
pub(super) fn late_boots(
    application: &Application,
    survey: &Survey,
    history: &History,
) -> Vec<Fault> {
    late(application, &survey.trace(history), history.start, LATENESS[0], true)
}

/// The standard pauses between two reads of the clock.
pub(super) fn stalls(
    application: &Application,
    survey: &Survey,
) -> impl Iterator<Item = Fault> + use<> {
    all_stalls(application, survey).into_iter().filter(|it| it.1).map(|it| it.0)
}

/// Every late start, and every pause between two reads of the clock.
pub(super) fn further_faults(application: &Application, survey: &Survey) -> Vec<Fault> {
    let trace = survey.trace(&survey.history);
    let late = LATENESS
        .into_iter()
        .flat_map(|size| late(application, &trace, survey.history.start, size, false));
    late.chain(all_stalls(application, survey).into_iter().map(|it| it.0)).collect()
}

/// The pauses in the sleeps before and after the work of each command, with whether each is standard. A scheduler
/// computes its next time from one read and its delay from another, when it goes to sleep or when it wakes up.
fn all_stalls(application: &Application, survey: &Survey) -> Vec<(Fault, bool)> {
    let (trace, start) = (survey.trace(&survey.history), survey.history.start);
    let (mut roles, mut seen, mut stalls) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
    let is_daemon =
        |it: &usize| application.spec(*it).every.is_none() && !application.spec(*it).reliable;
    for worker in (0..application.initial_workers).filter(is_daemon) {
        let own = trace.iter().filter(|it| it.0.route.worker == worker);
        let mut own = Vec::from_iter(own.flat_map(|(it, step)| {
            it.asked.iter().chain(&it.answered).map(move |message| (message, it, step))
        }));
        own.sort_by_key(|it| it.0.sent);
        let bursts = Vec::from_iter(own.chunk_by(|a, b| b.0.sent.since(a.0.sent) <= LATE_LEAD));
        // The first sleep follows the start of the worker, and may be unlike the others.
        let around = bursts.windows(3).filter(|it| {
            it[0].iter().any(|it| it.0.sent > start)
                && it[1].iter().any(|it| survey.focus.covers(it.1))
        });
        let around = around.take(2).last().filter(|_| roles.insert(application.workers[worker].1));
        for pair in around.iter().flat_map(|it| it.windows(2)) {
            let ((after, _, step), (next, ..)) = (pair[0][pair[0].len() - 1], pair[1][0]);
            let pause = Target::new(after, step).fault(application, Action::Pause(survey.sizes[0]));
            if let Some(pause) = pause.filter(|_| {
                next.sent.since(after.sent) < duration(LONG_PERIOD) && seen.insert(step)
            }) {
                let reads = reads_between(next.clock_reads.saturating_sub(after.clock_reads));
                stalls.extend(reads.map(|(after_clock_reads, is_standard)| {
                    (Fault { after_clock_reads, ..pause.clone() }, is_standard)
                }));
            }
        }
    }
    stalls
}

/// The reads near either end of a sleep that another read follows, from 1, with whether each is standard.
fn reads_between(count: u64) -> impl Iterator<Item = (u64, bool)> {
    let [from_start, from_end] = STANDARD_READS;
    let near_ends =
        (1..count).rev().filter(move |number| *number.min(&(count - number)) <= MAX_READS);
    near_ends.map(move |number| {
        (number, from_start.contains(&number) || from_end.contains(&(count - number)))
    })
}

/// For each server, the request with which the most workers are blocked in it at once. During a step, at
/// least one is not.
pub(super) fn blocked(survey: &Survey) -> impl Iterator<Item = Target> {
    let is_wait = |it: &&Operation| {
        it.route.party == Party::Server
            && !it.route.is_reliable
            && it.at > survey.history.start
            && it.end().since(it.at) > LATE_LEAD
    };
    let waits =
        Vec::from_iter(survey.history.operations().iter().filter(is_wait).take(MAX_BLOCKED));
    BTreeSet::from_iter(waits.iter().map(|it| it.route.service)).into_iter().filter_map(
        move |service| {
            let own = || waits.iter().filter(|it| it.route.service == service);
            let fullest = own().max_by_key(|it| {
                let others = own().filter(|other| (other.at..other.end()).contains(&it.at));
                (BTreeSet::from_iter(others.map(|other| other.route.worker)).len(), Reverse(it.at))
            })?;
            Some(Target::new(fullest.asked.as_ref()?, &survey.vocabulary.step(fullest)))
        },
    )
}
