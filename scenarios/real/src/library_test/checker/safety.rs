//! Mutual exclusion and the order of fencing tokens.

use super::holds::Hold;
use super::{Assumption, Checker, REACTION, Verdict, Violation};
use crate::library_test::case::Action;
use crate::library_test::history::{CallKind, Outcome};
use locklab_driver::declaration::LockClass;
use locklab_driver::line_protocol::ReleaseOutcome;
use locklab_test_report::{Harm, Rule};

impl<'a> Checker<'a> {
    pub(super) fn check_safety(&self, verdict: &mut Verdict) {
        for hold in &self.holds {
            verdict.add([self.exclusion(hold), self.token_order(hold), self.stale_token(hold)]);
            let mut waiters = self.waiters(hold.granted, hold.until);
            let is_contended = waiters.any(|waiter| waiter.conflicts_with(hold.record));
            verdict.exercise(Rule::MutualExclusion, is_contended);
        }
        let tokens = self.holds.iter().filter(|hold| hold.token.is_some());
        verdict.exercise(Rule::TokenOrder, tokens.count() > 1);
    }

    /// Checks that the lock was free when this session was granted it.
    fn exclusion(&self, hold: &Hold<'a>) -> Option<Violation> {
        let (at, permits) = (hold.granted, self.profile.permits());
        let mut rivals = Vec::from_iter(self.rivals(hold, at));
        // The holders with the best claim come first, so the last one needed decides.
        rivals.sort_by_key(|rival| self.excuse(rival, at));
        let victim = *rivals.get(permits - 1)?;
        let names = Vec::from_iter(rivals.iter().map(|rival| &*rival.record.name)).join(" and ");
        let (name, since) = (&hold.record.name, victim.granted);
        let summary =
            format!("{name} was granted the lock at {at} while {names} held it (since {since})");
        let mut violation = Violation::new(Rule::MutualExclusion, at, summary);
        violation.harm = Some(Harm::TwoHolders);
        violation.late_extension = self.late_extension(victim, at);
        // A grant that was reported late may have preceded the victim's.
        let may_be_stale = permits > 1 || hold.asked <= since && !self.has_displaced(hold, victim);
        let is_fresh = self.outlasts_servers(victim, at);
        let excuse = self.excuse(victim, at);
        let excuse = excuse.filter(|it| !is_fresh || it.0 != Assumption::ShortInterruptions);
        let excuse = excuse.or(self.excuse(hold, at).filter(|_| may_be_stale));
        if excuse.is_some() {
            return Some(violation.excused_by(excuse));
        }
        let faults = self.faults(victim, at);
        let mut others =
            faults.iter().filter(|it| !matches!(it.action, Action::JumpServerClock(..)));
        let is_renewal_hit = self.profile.class() == LockClass::RenewedLease
            && !is_fresh
            && others.any(|fault| !self.was_served(victim, fault, at));
        if let Some(cause) = self.blame_servers(victim, at).filter(|_| !is_renewal_hit) {
            violation.cause = Some(cause);
        } else if let Some((suspect, call)) = self.foreign_call(victim, at) {
            violation.summary += &format!(", {call}");
            violation.property = Rule::OwnerIsolation;
            violation.suspect = Some(suspect);
        } else if is_renewal_hit && at >= since + self.history.lease / 2 {
            violation.summary += "; one transient fault ended the renewal, and the holder was ";
            violation.summary += &match victim.record.notified {
                Some(notified) => format!("notified only {:.3?} later", notified.since(at)),
                None => "not notified".to_owned(),
            };
            violation.property = Rule::RenewalSurvivesErrors;
        } else {
            violation.summary += &self.end_of_renewal(victim, at).unwrap_or_default();
        }
        // No rounding of a short lease explains a second grant this soon after the first.
        violation.depends_on_timing = !faults.is_empty()
            || may_be_stale && !self.faults(hold, at).is_empty()
            || at >= since + self.history.ticks(REACTION);
        Some(violation)
    }

    /// True if the servers made this grant after the rival's, however late it was reported. It has the
    /// higher token, its release found it held, and the rival lost a lock to which it was entitled.
    fn has_displaced(&self, hold: &Hold<'a>, rival: &Hold<'a>) -> bool {
        let mut releases = hold.record.calls_of(CallKind::Release);
        hold.token.zip(rival.token).is_some_and(|(own, other)| own > other)
            && releases.any(|call| call.outcome == Outcome::Released(ReleaseOutcome::Done))
            && rival.record.reported_loss().is_some()
            && self.excuse(rival, hold.granted).is_none()
    }

    /// Checks that a token exceeds those of all grants that certainly came before.
    fn token_order(&self, hold: &Hold<'a>) -> Option<Violation> {
        let made = if self.profile.permits() == 1 { self.earliest_grant(hold) } else { hold.asked };
        let earlier = self.holds.iter().filter(|other| other.granted < made);
        earlier.filter_map(|other| self.tokens(other, hold)).min_by_key(|it| it.excuse)
    }

    /// Checks that a grant which is stale when it is reported cannot fence off the real holder.
    fn stale_token(&self, hold: &Hold<'a>) -> Option<Violation> {
        let (since, holder) = self.superseded(hold)?;
        let is_stale = since == hold.granted
            && self.excuse(hold, since).is_some()
            && !self.has_displaced(hold, holder);
        self.tokens(hold, holder).filter(|_| is_stale && self.profile.permits() == 1)
    }

    /// Compares the tokens of two grants, which the servers made in this order.
    fn tokens(&self, first: &Hold<'a>, second: &Hold<'a>) -> Option<Violation> {
        let (old, new, at) = (first.token?, second.token?, first.granted.max(second.granted));
        let is_same_lock = first.record.locks().eq(second.record.locks());
        (old >= new && is_same_lock && first.record.conflicts_with(second.record)).then_some(())?;
        let summary = format!(
            "{} was granted token {new} at {}, but the earlier holder {} has token {old}",
            second.record.name, second.granted, first.record.name,
        );
        let violation = Violation::new(Rule::TokenOrder, at, summary)
            .excused_by(self.data_losses(first, at).iter().map(|loss| loss.excuse).min());
        Some(Violation {
            cause: self.blame_servers(first, at),
            harm: Some(Harm::TokenOrder),
            depends_on_timing: false,
            ..violation
        })
    }
}
