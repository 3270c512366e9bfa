//! Looks for signs in the traffic of a run, and turns those that prove a bug into verdicts.

use super::Driver;
use crate::application_test::checking::claims::{CHECKS, applies, describe, is_violation, kind_of};
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::config::Delivery;
use crate::application_test::observation::Party;
use crate::application_test::observation::claims::{Health, Kind, Scene, Sign, Strength};
use crate::application_test::running::Fault;
use crate::campaign::fault::Action;
use locklab_driver::RealError;
use std::time::Duration;

/// How long a run waits for the end of a sign that can only become a warning.
const WARNING_WAIT: Duration = Duration::from_secs(120);

impl Driver<'_> {
    /// Whether a fault may cost a worker its claims although the program is correct. A crash ends a
    /// process, and a stop or a slow endpoint leaves the worker able to renew them.
    fn disturbs(&self, fault: &Fault, worker: usize) -> bool {
        match fault.action {
            Action::Crash | Action::PowerOff | Action::Stop | Action::Deploy(_) => false,
            Action::Delay(_) | Action::Error if self.party(fault.peer).1 != Party::Server => false,
            action => fault.worker == worker || ["server", "clock"].contains(&action.kind()),
        }
    }

    pub(super) fn signs(&self) -> Vec<Sign> {
        let Some(norm) = &self.norm else { return Vec::new() };
        let workers = self.history.workers.iter().enumerate().map(|(index, worker)| {
            let disturbances = self.case.faults.iter().filter(|it| self.disturbs(it, index));
            Health {
                exits: worker.exits.clone(),
                running_since: worker.running_since(),
                disturbed_from: disturbances.map(Fault::start).min(),
            }
        });
        let (operations, healed) = (self.history.operations(), self.history.healed);
        let is_at_least_once = self.application.file.delivery == Some(Delivery::AtLeastOnce);
        let (workers, now) = (workers.collect(), self.now());
        let mut signs = norm.signs(&Scene { operations, workers, healed, now, is_at_least_once });
        // The work may depend on a worker that its supervisor is not meant to restart.
        let is_lost = |index: usize| {
            self.has_ended(index)
                && self.history.workers[index].exits.last().is_some_and(|it| it.is_crash)
        };
        let is_staffed = !self.copies(None).any(|it| self.copies(Some(it)).all(is_lost));
        let checks_work = applies(self.application, norm, Kind::Stall);
        signs.retain(|it| match it.kind {
            Kind::Stall => is_staffed && checks_work,
            Kind::Orphan => is_staffed,
            Kind::Repetition => applies(self.application, norm, it.kind),
            _ => true,
        });
        signs
    }

    /// How long a sign must last, after the other checks.
    fn patience(&self, sign: &Sign) -> Duration {
        match sign.strength {
            _ if !sign.may_end() => Duration::ZERO,
            _ if is_violation(self.application, sign) => self.recovery_time(),
            Strength::Hint => Duration::ZERO,
            _ => self.recovery_time().min(WARNING_WAIT),
        }
    }

    /// Records the signs. If the case checks them, and no other check is violated, they first get time to end.
    pub(super) fn check_claims(&mut self) -> Result<(), RealError> {
        let Some(norm) = self.norm.clone() else { return Ok(()) };
        let history = &self.history;
        let is_checked = self.case.checks_claims
            && history.verdicts.keys().all(|it| history.violation(it).is_none());
        let (start, mut signs) = (self.now(), self.signs());
        while let Some(patience) = signs.iter().map(|it| self.patience(it)).max()
            && is_checked
            && self.now() < start + patience
        {
            let interval = self.now().since(start).max(patience / 16);
            self.advance((self.now() + interval).min(start + patience))?;
            signs = self.signs();
        }
        let application = self.application;
        for (name, kind) in CHECKS.into_iter().filter(|it| kind_of(application, it.0).is_some()) {
            let sign = signs.iter().find(|it| it.kind == kind && is_violation(application, it));
            let verdict = match sign {
                Some(sign) if is_checked => Verdict::Violated(describe(
                    application,
                    self.history.operations(),
                    sign,
                    self.now(),
                )),
                None if applies(application, &norm, kind) => Verdict::Held,
                _ => continue,
            };
            self.conclude(self.operator(), name, verdict);
        }
        let disturbances = self.case.faults.iter().filter(|it| self.disturbs(it, it.worker));
        self.history.disturbed_from = disturbances.map(Fault::start).min();
        self.history.signs = signs;
        Ok(())
    }
}
