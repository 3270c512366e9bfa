//! Leaks, deadlocks, lost wake-ups and starvation.
//!
//! An *obstacle* is a period in which a correct lock may be unavailable. A client *stalls* if it
//! waits for too long without any obstacle. Who else stalls tells the causes apart. A client that
//! starves does not stall, because the lock is in use.

use super::holds::Hold;
use super::servers::victims;
use super::stalls::Stall;
use super::{Assumption, Checker, Verdict, Violation};
use crate::library_test::case::{Action, BRIEF, LEASE, Ticks};
use crate::library_test::history::{Call, CallKind, Disturbance, Outcome, Record, Role};
use locklab_contract::time::Time;
use locklab_driver::declaration::LockClass;
use locklab_driver::line_protocol::ReleaseOutcome;
use locklab_driver::line_protocol::v2::Mode;
use locklab_test_report::Rule;

/// The time within which a lone client must acquire a free lock.
pub(super) const ACQUIRE_BOUND: Ticks = 500;

/// The time within which a waiter must notice a free lock. With exponential backoff it may take as
/// long again as it has waited, up to the maximum.
const WAKEUP_BOUND: Ticks = 750;
const MAX_BACKOFF: Ticks = 2 * LEASE;

/// The maximum does not apply to a client that has waited for longer than this.
const LONG_WAIT: Ticks = 8 * LEASE;

/// Requests that are this far apart have a definite order.
const ORDER_MARGIN: Ticks = 25;

struct Obstacle {
    from: Time,
    to: Time,
    /// The number of permits that it takes.
    permits: usize,
}

impl<'a> Checker<'a> {
    pub(super) fn check_liveness(&self, verdict: &mut Verdict) {
        let records = &self.records;
        let mut stalls: Vec<Stall<'_>> = records.iter().filter_map(|it| self.stall(it)).collect();
        stalls.sort_by_key(|stall| stall.from);
        let (sleeps, stalls): (Vec<_>, Vec<_>) =
            stalls.into_iter().partition(|it| self.may_be_sleep(it));
        // An excuse has an end, so an excused stall does not hide a later one.
        let unexcused = stalls.iter().position(|stall| self.excuse_stall(stall.from).is_none());
        let later = unexcused.filter(|first| *first > 0).map_or(&[][..], |first| &stalls[first..]);
        verdict.add([self.diagnose(&stalls), self.diagnose(later)]);
        verdict.violations.extend(sleeps.first().map(|it| self.slow_wakeup(it)));
        verdict.violations.extend(records.iter().filter_map(|it| self.overtaken(it)));

        let has_queue = self.holds.iter().any(|it| self.waiters(it.until, it.until).count() > 1);
        let has_handover = self.holds.iter().any(|it| self.waiters(it.until, it.until).count() > 0);
        let is_audited = self.holds.iter().any(|hold| hold.record.role == Role::Audit);
        verdict.exercise(Rule::NoLeak, is_audited);
        verdict.exercise(Rule::NoLostWakeup, has_handover);
        verdict.exercise(Rule::NoDeadlock, has_queue);
        verdict.exercise(
            Rule::Fairness,
            has_queue && self.profile.features.fair && self.history.disturbances.is_empty(),
        );
    }

    /// The period of a session's acquire.
    fn waiting(&self, record: &Record) -> Option<(Time, Time)> {
        let call = record.acquire()?;
        Some((call.asked, call.answered.or(record.crashed).unwrap_or(self.history.end)))
    }

    /// The sessions whose acquire overlaps a period.
    pub(super) fn waiters(&self, from: Time, to: Time) -> impl Iterator<Item = &'a Record> {
        let overlaps = move |(start, end)| start <= to && end > from;
        self.records.iter().copied().filter(move |it| self.waiting(it).is_some_and(overlaps))
    }

    /// The period in which a holder may keep a waiter waiting.
    fn occupation(&self, hold: &Hold<'a>, waiter: &Record) -> (Time, Time) {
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
        let silences = self.history.disturbances.iter().filter(|it| self.is_long_silence(it));
        let mut silences = silences.filter(|it| it.client() == Some(hold.record.client));
        let lapsed = silences.find(|it| it.from >= hold.granted).map(|it| it.from + recovery);
        // Threads of one process may also exclude each other with a local mutex, which has no lease.
        let is_local = hold.record.client == waiter.client;
        let remote = [expired, superseded, lapsed].into_iter().filter(|_| !is_local);
        let ends = remote.chain([released, hold.record.crashed]);
        (hold.granted, ends.flatten().min().unwrap_or(self.history.end))
    }

    /// True if the lock may stay taken after this call, until its lease expires.
    fn may_leave_lock(&self, record: &Record, call: &Call) -> bool {
        let hold = self.hold_of(record);
        let may_have_expired = hold.is_some_and(|hold| self.excuse(hold, call.asked).is_some());
        match (call.kind, call.outcome) {
            (_, Outcome::Refused { definite }) => !definite,
            (CallKind::Acquire, Outcome::Cancelled) => true,
            // Without a fault that may have broken its connection, a release must work.
            (_, Outcome::Released(ReleaseOutcome::Unknown)) => {
                let ended = call.answered.unwrap_or(call.asked);
                may_have_expired || self.history.last_interruption(record.client, ended).is_some()
            }
            (_, Outcome::Released(ReleaseOutcome::Failed)) => may_have_expired,
            _ => false,
        }
    }

    fn obstacles(&self, waiter: &Record) -> Vec<Obstacle> {
        let (recovery, all) = (self.history.recovery(), self.profile.permits());
        let mut obstacles =
            vec![Obstacle { from: Time::ZERO, to: self.history.opened, permits: all }];
        for hold in &self.holds {
            let (from, to) = self.occupation(hold, waiter);
            // A reader may have to queue behind a writer that waits for other readers.
            let blocks = hold.record.conflicts_with(waiter)
                || self.waiters(from, to).any(|it| it.mode == Mode::Write);
            obstacles.extend(blocks.then_some(Obstacle { from, to, permits: 1 }));
        }
        for record in &self.records {
            // A lock that was acquired again after a loss is not among the holds.
            let last = record.calls.last().and_then(|call| call.answered).or(record.crashed);
            let to = last.unwrap_or(self.history.end) + recovery;
            let reentry = self.late_reentry(record).map(|call| call.asked);
            obstacles.extend(reentry.map(|from| Obstacle { from, to, permits: all }));
            let calls = record.calls.iter().filter(|call| self.may_leave_lock(record, call));
            let ends = calls.filter_map(|call| call.answered);
            obstacles.extend(ends.map(|from| Obstacle { from, to: from + recovery, permits: all }));
        }
        for fault in &self.history.disturbances {
            let periods = self.unavailability(fault, waiter).into_iter();
            obstacles.extend(periods.map(|(from, to)| Obstacle { from, to, permits: all }));
        }
        obstacles
    }

    /// A reentrant acquire that may have taken a lost lock again.
    fn late_reentry<'r>(&self, record: &'r Record) -> Option<&'r Call> {
        let may_be_lost = |call: &&Call| {
            self.hold_of(record).is_some_and(|hold| self.excuse(hold, call.asked).is_some())
        };
        record.reacquire().or_else(|| record.calls_of(CallKind::NestedAcquire).find(may_be_lost))
    }

    /// True if a client sends nothing during this fault, for so long that its leases must expire.
    pub(super) fn is_long_silence(&self, fault: &Disturbance) -> bool {
        matches!(fault.action, Action::Pause(_) | Action::Cut(_))
            && self.profile.class() != LockClass::Connection
            && fault.to.since(fault.from) > self.history.recovery()
    }

    /// The periods in which a fault may keep the lock from a waiter.
    fn unavailability(&self, fault: &Disturbance, waiter: &Record) -> Vec<(Time, Time)> {
        let Disturbance { from, to, .. } = *fault;
        let recovered = self.history.recovered(fault);
        let is_fixed = self.profile.class() == LockClass::FixedLease;
        let is_idle = !fault.hit_message && !fault.during_call;
        let others = victims(self.history.unrecovered(from, to));
        let is_masked = self.profile.has_quorum && others.len() * 2 < self.profile.servers;
        let start_and_end = vec![(from, from + self.history.recovery()), (to, recovered)];
        match fault.action {
            Action::Cancel | Action::Pause(..=BRIEF) | Action::Delay(..=BRIEF) => vec![(from, to)],
            Action::RestartServer(..) if is_masked => start_and_end,
            _ if fault.affects(waiter.client) => vec![(from, recovered)],
            action if action.sets_wall_clock() => Vec::new(),
            // Nothing was in flight, so only the client itself is affected.
            Action::Reset if is_fixed && is_idle => Vec::new(),
            _ if self.is_long_silence(fault) => start_and_end,
            _ => vec![(from, recovered)],
        }
    }

    /// The periods between two times in which the lock should have been available to a waiter.
    pub(super) fn free_periods(&self, waiter: &Record, from: Time, to: Time) -> Vec<(Time, Time)> {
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
        let mut calls = self.records.iter().flat_map(|it| &it.calls);
        let follows_call =
            calls.any(|it| it.answered.is_some_and(|at| at <= asked && asked < at + ticks(BRIEF)));
        // One attempt may fail because another reader is leaving.
        let mut releases = self.records.iter().flat_map(|it| it.calls_of(CallKind::Release));
        let meets_release = releases.any(|it| it.asked < answered && it.answered > Some(asked));
        // A deadline that has passed already may keep the library from even trying.
        let is_refused = record.acquire()?.outcome == Outcome::Refused { definite: true }
            && record.wait >= ticks(BRIEF)
            && !follows_call
            && !meets_release;
        self.free_periods(record, asked, answered).into_iter().find_map(|(from, to)| {
            let waiters = self.waiters(from, to).filter_map(|it| self.waiting(it));
            let starts: Vec<Time> = waiters.map(|(start, _)| start).collect();
            let is_alone = from == asked && starts.len() <= self.profile.permits();
            let is_denied = is_refused && (from, to) == (asked, answered) && starts.len() == 1;
            let waited = from.since(starts.into_iter().min().unwrap_or(from).min(from));
            let patient = |bound| ticks(bound) * self.history.patience;
            let bound = match is_alone {
                true => patient(ACQUIRE_BOUND),
                false if waited > patient(LONG_WAIT) => waited,
                false => waited.clamp(patient(WAKEUP_BOUND), patient(MAX_BACKOFF)),
            };
            let is_stall = to.since(from) >= bound || is_denied;
            is_stall.then_some(Stall { record, from, to, is_fresh: from == asked })
        })
    }

    /// Finds a client that asked later than this waiter and was served first.
    fn overtaken(&self, waiter: &Record) -> Option<Violation> {
        let (asked, answered) = self.waiting(waiter)?;
        let margin = self.history.ticks(ORDER_MARGIN);
        let is_fair = self.profile.features.fair;
        // A fault can cost a waiter its place, and one that is served in the end has not starved.
        let is_disturbed =
            self.history.unrecovered(asked, answered).any(|it| !it.action.sets_wall_clock())
                || self.history.last_interruption(waiter.client, asked).is_some();
        if is_disturbed || !is_fair && waiter.granted().is_some() {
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
        let violation = Violation::new(Rule::Fairness, later.granted, summary);
        Some(violation.excused_by((!is_fair).then_some((Assumption::LittleContention, None))))
    }
}
