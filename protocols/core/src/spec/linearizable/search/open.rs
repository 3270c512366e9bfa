//! The open operations at one lock.
//!
//! Thousands of clients can wait for a lock, and a waiter matters only to a few steps of the
//! search. The indices here find the others without a scan of all waiters.

use crate::spec::linearizable::history::LockAction;
use locklab_contract::id::Owner;
use std::collections::BTreeSet;

/// An operation that was called and has not returned.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Pending {
    pub(super) process: Owner,
    pub(super) action: LockAction,
    /// Operations of the same process that return at the moment of this call: they come first.
    pub(super) after: BTreeSet<u32>,
    /// True if its process gave it up.
    pub(super) unknown: bool,
}

impl Pending {
    /// Returns true if a process called it, and not the servers.
    pub(super) fn is_call(&self) -> bool {
        self.action != LockAction::LeaseEnded
    }

    /// Returns true for an acquire that follows no other open operation.
    fn only_waits(&self) -> bool {
        self.action.acquires() && self.after.is_empty()
    }
}

/// The open operations, each with the lowest id that was free at its call.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct OpenOperations {
    /// The operations by id. The last entry is never empty, so equal sets compare equal.
    slots: Vec<Option<Pending>>,
    /// The ids of the empty slots, in descending order.
    free: Vec<u32>,
    by_process: BTreeSet<(Owner, u32)>,
    /// The ids of the operations that do not [only wait](Pending::only_waits), in ascending order.
    active: Vec<u32>,
}

impl OpenOperations {
    /// Adds an operation and returns its id.
    pub(super) fn insert(&mut self, pending: Pending) -> u32 {
        let id = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() as u32 - 1
        });
        self.by_process.insert((pending.process, id));
        if !pending.only_waits() {
            self.active.insert(self.active.partition_point(|other| *other < id), id);
        }
        self.slots[id as usize] = Some(pending);
        id
    }

    pub(super) fn remove(&mut self, id: u32) {
        let Some(pending) = self.slots.get_mut(id as usize).and_then(Option::take) else { return };
        self.by_process.remove(&(pending.process, id));
        self.active.retain(|other| *other != id);
        self.free.insert(self.free.partition_point(|other| *other > id), id);
        let unused = self.slots.iter().rev().take_while(|slot| slot.is_none()).count();
        self.slots.truncate(self.slots.len() - unused);
        self.free.drain(..unused);
    }

    /// Lets other operations stop waiting for operation `id`. Returns those among them that were
    /// given up and now wait for nothing.
    pub(super) fn unblock(&mut self, id: u32) -> Vec<u32> {
        let mut given_up = Vec::new();
        self.active.retain(|other| {
            let Some(pending) = &mut self.slots[*other as usize] else { return false };
            if pending.after.remove(&id) && pending.after.is_empty() && pending.unknown {
                given_up.push(*other);
            }
            !pending.only_waits()
        });
        given_up
    }

    /// Records that the process of an operation gave it up.
    pub(super) fn give_up(&mut self, id: u32) {
        if let Some(Some(pending)) = self.slots.get_mut(id as usize) {
            pending.unknown = true;
        }
    }

    pub(super) fn get(&self, id: u32) -> Option<&Pending> {
        self.slots.get(id as usize)?.as_ref()
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (u32, &Pending)> {
        (0..).zip(&self.slots).filter_map(|(id, slot)| Some((id, slot.as_ref()?)))
    }

    pub(super) fn of(&self, process: Owner) -> impl Iterator<Item = (u32, &Pending)> {
        let ids = self.by_process.range((process, 0)..=(process, u32::MAX));
        ids.filter_map(|(_, id)| Some((*id, self.get(*id)?)))
    }

    /// Returns the operations that do more than wait for the lock.
    pub(super) fn active(&self) -> impl Iterator<Item = (u32, &Pending)> {
        self.active.iter().filter_map(|id| Some((*id, self.get(*id)?)))
    }
}
