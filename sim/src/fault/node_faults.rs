//! The faults that are active on one node, and which of them affect each of its operations.

use super::does::NodeFault;
use locklab_contract::contract::Clock;
use std::time::Duration;

/// The faults that are active on one node, by plan index, so that each can end independently and be
/// credited with its effects.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeFaults {
    /// The faults that keep it down.
    pub down: Vec<usize>,
    /// The faults that keep it paused.
    pub paused: Vec<usize>,
    /// The faults that slow it down, each with its time per step.
    pub slow: Vec<(usize, Duration)>,
    /// The faults that stall its disk.
    pub stalled: Vec<usize>,
    /// The faults that make its disk ignore syncs.
    pub lying: Vec<usize>,
    wrong_rate: Vec<usize>,
    wrong_wall: Vec<usize>,
    frozen: Vec<usize>,
}

impl NodeFaults {
    /// Records that a fault starts on this node.
    pub fn add(&mut self, fault: usize, what: NodeFault) {
        match what {
            NodeFault::Slow(step) => self.slow.push((fault, step)),
            NodeFault::Paused => self.paused.push(fault),
            NodeFault::Crashed(_) => self.down.push(fault),
            NodeFault::ClockSet(_) | NodeFault::ClockStrobes { .. } => self.wrong_wall.push(fault),
            NodeFault::ClockRate(_) => self.wrong_rate.push(fault),
            NodeFault::ClockFrozen => self.frozen.push(fault),
            NodeFault::DiskStalled => self.stalled.push(fault),
            NodeFault::DiskLies => self.lying.push(fault),
            // An operator's action is instantaneous, and leaves no state on the node.
            NodeFault::Operated(_) => {}
            // Only the async host has calls to cancel, and it tracks these itself.
            NodeFault::Cancels(_) => {}
        }
    }

    /// Records that a fault ends on this node.
    pub fn remove(&mut self, fault: usize, what: NodeFault) {
        let those = match what {
            NodeFault::Slow(_) => {
                self.slow.retain(|(other, _)| *other != fault);
                return;
            }
            NodeFault::Paused => &mut self.paused,
            NodeFault::Crashed(_) => &mut self.down,
            NodeFault::ClockSet(_) | NodeFault::ClockStrobes { .. } => &mut self.wrong_wall,
            NodeFault::ClockRate(_) => &mut self.wrong_rate,
            NodeFault::ClockFrozen => &mut self.frozen,
            NodeFault::DiskStalled => &mut self.stalled,
            NodeFault::DiskLies => &mut self.lying,
            NodeFault::Operated(_) | NodeFault::Cancels(_) => return,
        };
        those.retain(|other| *other != fault);
    }

    /// Returns the duration of each step; `None` if the node is not slowed.
    #[inline]
    pub fn step_time(&self) -> Option<Duration> {
        self.slow.iter().map(|(_, step)| *step).max()
    }

    /// Reports every fault that takes effect when this clock is read or a timer is set on it.
    /// `exact` is true if the clock's reading matters, and not only its rate.
    #[inline]
    pub fn feel_clock(&self, clock: Clock, exact: bool, record_hit: impl FnMut(usize)) {
        let wall = clock == Clock::Wall;
        let frozen: &[usize] = if wall { &self.frozen } else { &[] };
        let wrong: &[usize] = if wall && exact { &self.wrong_wall } else { &[] };
        self.wrong_rate.iter().chain(frozen).chain(wrong).copied().for_each(record_hit);
    }
}

impl NodeFault {
    /// Returns the clocks whose rate the fault changes. Their timers must be rescheduled.
    pub fn changes_pace_of(self) -> &'static [Clock] {
        match self {
            Self::ClockRate(_) => &[Clock::Monotonic, Clock::Wall],
            Self::ClockFrozen => &[Clock::Wall],
            Self::Paused
            | Self::Slow(_)
            | Self::Crashed(_)
            | Self::ClockSet(_)
            | Self::ClockStrobes { .. }
            | Self::DiskStalled
            | Self::DiskLies
            | Self::Operated(_)
            | Self::Cancels(_) => &[],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::text::SignedDuration;

    fn felt(faults: &NodeFaults, clock: Clock, exact: bool) -> Vec<usize> {
        let mut felt = Vec::new();
        faults.feel_clock(clock, exact, |fault| felt.push(fault));
        felt.sort_unstable();
        felt
    }

    #[test]
    fn a_clock_fault_takes_effect_only_on_its_clock_and_while_it_lasts() {
        let mut faults = NodeFaults::default();
        let set = NodeFault::ClockSet(SignedDuration { back: false, by: Duration::from_secs(1) });
        faults.add(0, NodeFault::ClockRate(150));
        faults.add(1, NodeFault::ClockFrozen);
        faults.add(2, set);
        assert_eq!(felt(&faults, Clock::Monotonic, true), [0]);
        assert_eq!(felt(&faults, Clock::Wall, false), [0, 1]);
        assert_eq!(felt(&faults, Clock::Wall, true), [0, 1, 2]);
        faults.remove(0, NodeFault::ClockRate(150));
        faults.remove(2, set);
        assert_eq!(felt(&faults, Clock::Wall, true), [1]);
    }

    #[test]
    fn the_slowest_of_overlapping_slow_faults_applies() {
        let mut faults = NodeFaults::default();
        let slow = |millis| NodeFault::Slow(Duration::from_millis(millis));
        faults.add(0, slow(10));
        faults.add(1, slow(60));
        assert_eq!(faults.step_time(), Some(Duration::from_millis(60)));
        faults.remove(1, slow(60));
        assert_eq!(faults.step_time(), Some(Duration::from_millis(10)));
        faults.remove(0, slow(10));
        assert_eq!(faults, NodeFaults::default());
    }
}
