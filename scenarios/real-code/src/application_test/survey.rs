//! What a run without faults shows: the pace of the application, its timeouts, and whether it works.

use super::application::Application;
use super::case::{Case, SECOND, duration, ticks};
use super::driver::{History, Mode};
use super::focus::Focus;
use super::runner::Runner;
use super::traffic::{Effect, Message, timeouts};
use crate::RealError;
use crate::campaign::fault::Ticks;
use locklab_protocols::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A survey covers a job that runs every minute.
const LENGTH: Duration = Duration::from_secs(130);

/// If it has seen no work, it waits until this time for a rarer job.
pub(super) const HORIZON: Duration = Duration::from_secs(7500);

/// How long before such a job the runs begin.
pub(super) const LEAD: Duration = Duration::from_secs(10);

/// Faults are sized to outlast a period of the work, unless it is longer than this.
pub(super) const LONG_PERIOD: Ticks = 300 * SECOND;

/// Sizes for the timeouts that cannot be seen, the most promising first.
const MAGNITUDES: [Ticks; 4] = [35 * SECOND, 3 * SECOND, 320 * SECOND, 300];

/// Longer timeouts are more often those of caches than those of locks.
const USUAL_TIMEOUT: Ticks = 120 * SECOND;

const MAX_TIMEOUTS: usize = 3;
const MIN_SETTLE: Ticks = 3 * SECOND;
const MIN_RECOVERY: Ticks = 60 * SECOND;

/// The time for a lease to expire, if none was seen.
const ASSUMED_LEASE: Ticks = 15 * SECOND;

pub(super) struct Survey {
    pub(super) history: History,
    /// The case without faults.
    pub(super) base: Case,
    /// The sizes of faults, the most promising first.
    pub(super) sizes: Vec<Ticks>,
    /// The start of the workers, if `history` begins only shortly before their work.
    pub(super) start_up: Option<History>,
    /// Whether every worker has exited for good.
    pub(super) has_ended: bool,
}

/// The replies to the requests that may have changed something.
pub(super) fn changes(history: &History) -> impl DoubleEndedIterator<Item = &Message> {
    history.messages().filter(|it| it.is_conclusion() && it.effect == Effect::Change)
}

/// The shapes of the changes that have kept their pace until the end.
fn recurring(history: &History) -> Vec<String> {
    let mut times: BTreeMap<&String, Vec<Time>> = BTreeMap::new();
    changes(history).for_each(|change| times.entry(&change.shape).or_default().push(change.sent));
    times.retain(|_, times| {
        let gap = times.windows(2).map(|pair| pair[1].since(pair[0])).max().unwrap_or_default();
        history.has_work_left
            && times.len() > 2
            && times.last().is_some_and(|last| *last + gap * 2 >= history.end)
    });
    times.into_keys().cloned().collect()
}

/// Observes the first minutes, and learns what the checks read.
fn learn(runner: &mut Runner<'_>, case: &Case, length: Duration) -> Result<History, RealError> {
    let application = runner.application;
    let end = Time::ZERO + application.file.warm_up.unwrap_or_default() + length;
    let history = runner.run_in(case.clone(), Mode::Learn(end))?.history;
    let mut focus = history.focus.clone();
    if !history.messages().any(|it| focus.covers(application, it))
        && changes(&history).next().is_some()
    {
        // A view or a script can hide the names, but the replies to the checks still change.
        let before = runner.run_in(case.clone(), Mode::BeforeWork)?.history;
        if before.focus.nodes != focus.nodes || before.progress != history.progress {
            focus = Focus::default();
        }
    }
    application.focus.get_or_init(|| focus);
    Ok(history)
}

/// Waits for rare work. Returns a case that begins shortly before it, and a run up to its repetition.
fn seek(runner: &mut Runner<'_>, case: &Case) -> Result<Option<(Case, History)>, RealError> {
    let history =
        runner.run_in(case.clone(), Mode::Seek(Time::ZERO, Time::ZERO + HORIZON))?.history;
    let Some(first) = history.messages().find(|it| runner.application.is_work(it)) else {
        return Ok(None);
    };
    let wait = first.sent.since(Time::ZERO);
    let case = Case { warm_up_ms: ticks(wait.saturating_sub(LEAD)), ..case.clone() };
    let run = runner.run_in(case, Mode::Seek(first.sent + wait / 8, first.sent + wait + LENGTH))?;
    Ok(Some((run.case, run.history)))
}

fn longest_gap(times: &[Time]) -> Ticks {
    ticks(times.windows(2).map(|pair| pair[1].since(pair[0])).max().unwrap_or_default())
}

impl Survey {
    pub(super) fn take(runner: &mut Runner<'_>, seed: u64) -> Result<Self, RealError> {
        let application = runner.application;
        let (case, file) = (Case::first(seed), &application.file);
        let history = learn(runner, &case, LENGTH.max(file.longest_schedule() * 5 / 2))?;
        if history.has_work_left
            && history.broken_worker(application).is_none()
            && file.duration.or(file.warm_up).is_none()
            && !history.messages().any(|it| application.is_work(it))
            && let Some((case, work)) = seek(runner, &case)?
        {
            return Ok(Self { start_up: Some(history), ..Self::of(application, case, work) });
        }
        Ok(Self::of(application, case, history))
    }

    pub(super) fn of(application: &Application, case: Case, mut history: History) -> Self {
        let (file, has_ended) = (&application.file, !history.has_work_left);
        let times = Vec::from_iter(changes(&history).map(|it| it.sent));
        let work = Vec::from_iter(
            history.messages().filter(|it| application.is_work(it)).map(|it| it.sent),
        );
        let pace = longest_gap(&times).max(ticks(file.longest_schedule()));
        let period = longest_gap(&work).max(pace);
        let pace = if period > LONG_PERIOD { pace } else { period };
        let requests =
            history.messages().filter(|it| it.is_request && it.effect != Effect::Chatter);
        let mut counts = BTreeMap::new();
        requests
            .flat_map(|it| timeouts(&it.text))
            .for_each(|it| *counts.entry(it).or_insert(0_u32) += 1);
        let mut timeouts = Vec::from_iter(counts.keys().copied());
        timeouts.sort_by_key(|it| {
            (*it > USUAL_TIMEOUT, *it < SECOND / 2, std::cmp::Reverse(counts[it].ilog2()), *it)
        });
        timeouts.truncate(MAX_TIMEOUTS);
        // After the timeout, another worker needs time to take over and to do its work.
        let beyond = timeouts.iter().map(|it| it + it / 4 + 2 * pace);
        let mut sizes = Vec::from_iter(beyond.clone().take(1));
        let others = [MAGNITUDES[0] + pace].into_iter().chain(beyond.skip(1));
        for size in
            others.chain(MAGNITUDES[1..].iter().copied()).chain(timeouts.first().map(|it| it / 2))
        {
            if sizes.iter().all(|it| it.max(&size) / 3 >= it.min(&size) / 2) {
                sizes.push(size);
            }
        }
        let lease = timeouts.first().copied().unwrap_or(ASSUMED_LEASE);
        let longest = timeouts.iter().copied().fold(lease, Ticks::max);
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
        let length = file.duration.unwrap_or(end.unwrap_or_default().since(history.start));
        let base = Case {
            length_ms: ticks(length),
            settle_ms: ticks(duration(lease + period + pace)).max(MIN_SETTLE),
            recovery_ms: ticks(
                file.recovery
                    .unwrap_or(duration(2 * longest + period + pace).max(duration(MIN_RECOVERY))),
            ),
            recurring: recurring(&history),
            ..case
        };
        Self { history, base, sizes, start_up: None, has_ended }
    }

    pub(super) fn has_work(&self, application: &Application) -> bool {
        self.history.messages().any(|it| application.is_work(it))
    }

    /// How a worker fails, if it cannot start.
    pub(super) fn why_broken(&self, application: &Application) -> Option<String> {
        let (name, worker) = self.history.broken_worker(application)?;
        Some(format!("{name} fails without any fault: {}", worker.last_failure))
    }

    /// Why the workers seem to do nothing that the checks could notice, if they do not.
    pub(super) fn why_idle(&self, application: &Application, checked: &History) -> Option<String> {
        if let Some(why) = self.why_broken(application) {
            return Some(why);
        }
        let cluster = |slot| application.service_of(slot).start;
        let read = BTreeSet::from_iter(checked.focus.nodes.keys().map(|it| cluster(*it)));
        let is_seen = |it: &Message| read.is_empty() || read.contains(&cluster(it.peer));
        let has_asserted =
            self.history.verdicts.values().any(|it| it.1 != super::outcome::Verdict::Unreached);
        if changes(&self.history).any(is_seen)
            || self.has_work(application)
            || has_asserted
            || checked.progress > Some(0.0)
        {
            return None;
        }
        let what = match (self.history.messages().next(), read.first()) {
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
