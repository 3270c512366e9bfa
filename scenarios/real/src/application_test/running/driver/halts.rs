//! Checks the watched invariants while workers are halted, to see which states are a part of the work.

use super::Driver;
use super::starts::Start;
use super::watch::Watch;
use crate::application_test::checking::outcome::Verdict;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use std::time::Duration;

/// The number of writes after which the invariants are sampled.
const SAMPLED_WRITES: u32 = 32;

/// How long the other workers go on without one. That exceeds the longest standard fault.
const ABSENCE: Duration = Duration::from_secs(400);

/// How long halted workers seem to stay away.
const LONG_HALT: Duration = Duration::from_secs(7500);

/// A check that gives up after this long has waited for a halted worker.
const BLOCKED: Duration = Duration::from_secs(1);

/// How the workers of a run without faults are halted.
#[derive(Clone, Copy)]
pub(crate) enum Halt {
    /// All of them, for the length of the checks: at first, and after each write until this time.
    AfterWrites(Time),
    /// All of them, at this time and for long.
    At(Time),
    /// All copies of the worker with this position in the file, as soon as every worker may start.
    Worker(usize),
}

impl Driver<'_> {
    /// Records a lapse for each watched invariant that fails.
    pub(super) fn halt(&mut self, how: Halt) -> Result<(), RealError> {
        match how {
            Halt::AfterWrites(end) => return self.sample_writes(end),
            Halt::At(time) => self.advance(time)?,
            Halt::Worker(position) => {
                self.await_first_starts()?;
                let workers = self.application.workers.iter().enumerate();
                self.halted = workers.filter(|it| it.1.1 == position).map(|it| it.0).collect();
                self.survey(&mut Watch::default(), self.now() + ABSENCE)?;
            }
        }
        self.halted = (0..self.history.workers.len()).collect();
        // The requests in flight still arrive.
        self.advance(self.now() + Duration::from_millis(100))?;
        self.check_halted()?;
        self.machines.world().advance_clocks(LONG_HALT);
        self.check_halted()
    }

    fn sample_writes(&mut self, end: Time) -> Result<(), RealError> {
        for _ in 0..=SAMPLED_WRITES {
            self.halted = (0..self.history.workers.len()).collect();
            self.check_halted()?;
            for worker in std::mem::take(&mut self.halted) {
                self.machines.control().resume(self.application.slot(worker));
            }
            while self.now() < end && !self.has_unchecked_write {
                self.tick(end)?;
            }
            let is_decided = self.history.lapses.len() == self.case.watched.len();
            if is_decided || !std::mem::take(&mut self.has_unchecked_write) {
                break;
            }
        }
        Ok(())
    }

    fn check_halted(&mut self) -> Result<(), RealError> {
        self.next_command = Start::AtOnce;
        for invariant in self.watched() {
            if self.history.lapses.contains_key(&invariant.name) {
                continue;
            }
            let start = self.now();
            let why = match self.check(invariant)? {
                Verdict::Violated(why) => why,
                Verdict::Failed(why) if self.now().since(start) > BLOCKED => why,
                _ => continue,
            };
            self.history.lapses.insert(invariant.name.clone(), (self.now(), why));
        }
        Ok(())
    }

    /// Pauses the halted workers, including those that have just been started.
    pub(super) fn enforce_halts(&mut self) {
        for worker in &self.halted {
            self.machines.control().pause(self.application.slot(*worker));
        }
    }
}
