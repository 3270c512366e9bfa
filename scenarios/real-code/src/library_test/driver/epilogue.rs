//! The end of every case, after its sessions have finished and its faults have healed.
//!
//! First an auditor acquires the lock. It is a client that took no part in the case, so it finds
//! any lock that was left behind. Then each disturbed client must be able to use the lock again.

use super::{Client, Driver};
use crate::RealError;
use crate::library_test::case::{LEASE, Session, Start, Ticks};
use crate::library_test::history::Role;

/// The pauses before the attempts of an auditor, whose idle connection may have broken.
const AUDIT_PAUSES: [Ticks; 3] = [10, LEASE, LEASE];

/// The pauses before the attempts of a disturbed client. Each attempt may use up one broken
/// connection of a pool, and together they outlast a backoff.
pub(in super::super) const RECOVERY_PAUSES: [Ticks; 7] =
    [30, 100, LEASE, LEASE, 2 * LEASE, 4 * LEASE, 8 * LEASE];

impl Driver<'_> {
    pub(super) fn run_epilogue(&mut self) -> Result<(), RealError> {
        if !self.audit()? {
            return Ok(());
        }
        for client in 0..self.profile.contenders() {
            let is_used = self.case.sessions.iter().any(|it| it.client == client);
            let is_disturbed = self.case.start == Start::Cold
                || self.profile.reconnects
                    && self.history.disturbances.iter().any(|fault| fault.affects(client));
            if is_used && is_disturbed {
                self.recover(client)?;
            }
        }
        Ok(())
    }

    /// Returns true if the auditors were granted the lock.
    fn audit(&mut self) -> Result<bool, RealError> {
        // The auditors of a semaphore must overlap for long enough to notice one missing permit.
        let hold = if self.profile.permits() > 1 { 700 } else { 10 };
        let mut quiet = self.case.quiet;
        for pause in AUDIT_PAUSES {
            let (first, start) = (self.actors.len(), pause + std::mem::take(&mut quiet));
            for client in self.profile.contenders()..self.profile.clients() {
                self.add_session(Session::new(client, start, hold), Role::Audit);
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
            self.add_session(Session::new(client, pause, 10), Role::Recovery);
            if attempt + 1 == RECOVERY_PAUSES.len() {
                let script = self.actors.last_mut().and_then(|actor| actor.script.front_mut());
                script
                    .into_iter()
                    .for_each(|(at, _)| *at = recovered.map_or(*at, |it| it.max(*at)));
            }
            self.finish_sessions()?;
            if self.history.records.last().is_none_or(|record| record.early_error().is_none()) {
                break;
            }
        }
        Ok(())
    }
}
