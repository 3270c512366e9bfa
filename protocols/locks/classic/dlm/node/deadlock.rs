//! Distributed deadlock detection: a node that waits while holding a lock follows the wait-for
//! graph.
//!
//! Each master knows which nodes block which on its resources, and each node knows what it waits
//! for. A probe therefore goes from a waiting node to the lock's master, from there to the blocking
//! nodes, and from each of those that is waiting to the next master. A probe that returns to its
//! origin has found a cycle. The highest-numbered node in the cycle gives up its locks.

use super::{DlmNode, DlmTimer};
use crate::dlm::{DlmBody, DlmWait};
use locklab_contract::contract::{Event, LockAttempt, QueueEntry};
use locklab_contract::prelude::*;

impl DlmNode {
    /// Returns what the application waits for.
    fn waits(&self) -> Vec<DlmWait> {
        let node = self.me.client;
        let waits = self.claims.iter().filter(|(_, claim)| claim.waits());
        waits.map(|(lock, claim)| DlmWait { node, lock: *lock, number: claim.number }).collect()
    }

    /// Sets the time at which it looks for a deadlock, or looks again.
    pub(super) fn await_deadlock(&self, lock: LockId, number: u64, fx: &mut Effects<Self>) {
        let after = self.rules.deadlock_wait;
        if !after.is_zero() && !self.rules.noqueue {
            fx.arm(DlmTimer::Search(lock, number), Clock::Monotonic, after);
        }
    }

    /// Looks for a circle through a request that is still not granted, if others may wait for this node.
    pub(super) fn search(&mut self, lock: LockId, number: u64, fx: &mut Effects<Self>) {
        let wait = DlmWait { node: self.me.client, lock, number };
        if !self.waits().contains(&wait) {
            return;
        }
        self.await_deadlock(lock, number, fx);
        if self.claims.values().any(|claim| claim.used) {
            self.send(self.master_or_directory(lock), DlmBody::Search(vec![wait]), fx);
        }
    }

    /// As the master of the lock that the last one waits for: asks those in its way.
    pub(super) fn pass_search(&mut self, way: &[DlmWait], fx: &mut Effects<Self>) {
        let Some(last) = way.last().filter(|_| way.len() <= self.nodes) else { return };
        let resource = self.resources.get(&last.lock);
        let in_the_way = resource.map(|resource| resource.in_the_way(last.node, last.number));
        for node in in_the_way.unwrap_or_default() {
            self.send(node, DlmBody::InTheWay(way.to_vec()), fx);
        }
    }

    /// As one whom the last one waits for: closes the circle, or goes on with what it waits for itself.
    pub(super) fn follow(&mut self, way: &[DlmWait], fx: &mut Effects<Self>) {
        let (Some(first), Some(last)) = (way.first(), way.last()) else { return };
        let claim = self.claims.get(&last.lock);
        if !claim.is_some_and(|claim| claim.used || claim.waits()) {
            return;
        }
        let waits = self.waits();
        if first.node == self.me.client {
            if waits.contains(first) {
                self.found(way, fx);
            }
        } else if way.iter().all(|known| known.node != self.me.client) {
            for wait in waits {
                let longer = way.iter().copied().chain([wait]).collect();
                self.send(self.master_or_directory(wait.lock), DlmBody::Search(longer), fx);
            }
        }
    }

    /// Reports a circle, and has one of its nodes end it. All who find it choose the same one.
    fn found(&mut self, circle: &[DlmWait], fx: &mut Effects<Self>) {
        let party =
            |wait: &DlmWait| LockAttempt { owner: self.life(wait.node), attempt: wait.number };
        let next = circle.iter().cycle().skip(1);
        let entry = |(wait, next): (&DlmWait, &DlmWait)| QueueEntry {
            waiter: party(wait),
            lock: wait.lock,
            holder: party(next),
        };
        fx.notify(Event::Queue(circle.iter().zip(next).map(entry).collect()));
        if let Some(victim) = circle.iter().max() {
            self.send(victim.node, DlmBody::Victim(*victim), fx);
        }
    }

    /// Gives up a request that is part of a deadlock, and everything that the application has. One that wants more of
    /// the lock that it has gives it back by itself when it is refused.
    pub(super) fn give_up(&mut self, wait: DlmWait, fx: &mut Effects<Self>) {
        if !self.waits().contains(&wait) {
            return;
        }
        let converts = self.claims.get(&wait.lock).is_some_and(|claim| claim.used);
        self.withdraw(wait.lock, wait.number, fx);
        if converts {
            return;
        }
        for lock in self.claims.keys().copied().collect::<Vec<_>>() {
            self.lose(lock, fx);
            self.pursue(lock, fx);
        }
    }
}
