//! The requests that a library sends by itself: they are bounded, and they stop after a release.

use super::holds::Hold;
use super::{Checker, Rank, USABLE_LEASE, Verdict, Violation};
use crate::library_test::case::{LEASE, Ticks};
use crate::library_test::history::{CallKind, Entry, History, Message, Record, Role};
use locklab_contract::time::Time;
use locklab_driver::declaration::LockClass;
use locklab_test_report::Rule;
use std::collections::BTreeMap;
use std::time::Duration;

/// This many round trips to one server within [`BUSY_PERIOD`] leave no time for any sleep.
const BUSY_ROUND_TRIPS: u32 = 1000;
const BUSY_PERIOD: Duration = Duration::from_millis(800);

/// The time that a library may take to stop its background work.
const WIND_DOWN: Ticks = 2 * LEASE;

/// The round trips of one client to one server since its last call or result.
#[derive(Default)]
struct Streak {
    since: Time,
    round_trips: u32,
    awaits_reply: bool,
}

/// Finds a client that sends requests as fast as the server answers them.
pub(super) fn busy_loop(history: &History) -> Option<Violation> {
    let mut streaks: BTreeMap<(usize, usize), Streak> = BTreeMap::new();
    for (at, entry) in &history.log {
        let message = match entry {
            Entry::Message(message) => message,
            Entry::Call(..) => {
                streaks.clear();
                continue;
            }
            Entry::Fault(..) | Entry::Stderr(..) => continue,
        };
        let streak = streaks.entry((message.client, message.server)).or_default();
        if std::mem::replace(&mut streak.awaits_reply, message.is_request) || !message.is_request {
            continue;
        }
        if streak.round_trips == 0 || at.since(streak.since) > BUSY_PERIOD {
            (streak.since, streak.round_trips) = (*at, 0);
        }
        streak.round_trips += 1;
        if streak.round_trips == BUSY_ROUND_TRIPS {
            let summary = format!(
                "c{} sent {BUSY_ROUND_TRIPS} requests in {:.3?}, such as `{}`",
                message.client + 1,
                at.since(streak.since),
                message.text,
            );
            let violation = Violation::new(Rule::NoLeak, *at, summary);
            return Some(violation.because(Rule::TrafficBounded).ranked(Rank::Symptom));
        }
    }
    None
}

impl<'a> Checker<'a> {
    /// Checks that no client keeps using a lock in the quiet period before the audit.
    pub(super) fn check_traffic(&self, verdict: &mut Verdict) {
        let Some((from, to)) = self.quiet_period() else {
            return;
        };
        let first_talker = self.holds.iter().find_map(|hold| {
            let faults = self.history.faults_of(hold.record.client, to);
            let from = faults.map(|fault| self.history.recovered(fault)).fold(from, Time::max);
            let requests = self.history.requests(hold.record.client, from, to);
            let (at, request) = requests.filter(|(_, it)| it.names(&hold.record.lock)).nth(1)?;
            Some((hold.record, at, request))
        });
        verdict.violations.extend(first_talker.map(|(record, at, request)| {
            let summary = format!(
                "{} still sent `{}` at {at}, long after it had released the lock",
                record.name, request.text,
            );
            Violation::new(Rule::NoLeak, at, summary).because(Rule::RenewalStops)
        }));
    }

    fn quiet_period(&self) -> Option<(Time, Time)> {
        let of_role = |role| self.records.iter().filter(move |it| it.role == role);
        let periods = |role| of_role(role).filter_map(|it| it.period(self.history.end));
        let last_result = periods(Role::Scripted).map(|(_, to)| to).max()?;
        let (audit, _) = periods(Role::Audit).next()?;
        Some((last_result + self.history.ticks(WIND_DOWN), audit))
    }

    /// Ends a sentence with the time after which a holder no longer renewed its lease, if it did at
    /// first. A library may limit the length of a hold.
    pub(super) fn end_of_renewal(&self, hold: &Hold<'_>, at: Time) -> Option<String> {
        let (history, Record { client, name, lock, .. }) = (self.history, hold.record);
        let requests = history.requests(*client, hold.granted + history.lease, at);
        let (last, _) = requests.filter(|(_, request)| request.names(lock)).last()?;
        let leases = last.since(hold.granted).div_duration_f64(history.lease);
        let has_stopped = self.profile.class() == LockClass::RenewedLease
            && at.since(last) >= history.ticks(USABLE_LEASE);
        has_stopped.then(|| {
            format!(
                "; {name} stopped renewing at {last}, {leases:.0} leases after its grant, so the \
                 library may cap the length of a hold"
            )
        })
    }

    /// A request that shows that a client keeps a lock alive after it has stopped using it. A
    /// session's heartbeat does not count, because an idle client sends it too.
    pub(super) fn lingering_request(&self, hold: &Hold<'_>, until: Time) -> Option<&'a Message> {
        let (history, client) = (self.history, hold.record.client);
        let release = hold.record.calls_of(CallKind::Release).next_back()?;
        let from = release.answered? + history.ticks(WIND_DOWN);
        let others = history.records.iter().filter(|it| it.client == client);
        let mut periods = others.filter_map(|it| it.period(history.end));
        if from >= until || periods.any(|(start, end)| start < until && end > from) {
            return None;
        }
        let requests: Vec<&Message> =
            history.requests(client, from, until).map(|(_, it)| it).collect();
        let is_busier =
            requests.len() > self.profile.idle_requests(until.since(from), history.lease);
        let mut named = requests.iter().filter(|it| it.names(&hold.record.lock));
        named.nth(1).or(requests.last().filter(|_| is_busier)).copied()
    }
}
