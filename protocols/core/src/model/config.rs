//! The configuration of a search.

use super::{Bounds, Landmark, Prelude, StateConstraint};
use crate::application::Workload;
use crate::contract::{Fencing, Guarantee, Protocol, Reading};
use crate::id::{ClientId, NodeId, ServerId};
use crate::spec::Goal;
use crate::system::{SystemConfig, TimerOf};
use std::sync::Arc;
use std::time::Duration;

/// The guarantees that are watched where nothing else is said: the three views of a lock, and its
/// tokens.
pub const VIEWS: [Guarantee; 5] = [
    Guarantee::GrantExclusion,
    Guarantee::MutualExclusion,
    Guarantee::TokenOrder,
    Guarantee::FencedWrites,
    Guarantee::NoLostUpdate,
];

/// The guarantees that say nothing of a lock without tokens.
pub const ABOUT_TOKENS: [Guarantee; 2] = [Guarantee::TokenOrder, Guarantee::FencedWrites];

/// The goals that contention over a lock with leases must reach.
pub const CONTENTION: [Goal; 5] = [
    Goal::Granted,
    Goal::Contention,
    Goal::LeaseExpired,
    Goal::LeaseExpiredUnderHolder,
    Goal::LossTold,
];

/// A protocol in a setting, within bounds, with the guarantees that are watched and the goals that
/// must be reached.
#[derive(Clone, Debug)]
pub struct ModelConfig<P: Protocol> {
    /// The protocol, the clients, what they do, and what the storage checks.
    pub setting: SystemConfig<P>,
    /// The roles of the servers in words, where their number does not say enough.
    pub servers: Option<String>,
    /// The limits of the search.
    pub bounds: Bounds,
    /// The limits of a server in terms of its protocol, of which the bounds know nothing.
    pub constraint: Option<StateConstraint<P>>,
    /// The events before the search begins.
    pub prelude: Option<Prelude<P>>,
    /// Nodes that are alike, in groups: of states that differ only by a permutation of them, the
    /// search goes on from one.
    pub alike: Vec<Vec<NodeId>>,
    /// The readings that a node may get when it asks for one.
    pub readings: Vec<Reading>,
    /// The guarantees that are watched. A run ends where one of them breaks.
    pub watch: Vec<Guarantee>,
    /// Those of them that are known to break, in a world without time and with these faults.
    pub breaks: Vec<Guarantee>,
    /// The goals that must be reached somewhere, or the search proved nothing.
    pub goals: Vec<Goal>,
    /// The same in terms of the protocol: states of its servers that must be found.
    pub landmarks: Vec<Landmark<P>>,
}

impl<P: Protocol> ModelConfig<P> {
    /// Creates the configuration of a protocol with so many clients, each of which goes through so
    /// many sections. All the [`VIEWS`] are watched, of which mutual exclusion is expected to
    /// break, and the goals are those of [`CONTENTION`].
    pub fn new(protocol: P, clients: usize, sections: u8, fencing: Fencing) -> Self {
        let workload = Workload { sections: Some(sections.into()), ..Workload::default() };
        Self {
            setting: SystemConfig { protocol, clients, workload: Arc::new(workload), fencing },
            servers: None,
            bounds: Bounds { acquires: sections, ..Bounds::default() },
            constraint: None,
            prelude: None,
            alike: Vec::new(),
            readings: vec![Reading::default()],
            watch: VIEWS.to_vec(),
            breaks: vec![Guarantee::MutualExclusion],
            goals: CONTENTION.to_vec(),
            landmarks: Vec::new(),
        }
    }

    /// Makes all clients alike, and the servers from this number on.
    #[must_use]
    pub fn with_alike_nodes(mut self, servers_from: usize) -> Self {
        let SystemConfig { protocol, clients, .. } = &self.setting;
        let clients = (0..*clients).map(|index| NodeId::Client(ClientId::at(index)));
        let servers = servers_from.saturating_sub(1)..protocol.servers();
        let servers = servers.map(|index| NodeId::Server(ServerId::at(index)));
        self.alike = vec![clients.collect(), servers.collect()];
        self
    }

    /// Puts the nodes on connections: messages from one node to another arrive in order, the next
    /// one pushes out one that stood still on its way, and work that takes no time is done at once.
    /// That leaves out runs in which messages overtake each other or pile up, and makes room for
    /// more clients and crashes.
    #[must_use]
    pub fn on_connections(mut self) -> Self {
        self.bounds = Bounds { in_order: true, link_room: 1, prompt: true, ..self.bounds };
        self.with_instant_work()
    }

    /// The same, with clients that ask again, or give up, once each in a run.
    #[must_use]
    pub fn with_second_tries(mut self) -> Self {
        self.bounds = Bounds { retries: 1, failures: 1, ..self.bounds };
        self
    }

    /// The same, with work between read and write that takes no time: what is slow is the network.
    #[must_use]
    pub fn with_instant_work(mut self) -> Self {
        let workload = Workload { hold: Duration::ZERO.into(), ..(*self.setting.workload).clone() };
        self.setting.workload = Arc::new(workload);
        self
    }

    /// Returns true if a timer fires at all in this search.
    pub fn fires(&self, timer: &TimerOf<P>) -> bool {
        self.constraint.as_ref().is_none_or(|constraint| (constraint.fires)(timer))
    }
}
