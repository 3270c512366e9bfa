//! Injects and heals the faults of clocks.

use super::Driver;
use super::faults::Timer;
use crate::library_test::case::{Action, Ticks};
use crate::library_test::history::Disturbance;
use locklab_host::environment::ClockChange;
use locklab_sim::text::SignedDuration;

/// The interval between the jumps of a strobing clock. It divides no usual renewal interval.
const STROBE_INTERVAL: Ticks = 70;

impl Driver<'_> {
    fn change_clock(&mut self, slot: usize, change: ClockChange) {
        // Only virtual time runs such cases, and there every clock can be set.
        let _always_succeeds = self.environment.change_clock(slot, change);
    }

    pub(super) fn jump_clock(&mut self, slot: usize, by: i32) {
        let by = SignedDuration { back: by < 0, by: self.history.ticks(by.unsigned_abs()) };
        self.change_clock(slot, ClockChange::Jump(by));
    }

    pub(super) fn disturb_clock(&mut self, action: Action, slot: usize) {
        match action {
            Action::JumpClock(by) | Action::JumpServerClock(_, by) => self.jump_clock(slot, by),
            Action::StrobeClock(by, ticks) => {
                for start in (0..ticks).step_by(2 * STROBE_INTERVAL as usize) {
                    let end = ticks.min(start + STROBE_INTERVAL);
                    let jumps = [(start, by), (end, by.saturating_neg())];
                    let jumps = jumps.map(|(at, by)| (self.after(at), Timer::JumpClock(slot, by)));
                    self.timers.extend(jumps);
                }
            }
            Action::FreezeClock(_) => self.change_clock(slot, ClockChange::Freeze),
            Action::ClockRate(percent, _) => self.change_clock(slot, ClockChange::Rate(percent)),
            _ => {}
        }
    }

    /// Undoes the offsets that faults have left in wall clocks.
    pub(super) fn correct_clocks(&mut self) {
        for index in 0..self.history.disturbances.len() {
            let Disturbance { victim, action, .. } = self.history.disturbances[index];
            let correction = match action {
                Action::JumpClock(by) => Action::JumpClock(by.saturating_neg()),
                Action::ClockRate(percent, ticks) => {
                    Action::JumpClock((100 - percent as i32) * ticks as i32 / 100)
                }
                Action::JumpServerClock(server, by) => {
                    // The members of a cluster compare their times, and have disagreed until now.
                    if self.profile.servers > 1 && !self.profile.has_quorum {
                        self.history.disturbances[index].to = self.now();
                    }
                    Action::JumpServerClock(server, by.saturating_neg())
                }
                _ => continue,
            };
            self.repair(victim, correction, "has its wall clock corrected");
        }
    }

    pub(super) fn heal_clock(&mut self, action: Action, slot: usize) {
        match action {
            Action::FreezeClock(_) => self.change_clock(slot, ClockChange::Thaw),
            Action::ClockRate(..) => self.change_clock(slot, ClockChange::Rate(100)),
            _ => {}
        }
    }
}
