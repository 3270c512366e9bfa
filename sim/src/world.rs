//! The world of one run: nodes, network, faults, and the loop that plays them.
//!
//! The loop pops the next event, moves the clocks to it, and lets it happen: a message arrives, a
//! timer is due, a fault strikes or ends. A node that is up and not held up takes its step in
//! place. Its effects wait in a queue of the node's own and are applied one by one, because a
//! fault can fall between any two of them: a crash drops the rest, a pause or a slow disk keeps
//! the rest until the node goes on.

mod faults;
mod group_commit;
mod node;
mod script;
mod send;
mod serve;
mod step;
mod timers;

use crate::aim::{AimContext, slot_of};
use crate::budget::{Budget, EarlyEnd, frame, memory_of, spent_at_start};
use crate::fault::engine::{Engine, ScheduledAction};
use crate::links::Links;
use crate::load::Station;
use crate::observer::Observer;
use crate::outcome::{RunOutcome, TraceEvent};
use crate::owners::OwnerTracker;
use crate::plan::Plan;
use crate::queue::Queue;
use crate::runtime::Follower;
use crate::schedule::Schedule;
use crate::sessions::ServerTracker;
use crate::stop::runs_are_stopped;
use crate::trace::Trace;
use locklab_protocols::contract::{Event, Protocol};
use locklab_protocols::id::NodeId;
use locklab_protocols::spec::Verdict;
use locklab_protocols::system::{Buffers, PacketOf, System, SystemConfig, TimerOf};
use locklab_protocols::time::{Time, nanos};
use node::NodeState;
use script::Script;
use std::sync::Arc;

/// The things that wait in the queue.
#[derive(Debug)]
enum Next<P: Protocol> {
    /// A message arrives, unless its link was cut while it was on its way.
    Arrival { from: usize, to: usize, body: PacketOf<P>, sent: Time, cut: bool },
    /// A timer is due, if it is still the one that was armed then.
    Due { slot: usize, timer: TimerOf<P>, generation: u64 },
    /// The wait of a node is over, if it is still the same one.
    Wake { slot: usize, generation: u64 },
    /// Something that has to do with faults is due.
    Fault(ScheduledAction),
}

/// The world of one run.
pub(crate) struct World<P: Protocol> {
    plan: Arc<Plan>,
    seed: u64,
    setting: SystemConfig<P>,
    system: System<P>,
    /// `None` while the effects of a step are handed out.
    buffers: Option<Box<Buffers<P>>>,
    nodes: Vec<NodeState<P>>,
    /// The servers, if they need time for messages; empty otherwise.
    stations: Vec<Station>,
    queue: Queue<Next<P>>,
    now: Time,
    links: Links,
    faults: Engine,
    owners: OwnerTracker,
    server_watch: ServerTracker,
    observer: Observer,
    script: Option<Box<Script>>,
    generations: u64,
    steps: u64,
}

impl<P: Protocol> World<P> {
    /// The world before anything has happened.
    pub(crate) fn new(protocol: P, plan: Arc<Plan>, seed: u64, trace: Option<Trace>) -> Self {
        let setting = SystemConfig {
            protocol,
            clients: plan.clients,
            workload: plan.workload.clone(),
            fencing: plan.fencing,
        };
        let system = System::new(&setting);
        let nodes: Vec<NodeState<P>> = system.nodes().map(|id| NodeState::new(id, seed)).collect();
        let ids: Vec<NodeId> = nodes.iter().map(|node| node.id).collect();
        Self {
            links: Links::new(&plan.network, &ids),
            faults: Engine::new(plan.clone(), nodes.len(), seed),
            stations: serve::stations(&plan, &ids, seed),
            observer: Observer::new(&setting.protocol, &plan, trace),
            plan,
            seed,
            setting,
            system,
            buffers: Some(Box::default()),
            nodes,
            queue: Queue::default(),
            now: Time::ZERO,
            owners: OwnerTracker::default(),
            server_watch: ServerTracker::default(),
            script: None,
            generations: 0,
            steps: 0,
        }
    }

    /// The same, and what chance decides is written down.
    pub(crate) fn written_down(self) -> Self {
        self.with_script(Schedule::default(), false)
    }

    /// The same, but chance decides nothing: the schedule does.
    pub(crate) fn by_schedule(self, schedule: Schedule) -> Self {
        self.with_script(schedule, true)
    }

    fn with_script(mut self, schedule: Schedule, plays: bool) -> Self {
        let ids = self.nodes.iter().map(|node| node.id).collect();
        self.script = Some(Box::new(Script::new(schedule, plays, ids)));
        self
    }

    /// Plays the run to its end, and gives back the schedule that was written or read, if any.
    /// The clock of the runtime is told of every moment before it happens.
    pub(crate) fn play(mut self, mut follower: Follower) -> (RunOutcome, Schedule) {
        let heal = Time::ZERO + self.plan.heal_at;
        let end = heal + self.plan.settle;
        if let Some(spent) = self.begin() {
            return self.give_up(spent, end);
        }
        let mut budget = Budget::new(&self.plan, self.nodes.len());
        while let Some((at, next)) = self.queue.pop() {
            if at > end {
                break;
            }
            let mut spent = budget.count(at == self.now);
            if budget.is_time_to_look(self.queue.waiting()) {
                spent = spent.or(budget.look(self.memory(), self.queue.waiting()));
            }
            if runs_are_stopped() {
                spent = Some(EarlyEnd::Stopped);
            }
            if let Some(spent) = spent {
                return self.give_up(spent, end);
            }
            if at != self.now {
                self.now = at;
                follower.reach(at);
            }
            self.happen(next);
        }
        self.finish(end)
    }

    /// The memory of the run in bytes, roughly: nodes with their disks, what waits on its way or at
    /// nodes that stand still, and what is known of the history. What is written down for people is
    /// not counted, for whether it is changes nothing in a run.
    fn memory(&self) -> u64 {
        let withheld = || self.nodes.iter().flat_map(|node| &node.withheld_messages);
        let travelling = self.queue.iter().filter_map(|next| match next {
            Next::Arrival { body, .. } => Some(body),
            Next::Due { .. } | Next::Wake { .. } | Next::Fault(_) => None,
        });
        let messages = travelling.chain(withheld().map(|withheld| &withheld.body)).map(memory_of);
        frame(self.nodes.len(), self.queue.waiting() + withheld().count())
            + messages.sum::<u64>()
            + memory_of(&self.system)
            + self.observer.memory()
    }

    /// Ends the run before its end: of what has not broken so far, nothing is known.
    fn give_up(self, spent: EarlyEnd, end: Time) -> (RunOutcome, Schedule) {
        let now = self.now;
        let (mut outcome, schedule) = self.finish(now);
        for verdict in outcome.verdicts.values_mut().filter(|verdict| !verdict.is_broken()) {
            *verdict = Verdict::Unknown { reason: spent.reason(now, end) };
        }
        (outcome, schedule)
    }

    fn begin(&mut self) -> Option<EarlyEnd> {
        self.begin_faults();
        let servers = self.setting.protocol.servers();
        let storage = self.nodes.len() - 1;
        (0..servers).chain([storage]).chain(servers..storage).find_map(|slot| {
            self.start(slot);
            spent_at_start(&self.plan, self.nodes.len(), self.queue.waiting())
        })
    }

    fn happen(&mut self, next: Next<P>) {
        match next {
            Next::Arrival { cut: true, .. } => {}
            Next::Arrival { from, to, body, sent, .. } => self.arrive(from, to, body, sent),
            Next::Due { slot, timer, generation } => self.due(slot, timer, generation),
            Next::Wake { slot, generation } => self.wake(slot, generation),
            Next::Fault(due) => self.fault_is_due(due),
        }
    }

    fn finish(mut self, end: Time) -> (RunOutcome, Schedule) {
        self.observer.measures.servers = self.loads(end);
        let schedule = self.script.take().map(|script| script.into_schedule());
        let bites = self.faults.bites();
        let outcome = self.observer.finish(self.seed, self.steps, end, bites);
        (outcome, schedule.unwrap_or_default())
    }

    /// The position of a node among the nodes.
    fn slot(&self, node: NodeId) -> Option<usize> {
        slot_of(node, &self.setting.protocol, self.plan.clients)
    }

    /// The context that an aim needs now.
    fn aim_context(&self, subject: Option<usize>) -> AimContext<'_, P> {
        AimContext {
            protocol: &self.setting.protocol,
            clients: self.plan.clients,
            servers: self.system.servers(),
            roles: &self.observer.roles,
            subject,
        }
    }

    fn is_server(&self, slot: usize) -> bool {
        slot < self.setting.protocol.servers()
    }

    /// Reports something about a node; faults that wait for it strike at once.
    fn observe(&mut self, slot: usize, event: Event) {
        let node = self.nodes[slot].id;
        let trigger = event.trigger();
        self.observer.observe(self.now, node, event);
        if self.plan.faults.is_empty() {
            return;
        }
        let standing = self.observer.standing();
        self.faults.things_stand(standing.held, standing.awaited);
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

    /// A time from now, in whole nanoseconds.
    fn after(&self, duration: std::time::Duration) -> Time {
        Time(self.now.0.saturating_add(nanos(duration)))
    }
}
