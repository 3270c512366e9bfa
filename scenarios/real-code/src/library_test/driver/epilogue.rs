//! The end of every case, after its sessions have finished and its faults have healed.
//!
//! The clocks are corrected, and then an auditor acquires each lock. It is a client that took no
//! part in the case, so it finds any lock that was left behind. Then each disturbed client must be
//! able to use the lock again.

use super::{Client, Driver};
use crate::RealError;
use crate::library_test::case::{Action, LEASE, LOCKS, Server, Session, Start, Ticks};
use crate::library_test::history::{Outcome, Record, Role};
use crate::library_test::suite::PROBE;
use crate::line_protocol::ReleaseOutcome;
use locklab_host::declaration::LockClass;
use locklab_protocols::time::Time;

/// A case with more names uses them all alike.
const MAX_AUDITED_NAMES: usize = 8;

/// The pauses before the attempts of an auditor, whose idle connection may have broken.
const AUDIT_PAUSES: [Ticks; 3] = [10, LEASE, LEASE];

/// The pauses before the attempts of a disturbed client. Each attempt may use up one broken
/// connection of a pool, and together they outlast a backoff.
pub(in super::super) const RECOVERY_PAUSES: [Ticks; 7] =
    [30, 100, LEASE, LEASE, 2 * LEASE, 4 * LEASE, 8 * LEASE];

impl Driver<'_> {
    pub(super) fn run_epilogue(&mut self) -> Result<(), RealError> {
        self.correct_clocks();
        let (mut names, quiet) = (self.case.contended_locks(), self.after(self.case.quiet));
        names.insert(LOCKS[0]);
        for name in names.into_iter().take(MAX_AUDITED_NAMES) {
            if !self.audit(name, quiet)? && !self.audit_again(name)? {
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
                && self.clients[client] == Client::Running
                && self.history.records.iter().any(has_failed_release)
            {
                self.repair(client, Action::Crash, "is stopped, to end its session");
            }
        }
        let faults = self.history.disturbances.iter();
        let recovered =
            faults.map(|it| self.history.recovered(it)).fold(self.history.opened, Time::max);
        Ok(recovered + self.history.recovery() / 2 > self.now() && self.audit(lock, recovered)?)
    }

    /// Finds out whether a failed auditor merely overslept. The checker does not see this session.
    fn probe(&mut self, lock: &str) -> Result<(), RealError> {
        let session = Session::new(self.profile.contenders(), 0, 0).waiting(4 * PROBE);
        self.add_session(
            Session { lock: Some(lock.to_owned()), ..session },
            Role::Audit,
            self.after(1),
        );
        self.finish_sessions()?;
        self.history.stays_taken =
            self.history.records.pop().is_some_and(|it| it.granted().is_none());
        Ok(())
    }

    /// Returns true if the auditors were granted the lock.
    fn audit(&mut self, lock: &str, from: Time) -> Result<bool, RealError> {
        // The auditors of a semaphore must overlap for long enough to notice one missing permit.
        let hold = if self.profile.permits() > 1 { 700 } else { 10 };
        for pause in AUDIT_PAUSES {
            let (first, start) =
                (self.actors.len(), from.max(self.now()) + self.history.ticks(pause));
            for client in self.profile.contenders()..self.profile.clients() {
                let session =
                    Session { lock: Some(lock.to_owned()), ..Session::new(client, 0, hold) };
                self.add_session(session, Role::Audit, start);
            }
            self.finish_sessions()?;
            let audits = &self.history.records[first..];
            if audits.iter().all(|record| record.early_error().is_none()) {
                return Ok(audits.iter().all(|record| record.granted().is_some()));
            }
        }
        Ok(false)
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
