//! The facts about holds: who believed when that it held the lock, and which faults it met.

use super::Checker;
use crate::library_test::case::{Action, BRIEF};
use crate::library_test::history::{Call, CallKind, Disturbance, Outcome, Record, Suspect};
use locklab_contract::time::Time;
use locklab_driver::declaration::LockClass;
use std::time::Duration;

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

    pub(super) fn believes_at(&self, at: Time) -> bool {
        (self.granted..self.until).contains(&at)
    }
}

impl<'a> Checker<'a> {
    pub(super) fn hold_of(&self, record: &Record) -> Option<&Hold<'a>> {
        self.holds.iter().find(|hold| std::ptr::eq(hold.record, record))
    }

    /// The calls in which the library said that the lock is held.
    pub(super) fn confirmations(&self, hold: &Hold<'a>) -> impl Iterator<Item = &'a Call> {
        let held = hold.record.calls.iter().filter(|call| call.outcome == Outcome::Held);
        held.filter(|call| {
            call.kind == CallKind::Extend || call.is_query() && !self.profile.lacks_check
        })
    }

    /// The first time up to `at` when an extension returned `held` after the end of a fixed lease.
    pub(super) fn late_extension(&self, hold: &Hold<'a>, at: Time) -> Option<Time> {
        (self.profile.class() == LockClass::FixedLease).then_some(())?;
        let extensions = self.confirmations(hold).filter(|call| call.kind == CallKind::Extend);
        let answers = extensions.filter(|call| call.asked <= at).filter_map(|call| call.answered);
        let starts = Vec::from_iter(std::iter::once(hold.granted).chain(answers));
        starts.windows(2).find(|pair| pair[1] > pair[0] + self.history.lease).map(|pair| pair[1])
    }

    /// The faults that overlap a hold up to `at`, or the last lease of its acquire.
    pub(super) fn faults(&self, hold: &Hold<'_>, at: Time) -> Vec<&'a Disturbance> {
        let start = hold.asked.max(hold.granted - self.history.lease);
        let faults = self.history.faults_of(hold.record.client, at);
        let faults = faults.filter(|fault| self.history.settled(fault) >= start);
        faults.filter(|fault| !fault.action.stops_client() && !self.is_bystander(fault)).collect()
    }

    /// The earliest time at which the servers can have made a grant, whose report a fault may delay.
    pub(super) fn earliest_grant(&self, hold: &Hold<'_>) -> Time {
        let faults = self.faults(hold, hold.granted).into_iter();
        let delays = faults.filter(|fault| fault.action.interrupts());
        delays.map(|fault| fault.from.max(hold.asked)).min().unwrap_or(hold.granted)
    }

    /// The conflicting sessions that believe at this time that they hold the lock.
    pub(super) fn rivals(&self, hold: &Hold<'_>, at: Time) -> impl Iterator<Item = &Hold<'a>> {
        let believers = self.holds.iter().filter(move |other| other.believes_at(at));
        believers.filter(|other| other.record.conflicts_with(hold.record))
    }

    /// The first time at which the lock had provably passed to others, and the last of them.
    pub(super) fn superseded(&self, hold: &Hold<'a>) -> Option<(Time, &Hold<'a>)> {
        let permits = self.profile.permits();
        let grants = self.holds.iter().map(|other| other.granted).filter(|at| *at >= hold.granted);
        grants.into_iter().find_map(|at| {
            // A grant may be stale when it is reported, or come from a deposed leader.
            let order = if permits == 1 { hold.granted } else { at };
            let is_proof = |rival: &&Hold<'a>| {
                self.excuse(rival, at).is_none()
                    || self.earliest_grant(rival) >= order && !self.may_have_two_leaders(rival)
            };
            Some((at, self.rivals(hold, at).filter(is_proof).nth(permits - 1)?))
        })
    }

    /// Describes a former holder's release or extension that may have arrived during a hold.
    pub(super) fn foreign_call(&self, hold: &Hold<'a>, at: Time) -> Option<(Suspect, String)> {
        let is_former = |other: &&Hold<'a>| {
            other.granted < hold.granted
                && (other.until <= hold.granted && !self.faults(other, at).is_empty()
                    || self.superseded(other).is_some_and(|(since, _)| since <= hold.granted))
        };
        let settled = hold.granted + self.history.ticks(BRIEF);
        self.holds.iter().filter(is_former).find_map(|Hold { record, .. }| {
            let mut calls = record.calls.iter().filter(|call| {
                let ended = call.answered.or(record.crashed).unwrap_or(at);
                let faults = self.history.faults_of(record.client, ended);
                let delays = faults.filter(|fault| matches!(fault.action, Action::Delay(_)));
                matches!(call.kind, CallKind::Release | CallKind::Extend)
                    && call.asked <= at
                    && (call.asked > hold.granted
                        || delays.map(|delay| delay.to).fold(ended, Time::max) > settled)
            });
            calls.find_map(|call| {
                let suspect =
                    self.history.suspect(record, Some(call), self.earliest_grant(hold))?;
                let kind = call.kind.name();
                Some((suspect, format!("after a {kind} by the former holder {}", record.name)))
            })
        })
    }
}
