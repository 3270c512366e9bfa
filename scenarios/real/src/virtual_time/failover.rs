//! Follows the leaders of a cluster, sends each client to its own, and decides on promotions.

use super::group::Group;
use super::layout::Layout;
use super::leader::{LeaderWatch, Role};
use super::sides::Sides;
use locklab_contract::time::Time;
use locklab_virtual_time::{NodeId, World};
use std::net::SocketAddrV4;
use std::ops::Range;
use std::time::Duration;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Promotion {
    Unneeded,
    Due(Time),
    Running,
}

/// The leadership among the servers of one recipe that have a `leads` check.
#[derive(Clone, Debug)]
pub(super) struct Failover {
    pub(super) watch: LeaderWatch,
    pub(super) slots: Range<usize>,
    address: SocketAddrV4,
    sides: Sides,
    promotion: Promotion,
}

impl Failover {
    /// `None` if no server has a `leads` check: the first one always leads.
    pub(super) fn new(layout: &Layout, group: &Group, clients: Range<usize>) -> Option<Self> {
        let slots = group.slots.clone().filter(|&it| layout.servers[it].leads.is_some());
        let (watch, sides) = (LeaderWatch::new(slots), Sides::new(clients));
        let has_candidates = watch.candidates().next().is_some();
        let (slots, address) = (group.slots.clone(), group.leader_address);
        has_candidates.then_some(Self {
            watch,
            slots,
            address,
            sides,
            promotion: Promotion::Unneeded,
        })
    }

    pub(super) fn next_deadline(&self) -> Option<Time> {
        let promotion = match self.promotion {
            Promotion::Due(at) => Some(at),
            Promotion::Unneeded | Promotion::Running => None,
        };
        self.watch.next_check().into_iter().chain(promotion).min()
    }

    /// Reacts to a link fault that has begun or ended.
    pub(super) fn set_cuts(
        &mut self,
        world: &mut World,
        layout: &Layout,
        is_cut: impl Fn(usize, usize) -> bool,
    ) {
        self.sides.update(is_cut);
        self.watch.hurry(world.now());
        self.route(world, layout);
    }

    /// Records the result of a server's `leads` check.
    pub(super) fn record(&mut self, world: &mut World, layout: &Layout, slot: usize, role: Role) {
        let leaders = self.watch.leaders();
        let has_no_leader = |server| self.sides.leader_of(server, &leaders).is_none();
        let expects_election = self.slots.clone().any(has_no_leader);
        self.watch.record(world.now(), slot, role, expects_election);
        self.route(world, layout);
    }

    /// Forwards new connections to the leader's address. A client without a leader keeps its route.
    fn route(&self, world: &mut World, layout: &Layout) {
        let leaders = self.watch.leaders();
        let own = |client| (Some(NodeId(client)), self.sides.leader_of(client, &leaders));
        let others = (None, leaders.first().copied());
        for (from, leader) in self.sides.clients.clone().map(own).chain([others]) {
            if let Some(target) = leader.and_then(|slot| layout.main_port(slot)) {
                world.forward(from, self.address, target);
            }
        }
    }

    /// Takes the first available server whose side has had no leader for the time `after`. There
    /// is no other until the [promotion has ended](Self::end_promotion).
    pub(super) fn begin_promotion(
        &mut self,
        now: Time,
        after: Duration,
        is_available: impl Fn(usize) -> bool,
    ) -> Option<usize> {
        if self.promotion == Promotion::Running || !self.watch.has_checked_all() {
            return None;
        }
        let leaders = self.watch.leaders();
        let is_needed =
            |&slot: &usize| is_available(slot) && self.sides.is_needed_as_leader(slot, &leaders);
        let candidate = self.watch.candidates().find(is_needed);
        self.promotion = match (candidate, self.promotion) {
            (None, _) => Promotion::Unneeded,
            (_, Promotion::Unneeded) => Promotion::Due(now + after),
            (_, Promotion::Due(at)) if at <= now => Promotion::Running,
            (_, unchanged) => unchanged,
        };
        candidate.filter(|_| self.promotion == Promotion::Running)
    }

    pub(super) fn end_promotion(&mut self, now: Time) {
        self.promotion = Promotion::Unneeded;
        self.watch.hurry(now);
    }
}
