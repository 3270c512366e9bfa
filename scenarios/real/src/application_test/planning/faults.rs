//! The faults that can be injected, and the messages that they can hit.

use super::points::{Point, Trace};
use super::standard::Standard;
use super::survey::Survey;
use crate::application_test::description::application::Application;
use crate::application_test::observation::{Effect, Message, Operation, Party, Step};
use crate::application_test::running::{Case, Fault, History, QUICK_RESTART, Site};
use crate::campaign::fault::{Action, Links, Server};
use locklab_contract::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Every fault, with whether it is for a request or a reply. The first of each side are the most
/// ordinary. A size of 1 stands for each of the survey's sizes.
pub(super) const FAULTS: [(bool, Action); 26] = [
    (false, Action::Pause(1)),
    (false, Action::Crash),
    (false, Action::Reset),
    (false, Action::Stop),
    (false, Action::Deploy(1)),
    (true, Action::Cut(1)),
    (false, Action::RestartServer(Server::Leader, QUICK_RESTART)),
    (true, Action::Delay(1)),
    (false, Action::Delay(1)),
    (false, Action::JumpClock(1)),
    (true, Action::IsolateServer(Server::Leader, 1)),
    (false, Action::PowerOff),
    (false, Action::PowerOffServer(Server::Leader, QUICK_RESTART)),
    (true, Action::PartitionServer(Server::Leader, Links::Peers, 1)),
    (true, Action::Reset),
    (true, Action::Pause(1)),
    (true, Action::Error),
    (false, Action::JumpClock(-1)),
    (false, Action::RestartServer(Server::Leader, 1)),
    (true, Action::StallDisk(Server::Leader, 1)),
    (true, Action::PartitionServer(Server::Leader, Links::ToPeers, 1)),
    (false, Action::PauseServer(Server::Leader, 1)),
    (true, Action::PauseServer(Server::Leader, 1)),
    (false, Action::CutReplies(1)),
    (true, Action::PartitionServer(Server::Leader, Links::All, 1)),
    (true, Action::Loss(30, 1)),
];

/// How many neighbours in [`FAULTS`] are equally promising.
const FAULTS_PER_RANK: usize = 5;

/// The fraction of the golden ratio, in 32 bits. Its multiples are spread evenly.
const GOLDEN_RATIO: u32 = 0x9e37_79b9;

/// How many repetitions of known steps get faults too.
const MAX_REPEATS: usize = 60;

/// A message that can get a fault.
#[derive(Clone)]
pub(super) struct Target {
    pub(super) message: Arc<Message>,
    pub(super) site: Site,
}

impl Target {
    pub(super) fn new(message: &Arc<Message>, step: &Step) -> Self {
        Self {
            message: Arc::clone(message),
            site: Site { step: step.name.clone(), position: None },
        }
    }

    /// The fault, if it applies to this message. It is shortened to what must be tolerated.
    pub(super) fn fault(&self, application: &Application, action: Action) -> Option<Fault> {
        let route = self.message.route;
        let is_rejection = action == Action::Error && route.party == Party::Server;
        let action = if is_rejection { Action::Reject } else { action };
        let applies = match action {
            Action::IsolateServer(..) | Action::PartitionServer(..) => {
                route.party == Party::Server && application.service_of(route.peer).len() > 1
            }
            Action::Deploy(_) => application.spec(route.worker).is_deployed(),
            Action::Error => route.party == Party::Endpoint && self.message.is_request,
            Action::Reject => route.party == Party::Server && self.message.can_be_rejected,
            _ => action.server().is_none() || route.party == Party::Server,
        };
        let fault = Fault::at(&self.message, action, false);
        let limit = fault.limit(application).filter(|_| applies)?;
        Some(Fault {
            action: action.resized(action.size().min(limit)),
            site: Some(self.site.clone()),
            ..fault
        })
    }
}

impl Point<'_> {
    /// A fault just after it has taken effect.
    pub(super) fn after(&self, application: &Application, action: Action) -> Option<Fault> {
        Target::new(self.operation.conclusion()?, &self.key.step).fault(application, action)
    }

    /// A fault at its request.
    pub(super) fn before(&self, application: &Application, action: Action) -> Option<Fault> {
        Target::new(self.operation.asked.as_ref()?, &self.key.step).fault(application, action)
    }
}

/// False for the graceful stop of a worker without shutdown code, which is a crash.
pub(super) fn is_distinct(application: &Application, history: &History, fault: &Fault) -> bool {
    fault.action != Action::Stop
        || history.workers[fault.worker].handles_sigterm
        || Fault { action: Action::Crash, ..fault.clone() }.limit(application).is_none()
}

/// The messages of a run after a time. Each has a rank, which is 0 for the first of its step, and that step.
pub(super) fn targets(
    survey: &Survey,
    history: &History,
    trace: &Trace<'_>,
    after: Time,
) -> Vec<(usize, Step, Target)> {
    let mut all = Vec::new();
    let (mut seen, mut previous, mut taken) = (BTreeSet::new(), BTreeMap::new(), BTreeMap::new());
    // The last operation of a step has no successor that could repair its work.
    let last = BTreeMap::from_iter(
        trace.iter().filter(|_| !history.has_work_left).map(|(it, step)| (step, it.at)),
    );
    let mut repeats = 0..MAX_REPEATS;
    let is_target = |it: &Operation| !it.route.is_reliable && it.end() > after;
    for (operation, step) in trace.iter().filter(|it| is_target(it.0)) {
        let worker = operation.route.worker;
        let before = previous.insert(worker, step);
        let is_new = [(step, None, None), (step, before, None), (step, None, Some(worker))]
            .map(|it| seen.insert(it));
        let rank = is_new
            .iter()
            .position(|it| *it)
            .or((last.get(step) == Some(&operation.at)).then_some(1));
        // A fault between two points is like one at the first of them.
        let earlier = taken.get(&worker).copied().unwrap_or(step);
        let later = if survey.steps.contains(step) { step } else { earlier };
        taken.insert(worker, later);
        let Some(rank) = rank.or(repeats.next().filter(|_| rank.is_none()).map(|_| 3)) else {
            continue;
        };
        let rank = 2 * rank + if operation.effect == Effect::Chatter { 5 } else { 0 };
        for (message, site) in [(&operation.asked, earlier), (&operation.answered, later)] {
            let message = message.as_ref().filter(|it| it.sent > after);
            all.extend(message.map(|it| {
                (rank, step.clone(), Target::new(it, if it.is_unanswered { later } else { site }))
            }));
        }
    }
    all
}

/// Each fault at each message, in order of promise.
pub(super) fn all_faults(application: &Application, survey: &Survey) -> Vec<Fault> {
    let (mut ranked, mut seen) = (Vec::new(), BTreeSet::new());
    let targets =
        targets(survey, &survey.history, &survey.trace(&survey.history), survey.history.start);
    for (number, (is_request, action)) in FAULTS.into_iter().enumerate() {
        let sizes = if action.size() == 1 { survey.sizes.clone() } else { vec![action.size()] };
        for (size_rank, size) in sizes.into_iter().enumerate() {
            for (position, (rank, _, target)) in
                targets.iter().filter(|it| it.2.message.is_request == is_request).enumerate()
            {
                let fault = target.fault(application, action.resized(size));
                let fault = fault.filter(|it| {
                    is_distinct(application, &survey.history, it) && seen.insert(place(it))
                });
                let (rank, backoff) = (
                    number / FAULTS_PER_RANK + rank + 2 * size_rank,
                    action.is_partition() && position % 2 == 0,
                );
                // A test reaches only the first few, so these must not all be of one kind or at one step.
                let scatter = (ranked.len() as u32).wrapping_mul(GOLDEN_RATIO);
                ranked.extend(fault.map(|fault| ((rank, scatter), Fault { backoff, ..fault })));
            }
        }
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, fault)| fault).collect()
}

/// It is equal for faults that do the same, as at two requests of one write.
pub(super) type Place = (u64, usize, usize, Action, u64);

pub(super) fn place(fault: &Fault) -> Place {
    (fault.sent_ns, fault.worker, fault.peer, fault.action, fault.after_clock_reads)
}

/// The further cases of a test. Every second one is any fault at any message, and so depends on no guess
/// about the steps.
pub(crate) fn enumerated(
    application: &Application,
    survey: &Survey,
    standard: &Standard,
) -> Vec<Case> {
    let mut seen =
        BTreeSet::from_iter(standard.cases.iter().flat_map(|it| &it.case.faults).map(place));
    let mut cases = |all: Vec<Fault>| {
        let new = all.into_iter().filter(|it| seen.insert(place(it)));
        Vec::from_iter(new.map(|it| survey.base.with_faults(vec![it])))
    };
    let at_messages = cases(all_faults(application, survey));
    let in_waits = cases(super::waits::further_faults(application, survey));
    super::in_turn(at_messages, super::in_turn(standard.deferred.clone(), in_waits))
}
