//! Finds jobs that are too rare for the survey, although the checks read what they change.
//!
//! A probe moves all clocks ahead, which makes such jobs run at once. That is only a hint, because a
//! jump also provokes reactions. A job is tested only after a run has really waited for it.
//!
//! A jump can also end a lease or a process, and the timers of the successor then start from zero.
//! If that has happened, a run waits for an hour instead.

use super::standard::Standard;
use super::survey::{HORIZON, LEAD, Survey, changes};
use super::tier::Tier;
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::{duration, ticks};
use crate::application_test::observation::{Operation, Step};
use crate::application_test::running::{Case, Fault, History, Mode, Runner};
use locklab_contract::time::Time;
use locklab_driver::RealError;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeBounds;
use std::time::Duration;

/// How long a run waits for jobs that a jump cannot show. An hourly timer has expired by then.
const LONG_WAIT: Duration = Duration::from_secs(3720);

/// What a look ahead has found.
#[derive(Clone, Debug, Default)]
pub(crate) struct RareWork {
    /// Further standard cases.
    pub(crate) cases: Vec<Case>,
    /// Why a pass would prove too little.
    pub(crate) doubt: Option<String>,
}

/// What a probe has seen.
struct Hints {
    /// The work that first appears after the jump by hours, and after the jump by weeks.
    steps: [BTreeSet<Step>; 2],
    failure: Option<String>,
    /// When the wait for an hour has reached its limits, if it has.
    gave_up: Option<Time>,
}

impl Survey {
    fn request_of(&self, operation: &Operation) -> Step {
        self.vocabulary.step(operation).request()
    }

    /// The workers of each change in a run, between two times.
    fn authors(
        &self,
        history: &History,
        times: impl RangeBounds<Time>,
    ) -> BTreeMap<Step, Vec<usize>> {
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for change in changes(history).filter(|it| times.contains(&it.at)) {
            all.entry(self.vocabulary.step(change)).or_default().push(change.route.worker);
        }
        all
    }

    /// Whether the jumps of a probe have made a worker start again, or take over from another. It then repeats
    /// a change that each worker makes only once, as an election, or one that only one worker keeps making.
    pub(super) fn restarts_timers(&self, application: &Application, probe: &History) -> bool {
        let (Some(survey), Some(&jump)) = (self.histories().next(), probe.jumps.first()) else {
            return false;
        };
        let settled = survey.start + survey.end.since(survey.start) / 4;
        let (early, late) = (self.authors(survey, ..settled), self.authors(survey, settled..));
        let before = self.authors(probe, ..jump);
        let is_takeover = |(step, workers): (&Step, &Vec<usize>)| {
            let Some(first) = before.get(step) else { return false };
            match late.get(step).map(Vec::as_slice) {
                None => early.get(step).is_some_and(|all| {
                    BTreeSet::from_iter(all).len() == all.len()
                        && all.len() < first.len() + workers.len()
                }),
                Some(all @ [leader, _, _, ..]) if all.iter().all(|it| it == leader) => {
                    workers.iter().any(|it| it != leader)
                }
                Some(_) => false,
            }
        };
        let mut workers = probe.workers.iter().enumerate();
        workers.any(|(index, it)| it.starts > 1 && application.spec(index).every.is_none())
            || self.authors(probe, jump..).iter().any(is_takeover)
    }
}

fn probe(runner: &mut Runner<'_>, survey: &Survey, case: Case) -> Result<Hints, RealError> {
    let history = runner.run_in(case.clone(), Mode::Probe)?.history;
    let usual = BTreeSet::from_iter(
        survey.histories().flat_map(History::operations).map(|it| survey.request_of(it)),
    );
    let (mut known, mut steps) = (usual.clone(), [BTreeSet::new(), BTreeSet::new()]);
    for operation in history.operations() {
        let (jumps, step) = (
            history.jumps.iter().filter(|at| **at <= operation.at).count(),
            survey.request_of(operation),
        );
        if known.insert(step.clone()) && jumps > 1 && survey.focus.covers(operation) {
            steps[jumps - 2].insert(step);
        }
    }
    let mut gave_up = None;
    if history.probe_failure.is_none() && survey.restarts_timers(runner.application, &history) {
        let end = Time::ZERO + LONG_WAIT;
        let wait = runner.run_in(case, Mode::Seek(end, end, &|_| false))?.history;
        let work = wait
            .operations()
            .iter()
            .filter(|it| survey.focus.covers(it))
            .map(|it| survey.request_of(it));
        steps[0].extend(work.filter(|it| !usual.contains(it)));
        gave_up = Some(wait.end).filter(|at| *at < end && wait.has_work_left);
    }
    Ok(Hints { steps, failure: history.probe_failure, gave_up })
}

/// The hints on which two seeds agree, because a name that is random will not come again.
fn hints(runner: &mut Runner<'_>, survey: &Survey, seed: u64) -> Result<Hints, RealError> {
    let mut hints = probe(runner, survey, Case::first(seed))?;
    if hints.steps.iter().any(|it| !it.is_empty()) {
        let again = probe(runner, survey, Case::first(seed.wrapping_add(1)))?;
        for (steps, again) in hints.steps.iter_mut().zip(again.steps) {
            steps.retain(|it| again.contains(it));
        }
        hints.failure = hints.failure.or(again.failure);
    }
    Ok(hints)
}

/// The steps of rare jobs, and the survey that lacks them.
struct Jobs<'a> {
    survey: &'a Survey,
    steps: BTreeSet<Step>,
    case: Case,
}

impl Jobs<'_> {
    fn step_of(&self, operation: &Operation) -> Option<Step> {
        let step = self.survey.focus.covers(operation).then(|| self.survey.request_of(operation));
        step.filter(|it| self.steps.contains(it))
    }

    /// When each step first appears.
    fn first_times(&self, history: &History) -> BTreeMap<Step, Time> {
        history
            .operations()
            .iter()
            .rev()
            .filter_map(|it| Some((self.step_of(it)?, it.at)))
            .collect()
    }

    /// The run without faults and the standard cases of a job that begins at about this time, and the
    /// steps that they cover.
    fn cases_at(
        &self,
        runner: &mut Runner<'_>,
        time: Time,
    ) -> Result<(Vec<Case>, BTreeSet<Step>), RealError> {
        let application = runner.application;
        let case = self.case.with_warm_up(duration(ticks(time.since(Time::ZERO + LEAD))));
        let seek = Mode::Seek(Time::ZERO, time + LEAD * 6, &|it| self.step_of(it).is_some());
        let history = runner.run_in(case.clone(), seek)?.history;
        let mut times = self.first_times(&history);
        times.retain(|_, at| *at >= history.start);
        let Some(first) = times.values().min().copied() else { return Ok(Default::default()) };
        let length_ms = ticks(history.end.since(history.start));
        let mut survey = Survey::of(application, case, history, self.survey.focus.clone());
        survey.base.length_ms = length_ms;
        let planned = Standard::plan(application, &survey)
            .cases
            .into_iter()
            .filter(|it| it.tier < Tier::Heartbeats);
        // No pause at a read of the clock is long enough to reach the job's next time.
        let is_at_job = |it: &Fault| {
            Time(it.sent_ns) + Duration::from_secs(1) >= first && it.after_clock_reads == 0
        };
        let cases = planned.map(|it| it.case).filter(|case| case.faults.iter().all(is_at_job));
        Ok(([survey.base].into_iter().chain(cases).collect(), times.into_keys().collect()))
    }

    /// The cases of all jobs that a run reaches, and a step that they leave untested.
    fn cases(
        &self,
        runner: &mut Runner<'_>,
        [hourly, daily]: &[BTreeSet<Step>; 2],
    ) -> Result<(Vec<Case>, Option<Step>), RealError> {
        let (end, missing) = (Time::ZERO + HORIZON, RefCell::new(self.steps.clone()));
        let is_last = |it: &Operation| {
            self.step_of(it).is_some_and(|it| missing.borrow_mut().remove(&it))
                && missing.borrow().is_empty()
        };
        let history =
            runner.run_in(self.case.clone(), Mode::Seek(Time::ZERO, end, &is_last))?.history;
        let mut times = self.first_times(&history);
        // What has not come by the time of the jump by hours was only a reaction to it.
        let is_complete = history.end >= end || !history.has_work_left;
        let mut expected = daily.iter().chain(hourly.iter().filter(|_| !is_complete));
        let mut untested = expected.find(|it| !times.contains_key(*it)).cloned();
        let mut cases = Vec::new();
        while let Some((next, time)) = times.clone().into_iter().min_by_key(|(_, at)| *at) {
            let (more, covered) = self.cases_at(runner, time)?;
            cases.extend(more);
            times.retain(|step, _| *step != next && !covered.contains(step));
            untested = untested.or(Some(next).filter(|it| !covered.contains(it)));
        }
        Ok((cases, untested))
    }
}

pub(crate) fn look_ahead(
    runner: &mut Runner<'_>,
    survey: &Survey,
    seed: u64,
) -> Result<RareWork, RealError> {
    let Hints { steps, failure, gave_up } = hints(runner, survey, seed)?;
    // A jump can reset a timer, so a job that only the jump by weeks has shown may still be frequent.
    let case = Case { answering: survey.base.answering.clone(), ..Case::first(seed) };
    let jobs = Jobs { survey, steps: &steps[0] | &steps[1], case };
    let (cases, untested) =
        if jobs.steps.is_empty() { Default::default() } else { jobs.cases(runner, &steps)? };
    let untested = untested.map(|Step { name, .. }| {
        format!(
            "a rare job changes what the checks read (`{name}`), but no run lasts until it \
             starts; shorten its interval, or set `duration` to test without it"
        )
    });
    let failure = failure.map(|why| {
        format!(
            "rare jobs could not be looked for, because the application does not survive a jump of \
             all clocks ({why}); set a `duration` that includes every job"
        )
    });
    let gave_up = gave_up.map(|at| {
        format!(
            "jobs that first run after more than {} minutes may have been missed, because a jump of the \
             clocks restarts the workers' timers; set a `duration` that includes every job",
            at.since(Time::ZERO).as_secs() / 60
        )
    });
    Ok(RareWork { cases, doubt: untested.or(failure).or(gave_up) })
}
