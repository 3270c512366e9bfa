//! A protocol: the configuration value that builds the nodes of a lock.

use super::facts::Facts;
use super::machine::Machine;
use super::mode::{Mode, Sharing};
use super::node::Node;
use super::promise::Promise;
use crate::id::{ClientId, LockId, Owner, ServerId};
use std::fmt::{self, Debug};
use std::hash::Hash;

/// The number to which the counters of an [aged disk](Protocol::aged_disk) have come: a few short of
/// 2³².
pub const AGED: u64 = (1 << 32) - 12;

/// The number of locks whose counters an aged disk has, where each lock has its own; none of the others
/// was ever used.
pub const AGED_LOCKS: usize = 16;

/// A lock protocol with all its settings.
pub trait Protocol: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static {
    /// The messages between servers and clients.
    type Message: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static;
    /// A node that keeps locks.
    type Server: Node<Message = Self::Message>;
    /// A node that asks for locks on behalf of an application.
    type Client: Node<Message = Self::Message>;

    /// Returns the name that the command line and reports use.
    fn name(&self) -> &'static str;

    /// Returns the number of servers.
    fn servers(&self) -> usize {
        1
    }

    /// Builds a server from what is left of its disk.
    fn server(&self, id: ServerId, disk: &<Self::Server as Node>::Disk) -> Self::Server;

    /// Builds a client from what is left of its disk.
    fn client(&self, id: ClientId, disk: &<Self::Client as Node>::Disk) -> Self::Client;

    /// Builds one of so many clients. Only a lock whose clients speak to each other needs to know how
    /// many there are; others build any [client](Self::client) alike.
    fn peer(
        &self,
        id: ClientId,
        clients: usize,
        disk: &<Self::Client as Node>::Disk,
    ) -> Self::Client {
        let _ = clients;
        self.client(id, disk)
    }

    /// Returns the disk that a server has after years of use: nobody holds a lock, and tokens, terms
    /// and positions count on from [`AGED`], so that a run takes them past 32 bits. For a lock that
    /// counts nothing it is an empty one.
    fn aged_disk(&self, _: ServerId) -> <Self::Server as Node>::Disk {
        <Self::Server as Node>::Disk::default()
    }

    /// Returns the owners of a lock by the account of the live servers together: with one server
    /// those in its own table, for a quorum lock those that have a majority. In any order, each
    /// owner once. Nobody asks a lock without servers: there, what the clients
    /// [report](crate::contract::LeaseEvent) is the account.
    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner>;

    /// Returns the mode in which an owner has a lock, by the same account. Only a lock that is shared
    /// by [modes](Sharing::Modes) is asked.
    fn mode(&self, _: Servers<'_, Self>, _: LockId, _: Owner) -> Mode {
        Mode::Exclusive
    }

    /// Returns true if the live servers together can name the owners of locks now. While they
    /// cannot (there is no leader, say), the account stands as it was last given.
    fn has_account(&self, _: Servers<'_, Self>) -> bool {
        true
    }

    /// Returns the promises of the protocol. A promise of several alternatives is several promises.
    fn promises(&self) -> Vec<Promise> {
        Vec::new()
    }

    /// Checks the protocol's own invariants, after every step of a server, over the states of the
    /// live servers and over [`Facts`] that remember what was true before. It should look only at
    /// what the step can have changed.
    fn agreement(
        &self,
        _: Servers<'_, Self>,
        _stepped: ServerId,
        _: &mut Facts,
    ) -> AgreementResult {
        AgreementResult::NothingToAgree
    }

    /// Returns the sequential lock that histories are checked against.
    fn semantics(&self) -> Semantics {
        Semantics::default()
    }

    /// Returns true if one `Acquire` may ask for several locks at once.
    fn takes_sets(&self) -> bool {
        false
    }

    /// Returns the servers that play a role now, by their own belief. By default, a single server
    /// is the leader, and several servers have no leader.
    fn in_role(&self, role: Role, servers: Servers<'_, Self>) -> Vec<ServerId> {
        let Role::Leader = role;
        if self.servers() == 1 { servers.live().map(|(id, _)| id).collect() } else { Vec::new() }
    }

    /// Returns the sessions that the live servers together keep for clients, each with a number that no other
    /// session ever has. In any order. None for a lock without sessions that an operator [could end](super::OperatorAct).
    fn sessions(&self, _: Servers<'_, Self>) -> Vec<(ClientId, u64)> {
        Vec::new()
    }

    /// Returns true if a client sends this message so that a lease or a session counts anew. There is none of that
    /// kind where nothing is renewed.
    fn is_renewal(&self, _: &Self::Message) -> bool {
        false
    }

    /// Returns true for a heartbeat between servers that gets one response. Servers exchange these whether or not any
    /// lock is in use, so both messages are counted separately from the cost of a grant.
    fn is_heartbeat(&self, _: &Self::Message) -> bool {
        false
    }
}

/// The result of a check that servers agree on what their protocol decides.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum AgreementResult {
    /// There is nothing that they would have to agree on, or not yet.
    NothingToAgree,
    /// The servers agree.
    Kept,
    /// The servers contradict each other, or one contradicts itself; in plain words.
    Broken(String),
}

/// A part that a server plays, for faults that aim at it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Role {
    /// The server that decides: a leader, a primary, a coordinator.
    Leader,
}

/// The sequential lock that a protocol implements.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Semantics {
    /// True if the owner may take the lock again while holding it, and frees it with as many
    /// releases.
    pub reentrant: bool,
    /// True if grants carry tokens that grow.
    pub fenced: bool,
    /// The owners that may have the lock at once.
    pub sharing: Sharing,
    /// True if applications ask for the lock in all [six modes](Mode), and not only to read or to write.
    pub all_modes: bool,
    /// True if its owner may ask for the lock in another mode while it has it: a conversion.
    pub converts: bool,
    /// True if a client renews its lease by itself for as long as it runs.
    pub renews: bool,
    /// True if a lock is granted under a lease that is running already, as that of a session of etcd is. The grant
    /// reports the length of a whole lease; a [`SessionEvent`](super::SessionEvent) tells how much of it is left.
    pub lease_precedes_grant: bool,
    /// True if a grant ends only when its owner gives it back, however long that takes: there is no
    /// lease.
    pub keeps_until_released: bool,
    /// True if a lease is ended by another client that waits for the lock, and judges it by its own
    /// clock, as with DynamoDB's lock client or a Kubernetes lease: while nobody waits, the servers go
    /// on listing an owner that is gone. They know no lease, but report with each grant how long one is.
    pub waiters_end_leases: bool,
    /// True if a client can ask the servers whether a lock is [still its own](super::Node::ask_owner).
    pub confirms: bool,
    /// True if a client asks until it is answered, so that it always knows what became of a request.
    pub asks_until_answered: bool,
}

/// The states of servers that are not kept as machines of their own type, for a view of them.
pub trait ServerStates<S> {
    /// Returns the number of servers, up or down.
    fn count(&self) -> usize;

    /// Returns the state of a server; `None` while it is down.
    fn state(&self, id: ServerId) -> Option<&S>;
}

/// The servers of a running system, as their own states show them.
pub struct Servers<'a, P: Protocol> {
    view: View<'a, P::Server>,
}

enum View<'a, S: Node> {
    Machines(&'a [Machine<S>]),
    States(&'a dyn ServerStates<S>),
}

impl<P: Protocol> Clone for Servers<'_, P> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<P: Protocol> Copy for Servers<'_, P> {}

impl<S: Node> Clone for View<'_, S> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<S: Node> Copy for View<'_, S> {}

impl<P: Protocol> Debug for Servers<'_, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.live()).finish()
    }
}

impl<'a, P: Protocol> Servers<'a, P> {
    /// Creates a view of servers that are kept as machines.
    pub fn new(machines: &'a [Machine<P::Server>]) -> Self {
        Self { view: View::Machines(machines) }
    }

    /// Creates a view of servers that are kept in some other way.
    pub fn of_states(states: &'a dyn ServerStates<P::Server>) -> Self {
        Self { view: View::States(states) }
    }

    /// Returns the number of servers, up or down.
    pub fn count(&self) -> usize {
        match self.view {
            View::Machines(machines) => machines.len(),
            View::States(states) => states.count(),
        }
    }

    /// Returns the state of a server; `None` while it is down.
    pub fn get(&self, id: ServerId) -> Option<&'a P::Server> {
        match self.view {
            View::Machines(machines) => machines.get(id.index())?.node(),
            View::States(states) => states.state(id),
        }
    }

    /// Returns the servers that are up, with their states.
    pub fn live(&self) -> impl Iterator<Item = (ServerId, &'a P::Server)> + use<'a, P> {
        let servers = *self;
        (0..self.count()).filter_map(move |index| {
            let id = ServerId::at(index);
            Some((id, servers.get(id)?))
        })
    }
}
