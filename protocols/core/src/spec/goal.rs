//! Detects which coverage goals a run reaches.

#[cfg(test)]
mod tests;

use locklab_contract::contract::{
    Event, HostEvent, LockEvent, Observation, StorageEvent, WorkEvent,
};
use locklab_contract::goal::Goal;
use locklab_contract::id::{ClientId, LockId, NodeId};
use std::collections::{BTreeMap, BTreeSet};

/// The goals that a run has reached so far, and the state needed to detect the others.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Goals {
    reached: BTreeSet<Goal>,
    /// The clients that believe that they hold a lock, and how often each took it.
    believes: BTreeMap<(LockId, ClientId), u32>,
    /// The locks that each client believes that it holds.
    holds: BTreeMap<ClientId, BTreeSet<LockId>>,
    wants: BTreeMap<LockId, BTreeSet<ClientId>>,
}

impl Goals {
    /// Returns the goals that were reached so far.
    pub fn reached(&self) -> &BTreeSet<Goal> {
        &self.reached
    }

    /// Removes and returns the goals reached since the last call. A model checker uses this so that
    /// states do not differ by goals reached earlier.
    pub fn take_reached(&mut self) -> BTreeSet<Goal> {
        std::mem::take(&mut self.reached)
    }

    /// Handles the next observation of the run.
    pub fn observe(&mut self, seen: &Observation) {
        match (&seen.event, seen.node) {
            (Event::Lock(event), NodeId::Client(client)) => self.on_lock_event(client, *event),
            (Event::Work(WorkEvent::Acquires { lock }), NodeId::Client(client)) => {
                let wants = self.wants.entry(*lock).or_default();
                wants.insert(client);
                let others = wants.len() > 1;
                if others || self.others_hold(client, *lock) {
                    self.reached.insert(Goal::Contention);
                }
                if self.locks_of(client).any(|held| held != *lock) {
                    self.reached.insert(Goal::HoldsAndWaits);
                }
            }
            (Event::Work(WorkEvent::Releases { lock }), NodeId::Client(client)) => {
                if let Some(depth) = self.believes.get_mut(&(*lock, client)) {
                    *depth -= 1;
                    if *depth == 0 {
                        self.holds_no_more(client, *lock);
                    }
                }
            }
            (Event::LeaseEnded { lock, owner }, _) => {
                self.reached.insert(Goal::LeaseExpired);
                if self.believes.contains_key(&(*lock, owner.client)) {
                    self.reached.insert(Goal::LeaseExpiredUnderHolder);
                }
            }
            (Event::Storage(StorageEvent::Rejected { write, .. }), _) => {
                self.reached.insert(Goal::StaleRejected);
                if *write {
                    self.reached.insert(Goal::StaleWriteRejected);
                }
            }
            (Event::Host(HostEvent::Paused), NodeId::Client(client))
                if self.holds.contains_key(&client) =>
            {
                self.reached.insert(Goal::HolderPaused);
            }
            (Event::Host(HostEvent::Crashed), NodeId::Client(client)) => {
                for lock in self.holds.remove(&client).unwrap_or_default() {
                    self.reached.insert(Goal::HolderCrashed);
                    self.believes.remove(&(lock, client));
                }
                self.wants.values_mut().for_each(|wants| {
                    wants.remove(&client);
                });
            }
            _ => {}
        }
    }

    fn on_lock_event(&mut self, client: ClientId, event: LockEvent) {
        match event {
            LockEvent::Granted { lock, .. } => {
                self.reached.insert(Goal::Granted);
                self.stops_wanting(client, lock);
                *self.believes.entry((lock, client)).or_default() += 1;
                self.holds.entry(client).or_default().insert(lock);
            }
            LockEvent::Refused { lock, definite } => {
                self.reached.insert(Goal::Refused);
                self.stops_wanting(client, lock);
                if !definite {
                    self.reached.insert(Goal::UnknownOutcome);
                }
            }
            LockEvent::Lost { lock } => {
                self.reached.insert(Goal::LossTold);
                self.holds_no_more(client, lock);
            }
            LockEvent::Released {
                outcome: locklab_contract::contract::Completion::Unknown,
                ..
            } => {
                self.reached.insert(Goal::UnknownOutcome);
            }
            LockEvent::Released { .. } | LockEvent::Confirmed { .. } => {}
        }
    }

    fn stops_wanting(&mut self, client: ClientId, lock: LockId) {
        if let Some(wants) = self.wants.get_mut(&lock) {
            wants.remove(&client);
        }
    }

    fn holds_no_more(&mut self, client: ClientId, lock: LockId) {
        self.believes.remove(&(lock, client));
        if let Some(locks) = self.holds.get_mut(&client) {
            locks.remove(&lock);
            if locks.is_empty() {
                self.holds.remove(&client);
            }
        }
    }

    fn locks_of(&self, client: ClientId) -> impl Iterator<Item = LockId> + '_ {
        self.holds.get(&client).into_iter().flatten().copied()
    }

    fn others_hold(&self, client: ClientId, lock: LockId) -> bool {
        let mut holders = self.believes.range((lock, ClientId(0))..=(lock, ClientId(u32::MAX)));
        holders.any(|((_, holder), _)| *holder != client)
    }
}
