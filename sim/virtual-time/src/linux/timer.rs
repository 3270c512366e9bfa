//! Deadlines on a node's clocks, alarms, and timer descriptors.

use super::abi::EPOCH_SECONDS;
use super::file::FileKind;
use super::kernel::{Kernel, Node, Task};
use super::process::INIT;
use crate::{Clocks, NodeId, Time};
use locklab_contract::contract::{Clock, Reading};

pub(super) const SECOND: u64 = 1_000_000_000;

/// The least time between two checks of a node's timers, which bounds the cost of a tiny interval.
const TIMER_SLACK: u64 = 50_000;

/// What guests see in addition to the reading of the simulator's clock. Each read adds a
/// nanosecond, so that no two are equal.
fn offset(node: &Node, clock: Clock) -> i64 {
    const _: () = assert!(EPOCH_SECONDS == crate::START_OF_WALL_CLOCK.as_secs());
    let epoch = EPOCH_SECONDS * SECOND - Clocks::default().read(Clock::Wall, Time::ZERO).0;
    let fixed = match clock {
        Clock::Monotonic => node.machine.monotonic_offset,
        Clock::Wall => epoch as i64 + node.machine.wall_offset,
    };
    fixed + node.clock_reads as i64
}

/// A reading of one of a node's clocks, as guests see it. When that is depends on later faults.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deadline {
    pub(super) clock: Clock,
    pub(super) reading: u64,
}

/// A one-shot or periodic timer.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Timer {
    pub(super) deadline: Option<Deadline>,
    /// The period in nanoseconds, or 0.
    pub(super) interval: u64,
}

impl Timer {
    /// Returns how often it has expired, and moves it past those times.
    fn expire(&mut self, node: &Node, now: Time) -> u64 {
        let Some(deadline) = &mut self.deadline else { return 0 };
        let reading = read(node, deadline.clock, now);
        let Some(late) = reading.checked_sub(deadline.reading) else { return 0 };
        let Some(missed) = late.checked_div(self.interval) else {
            self.deadline = None;
            return 1;
        };
        deadline.reading = (reading - late % self.interval).saturating_add(self.interval);
        missed + 1
    }
}

fn read(node: &Node, clock: Clock, now: Time) -> u64 {
    node.clocks.read(clock, now).0.saturating_add_signed(offset(node, clock))
}

impl Kernel {
    pub(super) fn read_clock(&self, node: NodeId, clock: Clock) -> u64 {
        self.read_clock_at(node, clock, self.now)
    }

    pub(super) fn read_clock_at(&self, node: NodeId, clock: Clock, time: Time) -> u64 {
        read(&self.nodes[node.0], clock, time)
    }

    /// The deadline so many nanoseconds from now. Relative timeouts ignore wall clock jumps.
    pub(super) fn deadline_in(&self, node: NodeId, nanos: u64) -> Deadline {
        let clock = Clock::Monotonic;
        Deadline { clock, reading: self.read_clock(node, clock).saturating_add(nanos) }
    }

    /// The nanoseconds until a deadline, on its own clock.
    pub(super) fn remaining(&self, node: NodeId, deadline: Deadline) -> u64 {
        deadline.reading.saturating_sub(self.read_clock(node, deadline.clock))
    }

    /// When a deadline is reached if the clocks keep their rate, or `None` for never.
    pub(super) fn due(&self, node: NodeId, deadline: Deadline) -> Option<Time> {
        let node = &self.nodes[node.0];
        let reading = deadline.reading.saturating_add_signed(-offset(node, deadline.clock));
        node.clocks.due(deadline.clock, Reading(reading))
    }

    /// Fires a node's expired timers and schedules the next check.
    pub(super) fn check_timers(&mut self, node: NodeId) {
        let (machine, now) = (&self.nodes[node.0], self.now);
        let (mut deadlines, mut alarmed, mut has_fired) = (Vec::new(), Vec::new(), false);
        for (&pid, process) in self.processes.iter_mut().filter(|(_, it)| it.node == node) {
            if process.alarm.expire(machine, now) > 0 {
                alarmed.push(pid);
            }
            deadlines.extend(process.alarm.deadline);
        }
        for file in self.files.values_mut().filter(|file| file.node == node) {
            if let FileKind::Timer { timer, expirations, .. } = &mut file.kind {
                let count = timer.expire(machine, now);
                *expirations += count;
                file.changes += count;
                has_fired |= count > 0;
                deadlines.extend(timer.deadline);
            }
        }
        alarmed.into_iter().for_each(|pid| self.signal_process(pid, libc::SIGALRM, INIT));
        if has_fired {
            self.notify(node);
        }
        let scheduled = self.nodes[node.0].timer_check.filter(|&at| at > now);
        let earliest = deadlines.into_iter().filter_map(|it| self.due(node, it)).min();
        if let Some(next) = earliest.map(|at| at.max(Time(now.0.saturating_add(TIMER_SLACK))))
            && scheduled.is_none_or(|at| next < at)
        {
            self.nodes[node.0].timer_check = Some(next);
            self.schedule(next, Task::CheckTimers(node));
        }
    }
}
