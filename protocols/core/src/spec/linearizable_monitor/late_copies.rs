//! Holds that a late copy of an acquire has created.
//!
//! A client that resends an acquire has several copies in flight. One of them can take the lock again
//! after the lease has expired. The client's release then ends that second hold, which is not in
//! the history, so its success says nothing about the first.

use super::super::run_state::RunState;
use super::super::table::Table;
use locklab_contract::contract::LeaseEvent;
use locklab_contract::id::{ClientId, LockId, NodeId, Owner};
use locklab_contract::time::Time;
use std::collections::BTreeMap;

/// What has happened since a lease expired without its owner's knowledge.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Stage {
    /// Nothing yet. A copy of the acquire was sent no later than `granted`.
    Expired { granted: Time },
    /// A copy has taken the lock again.
    Retaken,
    /// A server has executed the release of that second hold.
    Released,
}

/// Follows each expired lease until its owner releases the lock or acquires it again.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct LateCopies {
    /// The time at which each client received its latest grant.
    granted: Table<Time>,
    stages: BTreeMap<(Owner, LockId), Stage>,
}

impl LateCopies {
    pub(super) fn granted(&mut self, at: Time, client: ClientId) {
        *self.granted.at(client.index()) = at;
    }

    pub(super) fn expired(&mut self, owner: Owner, lock: LockId) {
        let granted = *self.granted.at(owner.client.index());
        self.stages.entry((owner, lock)).or_insert(Stage::Expired { granted });
    }

    pub(super) fn observe(&mut self, server: NodeId, event: LeaseEvent, run: &RunState) {
        let (LeaseEvent::Granted { lock, owner, .. } | LeaseEvent::Released { lock, owner, .. }) =
            event
        else {
            return;
        };
        let Some(stage) = self.stages.get_mut(&(owner, lock)) else { return };
        match (*stage, event, run.inputs.message(server)) {
            (Stage::Expired { granted }, LeaseEvent::Granted { .. }, Some((_, sent)))
                if sent <= granted =>
            {
                *stage = Stage::Retaken;
            }
            (Stage::Retaken, LeaseEvent::Released { by, .. }, _) if by == owner => {
                *stage = Stage::Released
            }
            _ => {}
        }
    }

    /// Returns true if the owner's release has ended a hold that a late copy created.
    pub(super) fn explain_release(&self, owner: Owner, lock: LockId) -> bool {
        self.stages.get(&(owner, lock)) == Some(&Stage::Released)
    }

    pub(super) fn forget(&mut self, owner: Owner, lock: LockId) {
        self.stages.remove(&(owner, lock));
    }

    pub(super) fn crashed(&mut self, client: ClientId) {
        self.stages.retain(|(owner, _), _| owner.client != client);
    }
}
