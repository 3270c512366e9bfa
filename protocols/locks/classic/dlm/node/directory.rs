//! The directory, which records the master of each resource.
//!
//! Without it, the master is derived from the resource name. With it, the first node to request a
//! resource becomes its master, because that node is likely to request it again. Names are
//! partitioned across the nodes, and each node records the masters of its partition
//! (`dlm_master_lookup` in `fs/dlm/lock.c`).
//!
//! A new view starts with an empty directory. Nodes report each lock that they hold to the
//! directory node for its name, which becomes the master.

use super::DlmNode;
use crate::dlm::DlmBody;
use locklab_contract::prelude::*;

/// The masters that a node knows in the present view.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Directory {
    /// Its part of the directory.
    part: BTreeMap<LockId, ClientId>,
    /// The masters that other parts have told it.
    told: BTreeMap<LockId, ClientId>,
}

impl DlmNode {
    /// Returns the master of a resource, or the node that knows it.
    pub(super) fn master_or_directory(&self, lock: LockId) -> ClientId {
        self.directory.told.get(&lock).copied().unwrap_or_else(|| self.of_name(lock))
    }

    /// Returns true if this node must ask who the master of a resource is.
    pub(super) fn must_look_up(&self, lock: LockId) -> bool {
        self.rules.directory && !self.directory.told.contains_key(&lock)
    }

    /// Forgets the masters of the last view.
    pub(super) fn clear_directory(&mut self) {
        self.directory = Directory::default();
    }

    /// Is the master of a resource that was reported to it.
    pub(super) fn keep_in_directory(&mut self, lock: LockId) {
        if self.rules.directory {
            self.directory.part.insert(lock, self.me.client);
        }
    }

    /// Answers who the master of a resource is: whoever asks first, if there is none.
    pub(super) fn look_up(&mut self, from: ClientId, lock: LockId, fx: &mut Effects<Self>) {
        if self.of_name(lock) == self.me.client && !self.recovers() {
            let master = *self.directory.part.entry(lock).or_insert(from);
            self.send(from, DlmBody::Master(lock, master), fx);
        }
    }

    /// Hears who the master of a resource is, and asks it for the lock.
    pub(super) fn learn_master(&mut self, lock: LockId, master: ClientId, fx: &mut Effects<Self>) {
        self.directory.told.insert(lock, master);
        self.send_request(lock, fx);
    }
}
