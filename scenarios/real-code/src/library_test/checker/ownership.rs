//! What a holder is told about its lock: that it keeps it, and that a loss is reported.

use super::holds::Hold;
use super::{Assumption, Checker, Verdict, Violation};
use crate::library_test::case::{Action, LEASE, Ticks};
use crate::library_test::history::{CallKind, Disturbance, Outcome};
use crate::line_protocol::ReleaseOutcome;
use locklab_host::declaration::LockClass;
use locklab_protocols::time::Time;
use locklab_scenarios_core::test_report::{Cause, Property};

/// A loss this soon after a grant means that the grant was never usable.
const FRESH: Ticks = 20;

/// The time that a library may take to react to something that it has observed.
const REACTION: Ticks = 250;

impl Checker<'_> {
    pub(super) fn check_ownership(&self, verdict: &mut Verdict) {
        let is_renewed = self.profile.class() == LockClass::RenewedLease;
        for hold in &self.holds {
            verdict.violations.extend(self.short_validity(hold));
            verdict.violations.extend(self.unjustified_loss(hold));
            verdict.violations.extend(self.loss_after_release(hold));
            verdict.violations.extend(self.loss_after_reacquire(hold));
            verdict.violations.extend(self.concealed_loss(hold));
            verdict.violations.extend(self.missing_notification(hold));

            let is_undisturbed = self.is_undisturbed(hold, hold.until);
            let is_entitled = self.excuse(hold, hold.until).is_none();
            let outlasts_fault = self
                .interruptions(hold, hold.until)
                .iter()
                .any(|it| it.from >= hold.granted && it.to + self.history.lease < hold.until);
            let was_asked = |(since, _)| {
                !self.profile.lacks_check
                    && hold.record.calls.iter().any(|call| call.is_query() && call.asked > since)
            };
            let has_lost =
                hold.record.notified.is_some() || self.superseded(hold).is_some_and(was_asked);
            verdict.exercise(Property::UsableGrant, is_undisturbed);
            verdict.exercise(Property::HolderKeepsLock, is_undisturbed && is_entitled);
            verdict.exercise(
                Property::RenewalSurvivesErrors,
                is_renewed && is_entitled && outlasts_fault,
            );
            verdict.exercise(Property::LossReported, has_lost);
            verdict
                .exercise(Property::OwnerIsolation, self.foreign_call(hold, hold.until).is_some());
        }
    }

    /// Checks the validity that the library reported with a grant.
    fn short_validity(&self, hold: &Hold<'_>) -> Option<Violation> {
        let minimum = match self.profile.class() {
            LockClass::FixedLease => LEASE / 2,
            LockClass::RenewedLease | LockClass::Connection => FRESH,
        };
        let valid = hold.valid.filter(|valid| *valid < self.history.ticks(minimum))?;
        let summary = format!(
            "{} waited for {:.3?} and was granted a lock that is valid for {valid:.3?} of its {:?} lease",
            hold.record.name,
            hold.granted.since(hold.asked),
            self.history.lease,
        );
        self.is_undisturbed(hold, hold.granted)
            .then(|| Violation::new(Property::UsableGrant, hold.granted, summary))
    }

    /// When and how the library first reported the loss of the lock.
    fn reported_loss(hold: &Hold<'_>) -> Option<(Time, Option<CallKind>)> {
        let failed = Outcome::Released(ReleaseOutcome::Failed);
        let calls = hold.record.calls.iter();
        let call = calls
            .take_while(|it| !matches!(it.outcome, Outcome::Cancelled | Outcome::Unknown))
            .find(|it| {
                it.outcome == Outcome::Lost || it.kind == CallKind::Release && it.outcome == failed
            });
        let call = call.and_then(|call| Some((call.answered?, Some(call.kind))));
        call.into_iter().chain(hold.record.notified.map(|at| (at, None))).min_by_key(|(at, _)| *at)
    }

    /// Checks that a holder is not told of a loss while it is entitled to the lock.
    fn unjustified_loss(&self, hold: &Hold<'_>) -> Option<Violation> {
        let (at, call) = Self::reported_loss(hold)?;
        if self.excuse(hold, at).is_some() {
            return None;
        }
        let (name, age) = (&hold.record.name, at.since(hold.granted));
        let source = call.map_or("a notification", CallKind::name);
        let summary =
            format!("{name} lost the lock {age:.3?} after its grant, according to {source}");
        let violation =
            |property, cause: &str| Violation::new(property, at, format!("{summary}, {cause}"));
        if let Some(fault) = self.interruptions(hold, at).last() {
            // A cautious library gives up at the error. This one waited for the lease to expire.
            let is_late = self.profile.class() == LockClass::RenewedLease
                && fault.hit_message
                && !fault.is_clock_fault()
                && !fault.during_call
                && call.is_none()
                && at > fault.to + self.history.ticks(REACTION);
            let is_about_lease = call != Some(CallKind::Release);
            return match is_late {
                true => {
                    Some(violation(Property::RenewalSurvivesErrors, "after one transient fault"))
                }
                false => is_about_lease.then(|| {
                    violation(Property::HolderKeepsLock, "after a transient fault")
                        .excused_by(Some(Assumption::NoErrors))
                }),
            };
        }
        if let Some((former, call)) = self.foreign_call(hold, at) {
            let cause =
                format!("after a {} by the former holder {}", call.kind.name(), former.name);
            return Some(violation(Property::OwnerIsolation, &cause));
        }
        let is_fresh = age < self.history.ticks(FRESH) && call != Some(CallKind::Release);
        let property = if is_fresh { Property::UsableGrant } else { Property::HolderKeepsLock };
        let mut faults = self.history.disturbances.iter();
        let was_slow = faults.any(|it| {
            matches!(it.action, Action::Slow(_))
                && it.client() == Some(hold.record.client)
                && (it.from..=it.to).contains(&at)
        });
        let violation = match was_slow {
            true => violation(property, "although only a steady latency affected it"),
            false
                if self
                    .history
                    .disturbances
                    .iter()
                    .any(|it| it.from <= at && self.is_bystander(it)) =>
            {
                violation(property, "although only a follower had a fault")
            }
            false => violation(property, "although no fault affected it"),
        };
        Some(match call {
            // If the lock also stays taken, the leak is the better description.
            Some(CallKind::Release) => Violation { at: self.history.end, ..violation },
            _ => Violation { depends_on_timing: !is_fresh, ..violation },
        })
    }

    /// Checks that a renewal which loses a race with the release is not reported as a loss.
    fn loss_after_release(&self, hold: &Hold<'_>) -> Option<Violation> {
        let record = hold.record;
        let at = record.notified_after_release.filter(|_| record.release_raced)?;
        let is_false = !self.profile.notifies_on_release
            && self.history.disturbances.is_empty()
            && Self::reported_loss(hold).is_none();
        let summary = format!(
            "{} was notified at {at} that it had lost the lock, which it held until it began its \
             release at {}; the release raced with a renewal",
            record.name, hold.until,
        );
        is_false.then(|| Violation::new(Property::HolderKeepsLock, at, summary))
    }

    /// Checks that a lock which is acquired again after a loss is renewed like any other. A library
    /// may instead only count the reentry, and its first check then says so.
    fn loss_after_reacquire(&self, hold: &Hold<'_>) -> Option<Violation> {
        let acquire = hold.record.reacquire()?;
        let again = Hold { asked: acquire.asked, granted: acquire.answered?, ..*hold };
        let mut checks = hold.record.calls_of(CallKind::NestedCheck);
        let (first, last) = (checks.next()?, checks.next()?);
        let at = last.answered?;
        let is_lost = (first.outcome, last.outcome) == (Outcome::Held, Outcome::Lost);
        let summary = format!(
            "{} acquired its lost lock again at {} without releasing it first, and had lost it \
             again by {at}, although no fault affected it",
            hold.record.name, again.granted,
        );
        (is_lost && self.is_undisturbed(&again, at))
            .then(|| Violation::new(Property::HolderKeepsLock, at, summary))
    }

    /// True if a client cannot learn of a loss during this fault. A client with a lease that only
    /// fails to reach the servers still has its clock.
    fn prevents_noticing(&self, fault: &Disturbance) -> bool {
        self.profile.class() == LockClass::Connection
            || matches!(fault.action, Action::Pause(_) | Action::ClockRate(..))
            || self.loss_of_data(fault).is_some()
    }

    /// The time from which a client must know that it lost the lock at `since`, if it cannot find
    /// out during the faults that `delays` selects.
    fn must_know_by(
        &self,
        hold: &Hold<'_>,
        (since, now): (Time, Time),
        delays: impl Fn(&Disturbance) -> bool,
    ) -> Time {
        let lease = self.history.lease;
        let faults = self.history.disturbances.iter();
        let faults =
            faults.filter(|it| it.from <= now && it.affects(hold.record.client) && delays(it));
        let healed =
            faults.map(|it| self.history.healed(it)).max().unwrap_or(Time::ZERO).max(since);
        match self.profile.class() {
            // The library may only consult its clock.
            LockClass::FixedLease => {
                let started = hold.extensions(since).next_back().and_then(|call| call.answered);
                healed.max(started.unwrap_or(hold.granted) + lease) + self.history.ticks(REACTION)
            }
            // The library may only find out with its next heartbeat.
            LockClass::RenewedLease | LockClass::Connection => healed + lease,
        }
    }

    /// Checks that a former holder is not told that it still holds the lock.
    fn concealed_loss(&self, hold: &Hold<'_>) -> Option<Violation> {
        let (since, successor) = self.superseded(hold)?;
        let wrong = hold.record.calls.iter().filter(|call| {
            call.is_query()
                && call.outcome == Outcome::Held
                && call.asked > since
                && !(self.profile.lacks_check && call.kind == CallKind::Check)
        });
        let violations = wrong.filter_map(|call| {
            let how = match successor.granted > hold.granted {
                true => "which had passed to",
                false => "which had already been granted to",
            };
            let summary = format!(
                "{} told {} at {} that it holds the lock, {how} {} at {}",
                call.kind.name(),
                hold.record.name,
                call.answered?,
                successor.record.name,
                successor.granted,
            );
            let period = (since, call.answered?);
            let is_early =
                call.asked < self.must_know_by(hold, period, |it| self.prevents_noticing(it));
            let is_isolated = call.asked < self.must_know_by(hold, period, |_| true);
            let mut reentries = hold.record.calls_of(CallKind::NestedAcquire);
            let has_reentered =
                reentries.any(|it| it.is_granted() && since < it.asked && it.asked <= call.asked);
            let cause = match (has_reentered, is_isolated) {
                (true, _) => Some(Cause::ReentryReportsLoss),
                (false, true) if !is_early => Some(Cause::NoticesIsolation),
                (false, _) => None,
            };
            let violation =
                Violation { cause, ..Violation::new(Property::LossReported, period.1, summary) };
            let excuse = is_early.then_some(Assumption::TimeToNotice);
            // A call that asks the servers can see that the lock was removed.
            let mut requests = self.history.requests(hold.record.client, (call.asked, period.1));
            let has_asked = has_reentered || requests.any(|(_, it)| it.sent >= call.asked);
            Some(violation.excused_by(excuse.or(self.removal(hold, since).filter(|_| !has_asked))))
        });
        violations.min_by_key(|it| it.excuse)
    }

    fn missing_notification(&self, hold: &Hold<'_>) -> Option<Violation> {
        let (since, successor) =
            self.superseded(hold).filter(|_| self.profile.features.notifies)?;
        // A library may report a loss only once the servers have confirmed it.
        let deadline = self.must_know_by(hold, (since, hold.until), |_| true) + self.history.lease;
        let summary = format!(
            "{} had not been notified by {deadline} that its lock passed to {} at {}",
            hold.record.name, successor.record.name, successor.granted,
        );
        let violation = Violation::new(Property::LossReported, deadline, summary);
        (hold.until > deadline).then(|| violation.excused_by(self.removal(hold, since)))
    }
}
