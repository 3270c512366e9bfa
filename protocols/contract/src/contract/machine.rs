//! A machine: a process that is up or down, and its disk.

use super::node::{Disk, DiskChange, Node};
use crate::id::Incarnation;

/// The process and the disk of one node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Machine<N: Node> {
    node: Option<N>,
    incarnation: Incarnation,
    durable: N::Disk,
    /// Unsynced writes, which are lost in a power failure.
    unsynced: Vec<DiskChange<N>>,
}

impl<N: Node> Default for Machine<N> {
    fn default() -> Self {
        Self {
            node: None,
            incarnation: Incarnation::default(),
            durable: N::Disk::default(),
            unsynced: Vec::new(),
        }
    }
}

impl<N: Node> Machine<N> {
    /// Creates a machine that is down, with this durable content on its disk.
    pub(crate) fn with_disk(disk: N::Disk) -> Self {
        Self { durable: disk, ..Self::default() }
    }

    /// Returns the node's state; `None` while it is down.
    pub fn node(&self) -> Option<&N> {
        self.node.as_ref()
    }

    /// Returns the node's state, to step it; `None` while it is down.
    pub fn node_mut(&mut self) -> Option<&mut N> {
        self.node.as_mut()
    }

    /// Returns the incarnation of its latest process.
    pub fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    /// Builds the node from everything on its disk, synced or not, and returns the new incarnation.
    pub fn start(&mut self, build: impl FnOnce(&N::Disk) -> N) -> Incarnation {
        self.incarnation = Incarnation(self.incarnation.0 + 1);
        self.node =
            Some(if self.unsynced.is_empty() { build(&self.durable) } else { build(&self.disk()) });
        self.incarnation
    }

    /// Returns the content of the disk, synced or not.
    pub fn disk(&self) -> N::Disk {
        let mut disk = self.durable.clone();
        for change in &self.unsynced {
            disk.apply(change.clone());
        }
        disk
    }

    /// Resets the machine: it is down, has this durable content on its disk, and starts as
    /// incarnation `next_life`.
    pub fn restore(&mut self, disk: N::Disk, next_life: Incarnation) {
        let lives = Incarnation(next_life.0.saturating_sub(1));
        *self = Self { node: None, incarnation: lives, durable: disk, unsynced: Vec::new() };
    }

    /// Ends the process.
    pub fn crash(&mut self) {
        self.node = None;
    }

    /// Writes to disk; the write is not durable yet.
    pub fn write(&mut self, change: DiskChange<N>) {
        self.unsynced.push(change);
    }

    /// Makes all writes durable.
    pub fn sync(&mut self) {
        for change in self.unsynced.drain(..) {
            self.durable.apply(change);
        }
    }

    /// Discards unsynced writes, as in a power failure, and returns their number.
    pub fn lose_unsynced(&mut self) -> usize {
        let lost = self.unsynced.len();
        self.unsynced.clear();
        lost
    }

    /// Wipes the disk; returns true if it was not empty.
    pub fn wipe(&mut self) -> bool {
        let anything = self.durable != N::Disk::default() || !self.unsynced.is_empty();
        self.durable = N::Disk::default();
        self.unsynced.clear();
        anything
    }
}
