//! Type-erased protocols, so that code outside the hot path is compiled once instead of once per
//! lock.
//!
//! [`Erased`] implements [`Protocol`], so any host can run it, and it produces the same steps and
//! trace hash as the typed protocol. It is slower because messages and timers are allocated and
//! nodes use dynamic dispatch. Values are [encoded](Value::encode) for transmission or storage, and
//! decoded by the protocol ([`Erased::message`], [`Erased::timer`], [`Erased::disk`]).

mod disk;
mod node;
mod value;

pub use disk::{ErasedChange, ErasedDisk};
pub use node::ErasedNode;
pub use value::{DecodeError, EncodedValue, Value};

use super::facts::Facts;
use super::fencing::Fencing;
use super::mode::Mode;
use super::node::{Disk, Node, OperatorAct};
use super::portable::Portable;
use super::promise::Promise;
use super::protocol::{AgreementResult, Protocol, Role, Semantics, ServerStates, Servers};
use super::specification::{Coverage, RECOVERY_RULE, Specification};
use crate::application::Scheduler;
use crate::id::{ClientId, LockId, NodeId, Owner, ServerId};
use node::RuleCheck;
use std::any::{Any, TypeId};
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;

/// A type-erased protocol. Individual nodes may have [different settings](Erased::with_node).
#[derive(Clone)]
pub struct Erased {
    usual: Arc<dyn AnyProtocol>,
    own: BTreeMap<NodeId, Self>,
    /// The name that replaces the protocol's own.
    name: Option<&'static str>,
    rules: RuleCheck,
    operator: Option<OperatorAct>,
}

/// The kind of a node of a lock protocol.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Side {
    /// A server.
    Server,
    /// A client.
    Client,
}

trait AnyProtocol: Any + Debug + Send + Sync {
    fn compare(&self, other: &dyn AnyProtocol) -> Ordering;
    fn hash_into(&self, hasher: &mut dyn Hasher);
    fn name(&self) -> &'static str;
    fn servers(&self) -> usize;
    fn server(&self, id: ServerId, disk: &ErasedDisk) -> ErasedNode;
    fn client(&self, id: ClientId, disk: &ErasedDisk) -> ErasedNode;
    fn peer(&self, id: ClientId, clients: usize, disk: &ErasedDisk) -> ErasedNode;
    fn register_client(&self, id: ClientId, server: &mut ErasedNode);
    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str>;
    fn aged_disk(&self, id: ServerId) -> ErasedDisk;
    fn owners(&self, servers: Servers<'_, Erased>, lock: LockId) -> Vec<Owner>;
    fn mode(&self, servers: Servers<'_, Erased>, lock: LockId, owner: Owner) -> Mode;
    fn has_account(&self, servers: Servers<'_, Erased>) -> bool;
    fn promises(&self) -> Vec<Promise>;
    fn agreement(
        &self,
        servers: Servers<'_, Erased>,
        by: ServerId,
        facts: &mut Facts,
    ) -> AgreementResult;
    fn specification(&self) -> Option<Specification>;
    fn is_recovered(&self, server: &ErasedNode, disk: &ErasedDisk) -> bool;
    fn unfinished_work(&self, _: Servers<'_, Erased>, clients: &[&ErasedNode]) -> Option<String>;
    fn is_call_timeout(&self, timer: &Value) -> bool;
    fn semantics(&self) -> Semantics;
    fn scheduler(&self) -> Scheduler;
    fn takes_sets(&self) -> bool;
    fn in_role(&self, role: Role, servers: Servers<'_, Erased>) -> Vec<ServerId>;
    fn sessions(&self, servers: Servers<'_, Erased>) -> Vec<(ClientId, u64)>;
    fn is_renewal(&self, message: &Value) -> bool;
    fn is_heartbeat(&self, message: &Value) -> bool;
    fn needs_connections(&self) -> bool;
    fn connection(&self, message: &Value) -> u64;
    fn imitates_sockets(&self) -> bool;
    fn ordering(&self, message: &Value) -> Option<u64>;
    fn refusal(&self, request: &Value) -> Option<Value>;
    fn configured_lease(&self) -> Option<Duration>;
    fn storage_fencing(&self, requested: Fencing) -> Fencing;
    fn message(&self, bytes: &EncodedValue) -> Result<Value, DecodeError>;
    fn timer(&self, side: Side, bytes: &EncodedValue) -> Result<Value, DecodeError>;
    fn change(&self, side: Side, bytes: &EncodedValue) -> Result<ErasedChange, DecodeError>;
    fn disk(&self, side: Side, bytes: &EncodedValue) -> Result<ErasedDisk, DecodeError>;
}

/// The typed states of erased servers.
pub(crate) struct TypedServers<'a>(pub(crate) Servers<'a, Erased>);

impl<S: Node> ServerStates<S> for TypedServers<'_> {
    fn count(&self) -> usize {
        self.0.count()
    }

    fn state(&self, id: ServerId) -> Option<&S> {
        self.0.get(id).map(ErasedNode::typed)
    }
}

impl<P: Portable> AnyProtocol for P {
    fn compare(&self, other: &dyn AnyProtocol) -> Ordering {
        let other: &dyn Any = other;
        match other.downcast_ref::<P>() {
            Some(other) => self.cmp(other),
            None => TypeId::of::<P>().cmp(&other.type_id()),
        }
    }

    fn hash_into(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }

    fn name(&self) -> &'static str {
        Protocol::name(self)
    }

    fn servers(&self) -> usize {
        Protocol::servers(self)
    }

    fn server(&self, id: ServerId, disk: &ErasedDisk) -> ErasedNode {
        ErasedNode::new(disk.typed(|disk| Protocol::server(self, id, disk)))
    }

    fn client(&self, id: ClientId, disk: &ErasedDisk) -> ErasedNode {
        ErasedNode::new(disk.typed(|disk| Protocol::client(self, id, disk)))
    }

    fn peer(&self, id: ClientId, clients: usize, disk: &ErasedDisk) -> ErasedNode {
        ErasedNode::new(disk.typed(|disk| Protocol::peer(self, id, clients, disk)))
    }

    fn register_client(&self, id: ClientId, server: &mut ErasedNode) {
        let mut typed = server.typed::<P::Server>().clone();
        Protocol::register_client(self, id, &mut typed);
        *server = ErasedNode::new(typed);
    }

    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str> {
        Protocol::settings_ignored_by(self, side)
    }

    fn aged_disk(&self, id: ServerId) -> ErasedDisk {
        ErasedDisk::new(Protocol::aged_disk(self, id))
    }

    fn owners(&self, servers: Servers<'_, Erased>, lock: LockId) -> Vec<Owner> {
        Protocol::owners(self, Servers::of_states(&TypedServers(servers)), lock)
    }

    fn mode(&self, servers: Servers<'_, Erased>, lock: LockId, owner: Owner) -> Mode {
        Protocol::mode(self, Servers::of_states(&TypedServers(servers)), lock, owner)
    }

    fn has_account(&self, servers: Servers<'_, Erased>) -> bool {
        Protocol::has_account(self, Servers::of_states(&TypedServers(servers)))
    }

    fn promises(&self) -> Vec<Promise> {
        Protocol::promises(self)
    }

    fn agreement(
        &self,
        servers: Servers<'_, Erased>,
        by: ServerId,
        facts: &mut Facts,
    ) -> AgreementResult {
        Protocol::agreement(self, Servers::of_states(&TypedServers(servers)), by, facts)
    }

    fn specification(&self) -> Option<Specification> {
        Protocol::specification(self)
    }

    fn is_recovered(&self, server: &ErasedNode, disk: &ErasedDisk) -> bool {
        disk.typed(|disk| server.typed::<P::Server>().is_recovered_from(disk))
    }

    fn unfinished_work(&self, all: Servers<'_, Erased>, clients: &[&ErasedNode]) -> Option<String> {
        let clients = Vec::from_iter(clients.iter().map(|client| client.typed()));
        Protocol::unfinished_work(self, Servers::of_states(&TypedServers(all)), &clients)
    }

    fn is_call_timeout(&self, timer: &Value) -> bool {
        Protocol::is_call_timeout(self, &timer.typed())
    }

    fn semantics(&self) -> Semantics {
        Protocol::semantics(self)
    }

    fn scheduler(&self) -> Scheduler {
        Protocol::scheduler(self)
    }

    fn takes_sets(&self) -> bool {
        Protocol::takes_sets(self)
    }

    fn in_role(&self, role: Role, servers: Servers<'_, Erased>) -> Vec<ServerId> {
        Protocol::in_role(self, role, Servers::of_states(&TypedServers(servers)))
    }

    fn sessions(&self, servers: Servers<'_, Erased>) -> Vec<(ClientId, u64)> {
        Protocol::sessions(self, Servers::of_states(&TypedServers(servers)))
    }

    fn is_renewal(&self, message: &Value) -> bool {
        Protocol::is_renewal(self, &message.typed())
    }

    fn is_heartbeat(&self, message: &Value) -> bool {
        Protocol::is_heartbeat(self, &message.typed())
    }

    fn needs_connections(&self) -> bool {
        Protocol::needs_connections(self)
    }

    fn connection(&self, message: &Value) -> u64 {
        Protocol::connection(self, &message.typed())
    }

    fn imitates_sockets(&self) -> bool {
        Protocol::imitates_sockets(self)
    }

    fn ordering(&self, message: &Value) -> Option<u64> {
        Protocol::ordering(self, &message.typed())
    }

    fn refusal(&self, request: &Value) -> Option<Value> {
        Protocol::refusal(self, &request.typed()).map(Value::new)
    }

    fn configured_lease(&self) -> Option<Duration> {
        Protocol::configured_lease(self)
    }

    fn storage_fencing(&self, requested: Fencing) -> Fencing {
        Protocol::storage_fencing(self, requested)
    }

    fn message(&self, bytes: &EncodedValue) -> Result<Value, DecodeError> {
        bytes.decode::<P::Message>().map(Value::new)
    }

    fn timer(&self, side: Side, bytes: &EncodedValue) -> Result<Value, DecodeError> {
        match side {
            Side::Server => bytes.decode::<<P::Server as Node>::Timer>().map(Value::new),
            Side::Client => bytes.decode::<<P::Client as Node>::Timer>().map(Value::new),
        }
    }

    fn change(&self, side: Side, bytes: &EncodedValue) -> Result<ErasedChange, DecodeError> {
        match side {
            Side::Server => bytes.decode().map(ErasedChange::new::<<P::Server as Node>::Disk>),
            Side::Client => bytes.decode().map(ErasedChange::new::<<P::Client as Node>::Disk>),
        }
    }

    fn disk(&self, side: Side, bytes: &EncodedValue) -> Result<ErasedDisk, DecodeError> {
        match side {
            Side::Server => bytes.decode::<<P::Server as Node>::Disk>().map(ErasedDisk::new),
            Side::Client => bytes.decode::<<P::Client as Node>::Disk>().map(ErasedDisk::new),
        }
    }
}

impl Erased {
    /// Erases the types of a protocol.
    pub fn new<P: Portable>(protocol: P) -> Self {
        Self {
            usual: Arc::new(protocol),
            own: BTreeMap::new(),
            name: None,
            rules: RuleCheck::Off,
            operator: None,
        }
    }

    /// Checks each step of its servers against their [specification](super::specification), if they have one.
    #[must_use]
    pub fn checking_steps(self) -> Self {
        let followed = |_| RuleCheck::Followed(Arc::default());
        Self { rules: self.usual.specification().map_or(RuleCheck::Off, followed), ..self }
    }

    /// Returns the cases of the rules that this value and its clones have exercised, if they
    /// [check steps](Self::checking_steps).
    pub fn rule_coverage(&self) -> Option<&Coverage> {
        self.rules.coverage()
    }

    /// Lets an operator act on each client that begins a release. The operator's requests are
    /// messages like any other, so a model delivers them at any later time, or never.
    #[must_use]
    pub fn with_an_operator(self, act: OperatorAct) -> Self {
        Self { operator: Some(act), ..self }
    }

    /// Renames the protocol, for example after the product that it models.
    #[must_use]
    pub fn named(self, name: &'static str) -> Self {
        Self { name: (name != self.usual.name()).then_some(name), ..self }
    }

    /// Gives one node different settings. The resulting lock promises nothing, because promises
    /// assume that all nodes have the same settings.
    ///
    /// # Panics
    ///
    /// Panics if the two protocols have different types.
    #[must_use]
    pub fn with_node(mut self, node: NodeId, other: Self) -> Self {
        assert_eq!(self.usual.as_ref().type_id(), other.usual.as_ref().type_id(), "two protocols");
        self.own.insert(node, other);
        self
    }

    /// Returns the protocol with its types, if it is a `P` and all its nodes have the same settings.
    pub fn typed<P: Protocol>(&self) -> Option<&P> {
        let usual: &dyn Any = &*self.usual;
        usual.downcast_ref().filter(|_| self.own.is_empty())
    }

    /// Returns the protocol with the settings of this node.
    fn at(&self, node: impl Into<NodeId>) -> &dyn AnyProtocol {
        &*self.own.get(&node.into()).unwrap_or(self).usual
    }

    /// Decodes a message.
    ///
    /// # Errors
    ///
    /// If the bytes encode no message of this protocol.
    pub fn message(&self, bytes: &EncodedValue) -> Result<Value, DecodeError> {
        self.usual.message(bytes)
    }

    /// Decodes a timer of a server or of a client.
    ///
    /// # Errors
    ///
    /// If the bytes encode no such timer.
    pub fn timer(&self, side: Side, bytes: &EncodedValue) -> Result<Value, DecodeError> {
        self.usual.timer(side, bytes)
    }

    /// Decodes the disk of a server or of a client. Empty input decodes to an empty disk.
    ///
    /// # Errors
    ///
    /// If the bytes encode no such disk.
    pub fn disk(&self, side: Side, bytes: &EncodedValue) -> Result<ErasedDisk, DecodeError> {
        if bytes.0.is_empty() { Ok(ErasedDisk::default()) } else { self.usual.disk(side, bytes) }
    }

    /// Applies an encoded change to the disk of a server or of a client.
    ///
    /// # Errors
    ///
    /// If the bytes encode no change of such a disk.
    pub fn changed(
        &self,
        side: Side,
        mut disk: ErasedDisk,
        change: &EncodedValue,
    ) -> Result<ErasedDisk, DecodeError> {
        disk.apply(self.usual.change(side, change)?);
        Ok(disk)
    }
}

impl Protocol for Erased {
    type Message = Value;
    type Server = ErasedNode;
    type Client = ErasedNode;

    fn name(&self) -> &'static str {
        self.name.unwrap_or_else(|| self.usual.name())
    }

    fn servers(&self) -> usize {
        self.usual.servers()
    }

    fn server(&self, id: ServerId, disk: &ErasedDisk) -> ErasedNode {
        let mut server = self.at(id).server(id, disk);
        for (node, own) in &self.own {
            if let NodeId::Client(client) = *node {
                own.usual.register_client(client, &mut server);
            }
        }
        server.rules = match &self.rules {
            RuleCheck::Followed(_) if !self.usual.is_recovered(&server, disk) => {
                RuleCheck::Broken(RECOVERY_RULE)
            }
            rules => rules.clone(),
        };
        server
    }

    fn client(&self, id: ClientId, disk: &ErasedDisk) -> ErasedNode {
        self.at(id).client(id, disk)
    }

    fn peer(&self, id: ClientId, clients: usize, disk: &ErasedDisk) -> ErasedNode {
        let mut client = self.at(id).peer(id, clients, disk);
        client.operator = self.operator;
        client
    }

    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str> {
        self.usual.settings_ignored_by(side)
    }

    fn aged_disk(&self, id: ServerId) -> ErasedDisk {
        self.at(id).aged_disk(id)
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        self.usual.owners(servers, lock)
    }

    fn mode(&self, servers: Servers<'_, Self>, lock: LockId, owner: Owner) -> Mode {
        self.usual.mode(servers, lock, owner)
    }

    fn has_account(&self, servers: Servers<'_, Self>) -> bool {
        self.usual.has_account(servers)
    }

    fn promises(&self) -> Vec<Promise> {
        if self.own.is_empty() { self.usual.promises() } else { Vec::new() }
    }

    fn agreement(
        &self,
        servers: Servers<'_, Self>,
        by: ServerId,
        facts: &mut Facts,
    ) -> AgreementResult {
        match servers.get(by).map(|server| &server.rules) {
            Some(RuleCheck::Broken(rule)) => {
                AgreementResult::Broken(format!("a step of {by} breaks the rule that {rule}"))
            }
            rules => match self.usual.agreement(servers, by, facts) {
                AgreementResult::NothingToAgree
                    if matches!(rules, Some(RuleCheck::Followed(_))) =>
                {
                    AgreementResult::Kept
                }
                result => result,
            },
        }
    }

    fn specification(&self) -> Option<Specification> {
        self.usual.specification()
    }

    fn unfinished_work(&self, all: Servers<'_, Self>, clients: &[&ErasedNode]) -> Option<String> {
        self.usual.unfinished_work(all, clients)
    }

    fn is_call_timeout(&self, timer: &Value) -> bool {
        self.usual.is_call_timeout(timer)
    }

    fn semantics(&self) -> Semantics {
        self.usual.semantics()
    }

    fn scheduler(&self) -> Scheduler {
        self.usual.scheduler()
    }

    fn takes_sets(&self) -> bool {
        self.usual.takes_sets()
    }

    fn in_role(&self, role: Role, servers: Servers<'_, Self>) -> Vec<ServerId> {
        self.usual.in_role(role, servers)
    }

    fn sessions(&self, servers: Servers<'_, Self>) -> Vec<(ClientId, u64)> {
        self.usual.sessions(servers)
    }

    fn is_renewal(&self, message: &Value) -> bool {
        self.usual.is_renewal(message)
    }

    fn is_heartbeat(&self, message: &Value) -> bool {
        self.usual.is_heartbeat(message)
    }

    fn needs_connections(&self) -> bool {
        self.usual.needs_connections()
    }

    fn connection(&self, message: &Value) -> u64 {
        self.usual.connection(message)
    }

    fn imitates_sockets(&self) -> bool {
        self.usual.imitates_sockets()
    }

    fn ordering(&self, message: &Value) -> Option<u64> {
        self.usual.ordering(message)
    }

    fn refusal(&self, request: &Value) -> Option<Value> {
        self.usual.refusal(request)
    }

    /// Returns the shortest lease that any node is configured with.
    fn configured_lease(&self) -> Option<Duration> {
        let own = self.own.values().map(Protocol::configured_lease);
        own.fold(self.usual.configured_lease(), Option::min)
    }

    fn storage_fencing(&self, requested: Fencing) -> Fencing {
        self.usual.storage_fencing(requested)
    }
}

impl PartialEq for Erased {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Erased {}

impl PartialOrd for Erased {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Erased {
    fn cmp(&self, other: &Self) -> Ordering {
        self.usual
            .compare(&*other.usual)
            .then_with(|| (&self.own, self.name).cmp(&(&other.own, other.name)))
    }
}

impl Hash for Erased {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.usual.hash_into(state);
        // Without per-node settings, the hash equals the hash of the typed protocol.
        if !self.own.is_empty() {
            self.own.hash(state);
        }
    }
}

impl Debug for Erased {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.usual.fmt(f)
    }
}
