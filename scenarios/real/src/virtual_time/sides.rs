//! Which nodes can reach each other, and so which leader each one has.
//!
//! In production, whatever finds the leader for a client is on the client's side of a partition:
//! a Sentinel, a proxy or a virtual address. So is whatever promotes a standby.

use std::collections::BTreeSet;
use std::ops::Range;

/// The partitions between the servers and all nodes. Nodes are identified by slot.
#[derive(Clone, Debug)]
pub(super) struct Sides {
    /// The servers are the slots before these.
    pub(super) clients: Range<usize>,
    /// The pairs that are cut in either direction, with the lower slot first.
    cuts: BTreeSet<(usize, usize)>,
}

impl Sides {
    pub(super) fn new(clients: Range<usize>) -> Self {
        Self { clients, cuts: BTreeSet::new() }
    }

    /// Records which directions the network has cut.
    pub(super) fn update(&mut self, is_cut: impl Fn(usize, usize) -> bool) {
        let Range { start: servers, end: nodes } = self.clients;
        let pairs = (0..servers).flat_map(|one| (one + 1..nodes).map(move |other| (one, other)));
        self.cuts =
            pairs.filter(|&(one, other)| is_cut(one, other) || is_cut(other, one)).collect();
    }

    fn are_connected(&self, one: usize, other: usize) -> bool {
        !self.cuts.contains(&(one.min(other), one.max(other)))
    }

    /// The first of the leaders that a node can reach.
    pub(super) fn leader_of(&self, node: usize, leaders: &[usize]) -> Option<usize> {
        leaders.iter().copied().find(|&leader| self.are_connected(node, leader))
    }

    /// Whether a server is on a side without a leader: neither it nor one of its clients reaches
    /// one. A server that is only cut off from replication is not.
    pub(super) fn is_needed_as_leader(&self, server: usize, leaders: &[usize]) -> bool {
        let has_none = |node| self.leader_of(node, leaders).is_none();
        let is_waiting = |client| self.are_connected(client, server) && has_none(client);
        leaders.is_empty() || has_none(server) && self.clients.clone().any(is_waiting)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Servers 0 and 1 and clients 2 and 3.
    fn with_cuts(cuts: &[(usize, usize)]) -> Sides {
        let mut sides = Sides::new(2..4);
        sides.update(|from, to| cuts.contains(&(from, to)));
        sides
    }

    #[test]
    fn a_client_gets_the_first_leader_that_it_reaches_in_both_directions() {
        let sides = with_cuts(&[(1, 2), (3, 0)]);
        assert_eq!([2, 3].map(|client| sides.leader_of(client, &[1, 0])), [Some(0), Some(1)]);
        assert_eq!(sides.leader_of(3, &[0]), None);
    }

    #[test]
    fn a_standby_is_needed_only_if_it_and_one_of_its_clients_have_no_leader() {
        assert!(with_cuts(&[(0, 1), (0, 3)]).is_needed_as_leader(1, &[0]));
        assert!(!with_cuts(&[(0, 1)]).is_needed_as_leader(1, &[0]));
        assert!(!with_cuts(&[(0, 3)]).is_needed_as_leader(1, &[0]));
        assert!(!with_cuts(&[(0, 1), (0, 3), (1, 3)]).is_needed_as_leader(1, &[0]));
    }
}
