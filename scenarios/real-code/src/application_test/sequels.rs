//! Standard cases that add a fault to an earlier one, because of what its run has shown.

use super::application::Application;
use super::case::{Case, Fault, MAX_FAULTS, QUICK_RESTART, SECOND, duration};
use super::driver::History;
use super::plan::fault;
use super::rare::kind;
use super::traffic::Message;
use crate::campaign::fault::{Action, Server, Ticks};
use locklab_protocols::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The number of requests after a server's restart at which it restarts again.
const RELAPSES: usize = 3;

/// How long a restarted server hangs before it fails again. Most clients have reconnected by then.
const HANG: Ticks = 3 * SECOND;

pub(super) struct Sequels {
    /// The requests that a worker and all its copies send regularly without faults, by the worker and
    /// the kind of request. Each has its longest interval.
    habits: BTreeMap<(usize, String), Duration>,
    /// The faults that have been repeated: their number in their case, their kind, whether they wait for
    /// the clock, and the lost request.
    repeated: BTreeSet<(usize, &'static str, bool, String)>,
}

/// The times of each worker's requests, by their kind.
fn request_times(history: &History) -> BTreeMap<(usize, String), Vec<Time>> {
    let mut times: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for request in history.messages().filter(|it| it.is_request) {
        times.entry((request.worker, kind(request))).or_default().push(request.sent);
    }
    times
}

/// The other workers that start with the command of this one.
fn copies(application: &Application, of: usize) -> impl Iterator<Item = usize> {
    let workers = &application.workers;
    (0..application.initial_workers).filter(move |it| *it != of && workers[*it].1 == workers[of].1)
}

impl Sequels {
    pub(super) fn new(application: &Application, survey: &History) -> Self {
        let regular = request_times(survey).into_iter().filter_map(|(key, times)| {
            let interval = times.windows(2).map(|pair| pair[1].since(pair[0])).max()?;
            (*times.last()? + interval * 2 >= survey.end).then_some((key, interval))
        });
        let regular = BTreeMap::from_iter(regular);
        let mut habits = regular.clone();
        habits.retain(|(worker, kind), _| {
            copies(application, *worker).all(|copy| regular.contains_key(&(copy, kind.clone())))
        });
        Self { habits, repeated: BTreeSet::new() }
    }

    pub(super) fn of(
        &mut self,
        application: &Application,
        case: &Case,
        history: &History,
    ) -> Vec<Case> {
        let mut cases = relapses(application, case, history);
        cases.extend(self.repetition(application, case, history));
        cases.retain(|case| case.faults.len() <= MAX_FAULTS && case.is_tolerated(application));
        cases
    }

    /// If a worker runs on but has given up a habit, its copies hide that from the checks. The last
    /// fault then strikes one of them too.
    fn repetition(
        &mut self,
        application: &Application,
        case: &Case,
        history: &History,
    ) -> Option<Case> {
        let (last, times) = (case.faults.last()?, request_times(history));
        let is_lost = |habit: &(usize, String)| {
            let sent = times.get(habit).and_then(|it| it.last()).copied().unwrap_or_default();
            history.end.since(sent.max(history.healed))
                > self.habits[habit] * 5 / 4 + duration(SECOND)
        };
        let mut running =
            self.habits.keys().filter(|(worker, _)| history.workers[*worker].is_running());
        let (message, lost) = running.find_map(|habit @ (worker, lost)| {
            let mut copies = copies(application, *worker).filter(|_| is_lost(habit));
            let copy = copies.find(|copy| !is_lost(&(*copy, lost.clone())))?;
            let is_alike = |it: &&Message| {
                (it.worker, it.is_request, &it.shape) == (copy, last.is_request, &last.message)
                    && it.sent > history.healed
                    && history.checked_from.is_none_or(|from| it.sent < from)
            };
            Some((history.messages().find(is_alike)?, lost.clone()))
        })?;
        let faults = case.faults.iter().cloned().chain([last.moved_to(message)]);
        let key = (case.faults.len(), last.action.kind(), last.after_clock_reads > 0, lost);
        self.repeated.insert(key).then(|| case.with_faults(faults.collect()))
    }
}

/// The cases in which a server that has just restarted does so again, at one of the first requests
/// with which the workers reconnect. Code that handles an error rarely expects another one.
fn relapses(application: &Application, case: &Case, history: &History) -> Vec<Case> {
    let [first @ Fault { action: Action::RestartServer(_, QUICK_RESTART), .. }] = &case.faults[..]
    else {
        return Vec::new();
    };
    let (service, mut seen) = (application.service_of(first.peer), BTreeSet::new());
    let requests = history.messages().filter(|it| {
        it.is_request
            && it.sent > first.end()
            && history.checked_from.is_none_or(|from| it.sent < from)
            && service.contains(&it.peer)
            && !application.spec(it.worker).reliable
            && seen.insert(&it.shape)
    });
    let seconds = requests.filter_map(|it| fault(application, it, first.action, false));
    let mut sequels = Vec::from_iter(seconds.take(RELAPSES).map(|second| vec![second]));
    sequels.extend(sequels.first().map(|second| hang_before(&second[0])));
    sequels.into_iter().map(|rest| case.with_faults([vec![first.clone()], rest].concat())).collect()
}

/// The server first accepts connections without answering, as a proxy in front of it would. The restart
/// then finds every connection of every worker in its handshake, and not only one.
fn hang_before(restart: &Fault) -> Vec<Fault> {
    let hang = Fault { action: Action::PauseServer(Server::Leader, HANG), ..restart.clone() };
    let restart = Fault { sent_ns: hang.end().0 + 2, ..restart.clone() };
    vec![hang, restart]
}
