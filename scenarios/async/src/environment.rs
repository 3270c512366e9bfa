//! Runs the servers and clients of an async lock as madsim nodes.

use super::client::Mailbox;
use super::context::{Clock, Context};
use super::definition::Definition;
use super::network::SimulatedNetwork;
use super::panics::{self, Origin};
use super::renewals::RenewalMonitor;
use super::wakeup::Wakeup;
use locklab_contract::id::{ClientId, NodeId, ServerId};
use locklab_contract::stable_hash::StableHasher;
use locklab_contract::time::{Time, nanos};
use locklab_core::panics::Panic;
use locklab_core::spec::ViolationCause;
use locklab_driver::RealError;
use locklab_driver::environment::{AdapterOutput, ClockChange, Environment, Notice};
use locklab_driver::host::node_ids;
use locklab_driver::line_protocol::v2::{Line, Operation, Request};
use locklab_driver::line_protocol::{AdapterLine, AdapterRequest, AdapterResult};
use locklab_sim::aim::NodeSet;
use locklab_sim::fault::{Cancellation, DiskLoss, ResetEnds};
use locklab_sim::links::LinkRule;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use locklab_sim::rng::SimRng;
use locklab_sim::trace::STDERR_PREFIX;
use locklab_sim::{Plan, runs_are_stopped};
use madsim::fs::FsSim;
use madsim::net::NetSim;
use madsim::plugin::{Simulator, simulator};
use madsim::runtime::Runtime;
use madsim::task::spawn_local;
use madsim::time::TimeHandle;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// The port in every node's address.
const PORT: u16 = 7000;

/// The time that servers get to open their sockets before the first client connects.
const SERVER_STARTUP: Duration = Duration::from_millis(100);

/// Why a run ended early.
#[derive(Clone, Debug)]
pub(super) enum Failure {
    /// The code under test panicked, or a server returned an error.
    Crash(ViolationCause, String),
    /// The run could not be completed.
    Abandoned(String),
}

/// A server or client.
struct Node {
    id: NodeId,
    madsim: madsim::task::NodeId,
    context: Context,
    is_up: bool,
    is_paused: bool,
}

/// One madsim runtime with the nodes of one run.
pub(super) struct MadsimEnvironment {
    definition: Definition,
    seed: u64,
    time: TimeHandle,
    /// The runtime's elapsed time at time zero of the run.
    origin: Duration,
    /// The time of the run, which advances only during a wait.
    now: Time,
    nodes: Vec<Node>,
    mailboxes: Vec<Mailbox>,
    pub(super) network: SimulatedNetwork,
    pub(super) renewals: RenewalMonitor,
    disks: Arc<FsSim>,
    wakeup: Wakeup,
    /// The notices for the next wait.
    notices: Vec<Notice>,
    failure: Arc<OnceLock<Failure>>,
    waits: u64,
    max_events: u64,
    runtime: Runtime,
}

/// Servers are in 10.1.0.0/16 and clients in 10.2.0.0/16.
fn address(subnet: u8, index: usize) -> SocketAddr {
    let base = u32::from(Ipv4Addr::new(10, subnet, 0, 1));
    (Ipv4Addr::from(base + index as u32), PORT).into()
}

impl MadsimEnvironment {
    /// Creates the nodes and starts the servers.
    pub(super) fn start(definition: Definition, plan: &Plan, lease: Duration, seed: u64) -> Self {
        let runtime = Runtime::with_seed_and_config(seed, madsim::Config::default());
        let wakeup = Wakeup::default();
        let (time, links, disks) = runtime.block_on(async {
            madsim::task::spawn(wakeup.clone().watchdog(TimeHandle::current()));
            (TimeHandle::current(), NetSim::current(), simulator::<FsSim>())
        });
        let servers: Arc<[_]> = (0..definition.servers).map(|index| address(1, index)).collect();
        let node = |id: NodeId| {
            let (index, address) = match id {
                NodeId::Server(id) => (id.index(), address(1, id.index())),
                NodeId::Client(id) => (id.index(), address(2, id.index())),
                NodeId::Storage => return None,
            };
            let madsim = runtime.create_node().name(id.to_string()).ip(address.ip()).build().id();
            let clock = Clock::new(time.now_instant() - time.elapsed());
            let (servers, is_leader) = (Arc::clone(&servers), Arc::default());
            let context =
                Context { index, incarnation: 0, address, servers, lease, clock, is_leader };
            Some(Node { id, madsim, context, is_up: false, is_paused: false })
        };
        let ids = node_ids(definition.servers, plan.clients);
        let nodes: Vec<Node> = ids.into_iter().filter_map(node).collect();
        let madsim_ids = nodes.iter().map(|node| node.madsim).collect();
        let mut environment = Self {
            definition,
            seed,
            time,
            origin: Duration::ZERO,
            now: Time::ZERO,
            nodes,
            mailboxes: (0..plan.clients).map(|_| Mailbox::new(wakeup.clone())).collect(),
            network: SimulatedNetwork::new(links, plan.network.clone(), madsim_ids, servers.len()),
            renewals: RenewalMonitor::new(lease),
            disks,
            wakeup,
            notices: Vec::new(),
            failure: Arc::default(),
            waits: 0,
            max_events: plan.max_events,
            runtime,
        };
        (0..definition.servers).for_each(|slot| environment.start_server(slot));
        environment.run_until(Time::ZERO + SERVER_STARTUP);
        environment
    }

    pub(super) fn failure(&self) -> Option<&Failure> {
        self.failure.get()
    }

    /// Hashes what the monitors do not see. Almost any difference between two runs changes it,
    /// because madsim draws a random number for each poll of a task.
    pub(super) fn fingerprint(&self) -> u64 {
        StableHasher::hash_of(&(nanos(self.time.elapsed()), self.network.messages(), self.waits))
    }

    /// Starts a new incarnation of a node with this task.
    fn spawn<F: Future + 'static>(
        &mut self,
        slot: usize,
        task: impl FnOnce(Context) -> F + Send + 'static,
    ) {
        let node = &mut self.nodes[slot];
        node.is_up = true;
        node.context.incarnation += 1;
        node.context.is_leader = Arc::new(AtomicBool::new(self.definition.servers == 1));
        let (context, handle) = (node.context.clone(), self.runtime.handle());
        handle.restart(node.madsim);
        let node = handle.get_node(node.madsim).expect("nodes are never removed");
        // Only a task of the node can spawn one that is not `Send`.
        node.spawn(async move { drop(spawn_local(task(context))) });
    }

    fn start_server(&mut self, slot: usize) {
        let (serve, id) = (self.definition.serve, self.nodes[slot].id);
        let (failure, wakeup) = (Arc::clone(&self.failure), self.wakeup.clone());
        self.spawn(slot, move |context| async move {
            if let Err(error) = serve(context).await {
                failure.get_or_init(|| {
                    Failure::Crash(
                        ViolationCause::Check,
                        format!("{id} exited with an error: {error}"),
                    )
                });
                wakeup.raise();
            }
        });
    }

    fn run_until(&mut self, deadline: Time) {
        if self.failure().is_some() {
            return;
        }
        let deadline = self.time.now_instant() + deadline.since(self.now());
        let waited = panics::catch(|| self.wakeup.wait(&self.runtime, &self.time, deadline));
        if let Err((origin, panic)) = waited {
            self.failure.get_or_init(|| self.describe(origin, &panic));
        }
        self.now = Time(nanos(self.time.elapsed() - self.origin));
        self.waits += 1;
        if self.waits + self.network.messages() > self.max_events {
            let reason = format!("the run reached its limit of {} events", self.max_events);
            self.failure.get_or_init(|| Failure::Abandoned(reason));
        }
    }

    fn describe(&self, origin: Origin, panic: &Panic) -> Failure {
        if origin == Origin::Watchdog {
            return Failure::Abandoned("a task kept running without ever waiting".to_owned());
        }
        let node = self.nodes.iter().find(|node| Origin::Node(node.madsim) == origin);
        let reason = node.map_or_else(|| panic.reason("a task"), |node| panic.reason(node.id));
        Failure::Crash(ViolationCause::Panic, reason)
    }

    fn report_client_activity(&self, notices: &mut Vec<Notice>) {
        for (mailbox, node) in self.mailboxes.iter().zip(&self.nodes[self.definition.servers..]) {
            let mut state = mailbox.state();
            if state.log.is_empty() {
                continue;
            }
            notices.extend(state.hits.drain(..).map(|fault| Notice::Hits { fault, count: 1 }));
            notices.extend(state.log.drain(..).map(|line| {
                let timer = format!("{STDERR_PREFIX}{line}");
                let what = TraceEvent::Fired { node: node.id, timer };
                Notice::Trace(TraceEntry { at: self.now(), what })
            }));
        }
    }

    /// Faults start and end only between two waits.
    fn record_faults_since(&mut self, start: Time) {
        let (now, servers) = (self.now(), &self.nodes[..self.definition.servers]);
        if self.network.has_cuts() {
            self.renewals.cut(start, now);
        }
        if self.network.has_delay_or_loss()
            || servers.iter().any(|server| !server.is_up)
            || self.nodes.iter().any(|node| node.is_paused)
        {
            self.renewals.disturbed(now);
        }
    }

    fn count_blocked_links(&mut self) {
        let Self { network, nodes, mailboxes, definition, .. } = self;
        network.count_blocked_links(|slot| {
            let client = slot.checked_sub(definition.servers).map(|it| mailboxes[it].state());
            nodes[slot].is_up
                && client.is_none_or(|it| {
                    it.is_calling || (definition.declaration.renews && it.guards > 0)
                })
        });
    }
}

impl Environment for MadsimEnvironment {
    fn now(&self) -> Time {
        self.now
    }

    fn start_run(&mut self) {
        (self.origin, self.now) = (self.time.elapsed(), Time::ZERO);
        self.network.configure();
    }

    fn wait(&mut self, deadline: Time, notices: &mut Vec<Notice>) -> Result<(), RealError> {
        let start = self.now();
        self.count_blocked_links();
        self.run_until(deadline);
        self.record_faults_since(start);
        notices.append(&mut self.notices);
        self.network.report_hits(notices);
        self.report_client_activity(notices);
        // The caller of the host reads the reason from `failure`.
        if self.failure().is_some() || runs_are_stopped() {
            Err(RealError::Stopped)
        } else {
            Ok(())
        }
    }

    fn start_adapter(&mut self, client: usize) -> Result<(), RealError> {
        let (mailbox, run) = (Mailbox::new(self.wakeup.clone()), self.definition.client);
        let previous = std::mem::replace(&mut self.mailboxes[client], mailbox.clone());
        mailbox.state().cancellations = std::mem::take(&mut previous.state().cancellations);
        self.spawn(self.definition.servers + client, move |context| run(context, mailbox));
        Ok(())
    }

    fn endpoints(&self, _: usize) -> Result<Vec<String>, RealError> {
        // Clients take the addresses from their context.
        Ok(Vec::new())
    }

    fn send(&mut self, client: usize, request: &Request) {
        // An async lock declares no feature of version 2.
        if let Operation::Base(operation) = request.operation.clone() {
            self.mailboxes[client].send(AdapterRequest { id: request.id, operation });
        }
    }

    fn receive(&mut self, client: usize) -> AdapterOutput {
        let output = std::mem::take(&mut self.mailboxes[client].state().output);
        let is_loss = |line: &AdapterLine| match line {
            AdapterLine::Notice(_) => true,
            AdapterLine::Answer(answer) => answer.result == AdapterResult::Lost,
        };
        if output.iter().any(is_loss) {
            self.renewals.lost(self.now(), self.nodes[self.definition.servers + client].id);
        }
        let line = |base| Line { base, features: None, holder: None, is_cancelled: false };
        AdapterOutput { lines: output.into_iter().map(line).collect(), failure: None }
    }

    fn stderr_tail(&self, _: usize) -> Vec<String> {
        Vec::new()
    }

    fn pause(&mut self, slot: usize) {
        self.nodes[slot].is_paused = true;
        self.runtime.handle().pause(self.nodes[slot].madsim);
    }

    fn resume(&mut self, slot: usize) {
        self.nodes[slot].is_paused = false;
        self.runtime.handle().resume(self.nodes[slot].madsim);
        // The node may have output from before the pause.
        self.wakeup.raise();
    }

    fn kill(&mut self, slot: usize) {
        let node = &mut self.nodes[slot];
        (node.is_up, node.is_paused) = (false, false);
        // Killing a paused node would drop its futures here, outside the runtime.
        self.runtime.handle().resume(node.madsim);
        self.runtime.handle().kill(node.madsim);
    }

    fn restart_server(&mut self, slot: usize) -> Result<(), RealError> {
        self.renewals.disturbed(self.now());
        self.start_server(slot);
        self.notices.push(Notice::ServerReady(slot));
        self.wakeup.raise();
        Ok(())
    }

    fn lose_data(&mut self, slot: usize, loss: DiskLoss) -> Result<(), RealError> {
        if loss == DiskLoss::Wiped {
            self.disks.create_node(self.nodes[slot].madsim);
        }
        Ok(())
    }

    fn flush_server(&mut self, _: usize, _: usize) {
        unreachable!("scenarios that flush a server are rejected")
    }

    fn leaders(&self) -> Vec<ServerId> {
        let leads = |node: &Node| node.is_up && node.context.is_leader.load(Ordering::Relaxed);
        let slots = 0..self.definition.servers;
        slots.filter(|slot| leads(&self.nodes[*slot])).map(ServerId::at).collect()
    }

    fn put_rule(&mut self, rule: LinkRule) {
        self.network.add_rule(&rule);
    }

    fn lift_rules(&mut self, injection: u64) {
        self.network.remove_rules(injection);
    }

    fn reset_connections(&mut self, _: usize, _: &NodeSet, _: &NodeSet, _: ResetEnds) {
        unreachable!("scenarios that reset connections are rejected")
    }

    fn change_clock(&mut self, slot: usize, change: ClockChange) -> io::Result<()> {
        // Clock faults are outside the promise, and may affect a lease long after they end.
        self.renewals.disturbed(Time(u64::MAX));
        self.nodes[slot].context.clock.change(self.time.elapsed(), change);
        Ok(())
    }

    fn describe_hang(&self, client: ClientId) -> String {
        format!("the last call of {client} never returned")
    }

    fn clock_reads(&self, slot: usize) -> u64 {
        self.nodes[slot].context.clock.affected_reads()
    }

    fn set_cancellation(
        &mut self,
        client: usize,
        fault: usize,
        cancellation: Option<Cancellation>,
    ) {
        let mut state = self.mailboxes[client].state();
        let Some(cancellation) = cancellation else {
            state.cancellations.remove(&fault);
            return;
        };
        let rng = SimRng::new(self.seed, &("cancel", client as u64, self.now()));
        state.cancellations.insert(fault, (cancellation, rng));
        // A call that is already suspended can be cancelled too.
        state.wake();
    }
}

impl Drop for MadsimEnvironment {
    /// Drops all tasks inside the runtime. Their destructors may need it, and tasks that are left
    /// behind would leak.
    fn drop(&mut self) {
        (0..self.nodes.len()).for_each(|slot| self.kill(slot));
        let _already_reported = panics::catch(|| self.runtime.block_on(async {}));
    }
}
