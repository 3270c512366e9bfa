//! Finds the places for faults at which workers wait: for a timer, or for a server to give them work.

use super::application::Application;
use super::case::{LATE_LEAD, duration};
use super::driver::History;
use super::survey::LONG_PERIOD;
use super::traffic::{Effect, Message};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// How many reads of the clock at either end of a sleep get a pause.
const MAX_READS: u64 = 24;

/// Those that get one in the standard cases, counted from the start and from the end of a sleep.
const STANDARD_READS: [&[u64]; 2] = [&[1, 2], &[1, 2, 4, 8, 16]];

/// How many blocking requests are compared.
const MAX_BLOCKED: usize = 200;

/// The messages of the workers that can get faults.
fn targets<'a>(
    application: &Application,
    history: &'a History,
) -> impl Iterator<Item = &'a Message> {
    history.messages().filter(|it| !application.spec(it.worker).reliable)
}

/// The first request of each kind with which a worker starts, or wakes up and then changes something.
pub(super) fn awakenings<'a>(application: &Application, history: &'a History) -> Vec<&'a Message> {
    let (mut last, mut pending, mut seen, mut all) =
        (BTreeMap::new(), BTreeMap::new(), BTreeSet::new(), Vec::new());
    for message in targets(application, history) {
        let before = last.insert(message.worker, message.sent);
        if message.is_request
            && message.sent > history.start
            && before.is_none_or(|at| message.sent.since(at) > LATE_LEAD)
        {
            pending.insert(message.worker, (message, before.is_none()));
        }
        if message.effect == Effect::Change
            && message.is_conclusion()
            && let Some((first, is_start)) = pending.remove(&message.worker)
            && seen.insert((application.workers[message.worker].1, is_start, &message.shape))
        {
            all.push(first);
        }
    }
    all
}

/// Whether the silence before a request is a part of a job. From its first time on, such a request
/// comes exactly once after each of one other kind, which the start of a job does not.
pub(super) fn continues_job(history: &History, request: &Message) -> bool {
    let own = history.messages().filter(|it| it.is_request && it.worker == request.worker);
    let own = Vec::from_iter(own.filter(|it| it.effect != Effect::Chatter).map(|it| &it.shape));
    let first = own.iter().position(|it| **it == request.shape);
    first.and_then(|at| own.get(at.checked_sub(1)?)).is_some_and(|before| {
        own.windows(2).all(|pair| (pair[0] == *before) == (*pair[1] == request.shape))
    })
}

/// A read of the wall clock that another follows before the worker sends anything.
pub(super) struct ClockRead<'a> {
    /// The last message before it, and its number since then, from 1.
    pub(super) after: &'a Message,
    pub(super) number: u64,
    pub(super) is_standard: bool,
}

/// The reads in the sleeps before and after the work of each command. A scheduler computes its next
/// time from one read and its delay from another, when it goes to sleep or when it wakes up.
pub(super) fn clock_reads<'a>(
    application: &Application,
    history: &'a History,
) -> Vec<ClockRead<'a>> {
    let (mut commands, mut seen, mut reads) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
    for worker in
        (0..application.initial_workers).filter(|it| application.spec(*it).every.is_none())
    {
        let command = application.workers[worker].1;
        let own = Vec::from_iter(targets(application, history).filter(|it| it.worker == worker));
        let bursts = Vec::from_iter(own.chunk_by(|a, b| b.sent.since(a.sent) <= LATE_LEAD));
        let is_work = |it: &&[&[&Message]]| {
            it[0].iter().any(|it| it.sent > history.start)
                && it[1].iter().any(|it| application.is_work(it))
        };
        // The first sleep follows the start of the worker, and may be unlike the others.
        let around = bursts.windows(3).filter(is_work).take(2).last();
        for pair in around.filter(|_| commands.insert(command)).iter().flat_map(|it| it.windows(2))
        {
            let (after, next) = (pair[0][pair[0].len() - 1], pair[1][0]);
            if next.sent.since(after.sent) < duration(LONG_PERIOD)
                && seen.insert((command, &after.shape))
            {
                reads.extend(between(after, next));
            }
        }
    }
    reads
}

fn between<'a>(
    after: &'a Message,
    next: &Message,
) -> impl Iterator<Item = ClockRead<'a>> + use<'a> {
    let count = next.clock_reads.saturating_sub(after.clock_reads);
    let is_near_end = move |number: &u64| *number.min(&(count - number)) <= MAX_READS;
    (1..count).rev().filter(is_near_end).map(move |number| {
        let [from_start, from_end] = STANDARD_READS;
        let is_standard = from_start.contains(&number) || from_end.contains(&(count - number));
        ClockRead { after, number, is_standard }
    })
}

/// For each service, the request with which the most workers are blocked in it at once. During a step,
/// at least one is not.
pub(super) fn blocked<'a>(application: &Application, history: &'a History) -> Vec<&'a Message> {
    let (mut pending, mut waits) = (BTreeMap::new(), Vec::new());
    for message in
        targets(application, history).filter(|it| application.is_fallible_server(it.peer))
    {
        if !message.is_conclusion() {
            pending.insert(message.connection, message);
        } else if let Some(request) = pending.remove(&message.connection)
            && request.sent > history.start
            && message.sent.since(request.sent) > LATE_LEAD
        {
            waits.push((application.service_of(request.peer).start, request, message.sent));
        }
    }
    waits.truncate(MAX_BLOCKED);
    let services = BTreeSet::from_iter(waits.iter().map(|(service, ..)| *service));
    let fullest = |service| {
        let own = || waits.iter().filter(|it| it.0 == service);
        own().map(|(_, request, _)| *request).max_by_key(|it| {
            let others = own().filter(|(_, other, end)| (other.sent..*end).contains(&it.sent));
            (BTreeSet::from_iter(others.map(|(_, other, _)| other.worker)).len(), Reverse(it.sent))
        })
    };
    services.into_iter().filter_map(fullest).collect()
}
