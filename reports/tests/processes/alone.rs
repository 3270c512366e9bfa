//! A node of a live run whose host is the test.

use crate::RUN;
use locklab_contract::id::{Incarnation, NodeId};
use locklab_live::journal::{DiskState, JournalEntry, NodeConfig, hear, say};
use locklab_live::mailbox::Transport;
use locklab_real::supervision::clocks::NodeClocks;
use locklab_scenarios::scenario::Scenario;
use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::Duration;

/// A node of the simplest lock.
pub(crate) struct Alone {
    /// Its process.
    pub(crate) process: Child,
    /// The stream on which its host speaks to it.
    pub(crate) host: ChildStdin,
    /// The stream of its messages.
    pub(crate) journal: ChildStdout,
}

impl Alone {
    /// Starts this node, with its disk in this folder.
    pub(crate) fn start(node: NodeId, transport: Transport, folder: &Path) -> Self {
        let mut process = Command::new(env!("CARGO_BIN_EXE_locklab"))
            .arg("live-node")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("it runs");
        let (mut host, journal) =
            (process.stdin.take().expect("a pipe"), process.stdout.take().expect("a pipe"));
        say(&mut host, &config(node, transport, folder)).expect("said");
        Self { process, host, journal }
    }

    /// Its next message.
    pub(crate) fn hear(&mut self) -> Option<JournalEntry> {
        hear(&mut self.journal)
    }
}

fn config(node: NodeId, transport: Transport, folder: &Path) -> NodeConfig {
    NodeConfig {
        protocol: "ttl-naive".to_owned(),
        scenario: Scenario::new("alone").clients(1).to_toml(),
        node,
        life: Incarnation(1),
        run: RUN,
        folder: folder.to_owned(),
        transport,
        halts: BTreeSet::new(),
        seed: 1,
        clocks: NodeClocks::default(),
        disk: DiskState::default(),
        slow: Duration::ZERO,
        host: std::process::id(),
    }
}
