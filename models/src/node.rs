//! A single node: its machine, its armed timers, and all possible results of one input.

mod connections;
mod cost;
mod execution;
mod timers;

pub(crate) use execution::Execution;

use crate::cuts::Bound;
use crate::recovery::TimerDurations;
use crate::timing::{TimerContext, Timing};
use cost::{is_fault, spends};
use locklab_contract::contract::{
    Effect, Event, HostEvent, Input, LeaseEvent, Node, Protocol, WorkEvent,
};
use locklab_contract::id::NodeId;
use locklab_contract::model::ModelConfig;
use locklab_contract::system::{NodeMachine, PacketOf, System, SystemEffect, TimerOf};
use locklab_core::panics;
use timers::TimerSet;

/// The state of a node, including the state that a host keeps for it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct LocalState<P: Protocol, C> {
    /// The process and the disk.
    pub(crate) part: NodeMachine<P>,
    /// The armed timers that are not measured. Each may fire at any moment, or never.
    pub(crate) timers: TimerSet<TimerOf<P>>,
    /// The measured timers, and the node's other timing state.
    pub(crate) clock: C,
    /// The number of times that its application has requested a lock.
    pub(crate) acquires: u8,
}

/// A message with its sender and its receiver.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct NetworkMessage<P: Protocol> {
    pub(crate) from: NodeId,
    pub(crate) to: NodeId,
    pub(crate) body: PacketOf<P>,
}

/// An input to a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum NodeInput<P: Protocol> {
    Message { from: NodeId, body: PacketOf<P> },
    Timer(TimerOf<P>),
    Start,
    Crash { power: bool },
    Pause,
    Resume,
}

/// How a step ends.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum StepEnd {
    /// All of its effects are applied.
    Whole,
    /// The process crashes after this many effects. With `power`, it also loses its unsynced
    /// writes.
    Dead { after: usize, power: bool },
}

/// One possible outcome of a node's step.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct LocalTransition<P: Protocol, C> {
    /// The node after it.
    pub(crate) after: LocalState<P, C>,
    /// The node just before it crashed, if it did.
    pub(crate) before_crash: Option<LocalState<P, C>>,
    /// The messages that left the node, in order.
    pub(crate) sent: Vec<NetworkMessage<P>>,
    /// The number of trailing messages in `sent` that close the connections of the crashed process.
    pub(crate) closed: usize,
    /// The events that it reported, in order.
    pub(crate) seen: Vec<Event>,
    /// Set if it changes no state and has no observable effect.
    pub(crate) idle: bool,
    /// The bound that it counts against.
    pub(crate) spends: Option<Bound>,
    /// True if its cause counts against `Bounds::faults`.
    pub(crate) is_fault: bool,
    /// True if it counts against `Bounds::silent_timers`.
    pub(crate) is_silent: bool,
    /// The expiries that a crash kept it from reporting.
    pub(crate) unreported: Vec<Event>,
    /// True if it leaves a server in a state that the search's constraint excludes.
    pub(crate) beyond: bool,
    pub(crate) end: StepEnd,
    /// The description of the panic that prevented the step, if any.
    pub(crate) panic: Option<Box<str>>,
}

impl<P: Protocol, C: Clone> LocalTransition<P, C> {
    /// Returns true if the step breaks a rule of the server's specification.
    pub(crate) fn breaks_rule(&self) -> bool {
        let stepped = self.before_crash.as_ref().unwrap_or(&self.after);
        stepped.server().is_some_and(Node::has_broken_a_rule)
    }

    /// Creates a transition to `after` that has no observable effects.
    fn silent(after: LocalState<P, C>) -> Self {
        Self {
            after,
            before_crash: None,
            sent: Vec::new(),
            closed: 0,
            seen: Vec::new(),
            idle: false,
            spends: None,
            is_fault: false,
            is_silent: false,
            unreported: Vec::new(),
            beyond: false,
            end: StepEnd::Whole,
            panic: None,
        }
    }
}

/// A step whose effects have not been applied yet.
struct Begun<'a, P: Protocol, C> {
    node: NodeId,
    input: &'a NodeInput<P>,
    /// The node, without the timer that fired.
    state: LocalState<P, C>,
    /// The events that were reported before the machine's own.
    seen: Vec<Event>,
    /// True if a measured timer fired.
    was_measured: bool,
}

/// Computes the steps of nodes.
#[derive(Debug)]
pub(crate) struct Stepper<'a, P: Protocol, T> {
    pub(crate) config: &'a ModelConfig<P>,
    pub(crate) timing: &'a T,
    /// See `reduction::storage`.
    pub(crate) without_storage: bool,
    /// Where the durations of timers are recorded, if they are needed.
    pub(crate) durations: Option<&'a TimerDurations<P>>,
}

impl<P: Protocol, T: Timing<P>> Stepper<'_, P, T> {
    /// Returns the state of a node before its first start.
    pub(crate) fn before_start(&self, node: NodeId) -> LocalState<P, T::Clock> {
        let part = System::new(&self.config.setting).part(node);
        LocalState { part, timers: TimerSet::new(), clock: T::Clock::default(), acquires: 0 }
    }

    /// Returns a system in which to step this node from the given state.
    pub(crate) fn system(&self, node: NodeId, part: &NodeMachine<P>) -> System<P> {
        let mut system = System::new(&self.config.setting);
        system.put(node, part.clone());
        system
    }

    /// Returns every transition that an input can cause, or none if the input is not enabled.
    pub(crate) fn transitions(
        &self,
        node: NodeId,
        before: &LocalState<P, T::Clock>,
        input: &NodeInput<P>,
        may_crash: bool,
    ) -> Vec<LocalTransition<P, T::Clock>> {
        panics::catch(|| self.attempt(node, before, input, may_crash)).unwrap_or_else(|panic| {
            let panic = Some(panic.reason(node).into());
            let is_fault = is_fault(input, None);
            vec![LocalTransition { panic, is_fault, ..LocalTransition::silent(before.clone()) }]
        })
    }

    fn attempt(
        &self,
        node: NodeId,
        before: &LocalState<P, T::Clock>,
        input: &NodeInput<P>,
        may_crash: bool,
    ) -> Vec<LocalTransition<P, T::Clock>> {
        let up = before.is_up();
        let mut begun =
            Begun { node, input, state: before.clone(), seen: Vec::new(), was_measured: false };
        let machine_input = match input {
            NodeInput::Crash { power } if up => return vec![self.crash(node, before, *power)],
            NodeInput::Pause => {
                let clock = self.timing.paused(&before.clock);
                return vec![with_clock(before, clock, HostEvent::Paused)];
            }
            NodeInput::Resume => {
                return vec![with_clock(before, T::resumed(&before.clock), HostEvent::Resumed)];
            }
            NodeInput::Message { from, body } if up => {
                Input::Message { from: *from, body: body.clone() }
            }
            NodeInput::Message { from, body } => {
                // The process is down, so the input is lost.
                let sent = Vec::from_iter(self.reset(node, *from, body));
                let unheard = LocalTransition::silent(before.clone());
                return vec![LocalTransition { idle: sent.is_empty(), sent, ..unheard }];
            }
            NodeInput::Timer(timer) => {
                begun.was_measured = T::disarm(&mut begun.state.clock, timer);
                if !begun.state.timers.remove(timer) && !begun.was_measured {
                    return Vec::new();
                }
                Input::Fired(timer.clone())
            }
            NodeInput::Start if !up => {
                let mut system = self.system(node, &before.part);
                let incarnation = system.start(node, &self.config.setting);
                begun.state.part = system.part(node);
                begun.seen.push(Event::Host(HostEvent::Started(incarnation)));
                Input::Started(incarnation)
            }
            NodeInput::Start | NodeInput::Crash { .. } => return Vec::new(),
        };
        let mut transitions = Vec::new();
        for execution in self.executions(node, &begun.state.part, machine_input) {
            for effect in &execution.effects {
                if let (Effect::Arm { timer, when, .. }, Some(durations)) = (effect, self.durations)
                {
                    durations.note(timer, *when);
                }
            }
            transitions.push(self.transition(&begun, &execution, StepEnd::Whole));
            if may_crash {
                self.torn(&begun, &execution, &mut transitions);
            }
        }
        transitions
    }

    /// Adds the transitions in which the process crashes in the middle of the step.
    fn torn(
        &self,
        begun: &Begun<'_, P, T::Clock>,
        execution: &Execution<P>,
        transitions: &mut Vec<LocalTransition<P, T::Clock>>,
    ) {
        let bounds = &self.config.bounds;
        if !bounds.may_die(begun.node) {
            return;
        }
        let kinds: &[bool] = if bounds.power_failures > 0 { &[false, true] } else { &[false] };
        for power in kinds.iter().copied() {
            let mut last = self.transition(begun, execution, StepEnd::Dead { after: 0, power });
            // This is equivalent to a crash before the step, unless it closes different
            // connections.
            let before = self.closed_connections(begun.node, &begun.state.part, power);
            if last.sent != before && !transitions.contains(&last) {
                transitions.push(last.clone());
            }
            for after in 1..execution.effects.len() {
                // Timers do not survive a crash, and clock readings and random values are internal
                // to the step.
                if !survives_crash::<P>(&execution.effects[after - 1]) {
                    continue;
                }
                // If messages can be lost, a crash between two sends is equivalent to sending both
                // and losing the second.
                let sends = |effect: &SystemEffect<P>| matches!(effect, Effect::Send { .. });
                if bounds.may_lose() && execution.effects[after - 1..=after].iter().all(sends) {
                    continue;
                }
                let torn = self.transition(begun, execution, StepEnd::Dead { after, power });
                let same = |other: &LocalTransition<P, T::Clock>| {
                    (&other.after, &other.sent, &other.seen)
                        == (&torn.after, &torn.sent, &torn.seen)
                };
                if !same(&last) && !transitions.iter().any(same) {
                    transitions.push(torn.clone());
                }
                last = torn;
            }
        }
    }

    fn crash(
        &self,
        node: NodeId,
        before: &LocalState<P, T::Clock>,
        power: bool,
    ) -> LocalTransition<P, T::Clock> {
        let sent = self.closed_connections(node, &before.part, power);
        LocalTransition {
            end: StepEnd::Dead { after: 0, power },
            closed: sent.len(),
            sent,
            before_crash: Some(before.clone()),
            ..LocalTransition::silent(self.dead(node, before, power))
        }
    }

    fn dead(
        &self,
        node: NodeId,
        local: &LocalState<P, T::Clock>,
        power: bool,
    ) -> LocalState<P, T::Clock> {
        let mut system = self.system(node, &local.part);
        system.crash(node);
        let loses_disk = matches!(node, NodeId::Server(_)) && self.config.loses_disks;
        if power && loses_disk {
            system.wipe(node);
        } else if power {
            system.lose_unsynced(node);
        }
        LocalState {
            part: system.part(node),
            timers: TimerSet::new(),
            clock: T::Clock::default(),
            acquires: local.acquires,
        }
    }

    /// Applies the effects of an execution, up to the crash point in `end` if there is one.
    fn transition(
        &self,
        begun: &Begun<'_, P, T::Clock>,
        execution: &Execution<P>,
        end: StepEnd,
    ) -> LocalTransition<P, T::Clock> {
        let node = begun.node;
        let mut system = self.system(node, &execution.part);
        let mut during = begun.state.clone();
        let (mut sent, mut seen) = (Vec::new(), begun.seen.clone());
        let (mut wrote, mut has_read_clock) = (false, false);
        let last = match end {
            StepEnd::Whole => execution.effects.len(),
            StepEnd::Dead { after, .. } => after,
        };
        for effect in &execution.effects[..last] {
            match effect.clone() {
                Effect::Send { to, body } => sent.push(NetworkMessage { from: node, to, body }),
                Effect::Arm { timer, when, .. } => {
                    during.disarm::<T>(&timer);
                    let arming = TimerContext { node, when, has_read_clock };
                    if !self.timing.arm(&mut during.clock, &timer, arming) {
                        during.timers.insert(timer);
                    }
                }
                Effect::Disarm(timer) => during.disarm::<T>(&timer),
                Effect::Write(change) => {
                    wrote = true;
                    system.write(node, change);
                }
                Effect::Sync => system.sync(node),
                Effect::ReadClock(_) => has_read_clock = true,
                Effect::Draw(_) | Effect::Close(..) => {}
                Effect::Notify(event) => {
                    let asks = matches!(event, Event::Work(WorkEvent::Acquires { .. }));
                    during.acquires = during.acquires.saturating_add(u8::from(asks));
                    seen.push(event);
                }
            }
        }
        during.part = system.part(node);
        let mut closed = Vec::new();
        let (after, before_crash) = match end {
            StepEnd::Whole => (during, None),
            StepEnd::Dead { power, .. } => {
                closed = self.closed_connections(node, &during.part, power);
                let before = self.closed_connections(node, &begun.state.part, power);
                closed.extend(connections::interrupted_closes(before, &execution.effects[last..]));
                let dead = self.dead(node, &during, power);
                seen.extend(self.surviving_write(&dead, &execution.effects[last..]));
                (dead, Some(during))
            }
        };
        // Firing a measured timer changes the state, even if the node ignores it.
        let changes = after != begun.state || begun.was_measured;
        let idle = !changes && sent.is_empty() && closed.is_empty() && seen.is_empty();
        let spends = spends(begun.input, &sent, &seen, wrote);
        let is_fault = is_fault(begun.input, spends);
        LocalTransition {
            after,
            before_crash,
            closed: closed.len(),
            is_silent: is_fault && sent.is_empty() && seen.is_empty() && !wrote,
            unreported: expiries::<P>(&execution.effects[last..]),
            sent: [sent, closed].concat(),
            seen,
            idle,
            spends,
            is_fault,
            beyond: self.is_beyond_constraint(node, &system),
            end,
            panic: None,
        }
    }

    /// The report of a write that the storage's crash has interrupted, if the write is on its disk. The
    /// storage syncs as it restarts, so nothing can undo that write later.
    fn surviving_write(
        &self,
        dead: &LocalState<P, T::Clock>,
        lost: &[SystemEffect<P>],
    ) -> Option<Event> {
        let write = lost.iter().find_map(|effect| match effect {
            Effect::Notify(Event::Storage(event)) => Some(*event),
            _ => None,
        })?;
        let mut system = self.system(NodeId::Storage, &dead.part);
        system.start(NodeId::Storage, &self.config.setting);
        system.storage()?.has_written(&write).then(|| write.into())
    }

    fn is_beyond_constraint(&self, node: NodeId, system: &System<P>) -> bool {
        let (NodeId::Server(id), Some(constraint)) = (node, &self.config.constraint) else {
            return false;
        };
        system.servers().get(id).is_some_and(|server| !(constraint.within)(id, server))
    }
}

/// Returns the expiries that these effects report.
fn expiries<P: Protocol>(effects: &[SystemEffect<P>]) -> Vec<Event> {
    let expiry = |effect: &SystemEffect<P>| match effect {
        Effect::Notify(event @ Event::Lease(LeaseEvent::Expired { .. })) => Some(event.clone()),
        _ => None,
    };
    effects.iter().filter_map(expiry).collect()
}

impl<P: Protocol, C> LocalState<P, C> {
    pub(crate) fn is_up(&self) -> bool {
        match &self.part {
            NodeMachine::Server(machine) => machine.node().is_some(),
            NodeMachine::Client(machine) => machine.node().is_some(),
            NodeMachine::Storage(machine) => machine.node().is_some(),
        }
    }

    /// Returns the state of the node if it is a running server.
    pub(crate) fn server(&self) -> Option<&P::Server> {
        match &self.part {
            NodeMachine::Server(machine) => machine.node(),
            NodeMachine::Client(_) | NodeMachine::Storage(_) => None,
        }
    }

    fn disarm<T: Timing<P, Clock = C>>(&mut self, timer: &TimerOf<P>) {
        self.timers.remove(timer);
        T::disarm(&mut self.clock, timer);
    }
}

/// Returns a transition that changes only the node's clock, and reports `event`.
fn with_clock<P: Protocol, C: Clone>(
    before: &LocalState<P, C>,
    clock: C,
    event: HostEvent,
) -> LocalTransition<P, C> {
    let after = LocalState { clock, ..before.clone() };
    LocalTransition { seen: vec![Event::Host(event)], ..LocalTransition::silent(after) }
}

/// Returns true if this effect still matters after the process crashes.
fn survives_crash<P: Protocol>(effect: &SystemEffect<P>) -> bool {
    match effect {
        Effect::Send { .. } | Effect::Write(_) | Effect::Sync | Effect::Notify(_) => true,
        Effect::Arm { .. }
        | Effect::Disarm(_)
        | Effect::ReadClock(_)
        | Effect::Draw(_)
        | Effect::Close(..) => false,
    }
}
