//! Resolves fault targets to nodes at injection time.

pub use crate::node_set::NodeSet;

use crate::fault::{PartitionShape, Target, Targets};
use crate::observer::Roles;
use locklab_contract::contract::{Role, ServerView};
use locklab_contract::id::{ClientId, NodeId, ServerId};

/// Returns the index of a node in the order servers, clients, storage.
pub fn slot_of(node: NodeId, servers: usize, clients: usize) -> Option<usize> {
    match node {
        NodeId::Server(ServerId(number)) if number as usize <= servers => Some(number as usize - 1),
        NodeId::Client(ClientId(number)) if number as usize <= clients => {
            Some(servers + number as usize - 1)
        }
        NodeId::Storage => Some(servers + clients),
        _ => None,
    }
}

/// The state of a run that is needed to resolve a fault's targets.
#[derive(Debug)]
pub struct AimContext<'a> {
    servers: usize,
    clients: usize,
    leaders: Vec<ServerId>,
    roles: &'a Roles,
    subject: Option<usize>,
}

impl<'a> AimContext<'a> {
    /// Creates a context from the servers, the number of clients, and the current holders and
    /// waiters. `subject` is the node at which the trigger event occurred.
    pub fn new(
        servers: &dyn ServerView,
        clients: usize,
        roles: &'a Roles,
        subject: Option<usize>,
    ) -> Self {
        let leaders = servers.in_role(Role::Leader);
        Self { servers: servers.servers(), clients, leaders, roles, subject }
    }

    fn nodes(&self) -> usize {
        self.servers + self.clients + 1
    }

    /// Returns the nodes that the targets select now.
    pub fn aim(&self, targets: &Targets) -> NodeSet {
        let mut set = NodeSet::new(std::iter::repeat_n(false, self.nodes()));
        for target in &targets.0 {
            self.aim_at(*target, &mut set);
        }
        set
    }

    fn aim_at(&self, target: Target, set: &mut NodeSet) {
        let servers = self.servers;
        let storage = self.nodes() - 1;
        let minority = servers.saturating_sub(servers / 2 + 1);
        match target {
            Target::Holder => self.add_node(self.roles.holder().map(NodeId::Client), set),
            Target::NextWaiter => {
                self.add_node(self.roles.next_waiter().map(NodeId::Client), set);
            }
            Target::Subject => {
                if let Some(slot) = self.subject {
                    set.add(slot);
                }
            }
            Target::Leader => set.add_servers(&self.around_leaders(0), true),
            Target::Followers => set.add_servers(&self.around_leaders(0), false),
            Target::LeaderMinority => set.add_servers(&self.around_leaders(minority), true),
            Target::OtherMajority => set.add_servers(&self.around_leaders(minority), false),
            Target::LeaderMajority => {
                set.add_servers(&self.around_leaders(servers - minority), true);
            }
            Target::OtherMinority => {
                set.add_servers(&self.around_leaders(servers - minority), false);
            }
            Target::Storage => set.add(storage),
            Target::Server(id) => self.add_node(Some(NodeId::Server(id)), set),
            Target::Client(id) => self.add_node(Some(NodeId::Client(id)), set),
            Target::Minority => (servers - minority..servers).for_each(|slot| set.add(slot)),
            Target::Majority => (0..servers - minority).for_each(|slot| set.add(slot)),
            Target::Servers => (0..servers).for_each(|slot| set.add(slot)),
            Target::Clients => (servers..storage).for_each(|slot| set.add(slot)),
            Target::ClientMajority => {
                (servers..=servers + self.clients / 2).for_each(|slot| set.add(slot));
            }
            Target::ClientMinority => {
                (servers + self.clients / 2 + 1..storage).for_each(|slot| set.add(slot));
            }
            Target::All => (0..=storage).for_each(|slot| set.add(slot)),
        }
    }

    /// Selects the leaders, and then the following servers in id order until there are `many`.
    /// Selects no server if there is no leader.
    fn around_leaders(&self, many: usize) -> Vec<bool> {
        let servers = self.servers;
        let mut chosen = vec![false; servers];
        let leaders = &self.leaders;
        for leader in leaders {
            chosen[leader.index()] = true;
        }
        let mut left = many.saturating_sub(leaders.len());
        if let Some(first) = leaders.first() {
            for slot in (first.index()..servers).chain(0..first.index()) {
                if left > 0 && !chosen[slot] {
                    chosen[slot] = true;
                    left -= 1;
                }
            }
        }
        chosen
    }

    fn add_node(&self, node: Option<NodeId>, set: &mut NodeSet) {
        if let Some(slot) = node.and_then(|node| slot_of(node, self.servers, self.clients)) {
            set.add(slot);
        }
    }

    /// Returns the pairs of server groups that a partition of this shape separates.
    pub fn apart(&self, shape: PartitionShape) -> Vec<(NodeSet, NodeSet)> {
        let servers = self.servers;
        let nodes = self.nodes();
        let set = |members: &dyn Fn(usize) -> bool| {
            NodeSet::new((0..nodes).map(|slot| slot < servers && members(slot)))
        };
        match shape {
            PartitionShape::Halves => {
                let majority = servers / 2 + 1;
                vec![(set(&|slot| slot < majority), set(&|slot| slot >= majority))]
            }
            PartitionShape::Bridge => {
                let middle = servers / 2;
                vec![(set(&|slot| slot < middle), set(&|slot| slot > middle))]
            }
            PartitionShape::MajoritiesRing => {
                // Each server reaches enough neighbours on both sides to form a majority.
                let reach = (servers / 2).div_ceil(2);
                let far = |one: usize, other: usize| {
                    let distance = one.abs_diff(other);
                    distance.min(servers - distance) > reach
                };
                let pair = |one: usize| {
                    (set(&|slot| slot == one), set(&|slot| slot > one && far(one, slot)))
                };
                (0..servers).map(pair).collect()
            }
        }
    }
}
