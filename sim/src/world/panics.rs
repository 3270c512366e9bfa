//! What happens when a node panics.
//!
//! A replica may legitimately panic when it finds that synced data is gone, and so may a server
//! whose peer contradicts an earlier promise. Such a panic counts as a crash, and a supervisor
//! restarts the node. Any other panic ends the run as a failure, including a client's panic after a
//! server has lost data.

use super::{Next, World};
use crate::fault::DiskLoss;
use crate::outcome::{Hits, RunOutcome, TraceEvent};
use crate::schedule::Schedule;
use locklab_contract::contract::Guarantee;
use locklab_contract::id::NodeId;
use locklab_core::panics::Panic;
use locklab_core::spec::Verdict;
use std::time::Duration;

const RESTART_DELAY: Duration = Duration::from_secs(5);

impl World {
    /// Remembers this crash if it destroys data that a node of the lock has synced.
    pub(super) fn note_data_loss(&mut self, slot: usize, fault: usize, disk: DiskLoss) {
        let node = &self.nodes[slot];
        let is_lost = match disk {
            DiskLoss::Kept => false,
            DiskLoss::UnsyncedLost => node.last_sync_lied == Some(true),
            DiskLoss::Wiped => node.last_sync_lied.is_some(),
        };
        if is_lost && node.id != NodeId::Storage && self.excuse_of(node.id).is_none() {
            self.data_losses.push((node.id, fault));
        }
    }

    /// Returns the first fault that destroyed synced data of this node or of a peer.
    fn excuse_of(&self, node: NodeId) -> Option<usize> {
        let are_peers = |other: NodeId| match (node, other) {
            (NodeId::Server(_), NodeId::Server(_)) => true,
            (NodeId::Client(_), NodeId::Client(_)) => node == other || self.servers == 0,
            _ => false,
        };
        self.data_losses.iter().find(|(other, _)| are_peers(*other)).map(|(_, fault)| *fault)
    }

    #[cold]
    pub(super) fn panicked(&mut self, slot: usize, panic: &Panic) {
        let id = self.nodes[slot].id;
        let reason = panic.reason(id);
        self.system.crash(id);
        let Some(fault) = self.excuse_of(id) else {
            self.nodes[slot].die(&mut *self.system);
            self.panic.get_or_insert(reason);
            self.end = self.now;
            return;
        };
        let what = format!("{reason} (this counts as a crash, because synced data was lost)");
        self.trace(|| TraceEvent::FaultBegins { fault, nodes: vec![id], what, is_panic: true });
        self.crash(slot, fault, DiskLoss::Kept);
        self.queue.push(self.after(RESTART_DELAY), Next::Restart { slot, fault });
    }

    /// Restarts a node after its panic, unless a fault keeps it down.
    #[cold]
    pub(super) fn restart(&mut self, slot: usize, fault: usize) {
        self.trace(|| TraceEvent::FaultEnds { fault });
        if !self.nodes[slot].up && self.nodes[slot].faults.down.is_empty() {
            self.start(slot);
        }
    }

    /// Concludes a run that a panic has ended.
    pub(super) fn fail(self, reason: String, hits: Vec<Hits>) -> (RunOutcome, Schedule) {
        let now = self.now;
        let (mut outcome, schedule) =
            self.give_up(&format!("a panic ended the run at {now}"), hits);
        outcome.verdicts.insert(Guarantee::Agreement, Verdict::panicked(now, reason));
        (outcome, schedule)
    }
}
