//! The end of every case, after its sessions have finished and its faults have healed.
//!
//! The clocks are corrected, and then an auditor acquires each lock. It is a client that took no
//! part in the case, so it finds any lock that was left behind. A semaphore has an auditor for each
//! permit, and they must all hold it at once. Then each disturbed client must be able to use the
//! lock again.

use super::{Client, Driver};
use crate::library_test::case::{Action, LEASE, LOCKS, Server, Session, Start, Ticks};
use crate::library_test::experiments::Remedy;
use crate::library_test::history::{CallKind, Outcome, Record, Role};
use crate::library_test::suite::PROBE;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::declaration::LockClass;
use locklab_driver::line_protocol::ReleaseOutcome;

/// A case with more names uses them all alike.
const MAX_AUDITED_NAMES: usize = 8;

/// The pauses before the attempts of an auditor, whose idle connection may have broken.
const AUDIT_PAUSES: [Ticks; 3] = [10, LEASE, LEASE];

/// How long the auditors of a semaphore hold it, which exceeds the wait for a free permit.
const SHARED_HOLD: Ticks = 700;

/// They arrive one after another within this time, so that none fails merely by contention.
const ARRIVALS: Ticks = 100;

/// The pauses before the attempts of a disturbed client. Each attempt may use up one broken
/// connection of a pool, and together they outlast a backoff.
pub(in super::super) const RECOVERY_PAUSES: [Ticks; 7] =
    [30, 100, LEASE, LEASE, 2 * LEASE, 4 * LEASE, 8 * LEASE];

impl Driver<'_> {
    pub(super) fn run_epilogue(&mut self) -> Result<(), RealError> {
        self.correct_clocks();
        let (mut names, mut from) = (self.case.contended_locks(), self.after(self.case.quiet));
        // An earlier auditor would use the other permits, and its release could repair a leak.
        if self.profile.permits() > 1 {
            from = from.max(self.recovered());
        }
        names.insert(LOCKS[0]);
        for name in names.into_iter().take(MAX_AUDITED_NAMES) {
            if !self.audit(name, from, &AUDIT_PAUSES)? && !self.audit_again(name)? {
                return self.probe(name);
            }
        }
        for client in 0..self.profile.contenders() {
            let is_used = self.case.sessions.iter().any(|it| it.client == client);
            let is_disturbed = self.case.start == Start::Cold
                || self.history.disturbances.iter().any(|fault| fault.affects(client));
            if is_used && is_disturbed {
                self.recover(client)?;
            }
        }
        Ok(())
    }

    /// Undoes the offsets that faults have left in wall clocks.
    fn correct_clocks(&mut self) {
        for index in 0..self.history.disturbances.len() {
            let fault = self.history.disturbances[index];
            let correction = match fault.action {
                Action::JumpClock(by) => Action::JumpClock(by.saturating_neg()),
                Action::ClockRate(percent, ticks) => {
                    Action::JumpClock((100 - percent as i32) * ticks as i32 / 100)
                }
                Action::JumpServerClock(server, by) => {
                    // The members of a cluster compare their times, and have disagreed until now.
                    if self.profile.servers > 1 && !self.profile.has_quorum {
                        self.history.disturbances[index].to = self.now();
                    }
                    Action::JumpServerClock(
                        fault.server().map_or(server, Server::At),
                        by.saturating_neg(),
                    )
                }
                _ => continue,
            };
            self.repair(fault.client().unwrap_or(0), correction, "has its wall clock corrected");
        }
    }

    /// Repeats a failed audit once nothing is left that could excuse it.
    fn audit_again(&mut self, lock: &str) -> Result<bool, RealError> {
        for client in 0..self.profile.contenders() {
            let has_failed_release = |record: &Record| {
                let outcome = record.calls.last().map(|call| call.outcome);
                record.client == client
                    && matches!(outcome, Some(Outcome::Released(it)) if it != ReleaseOutcome::Done)
            };
            if self.profile.class() != LockClass::FixedLease
                && !self.history.repeats_releases
                && self.clients[client] == Client::Running
                && self.history.records.iter().any(has_failed_release)
            {
                self.repair(client, Action::Crash, "is stopped, to end its session");
            }
            if self.case.control.remedy == Some(Remedy::CloseConnections)
                && self.history.faults_of(client, self.now()).any(|it| it.action.stops_client())
            {
                self.repair(client, Action::Reset, "has its half-open connections closed");
            }
        }
        let recovered = self.recovered();
        let has_errors = self.audits().iter().any(|record| record.early_error().is_some());
        match has_errors {
            true => self.audit(lock, recovered, &RECOVERY_PAUSES),
            false if recovered + self.history.recovery() / 2 <= self.now() => Ok(false),
            false => self.audit(lock, recovered, &AUDIT_PAUSES),
        }
    }

    /// When the lock must be available again after all faults.
    fn recovered(&self) -> Time {
        let history = &self.history;
        let faults = history.disturbances.iter().map(|fault| history.recovered(fault));
        // A permit may stay taken for as long again after the call that a fault has ended.
        let is_shared = self.profile.permits() > 1 && !history.disturbances.is_empty();
        let scripted = history.records.iter().filter(|it| is_shared && it.role == Role::Scripted);
        let ends = scripted.filter_map(|record| record.calls.last()?.answered);
        faults.chain(ends.map(|end| end + history.recovery())).fold(history.opened, Time::max)
    }

    /// Finds out whether a failed auditor merely overslept. The checker does not see these sessions.
    fn probe(&mut self, lock: &str) -> Result<(), RealError> {
        let known = self.history.records.len();
        self.send_auditors(lock, self.after(1), Some(4 * PROBE))?;
        self.history.stays_taken = !self.is_whole();
        if self.case.control.retries.is_none() {
            self.history.records.truncate(known);
        }
        Ok(())
    }

    /// Returns true if the auditors were granted the whole lock. They try again after an error.
    fn audit(&mut self, lock: &str, from: Time, pauses: &[Ticks]) -> Result<bool, RealError> {
        for pause in pauses {
            self.send_auditors(lock, from.max(self.now()) + self.history.ticks(*pause), None)?;
            if self.audits().iter().all(|record| record.early_error().is_none()) {
                return Ok(self.is_whole());
            }
        }
        Ok(false)
    }

    pub(super) fn send_auditors(
        &mut self,
        lock: &str,
        start: Time,
        wait: Option<Ticks>,
    ) -> Result<(), RealError> {
        let permits = self.profile.permits() as Ticks;
        let hold = match self.profile.class() {
            _ if permits == 1 => wait.map_or(10, |_| 0),
            LockClass::FixedLease => SHARED_HOLD,
            _ => SHARED_HOLD * self.case.patience,
        };
        for (place, client) in (0..).zip(self.profile.contenders()..self.profile.clients()) {
            let session =
                Session { lock: Some(lock.to_owned()), wait, ..Session::new(client, 0, hold) };
            let arrival = self.history.ticks(ARRIVALS * place / permits);
            self.add_session(session, Role::Audit, start + arrival);
        }
        self.finish_sessions()
    }

    /// The sessions of the latest auditors.
    fn audits(&self) -> &[Record] {
        &self.history.records[self.history.records.len() - self.profile.permits()..]
    }

    /// True if they all held the lock at the same time.
    pub(super) fn is_whole(&self) -> bool {
        let releases = self.audits().iter().flat_map(|it| it.calls_of(CallKind::Release));
        let first = releases.map(|call| call.asked).min().unwrap_or(self.now());
        self.audits().iter().all(|record| record.granted().is_some_and(|at| at <= first))
    }

    fn recover(&mut self, client: usize) -> Result<(), RealError> {
        let faults = self.history.disturbances.iter().filter(|fault| fault.affects(client));
        let recovered = faults.map(|fault| self.history.recovered(fault)).max();
        for (attempt, pause) in RECOVERY_PAUSES.into_iter().enumerate() {
            if self.clients[client] != Client::Running {
                break;
            }
            let earliest = recovered.filter(|_| attempt + 1 == RECOVERY_PAUSES.len());
            let start = self.after(pause).max(earliest.unwrap_or(Time::ZERO));
            self.add_session(Session::new(client, 0, 10), Role::Recovery, start);
            self.finish_sessions()?;
            if self.history.records.last().is_none_or(|record| record.early_error().is_none()) {
                break;
            }
        }
        Ok(())
    }
}
