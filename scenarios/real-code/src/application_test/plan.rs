//! Chooses the cases with one fault, at the messages of the survey.

use super::application::Application;
use super::case::{Case, Fault, QUICK_RESTART, SECOND};
use super::driver::History;
use super::steps::steps;
use super::survey::Survey;
use super::traffic::{Effect, Message};
use super::waits::{awakenings, blocked, clock_reads, continues_job};
use crate::campaign::fault::{Action, Links, Server, Ticks};
use crate::campaign::schedule::{Job, Source};
use crate::campaign::tally::step_claim;
use locklab_protocols::time::Time;
use std::collections::BTreeSet;

/// The faults, most likely to find a bug first. Each has a rank, and whether it is for a request or
/// a reply. A size of 1 stands for each of the survey's sizes.
pub(super) const FAULTS: [(usize, bool, Action); 25] = [
    (0, false, Action::Pause(1)),
    (0, false, Action::Crash),
    (0, false, Action::Reset),
    (1, false, Action::Stop),
    (1, false, Action::Deploy(1)),
    (1, true, Action::Cut(1)),
    (1, false, Action::RestartServer(Server::Leader, QUICK_RESTART)),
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
    (2, false, Action::PowerOffServer(Server::Leader, QUICK_RESTART)),
    (3, true, Action::StallDisk(Server::Leader, 1)),
    (2, true, Action::PartitionServer(Server::Leader, Links::Peers, 1)),
    (3, true, Action::PartitionServer(Server::Leader, Links::ToPeers, 1)),
    (4, true, Action::PartitionServer(Server::Leader, Links::All, 1)),
    (4, true, Action::Loss(30, 1)),
];

/// How late a worker is. The first is that of the standard cases.
const LATENESS: [Ticks; 3] = [3 * SECOND, 300, 20];

/// The number of standard cases in which a worker is late.
const STANDARD_LATE: usize = 4;

/// The number of faults at steps that precede the other standard cases.
const FIRST_STEP_CASES: usize = 16;

/// How many repetitions of known kinds of message get faults too.
const MAX_REPEATS: usize = 120;

/// The messages that are worth a fault. Each has a rank, which is 0 for the first of its shape.
pub(super) fn boundaries<'a>(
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
pub(super) fn fault(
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
        Action::Deploy(_) => application.spec(message.worker).is_deployed(),
        _ => action.server().is_none() || application.is_fallible_server(message.peer),
    };
    let fault = Fault::at(message, action, backoff);
    let limit = fault.limit(application).filter(|_| applies)?;
    Some(Fault { action: action.resized(action.size().min(limit)), ..fault })
}

/// False for the graceful stop of a worker without shutdown code, which is a crash.
fn is_distinct(application: &Application, history: &History, fault: &Fault) -> bool {
    fault.action != Action::Stop
        || history.workers[fault.worker].handles_sigterm
        || Fault { action: Action::Crash, ..fault.clone() }.limit(application).is_none()
}

/// The fault at the other end of a step: a slow partner, or a failover that loses the step's change.
fn fault_of_peer(application: &Application, survey: &Survey, step: &Message) -> Option<Fault> {
    if !application.is_fallible_server(step.peer) {
        return fault(application, step, Action::Delay(survey.sizes[0]), false);
    }
    let is_its_request = |it: &&Message| {
        it.is_request && it.sent <= step.sent && (it.worker, it.peer) == (step.worker, step.peer)
    };
    let request = survey
        .history
        .messages()
        .rfind(is_its_request)
        .filter(|_| step.effect == Effect::Change)?;
    fault(application, request, Action::IsolateServer(Server::Leader, survey.sizes[0]), false)
}

/// The cases with one fault, and what the standard ones cover. Those hit every step with the first
/// four faults and at its other end, restart every service, and have one fault of each other kind.
pub(super) fn single_faults(
    application: &Application,
    survey: &Survey,
) -> (Vec<Job<Case, ()>>, Option<String>) {
    let (history, steps) = (&survey.history, steps(application, &survey.history));
    let job = |source: Source, fault| source.job(survey.base.with_faults(vec![fault]));
    let (mut jobs, mut kinds) = (Vec::new(), Vec::new());
    for step in &steps {
        let actions = FAULTS[..4].iter().map(|(.., action)| action.resized(survey.sizes[0]));
        let faults = actions.filter_map(|action| fault(application, step, action, false));
        for fault in faults.filter(|fault| is_distinct(application, history, fault)) {
            kinds.extend(Some(fault.action.kind()).filter(|kind| !kinds.contains(kind)));
            jobs.push(Job { step: Some(step.shape.clone()), ..job(Source::Standard, fault) });
        }
        jobs.extend(fault_of_peer(application, survey, step).map(|it| job(Source::Standard, it)));
    }
    let claim = step_claim(&kinds, "worker", steps.len()).map(|claim| claim + " of the work");
    let mut broad = restarts(application, survey, &steps);
    broad.extend(late_starts(application, history, LATENESS[0]).take(STANDARD_LATE));
    let [standard_stalls, other_stalls] = stalls(application, survey);
    let late = LATENESS.into_iter().flat_map(|size| late_starts(application, history, size));
    let mut others =
        Vec::from_iter(late.chain(other_stalls).chain(all_faults(application, survey)));
    others.retain(|it| {
        is_distinct(application, history, it)
            && !broad.contains(it)
            && jobs.iter().all(|job| job.case.faults[0] != *it)
    });
    kinds.extend(
        jobs.iter().map(|job| &job.case.faults[0]).chain(&broad).map(|it| it.action.kind()),
    );
    let mut kinds = BTreeSet::from_iter(kinds);
    broad.extend(others.extract_if(.., |fault| kinds.insert(fault.action.kind())));
    // These few must not wait behind the many steps of a framework.
    let position = jobs.len().min(FIRST_STEP_CASES);
    jobs.splice(position..position, broad.into_iter().map(|fault| job(Source::Standard, fault)));
    jobs.extend(standard_stalls.into_iter().map(|fault| job(Source::Standard, fault)));
    jobs.extend(start_up_cases(application, survey).map(|case| Source::Standard.job(case)));
    jobs.extend(others.into_iter().map(|fault| job(Source::Enumerated, fault)));
    (jobs, claim)
}

/// A short and a long outage of each service during the work, and a short one while the workers wait for it.
fn restarts(application: &Application, survey: &Survey, steps: &[&Message]) -> Vec<Fault> {
    // The last step of a service comes after the workers have started.
    let mut services = BTreeSet::new();
    let last_steps =
        steps.iter().rev().filter(|step| services.insert(application.service_of(step.peer).start));
    let restart = Action::RestartServer(Server::Leader, QUICK_RESTART);
    // A session or a retry limit may be longer than any timeout that the messages show.
    let outage = restart.resized(survey.sizes.iter().copied().max().unwrap_or(QUICK_RESTART));
    let busy = last_steps.flat_map(|step| [(*step, restart), (*step, outage)]);
    let idle = blocked(application, &survey.history).into_iter().map(|request| (request, restart));
    let mut faults = Vec::from_iter(
        busy.chain(idle).filter_map(|(at, action)| fault(application, at, action, false)),
    );
    faults.dedup();
    faults
}

/// Delays each awakening. One in the middle of a job is a pause, which must be tolerated too.
fn late_starts(
    application: &Application,
    history: &History,
    size: Ticks,
) -> impl Iterator<Item = Fault> {
    awakenings(application, history).into_iter().filter_map(move |request| {
        let size = match continues_job(history, request) {
            true => application
                .file
                .faults
                .tolerated("pause", &[&application.spec(request.worker).name])?
                .min(size),
            false => size,
        };
        fault(application, request, Action::Late(size), false)
    })
}

/// The pauses between two reads of the clock: the standard ones, and the others.
fn stalls(application: &Application, survey: &Survey) -> [Vec<Fault>; 2] {
    let mut stalls = [Vec::new(), Vec::new()];
    for read in clock_reads(application, &survey.history) {
        let pause = fault(application, read.after, Action::Pause(survey.sizes[0]), false);
        let stall = pause.map(|pause| Fault { after_clock_reads: read.number, ..pause });
        stalls[usize::from(!read.is_standard)].extend(stall);
    }
    stalls
}

/// A crash at each step that precedes the warm-up, such as those of a migration.
fn start_up_cases(application: &Application, survey: &Survey) -> impl Iterator<Item = Case> {
    let (base, later) = (&survey.base, steps(application, &survey.history));
    let cold = Case { warm_up_ms: 0, length_ms: base.warm_up_ms + base.length_ms, ..base.clone() };
    let early = survey.start_up.iter().flat_map(|history| steps(application, history));
    early.filter(move |step| later.iter().all(|other| other.shape != step.shape)).filter_map(
        move |step| Some(cold.with_faults(vec![fault(application, step, Action::Crash, false)?])),
    )
}

pub(super) fn standard_cases(jobs: &[Job<Case, ()>]) -> Vec<Case> {
    jobs.iter().filter(|job| job.source == Source::Standard).map(|job| job.case.clone()).collect()
}

/// Each fault at each message, in order of promise.
fn all_faults(application: &Application, survey: &Survey) -> Vec<Fault> {
    let (mut ranked, mut seen) = (Vec::new(), BTreeSet::new());
    let boundaries = boundaries(application, &survey.history, survey.history.start);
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
