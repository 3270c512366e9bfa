//! What a run without faults shows: the pace of the application, its timeouts, and whether it works.

use super::application::Application;
use super::case::{Case, SECOND, duration, ticks};
use super::driver::{History, Mode};
use super::runner::Runner;
use super::traffic::{Effect, Message, timeouts};
use crate::RealError;
use crate::campaign::fault::Ticks;
use locklab_protocols::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A survey first covers a job that runs every minute, and then rarer ones if it has seen no work.
const LENGTHS: [Duration; 2] = [Duration::from_secs(130), Duration::from_secs(7500)];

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
}

/// The replies to the requests that may have changed something.
fn changes(history: &History) -> impl DoubleEndedIterator<Item = &Message> {
    history.messages().filter(|it| !it.is_request && it.effect == Effect::Change)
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

impl Survey {
    pub(super) fn take(runner: &mut Runner<'_>, seed: u64) -> Result<Self, RealError> {
        let application = runner.application;
        let (case, file) = (Case { seed, ..Case::default() }, &application.file);
        let schedule = file.workers.iter().filter_map(|it| it.every).max().unwrap_or_default();
        let mut survey = |length: Duration| {
            let end = Time::ZERO + file.warm_up.unwrap_or_default() + length.max(schedule * 5 / 2);
            runner
                .run_in(case.clone(), Mode::Survey(end))
                .map(|run| (run.history.end >= end, run.history))
        };
        let (was_complete, mut history) = survey(LENGTHS[0])?;
        if was_complete
            && history.broken_worker(application).is_none()
            && file.duration.is_none()
            && changes(&history).next().is_none()
        {
            history = survey(LENGTHS[1])?.1;
        }
        let times = Vec::from_iter(changes(&history).map(|it| it.sent));
        let gaps = times.windows(2).map(|pair| pair[1].since(pair[0]));
        let period = ticks(gaps.max().unwrap_or_default().max(schedule));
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
        let beyond = timeouts.iter().map(|it| it + it / 4 + 2 * period);
        let mut sizes = Vec::from_iter(beyond.clone().take(1));
        let others = [MAGNITUDES[0] + period].into_iter().chain(beyond.skip(1));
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
        let length = file.duration.unwrap_or(if history.has_work_left {
            Duration::ZERO
        } else {
            last.since(Time::ZERO)
        });
        let base = Case {
            length_ms: ticks(length),
            settle_ms: ticks(duration(lease + 2 * period)).max(MIN_SETTLE),
            recovery_ms: ticks(
                file.recovery
                    .unwrap_or(duration(2 * (longest + period)).max(duration(MIN_RECOVERY))),
            ),
            recurring: recurring(&history),
            ..case
        };
        Ok(Self { history, base, sizes })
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
        let read = BTreeSet::from_iter(checked.checked_nodes.iter().map(|it| cluster(*it)));
        let is_seen = |it: &Message| read.is_empty() || read.contains(&cluster(it.peer));
        let has_asserted =
            self.history.verdicts.values().any(|it| it.1 != super::outcome::Verdict::Unreached);
        if changes(&self.history).any(is_seen) || has_asserted || checked.progress > Some(0.0) {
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
