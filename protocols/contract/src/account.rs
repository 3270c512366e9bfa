//! Tracks server-side lock ownership.
//!
//! A protocol derives the owners of a lock from the state of its running servers
//! ([`Protocol::owners`](crate::contract::Protocol::owners)). An [`Account`] caches the result for
//! each lock and reports every change as [`Event::Owners`], preceded by the owners' modes if the
//! lock has modes. If an owner disappears because its lease expired on a server,
//! [`Event::LeaseEnded`] is reported first. If it disappears for any other reason without releasing
//! the lock, such as a crash or failover, the lock was lost.
//!
//! The host detects expiry from a [`LeaseEvent::Expired`] in the current step, or from one that is
//! still waiting for its server's disk.
//!
//! Ownership can be temporarily undefined: the last server of a majority may be down by the time
//! the leader receives its acknowledgement, or a new leader may not yet know what is committed. A
//! lease that expires during such a period is reported immediately, and the change of owners
//! follows once ownership is defined again. If a lease is both granted and expired during that
//! period, or in the step that ends it, its owner is never listed but the expiry is still reported.
//! The same applies to a lease that started before its grant and expires in the same step.
//!
//! For a lock without servers, ownership comes from the peers' own reports. A peer's ownership ends
//! with its incarnation. Other peers cannot know that it crashed, and wait until it restarts.
//!
//! # Design
//!
//! An owner is an incarnation of a client: a client that restarts is a different owner, like a
//! process with a new random lock value.
//!
//! Monitors do not rely on the nodes' reports alone. With few locks, the host reads the owners from
//! the servers' states after every server step; with many, it does so at intervals.

#[cfg(test)]
mod tests;

use crate::contract::{Event, LeaseEvent, Mode, ServerView, Sharing};
use crate::id::{ClientId, LockId, Owner};
use std::collections::{BTreeMap, BTreeSet};

/// The owners of all locks, as of the last check of the servers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Account {
    owners: BTreeMap<LockId, Vec<Owner>>,
    /// Owners whose lease expiry was reported while ownership was undefined.
    ended: BTreeSet<(LockId, Owner)>,
    /// Owners that were granted a lock while ownership was undefined.
    unlisted: BTreeSet<(LockId, Owner)>,
    /// The owners' modes, for locks that have modes.
    modes: BTreeMap<LockId, Vec<(Owner, Mode)>>,
}

impl Account {
    /// Returns the owners of a lock as of the last check of the servers.
    #[inline]
    pub fn owners(&self, lock: LockId) -> &[Owner] {
        self.owners.get(&lock).map_or(&[], Vec::as_slice)
    }

    /// Returns true if [`look_at_all`](Self::look_at_all) would report nothing. Most steps change
    /// no owner, and this is the fastest way to detect that.
    pub(crate) fn is_up_to_date(&self, servers: &(impl ServerView + ?Sized), locks: u32) -> bool {
        if servers.servers() == 0 {
            return true;
        }
        self.ended.is_empty()
            && self.unlisted.is_empty()
            && servers.has_account()
            && (0..locks).all(|lock| {
                let lock = LockId(lock + 1);
                let known = self.owners(lock);
                servers.owners(lock) == known && self.new_modes(servers, lock, known).is_none()
            })
    }

    /// Updates the owners of the lock that a server reported on. `ran_out` returns whether an
    /// owner's lease expired on a server.
    pub fn on_lease_event(
        &mut self,
        servers: &dyn ServerView,
        reported: LeaseEvent,
        ran_out: &dyn Fn(LockId, Owner) -> bool,
        report: &mut dyn FnMut(Event),
    ) {
        if servers.servers() == 0 {
            return self.on_peer_event(reported, report);
        }
        if let LeaseEvent::Granted { lock, owner, .. } = reported {
            let is_over_at_once = servers.semantics().lease_precedes_grant
                && ran_out(lock, owner)
                && !self.owners(lock).contains(&owner);
            if is_over_at_once || !servers.has_account() {
                self.unlisted.insert((lock, owner));
            }
        }
        self.look(servers, reported.lock(), ran_out, report);
    }

    /// Updates the owners of every lock from 1 to `locks`. Call it after a server crashes or
    /// restarts.
    pub fn look_at_all(
        &mut self,
        servers: &dyn ServerView,
        locks: u32,
        ran_out: &dyn Fn(LockId, Owner) -> bool,
        report: &mut dyn FnMut(Event),
    ) {
        if servers.servers() == 0 {
            return;
        }
        for lock in (1..=locks).map(LockId) {
            self.look(servers, lock, ran_out, report);
        }
    }

    /// Updates the owners of a lock without servers from a peer's report.
    fn on_peer_event(&mut self, reported: LeaseEvent, report: &mut dyn FnMut(Event)) {
        let (lock, owner) = match reported {
            LeaseEvent::Granted { lock, owner, .. } => {
                let owners = self.owners.entry(lock).or_default();
                if let Err(place) = owners.binary_search(&owner) {
                    owners.insert(place, owner);
                    report(Event::Owners { lock, owners: owners.clone() });
                }
                return;
            }
            LeaseEvent::Renewed { .. } | LeaseEvent::Replaced { .. } => return,
            LeaseEvent::Released { lock, owner, .. } => (lock, owner),
            LeaseEvent::Expired { lock, owner } => {
                report(Event::LeaseEnded { lock, owner });
                (lock, owner)
            }
        };
        self.remove_owner(lock, owner, report);
    }

    /// Removes a crashed client from the owners of its locks, if the lock has no servers.
    pub fn peer_died(
        &mut self,
        servers: &dyn ServerView,
        client: ClientId,
        report: &mut dyn FnMut(Event),
    ) {
        if servers.servers() == 0 {
            self.end_holds(client, report);
        }
    }

    fn end_holds(&mut self, client: ClientId, report: &mut dyn FnMut(Event)) {
        let held = self.owners.iter().flat_map(|(lock, owners)| {
            owners.iter().filter(|owner| owner.client == client).map(|owner| (*lock, *owner))
        });
        for (lock, owner) in held.collect::<Vec<_>>() {
            report(Event::LeaseEnded { lock, owner });
            self.remove_owner(lock, owner, report);
        }
    }

    fn remove_owner(&mut self, lock: LockId, owner: Owner, report: &mut dyn FnMut(Event)) {
        let Some(owners) = self.owners.get_mut(&lock) else { return };
        let before = owners.len();
        owners.retain(|known| *known != owner);
        let now = owners.clone();
        if now.is_empty() {
            self.owners.remove(&lock);
        }
        if now.len() < before {
            report(Event::Owners { lock, owners: now });
        }
    }

    /// Returns these owners with their modes, if the lock has modes and the result differs from the
    /// last report.
    fn new_modes(
        &self,
        servers: &(impl ServerView + ?Sized),
        lock: LockId,
        owners: &[Owner],
    ) -> Option<Vec<(Owner, Mode)>> {
        if servers.semantics().sharing != Sharing::Modes {
            return None;
        }
        let with_mode = |owner: &Owner| (*owner, servers.mode(lock, *owner));
        let modes: Vec<_> = owners.iter().map(with_mode).collect();
        let known = self.modes.get(&lock).map_or(&[][..], Vec::as_slice);
        (modes != known).then_some(modes)
    }

    /// Updates the owners of one lock.
    fn look(
        &mut self,
        servers: &dyn ServerView,
        lock: LockId,
        ran_out: &dyn Fn(LockId, Owner) -> bool,
        report: &mut dyn FnMut(Event),
    ) {
        if !servers.has_account() {
            return self.end_leases(lock, ran_out, report);
        }
        let now = in_order(servers.owners(lock));
        let modes = self.new_modes(servers, lock, &now);
        self.update(lock, now, modes, ran_out, report);
    }

    /// Reports expired leases while ownership is undefined.
    fn end_leases(
        &mut self,
        lock: LockId,
        ran_out: &dyn Fn(LockId, Owner) -> bool,
        report: &mut dyn FnMut(Event),
    ) {
        let before = self.owners.get(&lock).map_or(&[][..], Vec::as_slice);
        for owner in before.iter().copied().chain(unlisted(&self.unlisted, lock)) {
            if ran_out(lock, owner) && self.ended.insert((lock, owner)) {
                report(Event::LeaseEnded { lock, owner });
            }
        }
    }

    /// Records the owners of a lock, and their modes if they changed, and reports the changes.
    fn update(
        &mut self,
        lock: LockId,
        now: Vec<Owner>,
        modes: Option<Vec<(Owner, Mode)>>,
        ran_out: &dyn Fn(LockId, Owner) -> bool,
        report: &mut dyn FnMut(Event),
    ) {
        let before = self.owners.get(&lock).map_or(&[][..], Vec::as_slice);
        let mut ended_before = |owner| !self.ended.is_empty() && self.ended.remove(&(lock, owner));
        for owner in before.iter().copied().chain(unlisted(&self.unlisted, lock)) {
            let reported = ended_before(owner);
            if !now.contains(&owner) && !reported && ran_out(lock, owner) {
                report(Event::LeaseEnded { lock, owner });
            }
        }
        if !self.unlisted.is_empty() {
            self.unlisted.retain(|(of, _)| *of != lock);
        }
        if let Some(owners) = modes {
            self.modes.insert(lock, owners.clone());
            report(Event::Modes { lock, owners });
        }
        if before == now {
            return;
        }
        report(Event::Owners { lock, owners: now.clone() });
        if now.is_empty() {
            self.owners.remove(&lock);
        } else {
            self.owners.insert(lock, now);
        }
    }
}

fn in_order(mut owners: Vec<Owner>) -> Vec<Owner> {
    owners.sort_unstable();
    owners.dedup();
    owners
}

/// Returns the owners that were granted this lock while ownership was undefined.
fn unlisted(
    unlisted: &BTreeSet<(LockId, Owner)>,
    lock: LockId,
) -> impl Iterator<Item = Owner> + '_ {
    unlisted.iter().filter(move |(of, _)| *of == lock).map(|(_, owner)| *owner)
}
