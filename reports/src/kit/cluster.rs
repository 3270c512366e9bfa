//! Describes the user's own servers.

use super::failure::Failure;
use locklab_real::{NodeCommand, Recipe, ServerCheck};
use locklab_text::visible::visible_path;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

/// The largest number of nodes.
const MAX_NODES: usize = 99;

/// Servers that are copies of one program, such as a binary of your crate.
///
/// Each node starts in its own empty directory, which is its disk. It must listen on its
/// [`address`](Node::address), and keep its locks and tokens through a power loss. A cluster of
/// three or more must also keep them through a change of leader and a jump of a wall clock.
///
/// ```
/// use locklab::kit::{Cluster, Test};
///
/// let cluster = Cluster::new("my-server", 3)
///     .args(|node| [format!("--id={}", node.number), format!("--listen={}", node.address)])
///     .args(|node| node.addresses.iter().map(|it| format!("--peer={it}")).collect::<Vec<_>>())
///     .env(|_| [("RUST_LOG", "info")]);
/// let test = Test::on(cluster);
/// ```
#[derive(Clone, Debug)]
#[must_use = "a cluster does nothing until a test runs on it"]
pub struct Cluster {
    program: PathBuf,
    /// The number of nodes that was asked for, which may be invalid.
    count: usize,
    nodes: Vec<(Node, NodeCommand)>,
    leads: Option<ServerCheck>,
}

/// One server of a [`Cluster`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Node {
    /// Its position, from 1.
    pub number: usize,
    /// Where it serves clients. It may use any other port of this host too.
    pub address: SocketAddr,
    /// The addresses of all nodes, in order. They are also the clients' `endpoints`.
    pub addresses: Vec<SocketAddr>,
}

impl Cluster {
    /// Creates a cluster with this many copies of a program, such as `env!("CARGO_BIN_EXE_name")`.
    pub fn new(program: impl AsRef<Path>, nodes: usize) -> Self {
        let address = |index| Recipe::cluster_address(index, nodes).into();
        let addresses = Vec::from_iter((0..nodes.min(MAX_NODES)).map(address));
        let node = |(number, address): (usize, &SocketAddr)| {
            let node = Node { number, address: *address, addresses: addresses.clone() };
            (node, NodeCommand::default())
        };
        let all = (1..).zip(&addresses).map(node).collect();
        Self { program: program.as_ref().to_owned(), count: nodes, nodes: all, leads: None }
    }

    /// Adds arguments for each node.
    pub fn args<I: IntoIterator<Item: ToString>>(mut self, of: impl Fn(&Node) -> I) -> Self {
        for (node, command) in &mut self.nodes {
            command.words.extend(of(node).into_iter().map(|it| it.to_string()));
        }
        self
    }

    /// Adds environment variables for each node. Of the test's own, a node gets only those that
    /// locate programs and libraries, such as `PATH`.
    pub fn env<I, K, V>(mut self, of: impl Fn(&Node) -> I) -> Self
    where
        I: IntoIterator<Item = (K, V)>,
        K: ToString,
        V: ToString,
    {
        for (node, command) in &mut self.nodes {
            let variables = of(node).into_iter();
            command
                .environment
                .extend(variables.map(|(key, it)| (key.to_string(), it.to_string())));
        }
        self
    }

    /// Identifies the leader by a request, to which only the leader's reply contains this text.
    /// Without one, the leader is the node whose messages the others answer.
    pub fn status(self, request: &str, leader_replies: &str) -> Self {
        let (ask, hears) = (Some(request.to_owned()), leader_replies.to_owned());
        Self { leads: Some(ServerCheck { ask, port: None, hears, run: Vec::new() }), ..self }
    }

    pub(super) fn recipe(&self) -> Result<Recipe, Failure> {
        if !(1..=MAX_NODES).contains(&self.count) {
            let why = format!("a `Cluster` has 1 to {MAX_NODES} nodes, and not {}", self.count);
            return Err(Failure::untested(why));
        }
        // A node has another working directory. A plain name is looked up in `PATH`.
        let program = match self.program.components().count() {
            1 => self.program.clone(),
            _ => self.program.canonicalize().map_err(|error| {
                Failure::untested(format!("cannot find `{}`: {error}", visible_path(&self.program)))
            })?,
        };
        let mut commands = Vec::from_iter(self.nodes.iter().map(|(_, it)| it.clone()));
        commands.iter_mut().for_each(|it| it.words.insert(0, program.display().to_string()));
        Ok(Recipe::of_cluster(&commands, self.leads.as_ref()))
    }
}
