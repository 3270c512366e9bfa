//! Checks the watched invariants while workers are halted, to see which states are a part of the work.
//!
//! A worker that a check asks must run to answer it. Its work stays halted all the same, because the
//! servers and endpoints refuse its changes.

use super::Driver;
use super::starts::Start;
use super::watch::Watch;
use crate::application_test::checking::outcome::Verdict;
use crate::application_test::description::invariant::Invariant;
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

/// The waits for a worker that does not answer a check, in milliseconds. It may have been halted
/// before it could listen, or have exited because of a refusal.
const WAITS: [u64; 7] = [100, 200, 300, 400, 700, 1500, 5000];
const MAX_WAIT: Duration = Duration::from_secs(15);

/// Which requests of the workers the servers and endpoints refuse.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Refusal {
    Nothing,
    Changes,
    Everything,
}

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
        self.refusal = Refusal::Changes;
        self.check_halted(self.watched())?;
        self.machines.world().advance_clocks(LONG_HALT);
        self.check_halted(self.watched())?;
        // A worker that has lost its servers may say so in a proper answer, which is no damage either.
        self.refusal = Refusal::Everything;
        let mut served = self.watched();
        served.retain(|it| self.history.served_while_halted.contains(&it.name));
        self.check_halted(served)
    }

    fn sample_writes(&mut self, end: Time) -> Result<(), RealError> {
        for _ in 0..=SAMPLED_WRITES {
            self.halted = (0..self.history.workers.len()).collect();
            self.check_halted(self.watched())?;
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

    fn check_halted(&mut self, invariants: Vec<&Invariant>) -> Result<(), RealError> {
        self.next_command = Start::AtOnce;
        for invariant in invariants {
            if self.history.lapses.contains_key(&invariant.name) {
                continue;
            }
            let start = self.now();
            let mut verdict = self.check(invariant)?;
            for wait in WAITS {
                let Some(slot) = self.silent_worker else { break };
                self.history.asks_worker.insert(invariant.name.clone());
                if self.refusal != Refusal::Changes || self.now().since(start) > MAX_WAIT {
                    break;
                }
                self.wake(slot);
                self.advance(self.now() + Duration::from_millis(wait))?;
                verdict = self.check(invariant)?;
            }
            let has_asked = !std::mem::take(&mut self.serving).is_empty();
            let why = match verdict {
                _ if self.silent_worker.is_some() => continue,
                Verdict::Violated(why) => why,
                Verdict::Failed(why) if !has_asked && self.now().since(start) > BLOCKED => why,
                Verdict::Held if has_asked => {
                    self.history.served_while_halted.insert(invariant.name.clone());
                    continue;
                }
                _ => continue,
            };
            self.history.lapses.insert(invariant.name.clone(), (self.now(), why));
        }
        Ok(())
    }

    /// Lets the node in a slot run for the current check, if it is a halted worker.
    pub(super) fn wake(&mut self, slot: usize) {
        let worker = slot.checked_sub(self.application.slot(0));
        if worker.is_some_and(|it| self.halted.contains(&it) && self.serving.insert(it)) {
            self.machines.control().resume(slot);
        }
    }

    /// Pauses the halted workers, including those that have just been started.
    pub(super) fn enforce_halts(&mut self) {
        for worker in self.halted.iter().filter(|it| !self.serving.contains(it)) {
            self.machines.control().pause(self.application.slot(*worker));
        }
    }
}
