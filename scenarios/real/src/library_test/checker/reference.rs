//! The reference: whether the least cautious correct lock of a class could have been lost.

use super::holds::Hold;
use super::{Assumption, Checker, Excuse};
use crate::library_test::case::{Action, LEASE, Ticks};
use crate::library_test::history::{CallKind, Disturbance};
use locklab_contract::time::Time;
use locklab_driver::declaration::{INTERRUPTION_PERCENT, LockClass, USABLE_LEASE_PERCENT};

pub(in super::super) const USABLE_LEASE: Ticks = USABLE_LEASE_PERCENT * LEASE / 100;
pub(in super::super) const TRANSIENT: Ticks = INTERRUPTION_PERCENT * LEASE / 100;

/// This long after an interruption, a lease has either been renewed or has expired.
pub(in super::super) const TRANSIENT_GAP: Ticks = 2 * LEASE;

/// How much slower a clock may run without being faulty.
pub(in super::super) const DRIFT_PERCENT: u32 = 1;

impl<'a> Checker<'a> {
    /// The reason why even a correct lock could have been lost by `at`, if there is one.
    pub(super) fn excuse(&self, hold: &Hold<'a>, at: Time) -> Option<Excuse> {
        let of_class = |at| match self.profile.class() {
            LockClass::FixedLease => self.fixed_lease(hold, at),
            _ => self.connection(hold, at).or_else(|| self.renewed_lease(hold, at)),
        };
        let losses = self.data_losses(hold, at);
        let Some(excuse) = losses.iter().map(|loss| loss.excuse).min() else { return of_class(at) };
        // A lock that could have been lost before says nothing about the servers.
        let before = Time(losses[0].fault.from.0.saturating_sub(1));
        of_class(before).filter(|_| before > hold.granted).or(Some(excuse))
    }

    /// True if the lease is still fresh at `at`, and only the user's own servers have failed. Their
    /// outage can make a renewal fail, but cannot make such a lease expire.
    pub(super) fn outlasts_servers(&self, hold: &Hold<'a>, at: Time) -> bool {
        self.history.has_own_servers
            && self.profile.class() == LockClass::RenewedLease
            && at < self.earliest_grant(hold) + self.history.lease / 2
            && self.faults(hold, at).iter().all(|fault| fault.client().is_none())
    }

    /// A fixed lease lasts from its grant or its last extension, whatever happens to the holder.
    fn fixed_lease(&self, hold: &Hold<'a>, at: Time) -> Option<Excuse> {
        let calls = self.confirmations(hold).filter(|call| call.answered <= Some(at));
        let extended = calls.filter(|call| call.kind == CallKind::Extend).last();
        let start = extended.map_or_else(|| self.earliest_grant(hold), |call| call.asked);
        let usable = self.history.ticks(USABLE_LEASE);
        let delay = self.faults(hold, hold.granted).pop().filter(|_| at < hold.granted + usable);
        (at >= start + usable).then(|| Assumption::WorkEndsWithinLease.broken_by(delay))
    }

    /// A lock that is bound to a connection ends with it.
    pub(super) fn connection(&self, hold: &Hold<'a>, at: Time) -> Option<Excuse> {
        let is_bound =
            self.profile.class() == LockClass::Connection || self.profile.ends_with_connection;
        let mut faults = self.interruptions(hold, at).into_iter();
        let reset = faults.rfind(|fault| is_bound && fault.action.breaks_connections())?;
        Some(Assumption::ConnectionStaysUp.broken_by(reset))
    }

    /// A renewed lease or session survives interruptions that are short and far apart.
    fn renewed_lease(&self, hold: &Hold<'a>, at: Time) -> Option<Excuse> {
        let (history, mut renewed) = (self.history, Time::ZERO);
        for fault in self.interruptions(hold, at) {
            let assumption = match fault.action {
                Action::ClockRate(percent, _) if percent + DRIFT_PERCENT < 100 => {
                    Assumption::ClockSpeed
                }
                action if !action.interrupts() || self.was_served(hold, fault, at) => continue,
                _ => Assumption::ShortInterruptions,
            };
            let is_long = history.healed(fault) > fault.from + history.ticks(TRANSIENT);
            if is_long || fault.from < renewed || self.may_cause_election(fault) {
                return Some(assumption.broken_by(fault));
            }
            renewed = history.healed(fault) + history.ticks(TRANSIENT_GAP);
        }
        None
    }

    /// The faults of a hold, without those that it has provably survived or that a quorum masks.
    pub(super) fn interruptions(&self, hold: &Hold<'a>, at: Time) -> Vec<&'a Disturbance> {
        let confirmed =
            self.confirmations(hold).map(|call| call.asked).filter(|it| *it < at).last();
        let (mut faults, has_quorum) = (self.faults(hold, at), self.keeps_quorum(hold, at));
        faults.retain(|fault| {
            let end = match fault.action {
                // A steady latency disturbs the first renewals as much as any later one.
                Action::Slow(_) => fault.from.max(hold.granted) + self.history.lease,
                _ => self.history.settled(fault),
            };
            confirmed < Some(end + self.history.ticks(TRANSIENT_GAP))
                && !(has_quorum && fault.client().is_none())
                && !matches!(fault.action, Action::Maintain(_))
        });
        faults
    }
}
