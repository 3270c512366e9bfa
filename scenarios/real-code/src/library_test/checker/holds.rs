//! When a session believes that it holds the lock, and when it is entitled to that belief.

use super::{Assumption, Checker};
use crate::library_test::case::{Action, LEASE, Ticks};
use crate::library_test::history::{Call, CallKind, Disturbance, Outcome, Record};
use locklab_host::declaration::{INTERRUPTION_PERCENT, LockClass, USABLE_LEASE_PERCENT};
use locklab_protocols::time::Time;
use std::time::Duration;

pub(in super::super) const USABLE_LEASE: Ticks = USABLE_LEASE_PERCENT * LEASE / 100;
pub(in super::super) const TRANSIENT: Ticks = INTERRUPTION_PERCENT * LEASE / 100;

/// Interruptions that are this far apart are independent: the lease was renewed in between.
pub(in super::super) const TRANSIENT_GAP: Ticks = 2 * LEASE;

/// A holder that lasts this long on a slow network has no timeout that the latency exceeds.
const PROVEN_RENEWAL: Ticks = 3 * LEASE;

/// The tolerance for the validity that a library reports with a grant.
const VALIDITY_MARGIN: Ticks = 50;

/// A session that was granted the lock.
#[derive(Clone, Copy)]
pub(super) struct Hold<'a> {
    pub(super) record: &'a Record,
    pub(super) asked: Time,
    pub(super) granted: Time,
    pub(super) token: Option<u64>,
    pub(super) valid: Option<Duration>,
    /// When the application stopped relying on the lock.
    pub(super) until: Time,
}

impl<'a> Hold<'a> {
    pub(super) fn of(record: &'a Record, end: Time) -> Option<Self> {
        let acquire = record.acquire()?;
        let Outcome::Granted { token, valid } = acquire.outcome else { return None };
        // An application does not write while it waits for a check that is going to fail.
        let ends_hold = |call: &&Call| {
            call.kind == CallKind::Release || call.is_query() && call.outcome != Outcome::Held
        };
        let last_call = record.calls.iter().find(ends_hold).map(|call| call.asked);
        let until = [last_call, record.notified, record.crashed].into_iter().flatten().min();
        let (asked, granted) = (acquire.asked, acquire.answered?);
        Some(Self { record, asked, granted, token, valid, until: until.unwrap_or(end) })
    }

    pub(super) fn is(&self, other: &Self) -> bool {
        std::ptr::eq(self.record, other.record)
    }

    pub(super) fn believes_at(&self, at: Time) -> bool {
        self.granted <= at && at < self.until
    }

    /// The successful extensions that had returned by this time.
    pub(super) fn extensions(&self, at: Time) -> impl DoubleEndedIterator<Item = &'a Call> {
        let extensions = self.record.calls_of(CallKind::Extend);
        extensions.filter(move |it| it.outcome == Outcome::Held && it.answered <= Some(at))
    }
}

impl<'a> Checker<'a> {
    pub(super) fn hold_of(&self, record: &Record) -> Option<&Hold<'a>> {
        self.holds.iter().find(|hold| std::ptr::eq(hold.record, record))
    }

    /// The faults up to `at` that may have delayed or broken the holder's requests. Timeouts can take
    /// a lease to show their effects, and a broken connection may stay unnoticed in a pool.
    pub(super) fn interruptions(&self, hold: &Hold<'_>, at: Time) -> Vec<&'a Disturbance> {
        let is_relevant = |it: &&Disturbance| {
            let is_recent = self.history.healed(it) + self.history.lease >= hold.granted;
            let matters = match it.action {
                Action::Reset | Action::Maintain(_) | Action::Flush(_) => true,
                action if action.stops_client() => false,
                action if action.stops_server() || action.sets_wall_clock() => true,
                Action::Slow(_) if self.copes_with_latency(hold, it, at) => false,
                _ if self.is_bystander(it) => false,
                _ => is_recent,
            };
            it.affects(hold.record.client) && it.from <= at && matters
        };
        self.history.disturbances.iter().filter(is_relevant).collect()
    }

    /// True if a slow network is this holder's only fault, and it has renewed its lease through it.
    fn copes_with_latency(&self, hold: &Hold<'_>, slow: &Disturbance, at: Time) -> bool {
        let settled = slow.from + self.history.ticks(PROVEN_RENEWAL);
        let has_passed_check = |call: &Call| call.outcome == Outcome::Held && call.asked >= settled;
        self.history.disturbances.len() == 1
            && hold.granted <= slow.from
            && at >= settled
            && hold.record.calls.iter().any(has_passed_check)
    }

    pub(super) fn is_undisturbed(&self, hold: &Hold<'_>, at: Time) -> bool {
        self.interruptions(hold, at).is_empty() && self.server_excuse(hold.asked, at).is_none()
    }

    /// The reason why even a correct lock could have been lost by `at`, if there is one.
    pub(super) fn excuse(&self, hold: &Hold<'_>, at: Time) -> Option<Assumption> {
        let Some(of_servers) = self.forgotten(hold, at) else {
            return self.own_excuse(hold, at);
        };
        // A lock that could have been lost before the first fault of a server says nothing about them.
        let first = self.history.disturbances.iter().find(|it| it.action.server().is_some());
        let before = first.map(|it| Time(it.from.0.saturating_sub(1)));
        let before = before.filter(|it| *it > hold.granted);
        before.and_then(|it| self.own_excuse(hold, it)).or(Some(of_servers))
    }

    /// Such a reason, if the servers have forgotten nothing.
    fn own_excuse(&self, hold: &Hold<'_>, at: Time) -> Option<Assumption> {
        let mut interruptions = self.interruptions(hold, at);
        interruptions.retain(|it| !self.was_served_through(hold, it, at));
        let is_transient = self.are_transient(&interruptions);
        let breaks_connection = |it: &&Disturbance| {
            matches!(it.action, Action::Reset | Action::Cancel | Action::Flush(_))
                || it.action.stops_server()
        };
        let has_wrong_speed =
            interruptions.iter().any(|it| matches!(it.action, Action::ClockRate(..)));
        let needs_connection =
            self.profile.class() == LockClass::Connection || self.profile.ends_with_connection;
        match self.profile.class() {
            LockClass::FixedLease => (at >= self.usable_until(hold, &interruptions, at))
                .then_some(Assumption::WorkEndsWithinLease),
            _ if needs_connection && interruptions.iter().any(breaks_connection) => {
                Some(Assumption::ConnectionStaysUp)
            }
            _ if has_wrong_speed && !is_transient => Some(Assumption::ClockSpeed),
            LockClass::RenewedLease | LockClass::Connection => {
                (!is_transient).then_some(Assumption::ShortInterruptions)
            }
        }
    }

    /// True if each interruption is short, and the holder has had time to recover from the last.
    fn are_transient(&self, interruptions: &[&Disturbance]) -> bool {
        let (history, gap) = (self.history, self.history.ticks(TRANSIENT_GAP));
        let is_short = |it: &&Disturbance| {
            history.healed(it).since(it.from) <= history.ticks(TRANSIENT)
                && !self.may_cause_election(it)
        };
        // The effect of a clock fault or of a server's fault may outlast it.
        let is_over = |pair: &[&Disturbance]| {
            pair[0].client().is_some()
                && !pair[0].is_clock_fault()
                && history.healed(pair[0]) + gap <= pair[1].from
        };
        interruptions.iter().all(is_short) && interruptions.windows(2).all(is_over)
    }

    /// The time until which a fixed lease certainly lasts.
    fn usable_until(&self, hold: &Hold<'_>, interruptions: &[&Disturbance], at: Time) -> Time {
        let ticks = |ticks| self.history.ticks(ticks);
        // The server may have granted the lock just before an interruption of the acquire.
        let during_acquire =
            interruptions.iter().filter(|it| it.from <= hold.granted && !it.is_clock_fault());
        let first = during_acquire.clone().map(|it| it.from.max(hold.asked)).min();
        let extended = hold.extensions(at).next_back().map(|call| call.asked);
        let until = extended.or(first).unwrap_or(hold.granted) + ticks(USABLE_LEASE);
        // A library can account for a slow reply, but not for a pause after it has read its clock.
        let was_paused = during_acquire.clone().any(|it| matches!(it.action, Action::Pause(_)));
        let has_wrong_speed =
            interruptions.iter().any(|it| matches!(it.action, Action::ClockRate(..)));
        let valid = hold.valid.filter(|_| !was_paused && !has_wrong_speed).unwrap_or_default();
        until.max(hold.granted + valid.saturating_sub(ticks(VALIDITY_MARGIN)))
    }

    /// The conflicting sessions that believe at this time that they hold the lock.
    pub(super) fn rivals(&self, hold: &Hold<'_>, at: Time) -> Vec<&Hold<'a>> {
        let is_rival = |it: &&Hold<'_>| {
            !it.is(hold) && it.believes_at(at) && it.record.conflicts_with(hold.record)
        };
        self.holds.iter().filter(is_rival).collect()
    }

    /// The first time at which the lock had provably passed to others, and one of them.
    pub(super) fn superseded(&self, hold: &Hold<'_>) -> Option<(Time, &Hold<'a>)> {
        let later = self.holds.iter().map(|it| it.granted).filter(|at| *at >= hold.granted);
        later.into_iter().find_map(|at| {
            // A grant that was reported late may itself be stale, and proves nothing.
            let is_proof = |rival: &&Hold<'_>| match self.interruptions(rival, at).is_empty() {
                true if rival.granted == at && at > hold.granted => true,
                _ => self.excuse(rival, at).is_none(),
            };
            let mut rivals: Vec<_> = self.rivals(hold, at).into_iter().filter(is_proof).collect();
            (rivals.len() >= self.profile.permits()).then(|| Some((at, rivals.pop()?)))?
        })
    }

    /// A release or extension by a former holder that may have reached the servers during a hold.
    pub(super) fn foreign_call(&self, hold: &Hold<'_>, at: Time) -> Option<(&'a Record, &'a Call)> {
        let is_former = |it: &&Hold<'_>| {
            self.superseded(it).is_some_and(|(since, _)| since <= hold.granted)
                && it.granted < hold.granted
                || !it.is(hold) && it.until <= hold.granted && !self.is_undisturbed(it, at)
        };
        let mut calls =
            self.holds.iter().filter(is_former).flat_map(|former| {
                former.record.calls.iter().map(move |call| (former.record, call))
            });
        let margin = self.history.ticks(VALIDITY_MARGIN);
        calls.find(|(former, call)| {
            let ended = call.answered.or_else(|| self.last_effect_of_crashed(former));
            matches!(call.kind, CallKind::Release | CallKind::Extend)
                && call.asked <= at
                && ended.is_none_or(|ended| ended > hold.granted + margin)
        })
    }

    /// The last time at which a request of a crashed session can have reached a server.
    fn last_effect_of_crashed(&self, record: &Record) -> Option<Time> {
        let crashed = record.crashed?;
        let delays = self
            .history
            .disturbances
            .iter()
            .filter(|it| it.from <= crashed && it.affects(record.client));
        delays.map(|it| self.history.healed(it)).chain([crashed]).max()
    }
}
