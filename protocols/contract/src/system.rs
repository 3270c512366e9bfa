//! A complete system: servers, clients with their applications, and the storage.
//!
//! [`System`] is the transition function shared by the simulator and the model checker, so both run
//! the same code. It holds each node's memory and disk. Messages in flight, armed timers and real
//! time belong to the host.

mod any_system;
mod handles;
mod isolation;
mod node_machine;
mod pending;
mod process;
mod sink;
mod storage_audit;
#[cfg(test)]
mod tests;

pub use any_system::{AnySystem, SystemBuilder};
pub use handles::{ChangeHandle, MessageHandle, TimerHandle};
pub use isolation::Isolation;
pub use node_machine::NodeMachine;
pub use pending::{HostInput, PendingEffect, PendingEffects};
pub use process::{ClientProcess, ClientTimer};

use crate::application::{AppTimer, Workload};
use crate::contract::{
    Disconnect, DiskChange, Effect, Effects, Fencing, Input, KeepAlive, Machine, Node, OperatorAct,
    Protocol, Servers,
};
use crate::id::{ClientId, Incarnation, NodeId, ServerId};
use crate::storage::{Storage, StorageChange, StorageDisk, StorageMessage};
use process::Scratch;
use serde::{Deserialize, Serialize};
use sink::{EffectSink, Lifted, OfClient};
use std::sync::Arc;

/// A message between any two nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Packet<M> {
    /// A message of the lock protocol.
    Lock(M),
    /// A message between an application and the storage.
    Storage(StorageMessage),
    /// A machine's notice to its own process that a connection has ended.
    Disconnected(Disconnect),
}

/// A timer of any node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum SystemTimer<S, C> {
    /// A timer of a server.
    Server(S),
    /// A timer of a client of the lock protocol.
    Client(C),
    /// A timer of an application.
    Application(AppTimer),
}

/// A disk write of any node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum SystemChange<S, C> {
    /// A write of a server.
    Server(S),
    /// A write of a client.
    Client(C),
    /// A write of the storage.
    Storage(StorageChange),
}

/// The content of the disk of any node.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum SystemDisk<S, C> {
    /// The disk of a server.
    Server(S),
    /// The disk of a client.
    Client(C),
    /// The disk of the storage.
    Storage(StorageDisk),
}

/// The timers of a protocol's system.
pub type TimerOf<P> =
    SystemTimer<<<P as Protocol>::Server as Node>::Timer, <<P as Protocol>::Client as Node>::Timer>;

/// The disk writes of a protocol's system.
pub type ChangeOf<P> =
    SystemChange<DiskChange<<P as Protocol>::Server>, DiskChange<<P as Protocol>::Client>>;

/// The disks of a protocol's system.
pub type DiskOf<P> =
    SystemDisk<<<P as Protocol>::Server as Node>::Disk, <<P as Protocol>::Client as Node>::Disk>;

/// The messages of a protocol's system.
pub type PacketOf<P> = Packet<<P as Protocol>::Message>;

/// The timers of a protocol's client process.
pub type ClientTimerOf<P> = ClientTimer<<<P as Protocol>::Client as Node>::Timer>;

/// The inputs of a protocol's system.
pub type SystemInput<P> = Input<PacketOf<P>, TimerOf<P>>;

/// The effects of a protocol's system.
pub type SystemEffect<P> = Effect<PacketOf<P>, TimerOf<P>, ChangeOf<P>>;

/// The configuration of a system, which does not change during a run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SystemConfig<P> {
    /// The protocol with its settings.
    pub protocol: P,
    /// The number of clients, each with an application.
    pub clients: usize,
    /// The work of their applications.
    pub workload: Arc<Workload>,
    /// The fencing mode of the storage.
    pub fencing: Fencing,
}

/// The state of all nodes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct System<P: Protocol> {
    servers: Vec<Machine<P::Server>>,
    clients: Vec<Machine<ClientProcess<P>>>,
    storage: Machine<Storage>,
}

/// Buffers that a host lends to every step, so that a step need not allocate.
#[derive(Debug)]
pub struct Buffers<P: Protocol> {
    server: Effects<P::Server>,
    storage: Effects<Storage>,
    scratch: Scratch<P>,
}

impl<P: Protocol> Default for Buffers<P> {
    fn default() -> Self {
        Self {
            server: Effects::<P::Server>::default(),
            storage: Effects::<Storage>::default(),
            scratch: Scratch::default(),
        }
    }
}

impl<P: Protocol> System<P> {
    /// Creates a system with all nodes down and all disks empty, or aged if the workload requires
    /// it.
    pub fn new(setting: &SystemConfig<P>) -> Self {
        let server = |index: usize| match setting.workload.aged {
            true => Machine::with_disk(setting.protocol.aged_disk(ServerId::at(index))),
            false => Machine::default(),
        };
        Self {
            servers: (0..setting.protocol.servers()).map(server).collect(),
            clients: (0..setting.clients).map(|_| Machine::default()).collect(),
            storage: Machine::default(),
        }
    }

    /// Returns the ids of all nodes: servers, clients, storage.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<P> {
        let servers = (0..self.servers.len()).map(|index| NodeId::Server(ServerId::at(index)));
        let clients = (0..self.clients.len()).map(|index| NodeId::Client(ClientId::at(index)));
        servers.chain(clients).chain([NodeId::Storage])
    }

    /// Returns a read-only view of the servers.
    pub fn servers(&self) -> Servers<'_, P> {
        Servers::new(&self.servers)
    }

    /// Returns the storage's state; `None` while it is down.
    pub fn storage(&self) -> Option<&Storage> {
        self.storage.node()
    }

    /// Returns true if a node is up.
    pub fn is_up(&self, node: NodeId) -> bool {
        match node {
            NodeId::Server(id) => self.servers[id.index()].node().is_some(),
            NodeId::Client(id) => self.clients[id.index()].node().is_some(),
            NodeId::Storage => self.storage.node().is_some(),
        }
    }

    /// Rebuilds a crashed node from its disk and returns its new incarnation. The host must deliver
    /// [`Input::Started`] next.
    pub fn start(&mut self, node: NodeId, setting: &SystemConfig<P>) -> Incarnation {
        let protocol = &setting.protocol;
        match node {
            NodeId::Server(id) => self.servers[id.index()].start(|disk| protocol.server(id, disk)),
            NodeId::Client(id) => self.clients[id.index()].start(|disk| {
                let client = protocol.peer(id, setting.clients, disk);
                ClientProcess::new(id, client, setting.workload.clone(), protocol)
            }),
            NodeId::Storage => {
                let fencing = protocol.storage_fencing(setting.fencing);
                self.storage.start(|disk| Storage::new(fencing, disk))
            }
        }
    }

    /// Returns the content of a node's disk, synced or not.
    pub fn disk(&self, node: NodeId) -> DiskOf<P> {
        match node {
            NodeId::Server(id) => SystemDisk::Server(self.servers[id.index()].disk()),
            NodeId::Client(id) => SystemDisk::Client(self.clients[id.index()].disk()),
            NodeId::Storage => SystemDisk::Storage(self.storage.disk()),
        }
    }

    /// Resets a node: it is down, has this content on its disk, and starts as incarnation
    /// `next_life`. For hosts that restart nodes as new processes.
    ///
    /// # Panics
    ///
    /// Panics if the disk belongs to another kind of node.
    pub fn restore(&mut self, node: NodeId, disk: DiskOf<P>, next_life: Incarnation) {
        match (node, disk) {
            (NodeId::Server(id), SystemDisk::Server(disk)) => {
                self.servers[id.index()].restore(disk, next_life);
            }
            (NodeId::Client(id), SystemDisk::Client(disk)) => {
                self.clients[id.index()].restore(disk, next_life);
            }
            (NodeId::Storage, SystemDisk::Storage(disk)) => self.storage.restore(disk, next_life),
            (node, disk) => panic!("{node} cannot persist {disk:?}"),
        }
    }

    /// Returns the messages that close a node's connections if only its process crashes now. A host
    /// calls this before it [crashes](Self::crash) the node.
    pub fn closed_connections(&self, node: NodeId) -> Vec<(NodeId, PacketOf<P>)> {
        match node {
            NodeId::Server(id) => {
                let server = self.servers[id.index()].node();
                let closed = server.map(Node::closed_connections).unwrap_or_default();
                closed.into_iter().map(|(to, body)| (to, Packet::Lock(body))).collect()
            }
            NodeId::Client(id) => {
                let client = self.clients[id.index()].node();
                client.map(Node::closed_connections).unwrap_or_default()
            }
            NodeId::Storage => Vec::new(),
        }
    }

    /// Returns the keep-alive setting of a running node's connections.
    pub fn keep_alive(&self, node: NodeId) -> Option<KeepAlive> {
        match node {
            NodeId::Server(id) => self.servers[id.index()].node()?.keep_alive(),
            NodeId::Client(id) => self.clients[id.index()].node()?.client().keep_alive(),
            NodeId::Storage => None,
        }
    }

    /// Returns true if a disk stall blocks this node's writes; see [`Node::uses_disk`].
    pub fn uses_disk(&self, node: NodeId) -> bool {
        let NodeId::Server(id) = node else { return true };
        self.servers[id.index()].node().is_none_or(Node::uses_disk)
    }

    /// Returns the messages that carry out an operator's action on a client's server-side state.
    /// Empty for other nodes, and for a client that is down.
    pub fn operated(&self, node: NodeId, act: OperatorAct) -> Vec<(NodeId, PacketOf<P>)> {
        let NodeId::Client(id) = node else { return Vec::new() };
        let client = self.clients[id.index()].node();
        client.map(|client| client.operated(act)).unwrap_or_default()
    }

    /// Stops checking the steps of the running servers against their rules.
    pub fn stop_checking_rules(&mut self) {
        self.servers.iter_mut().filter_map(Machine::node_mut).for_each(Node::stop_checking_rules);
    }

    /// Returns the running clients.
    pub fn clients(&self) -> impl Iterator<Item = &P::Client> {
        self.clients.iter().filter_map(Machine::node).map(ClientProcess::client)
    }

    /// Kills the process of a node; its disk stays as it is.
    pub fn crash(&mut self, node: NodeId) {
        match node {
            NodeId::Server(id) => self.servers[id.index()].crash(),
            NodeId::Client(id) => self.clients[id.index()].crash(),
            NodeId::Storage => self.storage.crash(),
        }
    }

    /// Discards a node's unsynced writes, and returns their number.
    pub fn lose_unsynced(&mut self, node: NodeId) -> usize {
        match node {
            NodeId::Server(id) => self.servers[id.index()].lose_unsynced(),
            NodeId::Client(id) => self.clients[id.index()].lose_unsynced(),
            NodeId::Storage => self.storage.lose_unsynced(),
        }
    }

    /// Wipes a node's disk; returns true if it was not empty.
    pub fn wipe(&mut self, node: NodeId) -> bool {
        match node {
            NodeId::Server(id) => self.servers[id.index()].wipe(),
            NodeId::Client(id) => self.clients[id.index()].wipe(),
            NodeId::Storage => self.storage.wipe(),
        }
    }

    /// Applies a write to a node's disk.
    ///
    /// # Panics
    ///
    /// If the change is not one of this node's kind.
    pub fn write(&mut self, node: NodeId, change: ChangeOf<P>) {
        match (node, change) {
            (NodeId::Server(id), SystemChange::Server(change)) => {
                self.servers[id.index()].write(change);
            }
            (NodeId::Client(id), SystemChange::Client(change)) => {
                self.clients[id.index()].write(change);
            }
            (NodeId::Storage, SystemChange::Storage(change)) => self.storage.write(change),
            (node, change) => panic!("{node} cannot write {change:?}"),
        }
    }

    /// Makes every write of a node durable.
    pub fn sync(&mut self, node: NodeId) {
        match node {
            NodeId::Server(id) => self.servers[id.index()].sync(),
            NodeId::Client(id) => self.clients[id.index()].sync(),
            NodeId::Storage => self.storage.sync(),
        }
    }

    /// Delivers one input to a node, and passes the resulting effects to `out` in order. A node
    /// that is down does nothing, and a node ignores inputs meant for another kind of node.
    pub fn step(
        &mut self,
        node: NodeId,
        input: SystemInput<P>,
        buffers: &mut Buffers<P>,
        out: &mut impl Extend<SystemEffect<P>>,
    ) {
        self.step_into(node, input, buffers, &mut Lifted(out));
    }

    /// Like [`step`](Self::step), but passes the effects to a sink.
    fn step_into(
        &mut self,
        node: NodeId,
        input: SystemInput<P>,
        buffers: &mut Buffers<P>,
        out: &mut impl EffectSink<P>,
    ) {
        match node {
            NodeId::Server(id) => {
                if let Some(server) = self.servers[id.index()].node_mut() {
                    if let Input::Message { body: Packet::Disconnected(end), .. } = input {
                        server.disconnected(end, &mut buffers.server);
                    } else if let Some(input) = for_server::<P>(input) {
                        server.step(input, &mut buffers.server);
                    }
                }
                let effects = &mut buffers.server;
                out.take(effects, Packet::Lock, SystemTimer::Server, SystemChange::Server);
            }
            NodeId::Client(id) => {
                if let Some(client) = self.clients[id.index()].node_mut()
                    && let Some(input) = for_client::<P>(input)
                {
                    client.step_with(input, &mut buffers.scratch, &mut OfClient(out));
                }
            }
            NodeId::Storage => {
                if let Some(storage) = self.storage.node_mut()
                    && let Some(input) = for_storage::<P>(input)
                {
                    let fencing = storage.fencing();
                    storage.step(input.clone(), &mut buffers.storage);
                    if let Input::Message { body: StorageMessage::Request(request), .. } = input {
                        let effects = buffers.storage.as_mut_slice();
                        storage_audit::restore_request(effects, &request, fencing);
                    }
                }
                let effects = &mut buffers.storage;
                out.take(effects, Packet::Storage, |never| match never {}, SystemChange::Storage);
            }
        }
    }
}

fn for_server<P: Protocol>(
    input: SystemInput<P>,
) -> Option<Input<P::Message, <P::Server as Node>::Timer>> {
    Some(match input {
        Input::Started(incarnation) => Input::Started(incarnation),
        Input::Message { from, body: Packet::Lock(body) } => Input::Message { from, body },
        Input::Fired(SystemTimer::Server(timer)) => Input::Fired(timer),
        Input::Clock(clock, reading) => Input::Clock(clock, reading),
        Input::Drawn(draw) => Input::Drawn(draw),
        _ => return None,
    })
}

fn for_client<P: Protocol>(input: SystemInput<P>) -> Option<Input<PacketOf<P>, ClientTimerOf<P>>> {
    Some(match input {
        Input::Started(incarnation) => Input::Started(incarnation),
        Input::Message { from, body } => Input::Message { from, body },
        Input::Fired(SystemTimer::Client(timer)) => Input::Fired(ClientTimer::Client(timer)),
        Input::Fired(SystemTimer::Application(timer)) => {
            Input::Fired(ClientTimer::Application(timer))
        }
        Input::Fired(SystemTimer::Server(_)) => return None,
        Input::Command(command) => Input::Command(command),
        Input::Clock(clock, reading) => Input::Clock(clock, reading),
        Input::Drawn(draw) => Input::Drawn(draw),
    })
}

fn for_storage<P: Protocol>(
    input: SystemInput<P>,
) -> Option<Input<StorageMessage, crate::contract::Never>> {
    match input {
        Input::Started(incarnation) => Some(Input::Started(incarnation)),
        Input::Message { from, body: Packet::Storage(body) } => Some(Input::Message { from, body }),
        _ => None,
    }
}
