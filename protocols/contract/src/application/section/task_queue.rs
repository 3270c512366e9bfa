//! [`Scheduler::TaskQueue`](crate::application::Scheduler::TaskQueue): scheduled jobs that share
//! one thread.
//!
//! Occurrences are numbered by the multiple of the interval at which they are due, and belong to
//! the jobs in turn. Each job has one pending occurrence, except while it runs.

use super::backlog::lock_of_job;
use super::{AppOutput, AppTimer, Application};
use crate::application::Arrivals;
use crate::contract::{Clock, Reading, WorkEvent};
use crate::time::nanos;
use std::collections::BTreeSet;

/// The maximum number of missed occurrences that are reported after one run.
const MAX_MISSED: usize = 256;

/// The pending occurrences of an application's jobs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct TaskQueue {
    /// The monotonic deadline and the number of each pending occurrence.
    pending: BTreeSet<(Reading, u64)>,
    /// The occurrence that started last, until its job is scheduled again.
    running: Option<u64>,
    /// The last reading of the wall clock.
    wall: Reading,
}

impl TaskQueue {
    /// Schedules the next occurrence of each job that has none.
    fn schedule(&mut self, now: Reading, interval: u64, jobs: u64, out: &mut AppOutput) {
        let (wall, current) = (self.wall.0, self.wall.0 / interval);
        let entry = |number: u64| {
            let delay = number.saturating_mul(interval).saturating_sub(wall);
            (Reading(now.0.saturating_add(delay)), number)
        };
        if let Some(last) = self.running.take() {
            let missed = current.saturating_sub(last) / jobs;
            let after = |periods: u64| last.saturating_add(periods * jobs);
            for number in (1..=missed).map(after).take(MAX_MISSED) {
                out.effects.notify(WorkEvent::Due { lock: lock_of_job(number, jobs), number });
            }
            self.pending.insert(entry(after(missed + 1)));
        } else if self.pending.is_empty() {
            self.pending.extend((1..=jobs).map(|ahead| entry(current.saturating_add(ahead))));
        }
    }
}

impl Application {
    /// Reads both clocks, for [`poll_queue`](Self::poll_queue).
    pub(super) fn wake_queue(out: &mut AppOutput) {
        out.effects.read_clock(Clock::Wall);
        out.effects.read_clock(Clock::Monotonic);
    }

    /// Starts the earliest occurrence if it is due, and otherwise sleeps until it is.
    pub(super) fn poll_queue(&mut self, clock: Clock, now: Reading, out: &mut AppOutput) {
        let Arrivals::Scheduled(interval) = self.workload.arrivals else { return };
        let (is_free, jobs) = (self.is_free(), u64::from(self.workload.locks.max(1)));
        let Some(queue) = self.queue.as_mut().filter(|_| is_free) else { return };
        if clock == Clock::Wall {
            queue.wall = now;
            return;
        }
        queue.schedule(now, nanos(interval).max(1), jobs, out);
        let Some((deadline, number)) = queue.pending.first().copied() else { return };
        if now < deadline {
            return out.effects.arm_at(AppTimer::Arrival, Clock::Monotonic, deadline);
        }
        queue.pending.pop_first();
        queue.running = Some(number);
        let lock = lock_of_job(number, jobs);
        out.effects.notify(WorkEvent::Due { lock, number });
        self.start_job(lock, number, out);
    }
}
