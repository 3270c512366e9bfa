//! Finds out whether the workers and their work come back after the faults.

use super::Driver;
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::config::RECOVERY;
use crate::application_test::description::ticks::duration;
use crate::application_test::running::Fault;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use std::collections::BTreeSet;
use std::time::Duration;

/// How often a worker must fail in a row to be in a crash loop.
const CRASH_LOOP: usize = 3;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

impl Driver<'_> {
    /// How long a check may go on failing. A client that doubles its delay after each failed attempt,
    /// as gRPC's nearly does, can need as long as the outage has lasted to notice its end.
    pub(super) fn recovery_time(&self) -> Duration {
        let is_outage = |it: &&Fault| matches!(it.action.kind(), "server" | "partition");
        let outages = self.case.faults.iter().filter(is_outage).map(Fault::outage);
        let backoff =
            if self.application.file.recovery.is_none() { outages.sum() } else { Duration::ZERO };
        duration(self.case.recovery_ms).max(backoff)
    }

    /// The present workers with the command of this one, or all of them.
    pub(super) fn copies(&self, of: Option<usize>) -> impl Iterator<Item = usize> {
        let workers = &self.application.workers;
        let present = (0..workers.len()).filter(|index| !self.history.workers[*index].is_absent);
        present.filter(move |index| of.is_none_or(|of| workers[of].1 == workers[*index].1))
    }

    /// Waits for the restarts that are due, because a supervisor does not know that a fault has ended.
    pub(super) fn await_restarts(&mut self) -> Result<(), RealError> {
        let last =
            self.copies(None).filter_map(|index| self.history.workers[index].restart_at).max();
        self.advance(last.unwrap_or_default())
    }

    /// A worker whose starts since `healed` have failed, as have those of all with its command, and the
    /// fewest such failures among them. A standby may exit while another copy works.
    pub(super) fn failing_worker(&self, healed: Time) -> Option<(usize, usize)> {
        self.copies(None).find_map(|index| {
            let failures =
                self.copies(Some(index)).map(|copy| self.failures_since(copy, healed)).min()?;
            (failures > 0).then_some((index, failures))
        })
    }

    /// A worker whose supervisor has given up on all its copies.
    pub(super) fn abandoned_worker(&self) -> Option<usize> {
        let is_abandoned = |index: usize| self.history.workers[index].is_abandoned;
        self.copies(None).find(|index| self.copies(Some(*index)).all(is_abandoned))
    }

    /// The built-in check that no worker fails at every start.
    pub(super) fn check_recovery(&mut self, healed: Time) -> Result<(), RealError> {
        // The application may have a check of its own with this name.
        if self.case.faults.is_empty() || self.history.verdicts.contains_key(RECOVERY) {
            return Ok(());
        }
        let deadline = healed + duration(self.case.settle_ms) + self.recovery_time();
        let mut verdict = Verdict::Held;
        while let Some((index, failures)) = self.failing_worker(healed) {
            // A backoff must not use up the time, so only a start after the deadline decides.
            if failures >= CRASH_LOOP && self.failures_since(index, deadline) > 0 {
                let (name, why) =
                    (&self.application.workers[index].0, &self.history.workers[index].last_failure);
                verdict = Verdict::Violated(format!("{name} fails at every start ({why})"));
                break;
            }
            self.advance(self.now() + POLL_INTERVAL)?;
        }
        if let Some(index) = self.abandoned_worker() {
            let (name, why) =
                (&self.application.workers[index].0, &self.history.workers[index].last_failure);
            let limit = self
                .application
                .spec(index)
                .max_restarts
                .map_or("systemd's start limit", |_| "its `max_restarts`");
            verdict = Verdict::Violated(format!("{name} reaches {limit}, and stays down ({why})"));
        }
        self.history.verdicts.insert(RECOVERY.to_owned(), (self.now(), verdict));
        Ok(())
    }

    /// Waits for work that recurs without faults, but has not been seen lately. Returns true if there
    /// was some, because an invariant about recent work may then have ceased to hold.
    pub(super) fn await_recurring_work(&mut self) -> Result<bool, RealError> {
        let (start, lately) = (self.now(), duration(self.case.settle_ms) / 2);
        let deadline = start + self.recovery_time() * 2;
        let is_missing = |driver: &Self| {
            let operations = driver.history.operations().iter();
            let recent = operations.filter(|it| it.end() + lately >= start);
            // Older cases have the labels of replies.
            let labels =
                recent.flat_map(|it| [it.success_label(), it.conclusion().map(|it| &it.label)]);
            let seen = BTreeSet::from_iter(labels.flatten());
            driver.case.recurring.iter().any(|label| !seen.contains(label))
        };
        while self.now() < deadline && is_missing(self) {
            self.advance(self.now() + lately.max(POLL_INTERVAL))?;
        }
        Ok(self.now() > start)
    }
}
