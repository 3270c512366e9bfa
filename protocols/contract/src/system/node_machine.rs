//! One node of a system, for hosts that store nodes separately.
//!
//! The simulator mutates one system in place. The model checker has millions of systems that differ
//! in only one or two nodes, so it interns each machine and assembles only those that a step
//! involves.

use super::{ClientProcess, System};
use crate::contract::{Machine, Protocol};
use crate::id::NodeId;
use crate::storage::Storage;

/// The machine of one node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum NodeMachine<P: Protocol> {
    /// The machine of a server.
    Server(Machine<P::Server>),
    /// The machine of a client with its application.
    Client(Machine<ClientProcess<P>>),
    /// The machine of the storage.
    Storage(Machine<Storage>),
}

impl<P: Protocol> System<P> {
    /// Returns a copy of the machine of a node.
    pub fn part(&self, node: NodeId) -> NodeMachine<P> {
        match node {
            NodeId::Server(id) => NodeMachine::Server(self.servers[id.index()].clone()),
            NodeId::Client(id) => NodeMachine::Client(self.clients[id.index()].clone()),
            NodeId::Storage => NodeMachine::Storage(self.storage.clone()),
        }
    }

    /// Replaces the machine of a node.
    ///
    /// # Panics
    ///
    /// Panics if the machine belongs to another kind of node.
    pub fn put(&mut self, node: NodeId, part: NodeMachine<P>) {
        match (node, part) {
            (NodeId::Server(id), NodeMachine::Server(machine)) => {
                self.servers[id.index()] = machine
            }
            (NodeId::Client(id), NodeMachine::Client(machine)) => {
                self.clients[id.index()] = machine
            }
            (NodeId::Storage, NodeMachine::Storage(machine)) => self.storage = machine,
            (node, part) => panic!("{node} cannot be {part:?}"),
        }
    }
}
