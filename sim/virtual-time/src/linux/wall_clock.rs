//! Counts the reads of a node's wall clock, so that a fault can fall between two of them.

use super::world::World;
use crate::NodeId;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct WallClockWatch {
    reads: u64,
    /// How many more reads precede an event, or 0 if none is wanted.
    pub(super) left: u64,
}

impl WallClockWatch {
    /// Returns true if the event is due.
    pub(super) fn count(&mut self, reads: u64) -> bool {
        let is_due = (1..=reads).contains(&self.left);
        (self.reads, self.left) = (self.reads + reads, self.left.saturating_sub(reads));
        is_due
    }
}

impl World {
    /// How often the guests on a node have read its wall clock. What a command reads while
    /// [`spawn_cached`](Self::spawn_cached) loads it is not counted.
    pub fn wall_clock_reads(&self, node: NodeId) -> u64 {
        self.kernel.nodes[node.0].wall_clock.reads
    }

    /// Asks for one [`Event::ClockRead`](crate::Event::ClockRead) after this many further reads of a
    /// node's wall clock. It replaces an earlier request, and 0 only cancels that.
    pub fn watch_wall_clock(&mut self, node: NodeId, reads: u64) {
        self.kernel.nodes[node.0].wall_clock.left = reads;
    }
}
