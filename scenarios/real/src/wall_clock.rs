//! The environment of `locklab real`: ordinary processes, signals and a TCP proxy, in wall-clock
//! time.

mod library;

pub use library::WallClockLibrary;

use super::RealError;
use super::adapter::Adapter;
use super::adapter_process::{
    AdapterProcess, ENDS_WITHIN, HeardLines, last_words, with_install_hint,
};
use super::clock::WallClock;
use super::proxy::Proxy;
use super::recipe::Recipe;
use super::servers::{RunFolders, Servers};
use crate::supervision::clocks::Epoch;
use crate::supervision::folder::private_log;
use crate::virtual_time::scripted::ScriptedEnvironment;
use locklab_contract::id::{ClientId, ServerId};
use locklab_contract::time::Time;
use locklab_driver::environment::{
    AdapterFailure, AdapterOutput, ClockChange, Environment, Notice,
};
use locklab_driver::host::node_ids;
use locklab_driver::line_protocol::v2::{Details, Features, Request};
use locklab_sim::Plan;
use locklab_sim::aim::NodeSet;
use locklab_sim::fault::{DiskLoss, ResetEnds};
use locklab_sim::links::LinkRule;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

/// The longest that one wait lasts, so that servers and stop requests are checked regularly.
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The processes of one wall-clock run.
pub(crate) struct WallClockEnvironment<'a> {
    adapter: &'a Adapter,
    folders: &'a RunFolders,
    epoch: Epoch,
    proxy: Arc<Proxy>,
    servers: Servers,
    clients: Vec<ClientProcess>,
    paused: BTreeSet<usize>,
    pending: Vec<Notice>,
}

struct ClientProcess {
    adapter: Option<AdapterProcess>,
    clock: Option<WallClock>,
}

impl<'a> WallClockEnvironment<'a> {
    /// Starts the proxy and the servers, and waits until they are ready.
    pub(super) fn start(
        adapter: &'a Adapter,
        recipe: &Recipe,
        plan: &Plan,
        seed: u64,
        folders: &'a RunFolders,
    ) -> Result<Self, RealError> {
        // In wall-clock time, the programs get all variables of this process.
        crate::secrets::known().add_inherited();
        let nodes = node_ids(recipe.each().count(), plan.clients);
        // Scripted cases have no plan, and count all hits against the first fault.
        let proxy = Proxy::start(&nodes, seed);
        let proxy = Arc::new(proxy.map_err(RealError::io("start a proxy"))?);
        let servers = Servers::start(recipe, folders, &proxy)?;
        let client = |index| {
            let path = folders.folder.join(format!("{}.clock", ClientId::at(index)));
            let clock = folders.clocks.as_ref().map(|library| WallClock::new(library, path));
            let clock = clock.transpose().map_err(RealError::io("create a clock"))?;
            Ok(ClientProcess { adapter: None, clock })
        };
        Ok(Self {
            adapter,
            folders,
            epoch: Epoch::now(),
            proxy,
            servers,
            clients: (0..plan.clients).map(client).collect::<Result<_, _>>()?,
            paused: BTreeSet::new(),
            pending: Vec::new(),
        })
    }

    /// The servers' programs with their versions.
    pub(super) fn versions(&self) -> Vec<String> {
        self.servers.versions()
    }

    /// Closes the adapters' input, kills those that do not exit, and stops the servers.
    pub(super) fn shut_down(self) {
        let mut adapters: Vec<_> = self.clients.into_iter().filter_map(|it| it.adapter).collect();
        for adapter in &mut adapters {
            adapter.control.go_on();
            adapter.asks_no_more();
        }
        let start = Epoch::now();
        for mut adapter in adapters {
            // An adapter that is waiting for a lock does not notice the end of its input.
            while !adapter.control.is_over() && start.elapsed() < ENDS_WITHIN / 10 {
                std::thread::sleep(Duration::from_millis(1));
            }
            adapter.control.kill();
        }
        self.servers.end();
    }

    /// Closes an adapter's input, and returns true if it then exits.
    pub(crate) fn exits_without_input(&mut self, client: usize) -> bool {
        let Some(adapter) = &mut self.clients[client].adapter else { return true };
        adapter.asks_no_more();
        let start = Epoch::now();
        while !adapter.control.is_over() && start.elapsed() < ENDS_WITHIN {
            std::thread::sleep(Duration::from_millis(5));
        }
        adapter.control.is_over()
    }

    /// The client in a slot, or `None` for a server.
    fn client_at(&self, slot: usize) -> Option<usize> {
        slot.checked_sub(self.servers.all.len())
    }

    fn log(&self, client: usize) -> PathBuf {
        self.folders.folder.join(format!("adapter-{}.log", client + 1))
    }

    fn poll_adapters(&self, timeout: Duration) {
        let clients = (self.servers.all.len()..).zip(&self.clients);
        let running = clients.filter(|(slot, _)| !self.paused.contains(slot));
        let adapters = running.filter_map(|(_, client)| client.adapter.as_ref());
        let mut outputs: Vec<PollFd<'_>> =
            adapters.map(|adapter| PollFd::new(adapter.output(), PollFlags::POLLIN)).collect();
        // `poll` counts in whole milliseconds.
        let millis = u16::try_from(timeout.as_micros().div_ceil(1000)).unwrap_or(1);
        let _interrupted = poll(&mut outputs, PollTimeout::from(millis));
    }
}

impl ScriptedEnvironment for WallClockEnvironment<'_> {}

impl Environment for WallClockEnvironment<'_> {
    fn now(&self) -> Time {
        self.epoch.time()
    }

    fn start_run(&mut self) {
        self.epoch = Epoch::now();
    }

    fn wait(&mut self, deadline: Time, notices: &mut Vec<Notice>) -> Result<(), RealError> {
        self.poll_adapters(deadline.since(self.now()).min(MAX_POLL_INTERVAL));
        notices.append(&mut self.pending);
        for (fault, count) in self.proxy.take_hits() {
            notices.extend((count > 0).then_some(Notice::Hits { fault, count }));
        }
        for (slot, server) in self.servers.all.iter_mut().enumerate() {
            server.lives()?;
            if server.starts && server.is_up() && !self.paused.contains(&slot) && server.is_ready()
            {
                server.has_started();
                notices.push(Notice::ServerReady(slot));
            }
        }
        Ok(())
    }

    fn start_adapter(&mut self, client: usize) -> Result<(), RealError> {
        let log = private_log(&self.log(client)).map_err(RealError::io("write a log"))?;
        let mut variables = self.folders.variables();
        if let Some(clock) = &self.clients[client].clock {
            variables.extend(clock.variables().map(|(name, path)| (name, path.to_owned())));
        }
        let variables: Vec<_> =
            variables.iter().map(|(name, path)| (*name, path.as_path())).collect();
        let command = &self.adapter.about.command;
        let process = AdapterProcess::start(command, &self.folders.adapter, &variables, log);
        let process = process.map_err(|error| self.adapter.start_failed(&error))?;
        self.folders.watch(process.control.id());
        self.clients[client].adapter = Some(process);
        Ok(())
    }

    fn endpoints(&self, client: usize) -> Result<Vec<String>, RealError> {
        let slot = self.servers.all.len() + client;
        self.servers.endpoints(slot).map_err(RealError::io("open a port"))
    }

    fn send(&mut self, client: usize, request: &Request) {
        self.send_with(client, request, &Details::default());
    }

    fn send_with(&mut self, client: usize, request: &Request, details: &Details) {
        if let Some(adapter) = &mut self.clients[client].adapter {
            adapter.ask(&details.added_to(request));
        }
    }

    fn receive(&mut self, client: usize) -> AdapterOutput {
        let Some(adapter) = &mut self.clients[client].adapter else {
            return AdapterOutput::default();
        };
        let HeardLines { lines, offence, over, .. } = adapter.hear();
        let exit = || over.then(|| AdapterFailure::Exited(adapter.end()));
        AdapterOutput {
            lines,
            failure: offence.map(AdapterFailure::ViolatedProtocol).or_else(exit),
        }
    }

    fn features(&self, client: usize) -> Features {
        self.clients[client].adapter.as_ref().map(|it| it.decoder.features).unwrap_or_default()
    }

    fn stderr_tail(&self, client: usize) -> Vec<String> {
        with_install_hint(last_words(&self.log(client)))
    }

    fn pause(&mut self, slot: usize) {
        self.paused.insert(slot);
        // A process that has exited cannot be paused. The next wait reports its exit.
        let _is_alive = match self.client_at(slot) {
            None => self.servers.all[slot].stop(),
            Some(client) => {
                self.clients[client].adapter.as_mut().is_some_and(|it| it.control.stop())
            }
        };
    }

    fn resume(&mut self, slot: usize) {
        self.paused.remove(&slot);
        match self.client_at(slot) {
            None => self.servers.all[slot].go_on(),
            Some(client) => {
                self.clients[client].adapter.iter_mut().for_each(|it| it.control.go_on())
            }
        }
    }

    fn kill(&mut self, slot: usize) {
        self.paused.remove(&slot);
        match self.client_at(slot) {
            None => _ = self.servers.all[slot].kill(),
            Some(client) => {
                if let Some(mut adapter) = self.clients[client].adapter.take() {
                    adapter.control.kill();
                }
            }
        }
    }

    fn restart_server(&mut self, slot: usize) -> Result<(), RealError> {
        let server = &mut self.servers.all[slot];
        server.spawn()?;
        server.process().into_iter().for_each(|process| self.folders.watch(process));
        Ok(())
    }

    fn lose_data(&mut self, slot: usize, loss: DiskLoss) -> Result<(), RealError> {
        let server = &mut self.servers.all[slot];
        if server.recipe.loses_data(loss) { server.wipe() } else { Ok(()) }
    }

    fn flush_server(&mut self, slot: usize, fault: usize) {
        if self.servers.all[slot].flush() {
            self.pending.push(Notice::Hits { fault, count: 1 });
        }
    }

    fn leaders(&self) -> Vec<ServerId> {
        self.servers.leaders()
    }

    fn put_rule(&mut self, rule: LinkRule) {
        self.proxy.put(rule);
    }

    fn lift_rules(&mut self, strike: u64) {
        self.proxy.lift(strike);
    }

    fn reset_connections(&mut self, fault: usize, from: &NodeSet, to: &NodeSet, ends: ResetEnds) {
        self.proxy.reset(fault, from, to, ends);
    }

    fn change_clock(&mut self, slot: usize, change: ClockChange) -> io::Result<()> {
        let clock = match self.client_at(slot) {
            None => self.servers.all[slot].clock.as_mut(),
            Some(client) => self.clients[client].clock.as_mut(),
        };
        let clock = clock
            .ok_or_else(|| io::Error::other("there is no C compiler here, or this is not Linux"))?;
        match change {
            ClockChange::Jump(by) => clock.jump(by),
            ClockChange::Rate(percent) => clock.set_rate(percent),
            ClockChange::Freeze => clock.set_rate(0),
            ClockChange::Thaw => clock.set_rate(100),
        }
    }

    fn clock_reads(&self, slot: usize) -> u64 {
        let clock = match self.client_at(slot) {
            None => &self.servers.all[slot].clock,
            Some(client) => &self.clients[client].clock,
        };
        clock.as_ref().map_or(0, WallClock::reads)
    }
}
