//! Runs that only observe the application.

use super::Driver;
use super::watch::Watch;
use crate::application_test::description::invariant::Test;
use crate::application_test::observation::{Operation, Party};
use locklab_contract::time::Time;
use locklab_driver::RealError;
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

/// The shortest time for which a probe watches after a jump.
const MIN_WATCH: Duration = Duration::from_secs(8);

/// How long the workers run before the first jump.
const BEFORE_JUMPS: Duration = Duration::from_secs(5);

impl Driver<'_> {
    pub(super) fn survey(&mut self, watch: &mut Watch<'_>, end: Time) -> Result<(), RealError> {
        let end = end + self.await_first_starts()?;
        let (steps, entries) = (self.machines.control().steps(), self.history.log.len());
        let least = self.end_of_faults() + self.application.file.duration.unwrap_or_default();
        while self.now() < end.max(least) && !self.are_workers_done() {
            let is_spent = self.is_spent(steps, entries)
                || self.history.workers.iter().all(|it| it.is_absent || it.starts > SURVEY_STARTS)
                || self.history.workers.iter().any(|it| it.starts > 3 * SURVEY_STARTS);
            let cannot_start = self
                .history
                .broken_worker(self.application)
                .is_some_and(|(_, it)| it.failures >= SURVEY_STARTS);
            if cannot_start || is_spent && self.now() > least {
                break;
            }
            self.advance_with_checks(watch, self.now() + Duration::from_millis(500))?;
        }
        Ok(())
    }

    /// Runs until shortly after an operation from `from` on satisfies `is_enough`, at most until `end`.
    pub(super) fn seek(
        &mut self,
        from: Time,
        end: Time,
        is_enough: &dyn Fn(&Operation) -> bool,
    ) -> Result<(), RealError> {
        let limit = self.machines.control().steps() + SEEK_STEPS;
        while self.now() < end
            && self.machines.control().steps() < limit
            && self.history.log.len() < SEEK_ENTRIES
            && !self.are_workers_done()
        {
            let known = self.history.operations().len();
            self.advance(self.now() + Duration::from_secs(1))?;
            if self.history.operations()[known..].iter().filter(|it| it.at >= from).any(is_enough) {
                return self.advance(self.now() + AFTER_WORK);
            }
        }
        Ok(())
    }

    /// Moves the clocks ahead. If the programs do not survive that, the history says why.
    pub(super) fn probe(&mut self) -> Result<(), RealError> {
        self.await_first_starts()?;
        self.advance(self.now() + BEFORE_JUMPS)?;
        let mut skipped = Duration::ZERO;
        for (target, length) in JUMPS {
            let shown = self.machines.world().now().since(Time::ZERO) + skipped;
            let jump = Duration::from_secs(target).saturating_sub(shown);
            self.machines.world().advance_clocks(jump);
            skipped += jump;
            self.history.jumps.push(self.now());
            self.history.probe_failure = match self.observe_jump(Duration::from_secs(length)) {
                Err(RealError::Stopped) => return Err(RealError::Stopped),
                Err(error) => Some(error.to_string()),
                Ok(()) => self.fatal_failure(),
            };
            if self.history.probe_failure.is_some() {
                break;
            }
        }
        Ok(())
    }

    /// Runs for this long after a jump. A busy application is watched only until just after the whole hour.
    fn observe_jump(&mut self, length: Duration) -> Result<(), RealError> {
        let (steps, entries) = (self.machines.control().steps(), self.history.log.len());
        let least = self.now() + MIN_WATCH + self.application.file.longest_schedule();
        let end = self.now() + length;
        while self.now() < end && (self.now() < least || !self.is_spent(steps, entries)) {
            self.advance(self.now() + Duration::from_millis(500))?;
        }
        Ok(())
    }

    /// How a worker has failed since the last jump, if none of its copies will run again.
    fn fatal_failure(&self) -> Option<String> {
        let since = *self.history.jumps.last()?;
        let is_gone = |index| self.has_failed_for_good(index, since);
        let index = self.copies(None).find(|index| self.copies(Some(*index)).all(is_gone))?;
        let name = &self.application.workers[index].0;
        Some(format!("{name} fails: {}", self.history.workers[index].last_failure))
    }

    /// Whether a survey that began at these counts has reached its limits.
    fn is_spent(&mut self, steps: u64, entries: usize) -> bool {
        self.machines.control().steps() - steps > SURVEY_STEPS
            || self.history.log.len() - entries > SURVEY_ENTRIES
    }

    /// Runs each check once, and keeps only what it has read.
    pub(super) fn learn_focus(&mut self) -> Result<(), RealError> {
        if self.history.broken_worker(self.application).is_some() {
            return Ok(());
        }
        let (length, operations) = (self.history.log.len(), self.history.operations().len());
        for invariant in &self.application.file.invariants {
            if let Test::Answers(url) = &invariant.test {
                let count = self.count_answers(url)?;
                self.history.answering.insert(invariant.name.clone(), count);
            } else {
                let known = self.history.check_recorder.operations().len();
                self.check(invariant)?;
                let mut own = self.history.check_recorder.operations().iter().skip(known);
                if own.any(|it| it.route.party == Party::Worker) {
                    self.history.asks_worker.insert(invariant.name.clone());
                }
            }
        }
        let _kept_in_the_history = self.count()?;
        self.history.log.truncate(length);
        self.history.recorder.truncate(operations);
        Ok(())
    }
}
