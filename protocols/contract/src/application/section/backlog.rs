//! Critical sections of an open-loop workload that have arrived but not started.

use super::{AppOutput, AppTimer, Application};
use crate::application::Arrivals;
use crate::application::arrivals::{DRAWS, exponential, part};
use crate::contract::{Clock, Reading, WorkEvent};
use crate::id::LockId;
use crate::time::nanos;
use std::time::Duration;

/// The client's queued sections, and the time of the next arrival.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Backlog {
    /// The number of sections that have arrived and not begun.
    waiting: u32,
    /// The number of sections that have arrived in this incarnation of the client.
    arrived: u32,
    /// The next arrival time on the client's clock; `None` until the first arrival is scheduled.
    next: Option<Reading>,
    /// True while it waits for the random value that determines the next interval.
    draws: bool,
    /// The number of the scheduled job that it is running or acquiring the lock for.
    pub(super) job: Option<u64>,
}

/// Returns the lock of the job that an occurrence belongs to. Several jobs take turns.
pub(super) fn lock_of_job(number: u64, jobs: u64) -> LockId {
    LockId(u32::try_from(number % jobs).unwrap_or(0) + 1)
}

impl Application {
    /// Starts scheduling arrivals, if the workload is open-loop.
    pub(super) fn open(&mut self, out: &mut AppOutput) {
        self.backlog = match self.workload.arrivals {
            Arrivals::Closed => None,
            Arrivals::Fixed(_) | Arrivals::Poisson(_) | Arrivals::Scheduled(_) => {
                Some(Box::default())
            }
        };
        if self.backlog.is_some() && self.queue.is_none() {
            out.effects.read_clock(self.clock_of_arrivals());
        }
    }

    /// Returns the clock on which arrivals are scheduled.
    pub(super) fn clock_of_arrivals(&self) -> Clock {
        match self.workload.arrivals {
            Arrivals::Scheduled(_) => Clock::Wall,
            Arrivals::Closed | Arrivals::Fixed(_) | Arrivals::Poisson(_) => Clock::Monotonic,
        }
    }

    /// Handles a clock reading: either a section has arrived, or the first one must be scheduled. A
    /// section that arrived during a pause is late, and the next one may be late too.
    pub(super) fn on_clock_reading(&mut self, now: Reading, out: &mut AppOutput) {
        if let Arrivals::Scheduled(interval) = self.workload.arrivals {
            return self.on_wall_clock_reading(now, interval, out);
        }
        let max = self.workload.sections;
        let Some(backlog) = &mut self.backlog else { return };
        match backlog.next {
            Some(next) if now < next => {
                out.effects.arm_at(AppTimer::Arrival, Clock::Monotonic, next);
                return;
            }
            Some(next) => {
                let late = Duration::from_nanos(now.0 - next.0);
                out.effects.notify(WorkEvent::Arrived { late });
                backlog.waiting += 1;
                backlog.arrived += 1;
            }
            None => backlog.next = Some(now),
        }
        let is_first = backlog.arrived == 0;
        if max.is_some_and(|max| backlog.arrived >= max) {
            self.begin_next(out);
            return;
        }
        match self.workload.arrivals {
            Arrivals::Fixed(interval) if !is_first => self.plan(interval, out),
            Arrivals::Fixed(_) | Arrivals::Poisson(_) => {
                backlog.draws = true;
                out.effects.draw(DRAWS);
            }
            Arrivals::Closed | Arrivals::Scheduled(_) => {}
        }
    }

    /// Returns true if the next draw is for an interval.
    pub(super) fn draws_interval(&self) -> bool {
        self.backlog.as_ref().is_some_and(|backlog| backlog.draws)
    }

    /// Schedules the next arrival from a random value.
    pub(super) fn interval_drawn(&mut self, draw: u32, out: &mut AppOutput) {
        if let Some(backlog) = &mut self.backlog {
            backlog.draws = false;
        }
        match self.workload.arrivals {
            Arrivals::Fixed(interval) => self.plan(part(interval, draw), out),
            Arrivals::Poisson(mean) => self.plan(exponential(mean, draw), out),
            Arrivals::Closed | Arrivals::Scheduled(_) => {}
        }
    }

    /// Schedules the next arrival, this long after the last one was due.
    fn plan(&mut self, interval: Duration, out: &mut AppOutput) {
        if let Some(backlog) = &mut self.backlog
            && let Some(next) = &mut backlog.next
        {
            *next = *next + interval;
            out.effects.arm_at(AppTimer::Arrival, Clock::Monotonic, *next);
        }
        self.begin_next(out);
    }

    /// Begins the oldest waiting section, if the previous one has finished.
    pub(super) fn begin_next(&mut self, out: &mut AppOutput) {
        let is_free = self.is_free();
        if let Some(backlog) = &mut self.backlog
            && is_free
            && backlog.waiting > 0
        {
            backlog.waiting -= 1;
            out.effects.notify(WorkEvent::Begins);
            self.want(out);
        }
    }

    /// Handles a wall-clock reading: either a job is due, or the first one must be scheduled. As in
    /// real schedulers, only the first of the jobs that were missed during a pause runs, and no job
    /// repeats when the clock is set back.
    fn on_wall_clock_reading(&mut self, now: Reading, interval: Duration, out: &mut AppOutput) {
        let is_free = self.is_free();
        let (interval, locks) = (nanos(interval).max(1), u64::from(self.workload.locks.max(1)));
        let Some(backlog) = &mut self.backlog else { return };
        let planned = backlog.next;
        if let Some(next) = planned.filter(|next| now < *next) {
            out.effects.arm_at(AppTimer::Arrival, Clock::Wall, next);
            return;
        }
        let next = Reading((now.0 / interval).saturating_add(1).saturating_mul(interval));
        backlog.next = Some(next);
        out.effects.arm_at(AppTimer::Arrival, Clock::Wall, next);
        let Some(due) = planned else { return };
        let number = due.0 / interval;
        let lock = lock_of_job(number, locks);
        out.effects.notify(WorkEvent::Due { lock, number });
        if is_free {
            self.start_job(lock, number, out);
        }
    }

    /// Requests the lock for an occurrence of a scheduled job.
    pub(super) fn start_job(&mut self, lock: LockId, number: u64, out: &mut AppOutput) {
        if let Some(backlog) = &mut self.backlog {
            backlog.job = Some(number);
        }
        self.wanted.push(lock);
        self.acquire(out);
    }

    /// Reports which job begins, if the section is a job.
    pub(super) fn report_job(&self, out: &mut AppOutput) {
        let number = self.backlog.as_ref().and_then(|backlog| backlog.job);
        if let (Some(number), [lock]) = (number, self.wanted.as_slice()) {
            out.effects.notify(WorkEvent::Runs { lock: *lock, number });
        }
    }

    /// Skips a job whose lock another client holds. Returns false if the section is not a job.
    pub(super) fn skips_job(&mut self, out: &mut AppOutput) -> bool {
        let is_job = self.backlog.as_mut().is_some_and(|backlog| backlog.job.take().is_some());
        if is_job {
            for lock in &self.wanted {
                out.effects.notify(WorkEvent::Skips { lock: *lock });
            }
            self.stop(out);
        }
        is_job
    }
}
