//! Mutual exclusion and the order of fencing tokens.

use super::holds::Hold;
use super::{Checker, Verdict, Violation};
use crate::library_test::case::{LEASE, Ticks};
use locklab_host::declaration::LockClass;
use locklab_scenarios_core::test_report::Property;

/// No rounding of the lease explains a second grant this soon after the first.
const IMMEDIATE: Ticks = 250;

impl Checker<'_> {
    pub(super) fn check_safety(&self, verdict: &mut Verdict) {
        for hold in &self.holds {
            verdict.violations.extend(self.exclusion(hold));
            verdict.violations.extend(self.token_order(hold));
            let is_contended = self
                .waiters(hold.granted, hold.until)
                .any(|it| !std::ptr::eq(it, hold.record) && it.conflicts_with(hold.record));
            verdict.exercise(Property::MutualExclusion, is_contended);
        }
        let tokens = self.holds.iter().filter(|hold| hold.token.is_some());
        verdict.exercise(Property::TokenOrder, tokens.count() > 1);
    }

    /// Checks that the lock was free when this session was granted it.
    fn exclusion(&self, hold: &Hold<'_>) -> Option<Violation> {
        let (at, permits) = (hold.granted, self.profile.permits());
        let mut rivals = self.rivals(hold, at);
        // The holders with the best claim come first, so the last one needed decides.
        rivals.sort_by_key(|rival| self.excuse(rival, at));
        let victim = *rivals.get(permits - 1)?;
        let names: Vec<&str> = rivals.iter().map(|rival| rival.record.name.as_str()).collect();
        let mut summary = format!(
            "{} was granted the lock at {at} while {} held it (since {})",
            hold.record.name,
            names.join(" and "),
            victim.granted,
        );
        // A grant that was reported late may have preceded the victim's, but not if it was asked
        // for afterwards.
        let may_be_stale = permits > 1 || hold.asked <= victim.granted;
        let own_excuse = || self.excuse(hold, at).filter(|_| may_be_stale);
        if let Some(excuse) = self.excuse(victim, at).or_else(own_excuse) {
            let violation = Violation::new(Property::MutualExclusion, at, summary);
            return Some(violation.excused_by(Some(excuse)));
        }
        let age = at.since(victim.granted);
        let is_undisturbed = self.is_undisturbed(victim, at);
        let is_renewed = self.profile.class() == LockClass::RenewedLease;
        // A renewal that ended at an error is the client's doing.
        let was_served =
            self.interruptions(victim, at).iter().all(|it| self.was_served_through(victim, it, at));
        let cause = self.blames_servers((victim.asked, at)).filter(|_| was_served || !is_renewed);
        let property = if cause.is_some() {
            Property::MutualExclusion
        } else if let Some((former, call)) = self.foreign_call(victim, at) {
            summary +=
                &format!(", after a {} by the former holder {}", call.kind.name(), former.name);
            Property::OwnerIsolation
        } else if is_renewed && !is_undisturbed && age >= self.history.ticks(LEASE / 2) {
            summary += "; one transient fault ended the renewal, and the holder was not notified";
            Property::RenewalSurvivesErrors
        } else {
            Property::MutualExclusion
        };
        // A short lease does not explain it either if the victim's only bad luck is a foreign call.
        let is_certain = is_undisturbed
            && (property == Property::OwnerIsolation || self.is_undisturbed(hold, at))
            && age < self.history.ticks(IMMEDIATE);
        // Nor does it explain a library that promised more than the lease.
        let is_overpromised = victim.valid.is_some_and(|it| it > self.history.lease.max(age));
        Some(Violation {
            cause,
            depends_on_timing: !is_certain && !is_overpromised,
            ..Violation::new(property, at, summary)
        })
    }

    /// Checks that a token exceeds those of all grants that certainly came before.
    fn token_order(&self, hold: &Hold<'_>) -> Option<Violation> {
        let (token, at) = (hold.token?, hold.granted);
        let is_reported_at_once = self.is_undisturbed(hold, at) && self.profile.permits() == 1;
        let earlier = self.holds.iter().find(|it| {
            it.record.conflicts_with(hold.record)
                && it.granted < if is_reported_at_once { at } else { hold.asked }
                && it.token >= Some(token)
        })?;
        let summary = format!(
            "{} was granted token {token} at {at}, after {} had been granted token {}",
            hold.record.name, earlier.record.name, earlier.token?,
        );
        let excuse = self.server_excuse(earlier.asked, at);
        let violation = Violation::new(Property::TokenOrder, at, summary).excused_by(excuse);
        let cause = self.blames_servers((earlier.asked, at));
        Some(Violation { cause, depends_on_timing: false, ..violation })
    }
}
