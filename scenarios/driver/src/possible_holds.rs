//! The locks that clients may still hold on servers that cannot be inspected.
//!
//! A server expires a lease silently. When the lock is granted to another client, the history is
//! linearizable only if the previous lease has expired. The host decides whether that is possible
//! from when the grant was requested and from the faults on its holder and the servers since then.
//! If nothing explains the second grant, two clients hold one lock, which is a violation.

use locklab_contract::id::{ClientId, LockId, Owner};
use locklab_contract::time::Time;
use std::collections::BTreeMap;
use std::time::Duration;

/// How the locks of a client that is gone come free.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ReleaseRule {
    /// After so long, counted from when the grant was asked for.
    AfterLease(Duration),
    /// After so long without a renewal. A client renews while it is well, at least three times a lease.
    AfterSilence(Duration),
    /// As soon as its connection breaks.
    WithConnection,
}

/// The locks that clients may have.
#[derive(Debug)]
pub(super) struct PossibleHolds {
    rule: ReleaseRule,
    locks: BTreeMap<LockId, Vec<PossibleHold>>,
    /// Since when a fault is or was upon the servers.
    servers_troubled: Option<Time>,
    /// True since the clocks of servers are wrong, or were: any lease may be over.
    clocks_wrong: bool,
}

#[derive(Debug)]
struct PossibleHold {
    owner: Owner,
    /// The moment at which the lock was asked for.
    asked: Time,
    /// The first moment at which a fault was upon its owner or the servers.
    troubled: Option<Time>,
    /// True once its owner takes it for lost: the host gives it back, and may hear of the next grant first.
    is_let_go: bool,
}

impl PossibleHolds {
    pub(super) fn new(rule: ReleaseRule) -> Self {
        Self { rule, locks: BTreeMap::new(), servers_troubled: None, clocks_wrong: false }
    }

    /// A lock was granted that was asked for then. Returns the owners whose leases must be over, and can be.
    pub(super) fn granted(
        &mut self,
        lock: LockId,
        owner: Owner,
        asked: Time,
        now: Time,
    ) -> Vec<Owner> {
        let all = std::mem::take(self.locks.entry(lock).or_default());
        let (over, mut stay): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|one| one.owner != owner && self.can_be_over(one, now));
        stay.retain(|one| one.owner != owner);
        stay.push(PossibleHold { owner, asked, troubled: None, is_let_go: false });
        self.locks.insert(lock, stay);
        over.into_iter().map(|one| one.owner).collect()
    }

    /// The locks that were ever granted.
    pub(super) fn locks(&self) -> impl Iterator<Item = LockId> {
        self.locks.keys().copied()
    }

    /// The owners that the servers may still record.
    pub(super) fn possible_owners(&self, lock: LockId) -> Vec<Owner> {
        self.locks.get(&lock).into_iter().flatten().map(|hold| hold.owner).collect()
    }

    /// The owners whose holds cannot have ended. Only a fixed lease is sure to outlast a fault on a
    /// link, which may have begun before the grant.
    pub(super) fn certain_owners(
        &self,
        lock: LockId,
        now: Time,
        has_link_fault: bool,
    ) -> Vec<Owner> {
        let is_at_risk = has_link_fault && !matches!(self.rule, ReleaseRule::AfterLease(_));
        let holds = self.locks.get(&lock).into_iter().flatten();
        holds
            .filter(|hold| !is_at_risk && !self.can_be_over(hold, now))
            .map(|hold| hold.owner)
            .collect()
    }

    fn can_be_over(&self, hold: &PossibleHold, now: Time) -> bool {
        let servers = self.servers_troubled.filter(|since| *since >= hold.asked);
        let troubled = [hold.troubled, servers].into_iter().flatten().min();
        match self.rule {
            _ if self.clocks_wrong || hold.is_let_go => true,
            ReleaseRule::AfterLease(lease) => now.since(hold.asked) >= lease,
            ReleaseRule::AfterSilence(lease) => {
                troubled.is_some_and(|at| now.since(at) >= lease / 4)
            }
            ReleaseRule::WithConnection => troubled.is_some(),
        }
    }

    /// A release is over; `held` says whether the server still knew the owner. Returns true if its lease was over
    /// before, as it can be.
    pub(super) fn released(&mut self, lock: LockId, owner: Owner, held: bool, now: Time) -> bool {
        let all = self.locks.entry(lock).or_default();
        let Some(place) = all.iter().position(|one| one.owner == owner) else { return false };
        let one = all.swap_remove(place);
        !held && self.can_be_over(&one, now)
    }

    /// An owner takes a lock for lost, so the host gives it back.
    pub(super) fn let_go(&mut self, lock: LockId, owner: Owner) {
        let all = self.locks.entry(lock).or_default();
        all.iter_mut().filter(|one| one.owner == owner).for_each(|one| one.is_let_go = true);
    }

    /// A fault is upon a client.
    pub(super) fn client_troubled(&mut self, client: ClientId, now: Time) {
        for one in self.locks.values_mut().flatten().filter(|one| one.owner.client == client) {
            one.troubled.get_or_insert(now);
        }
    }

    /// A fault is upon a server.
    pub(super) fn servers_troubled(&mut self, now: Time) {
        self.servers_troubled = Some(now);
        for one in self.locks.values_mut().flatten() {
            one.troubled.get_or_insert(now);
        }
    }

    /// The clock of a server is wrong from now on.
    pub(super) fn clocks_are_wrong(&mut self) {
        self.clocks_wrong = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const L1: LockId = LockId(1);
    const SECOND: Duration = Duration::from_secs(1);

    fn owner(client: u32) -> Owner {
        Owner::first(ClientId(client))
    }

    fn at(tenths: u64) -> Time {
        Time(tenths * 100_000_000)
    }

    #[test]
    fn a_lease_is_over_when_its_time_is() {
        let mut locks = PossibleHolds::new(ReleaseRule::AfterLease(SECOND));
        assert!(locks.granted(L1, owner(1), at(0), at(1)).is_empty());
        assert!(locks.granted(L1, owner(2), at(8), at(9)).is_empty(), "two have it");
        assert_eq!(locks.granted(L1, owner(3), at(9), at(10)), [owner(1)]);
        assert_eq!(locks.granted(L1, owner(1), at(9), at(18)), [owner(2)]);
    }

    #[test]
    fn what_its_owner_takes_for_lost_may_be_free_at_once() {
        let mut locks = PossibleHolds::new(ReleaseRule::AfterLease(SECOND));
        locks.granted(L1, owner(1), at(0), at(0));
        locks.let_go(L1, owner(1));
        assert_eq!(locks.granted(L1, owner(2), at(0), at(1)), [owner(1)]);
        assert!(locks.granted(L1, owner(3), at(0), at(2)).is_empty(), "two have it");
    }

    #[test]
    fn what_is_renewed_ends_only_after_trouble() {
        let mut locks = PossibleHolds::new(ReleaseRule::AfterSilence(SECOND));
        locks.granted(L1, owner(1), at(0), at(0));
        assert!(locks.granted(L1, owner(2), at(50), at(50)).is_empty());
        locks.client_troubled(ClientId(1), at(60));
        assert_eq!(locks.granted(L1, owner(3), at(61), at(70)), [owner(1)]);
        locks.servers_troubled(at(80));
        assert_eq!(locks.granted(L1, owner(1), at(81), at(90)), [owner(2), owner(3)]);
    }

    #[test]
    fn a_renewed_lease_can_expire_during_a_server_outage() {
        let mut locks = PossibleHolds::new(ReleaseRule::AfterSilence(SECOND));
        locks.granted(L1, owner(1), at(0), at(0));
        locks.servers_troubled(at(10));
        locks.servers_troubled(at(50));
        assert_eq!(locks.granted(L1, owner(2), at(50), at(51)), [owner(1)]);
    }

    #[test]
    fn a_connection_that_breaks_frees_at_once_and_what_is_given_back_is_free() {
        let mut locks = PossibleHolds::new(ReleaseRule::WithConnection);
        locks.granted(L1, owner(1), at(0), at(0));
        assert!(!locks.released(L1, owner(1), true, at(1)));
        assert!(locks.granted(L1, owner(2), at(1), at(1)).is_empty());
        locks.client_troubled(ClientId(2), at(2));
        assert_eq!(locks.granted(L1, owner(3), at(2), at(2)), [owner(2)]);
    }
}
