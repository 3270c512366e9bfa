//! Leaks, deadlocks, lost wake-ups and starvation.
//!
//! An *obstacle* is a period in which a correct lock may be unavailable. A client *stalls* if it
//! waits for too long without any obstacle. Who else stalls tells the causes apart. A client that
//! starves does not stall, because the lock is in use.

use super::holds::Hold;
use super::{Assumption, Checker, Verdict, Violation};
use crate::library_test::case::{Action, BRIEF, LEASE, Ticks};
use crate::library_test::history::{Call, CallKind, Disturbance, Outcome, Record};
use crate::line_protocol::ReleaseOutcome;
use crate::line_protocol::v2::Mode;
use locklab_host::declaration::LockClass;
use locklab_protocols::time::Time;
use locklab_scenarios_core::test_report::Property;
use std::time::Duration;

/// The time within which a lone client must acquire a free lock.
const ACQUIRE_BOUND: Ticks = 500;

/// The time within which a waiter must notice a free lock. With exponential backoff it may take as
/// long again as it has waited, up to the maximum.
const WAKEUP_BOUND: Ticks = 750;
const MAX_BACKOFF: Ticks = 2 * LEASE;

/// Requests that are this far apart have a definite order.
const ORDER_MARGIN: Ticks = 25;

struct Obstacle {
    from: Time,
    to: Time,
    /// The number of permits that it takes.
    permits: usize,
}

struct Stall<'a> {
    record: &'a Record,
    from: Time,
    to: Time,
    /// True if the lock was already free when the client asked for it.
    is_fresh: bool,
}

impl<'a> Checker<'a> {
    pub(super) fn check_liveness(&self, verdict: &mut Verdict) {
        let records = &self.history.records;
        let mut stalls: Vec<Stall<'_>> = records.iter().filter_map(|it| self.stall(it)).collect();
        stalls.sort_by_key(|stall| stall.from);
        verdict.violations.extend(self.diagnose(&stalls));
        verdict.violations.extend(records.iter().filter_map(|it| self.overtaken(it)));

        let has_queue = self.holds.iter().any(|it| self.waiters(it.until, it.until).count() > 1);
        let has_handover = self.holds.iter().any(|it| self.waiters(it.until, it.until).count() > 0);
        let is_audited = self.holds.iter().any(|hold| hold.record.is_audit);
        verdict.exercise(Property::NoLeak, is_audited);
        verdict.exercise(Property::NoLostWakeup, has_handover);
        verdict.exercise(Property::NoDeadlock, has_queue);
        verdict.exercise(Property::Fairness, has_queue && self.profile.features.fair);
    }

    /// The period of a session's acquire.
    fn waiting(&self, record: &Record) -> Option<(Time, Time)> {
        let call = record.acquire()?;
        Some((call.asked, call.answered.or(record.crashed).unwrap_or(self.history.end)))
    }

    /// The sessions whose acquire overlaps a period.
    pub(super) fn waiters(&self, from: Time, to: Time) -> impl Iterator<Item = &'a Record> {
        let overlaps = move |(start, end)| start <= to && end > from;
        self.history.records.iter().filter(move |it| self.waiting(it).is_some_and(overlaps))
    }

    /// The period in which a holder may keep others waiting.
    fn occupation(&self, hold: &Hold<'_>) -> (Time, Time) {
        let recovery = self.history.recovery();
        let release = hold.record.calls_of(CallKind::Release).next_back();
        let released = release.map(|call| call.answered.unwrap_or(call.asked + recovery));
        let extended = hold.record.calls_of(CallKind::Extend).next_back().map(|call| call.asked);
        let expired = (self.profile.class() == LockClass::FixedLease)
            .then(|| extended.unwrap_or(hold.granted) + recovery);
        // A holder that has silently regained the lock is reported as such, and not as a stall.
        let has_regained = |since: Time| {
            let mut calls = hold.record.calls.iter();
            calls.any(|it| it.outcome == Outcome::Held && it.asked > since + recovery)
        };
        let superseded =
            self.superseded(hold).map(|(since, _)| since).filter(|it| !has_regained(*it));
        let ends = [released, expired, superseded, hold.record.crashed];
        (hold.granted, ends.into_iter().flatten().min().unwrap_or(self.history.end))
    }

    /// True if the lock may stay taken after this call, until its lease expires.
    fn may_leave_lock(&self, record: &Record, call: &Call) -> bool {
        let hold = self.holds.iter().find(|hold| std::ptr::eq(hold.record, record));
        let may_have_expired = hold.is_some_and(|hold| self.excuse(hold, call.asked).is_some());
        match (call.kind, call.outcome) {
            (_, Outcome::Refused { definite }) => !definite,
            (CallKind::Acquire, Outcome::Cancelled) => true,
            // An error is an excuse only if a fault can have caused it. Without an error, the library
            // does not report the outcome, and its one attempt may have used a broken connection.
            (_, Outcome::Released(ReleaseOutcome::Unknown)) => {
                let explains = |fault: &Disturbance| {
                    let is_own_reset =
                        fault.action == Action::Reset && fault.client == Some(record.client);
                    Some(fault.from) <= call.answered && (call.error.is_some() || is_own_reset)
                };
                may_have_expired || self.history.disturbances.iter().any(explains)
            }
            (_, Outcome::Released(ReleaseOutcome::Failed)) => may_have_expired,
            _ => false,
        }
    }

    fn obstacles(&self, waiter: &Record) -> Vec<Obstacle> {
        let (recovery, all) = (self.history.recovery(), self.profile.permits());
        let mut obstacles = Vec::new();
        for hold in &self.holds {
            let (from, to) = self.occupation(hold);
            // A reader may have to queue behind a writer that waits for other readers.
            let blocks = hold.record.conflicts_with(waiter)
                || self.waiters(from, to).any(|it| it.mode == Mode::Write);
            obstacles.extend(blocks.then_some(Obstacle { from, to, permits: 1 }));
        }
        for record in &self.history.records {
            // A lock that was acquired again after a loss is not among the holds.
            let last = record.calls.last().and_then(|call| call.answered).or(record.crashed);
            let to = last.unwrap_or(self.history.end) + recovery;
            let reentry = record.reacquire().map(|call| call.asked);
            obstacles.extend(reentry.map(|from| Obstacle { from, to, permits: all }));
            let calls = record.calls.iter().filter(|call| self.may_leave_lock(record, call));
            let ends = calls.filter_map(|call| call.answered);
            obstacles.extend(ends.map(|from| Obstacle { from, to: from + recovery, permits: all }));
        }
        let is_fixed = self.profile.class() == LockClass::FixedLease;
        for fault in &self.history.disturbances {
            let is_idle = !fault.hit_message && !fault.during_call;
            let aftermath = match fault.action {
                Action::Cancel => Duration::ZERO,
                Action::Pause(..=BRIEF) | Action::Delay(..=BRIEF) => Duration::ZERO,
                // Nothing was in flight, so only the client itself is affected.
                Action::Reset if is_fixed && is_idle && fault.client != Some(waiter.client) => {
                    Duration::ZERO
                }
                _ => recovery,
            };
            obstacles.push(Obstacle { from: fault.from, to: fault.to + aftermath, permits: all });
        }
        obstacles
    }

    /// The periods between two times in which the lock should have been available to a waiter.
    fn free_periods(&self, waiter: &Record, (from, to): (Time, Time)) -> Vec<(Time, Time)> {
        let obstacles = self.obstacles(waiter);
        let edges = obstacles.iter().flat_map(|it| [it.from, it.to]).chain([from, to]);
        let mut edges: Vec<Time> = edges.filter(|at| (from..=to).contains(at)).collect();
        edges.sort_unstable();
        edges.dedup();
        let mut periods: Vec<(Time, Time)> = Vec::new();
        for (&start, &end) in edges.iter().zip(&edges[1..]) {
            let active = obstacles.iter().filter(|it| it.from <= start && start < it.to);
            if active.map(|it| it.permits).sum::<usize>() >= self.profile.permits() {
                continue;
            }
            match periods.last_mut() {
                Some((_, last)) if *last == start => *last = end,
                _ => periods.push((start, end)),
            }
        }
        periods
    }

    fn stall(&self, record: &'a Record) -> Option<Stall<'a>> {
        let (asked, answered) = self.waiting(record)?;
        let ticks = |ticks| self.history.ticks(ticks);
        // A call may return while its release or cleanup is still in flight.
        let mut calls = self.history.records.iter().flat_map(|it| &it.calls);
        let follows_call =
            calls.any(|it| it.answered.is_some_and(|at| at <= asked && asked < at + ticks(BRIEF)));
        let is_refused =
            record.acquire()?.outcome == Outcome::Refused { definite: true } && !follows_call;
        self.free_periods(record, (asked, answered)).into_iter().find_map(|(from, to)| {
            let waiters = self.waiters(from, to).filter_map(|it| self.waiting(it));
            let starts: Vec<Time> = waiters.map(|(start, _)| start).collect();
            let is_alone = from == asked && starts.len() <= self.profile.permits();
            let waited = from.since(starts.into_iter().min().unwrap_or(from).min(from));
            let bound = match is_alone {
                true => ticks(ACQUIRE_BOUND),
                false => waited.clamp(ticks(WAKEUP_BOUND), ticks(MAX_BACKOFF)),
            };
            let is_stall = to.since(from) >= bound * self.history.patience
                || is_alone && is_refused && to == answered && self.profile.permits() == 1;
            is_stall.then_some(Stall { record, from, to, is_fresh: from == asked })
        })
    }

    fn diagnose(&self, stalls: &[Stall<'_>]) -> Option<Violation> {
        let first = stalls.first()?;
        let (name, from, duration) = (&first.record.name, first.from, first.to.since(first.from));
        let is_leak = first.is_fresh || stalls.iter().any(|stall| stall.record.is_audit);
        let partner = stalls[1..].iter().find(|stall| stall.from < first.to);
        let (property, summary) = match (is_leak, partner) {
            (true, _) => (
                Property::NoLeak,
                format!(
                    "{name} could not acquire the lock for {duration:.3?} from {from}, although \
                     no client held it{}",
                    self.last_abnormal_end(from),
                ),
            ),
            (false, Some(partner)) => (
                Property::NoDeadlock,
                format!(
                    "{name} and {} both waited for {duration:.3?} from {from}, although no client \
                     held the lock; it was available again once they had left",
                    partner.record.name,
                ),
            ),
            (false, None) => (
                Property::NoLostWakeup,
                format!(
                    "the lock was free from {from}, but {name} kept waiting for {duration:.3?}"
                ),
            ),
        };
        let excuse = self.follows_failed_release(from).then_some(Assumption::ReleaseSucceeds);
        Some(
            Violation { evident_at: first.to, ..Violation::new(property, from, summary) }
                .excused_by(excuse),
        )
    }

    /// Names the last session before `at` that did not end with a plain release.
    fn last_abnormal_end(&self, at: Time) -> String {
        let ends = self.history.records.iter().filter_map(|record| {
            let last = record.calls.last()?;
            let was_cancelled = record.calls.iter().any(|call| call.outcome == Outcome::Cancelled);
            let what = match (record.crashed, last.outcome) {
                (Some(_), Outcome::Pending) => format!("crashed during {}", last.kind.name()),
                (Some(_), _) => "crashed".to_owned(),
                _ if was_cancelled => format!("cancelled its {}", last.kind.name()),
                (_, Outcome::Released(ReleaseOutcome::Done)) => return None,
                (_, Outcome::Released(ReleaseOutcome::Unknown)) if last.error.is_none() => {
                    return None;
                }
                _ => format!("had an unsuccessful {}", last.kind.name()),
            };
            let when = record.crashed.or(last.answered).filter(|when| *when <= at)?;
            let error = last.error.as_deref().filter(|_| last.kind == CallKind::Release);
            let error = error.and_then(|error| error.lines().next());
            let error = error.map(|error| format!(" ({error})")).unwrap_or_default();
            Some((when, format!("; {} {what} at {when}{error}", record.name)))
        });
        ends.max().map(|(_, text)| text).unwrap_or_default()
    }

    /// True if a fault made a release fail before `at`, and a session or connection keeps that lock
    /// alive. A library that goes on renewing this very lock has no such excuse.
    fn follows_failed_release(&self, at: Time) -> bool {
        let has_failed = |hold: &Hold<'_>| {
            let is_failure = |call: &&Call| match call.outcome {
                Outcome::Released(outcome) => outcome != ReleaseOutcome::Done,
                Outcome::Refused { definite } => !definite,
                _ => false,
            };
            let mut failures = hold.record.calls[1..].iter().filter(is_failure);
            failures.any(|call| {
                let Some(failed) = call.answered.filter(|failed| *failed <= at) else {
                    return false;
                };
                let last_request = self.history.idle_requests.get(&hold.record.client);
                let keeps_renewing = self.profile.releases_in_one_request
                    && call.kind == CallKind::Release
                    && last_request > Some(&(failed + self.history.lease * 3));
                !self.is_undisturbed(hold, failed) && !keeps_renewing
            })
        };
        self.profile.class() != LockClass::FixedLease && self.holds.iter().any(has_failed)
    }

    /// Finds a client that asked later than this waiter and was served first.
    fn overtaken(&self, waiter: &Record) -> Option<Violation> {
        let (asked, answered) = self.waiting(waiter)?;
        let margin = self.history.ticks(ORDER_MARGIN);
        let is_fair = self.profile.features.fair;
        // A fault can cost a waiter its place, and one that is served in the end has not starved.
        if !self.history.disturbances.is_empty() || !is_fair && waiter.granted().is_some() {
            return None;
        }
        let gives_up = answered.min(asked + waiter.wait);
        let later = self.holds.iter().find(|it| {
            it.asked > asked + margin
                && it.granted + margin < gives_up
                && it.record.conflicts_with(waiter)
        })?;
        let summary = format!(
            "{} was granted the lock at {} ahead of {}, which had been waiting since {asked}",
            later.record.name, later.granted, waiter.name,
        );
        let violation = Violation::new(Property::Fairness, later.granted, summary);
        Some(violation.excused_by((!is_fair).then_some(Assumption::LittleContention)))
    }
}
