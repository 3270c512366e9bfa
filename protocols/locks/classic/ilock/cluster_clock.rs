//! Cluster time: a member's wall clock, corrected to match the oldest member's.

use locklab_contract::prelude::*;

/// Only a larger jump of the wall clock is compensated (`CLOCK_JUMP_THRESHOLD`).
const JUMP_THRESHOLD: Duration = Duration::from_secs(120);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct ClusterClock {
    /// Cluster time minus wall-clock time, in nanoseconds.
    offset: i128,
    /// The cluster time of the member's last heartbeat.
    last_tick: Option<Reading>,
}

impl ClusterClock {
    pub(super) fn at(&self, wall: Reading) -> Reading {
        Reading(u64::try_from(i128::from(wall.0) + self.offset).unwrap_or_default())
    }

    /// Returns the time for a heartbeat that follows the last by `interval`, and cancels a large
    /// jump in between.
    pub(super) fn tick(&mut self, wall: Reading, interval: Duration) -> Reading {
        let now = self.at(wall);
        if let Some(expected) = self.last_tick.map(|last| last + interval)
            && is_jump(expected, now)
        {
            self.set(wall, expected);
        }
        *self.last_tick.insert(self.at(wall))
    }

    /// Adopts a cluster time. A large correction must not look like a jump at the next tick.
    pub(super) fn set(&mut self, wall: Reading, time: Reading) {
        if is_jump(self.at(wall), time) {
            self.last_tick = None;
        }
        self.offset = i128::from(time.0) - i128::from(wall.0);
    }
}

fn is_jump(from: Reading, to: Reading) -> bool {
    Duration::from_nanos(from.0.abs_diff(to.0)) > JUMP_THRESHOLD
}
