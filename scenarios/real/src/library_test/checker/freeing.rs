//! The event that freed the lock before a stall, and that the waiter missed.
//!
//! A library learns of a release and of an expiry in different ways, so missing each is a bug of its own.

use super::holds::Hold;
use super::stalls::Stall;
use super::{Checker, TRANSIENT};
use crate::library_test::case::BRIEF;
use crate::library_test::history::{Call, CallKind, Disturbance, Outcome, Record};
use locklab_contract::time::Time;
use locklab_driver::declaration::LockClass;
use locklab_driver::line_protocol::ReleaseOutcome;
use locklab_test_report::{AFTER_EXPIRY, AFTER_RELEASE, WITHOUT_RELEASE};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(in super::super) enum Freed {
    /// By a release without any fault or race. A waiter that misses this misses every other event too.
    PlainRelease,
    Release,
    Expiry,
    /// By the end of a connection, or by servers that lost it.
    Otherwise,
}

#[derive(Clone, Debug)]
pub(in super::super) struct Freeing {
    pub(in super::super) how: Freed,
    pub(in super::super) at: Time,
    /// What happened at that time.
    pub(in super::super) event: String,
}

impl Freed {
    pub(in super::super) fn is_release(self) -> bool {
        self <= Self::Release
    }

    /// Its part of a signature.
    pub(in super::super) fn name(self) -> &'static str {
        match self {
            Self::PlainRelease | Self::Release => AFTER_RELEASE,
            Self::Expiry => AFTER_EXPIRY,
            Self::Otherwise => WITHOUT_RELEASE,
        }
    }
}

impl<'a> Checker<'a> {
    /// Returns `None` if no such event is known to have occurred while the client waited.
    pub(super) fn freeing(&self, stall: &Stall<'_>) -> Option<Freeing> {
        let asked = stall.record.acquire()?.asked;
        let blocks =
            |it: &&Hold<'a>| it.granted <= stall.from && it.record.conflicts_with(stall.record);
        let last = self.holds.iter().rfind(blocks).and_then(|hold| self.end_of(hold, stall));
        let free_since = last.as_ref().map_or(Time::ZERO, |it| it.at);
        let orphans = self.records.iter().filter_map(|it| self.orphan(it, free_since, stall.from));
        let freeing = orphans.max_by_key(|it| it.at).or(last)?;
        (asked < freeing.at && freeing.at <= stall.from).then_some(freeing)
    }

    fn end_of(&self, hold: &Hold<'a>, stall: &Stall<'_>) -> Option<Freeing> {
        let record = hold.record;
        let name = &record.name;
        let release = record.calls_of(CallKind::Release).next_back();
        let faults = self.faults(hold, stall.from);
        let silences = faults.iter().filter(|it| self.may_end_lease(it)).map(|it| it.from);
        let stopped = record.crashed.or(release.map(|call| call.asked));
        let extended = self.confirmations(hold).filter(|it| it.kind == CallKind::Extend).last();
        let unreleased = match self.profile.class() {
            LockClass::FixedLease => {
                Some(self.lapse(name, extended.map_or(hold.granted, |call| call.asked)))
            }
            _ => {
                let reset = faults.iter().find(|it| it.action.breaks_connections());
                let reset = reset.filter(|_| self.connection(hold, stall.from).is_some());
                let ends = silences.chain(stopped).chain(reset.map(|it| it.from));
                ends.min().map(|at| self.lapse(name, at.max(hold.granted)))
            }
        };
        let losses = self.data_losses(hold, stall.from).into_iter().map(|loss| Freeing {
            how: Freed::Otherwise,
            at: loss.fault.from,
            event: format!("the servers may have lost the lock of {name}"),
        });
        let unreleased = losses.chain(unreleased).min_by_key(|it| it.at);
        let has_freed = |call: &&Call| match call.outcome {
            Outcome::Released(ReleaseOutcome::Done) => true,
            Outcome::Released(ReleaseOutcome::Unknown) => call.error.is_none(),
            _ => false,
        };
        let in_time = |call: &&Call| unreleased.as_ref().is_none_or(|it| call.asked <= it.at);
        let Some(call) = release.filter(has_freed).filter(in_time) else { return unreleased };
        let settled = hold.granted.max(stall.record.acquire()?.asked) + self.history.ticks(BRIEF);
        let is_plain =
            settled <= call.asked && self.history.injected().all(|it| it.from > stall.to);
        Some(Freeing {
            how: if is_plain { Freed::PlainRelease } else { Freed::Release },
            at: call.answered?,
            event: format!("{name} released the lock"),
        })
    }

    fn may_end_lease(&self, fault: &Disturbance) -> bool {
        self.profile.class() == LockClass::RenewedLease
            && fault.action.interrupts()
            && fault.action.duration() > TRANSIENT
    }

    /// The end of a lock that its holder stopped maintaining at this time.
    fn lapse(&self, name: &str, at: Time) -> Freeing {
        if self.profile.class() == LockClass::Connection || self.profile.ends_with_connection {
            let event = format!("the lock of {name} ended with its session");
            return Freeing { how: Freed::Otherwise, at, event };
        }
        let event = format!("the lease of {name} was due to expire");
        Freeing { how: Freed::Expiry, at: at + self.history.lease, event }
    }

    /// The end of a lock that an acquire may have taken in a period, when a fault lost the reply.
    fn orphan(&self, record: &Record, from: Time, to: Time) -> Option<Freeing> {
        let call = record.acquire().filter(|_| record.granted().is_none_or(|at| at > to))?;
        let moment = self.history.ticks(BRIEF);
        let loses_reply = |fault: &&Disturbance| {
            let action = fault.action;
            let is_severe = action.stops_client()
                || action.breaks_connections()
                || action.interrupts() && action.duration() > TRANSIENT;
            let (first, last) = (from.max(fault.from - moment), fault.from + moment);
            let mut requests = self.history.requests(record.client, first, last);
            is_severe && requests.any(|(_, it)| (call.asked..=fault.from).contains(&it.sent))
        };
        let end = call.answered.or(record.crashed).unwrap_or(to).min(to);
        let fault = self.history.faults_of(record.client, end).filter(loses_reply).last()?;
        Some(self.lapse(&format!("{}'s interrupted acquire", record.name), fault.from))
    }
}
