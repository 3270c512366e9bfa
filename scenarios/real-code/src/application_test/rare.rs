//! Finds jobs that are too rare for the survey, although the checks read what they change.
//!
//! A probe moves all clocks ahead, which makes such jobs run at once. That is only a hint, because a
//! jump also provokes reactions. A job is tested only after a run has really waited for it.
//!
//! A jump can also end a lease or a process, and the timers of the successor then start from zero.
//! If that has happened, a run waits for an hour instead.

use super::application::Application;
use super::case::{Case, ticks};
use super::driver::{History, Mode};
use super::plan::{single_faults, standard_cases};
use super::runner::Runner;
use super::survey::{HORIZON, LEAD, Survey, changes};
use super::traffic::Message;
use crate::RealError;
use locklab_protocols::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long a run waits for jobs that a jump cannot show. An hourly timer has expired by then.
const LONG_WAIT: Duration = Duration::from_secs(3720);

/// What the survey has shown, and a probe is compared with.
#[derive(Debug, Default)]
pub(super) struct Usual {
    /// The kinds of all requests.
    kinds: BTreeSet<String>,
    /// The shapes of changes that come only at the start, such as an election.
    initial: BTreeSet<String>,
    /// Those that only one worker keeps making, as a leader does, with that worker.
    exclusive: BTreeMap<String, usize>,
}

impl Usual {
    pub(super) fn of(survey: &Survey) -> Self {
        let histories = || survey.start_up.iter().chain([&survey.history]);
        let requests = histories().flat_map(History::messages).filter(|it| it.is_request);
        let mut usual = Self { kinds: requests.map(kind).collect(), ..Self::default() };
        let first = survey.start_up.as_ref().unwrap_or(&survey.history);
        let started = first.start + first.end.since(first.start) / 4;
        let mut later: BTreeMap<&String, Vec<usize>> = BTreeMap::new();
        for change in histories().flat_map(changes) {
            later
                .entry(&change.shape)
                .or_default()
                .extend((change.sent > started).then_some(change.worker));
        }
        for (shape, workers) in later {
            match workers[..] {
                [] => _ = usual.initial.insert(shape.clone()),
                [worker, _, _, ..] if workers.iter().all(|it| *it == worker) => {
                    usual.exclusive.insert(shape.clone(), worker);
                }
                _ => {}
            }
        }
        usual
    }

    /// Whether the jumps of a probe have made a worker start again, or take over from another.
    fn is_upset(&self, application: &Application, probe: &History) -> bool {
        let is_before = |it: &&Message| probe.jumps.first().is_none_or(|at| it.sent < *at);
        let (before, after): (Vec<_>, Vec<_>) = changes(probe).partition(is_before);
        let before = BTreeSet::from_iter(before.into_iter().map(|it| &it.shape));
        let is_takeover = |it: &&Message| {
            before.contains(&it.shape)
                && (self.initial.contains(&it.shape)
                    || self.exclusive.get(&it.shape).is_some_and(|worker| *worker != it.worker))
        };
        let mut workers = probe.workers.iter().enumerate();
        workers.any(|(index, it)| it.starts > 1 && application.spec(index).every.is_none())
            || after.iter().any(is_takeover)
    }
}

/// What a look ahead has found.
#[derive(Clone, Debug, Default)]
pub(super) struct RareWork {
    /// Further standard cases.
    pub(super) cases: Vec<Case>,
    /// Why a pass would prove too little.
    pub(super) doubt: Option<String>,
}

/// The shape of a request, without the parts of random identifiers that happen to have no digit.
pub(super) fn kind(request: &Message) -> String {
    let is_name = |word: &&str| *word != "#" && !word.chars().all(|it| it.is_ascii_hexdigit());
    Vec::from_iter(request.shape.split(' ').filter(is_name)).join(" ")
}

impl Application {
    pub(super) fn is_rare_work(&self, message: &Message) -> bool {
        self.is_work(message) && self.rare.get().is_some_and(|all| all.contains(&kind(message)))
    }
}

/// What a probe has seen.
struct Hints {
    /// The kinds of work that first appear after the jump by hours, and after the jump by weeks.
    kinds: [BTreeSet<String>; 2],
    failure: Option<String>,
    /// When the wait for an hour has reached its limits, if it has.
    gave_up: Option<Time>,
}

fn probe(runner: &mut Runner<'_>, case: Case) -> Result<Hints, RealError> {
    let application = runner.application;
    let history = runner.run_in(case.clone(), Mode::Probe)?.history;
    let usual = application.usual.get_or_init(Usual::default);
    let mut known = usual.kinds.clone();
    let mut kinds = [(); 2].map(|()| BTreeSet::new());
    for request in history.messages().filter(|it| it.is_request) {
        let jumps = history.jumps.iter().filter(|at| **at <= request.sent).count();
        if known.insert(kind(request)) && jumps > 1 && application.is_work(request) {
            kinds[jumps - 2].insert(kind(request));
        }
    }
    let mut gave_up = None;
    if history.probe_failure.is_none() && usual.is_upset(application, &history) {
        let end = Time::ZERO + LONG_WAIT;
        let wait = runner.run_in(case, Mode::Seek(end, end))?.history;
        let work = wait.messages().filter(|it| application.is_work(it)).map(kind);
        kinds[0].extend(work.filter(|it| !usual.kinds.contains(it)));
        gave_up = Some(wait.end).filter(|at| *at < end && wait.has_work_left);
    }
    Ok(Hints { kinds, failure: history.probe_failure, gave_up })
}

/// The hints on which two probes agree, because a name that is random will not come again.
fn hints(runner: &mut Runner<'_>, seed: u64) -> Result<Hints, RealError> {
    let mut hints = probe(runner, Case::first(seed))?;
    if hints.kinds.iter().any(|it| !it.is_empty()) {
        let again = probe(runner, Case::first(seed.wrapping_add(1)))?;
        for (kinds, again) in hints.kinds.iter_mut().zip(again.kinds) {
            kinds.retain(|it| again.contains(it));
        }
        hints.failure = hints.failure.or(again.failure);
    }
    Ok(hints)
}

/// When each kind of rare work first appears.
fn first_times(application: &Application, history: &History) -> BTreeMap<String, Time> {
    let rare = history.messages().rev().filter(|it| application.is_rare_work(it));
    rare.map(|it| (kind(it), it.sent)).collect()
}

/// The run without faults and the standard cases of a job that begins at about this time, and the
/// kinds of rare work that they cover.
fn cases_at(
    runner: &mut Runner<'_>,
    case: &Case,
    time: Time,
) -> Result<(Vec<Case>, BTreeSet<String>), RealError> {
    let application = runner.application;
    let case = Case { warm_up_ms: ticks(time.since(Time::ZERO + LEAD)), ..case.clone() };
    let history = runner.run_in(case.clone(), Mode::SeekRare(time + LEAD * 6))?.history;
    let mut times = first_times(application, &history);
    times.retain(|_, at| *at >= history.start);
    let Some(first) = times.values().min().copied() else { return Ok(Default::default()) };
    let length_ms = ticks(history.end.since(history.start));
    let mut survey = Survey::of(application, case, history);
    survey.base.length_ms = length_ms;
    let mut cases = standard_cases(&single_faults(application, &survey).0);
    let is_at_job = |sent_ns| Time(sent_ns) + Duration::from_secs(1) >= first;
    // No pause at a read of the clock is long enough to reach the job's next time.
    cases.retain(|case| {
        case.faults.iter().all(|it| is_at_job(it.sent_ns) && it.after_clock_reads == 0)
    });
    cases.insert(0, survey.base);
    Ok((cases, times.into_keys().collect()))
}

/// The cases of all jobs that a run reaches, and a kind of rare work that they leave untested.
fn cases_of_jobs(
    runner: &mut Runner<'_>,
    case: &Case,
    [hourly, daily]: &[BTreeSet<String>; 2],
) -> Result<(Vec<Case>, Option<String>), RealError> {
    let end = Time::ZERO + HORIZON;
    let history = runner.run_in(case.clone(), Mode::SeekAllRare(end))?.history;
    let mut times = first_times(runner.application, &history);
    // What has not come by the time of the jump by hours was only a reaction to it.
    let is_complete = history.end >= end || !history.has_work_left;
    let mut expected = daily.iter().chain(hourly.iter().filter(|_| !is_complete));
    let mut untested = expected.find(|it| !times.contains_key(*it)).cloned();
    let mut cases = Vec::new();
    while let Some((next, time)) = times.clone().into_iter().min_by_key(|(_, at)| *at) {
        let (more, covered) = cases_at(runner, case, time)?;
        cases.extend(more);
        times.retain(|kind, _| *kind != next && !covered.contains(kind));
        untested = untested.or(Some(next).filter(|it| !covered.contains(it)));
    }
    Ok((cases, untested))
}

pub(super) fn look_ahead(runner: &mut Runner<'_>, seed: u64) -> Result<RareWork, RealError> {
    let Hints { kinds, failure, gave_up } = hints(runner, seed)?;
    // A jump can reset a timer, so a job that only the jump by weeks has shown may still be frequent.
    let all = runner.application.rare.get_or_init(|| &kinds[0] | &kinds[1]);
    let (cases, untested) = match all.is_empty() {
        true => Default::default(),
        false => cases_of_jobs(runner, &Case::first(seed), &kinds)?,
    };
    let untested = untested.map(|request| {
        format!(
            "a rare job changes what the checks read (`{request}`), but no run lasts until it \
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
