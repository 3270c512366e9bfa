//! Continues a run after its final checks, to see whether a violation ends.

use super::Driver;
use crate::application_test::checking::claims::kind_of;
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::config::{PROGRESS, RECOVERY};
use crate::application_test::description::invariant::Invariant;
use crate::application_test::observation::Effect;
use crate::application_test::running::history::Retries;
use locklab_driver::RealError;
use std::time::Duration;

/// How often the limits of a wait are tested.
const SLICE: Duration = Duration::from_secs(5);

/// A write to what the checks read is worth a check if there was none for this long.
const QUIET: Duration = Duration::from_secs(30);

/// A recovery can have several stages, each with its own timer, so the clocks jump in as many parts.
const JUMPS: u32 = 2;

/// The workers first run on, within three limits. Then all clocks are moved ahead.
#[derive(Clone, Copy, Default)]
pub(crate) struct Continuation {
    /// The time since the end of the faults.
    pub(crate) wait: Duration,
    /// The engine's further steps, and the further starts of workers, which take few steps.
    pub(crate) steps: u64,
    pub(crate) starts: u32,
    pub(crate) jump: Duration,
}

impl<'a> Driver<'a> {
    fn invariant(&self, name: &str) -> Option<&'a Invariant> {
        self.application.file.invariants.iter().find(|it| it.name == name)
    }

    /// Whether the violation of a check only means that something has not happened yet.
    fn may_end(&self, name: &str) -> bool {
        match self.invariant(name) {
            Some(invariant) => invariant.can_heal() && invariant.every.is_none(),
            None if name == RECOVERY => {
                self.abandoned_worker().is_none()
                    && !self.copies(None).any(|it| self.is_waiting(it))
            }
            None if let Some(kind) = kind_of(self.application, name) => {
                self.history.signs.iter().any(|it| it.kind == kind && it.may_end())
            }
            None => name == PROGRESS && self.application.file.progress.is_some(),
        }
    }

    /// Records how long the violations that may still end have lasted.
    pub(super) fn record_retries(&mut self) {
        let history = &self.history;
        let names = history.verdicts.keys().filter(|it| history.violation(it).is_some());
        let retries = Retries { waited: self.now().since(history.healed), ..Retries::default() };
        let open = names.filter(|it| self.may_end(it)).map(|it| (it.clone(), retries.clone()));
        self.history.retries = open.collect();
    }

    /// `count` is the amount of finished work at the end of the final checks.
    fn attempt(
        &mut self,
        name: &str,
        count: Option<f64>,
        retries: &mut Retries,
    ) -> Result<(), RealError> {
        retries.has_held = match self.invariant(name) {
            Some(invariant) => match self.check(invariant)? {
                Verdict::Violated(reason) => {
                    retries.reason = reason;
                    false
                }
                verdict => verdict == Verdict::Held,
            },
            None if name == RECOVERY => {
                self.failing_worker(self.history.healed).is_none()
                    && self.abandoned_worker().is_none()
            }
            None if let Some(kind) = kind_of(self.application, name) => {
                self.signs().iter().all(|it| it.kind != kind)
            }
            None => self.count()?.and_then(Result::ok) > count,
        };
        Ok(())
    }

    /// Continues the run, and records in its [`Retries`] whether a check comes to hold.
    pub(super) fn continue_run(&mut self, name: &str, how: Continuation) -> Result<(), RealError> {
        let mut retries = self.history.retries.get(name).cloned().unwrap_or_default();
        let result = self.retry(name, how, &mut retries);
        self.history.retries.insert(name.to_owned(), retries);
        // Programs that do not survive the wait or the jump have not recovered.
        match result {
            Err(RealError::Stopped) => result,
            _ => Ok(()),
        }
    }

    fn retry(
        &mut self,
        name: &str,
        how: Continuation,
        retries: &mut Retries,
    ) -> Result<(), RealError> {
        let count = self.history.progress;
        let healed = self.history.healed;
        let last_step = self.machines.control().steps() + how.steps;
        let last_start = self.starts() + how.starts;
        let mut due = retries.waited * 2;
        let mut last_write = self.now();
        let mut is_over = retries.waited >= how.wait;
        self.has_unchecked_write = false;
        while !is_over {
            self.advance_unrecorded(SLICE)?;
            let waited = self.now().since(healed);
            is_over = waited >= how.wait
                || self.machines.control().steps() >= last_step
                || self.starts() >= last_start;
            if is_over || waited >= due {
                self.attempt(name, count, retries)?;
                retries.waited = waited;
                due = waited * 3 / 2;
                is_over |= retries.has_held;
            }
            if std::mem::take(&mut self.has_unchecked_write)
                && self.now().since(std::mem::replace(&mut last_write, self.now())) > QUIET
            {
                due = waited;
            }
        }
        if retries.has_held || how.jump.is_zero() {
            return Ok(());
        }
        // The workers' own requests may show a timeout that is longer than the usual ones.
        let requests = self.history.operations().iter().map(|it| &it.request);
        let changes = requests.filter(|it| it.effect == Effect::Change);
        let timeout = changes.filter_map(|it| it.long_timeout).max();
        for jump in [how.jump].into_iter().chain(timeout) {
            for _ in 0..JUMPS {
                self.machines.world().advance_clocks(jump / JUMPS);
                self.advance_unrecorded(self.time_to_react())?;
            }
            self.attempt(name, count, retries)?;
            retries.jump += jump;
            if retries.has_held {
                break;
            }
        }
        Ok(())
    }

    /// How long the workers get after a jump. Their timers have all expired, but not their supervisor's.
    fn time_to_react(&self) -> Duration {
        QUIET + self.application.file.longest_schedule() * 2
    }

    fn starts(&self) -> u32 {
        self.history.workers.iter().map(|it| it.starts).sum()
    }

    /// Nobody reads the messages of a continuation, and they must not count against the run's limit.
    fn advance_unrecorded(&mut self, length: Duration) -> Result<(), RealError> {
        self.history.log.drain(..self.history.log.len().saturating_sub(1));
        self.advance(self.now() + length)
    }
}
