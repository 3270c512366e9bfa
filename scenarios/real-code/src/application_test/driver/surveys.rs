//! Runs that only observe the application.

use super::Driver;
use super::checks::Periodic;
use crate::RealError;
use crate::application_test::application::Application;
use crate::application_test::traffic::Message;
use locklab_protocols::time::Time;
use std::time::Duration;

/// The limits on the work of a survey: engine steps, entries, and starts of one worker.
const SURVEY_STEPS: u64 = 400_000;
const SURVEY_ENTRIES: usize = 6_000;
const SURVEY_STARTS: u32 = 4;

/// The limits on the wait for rare work: engine steps and entries.
const SEEK_STEPS: u64 = 3_000_000;
const SEEK_ENTRIES: usize = 120_000;

/// How long a run continues after the work that it has waited for.
const AFTER_WORK: Duration = Duration::from_secs(10);

/// The seconds from the start of the world to the targets of a probe's jumps, and for how many seconds
/// it then watches. The first shows how the workers react to any jump. The others end just before a whole
/// hour, and before the midnight that begins a week and a month.
const JUMPS: [(u64, u64); 3] = [(157, 15), (7_195, 70), (1_439_995, 70)];

/// How long the workers run before the first jump.
const BEFORE_JUMPS: Duration = Duration::from_secs(5);

impl Driver<'_> {
    pub(super) fn survey(
        &mut self,
        periodic: &mut [Periodic<'_>],
        end: Time,
    ) -> Result<(), RealError> {
        let (steps, entries) = (self.machines.control().steps(), self.history.log.len());
        let least = self.end_of_faults() + self.application.file.duration.unwrap_or_default();
        while self.now() < end.max(least) && !self.are_workers_done() {
            let is_spent = self.machines.control().steps() - steps > SURVEY_STEPS
                || self.history.log.len() - entries > SURVEY_ENTRIES
                || self.history.workers.iter().all(|it| it.is_absent || it.starts > SURVEY_STARTS)
                || self.history.workers.iter().any(|it| it.starts > 3 * SURVEY_STARTS);
            let cannot_start = self
                .history
                .broken_worker(self.application)
                .is_some_and(|(_, it)| it.failures >= SURVEY_STARTS);
            if cannot_start || is_spent && self.now() > least {
                break;
            }
            self.advance_with_checks(periodic, self.now() + Duration::from_millis(500))?;
        }
        Ok(())
    }

    pub(super) fn seek(
        &mut self,
        from: Time,
        end: Time,
        is_wanted: fn(&Application, &Message) -> bool,
    ) -> Result<(), RealError> {
        let limit = self.machines.control().steps() + SEEK_STEPS;
        while self.now() < end
            && self.machines.control().steps() < limit
            && self.history.log.len() < SEEK_ENTRIES
            && !self.are_workers_done()
        {
            let known = self.history.log.len();
            self.advance(self.now() + Duration::from_secs(1))?;
            let new = self.history.messages().rev().take(self.history.log.len() - known);
            if new.filter(|it| it.sent >= from).any(|it| is_wanted(self.application, it)) {
                return self.advance(self.now() + AFTER_WORK);
            }
        }
        Ok(())
    }

    pub(super) fn probe(&mut self) -> Result<(), RealError> {
        self.advance(self.now() + BEFORE_JUMPS)?;
        let mut skipped = Duration::ZERO;
        for (target, length) in JUMPS {
            let shown = self.machines.world().now().since(Time::ZERO) + skipped;
            let jump = Duration::from_secs(target).saturating_sub(shown);
            self.machines.world().advance_clocks(jump);
            skipped += jump;
            self.history.jumps.push(self.now());
            match self.survey(&mut [], self.now() + Duration::from_secs(length)) {
                Err(RealError::Stopped) => return Err(RealError::Stopped),
                // A program may not survive a jump, or may repeat a job for every missed period.
                Err(_) => break,
                Ok(()) => {}
            }
        }
        Ok(())
    }

    /// Runs each check once, and keeps only what it has read.
    pub(super) fn learn_focus(&mut self) -> Result<(), RealError> {
        if self.history.broken_worker(self.application).is_some() {
            return Ok(());
        }
        let length = self.history.log.len();
        for invariant in &self.application.file.invariants {
            self.check(invariant)?;
        }
        let _kept_in_the_history = self.count()?;
        self.history.log.truncate(length);
        Ok(())
    }
}
