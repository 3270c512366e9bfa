//! A small host: messages are delayed, some are lost or duplicated, and nodes pause, crash and
//! restart.

use locklab_contract::account::Account;
use locklab_contract::application::{LockDistribution, LockOrder, Workload};
use locklab_contract::contract::{
    Clock, Effect, Event, Fencing, HostEvent, Input, LeaseEvent, Observation, Protocol, Reading,
    Role, Span, TimerExpiry,
};
use locklab_contract::id::{LockId, NodeId, Owner};
use locklab_contract::stable_hash::StableHasher;
use locklab_contract::system::{
    Buffers, PacketOf, System, SystemConfig, SystemEffect, SystemInput, TimerOf,
};
use locklab_contract::time::{Time, nanos};
use locklab_core::spec::{MonitorSettings, Monitors, Verdict};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

const MILLI: u64 = 1_000_000;
const LOCKS: u32 = 3;
const CLIENTS: usize = 3;

/// The time at which all faults end.
const HEAL: u64 = 14_000 * MILLI;
/// The time at which a run ends.
const END: u64 = 24_000 * MILLI;

/// Bounds a run with interrupted syncs, because some variants of a lock poll very often.
const MAX_EVENTS: u64 = 4_000;

enum Next<P: Protocol> {
    Message { from: NodeId, to: NodeId, body: PacketOf<P>, sent: Time },
    Fires { node: NodeId, timer: TimerOf<P>, armed: u64 },
    Restart(NodeId),
    Resume(NodeId),
}

pub(crate) struct World<P: Protocol> {
    setting: SystemConfig<P>,
    system: System<P>,
    monitors: Monitors,
    account: Account,
    queue: BTreeMap<(u64, u64), Next<P>>,
    armed: BTreeMap<(NodeId, TimerOf<P>), u64>,
    /// The leases that the current step of a node reports to have run out. They count even if the
    /// node dies before the report has left it.
    run_out: Vec<(LockId, Owner)>,
    /// The paused nodes, with the times at which they go on.
    paused: BTreeMap<NodeId, u64>,
    /// Whether nodes often crash between a write and its sync.
    interrupts_syncs: bool,
    /// The nodes that such a crash has left with a write that is not durable.
    unsynced: BTreeSet<NodeId>,
    now: u64,
    seed: u64,
    /// The number of random draws and queued events so far.
    count: u64,
    hash: u64,
    seen: u64,
}

/// Returns the workload and the fence of a seed: one lock at a time, several that are taken more
/// than once, each application in an order of its own, or several as a set.
fn work(seed: u64) -> (Workload, Fencing) {
    let usual = Workload { locks: LOCKS, ..Workload::default() };
    let seconds = |from: u64, to: u64| (Duration::from_secs(from)..=Duration::from_secs(to)).into();
    match seed % 3 {
        1 => (usual, Fencing::ReadsAndWrites),
        2 => {
            let (locks_at_once, order) = (2, LockOrder::Own);
            (Workload { locks_at_once, order, depth: 2, ..usual }, Fencing::Writes)
        }
        _ => {
            let (locks_at_once, order, hold) = (2, LockOrder::Set, seconds(0, 4));
            let choice = LockDistribution::Zipf;
            (Workload { locks_at_once, order, hold, choice, ..usual }, Fencing::None)
        }
    }
}

/// Returns the lease that this effect reports to have run out.
fn run_out<M, T, C>(effect: &Effect<M, T, C>) -> Option<(LockId, Owner)> {
    match effect {
        Effect::Notify(Event::Lease(LeaseEvent::Expired { lock, owner })) => Some((*lock, *owner)),
        _ => None,
    }
}

impl<P: Protocol> World<P> {
    pub(crate) fn new(protocol: &P, seed: u64) -> Self {
        let (workload, fencing) = work(seed);
        let workload = Arc::new(workload);
        let protocol = protocol.clone();
        let semantics = protocol.semantics();
        let settings = MonitorSettings { semantics, progress_bound: Duration::from_secs(8) };
        let setting = SystemConfig { protocol, clients: CLIENTS, workload, fencing };
        Self {
            system: System::new(&setting),
            setting,
            monitors: Monitors::new(settings),
            account: Account::default(),
            queue: BTreeMap::new(),
            armed: BTreeMap::new(),
            run_out: Vec::new(),
            paused: BTreeMap::new(),
            interrupts_syncs: false,
            unsynced: BTreeSet::new(),
            now: 0,
            seed,
            count: 0,
            hash: 0,
            seen: 0,
        }
    }

    /// Adds crashes between a write and its sync. The run panics if such a node later sends a message
    /// without having synced.
    pub(crate) fn interrupting_syncs(self) -> Self {
        Self { interrupts_syncs: true, ..self }
    }

    /// Plays the run and returns its line of the golden file.
    pub(crate) fn run(mut self) -> String {
        for node in self.system.nodes().collect::<Vec<NodeId>>() {
            self.start(node);
        }
        while let Some(((at, _), next)) = self.queue.pop_first()
            && at <= END
            && !(self.interrupts_syncs && self.count > MAX_EVENTS)
        {
            if self.now < HEAL && at >= HEAL {
                self.observe(NodeId::Storage, HostEvent::Healed.into());
            }
            self.now = at;
            self.happen(next);
        }
        self.line()
    }

    /// Draws a number below `choices`: a hash of the seed and of the number of draws so far.
    fn rng(&mut self, choices: u64) -> u64 {
        self.count += 1;
        StableHasher::hash_of(&(self.seed, self.count)) % choices
    }

    fn later(&mut self, at: u64, next: Next<P>) {
        self.count += 1;
        self.queue.insert((at, self.count), next);
    }

    fn happen(&mut self, next: Next<P>) {
        if let Next::Message { to: node, .. } | Next::Fires { node, .. } = &next
            && let Some(until) = self.paused.get(node).copied()
        {
            // Its mailbox and its timers go on; it handles them once it resumes.
            return self.later(until, next);
        }
        match next {
            Next::Message { from, to, body, sent } => {
                if self.now < HEAL {
                    match self.rng(500) {
                        0 => self.crash(to),
                        1..3 => return self.pause(to, Next::Message { from, to, body, sent }),
                        _ => {}
                    }
                }
                self.step(to, Input::Message { from, body }, Some((from, sent)));
            }
            Next::Fires { node, timer, armed } => {
                let key = (node, timer);
                if self.armed.get(&key) == Some(&armed) {
                    self.armed.remove(&key);
                    self.step(node, Input::Fired(key.1), None);
                } else if self.now < HEAL && self.rng(8) == 0 {
                    // Nodes must tolerate a timer that they have stopped or armed anew.
                    self.step(node, Input::Fired(key.1), None);
                }
            }
            Next::Restart(node) => self.start(node),
            Next::Resume(node) => {
                if self.paused.remove(&node).is_some() {
                    self.observe(node, HostEvent::Resumed.into());
                    self.observe(node, HostEvent::FaultEnded.into());
                }
            }
        }
    }

    /// Pauses a node for up to five seconds, before it handles `before`.
    fn pause(&mut self, node: NodeId, before: Next<P>) {
        if self.system.is_up(node) && node != NodeId::Storage {
            let until = self.now + (1 + self.rng(5_000)) * MILLI;
            self.observe(node, HostEvent::FaultStarted.into());
            self.observe(node, HostEvent::Paused.into());
            self.later(until, Next::Resume(node));
            self.paused.insert(node, until);
        }
        self.later(self.now, before);
    }

    fn start(&mut self, node: NodeId) {
        let life = self.system.start(node, &self.setting);
        self.observe(node, HostEvent::Started(life).into());
        self.step(node, Input::Started(life), None);
    }

    /// Crashes a process; half of the time it loses its unsynced writes.
    fn crash(&mut self, node: NodeId) {
        if !self.system.is_up(node) || node == NodeId::Storage {
            return;
        }
        let closed = self.system.closed_connections(node);
        self.system.crash(node);
        if self.paused.remove(&node).is_some() {
            self.observe(node, HostEvent::FaultEnded.into());
        }
        self.armed.retain(|(of, _), _| *of != node);
        let power_fails = self.rng(2) == 0;
        if power_fails {
            self.unsynced.remove(&node);
        }
        let lost = if power_fails { self.system.lose_unsynced(node) } else { 0 };
        self.add_to_hash(&(node, lost));
        self.observe(node, HostEvent::Crashed.into());
        if let NodeId::Client(client) = node {
            let mut changes = Vec::new();
            let protocol = &self.setting.protocol;
            self.account.peer_died(&(protocol, self.system.servers()), client, &mut |event| {
                changes.push(event)
            });
            changes.into_iter().for_each(|event| self.observe(node, event));
        }
        self.look_at_all(node);
        self.run_out.clear();
        if !power_fails {
            closed.into_iter().for_each(|(to, body)| self.send(node, to, body));
        }
        let back = self.now + (50 + self.rng(2_000)) * MILLI;
        self.later(back, Next::Restart(node));
    }

    fn step(&mut self, node: NodeId, input: SystemInput<P>, message: Option<(NodeId, Time)>) {
        self.monitors.begin_input(Time(self.now), node, message);
        let mut buffers = Buffers::default();
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            let mut effects: Vec<SystemEffect<P>> = Vec::new();
            self.system.step(node, input, &mut buffers, &mut effects);
            if let NodeId::Server(stepped) = node {
                let servers = self.system.servers();
                let protocol = &self.setting.protocol;
                self.monitors.look(Time(self.now), &(protocol, servers), stepped);
                let leaders = protocol.in_role(Role::Leader, servers);
                self.add_to_hash(&(
                    leaders,
                    self.setting.protocol.has_account(self.system.servers()),
                ));
            }
            self.run_out = effects.iter().filter_map(run_out).collect();
            let mut has_written = false;
            for effect in effects {
                has_written |= matches!(effect, Effect::Write(_));
                if has_written && matches!(effect, Effect::Sync) && self.interrupts_sync_of(node) {
                    self.unsynced.insert(node);
                    return self.crash(node);
                }
                if self.now < HEAL && node != NodeId::Storage && self.rng(4_000) == 0 {
                    // The remaining effects are lost with it.
                    return self.crash(node);
                }
                inputs.extend(self.apply(node, effect));
            }
            self.look_at_all(node);
            self.run_out.clear();
        }
    }

    fn interrupts_sync_of(&mut self, node: NodeId) -> bool {
        self.interrupts_syncs && self.now < HEAL && node != NodeId::Storage && self.rng(4) == 0
    }

    /// Applies an effect; if it asks for something, returns the input with the answer.
    fn apply(&mut self, node: NodeId, effect: SystemEffect<P>) -> Option<SystemInput<P>> {
        match effect {
            Effect::Send { to, body } => {
                assert!(
                    !self.unsynced.contains(&node),
                    "{node} restarted with a write that a power failure can undo, and sent {body:?} \
                     before it synced; sync on `Input::Started`"
                );
                self.send(node, to, body);
            }
            Effect::Arm { timer, clock, when } => {
                let due = match when {
                    TimerExpiry::After(Span { shortest, longest }) => {
                        let span = nanos(longest) - nanos(shortest);
                        self.now + nanos(shortest) + self.rng(span + 1)
                    }
                    TimerExpiry::At(Reading(reading)) => {
                        let Reading(shown) = self.reading(node, clock);
                        self.now + reading.saturating_sub(shown)
                    }
                };
                let armed = self.count;
                self.add_to_hash(&(node, due, format!("{timer:?}")));
                self.later(due, Next::Fires { node, timer: timer.clone(), armed });
                self.armed.insert((node, timer), armed);
            }
            Effect::Disarm(timer) => {
                self.armed.remove(&(node, timer));
            }
            Effect::Write(change) => {
                self.add_to_hash(&(node, "write"));
                self.system.write(node, change);
            }
            Effect::Sync => {
                self.add_to_hash(&(node, "sync"));
                self.system.sync(node);
                self.unsynced.remove(&node);
            }
            Effect::ReadClock(clock) => {
                return Some(Input::Clock(clock, self.reading(node, clock)));
            }
            Effect::Draw(choices) => {
                let drawn = u32::try_from(self.rng(u64::from(choices))).expect("it is below");
                return Some(Input::Drawn(drawn));
            }
            Effect::Notify(event) => self.notify(node, event),
            Effect::Close(..) => {}
        }
        None
    }

    /// Returns the reading of a clock of a node; each clock has an offset of its own.
    fn reading(&self, node: NodeId, clock: Clock) -> Reading {
        let from = StableHasher::hash_of(&(self.seed, node, clock)) % (1_000 * MILLI);
        Reading(self.now + from)
    }

    fn send(&mut self, from: NodeId, to: NodeId, body: PacketOf<P>) {
        self.add_to_hash(&(from, to, format!("{body:?}")));
        let is_unreliable = self.now < HEAL && !self.setting.protocol.needs_connections();
        let fate = if is_unreliable { self.rng(50) } else { 50 };
        let copies = match fate {
            0 => 0,
            1 => 2,
            _ => 1,
        };
        for _ in 0..copies {
            let at = self.now + (1 + self.rng(9)) * MILLI;
            self.later(at, Next::Message { from, to, body: body.clone(), sent: Time(self.now) });
        }
    }

    fn notify(&mut self, node: NodeId, event: Event) {
        let lease = if let Event::Lease(lease) = &event { Some(*lease) } else { None };
        self.observe(node, event);
        if let Some(lease) = lease {
            let mut changes = Vec::new();
            let servers = self.system.servers();
            let ran_out = |lock, owner| self.run_out.contains(&(lock, owner));
            let hears = |event| changes.push(event);
            self.account.on_lease_event(
                &(&self.setting.protocol, servers),
                lease,
                &ran_out,
                &mut { hears },
            );
            changes.into_iter().for_each(|event| self.observe(node, event));
        }
    }

    fn look_at_all(&mut self, node: NodeId) {
        let mut changes = Vec::new();
        let (servers, look) = (self.system.servers(), |event| changes.push(event));
        let ran_out = |lock, owner| self.run_out.contains(&(lock, owner));
        self.account
            .look_at_all(&(&self.setting.protocol, servers), LOCKS, &ran_out, &mut { look });
        changes.into_iter().for_each(|event| self.observe(node, event));
    }

    fn observe(&mut self, node: NodeId, event: Event) {
        let seen = Observation { node, event };
        self.add_to_hash(&seen);
        self.monitors.observe(Time(self.now), &seen);
        self.seen += 1;
    }

    fn add_to_hash(&mut self, what: &impl Hash) {
        self.hash = StableHasher::hash_of(&(self.hash, self.now, what));
    }

    fn line(self) -> String {
        let (mut held, mut others) = (String::new(), String::new());
        for (guarantee, verdict) in self.monitors.verdicts(Time(END)) {
            match verdict {
                Verdict::Held => held.push(guarantee.letter()),
                Verdict::Broken { at, .. } => others += &format!(", {guarantee} violated at {at}"),
                Verdict::Unknown { .. } => others += &format!(", {guarantee} unknown"),
                Verdict::NotExercised { .. } => {}
            }
        }
        let Self { seed, seen, hash, .. } = self;
        format!("{} {seed} {seen} {hash:016x} held {held}{others}\n", self.setting.protocol.name())
    }
}
