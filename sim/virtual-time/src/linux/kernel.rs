//! The state of the emulated kernel. It is plain data, so a snapshot is a clone.

use super::disk::Disk;
use super::file::{File, FileId, Pipe, PipeId};
use super::isolated::Isolation;
use super::machine::Machine;
use super::overlay::Overlay;
use super::process::{Pid, Process, Spawned, Thread, ThreadState, Tid, Wait};
use super::recorder::Recorder;
use super::tcp::{Effect, EndId, Segment, Tcp};
use super::udp::{Datagram, Udp};
use super::wall_clock::WallClockWatch;
use crate::{Clocks, Config, Event, Network, NodeId, Packet, Time};
use locklab_contract::contract::Clock;
use locklab_contract::time::nanos;
use locklab_sim::queue::{ArrivalOrder, Queue};
use locklab_sim::rng::SimRng;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::PathBuf;
use std::time::Duration;

/// A woken thread runs after a random delay in this range, in nanoseconds. The delays decide the
/// order of threads, and let time pass when threads only wake each other.
const WAKE_DELAY: (u64, u64) = (1_000, 20_000);

/// The delay of a packet inside a node.
const LOOPBACK_DELAY: Duration = Duration::from_micros(20);

/// A machine.
#[derive(Clone, Debug)]
pub(super) struct Node {
    pub(super) name: String,
    pub(super) machine: Machine,
    pub(super) disk: Disk,
    pub(super) clocks: Clocks,
    pub(super) clock_reads: u64,
    /// The turns of its threads, and when its latest command was started.
    pub(super) steps: u64,
    pub(super) last_start: Time,
    pub(super) wall_clock: WallClockWatch,
    pub(super) paused: bool,
    /// Whether each of its calls yields for as long as one in a busy loop does.
    pub(super) is_throttled: bool,
    /// When its alarms and timer descriptors are next checked.
    pub(super) timer_check: Option<Time>,
    /// What guests get from `getrandom`.
    pub(super) entropy: SimRng,
    pub(super) scheduling: SimRng,
}

/// Something that is scheduled.
#[derive(Clone, Debug)]
pub(super) enum Task {
    /// Run a thread, unless it has been rescheduled since: `token` must be its latest.
    Run {
        tid: Tid,
        token: u64,
    },
    CheckTimers(NodeId),
    Arrive(Segment),
    TcpTimer(EndId),
    Receive(Datagram),
}

#[derive(Clone, Debug)]
pub(super) struct Kernel {
    pub(super) config: Config,
    pub(super) now: Time,
    pub(super) nodes: Vec<Node>,
    pub(super) commands: Vec<Spawned>,
    pub(super) processes: BTreeMap<Pid, Process>,
    pub(super) threads: BTreeMap<Tid, Thread>,
    pub(super) files: BTreeMap<FileId, File>,
    pub(super) pipes: BTreeMap<PipeId, Pipe>,
    pub(super) tcp: Tcp,
    pub(super) udp: Udp,
    /// The lines that `/etc/hosts` does not have yet.
    pub(super) new_hosts: String,
    /// Events that the caller has not received yet.
    pub(super) events: VecDeque<Event>,
    pub(super) recorder: Recorder,
    pub(super) overlay: Overlay,
    pub(super) files_read: BTreeSet<PathBuf>,
    /// Real processes whose virtual counterparts have ended, for the scheduler to kill.
    pub(super) doomed: Vec<nix::unistd::Pid>,
    pub(super) steps: u64,
    /// Set if it holds only a starting command, for the start cache.
    pub(super) isolation: Option<Isolation>,
    tasks: Queue<(ArrivalOrder, Task)>,
    pub(super) last_serial: u64,
}

impl Kernel {
    pub(super) fn new(config: Config) -> Self {
        let mut kernel = Self {
            config: config.clone(),
            now: Time::ZERO,
            nodes: Vec::new(),
            commands: Vec::new(),
            processes: BTreeMap::new(),
            threads: BTreeMap::new(),
            files: BTreeMap::new(),
            pipes: BTreeMap::new(),
            tcp: Tcp::default(),
            udp: Udp::default(),
            new_hosts: String::new(),
            events: VecDeque::new(),
            recorder: Recorder::default(),
            overlay: Overlay::default(),
            files_read: BTreeSet::new(),
            doomed: Vec::new(),
            steps: 0,
            isolation: None,
            tasks: Queue::default(),
            last_serial: 0,
        };
        kernel.configure(config);
        kernel
    }

    /// Applies new settings, and restarts the random streams from their seed.
    pub(super) fn configure(&mut self, config: Config) {
        for node in &mut self.nodes {
            (node.entropy, node.scheduling) = streams(config.seed, &node.name);
        }
        self.recorder.keeps_calls = config.log_calls;
        self.recorder.omits_data = !config.traces_data;
        self.tcp.reports_traffic = config.report_traffic;
        self.config = config;
    }

    pub(super) fn add_node(&mut self, name: &str) -> NodeId {
        let (entropy, scheduling) = streams(self.config.seed, name);
        self.nodes.push(Node {
            name: name.to_owned(),
            machine: Machine::new(self.config.seed, name),
            disk: Disk::default(),
            clocks: Clocks::default(),
            clock_reads: 0,
            steps: 0,
            last_start: Time::ZERO,
            wall_clock: WallClockWatch::default(),
            paused: false,
            is_throttled: false,
            timer_check: None,
            entropy,
            scheduling,
        });
        NodeId(self.nodes.len() - 1)
    }

    pub(super) fn power_on(&mut self, node: NodeId) {
        self.nodes[node.0].last_start = self.now;
        if self.tcp.powered_off.remove(&node) {
            let rebooted = &mut self.nodes[node.0];
            rebooted.machine.reboot(rebooted.clocks.read(Clock::Monotonic, self.now).0);
        }
    }

    pub(super) fn next_pid(&mut self, node: NodeId) -> Pid {
        self.nodes[node.0].machine.next_pid(node)
    }

    /// A number greater than all earlier ones.
    pub(super) fn next_serial(&mut self) -> u64 {
        self.last_serial += 1;
        self.last_serial
    }

    pub(super) fn schedule(&mut self, at: Time, task: Task) {
        let order = self.tasks.take_place();
        self.tasks.push_in_place(at.max(self.now), order, (order, task));
    }

    /// Advances to the next task and returns it, or advances to `limit`.
    pub(super) fn next_task(&mut self, limit: Time) -> Option<Task> {
        match self.tasks.pop() {
            Some((at, (_, task))) if at <= limit => {
                self.now = at;
                return Some(task);
            }
            Some((at, (order, task))) => self.tasks.push_in_place(at, order, (order, task)),
            None => {}
        }
        self.now = self.now.max(limit);
        None
    }

    /// Runs a thread shortly after `at`, instead of when it was due.
    pub(super) fn run_after(&mut self, tid: Tid, at: Time) {
        let token = self.next_serial();
        let Some(thread) = self.threads.get_mut(&tid) else { return };
        let delay = self.nodes[thread.node.0].scheduling.between(WAKE_DELAY.0, WAKE_DELAY.1);
        thread.token = token;
        thread.is_woken = at <= self.now;
        let at = Time(at.max(self.now).max(thread.not_before).0.saturating_add(delay));
        self.schedule(at, Task::Run { tid, token });
    }

    /// Runs a thread soon. If it is blocked, it tries its call again.
    pub(super) fn wake(&mut self, tid: Tid) {
        if self.threads.get(&tid).is_some_and(|thread| !thread.is_woken) {
            self.run_after(tid, self.now);
        }
    }

    /// Wakes the threads of a node that match `filter`.
    pub(super) fn wake_all(&mut self, node: NodeId, filter: impl Fn(&Thread) -> bool) {
        let matching = self.threads.iter().filter(|(_, it)| it.node == node && filter(it));
        for tid in matching.map(|(&tid, _)| tid).collect::<Vec<_>>() {
            self.wake(tid);
        }
    }

    /// Wakes the threads of a node that wait for descriptors or children. A retry happens in the
    /// host alone, so waking too many is cheap.
    pub(super) fn notify(&mut self, node: NodeId) {
        self.wake_all(node, |thread| matches!(thread.state, ThreadState::Blocked(Wait::Change)));
    }

    /// When a packet that is sent now arrives, or `None` if the network drops it.
    pub(super) fn arrival(&self, packet: Packet, network: &mut dyn Network) -> Option<Time> {
        let delay =
            if packet.from == packet.to { LOOPBACK_DELAY } else { network.transit(packet)? };
        Some(Time(self.now.0.saturating_add(nanos(delay))))
    }

    /// Carries out what TCP has asked for since the last call.
    pub(super) fn apply_tcp_effects(&mut self, network: &mut dyn Network) {
        while let Some(effect) = self.tcp.effects.pop_front() {
            match effect {
                Effect::Send(segment) => {
                    if let Some(earliest) = self.arrival(segment.packet(), network) {
                        let arrival = self.tcp.keep_order(&segment, earliest);
                        self.schedule(arrival, Task::Arrive(segment));
                    } else {
                        self.tcp.lose(&segment, self.now);
                    }
                }
                Effect::SetTimer(end, at) => self.schedule(at, Task::TcpTimer(end)),
                Effect::Notify(node) => self.notify(node),
                Effect::Report(event) => self.events.push_back(event),
            }
        }
    }
}

/// Each node has its own streams, so that a fault on one node does not reshuffle the others.
fn streams(seed: u64, node: &str) -> (SimRng, SimRng) {
    (SimRng::new(seed, &("entropy", node)), SimRng::new(seed, &("scheduling", node)))
}
