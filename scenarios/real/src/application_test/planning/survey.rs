//! What a run without faults shows: the pace of the application, its timeouts, and whether it works.

use super::points::{Phase, Trace};
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::application::Application;
use crate::application_test::description::ticks::{SECOND, duration, ticks};
use crate::application_test::observation::claims::Norm;
use crate::application_test::observation::{Effect, Focus, Operation, Party, Step, Vocabulary};
use crate::application_test::running::{Case, Fault, History, LONG_PERIOD, Mode, Runner};
use crate::campaign::fault::Ticks;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// A survey covers a job that runs every minute.
const LENGTH: Duration = Duration::from_secs(130);

/// If it has seen no work, it waits until this time for a rarer job.
pub(super) const HORIZON: Duration = Duration::from_secs(7500);

/// That wait is costly if it takes this many operations.
const COSTLY_WAIT: u64 = 30_000;

/// How long before such a job the runs begin.
pub(super) const LEAD: Duration = Duration::from_secs(10);

/// Sizes for the timeouts that cannot be seen, the most promising first.
const MAGNITUDES: [Ticks; 4] = [35 * SECOND, 3 * SECOND, 320 * SECOND, 300];

/// Not every run waits for a longer lease, which is more often that of a cache than that of a lock.
pub(super) const DEFAULT_LEASE: Ticks = 120 * SECOND;

/// Work may wait for a claim of up to this length that a fault has left behind. A longer one marks work as done.
const LONGEST_CLAIM: Ticks = 1800 * SECOND;

const MAX_TIMEOUTS: usize = 3;
const MIN_SETTLE: Ticks = 3 * SECOND;
const MIN_RECOVERY: Ticks = 60 * SECOND;

/// The time for a lease to expire, if none was seen.
const ASSUMED_LEASE: Ticks = 15 * SECOND;

/// About how many runs a test has besides those at each point, and how many at each.
const RUNS: (u64, u64) = (20, 4);

/// The warm-up ends this long before the work, and a fiftieth of its own length.
const WARM_UP_MARGIN: Duration = Duration::from_micros(400);

pub(crate) struct Survey {
    pub(crate) history: History,
    /// The case without faults.
    pub(crate) base: Case,
    /// The sizes of faults, the most promising first.
    pub(super) sizes: Vec<Ticks>,
    /// The case and the run without a warm-up, if `history` begins only shortly before the work.
    pub(super) start_up: Option<(Case, History)>,
    /// Whether every worker has exited for good.
    pub(crate) has_ended: bool,
    /// Whether no run without faults changes what the checks read, as with a log of errors. Every
    /// change then counts as work.
    pub(crate) is_unread: bool,
    pub(crate) focus: Focus,
    pub(super) vocabulary: Vocabulary,
    pub(crate) norm: Arc<Norm>,
    /// Those of its points.
    pub(super) steps: BTreeSet<Step>,
}

/// The operations that may have changed something.
pub(super) fn changes(history: &History) -> impl DoubleEndedIterator<Item = &Operation> {
    history
        .operations()
        .iter()
        .filter(|it| it.effect == Effect::Change && it.conclusion().is_some())
}

/// The labels of the work that has kept its pace until the end. A run waits for it, and not for heartbeats.
fn recurring(history: &History, focus: &Focus) -> Vec<String> {
    let mut times: BTreeMap<&String, Vec<Time>> = BTreeMap::new();
    let work = history.operations().iter().filter(|it| focus.covers(it));
    let successes = work.filter_map(|it| Some((it.success_label()?, it.end())));
    successes.for_each(|(label, at)| times.entry(label).or_default().push(at));
    times.retain(|_, times| {
        times.sort();
        history.has_work_left
            && times.len() > 2
            && times
                .last()
                .is_some_and(|last| *last + duration(longest_gap(times)) * 2 >= history.end)
    });
    times.into_keys().cloned().collect()
}

/// What the checks of a survey have read.
fn focus(runner: &mut Runner<'_>, case: &Case, history: &History) -> Result<Focus, RealError> {
    let focus = history.focus.clone();
    if !history.operations().iter().any(|it| focus.covers(it)) && changes(history).next().is_some()
    {
        // A view or a script can hide the names, but the replies to the checks still change.
        let before = runner.run_in(case.clone(), Mode::BeforeWork)?.history;
        if before.focus.services != focus.services || before.progress != history.progress {
            return Ok(Focus::default());
        }
    }
    Ok(focus)
}

/// Waits for rare work. Returns a case that begins shortly before it, and a run up to its repetition.
fn seek(
    runner: &mut Runner<'_>,
    case: &Case,
    focus: &Focus,
) -> Result<Option<(Case, History)>, RealError> {
    let is_work = |it: &Operation| focus.covers(it);
    let history = runner
        .run_in(case.clone(), Mode::Seek(Time::ZERO, Time::ZERO + HORIZON, &is_work))?
        .history;
    let Some(first) = history.operations().iter().find(|it| is_work(it)).map(|it| it.at) else {
        return Ok(None);
    };
    let wait = first.since(Time::ZERO);
    let case = case.with_warm_up(duration(ticks(wait.saturating_sub(LEAD))));
    let run = runner.run_in(case, Mode::Seek(first + wait / 8, first + wait + LENGTH, &is_work))?;
    Ok(Some((run.case, run.history)))
}

fn longest_gap(times: &[Time]) -> Ticks {
    ticks(times.windows(2).map(|pair| pair[1].since(pair[0])).max().unwrap_or_default())
}

/// The leases in the requests to servers, the most promising first.
fn leases(history: &History) -> Vec<Ticks> {
    let requests = history
        .operations()
        .iter()
        .filter(|it| it.route.party == Party::Server && it.request.effect != Effect::Chatter);
    let mut counts = BTreeMap::new();
    requests
        .flat_map(|it| &it.request.leases)
        .for_each(|it| *counts.entry(ticks(*it)).or_insert(0_u32) += 1);
    let mut leases = Vec::from_iter(counts.keys().copied());
    leases.sort_by_key(|it| {
        (*it > DEFAULT_LEASE, *it < SECOND / 2, std::cmp::Reverse(counts[it].ilog2()), *it)
    });
    leases.truncate(MAX_TIMEOUTS);
    leases
}

/// The leases of the claims that were granted, however rare they are.
fn claims(history: &History) -> impl Iterator<Item = Ticks> {
    let grants = changes(history).filter(|it| it.is_grant());
    grants.flat_map(|it| &it.request.leases).map(|it| ticks(*it)).filter(|it| *it <= LONGEST_CLAIM)
}

/// The sizes of faults. After a lease has expired, another worker needs time to take over and to do its work.
fn sizes(leases: &[Ticks], pace: Ticks) -> Vec<Ticks> {
    let beyond = |lease: &Ticks| lease + lease / 4 + 2 * pace;
    let (first, others) =
        leases.split_at(usize::from(leases.first().is_some_and(|it| *it <= DEFAULT_LEASE)));
    let all =
        first.iter().map(beyond).chain([MAGNITUDES[0] + pace]).chain(others.iter().map(beyond));
    let mut sizes = Vec::new();
    for size in all.chain(MAGNITUDES[1..].iter().copied()).chain(first.iter().map(|it| it / 2)) {
        if sizes.iter().all(|it: &Ticks| it.max(&size) / 3 >= it.min(&size) / 2) {
            sizes.push(size);
        }
    }
    sizes
}

impl Survey {
    /// The runner follows claims from then on.
    pub(crate) fn take(runner: &mut Runner<'_>, seed: u64) -> Result<Self, RealError> {
        let survey = Self::observe(runner, seed)?;
        runner.norm = Some(Arc::clone(&survey.norm));
        Ok(survey)
    }

    fn observe(runner: &mut Runner<'_>, seed: u64) -> Result<Self, RealError> {
        let (application, file) = (runner.application, &runner.application.file);
        let end = Time::ZERO
            + file.warm_up.unwrap_or_default()
            + LENGTH.max(file.longest_schedule() * 5 / 2);
        let history = runner.run_in(Case::first(seed), Mode::Learn(end))?.history;
        let mut case = Case { answering: history.answering.clone(), ..Case::first(seed) };
        case.answering.retain(|_, count| *count > 1);
        let focus = focus(runner, &case, &history)?;
        let cold = Self::of(application, case.clone(), history, focus.clone());
        let later = match cold.has_work() {
            _ if file.warm_up.is_some() || cold.history.why_broken(application).is_some() => None,
            true => cold.skip_start_up(runner, &case, end)?,
            false if cold.has_ended || file.duration.is_some() => None,
            false if cold.would_wait_in_vain(runner, &case)? => None,
            false => seek(runner, &case, &focus)?,
        };
        let Some((later, mut history)) = later else {
            if cold.has_work() || !cold.may_read_errors(application) {
                return Ok(cold);
            }
            let survey = Self::of(application, case, cold.history, Focus::default());
            return Ok(Self { is_unread: true, ..survey });
        };
        history.asks_worker.clone_from(&cold.history.asks_worker);
        let warm = Self::of(application, later, history, focus);
        let length_ms = warm.base.warm_up_ms + warm.base.length_ms;
        let case = Case { length_ms, ..warm.base.with_warm_up(Duration::ZERO) };
        Ok(Self { start_up: Some((case, cold.history)), ..warm })
    }

    /// A case that begins just before the work, and its run, if a second snapshot pays off and loses no step.
    fn skip_start_up(
        &self,
        runner: &mut Runner<'_>,
        case: &Case,
        end: Time,
    ) -> Result<Option<(Case, History)>, RealError> {
        let History { start, load_steps, steps, .. } = self.history;
        let mut work = self.trace(&self.history).points(start);
        work.retain(|it| it.phase == Phase::Work);
        let Some(first) = work.iter().map(|it| it.operation).min_by_key(|it| it.at) else {
            return Ok(None);
        };
        let (saved, elapsed) =
            (first.engine_steps.saturating_sub(load_steps), first.at.since(start));
        let warm = case
            .with_warm_up(first.at.since(Time::ZERO).saturating_sub(WARM_UP_MARGIN + elapsed / 50));
        if saved * (RUNS.0 + RUNS.1 * work.len() as u64) < 2 * (load_steps + steps)
            || Time::ZERO + warm.warm_up() <= start
        {
            return Ok(None);
        }
        if runner.prepare(&warm)? {
            let history = runner.run_in(warm.clone(), Mode::Survey(end))?.history;
            let trace = self.trace(&history);
            let later = BTreeSet::from_iter(
                trace.iter().filter(|it| it.0.at > history.start).map(|it| it.1),
            );
            let earlier = BTreeSet::from_iter(
                trace.iter().filter(|it| it.0.at <= history.start).map(|it| it.1),
            );
            let is_lost = |step| earlier.contains(step) && !later.contains(step);
            if !work.iter().any(|it| is_lost(&it.key.step)) {
                return Ok(Some((warm, history)));
            }
        }
        runner.discard(&warm);
        Ok(None)
    }

    pub(super) fn of(
        application: &Application,
        case: Case,
        mut history: History,
        focus: Focus,
    ) -> Self {
        let (file, has_ended) = (&application.file, !history.has_work_left);
        let mut times = Vec::from_iter(changes(&history).map(Operation::end));
        times.sort();
        let work = Vec::from_iter(
            history.operations().iter().filter(|it| focus.covers(it)).map(|it| it.end()),
        );
        let pace = longest_gap(&times).max(ticks(file.longest_schedule()));
        let period = longest_gap(&work).max(pace);
        let pace = if period > LONG_PERIOD { pace } else { period };
        let leases = leases(&history);
        let lease = leases.first().copied().filter(|it| *it <= DEFAULT_LEASE);
        let longest = leases.iter().copied().chain(claims(&history)).max().unwrap_or(ASSUMED_LEASE);
        // Work that comes to an end is run to its end.
        let last = times.last().copied().unwrap_or_default();
        history.has_work_left &= history.end.since(last) <= duration(2 * period + SECOND);
        // Heartbeats outlast the work, so their end says nothing.
        let last_work = work
            .last()
            .copied()
            .filter(|at| history.end.since(*at) > duration(2 * period + SECOND));
        let end =
            if history.has_work_left { last_work.or(work.first().copied()) } else { Some(last) };
        let recovery = duration(2 * longest + period + pace).max(duration(MIN_RECOVERY));
        let base = Case {
            length_ms: ticks(file.duration.unwrap_or(end.unwrap_or_default().since(history.start))),
            settle_ms: ticks(duration(lease.unwrap_or(ASSUMED_LEASE) + period + pace))
                .max(MIN_SETTLE),
            recovery_ms: ticks(file.recovery.unwrap_or(recovery)),
            recurring: recurring(&history, &focus),
            checks_claims: file.invariants.is_empty()
                && file.progress.is_none()
                && history.verdicts.is_empty(),
            ..case
        };
        let vocabulary = Vocabulary::learn(history.operations());
        let points = Trace::new(history.operations(), &vocabulary, &focus).points(Time::ZERO);
        let steps = points.into_iter().map(|it| it.key.step).collect();
        let roles = Vec::from_iter(
            application.workers[..application.initial_workers].iter().map(|it| it.1),
        );
        let mut norm = Norm::learn(history.operations(), history.end, &roles, &vocabulary, &focus);
        if has_ended {
            norm.forget_recurring_work();
        }
        Self {
            norm: Arc::new(norm),
            history,
            base,
            sizes: sizes(&leases, pace),
            start_up: None,
            has_ended,
            is_unread: false,
            focus,
            vocabulary,
            steps,
        }
    }

    pub(crate) fn trace<'a>(&'a self, history: &'a History) -> Trace<'a> {
        Trace::new(history.operations(), &self.vocabulary, &self.focus)
    }

    /// Its runs without faults, the earliest first.
    pub(super) fn histories(&self) -> impl Iterator<Item = &History> {
        self.start_up.iter().map(|it| &it.1).chain([&self.history])
    }

    /// The step at which a plan would place a fault, given the run of its case without faults.
    pub(crate) fn step_of(&self, fault: &Fault, history: &History) -> Option<String> {
        let (trace, mut taken) = (self.trace(history), None);
        for (operation, step) in trace.iter().filter(|it| it.0.route.worker == fault.worker) {
            let is_step = self.steps.contains(step);
            if operation.asked.iter().chain(&operation.answered).any(|it| fault.meets(it)) {
                // A fault between two steps is like one at the first of them.
                let own = taken.filter(|_| !is_step && !fault.is_race).unwrap_or(step);
                return Some(own.name.clone());
            }
            taken = is_step.then_some(step).or(taken);
        }
        None
    }

    /// Estimates the cost of a run without a warm-up, in which a worker starts a second time.
    pub(super) fn steps_of_cold_run(&self) -> u64 {
        let Some(cold) = self.histories().next() else { return 0 };
        let work =
            cold.operations().iter().find(|it| self.focus.covers(it) && !it.changes_schema());
        let start_up = work.map_or(0, |it| it.engine_steps.saturating_sub(cold.load_steps));
        2 * start_up
            + self.steps_per_second()
                * u64::from((self.base.length_ms + self.base.settle_ms) / SECOND)
    }

    pub(super) fn steps_per_second(&self) -> u64 {
        self.history.steps / self.history.end.since(self.history.start).as_secs().max(1)
    }

    pub(crate) fn has_work(&self) -> bool {
        self.history.operations().iter().any(|it| self.focus.covers(it))
    }

    /// Whether waiting for rare work would be costly, and a jump of the clocks shows none.
    fn would_wait_in_vain(&self, runner: &mut Runner<'_>, case: &Case) -> Result<bool, RealError> {
        let seconds = self.history.end.since(self.history.start).as_secs().max(1);
        let operations = self.history.operations().len() as u64 * HORIZON.as_secs() / seconds;
        if operations < COSTLY_WAIT || !self.may_read_errors(runner.application) {
            return Ok(false);
        }
        let probe = runner.run_in(case.clone(), Mode::Probe)?.history;
        Ok(probe.probe_failure.is_none()
            && !self.restarts_timers(runner.application, &probe)
            && !probe.operations().iter().any(|it| self.focus.covers(it)))
    }

    /// Whether the checks read a place to which the workers may write after a fault: an endpoint, or a
    /// server that they use.
    fn may_read_errors(&self, application: &Application) -> bool {
        let is_used =
            |service: &usize| changes(&self.history).any(|it| it.route.service == *service);
        let mut read = self.focus.services.keys();
        changes(&self.history).next().is_some()
            && read.any(|it| application.endpoint_at(*it).is_some() || is_used(it))
    }

    /// Why the workers seem to do nothing that the checks could notice, if they do not.
    pub(crate) fn why_idle(&self, application: &Application, checked: &History) -> Option<String> {
        if let Some(why) = self.history.why_broken(application) {
            return Some(why);
        }
        let read = &checked.focus.services;
        let is_seen = |it: &Operation| read.is_empty() || read.contains_key(&it.route.service);
        let has_asserted = self.history.verdicts.values().any(|it| it.1 != Verdict::Unreached);
        if changes(&self.history).any(is_seen)
            || self.has_work()
            || has_asserted
            || checked.progress > Some(0.0)
        {
            return None;
        }
        let what = match (self.history.messages().next(), read.keys().next()) {
            (None, _) => "sent nothing".to_owned(),
            (_, Some(slot)) => format!(
                "changed nothing in {}, which the checks read,",
                application.node_name(*slot)
            ),
            (_, None) => "changed nothing".to_owned(),
        };
        Some(format!(
            "the workers {what} in {} s without faults; give them work in `setup`, or set a longer `duration`",
            self.history.end.since(Time::ZERO).as_secs().max(1)
        ))
    }
}
