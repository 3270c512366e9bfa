//! Replays the nodes' journals to reconstruct what they did.
//!
//! This happens twice. During the run, entries are replayed in arrival order, to find the holder,
//! the leader and the trigger events of faults. Afterwards they are replayed in time order, to
//! compute the verdicts.

use super::codec::{decode_disk, decode_input};
use super::journal::{Barrier, EffectStalls, JournalEntry, is_halt};
use locklab_contract::contract::{
    Clock, DecodeError, Effect, Erased, Event, HostEvent, Input, OperatorAct, Protocol, ServerView,
    Servers, StorageEvent, TimerExpiry, Trigger,
};
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::system::{
    Buffers, PacketOf, System, SystemConfig, SystemEffect, SystemInput, TimerOf,
};
use locklab_contract::time::Time;
use locklab_sim::fault::{NodeFault, NodeFaults};
use locklab_sim::owners::OwnerTracker;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A receiver of everything that is seen.
pub(super) trait Sink {
    /// Something is seen at a node.
    fn seen(&mut self, at: Time, node: NodeId, event: Event);
    /// A server took a step.
    fn look(&mut self, at: Time, servers: &dyn ServerView, stepped: ServerId);
    /// A node sends a message.
    fn sent(&mut self, at: Time, from: NodeId, to: NodeId, body: &PacketOf<Erased>);
    /// A message is handed to a node.
    fn delivered(
        &mut self,
        at: Time,
        sent: Time,
        from: NodeId,
        to: NodeId,
        body: &PacketOf<Erased>,
    );
    /// A node writes to its disk.
    fn wrote(&mut self, node: NodeId);
    /// A node syncs its disk.
    fn synced(&mut self, node: NodeId);
    /// A timer fires.
    fn fired(&mut self, at: Time, node: NodeId, timer: &TimerOf<Erased>);
    /// A fault is felt so many times.
    fn record_hit(&mut self, fault: usize, times: u64);
}

/// An event at a node from outside, as far as its journal does not say it.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Outside {
    /// An event of the host.
    Event(HostEvent),
    /// A fault begins there, but for a crash.
    Begins(usize, NodeFault),
    /// Such a fault ends.
    Ends(usize, NodeFault),
    /// A fault set its wall clock.
    ClockSet(usize),
    /// It went on after this pause.
    WentOn(usize),
}

/// One node, as its journal shows it.
struct Shown {
    id: NodeId,
    up: bool,
    pending: VecDeque<SystemEffect<Erased>>,
    /// The moment at which the effects at hand count as applied.
    at: Time,
    questions: u32,
    timers: BTreeMap<TimerOf<Erased>, Clock>,
    faults: NodeFaults,
    /// Pauses after which it has not done anything yet.
    rested: Vec<usize>,
}

/// The nodes of a run, as their journals show them.
pub(super) struct Replay {
    setting: SystemConfig<Erased>,
    system: System<Erased>,
    buffers: Buffers<Erased>,
    nodes: Vec<Shown>,
    owners: OwnerTracker,
    halts: BTreeSet<Trigger>,
    steps: u64,
    /// The report that the storage's latest crash discarded.
    interrupted_write: Option<StorageEvent>,
}

impl Replay {
    pub(super) fn new(setting: SystemConfig<Erased>, halts: BTreeSet<Trigger>) -> Self {
        let system = System::new(&setting);
        let shown = |id| Shown {
            id,
            up: false,
            pending: VecDeque::new(),
            at: Time::ZERO,
            questions: 0,
            timers: BTreeMap::new(),
            faults: NodeFaults::default(),
            rested: Vec::new(),
        };
        let nodes = system.nodes().map(shown).collect();
        let (buffers, owners) = (Buffers::default(), OwnerTracker::default());
        Self { setting, system, buffers, nodes, owners, halts, steps: 0, interrupted_write: None }
    }

    pub(super) fn setting(&self) -> &SystemConfig<Erased> {
        &self.setting
    }

    pub(super) fn servers(&self) -> Servers<'_, Erased> {
        self.system.servers()
    }

    /// The messages by which the machine closes the connections of a node whose process dies now.
    pub(super) fn closed_connections(&self, slot: usize) -> Vec<(NodeId, PacketOf<Erased>)> {
        self.system.closed_connections(self.nodes[slot].id)
    }

    /// The messages by which an operator does this to what the servers keep for a client.
    pub(super) fn operated(
        &self,
        slot: usize,
        act: OperatorAct,
    ) -> Vec<(NodeId, PacketOf<Erased>)> {
        self.system.operated(self.nodes[slot].id, act)
    }

    pub(super) fn is_up(&self, slot: usize) -> bool {
        self.nodes[slot].up
    }

    pub(super) fn steps(&self) -> u64 {
        self.steps
    }

    /// Plays an entry. If the node halts after it, says at which event. It comes there a
    /// little later, and says so.
    ///
    /// # Errors
    ///
    /// If the node was another protocol's; then nothing is played.
    pub(super) fn entry(
        &mut self,
        slot: usize,
        entry: JournalEntry,
        sink: &mut impl Sink,
    ) -> Result<Option<Trigger>, DecodeError> {
        let id = self.nodes[slot].id;
        Ok(match entry {
            JournalEntry::Listening(_)
            | JournalEntry::Note(_)
            | JournalEntry::Refused { .. }
            | JournalEntry::Halted => None,
            JournalEntry::Started { at, life, disk, waits, .. } => {
                let disk = decode_disk(&self.setting.protocol, disk)?;
                self.system.restore(id, disk, life);
                let life = self.system.start(id, &self.setting);
                self.nodes[slot].up = true;
                self.see(at, slot, Event::Host(HostEvent::Started(life)), sink);
                if matches!(id, NodeId::Server(_)) {
                    self.sweep(at, slot, sink);
                }
                self.step(at, slot, Input::Started(life), waits, sink)
            }
            JournalEntry::Step { at, input, sent, waits } => {
                let input = decode_input(&self.setting.protocol, input)?;
                if let (Input::Message { from, body }, Some(sent)) = (&input, sent) {
                    sink.delivered(at, sent, *from, id, body);
                }
                self.step(at, slot, input, waits, sink)
            }
            JournalEntry::Went { at, waits, .. } => {
                let node = &mut self.nodes[slot];
                node.at = at;
                self.apply(slot, waits, true, sink)
            }
        })
    }

    /// Something happens to a node from outside.
    pub(super) fn outside(&mut self, at: Time, slot: usize, what: &Outside, sink: &mut impl Sink) {
        let node = &mut self.nodes[slot];
        match what {
            Outside::Event(event) => {
                let died = *event == HostEvent::Crashed;
                if died {
                    let id = node.id;
                    node.up = false;
                    for effect in node.pending.drain(..) {
                        if let Effect::Notify(Event::Storage(event)) = effect {
                            self.interrupted_write = Some(event);
                        }
                    }
                    node.questions = 0;
                    node.timers.clear();
                    node.rested.clear();
                    self.system.crash(id);
                }
                self.see(at, slot, Event::Host(*event), sink);
                match self.nodes[slot].id {
                    NodeId::Server(_) if died => self.sweep(at, slot, sink),
                    NodeId::Client(client) if died => {
                        let protocol = &self.setting.protocol;
                        for event in
                            self.owners.client_died(&(protocol, self.system.servers()), client)
                        {
                            self.see(at, slot, event, sink);
                        }
                    }
                    _ => {}
                }
            }
            Outside::Begins(fault, what) => {
                let wrong = what.changes_pace_of();
                let running = node.timers.values().filter(|clock| wrong.contains(clock)).count();
                sink.record_hit(*fault, running as u64);
                if matches!(what, NodeFault::Paused) {
                    sink.record_hit(*fault, node.pending.len() as u64);
                }
                node.faults.add(*fault, *what);
            }
            Outside::Ends(fault, what) => node.faults.remove(*fault, *what),
            Outside::ClockSet(fault) => {
                let running = node.timers.values().filter(|clock| **clock == Clock::Wall).count();
                sink.record_hit(*fault, running as u64);
            }
            Outside::WentOn(fault) => node.rested.push(*fault),
        }
    }

    fn see(&mut self, at: Time, slot: usize, event: Event, sink: &mut impl Sink) {
        sink.seen(at, self.nodes[slot].id, event);
    }

    fn step(
        &mut self,
        at: Time,
        slot: usize,
        input: SystemInput<Erased>,
        waits: EffectStalls,
        sink: &mut impl Sink,
    ) -> Option<Trigger> {
        let node = &mut self.nodes[slot];
        node.at = at;
        self.steps += 1;
        for fault in node.rested.drain(..) {
            sink.record_hit(fault, 1);
        }
        match &input {
            Input::Fired(timer) => {
                node.timers.remove(timer);
                sink.fired(at, node.id, timer);
            }
            Input::Clock(clock, _) => {
                node.questions = node.questions.saturating_sub(1);
                node.faults.feel_clock(*clock, true, |fault| sink.record_hit(fault, 1));
            }
            Input::Drawn(_) => node.questions = node.questions.saturating_sub(1),
            _ => {}
        }
        for (fault, _) in &node.faults.slow {
            sink.record_hit(*fault, 1);
        }
        self.system.step(node.id, input, &mut self.buffers, &mut node.pending);
        if let NodeId::Server(stepped) = node.id {
            sink.look(at, &(&self.setting.protocol, self.system.servers()), stepped);
        }
        if waits.at_once { None } else { self.apply(slot, waits, false, sink) }
    }

    /// Applies effects up to the next barrier. `went` says that the one at hand is behind us.
    fn apply(
        &mut self,
        slot: usize,
        waits: EffectStalls,
        mut went: bool,
        sink: &mut impl Sink,
    ) -> Option<Trigger> {
        while let Some(effect) = self.nodes[slot].pending.front() {
            let barrier = Barrier::at(effect, waits, &self.halts);
            if barrier == Barrier::Before && !std::mem::take(&mut went) {
                // Once it goes on the fault may be over: it is felt here.
                record_hit_on_all(&self.nodes[slot].faults.stalled, sink);
                return None;
            }
            let effect = self.nodes[slot].pending.pop_front()?;
            let halt = match &effect {
                Effect::Notify(event) if is_halt(event, &self.halts) => event.trigger(),
                _ => None,
            };
            self.apply_one(slot, effect, sink);
            if barrier == Barrier::After {
                return halt;
            }
        }
        self.step_is_over(slot, sink);
        None
    }

    fn apply_one(&mut self, slot: usize, effect: SystemEffect<Erased>, sink: &mut impl Sink) {
        let node = &mut self.nodes[slot];
        let at = node.at;
        match effect {
            Effect::Send { to, body } => sink.sent(at, node.id, to, &body),
            Effect::Arm { timer, clock, when } => {
                let exact = matches!(when, TimerExpiry::At(_));
                node.faults.feel_clock(clock, exact, |fault| sink.record_hit(fault, 1));
                node.timers.insert(timer, clock);
            }
            Effect::Disarm(timer) => {
                node.timers.remove(&timer);
            }
            Effect::Write(_) => sink.wrote(node.id),
            Effect::Sync => {
                sink.synced(node.id);
                record_hit_on_all(&node.faults.stalled, sink);
                record_hit_on_all(&node.faults.lying, sink);
            }
            Effect::ReadClock(_) | Effect::Draw(_) => node.questions += 1,
            Effect::Close(..) => {}
            Effect::Notify(event) => self.notify(at, slot, event, sink),
        }
    }

    fn notify(&mut self, at: Time, slot: usize, event: Event, sink: &mut impl Sink) {
        let Event::Lease(lease) = event else {
            self.see(at, slot, event, sink);
            return;
        };
        self.see(at, slot, event, sink);
        let (protocol, servers) = (&self.setting.protocol, self.system.servers());
        for event in self.owners.on_lease_event(&(protocol, servers), lease, says(&self.nodes)) {
            self.see(at, slot, event, sink);
        }
    }

    /// Reports what the node has not: a write that survived a crash, or a change of owners.
    fn step_is_over(&mut self, slot: usize, sink: &mut impl Sink) {
        if self.nodes[slot].id == NodeId::Storage
            && let Some(storage) = self.system.storage()
            && let Some(write) = self.interrupted_write.take()
            && storage.has_written(&write)
        {
            self.see(self.nodes[slot].at, slot, write.into(), sink);
        }
        let node = &self.nodes[slot];
        if node.questions > 0 || !matches!(node.id, NodeId::Server(_)) {
            return;
        }
        if OwnerTracker::is_due(
            self.setting.workload.locks,
            self.setting.protocol.servers(),
            self.steps,
        ) {
            self.sweep(self.nodes[slot].at, slot, sink);
        }
    }

    fn sweep(&mut self, at: Time, slot: usize, sink: &mut impl Sink) {
        let SystemConfig { protocol, workload, .. } = &self.setting;
        let servers = self.system.servers();
        for event in self.owners.look(&(protocol, servers), workload.locks, says(&self.nodes)) {
            self.see(at, slot, event, sink);
        }
    }
}

/// Tells of an event if one of these nodes has yet to report it.
fn says(nodes: &[Shown]) -> impl Fn(&Event) -> bool + '_ {
    |event| {
        let mut pending = nodes.iter().flat_map(|node| &node.pending);
        pending.any(|effect| matches!(effect, Effect::Notify(told) if told == event))
    }
}

/// All of these faults are felt.
fn record_hit_on_all(faults: &[usize], sink: &mut impl Sink) {
    for fault in faults {
        sink.record_hit(*fault, 1);
    }
}
