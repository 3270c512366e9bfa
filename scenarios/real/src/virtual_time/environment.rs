//! The host's [`Environment`] in virtual time: one world with a node per server and client.

mod events;
pub(crate) mod machines;
mod start;

pub(super) use start::Template;

use super::cluster::Cluster;
use super::debugger::Breakpoint;
use super::engine_error;
use super::layout::Layout;
use super::network::ScenarioNetwork;
use super::output::{Log, Tracer};
use super::scripted::DiskEvent;
use crate::adapter_process::{HeardLines, LineDecoder, request_line, with_install_hint};
use locklab_contract::id::ServerId;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::environment::{
    AdapterFailure, AdapterOutput, ClockChange, Environment, Notice, Transmission, Trap,
};
use locklab_driver::line_protocol::v2::{Details, Features, Line, Request};
use locklab_sim::aim::NodeSet;
use locklab_sim::fault::{DiskLoss, ResetEnds};
use locklab_sim::links::LinkRule;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use locklab_virtual_time::{DiskActivity, ExitStatus, NodeId, ProcessId, World};
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// An adapter that writes more lines than this within [`FLOOD_WINDOW`] is in a busy loop.
const MAX_LINES_PER_WINDOW: usize = 10_000;
const FLOOD_WINDOW: Duration = Duration::from_secs(1);

/// Threads that wake each other in a loop can take minutes for a simulated second of a test.
const MAX_STEPS_PER_SECOND: u64 = 100_000;

/// The programs of one run.
pub(super) struct VirtualEnvironment {
    pub(super) world: World,
    pub(super) network: ScenarioNetwork,
    pub(super) layout: Arc<Layout>,
    pub(super) cluster: Cluster,
    adapters: Vec<AdapterGuest>,
    pub(super) tracer: Tracer,
    /// The world's time at which the run started.
    origin: Time,
    /// The limit on packets plus waits.
    max_events: u64,
    waits: u64,
    /// The leaders that the trace has last named.
    traced_leaders: Vec<usize>,
    /// Whether TCP resumes at its next retransmission after a link fault, instead of at once.
    pub(super) has_backoff: bool,
    /// By slot: the fault that stalls its disk, and the stalled calls that were already reported.
    stalls: BTreeMap<usize, (usize, u64)>,
    /// What each server had done with its disk at the last look. It is empty unless a story needs it.
    pub(super) disks: Vec<DiskActivity>,
    pub(super) disk_events: Vec<DiskEvent>,
    /// Where it waits for a debugger, if it is the run of a story.
    pub(super) breakpoint: Option<Breakpoint>,
    /// An error of a method that cannot return one. The next wait does.
    deferred_error: Option<RealError>,
}

/// The adapter of one client.
#[derive(Clone, Debug, Default)]
struct AdapterGuest {
    process: Option<ProcessId>,
    /// True if the process came from a template, and the host has not started it yet.
    is_preloaded: bool,
    decoder: LineDecoder,
    output: HeardLines<Line>,
    /// The start of the current flood window, and the number of lines since then.
    window: (Time, usize),
    exit: Option<ExitStatus>,
    stderr: Log,
}

impl VirtualEnvironment {
    /// Converts the world's time to the time of the run.
    pub(super) fn run_time(&self, time: Time) -> Time {
        Time(time.0.saturating_sub(self.origin.0))
    }

    /// Counts a wait, and ends a run that has exceeded its limits.
    fn check_limits(&mut self) -> Result<(), RealError> {
        self.waits += 1;
        if self.waits + self.network.packets > self.max_events {
            let exceeded = format!("it reached its limit of {} events", self.max_events);
            return Err(RealError::Io("continue the run", io::Error::other(exceeded)));
        }
        self.deferred_error.take().map_or(Ok(()), Err)
    }

    pub(super) fn limit_client_steps(&mut self, per_second: u64) {
        for slot in (self.layout.servers.len()..).take(self.adapters.len()) {
            self.world.limit_node_steps_per_second(NodeId(slot), per_second);
        }
    }

    fn is_server(&self, slot: usize) -> bool {
        slot < self.layout.servers.len()
    }
}

impl Environment for VirtualEnvironment {
    fn now(&self) -> Time {
        self.run_time(self.world.now())
    }

    fn start_run(&mut self) {
        self.origin = self.world.now();
        self.network.is_active = true;
        self.traced_leaders.clear();
        if self.tracer.only_clients {
            self.world.limit_steps_per_second(MAX_STEPS_PER_SECOND);
        }
        for slot in 0..self.layout.servers.len() + self.adapters.len() {
            self.world.sync_disk(NodeId(slot));
        }
    }

    fn wait(&mut self, deadline: Time, notices: &mut Vec<Notice>) -> Result<(), RealError> {
        self.check_limits()?;
        let deadline = self.origin + deadline.since(Time::ZERO);
        let (mut of_cluster, elected) = (Vec::new(), self.cluster.elected());
        let waited = loop {
            let reaction = self.network.traps.iter().map(|trap| trap.reaction).min();
            let limit = reaction.map_or(deadline, |it| deadline.min(self.world.now() + it));
            let stepped = self.step(limit, &mut of_cluster);
            of_cluster.extend(self.network.sprung.drain(..).map(Notice::Caught));
            let has_news = !of_cluster.is_empty()
                || self.tracer.only_clients && self.cluster.elected() != elected;
            match stepped {
                Ok(false) if !has_news && self.world.now() < deadline => {}
                result => break result.map(drop),
            }
        };
        let traced = self.tracer.take().into_iter();
        notices.extend(
            traced.map(|(at, what)| Notice::Trace(TraceEntry { at: self.run_time(at), what })),
        );
        if !self.tracer.only_clients && self.traced_leaders != self.cluster.elected() {
            self.traced_leaders = self.cluster.elected();
            let what = TraceEvent::Lead { leaders: self.leaders() };
            notices.push(Notice::Trace(TraceEntry { at: self.now(), what }));
        }
        for (&slot, (fault, reported)) in &mut self.stalls {
            let stalled = self.world.stalled_calls(NodeId(slot));
            if stalled > *reported {
                self.network.record_hits(*fault, stalled - std::mem::replace(reported, stalled));
            }
        }
        notices.extend(self.network.take_hits().chain(of_cluster));
        waited
    }

    fn start_adapter(&mut self, client: usize) -> Result<(), RealError> {
        if std::mem::take(&mut self.adapters[client].is_preloaded) {
            return Ok(());
        }
        let node = NodeId(self.layout.servers.len() + client);
        let process = self.world.spawn(node, &self.layout.adapter_command());
        let process = process.map_err(|error| self.layout.adapter.start_failed(&error))?;
        self.adapters[client] = AdapterGuest { process: Some(process), ..AdapterGuest::default() };
        Ok(())
    }

    fn endpoints(&self, _: usize) -> Result<Vec<String>, RealError> {
        Ok(self.layout.endpoints())
    }

    fn send(&mut self, client: usize, request: &Request) {
        self.send_with(client, request, &Details::default());
    }

    fn send_with(&mut self, client: usize, request: &Request, details: &Details) {
        if let Some(process) = self.adapters[client].process {
            self.world.write_stdin(process, request_line(&details.added_to(request)).as_bytes());
        }
    }

    fn receive(&mut self, client: usize) -> AdapterOutput {
        let (now, adapter) = (self.world.now(), &mut self.adapters[client]);
        if now.since(adapter.window.0) > FLOOD_WINDOW {
            adapter.window = (now, 0);
        }
        adapter.window.1 += adapter.output.lines.len();
        let HeardLines { lines, offence, .. } = std::mem::take(&mut adapter.output);
        let floods = adapter.window.1 > MAX_LINES_PER_WINDOW;
        let violation = floods.then(|| "it floods its standard output".to_owned()).or(offence);
        let exit =
            adapter.exit.map(|it| AdapterFailure::Exited(format!("it exited unexpectedly: {it}")));
        AdapterOutput { lines, failure: violation.map(AdapterFailure::ViolatedProtocol).or(exit) }
    }

    fn features(&self, client: usize) -> Features {
        self.adapters[client].decoder.features
    }

    fn stderr_tail(&self, client: usize) -> Vec<String> {
        with_install_hint(self.adapters[client].stderr.tail())
    }

    fn pause(&mut self, slot: usize) {
        self.world.pause(NodeId(slot));
        if self.is_server(slot) {
            self.cluster.set_paused(self.world.now(), slot, true);
        }
    }

    fn resume(&mut self, slot: usize) {
        self.world.resume(NodeId(slot));
        if self.is_server(slot) {
            self.cluster.set_paused(self.world.now(), slot, false);
        }
    }

    fn kill(&mut self, slot: usize) {
        self.world.crash(NodeId(slot));
        match slot.checked_sub(self.layout.servers.len()) {
            None => self.cluster.killed(self.world.now(), slot),
            Some(client) => self.adapters[client] = AdapterGuest::default(),
        }
    }

    fn power_off(&mut self, slot: usize) {
        self.world.power_off(NodeId(slot));
        self.trace_disks();
        self.kill(slot);
    }

    fn stall_disk(&mut self, slot: usize, fault: Option<usize>) {
        self.world.stall_disk(NodeId(slot), fault.is_some());
        self.stalls.remove(&slot);
        self.stalls.extend(fault.map(|it| (slot, (it, self.world.stalled_calls(NodeId(slot))))));
    }

    fn restart_server(&mut self, slot: usize) -> Result<(), RealError> {
        self.cluster.start(&mut self.world, slot)
    }

    fn lose_data(&mut self, slot: usize, loss: DiskLoss) -> Result<(), RealError> {
        if self.layout.servers[slot].loses_data(loss) {
            self.cluster.wipe(slot);
            self.world.wipe_disk(NodeId(slot)).map_err(engine_error)?;
        }
        Ok(())
    }

    fn flush_server(&mut self, slot: usize, fault: usize) {
        if let Err(error) = self.cluster.flush(&mut self.world, slot, fault) {
            self.deferred_error = Some(error);
        }
    }

    fn maintain_server(&mut self, slot: usize) {
        if let Err(error) = self.cluster.maintain(&mut self.world, slot) {
            self.deferred_error = Some(error);
        }
    }

    fn leaders(&self) -> Vec<ServerId> {
        match self.layout.recipe.elects_silently() {
            true => Vec::from_iter(self.cluster.callers.leader().map(ServerId::at)),
            false => self.cluster.leaders(),
        }
    }

    fn put_rule(&mut self, rule: LinkRule) {
        self.network.links.rules.push(rule);
        self.cluster.set_cuts(&mut self.world, |from, to| self.network.is_cut(from, to));
    }

    fn lift_rules(&mut self, strike: u64) {
        let rules = &mut self.network.links.rules;
        let lifted: Vec<_> = rules.extract_if(.., |rule| rule.strike == strike).collect();
        if lifted.is_empty() {
            return;
        }
        if !self.has_backoff {
            // A world also has the operator's node, and may have those of unused adapters.
            let programs = self.layout.servers.len() + self.adapters.len();
            self.world.retransmit_between(|NodeId(from), NodeId(to)| {
                from != to
                    && from.max(to) < programs
                    && lifted.iter().any(|it| it.from.contains(from) && it.to.contains(to))
            });
        }
        self.cluster.set_cuts(&mut self.world, |from, to| self.network.is_cut(from, to));
    }

    fn set_backoff(&mut self, has_backoff: bool) {
        self.has_backoff = has_backoff;
    }

    fn reset_connections(&mut self, fault: usize, from: &NodeSet, to: &NodeSet, ends: ResetEnds) {
        let programs = self.layout.servers.len() + self.adapters.len();
        let pairs = from.slots().flat_map(|one| to.slots().map(move |other| (one, other)));
        for (one, other) in pairs.filter(|(one, other)| one != other && *one.max(other) < programs)
        {
            let (one, other) = (NodeId(one), NodeId(other));
            let mut count = 0;
            if ends != ResetEnds::To {
                count = self.world.reset_connections(one, other);
            }
            if ends != ResetEnds::From {
                count = count.max(self.world.reset_connections(other, one));
            }
            self.network.record_hits(fault, count as u64);
        }
    }

    fn change_clock(&mut self, slot: usize, change: ClockChange) -> io::Result<()> {
        self.world.change_clocks(NodeId(slot), |clocks, now| match change {
            ClockChange::Jump(by) => clocks.jump(now, by),
            ClockChange::Rate(percent) => clocks.set_rate(now, percent),
            ClockChange::Freeze => clocks.freeze(now),
            ClockChange::Thaw => clocks.thaw(now),
        });
        Ok(())
    }

    fn clock_reads(&self, slot: usize) -> u64 {
        self.world.clock_reads(NodeId(slot))
    }

    fn set_traps(&mut self, keep: &dyn Fn(&Trap) -> bool, add: Vec<Trap>) {
        self.network.traps.retain(keep);
        self.network.traps.extend(add);
    }

    fn take_traffic(&mut self) -> Vec<Transmission> {
        let traffic = std::mem::take(&mut self.tracer.traffic).into_iter();
        let in_run_time = |it: Transmission| Transmission {
            sent: self.run_time(it.sent),
            arrived: it.arrived.map(|at| self.run_time(at)),
            ..it
        };
        traffic.filter(|it| it.sent >= self.origin).map(in_run_time).collect()
    }

    fn trace_hash(&self) -> u64 {
        self.world.trace_hash()
    }

    fn steps(&self) -> u64 {
        self.world.steps()
    }
}
