//! A protocol: the configuration value that builds the nodes of a lock.

use super::erased::Side;
use super::facts::Facts;
use super::fencing::Fencing;
use super::machine::Machine;
use super::mode::{Mode, Sharing};
use super::node::Node;
use super::promise::Promise;
use crate::application::Scheduler;
use crate::id::{ClientId, LockId, Owner, ServerId};
use std::fmt::{self, Debug};
use std::hash::Hash;
use std::time::Duration;

/// The value of the counters on an [aged disk](Protocol::aged_disk): just below 2³².
pub const AGED: u64 = (1 << 32) - 12;

/// The number of locks that have a counter on an aged disk, for protocols with per-lock counters.
pub const AGED_LOCKS: usize = 16;

/// A lock protocol with all its settings.
pub trait Protocol: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static {
    /// The messages between servers and clients.
    type Message: Clone + Eq + Ord + Hash + Debug + Send + Sync + 'static;
    /// A node that stores locks.
    type Server: Node<Message = Self::Message>;
    /// A node that requests locks on behalf of an application.
    type Client: Node<Message = Self::Message>;

    /// Returns the name that the command line and reports use.
    fn name(&self) -> &'static str;

    /// Returns the number of servers.
    fn servers(&self) -> usize {
        1
    }

    /// Builds a server from the contents of its disk.
    fn server(&self, id: ServerId, disk: &<Self::Server as Node>::Disk) -> Self::Server;

    /// Builds a client from the contents of its disk.
    fn client(&self, id: ClientId, disk: &<Self::Client as Node>::Disk) -> Self::Client;

    /// Builds a client, given the total number of clients. Override this only for peer-to-peer
    /// locks; the default calls [`client`](Self::client).
    fn peer(
        &self,
        id: ClientId,
        clients: usize,
        disk: &<Self::Client as Node>::Disk,
    ) -> Self::Client {
        let _ = clients;
        self.client(id, disk)
    }

    /// Passes these settings to a new server, for a client that has its own. Override this if real
    /// clients send a setting with every request, and the simulated messages omit it.
    fn register_client(&self, _: ClientId, _: &mut Self::Server) {}

    /// Returns the keys of the settings that nodes on this side do not read. A scenario that sets one
    /// for such a node gets a warning, and the node keeps the shared value. Unlike
    /// [`read_by`](crate::family::Setting::read_by), this can depend on the other settings.
    fn settings_ignored_by(&self, _: Side) -> Vec<&'static str> {
        Vec::new()
    }

    /// Returns the disk of a server that has run for years: no lock is held, and tokens, terms and
    /// positions start at [`AGED`], so that a run takes them past 32 bits. Empty for a lock without
    /// counters.
    fn aged_disk(&self, _: ServerId) -> <Self::Server as Node>::Disk {
        <Self::Server as Node>::Disk::default()
    }

    /// Returns the owners of a lock according to the running servers, in any order and without
    /// duplicates. For a single server these are the entries in its table; for a quorum lock, the
    /// owners that have a majority. Not called for a lock without servers, whose clients
    /// [report](crate::contract::LeaseEvent) ownership themselves.
    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner>;

    /// Returns an owner's mode according to the servers. Called only for locks with
    /// [modes](Sharing::Modes).
    fn mode(&self, _: Servers<'_, Self>, _: LockId, _: Owner) -> Mode {
        Mode::Exclusive
    }

    /// Returns true if the running servers can currently determine the owners. While they cannot,
    /// for example during an election, the last known owners are used.
    fn has_account(&self, _: Servers<'_, Self>) -> bool {
        true
    }

    /// Returns the protocol's promises. For a guarantee that holds under alternative sets of
    /// assumptions, return one promise per set.
    ///
    /// To change the [defaults](Self::default_promises), [edit](super::Promises) them. To promise
    /// nothing, return an empty list.
    fn promises(&self) -> Vec<Promise> {
        self.default_promises()
    }

    /// Returns the promises that the lock's [semantics](Self::semantics) imply:
    ///
    /// - The servers never record conflicting owners.
    /// - Two clients never hold the lock at once. If it has a lease, this assumes exact clocks and
    ///   no client pauses. With three or more servers, it holds even if their wall clocks jump.
    /// - If it is fenced, its tokens increase, and no update of fenced data is lost.
    /// - If it has a lease, a dead owner's lock passes on once the faults have healed. This needs a
    ///   setting named `lease`, or [`configured_lease`](Self::configured_lease).
    /// - If it has such a lease, it is never wasted, provided that no message is lost or duplicated
    ///   and no server crashes.
    ///
    /// These assume that synced writes survive a crash or, if the servers have no disk, that they
    /// do not crash.
    fn default_promises(&self) -> Vec<Promise> {
        super::default_promises::of(self)
    }

    /// Checks protocol-specific invariants after every server step, using the running servers'
    /// state and the [`Facts`] recorded earlier. For speed, examine only what the step could have
    /// changed.
    fn agreement(
        &self,
        _: Servers<'_, Self>,
        _stepped: ServerId,
        _: &mut Facts,
    ) -> AgreementResult {
        AgreementResult::NothingToAgree
    }

    /// Returns what is known about the [rules](super::specification) that each step of a server must
    /// follow with these settings. Only a lock that implements [`Node::broken_rule`] overrides this.
    fn specification(&self) -> Option<super::specification::Specification> {
        None
    }

    /// Describes work that the nodes must have finished by now, such as granting a free lock to a
    /// waiter. The model checker asks whenever no message is in flight, provided that none was lost
    /// and no node has crashed. An answer violates `progress`, even if a timer would finish the work.
    fn unfinished_work(&self, _: Servers<'_, Self>, _clients: &[&Self::Client]) -> Option<String> {
        None
    }

    /// Returns true if a client gives up an acquire or a release when this timer fires. The model
    /// checker requires that calls complete without these timers, which could hide a lost wake-up.
    fn is_call_timeout(&self, _: &<Self::Client as Node>::Timer) -> bool {
        false
    }

    /// Returns the sequential lock that histories are checked against.
    fn semantics(&self) -> Semantics {
        Semantics::default()
    }

    /// Returns the lease that the settings entitle an owner to with each grant and renewal.
    /// `lease-kept` uses it whenever a server [reports](super::LeaseEvent) a shorter one, so that a
    /// server cannot excuse an early expiry. With `None`, the servers' reports are trusted.
    fn configured_lease(&self) -> Option<Duration> {
        None
    }

    /// Returns the fencing that the storage applies when a scenario asks for `requested`. Override
    /// this only if the token stands for a stronger mechanism, such as the transaction of a row lock.
    fn storage_fencing(&self, requested: Fencing) -> Fencing {
        requested
    }

    /// Returns the scheduler that starts the scheduled jobs of this lock's applications.
    fn scheduler(&self) -> Scheduler {
        Scheduler::default()
    }

    /// Returns true if one `Acquire` may request several locks.
    fn takes_sets(&self) -> bool {
        false
    }

    /// Returns the servers that currently believe they have a role. By default, a single server is
    /// the leader, and a group of servers has none.
    fn in_role(&self, role: Role, servers: Servers<'_, Self>) -> Vec<ServerId> {
        let Role::Leader = role;
        if self.servers() == 1 { servers.live().map(|(id, _)| id).collect() } else { Vec::new() }
    }

    /// Returns the client sessions on the running servers, in any order, each with a number that is
    /// never reused. Empty for a lock without sessions that an operator [can
    /// terminate](super::OperatorAct).
    fn sessions(&self, _: Servers<'_, Self>) -> Vec<(ClientId, u64)> {
        Vec::new()
    }

    /// Returns true if this client message renews a lease or a session.
    fn is_renewal(&self, _: &Self::Message) -> bool {
        false
    }

    /// Returns true for a heartbeat between servers that gets one response. Servers exchange these whether or not any
    /// lock is in use, so both messages are counted separately from the cost of a grant.
    fn is_heartbeat(&self, _: &Self::Message) -> bool {
        false
    }

    /// Returns true if the nodes send each message only once, and so work only on connections. The
    /// simulator then uses connections in every scenario, and no other host drops or duplicates
    /// their messages between running nodes.
    fn needs_connections(&self) -> bool {
        false
    }

    /// Returns the number of the connection that carries this message, for a lock that
    /// [needs connections](Self::needs_connections). By default, two nodes have only one.
    fn connection(&self, _: &Self::Message) -> u64 {
        0
    }

    /// Returns true if the simulator should call [`ordering`](Self::ordering) and
    /// [`refusal`](Self::refusal). It asks once per run.
    fn imitates_sockets(&self) -> bool {
        false
    }

    /// Returns a number for datagrams that cannot overtake each other, or `None` if this one travels
    /// independently. A client that resends a request in place of TCP returns its hash. A connection
    /// discards such a message if it is still carrying an equal one.
    fn ordering(&self, _: &Self::Message) -> Option<u64> {
        None
    }

    /// Returns the error that a client receives if this request reaches a server whose process has
    /// crashed while its machine stayed up: "connection refused". With `None`, the request is
    /// dropped. Only the simulator delivers refusals, and link faults apply to them.
    fn refusal(&self, _: &Self::Message) -> Option<Self::Message> {
        None
    }
}

/// The result of checking a protocol's invariants.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum AgreementResult {
    /// There is nothing to agree on yet.
    NothingToAgree,
    /// The servers agree.
    Kept,
    /// An invariant is violated, with a description.
    Broken(String),
}

/// A server role that faults can target.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Role {
    /// The server that decides: a leader, a primary, a coordinator.
    Leader,
}

/// The sequential lock that a protocol implements.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Semantics {
    /// Whether the owner may acquire the lock again while holding it. It must then release it as
    /// many times.
    pub reentrant: bool,
    /// Whether grants carry increasing fencing tokens.
    pub fenced: bool,
    /// How many owners may hold the lock at once.
    pub sharing: Sharing,
    /// Whether applications use all [six modes](Mode), rather than only read and write.
    pub all_modes: bool,
    /// Whether the owner may convert the lock to another mode while holding it.
    pub converts: bool,
    /// Whether a running client renews its lease automatically.
    pub renews: bool,
    /// Whether locks are granted under an existing lease, such as an etcd session. The grant
    /// reports the full lease duration, and a [`SessionEvent`](super::SessionEvent) reports the
    /// remaining time.
    pub lease_precedes_grant: bool,
    /// Whether a grant has no lease and ends only when its owner releases it.
    pub keeps_until_released: bool,
    /// Whether leases are expired by a waiting client using its own clock, as with DynamoDB's lock
    /// client or a Kubernetes lease. Without a waiter, the servers keep listing a crashed owner.
    /// The servers do not enforce the lease but report its duration with each grant.
    pub waiters_end_leases: bool,
    /// Whether a client can [verify its ownership](super::Node::ask_owner) with the servers.
    pub confirms: bool,
    /// Whether a client retries until it gets a response, so that no outcome is ever unknown.
    pub asks_until_answered: bool,
    /// Whether clients keep shared locks after use and can deadlock when they convert them. A limit
    /// on readers in a promise of progress then rules out a permanent hang, not just starvation.
    pub conversions_deadlock: bool,
}

/// Access to server states that are not stored as typed machines.
pub trait ServerStates<S> {
    /// Returns the number of servers, up or down.
    fn count(&self) -> usize;

    /// Returns the state of a server; `None` while it is down.
    fn state(&self, id: ServerId) -> Option<&S>;
}

/// A read-only view of the servers of a running system.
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
