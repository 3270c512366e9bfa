//! Adds a further fault to a standard case, where its run has gone beyond all earlier ones.
//!
//! A run can be the first to reach a point, to reconnect, or to fail a check for a while.

use super::faults::Target;
use super::points::{Key, Trace, one_per_transaction};
use super::survey::Survey;
use super::{races, takeover};
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::{SECOND, Ticks};
use crate::application_test::observation::{Effect, Step};
use crate::application_test::running::{Case, Fault, History, MAX_FAULTS, QUICK_RESTART, Run};
use crate::campaign::fault::{Action, Server};
use locklab_contract::time::Time;
use std::collections::{BTreeMap, BTreeSet};

/// How many of the requests with which the workers reconnect get the same fault again.
const RECONNECTION_POINTS: usize = 3;

/// At how many occurrences of its step a race is repeated, if it has done damage for a while.
const RACE_REPETITIONS: usize = 16;

/// How long a restarted server hangs before it fails again. Most clients have reconnected by then.
const HANG: Ticks = 3 * SECOND;

pub(crate) struct Recovery {
    /// The points that some run has reached.
    known: BTreeSet<Key>,
    /// The steps of the runs without faults.
    usual: BTreeSet<Step>,
    /// The other steps that have been given races, each with whether a standard case has shown it.
    raced: BTreeMap<Step, bool>,
    /// The time and the delay of each race that has been tried again.
    retried: BTreeSet<(u64, Action)>,
    has_repeated_race: bool,
}

/// The further cases of a run.
#[derive(Default)]
pub(crate) struct Sequels {
    /// Those that are few, however large the application is.
    pub(crate) essential: Vec<Case>,
    /// Further attempts at a race.
    pub(crate) races: Vec<Case>,
    /// Those at new points.
    pub(crate) at_points: Vec<Case>,
    /// The same pause, which ends just after another worker has taken over.
    pub(crate) takeover: Option<Case>,
}

pub(super) fn precedes_checks(history: &History, time: Time) -> bool {
    history.checked_from.is_none_or(|from| time < from)
}

pub(super) fn is_allowed(application: &Application, case: &Case) -> bool {
    case.faults.len() <= MAX_FAULTS && case.is_tolerated(application)
}

/// The case of a run with one more fault. That must find its message again if checks have shifted it.
pub(super) fn with_fault(
    application: &Application,
    Run { case, history, .. }: &Run,
    fault: Fault,
) -> Case {
    let follows_check = case.faults.is_empty()
        || application.file.progress.is_some() && fault.start() > history.healed;
    let faults = case.faults.iter().cloned().chain([fault]).collect();
    Case { aims_from: follows_check.then_some(case.faults.len()), ..case.with_faults(faults) }
}

impl Recovery {
    pub(crate) fn new(survey: &Survey) -> Self {
        let known = survey
            .histories()
            .flat_map(|it| survey.trace(it).points(Time::ZERO))
            .map(|it| it.key)
            .collect();
        Self {
            known,
            usual: survey.histories().flat_map(|it| survey.trace(it).steps).collect(),
            raced: BTreeMap::new(),
            retried: BTreeSet::new(),
            has_repeated_race: false,
        }
    }

    pub(crate) fn sequels(
        &mut self,
        application: &Application,
        survey: &Survey,
        run: &Run,
        trace: &Trace<'_>,
    ) -> Sequels {
        let Some(last) = run.case.faults.last() else { return Sequels::default() };
        let extended =
            |more: Vec<Fault>| run.case.with_faults([run.case.faults.clone(), more].concat());
        let aimed = |fault: Fault| with_fault(application, run, fault);
        let essential =
            Vec::from_iter(reconnections(application, run, trace).into_iter().map(extended));
        let mut races = Vec::new();
        // Later work may have overwritten the damage. That is luck, which another occurrence may not have.
        if run.case.checks_early
            && !run.history.forgiven.is_empty()
            && !std::mem::replace(&mut self.has_repeated_race, true)
        {
            let base = Case { settle_ms: SECOND, ..survey.base.clone() };
            let faults =
                races::repetitions(application, survey, last).into_iter().take(RACE_REPETITIONS);
            races.extend(faults.map(|it| base.with_faults(vec![it])));
        }
        let mut points = trace.points(Time(last.sent_ns + 2));
        points.retain(|it| {
            precedes_checks(&run.history, it.operation.end()) && self.known.insert(it.key.clone())
        });
        let points = Vec::from_iter(&points);
        let crashes =
            one_per_transaction(&points).into_iter().filter(|it| it.operation.is_visible());
        let crashes = crashes.filter_map(|it| it.after(application, Action::Crash));
        let resets = points
            .iter()
            .filter(|it| !it.operation.is_uncommitted)
            .filter_map(|it| it.after(application, Action::Reset));
        let retries = run
            .case
            .checks_early
            .then(|| races::retries(application, survey, trace.operations, last))
            .flatten();
        let retries =
            retries.into_iter().flatten().filter(|it| self.retried.insert((it.sent_ns, it.action)));
        races.extend(retries.map(|it| run.case.with_faults(vec![it])));
        let takeover = match &run.case.faults[..] {
            [pause @ Fault { action: Action::Pause(size), after_clock_reads: 0, .. }]
                if *size >= survey.sizes[0].min(pause.limit(application).unwrap_or_default()) =>
            {
                takeover::shortened(survey, &self.usual, trace, pause)
            }
            _ => None,
        };
        let mut sequels = Sequels {
            essential,
            races,
            at_points: crashes.chain(resets).map(aimed).collect(),
            takeover: takeover.map(|it| run.case.with_faults(vec![it])),
        };
        for cases in [&mut sequels.essential, &mut sequels.at_points] {
            cases.retain(|it| is_allowed(application, it));
        }
        sequels
    }

    /// The races of the steps that a run is the first to show, such as those of an error path. A case that
    /// is not standard must not keep a standard one from having them.
    pub(crate) fn races_at_new_steps(
        &mut self,
        application: &Application,
        run: &Run,
        trace: &Trace<'_>,
        is_standard: bool,
    ) -> Vec<Case> {
        let after = run.case.faults.last().map_or(run.history.start, |it| Time(it.sent_ns + 2));
        let in_time = trace.iter().filter(|(it, _)| {
            it.effect != Effect::Chatter && it.at > after && precedes_checks(&run.history, it.end())
        });
        let new = BTreeSet::from_iter(in_time.map(|it| it.1).filter(|step| {
            !self.usual.contains(*step)
                && self.raced.get(*step).is_none_or(|was| is_standard && !was)
        }));
        if new.is_empty() || run.case.faults.len() >= MAX_FAULTS {
            return Vec::new();
        }
        self.raced.extend(new.iter().map(|it| ((*it).clone(), is_standard)));
        let races = races::faults(application, trace, after, &|it| new.contains(it));
        let faults = races.nearest.into_iter().chain(races.further).chain(races.others);
        let faults = faults.filter(|it| precedes_checks(&run.history, it.start()));
        faults
            .map(|it| with_fault(application, run, it))
            .filter(|it| is_allowed(application, it))
            .collect()
    }
}

/// A server that has just restarted does so again, at the first requests with which the workers reconnect.
/// Code that handles an error rarely expects another one.
fn reconnections(
    application: &Application,
    Run { case, history, .. }: &Run,
    trace: &Trace<'_>,
) -> Vec<Vec<Fault>> {
    let [first @ Fault { action: Action::RestartServer(_, QUICK_RESTART), .. }] = &case.faults[..]
    else {
        return Vec::new();
    };
    let (service, mut seen) = (application.service_of(first.peer), BTreeSet::new());
    let requests = trace.iter().filter(|(it, step)| {
        it.at > first.end()
            && precedes_checks(history, it.at)
            && service.contains(&it.route.peer)
            && !it.route.is_reliable
            && seen.insert(*step)
    });
    let mut restarts = Vec::from_iter(requests.filter_map(|(it, step)| {
        Target::new(it.asked.as_ref()?, step).fault(application, first.action)
    }));
    restarts.dedup_by_key(|it| it.sent_ns);
    let mut sequels =
        Vec::from_iter(restarts.into_iter().take(RECONNECTION_POINTS).map(|it| vec![it]));
    sequels.extend(sequels.first().map(|second| hang_before(&second[0])));
    sequels
}

/// The server first accepts connections without answering, as a proxy in front of it would. The restart
/// then finds every connection of every worker in its handshake, and not only one.
fn hang_before(restart: &Fault) -> Vec<Fault> {
    let hang = Fault { action: Action::PauseServer(Server::Leader, HANG), ..restart.clone() };
    let restart = Fault { sent_ns: hang.end().0 + 2, ..restart.clone() };
    vec![hang, restart]
}
