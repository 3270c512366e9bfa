//! Explains why clients could not acquire a lock that should have been free.

use super::holds::Hold;
use super::{Assumption, Checker, Excuse, Rank, Violation};
use crate::library_test::case::{Action, LEASE, Ticks};
use crate::library_test::history::{
    Call, CallKind, Disturbance, Origin, Outcome, Record, Role, Suspect,
};
use locklab_contract::time::Time;
use locklab_driver::declaration::LockClass;
use locklab_driver::line_protocol::ReleaseOutcome;
use locklab_test_report::Rule;

/// Some designs take a lock over by sleeping for a lease, and then finding it unchanged.
const LONGEST_SLEEP: Ticks = LEASE + LEASE / 4;

/// A period in which a client waited without any obstacle.
pub(super) struct Stall<'a> {
    pub(super) record: &'a Record,
    pub(super) from: Time,
    pub(super) to: Time,
    /// True if the lock was already free when the client asked for it.
    pub(super) is_fresh: bool,
}

impl<'a> Checker<'a> {
    fn describe(&self, stall: &Stall<'_>) -> String {
        let Stall { record, from, to, .. } = *stall;
        let (event, since) = match self.freeing(stall) {
            Some(freeing) => (format!("{} at", freeing.event), freeing.at),
            None => ("the lock should have been free by".to_owned(), from),
        };
        let error = record.acquire().and_then(|call| call.error.as_deref()?.lines().next());
        let error = error.map(|it| format!(", and then failed: {it}")).unwrap_or_default();
        let duration = to.since(since);
        format!("{event} {since}, but {} kept waiting for {duration:.3?}{error}", record.name)
    }

    /// The violation that the first of these stalls shows.
    pub(super) fn diagnose(&self, stalls: &[Stall<'_>]) -> Option<Violation> {
        let first = stalls.first()?;
        let violation = self.blame_client(first).unwrap_or_else(|| {
            self.classify(first, &stalls[1..]).excused_by(self.excuse_stall(first.from))
        });
        Some(Violation { evident_at: first.to, freeing: self.freeing(first), ..violation })
    }

    /// True if a waiter that looks at the lock once in each lease could have stalled like this.
    pub(super) fn may_be_sleep(&self, stall: &Stall<'_>) -> bool {
        let longest = self.history.ticks(LONGEST_SLEEP) * self.history.patience;
        !stall.is_fresh
            && stall.to.since(stall.from) <= longest
            && self.blame_client(stall).is_none()
    }

    /// A library may document such a sleep, so it has its own rule.
    pub(super) fn slow_wakeup(&self, stall: &Stall<'_>) -> Violation {
        let violation = Violation::new(Rule::NoLostWakeup, Time(u64::MAX), self.describe(stall));
        Violation {
            evident_at: stall.to,
            rank: Rank::Minor,
            freeing: self.freeing(stall),
            ..violation.because(Rule::WakesPromptly)
        }
    }

    /// Finds a client that visibly keeps the lock from the others.
    fn blame_client(&self, stall: &Stall<'_>) -> Option<Violation> {
        let Stall { record, from, to, .. } = *stall;
        let wait = format!(
            "{} could not acquire the lock for {:.3?} from {from}",
            record.name,
            to.since(from)
        );
        let mut faults = self.history.disturbances.iter();
        let silence =
            faults.find(|it| self.is_long_silence(it) && (it.from..it.to).contains(&from));
        // If the lock stays taken after the fault, it has leaked instead.
        let ends_with_fault = |healed| self.holds.iter().any(|it| it.granted >= healed);
        let blame = |fault: &Disturbance| {
            let client = fault.client()?;
            let summary =
                format!("{wait}, although c{} had been silent since {}", client + 1, fault.from);
            let violation = Violation::new(Rule::NoLeak, from, summary).because(Rule::StallBounded);
            match self.records.iter().find(|it| it.client == client) {
                Some(silent) => Some(violation.blaming(self.history.suspect(silent, None, from)?)),
                None => Some(violation),
            }
        };
        if let Some(violation) = silence.filter(|it| ends_with_fault(it.to)).and_then(blame) {
            return Some(violation);
        }
        self.holds
            .iter()
            .find_map(|hold| {
                let request =
                    self.lingering_request(hold, to).filter(|_| self.reached_library(hold))?;
                let released = hold.record.calls.last()?.answered?;
                let suspect = self.history.suspect(hold.record, None, released)?;
                let (name, request) = (&hold.record.name, &request.text);
                let summary =
                    format!("{wait}, because {name} kept sending `{request}` after its release");
                let violation = Violation::new(Rule::NoLeak, from, summary);
                Some(violation.because(Rule::RenewalStops).blaming(suspect))
            })
            .or_else(|| {
                // A rightful holder of a shared lock is superseded too, but only after its release.
                let is_former = |it: &&Hold<'a>| {
                    let has_lost = |(since, _)| since <= from || self.excuse(it, from).is_some();
                    it.believes_at(from) && self.superseded(it).is_some_and(has_lost)
                };
                let former = self.holds.iter().find(is_former)?;
                let (lost, _) = self.superseded(former)?;
                let suspect = self.history.suspect(former.record, None, lost.min(from))?;

                let requests =
                    self.history.requests(former.record.client, from, to.min(former.until));
                let (_, request) = requests.filter(|(_, it)| it.names(&record.lock)).nth(1)?;
                let (name, request) = (&former.record.name, &request.text);
                let summary =
                    format!("{wait}, because the former holder {name} kept sending `{request}`");
                Some(Violation::new(Rule::OwnerIsolation, from, summary).blaming(suspect))
            })
    }

    /// True if a release got as far as its last request. An earlier error may be that of a query
    /// which the adapter makes before it calls the library.
    fn reached_library(&self, hold: &Hold<'a>) -> bool {
        let release = hold.record.calls_of(CallKind::Release).next_back();
        release.is_some_and(|it| it.error.is_none())
            || hold.record.release_requests() + 1 >= self.profile.release_requests
    }

    /// Who else stalls tells the causes apart.
    fn classify(&self, first: &Stall<'_>, others: &[Stall<'_>]) -> Violation {
        let (name, from, duration) = (&first.record.name, first.from, first.to.since(first.from));
        if first.record.role == Role::Recovery {
            return Violation::new(Rule::UsableGrant, from, self.describe(first))
                .because(Rule::ClientRecovers);
        }
        let mut audits = others.iter().chain([first]).filter(|it| it.record.role == Role::Audit);
        if first.is_fresh || audits.any(|it| !self.has_overslept(it)) {
            let summary = format!(
                "{name} could not acquire the lock for {duration:.3?} from {from}, although {}{}",
                self.occupancy(from),
                self.last_abnormal_end(from),
            );
            return Violation::new(Rule::NoLeak, from, summary);
        }
        let mut partners = others.iter().filter(|stall| stall.from < first.to);
        match partners.find_map(|it| Some((it.record, self.blocker([it.record, first.record])?))) {
            Some((partner, suspect)) => {
                let summary = format!(
                    "{name} and {} both waited for {duration:.3?} from {from}, although no client \
                     held the lock; it was available again once they had left",
                    partner.name,
                );
                Violation::new(Rule::NoDeadlock, from, summary).blaming(suspect)
            }
            None => Violation::new(Rule::NoLostWakeup, from, self.describe(first)),
        }
    }

    /// True if an auditor began to wait for a lock that was taken, and only its next attempt got it.
    fn has_overslept(&self, stall: &Stall<'_>) -> bool {
        let history = self.history;
        let is_repaired = history
            .disturbances
            .iter()
            .any(|it| it.origin == Origin::Repair && it.action.stops_client());
        let is_free = !history.stays_taken && !history.is_cut_short && !is_repaired;
        is_free
            && stall.record.granted().is_none()
            && self.freeing(stall).is_some()
            && !self.keeps_trying(stall)
    }

    /// True if a waiter has repeated its first request for the lock during a stall. It has then missed
    /// nothing, and the servers still refuse it.
    fn keeps_trying(&self, &Stall { record, from, to, .. }: &Stall<'_>) -> bool {
        let attempts = |from, to| {
            let requests = self.history.requests(record.client, from, to);
            requests.filter(|(_, it)| it.names(&record.lock)).map(|(_, it)| it.shape())
        };
        let first = record.acquire().and_then(|call| attempts(call.asked, from).next());
        attempts(from, to).filter(|it| Some(*it) == first).count() > 1
    }

    /// The one of two stalled waiters that a control run can do without. If the other then stalls
    /// too, they do not block each other, and this returns `None`.
    fn blocker(&self, waiters: [&Record; 2]) -> Option<Suspect> {
        waiters.iter().all(|it| it.role == Role::Scripted).then_some(())?;
        let [one, other] = waiters.map(|it| self.history.suspect(it, it.acquire(), Time::ZERO));
        // Its faults disappear with it.
        let has_fault = |suspect: &Suspect| {
            let mut origins = self.history.injected().map(|fault| fault.origin);
            origins.any(|it| matches!(it, Origin::Case(session, _) if session == suspect.session))
        };
        Some(std::cmp::min_by_key(one?, other?, has_fault))
    }

    /// Says that the lock had room at this time.
    fn occupancy(&self, at: Time) -> String {
        match (self.holds.iter().filter(|it| it.believes_at(at)).count(), self.profile.permits()) {
            (held, permits) if (1..permits).contains(&held) => {
                format!("clients held only {held} of its {permits} permits")
            }
            _ => "no client held it".to_owned(),
        }
    }

    /// Names the last session before `at` that did not end with a plain release.
    fn last_abnormal_end(&self, at: Time) -> String {
        let ends = self.records.iter().filter_map(|record| {
            let last = record.calls.last()?;
            let was_cancelled = record.calls.iter().any(|call| call.outcome == Outcome::Cancelled);
            let what = match (record.crashed, last.outcome) {
                (Some(_), Outcome::Pending) => format!("crashed during {}", last.kind.name()),
                (Some(_), _) => "crashed".to_owned(),
                _ if was_cancelled => format!("cancelled its {}", last.kind.name()),
                (_, Outcome::Released(ReleaseOutcome::Done)) => return None,
                // That is the leak's effect, and not its cause.
                (_, Outcome::Refused { definite: true }) if record.role == Role::Audit => {
                    return None;
                }
                (_, Outcome::Released(ReleaseOutcome::Unknown)) if last.error.is_none() => {
                    return None;
                }
                _ => format!("had an unsuccessful {}", last.kind.name()),
            };
            let when = record.crashed.or(last.answered).filter(|when| *when <= at)?;
            let error = last.error.as_deref().and_then(|error| error.lines().next());
            let error = error.map(|error| format!(" ({error})")).unwrap_or_default();
            Some((when, format!("; {} {what} at {when}{error}", record.name)))
        });
        ends.max().map(|(_, text)| text).unwrap_or_default()
    }

    /// The excuse for a lock that a live session or connection keeps at this time. It ends when the
    /// lock has been free again, or when that client has crashed. A run with its remedy then shows
    /// whether that session or connection really is what keeps the lock.
    pub(super) fn excuse_stall(&self, at: Time) -> Option<Excuse> {
        let class = self.profile.class();
        let is_failure = |call: &&Call| match call.outcome {
            Outcome::Released(outcome) => outcome != ReleaseOutcome::Done,
            outcome => outcome == Outcome::Refused { definite: false },
        };
        self.records.iter().filter(|_| class != LockClass::FixedLease).find_map(|record| {
            let faults = || self.history.faults_of(record.client, at);
            let failure = record.calls.iter().skip(1).rfind(is_failure);
            let ended = failure.and_then(|call| call.answered).or(record.crashed)?;
            let stop = faults().find(|fault| fault.action.stops_client() && fault.from >= ended);
            let excuse = match stop {
                None if self.history.repeats_releases => return None,
                None => Assumption::ReleaseSucceeds
                    .broken_by(self.history.last_interruption(record.client, ended)?),
                Some(stop) => {
                    Assumption::ConnectionsClose.broken_by(self.half_open_by(record, stop, at)?)
                }
            };
            (ended <= at && !self.was_free_between(record, ended, at)).then_some(excuse)
        })
    }

    /// The fault that keeps a server from seeing the end of a stopped client's connection lock.
    fn half_open_by(
        &self,
        record: &Record,
        stop: &'a Disturbance,
        at: Time,
    ) -> Option<&'a Disturbance> {
        let mut faults = self.history.faults_of(record.client, at);
        let is_closed = faults.any(|it| (it.origin, it.action) == (Origin::Repair, Action::Reset));
        if self.profile.class() != LockClass::Connection || is_closed {
            return None;
        }
        if stop.action == Action::PowerOff {
            return Some(stop);
        }
        let period = record.acquire()?.asked..=at;
        let mut abandoned = self.history.abandoned.iter();
        let (_, when) =
            abandoned.find(|(by, when)| *by == record.client && period.contains(when))?;
        self.history.last_interruption(record.client, *when)
    }

    /// True if a grant in this period shows that a session no longer kept the lock. A reentrant
    /// lock is granted to the same holder either way.
    fn was_free_between(&self, record: &Record, from: Time, to: Time) -> bool {
        let may_reenter = |other: &Record| {
            self.profile.description.reentrant
                && other.client == record.client
                && other.name == record.name
        };
        let grants = self.holds.iter().filter(|hold| from < hold.asked && hold.granted < to);
        let mut holders = grants.map(|hold| hold.record);
        self.profile.permits() == 1
            && holders.any(|other| other.conflicts_with(record) && !may_reenter(other))
    }
}
