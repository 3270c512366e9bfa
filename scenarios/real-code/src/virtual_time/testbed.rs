//! Servers and adapters in one world, under the direct control of a caller.
//!
//! Unlike an [`Environment`](locklab_host::environment::Environment), a testbed has no fault plan
//! and no applications. It reports every message on the wire and can be frozen after `init`.

use super::VirtualLibrary;
use super::cluster::Cluster;
use super::engine_error;
use super::environment::VirtualEnvironment;
use super::layout::Layout;
use super::output::Log;
use super::wire::{Sender, WireProtocol, single_line};
use crate::adapter_process::{HeardLines, LineDecoder, request_line};
use crate::line_protocol::v2::{Line, Request};
use crate::line_protocol::{AdapterSettings, LINE_PROTOCOL};
use crate::{Adapter, RealError};
use locklab_host::environment::Notice;
use locklab_protocols::time::Time;
use locklab_sim::Plan;
use locklab_virtual_time::{
    Config, ConnectionId, Delivery, Error, Event, Network, NodeId, ProcessId, Snapshot, World,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The number of bytes that are kept of each message.
const MAX_MESSAGE_SIZE: usize = 4096;

/// Running servers, and nodes for adapters. Clients are numbered from 0.
pub(crate) struct Testbed {
    pub(crate) world: World,
    programs: Programs,
}

/// A frozen testbed, from which copies are forked.
pub(crate) struct FrozenTestbed {
    snapshot: Snapshot,
    programs: Programs,
}

#[derive(Clone)]
struct Programs {
    layout: Arc<Layout>,
    cluster: Cluster,
    adapters: Vec<AdapterGuest>,
    protocols: BTreeMap<ConnectionId, WireProtocol>,
}

#[derive(Clone, Default)]
struct AdapterGuest {
    process: Option<ProcessId>,
    life: u32,
    decoder: LineDecoder,
    stderr: Log,
}

/// Something that a program did.
pub(crate) enum Output {
    /// A client's adapter wrote a line of the protocol.
    Line(usize, Line),
    /// A client's adapter wrote a line to standard error.
    Log(usize, String),
    /// A client's adapter exited by itself.
    Exited(usize, String),
    Message(Message),
    /// A restarted server is ready.
    ServerReady(usize),
}

/// One write on a connection between a client and a server.
#[derive(Clone, Debug)]
pub(crate) struct Message {
    pub(crate) client: usize,
    pub(crate) server: usize,
    pub(crate) is_request: bool,
    pub(crate) bytes: Vec<u8>,
    protocol: WireProtocol,
}

impl Message {
    /// The message as one line of text.
    pub(crate) fn render(&self) -> String {
        let sender = if self.is_request { Sender::Client } else { Sender::Server };
        self.protocol.render(sender, &self.bytes)
    }
}

impl FrozenTestbed {
    /// Returns a copy without the unused clients. The previous copy must have been dropped.
    pub(crate) fn fork(&mut self, config: Config, unused: &[usize]) -> Result<Testbed, RealError> {
        let servers = self.programs.layout.servers.len();
        let unused: Vec<_> = unused.iter().map(|client| NodeId(servers + client)).collect();
        let world = self.snapshot.fork_without(config, &unused).map_err(engine_error)?;
        Ok(Testbed { world, programs: self.programs.clone() })
    }
}

impl VirtualLibrary {
    /// Its name in reports: `ADAPTER@RECIPE`.
    pub fn name(&self) -> &str {
        self.lock.name
    }

    pub(crate) fn adapter(&self) -> &Adapter {
        &self.layout.adapter
    }

    /// The number of server processes.
    pub(crate) fn server_count(&self) -> usize {
        self.layout.servers.len()
    }
}

impl Testbed {
    /// Starts the servers, and creates nodes for this many clients.
    pub(crate) fn start(
        library: &VirtualLibrary,
        clients: usize,
        config: Config,
    ) -> Result<Self, RealError> {
        let (layout, plan) = (Arc::clone(&library.layout), Plan { clients, ..Plan::default() });
        let VirtualEnvironment { world, cluster, .. } =
            VirtualEnvironment::start(&layout, &plan, config)?;
        let adapters = vec![AdapterGuest::default(); clients];
        let programs = Programs { layout, cluster, adapters, protocols: BTreeMap::new() };
        Ok(Self { world, programs })
    }

    /// Freezes the programs. Returns `None` if they cannot be forked.
    pub(crate) fn freeze(self) -> Result<Option<FrozenTestbed>, RealError> {
        match self.world.snapshot() {
            Ok(snapshot) => Ok(Some(FrozenTestbed { snapshot, programs: self.programs })),
            Err(Error::Interrupted) => Err(RealError::Stopped),
            Err(_) => Ok(None),
        }
    }

    pub(crate) fn servers(&self) -> usize {
        self.programs.layout.servers.len()
    }

    pub(crate) fn node(&self, client: usize) -> NodeId {
        NodeId(self.servers() + client)
    }

    /// Starts a client's adapter, and returns the settings for its `init`.
    pub(crate) fn spawn(
        &mut self,
        client: usize,
        lease: Duration,
        locks: &[&str],
    ) -> Result<AdapterSettings, RealError> {
        let (node, layout) = (self.node(client), &self.programs.layout);
        let process = self.world.spawn(node, &layout.adapter_command());
        let process = Some(process.map_err(|error| layout.adapter.start_failed(&error))?);
        let life = self.programs.adapters[client].life + 1;
        self.programs.adapters[client] = AdapterGuest { process, life, ..AdapterGuest::default() };
        Ok(AdapterSettings {
            version: LINE_PROTOCOL,
            client: client as u32 + 1,
            life,
            locks: locks.iter().map(|&lock| lock.to_owned()).collect(),
            lease_ms: lease.as_millis() as u64,
            endpoints: layout.endpoints(),
            options: layout.adapter.about.options.clone(),
        })
    }

    pub(crate) fn send(&mut self, client: usize, request: &Request) {
        if let Some(process) = self.programs.adapters[client].process {
            self.world.write_stdin(process, request_line(request).as_bytes());
        }
    }

    pub(crate) fn crash_client(&mut self, client: usize) {
        self.world.crash(self.node(client));
        self.programs.adapters[client].process = None;
    }

    /// Resets both ends of all connections between a client and the servers.
    pub(crate) fn reset_connections(&mut self, client: usize) {
        let client = self.node(client);
        for server in (0..self.servers()).map(NodeId) {
            self.world.reset_connections(client, server);
            self.world.reset_connections(server, client);
        }
    }

    pub(crate) fn crash_server(&mut self, server: usize) {
        self.world.crash(NodeId(server));
        self.programs.cluster.killed(self.world.now(), server);
    }

    /// Starts a crashed server. [`Output::ServerReady`] follows.
    pub(crate) fn restart_server(&mut self, server: usize) -> Result<(), RealError> {
        self.programs.cluster.start(&mut self.world, server)
    }

    pub(crate) fn set_server_paused(&mut self, server: usize, is_paused: bool) {
        match is_paused {
            true => self.world.pause(NodeId(server)),
            false => self.world.resume(NodeId(server)),
        }
        self.programs.cluster.set_paused(self.world.now(), server, is_paused);
    }

    /// An error that names a client, with the end of its adapter's standard error.
    pub(crate) fn adapter_error(&self, client: usize, what: &str) -> RealError {
        let tail = self.programs.adapters[client].stderr.tail();
        let tail: String = tail.iter().map(|line| format!("\n  {line}")).collect();
        let name = self.programs.layout.adapter.about.name.clone();
        RealError::Adapter { name, how: format!("as c{}, {what}{tail}", client + 1) }
    }

    /// Runs the programs until the next event, at most until `deadline`.
    pub(crate) fn step(
        &mut self,
        deadline: Time,
        network: &mut dyn Network,
    ) -> Result<Vec<Output>, RealError> {
        let limit = self.programs.cluster.next_deadline().map_or(deadline, |at| at.min(deadline));
        let event = self.world.run_until(limit.max(self.world.now()), network);
        let mut outputs = match event.map_err(engine_error)? {
            Some(Event::Delivered(delivery)) => Vec::from_iter(self.message(delivery)),
            Some(event) => self.handle(&event)?,
            None => Vec::new(),
        };
        let mut notices = Vec::new();
        self.programs.cluster.poll(&mut self.world, &mut notices)?;
        outputs.extend(notices.into_iter().filter_map(|notice| match notice {
            Notice::ServerReady(server) => Some(Output::ServerReady(server)),
            _ => None,
        }));
        Ok(outputs)
    }

    fn message(&mut self, delivery: Delivery) -> Option<Output> {
        let Delivery { connection, from, to, mut bytes, .. } = delivery;
        let (server, client) = (from.0.min(to.0), from.0.max(to.0).checked_sub(self.servers())?);
        if server >= self.servers() || client >= self.programs.adapters.len() {
            return None;
        }
        let detect = || WireProtocol::detect(&bytes);
        let protocol = *self.programs.protocols.entry(connection).or_insert_with(detect);
        bytes.truncate(MAX_MESSAGE_SIZE);
        let is_request = to.0 == server;
        Some(Output::Message(Message { client, server, is_request, bytes, protocol }))
    }

    fn handle(&mut self, event: &Event) -> Result<Vec<Output>, RealError> {
        let Programs { adapters, cluster, .. } = &mut self.programs;
        let (Event::Stdout { process, .. }
        | Event::Stderr { process, .. }
        | Event::Exited { process, .. }) = *event
        else {
            return cluster.handle(&mut self.world, event).map(|()| Vec::new());
        };
        match (adapters.iter().position(|it| it.process == Some(process)), event) {
            (Some(client), Event::Stdout { bytes, .. }) => {
                let mut output = HeardLines::<Line>::default();
                adapters[client].decoder.push(bytes, &mut output);
                match output.offence {
                    Some(violation) => Err(self.adapter_error(client, &violation)),
                    None => {
                        Ok(output.lines.into_iter().map(|it| Output::Line(client, it)).collect())
                    }
                }
            }
            (Some(client), Event::Stderr { bytes, .. }) => {
                let lines = adapters[client].stderr.append(bytes);
                let lines = String::from_utf8_lossy(&lines);
                let lines = lines.lines().map(single_line).filter(|line| !line.is_empty());
                Ok(lines.map(|line| Output::Log(client, line)).collect())
            }
            (Some(client), Event::Exited { status, .. }) => {
                Ok(vec![Output::Exited(client, status.to_string())])
            }
            (_, Event::Stdout { bytes, .. } | Event::Stderr { bytes, .. }) => {
                cluster.log_of(process).into_iter().for_each(|(_, log)| drop(log.append(bytes)));
                Ok(Vec::new())
            }
            _ => cluster.handle(&mut self.world, event).map(|()| Vec::new()),
        }
    }
}
