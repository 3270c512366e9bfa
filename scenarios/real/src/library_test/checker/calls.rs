//! What every call must do, whatever its result: return in time, and fail only for a reason.

use super::{Checker, Rank, Verdict, Violation};
use crate::library_test::case::BRIEF;
use crate::library_test::history::{
    Call, CallKind, Failure, History, Outcome, Record, error_shape,
};
use locklab_driver::line_protocol::ReleaseOutcome;
use locklab_test_report::{Harm, Rule};

impl Checker<'_> {
    pub(super) fn check_calls(&self, verdict: &mut Verdict) {
        for record in &self.records {
            for call in &record.calls {
                verdict.add([self.late_return(record, call), self.needless_error(record, call)]);
            }
        }
    }

    fn late_return(&self, record: &Record, call: &Call) -> Option<Violation> {
        let history = self.history;
        let returned = call.answered.or(record.crashed).unwrap_or(history.end);
        let (allowed, expected) = match call.kind {
            CallKind::Acquire if self.profile.lacks_timed_acquire => return None,
            CallKind::Acquire => {
                // A waiter may look at its deadline only once in each lease, if it does at all.
                let sleep = if self.profile.ignores_timeouts { 0 } else { history.patience };
                let allowed = record.wait * 3 / 2 + history.ticks(BRIEF) + history.lease * sleep;
                (allowed, format!(", although it was to wait for {:.3?}", record.wait))
            }
            CallKind::NestedAcquire => return None,
            _ => (history.recovery(), String::new()),
        };
        let mut deadline = call.asked + allowed;
        for fault in self.history.faults_of(record.client, returned) {
            // A call that is retried after a fault may start its wait again.
            let resumed = history.recovered(fault);
            deadline = deadline.max(resumed).max(history.healed(fault).max(call.asked) + allowed);
        }
        let how =
            if call.answered.is_some() { "returned only after" } else { "had not returned after" };
        let summary = format!(
            "{}'s {} {how} {:.3?}{expected}",
            record.name,
            call.kind.name(),
            returned.since(call.asked),
        );
        (returned > deadline).then(|| Violation {
            rank: Rank::Symptom,
            ..Violation::new(Rule::NoLostWakeup, returned, summary).because(Rule::ReturnsInTime)
        })
    }

    /// Checks that nothing fails without a recent fault, or one that may have broken a connection.
    fn needless_error(&self, record: &Record, call: &Call) -> Option<Violation> {
        let (error, at) = (call.error.as_deref()?, call.answered?);
        let is_wrong = match (call.kind, call.outcome) {
            (CallKind::Acquire, Outcome::Refused { definite: false }) => {
                !self.may_be_refusal(record, call, error)
            }
            (CallKind::Check | CallKind::Extend, Outcome::Unknown)
            | (CallKind::Release, Outcome::Released(ReleaseOutcome::Unknown)) => {
                let hold = self.hold_of(record)?;
                self.excuse(hold, at).is_none() && self.superseded(hold).is_none()
            }
            _ => false,
        };
        let has_fault = self.history.unrecovered(call.asked, at).next().is_some()
            || self.history.last_interruption(record.client, at).is_some();
        let (name, error) = (&record.name, error.lines().next().unwrap_or_default());
        let summary = format!("{name}'s {} failed without any fault: {error}", call.kind.name());
        let violation = Violation::new(Rule::UsableGrant, at, summary);
        (is_wrong && !has_fault)
            .then(|| violation.because(Rule::CallsSucceed).ranked(Rank::Symptom))
    }

    /// True if an acquire's error may be how the library reports a timeout or a taken lock.
    fn may_be_refusal(&self, record: &Record, call: &Call, error: &str) -> bool {
        let at = call.answered.unwrap_or(call.asked);
        let took = at.since(call.asked);
        let margin = self.history.ticks(BRIEF);
        let rivals = self.overlapping(record, call.asked, at);
        // A library may give up after a number of attempts, or reject a second use of one object.
        let may_give_up = self.profile.refusals.contains(&error_shape(error))
            || took * 2 >= self.profile.longest_wait
            || rivals.iter().any(|it| it.client == record.client);
        record.wait < margin || took * 2 >= record.wait || !rivals.is_empty() && may_give_up
    }
}

/// Checks that adapters start, and keep running.
pub(super) fn check_processes(history: &History, verdict: &mut Verdict) {
    let mut report = |failure: &Failure, (property, cause), what: &str| {
        let error = failure.text.lines().next().unwrap_or_default();
        let summary = format!("c{} {what} at {} ({error})", failure.client + 1, failure.at);
        let violation = Violation::new(property, failure.at, summary).because(cause);
        let harm = (cause == Rule::ProcessSurvives).then_some(Harm::Crash);
        verdict.violations.push(Violation { depends_on_timing: false, harm, ..violation });
    };
    for exit in &history.exits {
        report(exit, (Rule::HolderKeepsLock, Rule::ProcessSurvives), "ended");
    }
    for start in &history.failed_starts {
        if history.disturbances.iter().all(|fault| fault.from > start.at) {
            let what = "failed to start on empty servers, beside other clients,";
            report(start, (Rule::UsableGrant, Rule::CallsSucceed), what);
        }
    }
}
