//! A holder must not be told that it has lost a lock to which it is entitled.

use super::holds::Hold;
use super::{Assumption, Checker, REACTION, Rank, Verdict, Violation};
use crate::library_test::case::{BRIEF, LEASE};
use crate::library_test::history::{CallKind, Disturbance, Outcome};
use locklab_contract::time::Time;
use locklab_driver::declaration::LockClass;
use locklab_test_report::Rule;

impl<'a> Checker<'a> {
    pub(super) fn check_ownership(&self, verdict: &mut Verdict) {
        for hold @ &Hold { record, granted, until, .. } in &self.holds {
            verdict.add([self.short_validity(hold), self.early_loss(hold), self.false_claim(hold)]);
            verdict.add([self.loss_after_release(hold), self.loss_after_reacquire(hold)]);

            let (faults, is_entitled) =
                (self.faults(hold, until), self.excuse(hold, until).is_none());
            let outlasts_fault = self.profile.class() == LockClass::RenewedLease
                && faults.iter().any(|it| it.from >= granted && it.to + self.history.lease < until);
            let last_query =
                record.calls.iter().rfind(|call| call.is_query()).map(|call| call.asked);
            let was_asked = |(since, _)| !self.profile.lacks_check && last_query > Some(since);
            let has_lost =
                record.notified.is_some() || self.superseded(hold).is_some_and(was_asked);
            verdict.exercise(Rule::UsableGrant, faults.is_empty());
            verdict.exercise(Rule::HolderKeepsLock, is_entitled && faults.is_empty());
            verdict.exercise(Rule::RenewalSurvivesErrors, is_entitled && outlasts_fault);
            verdict.exercise(Rule::LossReported, has_lost);
            verdict.exercise(Rule::OwnerIsolation, self.foreign_call(hold, until).is_some());
        }
    }

    /// Checks the validity that the library reported with a grant.
    fn short_validity(&self, hold: &Hold<'a>) -> Option<Violation> {
        let least = if self.profile.class() == LockClass::FixedLease { LEASE / 2 } else { BRIEF };
        let valid = hold.valid.filter(|valid| *valid < self.history.ticks(least))?;
        let summary = format!(
            "{} waited for {:.3?} and was granted a lock that is valid for {valid:.3?} of its {:?} lease",
            hold.record.name,
            hold.granted.since(hold.asked),
            self.history.lease,
        );
        let is_undisturbed = self.faults(hold, hold.granted).is_empty();
        is_undisturbed.then(|| Violation::new(Rule::UsableGrant, hold.granted, summary))
    }

    /// Checks that a loss is reported only if a correct lock could be lost, or after an error.
    fn early_loss(&self, hold: &Hold<'a>) -> Option<Violation> {
        let (at, call) = hold.record.reported_loss()?;
        // The rule of mutual exclusion decides on a loss to another holder.
        let was_taken = self.superseded(hold).is_some_and(|(since, _)| since < hold.until);
        (!was_taken && self.excuse(hold, at).is_none()).then_some(())?;
        let (name, age) = (&hold.record.name, at.since(hold.granted));
        let source = call.map_or("a notification", CallKind::name);
        let is_release = call == Some(CallKind::Release);
        let violation = |property, why: &str| {
            let loss = format!("lost the lock {age:.3?} after its grant, according to {source}");
            Violation::new(property, at, format!("{name} {loss}, {why}"))
        };
        if let Some(fault) = self.interruptions(hold, at).pop().or(self.unnoticed_fault(hold, at)) {
            // A cautious library gives up at the error. This one waited for the lease to expire.
            let hit_renewal = self.profile.class() == LockClass::RenewedLease
                && fault.from > hold.granted
                && fault.hit_message
                && fault.action.interrupts()
                && !fault.during_call;
            if hit_renewal && call.is_none() && at > fault.to + self.history.ticks(REACTION) {
                return Some(violation(Rule::RenewalSurvivesErrors, "after one transient fault"));
            }
            // A release that is retried finds its own lock gone.
            let doubt = violation(Rule::HolderKeepsLock, "after a transient fault");
            return (!is_release)
                .then(|| doubt.excused_by(Some(Assumption::NoErrors.broken_by(fault))));
        }
        if let Some((suspect, call)) = self.foreign_call(hold, at) {
            return Some(violation(Rule::OwnerIsolation, &call).blaming(suspect));
        }
        let is_fresh = age < self.history.ticks(BRIEF) && !is_release;
        let property = if is_fresh { Rule::UsableGrant } else { Rule::HolderKeepsLock };
        let rank = if is_release { Rank::Symptom } else { Rank::Cause };
        let renewal = self.end_of_renewal(hold, at).unwrap_or_default();
        let loss = violation(property, &format!("although no fault could have ended it{renewal}"));
        Some(Violation { rank, depends_on_timing: !is_fresh, ..loss })
    }

    /// An earlier fault that may have broken an idle connection. It explains one reported loss.
    fn unnoticed_fault(&self, hold: &Hold<'a>, at: Time) -> Option<&'a Disturbance> {
        let client = hold.record.client;
        let fault = self.history.last_interruption(client, hold.asked)?;
        let sessions = self.history.records.iter().filter(|other| other.client == client);
        let later = sessions.filter(|other| other.granted() > Some(fault.to));
        let mut losses = later.filter_map(|other| other.reported_loss());
        (fault.to < at && losses.all(|(when, _)| when >= hold.asked)).then_some(fault)
    }

    /// Checks that a renewal which loses a race with the release is not reported as a loss.
    fn loss_after_release(
        &self,
        hold @ Hold { record, until, .. }: &Hold<'a>,
    ) -> Option<Violation> {
        let at = record.notified_after_release.filter(|_| record.release_raced)?;
        let is_false = !self.profile.notifies_on_release
            && self.faults(hold, at).is_empty()
            && record.reported_loss().is_none();
        let summary = format!(
            "{} was notified at {at} that it had lost the lock, which it held until it began its \
             release at {until}; the release raced with a renewal",
            record.name,
        );
        is_false.then(|| Violation::new(Rule::HolderKeepsLock, at, summary))
    }

    /// Checks that a lock which is acquired again after a loss is renewed like any other. A library
    /// may instead only count the reentry, and its first check then says so.
    fn loss_after_reacquire(&self, hold: &Hold<'a>) -> Option<Violation> {
        let acquire = hold.record.reacquire()?;
        let again = Hold { asked: acquire.asked, granted: acquire.answered?, ..*hold };
        let mut checks = hold.record.calls_of(CallKind::NestedCheck);
        let (first, last) = (checks.next()?, checks.next()?);
        let at = last.answered?;
        let is_lost = (first.outcome, last.outcome) == (Outcome::Held, Outcome::Lost);
        let summary = format!(
            "{} acquired its lost lock again at {} without releasing it first, and had lost it \
             again by {at}, although nothing disturbed it in between",
            hold.record.name, again.granted,
        );
        (is_lost && self.faults(&again, at).is_empty() && self.data_losses(&again, at).is_empty())
            .then(|| Violation::new(Rule::HolderKeepsLock, at, summary))
    }
}
