//! The state and event loop of one run.
//!
//! The loop pops the next event, advances the clocks and handles it: a message arrives, a timer
//! fires, or a fault starts or ends. A running node takes its step immediately. Its effects are
//! queued and applied one at a time, because a fault can occur between any two: a crash drops the
//! remaining effects, and a pause or a slow disk defers them.
//!
//! The world is not generic over the lock. Nodes, messages and timers live in an [`AnySystem`], and
//! the world passes handles to them.

mod connections;
mod deadlines;
mod explore;
mod faults;
mod group_commit;
mod node;
mod ordering;
mod orphans;
mod panics;
mod script;
mod send;
mod serve;
mod step;
mod survey;
mod timers;

pub(crate) use explore::Explorer;

use crate::aim::{AimContext, slot_of};
use crate::budget::{Budget, EarlyEnd, frame, memory_fed, spent_at_start};
use crate::explore::{Decider, TriggerEvent};
use crate::fault_engine::{Engine, ScheduledAction};
use crate::links::Links;
use crate::load::Station;
use crate::observer::Observer;
use crate::outcome::{Hits, RunOutcome, TraceEvent};
use crate::owners::OwnerTracker;
use crate::plan::Plan;
use crate::queue::Queue;
use crate::runtime::Follower;
use crate::schedule::Schedule;
use crate::sessions::ServerTracker;
use crate::stop::runs_are_stopped;
use crate::survey::Surveyor;
use crate::trace::Trace;
use connections::{Connections, EndId};
use deadlines::Deadlines;
use locklab_contract::contract::{Event, Guarantee, StorageEvent, forgo_node_copies};
use locklab_contract::id::{ClientId, NodeId, ServerId};
use locklab_contract::system::{
    AnySystem, MessageHandle, PendingEffect, SystemBuilder, TimerHandle,
};
use locklab_contract::time::{Time, nanos};
use locklab_core::spec::Verdict;
use node::NodeState;
use ordering::Orderings;
use orphans::Orphans;
use script::Script;
use std::sync::Arc;

/// An event in the queue.
#[derive(Debug)]
enum Next {
    /// A datagram arrives, unless its link was cut while it was in flight.
    Arrival { from: usize, to: usize, body: MessageHandle, sent: Time, cut: bool },
    /// The next segment of a connection arrives, unless this flight was lost.
    Segment { end: EndId, flight: u64 },
    /// A connection retransmits, unless this timer is stale.
    Retransmit { end: EndId, timer: u64 },
    /// A connection's keep-alive timer is due, unless it is stale.
    Probe { end: EndId, timer: u64 },
    /// A node learns that its connection to another has ended.
    Notice { from: usize, to: usize, body: MessageHandle },
    /// A timer is due, unless this generation is stale.
    Due { slot: usize, timer: TimerHandle, generation: u64 },
    /// A node's wait ends, unless this generation is stale.
    Wake { slot: usize, generation: u64 },
    /// An action of the fault engine is due.
    Fault(ScheduledAction),
    /// An explored run checks whether it has recovered since this time.
    Recovery { since: Time },
    /// A node restarts after a panic that is attributed to data loss from this fault.
    Restart { slot: usize, fault: usize },
}

/// The world of one run.
pub(crate) struct World {
    plan: Arc<Plan>,
    seed: u64,
    system: Box<dyn AnySystem>,
    servers: usize,
    nodes: Vec<NodeState>,
    /// The servers' load trackers; empty if the plan has no service time.
    stations: Vec<Station>,
    queue: Queue<Next>,
    now: Time,
    /// Later events are not handled.
    end: Time,
    links: Links,
    /// Cached, so that other locks avoid a virtual call per message.
    imitates_sockets: bool,
    orderings: Orderings,
    connections: Connections,
    faults: Engine,
    owners: OwnerTracker,
    orphans: Vec<Orphans>,
    /// The report that the storage's latest crash discarded.
    interrupted_write: Option<StorageEvent>,
    server_watch: ServerTracker,
    observer: Observer,
    script: Option<Box<Script>>,
    surveyor: Option<Box<Surveyor>>,
    /// The trigger events so far, if an exploration records them.
    events: Option<Vec<TriggerEvent>>,
    is_decided: Option<Decider>,
    /// Absent in a run without faults, in which the observer does not follow the holders.
    deadlines: Option<Box<Deadlines>>,
    /// The nodes that have lost synced data, each with the fault that destroyed it.
    data_losses: Vec<(NodeId, usize)>,
    /// The description of the panic that ends the run.
    panic: Option<String>,
    generations: u64,
    steps: u64,
}

impl World {
    /// Creates the initial state of a run.
    pub(crate) fn new(
        lock: &dyn SystemBuilder,
        plan: Arc<Plan>,
        seed: u64,
        trace: Option<Trace>,
    ) -> Self {
        forgo_node_copies();
        let system = lock.build(plan.clients, plan.workload.clone(), plan.fencing);
        let servers = (0..system.servers()).map(|index| NodeId::Server(ServerId::at(index)));
        let clients = (0..plan.clients).map(|index| NodeId::Client(ClientId::at(index)));
        let ids: Vec<NodeId> = servers.chain(clients).chain([NodeId::Storage]).collect();
        let nodes: Vec<NodeState> = ids.iter().map(|id| NodeState::new(*id, seed)).collect();
        let deadlines = (!plan.faults.is_empty()).then(|| Deadlines::of(&*system, nodes.len()));
        let allowance = crate::waste::allowance(&system.promises(), system.servers(), &plan);
        Self {
            deadlines: deadlines.flatten(),
            links: Links::new(&plan.network, &ids),
            faults: Engine::new(plan.clone(), nodes.len(), seed),
            stations: serve::stations(&plan, &ids, seed),
            observer: Observer::new(system.semantics(), &plan, trace)
                .with_waste_allowance(allowance),
            end: Time::ZERO + plan.heal_at + plan.settle,
            connections: Connections::new(plan.network.transport, system.needs_connections()),
            plan,
            seed,
            servers: system.servers(),
            imitates_sockets: system.imitates_sockets(),
            system,
            nodes,
            queue: Queue::default(),
            now: Time::ZERO,
            orderings: Orderings::default(),
            owners: OwnerTracker::default(),
            orphans: Vec::new(),
            interrupted_write: None,
            server_watch: ServerTracker::default(),
            script: None,
            surveyor: None,
            events: None,
            is_decided: None,
            data_losses: Vec::new(),
            panic: None,
            generations: 0,
            steps: 0,
        }
    }

    /// Drops the monitors. Memory is then measured at other events, and could show a peak that the
    /// checked run passed unseen, so the limit gets room for one.
    pub(crate) fn unchecked(mut self) -> Self {
        self.observer = self.observer.without_monitors();
        let max_memory = self.plan.max_memory.saturating_mul(2);
        self.plan = Arc::new(Plan { max_memory, ..Plan::clone(&self.plan) });
        self
    }

    /// Records the run's random decisions.
    pub(crate) fn recording(self) -> Self {
        self.with_script(Schedule::default(), false)
    }

    /// Takes the run's decisions from a schedule instead of its generators.
    pub(crate) fn by_schedule(self, schedule: Schedule) -> Self {
        self.with_script(schedule, true)
    }

    fn with_script(mut self, schedule: Schedule, plays: bool) -> Self {
        let ids = self.nodes.iter().map(|node| node.id).collect();
        self.script = Some(Box::new(Script::new(schedule, plays, ids)));
        self
    }

    /// Runs to the end, and returns the recorded or replayed schedule, if any. The runtime's clock
    /// is advanced before each event.
    pub(crate) fn run(mut self, mut follower: Follower) -> (RunOutcome, Schedule) {
        let spent = self.run_until(&mut follower);
        let hits = self.faults.hits();
        self.conclude(spent, hits)
    }

    /// Computes the outcome of a run. `spent` is the reason why it stopped early, if it did.
    fn conclude(mut self, spent: Option<EarlyEnd>, hits: Vec<Hits>) -> (RunOutcome, Schedule) {
        if let Some(reason) = self.panic.take() {
            return self.fail(reason, hits);
        }
        if let Some(spent) = spent {
            let reason = spent.reason(self.now, self.end);
            return self.give_up(&reason, hits);
        }
        assert_eq!(self.system.kept(), self.handles(), "a message or a write was not discarded");
        let end = self.end;
        self.finish(end, hits)
    }

    /// Starts the nodes and handles all events up to the end. Returns the reason if it stops earlier.
    fn run_until(&mut self, follower: &mut Follower) -> Option<EarlyEnd> {
        if let Some(spent) = self.begin() {
            return Some(spent);
        }
        let mut budget = Budget::new(&self.plan, self.nodes.len());
        while let Some((at, next)) = self.queue.pop() {
            if at > self.end {
                self.discard(next);
                break;
            }
            if (budget.count(at == self.now, self.queue.waiting()) || runs_are_stopped())
                && let Some(spent) = self.early_end(&mut budget)
            {
                return Some(spent);
            }
            if at != self.now {
                self.now = at;
                follower.reach(at);
            }
            self.happen(next);
        }
        runs_are_stopped().then_some(EarlyEnd::Stopped)
    }

    /// Returns the reason to end the run now, if there is one.
    #[cold]
    fn early_end(&self, budget: &mut Budget) -> Option<EarlyEnd> {
        if runs_are_stopped() {
            return Some(EarlyEnd::Stopped);
        }
        let waiting = self.queue.waiting();
        let is_time = budget.is_measurement_due(waiting);
        budget.spent().or_else(|| is_time.then(|| budget.look(self.memory(), waiting))?)
    }

    /// Estimates the run's memory in bytes: nodes and disks, messages in flight or at paused nodes,
    /// and the history. The trace is excluded, because recording it must not change the run.
    fn memory(&self) -> u64 {
        let withheld = self.nodes.iter().map(|node| node.withheld_messages.len()).sum::<usize>();
        let content = memory_fed(|hasher| {
            self.messages().for_each(|message| self.system.hash_message(message, hasher));
            self.system.hash_nodes(hasher);
        });
        let waiting = self.queue.waiting() + withheld + self.connections.size();
        frame(self.nodes.len(), waiting) + content + self.observer.memory()
    }

    /// Iterates over the messages that are in flight or queued at nodes.
    fn messages(&self) -> impl Iterator<Item = &MessageHandle> {
        let travelling = self.queue.iter().filter_map(|next| match next {
            Next::Arrival { body, .. } | Next::Notice { body, .. } => Some(body),
            Next::Segment { .. }
            | Next::Retransmit { .. }
            | Next::Probe { .. }
            | Next::Due { .. }
            | Next::Wake { .. }
            | Next::Fault(_)
            | Next::Recovery { .. }
            | Next::Restart { .. } => None,
        });
        let withheld = self.nodes.iter().flat_map(|node| &node.withheld_messages);
        travelling.chain(withheld.map(|withheld| &withheld.body)).chain(self.connections.messages())
    }

    /// Returns the number of message and write handles that the world holds.
    fn handles(&self) -> usize {
        let pending = self.nodes.iter().flat_map(|node| &node.pending.effects);
        let pending = pending
            .filter(|effect| matches!(effect, PendingEffect::Send(..) | PendingEffect::Write(_)));
        let deletions = self.orphans.iter().flat_map(|orphans| &orphans.deletions);
        self.messages().count() + pending.count() + deletions.count()
    }

    /// Drops an event without handling it, and frees its message if it has one.
    fn discard(&mut self, next: Next) {
        if let Next::Arrival { body, .. } | Next::Notice { body, .. } = next {
            self.system.discard_message(body);
        }
    }

    /// Ends the run early. Every guarantee that was not violated so far is unknown.
    fn give_up(self, reason: &str, hits: Vec<Hits>) -> (RunOutcome, Schedule) {
        let now = self.now;
        let (mut outcome, schedule) = self.finish(now, hits);
        for verdict in outcome.verdicts.values_mut().filter(|verdict| !verdict.is_broken()) {
            *verdict = Verdict::Unknown { reason: reason.to_owned() };
        }
        (outcome, schedule)
    }

    fn begin(&mut self) -> Option<EarlyEnd> {
        self.begin_faults();
        let servers = self.servers;
        let storage = self.nodes.len() - 1;
        (0..servers).chain([storage]).chain(servers..storage).find_map(|slot| {
            self.start(slot);
            spent_at_start(&self.plan, self.nodes.len(), self.queue.waiting())
        })
    }

    #[inline(always)]
    fn happen(&mut self, next: Next) {
        match next {
            Next::Arrival { cut: true, .. } => self.discard(next),
            Next::Arrival { from, to, body, sent, .. } => self.arrive(from, to, body, sent),
            Next::Segment { end, flight } => self.segment_arrives(end, flight),
            Next::Retransmit { end, timer } => self.retransmit(end, timer),
            Next::Probe { end, timer } => self.probe(end, timer),
            Next::Notice { from, to, body } => self.arrive(from, to, body, self.now),
            Next::Due { slot, timer, generation } => self.due(slot, timer, generation),
            Next::Wake { slot, generation } => self.wake(slot, generation),
            Next::Fault(due) => self.fault_is_due(due),
            Next::Recovery { since } => self.check_recovery(since),
            Next::Restart { slot, fault } => self.restart(slot, fault),
        }
    }

    fn finish(mut self, end: Time, hits: Vec<Hits>) -> (RunOutcome, Schedule) {
        self.observer.measures.servers = self.loads(end);
        let mut outcome = self.observer.finish(self.seed, self.steps, end, hits);
        let schedule = self.script.take().map(|script| script.finish(&mut outcome));
        // Prefer a violation with two actual holders, because it makes a clearer story.
        if let Some(violation) = self.deadlines.and_then(|it| it.violation)
            && !outcome.verdicts.get(&Guarantee::MutualExclusion).is_some_and(Verdict::is_broken)
        {
            outcome.verdicts.insert(Guarantee::MutualExclusion, violation);
        }
        (outcome, schedule.unwrap_or_default())
    }

    /// Returns the index of a node.
    fn slot(&self, node: NodeId) -> Option<usize> {
        slot_of(node, self.servers, self.plan.clients)
    }

    /// Returns the context for resolving fault targets at the current time.
    fn aim_context(&self, subject: Option<usize>) -> AimContext<'_> {
        AimContext::new(&*self.system, self.plan.clients, &self.observer.roles, subject)
    }

    fn is_server(&self, slot: usize) -> bool {
        slot < self.servers
    }

    /// Reports an event of a node, and immediately injects the faults that wait for it.
    fn observe(&mut self, slot: usize, event: Event) {
        let node = self.nodes[slot].id;
        let trigger = event.trigger();
        if let Some(deadlines) = &mut self.deadlines {
            deadlines.observe(&event);
        }
        self.observer.observe(self.now, node, event);
        if let (Some(events), Some(trigger)) = (&mut self.events, trigger) {
            let event = TriggerEvent { at: self.now, node, trigger };
            events.push(event);
            if self.is_decided.as_mut().is_some_and(|is_decided| is_decided(event)) {
                self.end = self.now;
            }
        }
        if self.plan.faults.is_empty() {
            return;
        }
        let standing = self.observer.standing();
        self.faults.set_lock_state(standing.held, standing.awaited);
        if let Some(trigger) = trigger {
            self.observer.watched.happened(trigger);
            if self.faults.waits_for_events() {
                self.event_happened(trigger, slot);
            }
        }
    }

    fn trace(&mut self, what: impl FnOnce() -> TraceEvent) {
        self.observer.record(self.now, what);
    }

    /// Returns the time that is `duration` from now.
    fn after(&self, duration: std::time::Duration) -> Time {
        Time(self.now.0.saturating_add(nanos(duration)))
    }
}
