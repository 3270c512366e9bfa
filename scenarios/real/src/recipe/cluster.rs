//! The configuration of a cluster that a Rust test describes.

use super::{ClientTarget, Durability, KeepsLocks, ProcessRecipe, Recipe, ServerCheck};
use crate::placeholder::literal;
use locklab_virtual_time::NodeId;
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::num::NonZeroU16;

const PROCESS: &str = "server";
const PORT: NonZeroU16 = NonZeroU16::new(7000).expect("it is not zero");

/// How one node of a cluster is started.
#[derive(Clone, Debug, Default)]
pub struct NodeCommand {
    /// The program and its arguments, without placeholders.
    pub words: Vec<String>,
    /// Its environment variables.
    pub environment: BTreeMap<String, String>,
}

impl Recipe {
    /// The name of a [cluster](Self::of_cluster) in reports.
    pub const CLUSTER: &str = "own-cluster";

    /// The address at which the node with this index serves clients, in a cluster of `count`.
    pub fn cluster_address(index: usize, count: usize) -> SocketAddrV4 {
        let host = if count == 1 { Ipv4Addr::LOCALHOST } else { NodeId(index).address() };
        SocketAddrV4::new(host, PORT.get())
    }

    /// Describes nodes that promise to keep their locks. `leads` succeeds only on the leader.
    pub fn of_cluster(nodes: &[NodeCommand], leads: Option<&ServerCheck>) -> Self {
        let process = |node: &NodeCommand| ProcessRecipe {
            name: PROCESS.to_owned(),
            count: 1,
            together: true,
            package: String::new(),
            version: vec!["echo".to_owned(), "under test".to_owned()],
            path: Vec::new(),
            user: None,
            files: BTreeMap::new(),
            prepare: Vec::new(),
            prepared_alike: false,
            start: node.words.iter().map(|word| literal(word)).collect(),
            environment: node.environment.clone(),
            ready: ServerCheck { ask: None, port: None, hears: String::new(), run: Vec::new() },
            leads: leads.cloned(),
            serves: true,
            power_failure: Durability::Everything,
            flush: None,
            clean: Vec::new(),
        };
        Self {
            name: Self::CLUSTER.to_owned(),
            called: Self::CLUSTER.to_owned(),
            has_secrets: false,
            about: String::new(),
            clients_reach: ClientTarget::Each,
            fail_over: None,
            simulated_as: None,
            simulated_with: serde_json::Map::new(),
            processes: nodes.iter().map(process).collect(),
            ports: [(PROCESS.to_owned(), PORT)].into(),
            setup: Vec::new(),
            keeps_locks: KeepsLocks { restart: true, failover: nodes.len() >= 3, clock_jump: None },
            maintenance: None,
            real_paths: Vec::new(),
        }
    }
}
