//! A library must not claim a lock that has passed to another client.
//!
//! It claims the lock when a check returns `held`, for the validity that it reports, and until it
//! sends a promised `lost` event. A holder has a monotonic clock, so no network fault excuses a
//! false claim. Only the *blind periods* do, in which no correct lock could have known.

use super::holds::Hold;
use super::reference::DRIFT_PERCENT;
use super::servers::DataLoss;
use super::{Assumption, Checker, DRIFT, Excuse, Rank, TRANSIENT, USABLE_LEASE, Violation};
use crate::library_test::case::{Action, BRIEF, LEASE};
use crate::library_test::history::{CallKind, Disturbance};
use crate::virtual_time::wire::CONTROL;
use locklab_contract::time::Time;
use locklab_driver::declaration::LockClass;
use locklab_test_report::{BRIEF_OVERLAP, Harm, Rule};
use std::ops::{Range, RangeInclusive};

/// The times of a claim, and how the library made it.
type Claim = (RangeInclusive<Time>, String);
type BlindPeriod = (Range<Time>, Excuse);

impl<'a> Checker<'a> {
    pub(super) fn false_claim(&self, hold: &Hold<'a>) -> Option<Violation> {
        let (since, successor) = self.superseded(hold)?;
        // Servers and libraries round their times, so one tick is the resolution.
        let lost = since.max(successor.granted + self.history.ticks(1));
        let blind = self.blind_periods(hold, lost);
        let cover = |at| blind.iter().find(|(period, _)| period.contains(&at));
        let sighted = |at| std::iter::successors(Some(at), |at| Some(cover(*at)?.0.end)).last();
        let claims = self.claims(hold, lost);
        let (last, how) = claims.iter().map(|(times, how)| (*times.end(), how)).max()?;
        let renewal = self.answered_renewal(hold, successor.granted);
        let summary = format!(
            "{how} at {last}, {:.3?} after the lock had passed to {}{}",
            last.since(successor.granted),
            successor.record.name,
            renewal.as_deref().unwrap_or_default(),
        );
        let unexcused = |(times, _): &Claim| sighted(*times.start()).filter(|at| at <= times.end());
        let first = claims.iter().filter_map(unexcused).min();
        let at = first.unwrap_or(last);
        let faults = self.faults(hold, at);
        let has = |test: fn(Action) -> bool| faults.iter().any(|fault| test(fault.action));
        let is_brief = last < sighted(lost)? + self.history.lease;
        let traits = [
            (has(|it| matches!(it, Action::Flush(_))), "after a removal"),
            (has(is_drift) && last < lost + self.history.ticks(BRIEF), DRIFT),
            (is_brief, BRIEF_OVERLAP),
        ];
        let violation = Violation {
            cause: self.cause_of_claim(hold, since..=at).filter(|_| renewal.is_none()),
            traits: traits.into_iter().filter_map(|(is_so, name)| is_so.then_some(name)).collect(),
            rank: if is_brief { Rank::Minor } else { Rank::Cause },
            harm: (at < successor.until).then_some(Harm::TwoHolders),
            late_extension: self.late_extension(hold, last),
            evident_at: last + self.history.ticks(1),
            // Except after a pause, a blind period ends with a heartbeat, whose interval may be fixed.
            depends_on_timing: self.profile.class() == LockClass::Connection
                || blind.iter().any(|(_, excuse)| excuse.0 != Assumption::TimeToNotice),
            ..Violation::new(Rule::LossReported, at, summary)
        };
        Some(violation.excused_by(cover(at).map(|(_, excuse)| *excuse)))
    }

    /// Describes the holder's last exchange about its lock, if the user's own servers answered it after
    /// their last fault and within a lease before the loss. The holder was then not cut off from them.
    fn answered_renewal(&self, hold: &Hold<'a>, lost: Time) -> Option<String> {
        let (history, record) = (self.history, hold.record);
        let faults = self.faults(hold, lost).into_iter().filter(|it| it.server().is_some());
        let healed = faults.map(|it| it.to).max().filter(|_| history.has_own_servers)?;
        let recent = hold.granted.max(lost - history.ticks(USABLE_LEASE));
        let requests = history.requests(record.client, recent, lost);
        let (asked, request) = requests.filter(|(_, it)| it.names(&record.lock)).last()?;
        let mut replies = history.messages().filter(|(at, it)| {
            (it.client, it.server, it.is_request) == (record.client, request.server, false)
                && (asked.max(healed)..lost).contains(at)
                && it.text != CONTROL
        });
        let (at, reply) = replies.next()?;
        Some(format!(
            "; at {at}, the servers had answered its `{}` with `{}`",
            request.text, reply.text
        ))
    }

    /// The claims that were made from the time of a loss.
    fn claims(&self, hold: &Hold<'a>, lost: Time) -> Vec<Claim> {
        let (record, name) = (hold.record, &hold.record.name);
        let mut claims = Vec::from_iter(self.confirmations(hold).map(|call| {
            let how = format!("{} told {name} that it holds the lock", call.kind.name());
            (call.asked.max(lost)..=call.asked, how)
        }));
        if self.profile.features.notifies {
            let pauses = self
                .faults(hold, lost)
                .into_iter()
                .filter(|it| matches!(it.action, Action::Pause(_)));
            let running = pauses.map(|pause| pause.to).fold(hold.granted, Time::max);
            let from = lost.max(running + self.history.ticks(BRIEF));
            let until = hold.until.min(record.doubted.unwrap_or(hold.until));
            claims.push((from..=until, format!("{name} had not been notified of its loss")));
        }
        // A validity cannot be withdrawn, nor account for a pause that follows its calculation.
        let follows_reply =
            |it: &&Disturbance| matches!(it.action, Action::Pause(_)) && !it.hit_message;
        let is_binding = self.data_losses(hold, lost).is_empty()
            && !self.faults(hold, hold.granted).iter().any(follows_reply);
        claims.extend(hold.valid.filter(|valid| is_binding && !valid.is_zero()).map(|valid| {
            let how = format!("the validity of {valid:?} that {name} was promised had not ended");
            (lost..=hold.until.min(hold.granted + valid), how)
        }));
        claims.retain(|(times, _)| !times.is_empty());
        claims
    }

    fn blind_periods(&self, hold: &Hold<'a>, lost: Time) -> Vec<BlindPeriod> {
        let history = self.history;
        let (moment, heartbeat) = (history.ticks(BRIEF), history.ticks(LEASE + TRANSIENT));
        let has_deadline = self.profile.class() != LockClass::Connection;
        let is_disconnected = self.connection(hold, lost).is_some();
        let of_fault = |fault: &Disturbance| {
            let (until, assumption) = match fault.action {
                action if is_drift(action) && !self.profile.has_quorum => {
                    (lost + history.lease * DRIFT_PERCENT / 100, Assumption::ClockSpeed)
                }
                action @ Action::ClockRate(..100, _) if !is_drift(action) => {
                    (fault.to + heartbeat, Assumption::ClockSpeed)
                }
                action if action.interrupts() && !has_deadline => {
                    (history.settled(fault).max(lost) + heartbeat, Assumption::TimeToNotice)
                }
                action if action.breaks_connections() && is_disconnected => {
                    (fault.from + heartbeat, Assumption::ConnectionStaysUp)
                }
                Action::Pause(_) => (fault.to + moment, Assumption::TimeToNotice),
                _ => return None,
            };
            Some((fault.from..until, assumption.broken_by(fault)))
        };
        let of_servers = self.data_losses(hold, lost).into_iter().map(|loss| {
            let told = self.next_renewal(hold, &loss).map(|at| at + history.ticks(TRANSIENT));
            (loss.fault.from..told.into_iter().fold(loss.until + heartbeat, Time::min), loss.excuse)
        });
        of_servers.chain(self.faults(hold, hold.until).into_iter().filter_map(of_fault)).collect()
    }

    /// When an otherwise undisturbed holder next repeated a request for the lock that its server lost.
    fn next_renewal(&self, hold: &Hold<'a>, loss: &DataLoss<'_>) -> Option<Time> {
        let Hold { record, granted, until, .. } = *hold;
        let has_threads = self.waiters(granted, until).any(|other| other.client == record.client);
        (self.profile.servers == 1 && !has_threads && self.faults(hold, until).len() == 1)
            .then_some(())?;
        let requests = |from, to| {
            self.history.requests(record.client, from, to).filter(|(_, it)| it.names(&record.lock))
        };
        let (_, usual) = requests(granted + self.history.ticks(BRIEF), loss.fault.from).last()?;
        let mut later = requests(loss.until.max(loss.fault.to), until);
        later.find(|(_, request)| request.shape() == usual.shape()).map(|(at, _)| at)
    }

    fn cause_of_claim(&self, hold: &Hold<'a>, period: RangeInclusive<Time>) -> Option<Rule> {
        let mut reentries = hold.record.calls_of(CallKind::NestedAcquire);
        if reentries.any(|call| call.is_granted() && period.contains(&call.asked)) {
            return Some(Rule::ReentryReportsLoss);
        }
        let isolates = |fault: &&Disturbance| {
            fault.action.interrupts()
                && !matches!(fault.action, Action::Pause(_))
                && self.history.settled(fault) >= *period.start()
                && self.history.settled(fault) + self.history.lease > *period.end()
        };
        self.faults(hold, *period.start()).iter().any(isolates).then_some(Rule::NoticesIsolation)
    }
}

fn is_drift(action: Action) -> bool {
    matches!(action, Action::ClockRate(percent @ ..100, _) if percent + DRIFT_PERCENT >= 100)
}
