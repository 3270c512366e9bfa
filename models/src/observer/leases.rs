//! `lease-kept` without time: mutual exclusion among clients whose leases have not expired.
//!
//! In the untimed model a lease can expire at any moment, so `mutual-exclusion` is violated by
//! design, and says nothing about other ways to lose a lock: a late release that frees the next
//! holder's lock, say, or a grant that a restart forgets. This monitor is the `mutual-exclusion`
//! monitor, except that a client stops counting as a holder once a server expires one of its leases
//! on the lock, at any time after it requested the lock.

use super::NOW;
use locklab_contract::contract::{
    Event, Guarantee, HostEvent, LeaseEvent, LockEvent, Observation, WorkEvent,
};
use locklab_contract::id::{ClientId, Incarnation, LockId, NodeId, Owner};
use locklab_core::spec::{MonitorSettings, Monitors, Verdict};
use std::collections::BTreeMap;

/// A client's interest in a lock, from its request to its last release.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
struct Claim {
    /// The number of grants that it has not released.
    depth: u8,
    expired: bool,
}

/// The monitor.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct UnexpiredHolders {
    exclusion: Monitors,
    claims: BTreeMap<(ClientId, LockId), Claim>,
    incarnations: BTreeMap<ClientId, Incarnation>,
}

impl UnexpiredHolders {
    pub(super) fn new(settings: MonitorSettings) -> Self {
        let exclusion = Monitors::new(settings).watching_only(&[Guarantee::MutualExclusion]);
        Self { exclusion, claims: BTreeMap::new(), incarnations: BTreeMap::new() }
    }

    pub(super) fn observe(&mut self, seen: &Observation) {
        if let Event::Lease(LeaseEvent::Expired { lock, owner })
        | Event::LeaseEnded { lock, owner } = seen.event
        {
            self.expire(lock, owner);
        } else if let NodeId::Client(client) = seen.node
            && self.track(client, &seen.event)
        {
            self.exclusion.observe(NOW, seen);
        }
    }

    fn expire(&mut self, lock: LockId, Owner { client, incarnation }: Owner) {
        if self.incarnations.get(&client) == Some(&incarnation)
            && let Some(claim) = self.claims.get_mut(&(client, lock))
        {
            claim.expired = true;
            let event = LockEvent::Lost { lock }.into();
            self.exclusion.observe(NOW, &Observation { node: client.into(), event });
        }
    }

    /// Updates a client's claims. Returns false for a grant whose lease may already have expired.
    fn track(&mut self, client: ClientId, event: &Event) -> bool {
        match *event {
            Event::Work(WorkEvent::Acquires { lock }) => {
                self.claims.entry((client, lock)).or_default();
            }
            Event::Lock(LockEvent::Granted { lock, .. }) => {
                let claim = self.claims.entry((client, lock)).or_default();
                claim.depth = claim.depth.saturating_add(1);
                return !claim.expired;
            }
            Event::Work(WorkEvent::Releases { lock }) => self.unwind(client, lock, 1),
            Event::Lock(LockEvent::Refused { lock, .. }) => self.unwind(client, lock, 0),
            Event::Lock(LockEvent::Lost { lock }) => self.unwind(client, lock, u8::MAX),
            Event::Host(HostEvent::Crashed) => self.claims.retain(|(of, _), _| *of != client),
            Event::Host(HostEvent::Started(incarnation)) => {
                self.incarnations.insert(client, incarnation);
            }
            _ => {}
        }
        true
    }

    /// Ends this many grants, and the claim if none is left.
    fn unwind(&mut self, client: ClientId, lock: LockId, grants: u8) {
        let Some(claim) = self.claims.get_mut(&(client, lock)) else { return };
        claim.depth = claim.depth.saturating_sub(grants);
        if claim.depth == 0 {
            self.claims.remove(&(client, lock));
        }
    }

    pub(super) fn is_broken(&self) -> bool {
        self.exclusion.is_broken(Guarantee::MutualExclusion)
    }

    pub(super) fn verdict(&self) -> Verdict {
        let mut verdict = self.exclusion.verdict(Guarantee::MutualExclusion, NOW);
        if let Verdict::Broken { reason, .. } = &mut verdict {
            *reason += ", and no lease of either client had expired";
        }
        verdict
    }
}
