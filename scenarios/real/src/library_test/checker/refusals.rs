//! Acquires that fail quickly. They deny a client the lock as a stall does, but leave no long wait.

use super::liveness::ACQUIRE_BOUND;
use super::servers::victims;
use super::{Checker, Rank, Verdict, Violation};
use crate::library_test::case::BRIEF;
use crate::library_test::driver::RECOVERY_PAUSES;
use crate::library_test::history::{Outcome, Record, Role, error_shape};
use locklab_contract::time::Time;
use locklab_test_report::Rule;

/// The trait that tells an acquire which returns too early from a call which returns too late.
const GIVES_UP_EARLY: &str = "gives up early";

impl Checker<'_> {
    pub(super) fn check_refusals(&self, verdict: &mut Verdict) {
        for record in &self.records {
            verdict.add([self.early_refusal(record), self.error_despite_quorum(record)]);
        }
        let clients = 0..self.profile.clients();
        verdict.violations.extend(clients.filter_map(|client| self.lasting_failure(client)));
    }

    /// The other sessions that were in progress during a period, or had just ended.
    pub(super) fn overlapping(&self, record: &Record, from: Time, to: Time) -> Vec<&Record> {
        let margin = self.history.ticks(BRIEF);
        let overlaps = |(start, end): (Time, Time)| start <= to && from <= end + margin;
        let others = self.records.iter().copied().filter(|it| !std::ptr::eq(*it, record));
        others.filter(|it| it.period(self.history.end).is_some_and(overlaps)).collect()
    }

    /// Checks that an acquire which may wait does wait. A library may round a short timeout down.
    fn early_refusal(&self, record: &Record) -> Option<Violation> {
        let (history, call) = (self.history, record.acquire()?);
        let (Outcome::Refused { definite }, Some(at)) = (call.outcome, call.answered) else {
            return None;
        };
        let took = at.since(call.asked);
        (record.wait >= history.lease && took < record.wait / 4).then_some(())?;
        let is_disturbed = call.asked < history.opened
            || history.faults_of(record.client, at).next().is_some()
            || history.unrecovered(call.asked, at).next().is_some();
        // An error may break a deadlock between names, or reject a second use of one lock object.
        let is_rejected = !definite
            && (!record.also.is_empty()
                || self
                    .overlapping(record, call.asked, at)
                    .iter()
                    .any(|it| it.client == record.client));
        (!is_disturbed && !is_rejected).then_some(())?;
        let Record { name, wait, .. } = record;
        let error = call.error.as_deref();
        let quote = error.and_then(|it| it.lines().next()).unwrap_or_default();
        // The adapter checks have shown the errors with which the library reports a taken lock.
        if !definite && error.is_some_and(|it| !self.profile.refusals.contains(&error_shape(it))) {
            let summary = format!(
                "{name}'s acquire failed after {took:.3?} of its {wait:.3?}, without any fault: {quote}"
            );
            let violation = Violation::new(Rule::UsableGrant, at, summary);
            return Some(violation.because(Rule::CallsSucceed).ranked(Rank::Symptom));
        }
        let quote = if quote.is_empty() { String::new() } else { format!(" ({quote})") };
        let summary = format!(
            "{name}'s acquire gave up after {took:.3?}{quote}, although it was to wait for \
             {wait:.3?}; if the library cannot wait, declare `lacks = [\"waiting\"]`"
        );
        let violation = Violation::new(Rule::NoLostWakeup, at, summary);
        (!self.profile.lacks_waiting).then(|| Violation {
            traits: vec![GIVES_UP_EARLY],
            ..violation.because(Rule::ReturnsInTime).ranked(Rank::Minor)
        })
    }

    /// Checks that a quorum lock grants a free lock while only a minority of its servers has failed.
    /// Not even a broken connection explains an error then, because it leads to one of those servers.
    fn error_despite_quorum(&self, record: &Record) -> Option<Violation> {
        let (error, call) = (record.early_error()?, record.acquire()?);
        let (asked, at) = (call.asked, call.answered?);
        let mut faults = self.history.faults_of(record.client, at);
        let failed = victims(self.history.faults_of(record.client, at)).len();
        let has_majority = self.profile.has_quorum
            && (1..self.profile.servers.div_ceil(2)).contains(&failed)
            && faults.all(|fault| fault.action.stops_server());
        let is_available = has_majority
            && at.since(asked) < self.history.ticks(ACQUIRE_BOUND)
            && self.overlapping(record, asked, at).is_empty()
            && self.free_periods(record, asked, at) == [(asked, at)];
        let summary = format!(
            "{}'s acquire of a free lock failed, although only {failed} of {} servers had been down: {}",
            record.name,
            self.profile.servers,
            error.lines().next().unwrap_or_default(),
        );
        is_available
            .then(|| Violation::new(Rule::UsableGrant, at, summary).because(Rule::CallsSucceed))
    }

    /// Checks that a client does not fail in all its attempts after the faults have ended.
    fn lasting_failure(&self, client: usize) -> Option<Violation> {
        let own = self.records.iter().filter(|it| it.client == client && it.role != Role::Scripted);
        let errors = own.clone().rev().map_while(|attempt| attempt.early_error());
        let (last, error) = (own.clone().next_back()?, errors.clone().next()?);
        let healed =
            self.history.faults_of(client, self.history.end).map(|fault| fault.to).max()?;
        let at = last.acquire()?.answered?;
        let summary = format!(
            "{} still could not acquire a free lock {:.3?} after its last fault had ended: {}",
            last.name,
            at.since(healed),
            error.lines().next().unwrap_or_default(),
        );
        // The other clients try only after an audit has shown that the lock is free.
        let excuse = self.excuse_stall(at).filter(|_| last.role == Role::Audit);
        let violation = Violation::new(Rule::UsableGrant, at, summary);
        (errors.count() >= RECOVERY_PAUSES.len())
            .then(|| violation.because(Rule::ClientRecovers).excused_by(excuse))
    }
}
