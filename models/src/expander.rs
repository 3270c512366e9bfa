//! The interned components of one search, and a cache of their transitions.
//!
//! The result of a step depends only on one node and one input, and the observer's next state only
//! on its previous state and the step's events. Each such transition, including the passing of half
//! a tick, occurs in many states and is computed once.

mod observations;
mod orbits;

use crate::action::StepCause;
use crate::cuts::Bound;
use crate::interner::{Cache, Interner, NumberMap};
use crate::node::{LocalState, LocalTransition, NetworkMessage, NodeInput, StepEnd, Stepper};
use crate::observer::{GoalSet, ObserverState};
use crate::state::MOST_NODES;
use crate::symmetry::Symmetry;
use crate::timing::{AllowedMoves, Timing};
use locklab_core::contract::{Event, Protocol};
use locklab_core::id::NodeId;
use locklab_core::model::ModelConfig;
use locklab_core::system::TimerOf;
use observations::ObservationKey;

/// A step of one node, in numbers.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Transition {
    /// The position of the node.
    pub(crate) slot: u8,
    pub(crate) after: u32,
    pub(crate) during: u32,
    pub(crate) sent: Vec<u16>,
    /// The number of messages at the end of these by which connections of a dead process were closed.
    pub(crate) closed: u8,
    /// The events that it reports; 0 is none.
    pub(crate) seen: u32,
    pub(crate) idle: bool,
    pub(crate) spends: Option<Bound>,
    pub(crate) beyond: bool,
    pub(crate) asks: u8,
    pub(crate) end: StepEnd,
}

/// Moves that are open to a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Readiness {
    /// The timers that may fire.
    pub(crate) timers: Vec<u16>,
    pub(crate) permits: AllowedMoves,
    /// The same node half a tick later, if time may pass.
    pub(crate) later: Option<u32>,
}

/// A node's position in so many bits.
const LINK_BITS: u32 = 4;

/// A node and a cause as one number.
fn step_key(slot: usize, local: u32, cause: StepCause) -> u64 {
    u64::from(local) << 32 | (slot as u64) << 24 | cause.code()
}

/// The interned parts of one search, and a cache of all steps.
#[derive(Debug)]
pub(crate) struct Expander<P: Protocol, T: Timing<P>> {
    pub(crate) config: ModelConfig<P>,
    pub(crate) timing: T,
    /// The nodes of the system, in the order of their positions.
    pub(crate) nodes: Vec<NodeId>,
    /// The images of all this when nodes that are alike change places, if some are.
    pub(crate) symmetry: Option<Symmetry>,
    pub(crate) locals: Interner<LocalState<P, T::Clock>>,
    timers: Interner<TimerOf<P>>,
    messages: Interner<NetworkMessage<P>>,
    /// The link of each message.
    links: NumberMap,
    events: Interner<Vec<Event>>,
    transitions: Interner<Transition>,
    /// The transitions of one step.
    choices: Interner<Vec<u32>>,
    readinesses: Interner<Readiness>,
    /// The servers' states, without that of the one that takes a step.
    server_states: Interner<[u32; MOST_NODES]>,
    pub(crate) observers: Interner<ObserverState>,
    readiness_of: Cache<u32, u32>,
    steps: Cache<u64, u32>,
    observations: Cache<ObservationKey, (u32, GoalSet)>,
    /// The same as `steps` and `observations`, before the images of the answers are known.
    bare_steps: Cache<u64, u32>,
    bare_observations: Cache<ObservationKey, (u32, GoalSet)>,
}

fn small(number: u32) -> u16 {
    u16::try_from(number).expect("fewer than 65,536 different messages and timers")
}

impl<P: Protocol, T: Timing<P>> Expander<P, T> {
    /// An expander that knows nothing but the nodes of a system.
    pub(crate) fn new(
        config: ModelConfig<P>,
        timing: T,
        nodes: Vec<NodeId>,
        symmetry: Option<Symmetry>,
    ) -> Self {
        let expander = Self {
            config,
            timing,
            nodes,
            symmetry,
            locals: Interner::default(),
            timers: Interner::default(),
            messages: Interner::default(),
            links: NumberMap::default(),
            events: Interner::default(),
            transitions: Interner::default(),
            choices: Interner::default(),
            readinesses: Interner::default(),
            server_states: Interner::default(),
            observers: Interner::default(),
            readiness_of: Cache::default(),
            steps: Cache::default(),
            observations: Cache::default(),
            bare_steps: Cache::default(),
            bare_observations: Cache::default(),
        };
        expander.events.intern(Vec::new());
        expander
    }

    /// The number of different parts of each kind, in words.
    pub(crate) fn sizes(&self) -> String {
        format!(
            "{} node states, {} messages, {} timers, {} kinds of steps, {} observers' views",
            self.locals.len(),
            self.messages.len(),
            self.timers.len(),
            self.transitions.len(),
            self.observers.len()
        )
    }

    pub(crate) fn stepper(&self) -> Stepper<'_, P, T> {
        Stepper { config: &self.config, timing: &self.timing }
    }

    /// The number of a message; never 0.
    fn number_of(&self, message: NetworkMessage<P>) -> u16 {
        let slot = |node| self.slot(node) as u32;
        let link = slot(message.from) << LINK_BITS | slot(message.to);
        let number = self.messages.intern(message);
        assert!(self.links.set(number, link), "a message has one link");
        small(number + 1)
    }

    /// The position of a node.
    pub(crate) fn slot(&self, node: NodeId) -> usize {
        self.nodes.iter().position(|other| *other == node).expect("a node of this system")
    }

    /// The link of a message: its sender before its receiver, as one number.
    pub(crate) fn link(&self, message: u16) -> u32 {
        self.links.get(u32::from(message) - 1).expect("a message has a link")
    }

    /// The position of the node from which a message comes.
    pub(crate) fn sender(&self, message: u16) -> usize {
        (self.link(message) >> LINK_BITS) as usize
    }

    /// The position of the node to which a message goes.
    pub(crate) fn receiver(&self, message: u16) -> usize {
        (self.link(message) & ((1 << LINK_BITS) - 1)) as usize
    }

    pub(crate) fn message(&self, message: u16) -> &NetworkMessage<P> {
        self.messages.get(u32::from(message) - 1)
    }

    /// The number of a timer.
    pub(crate) fn number_of_timer(&self, timer: TimerOf<P>) -> u16 {
        small(self.timers.intern(timer))
    }

    pub(crate) fn timer(&self, timer: u16) -> &TimerOf<P> {
        self.timers.get(u32::from(timer))
    }

    /// The moves that are open to a node in this state.
    pub(crate) fn readiness(&self, local: u32) -> &Readiness {
        let number = self.readiness_of.get_or_compute(local, || {
            let node = self.locals.get(local);
            let permits = self.timing.permits(&node.clock);
            let measured = T::ready(&node.clock);
            let ready = node.timers.iter().chain(&measured).filter(|_| permits.runs);
            let timers = ready.map(|timer| self.number_of_timer(timer.clone())).collect();
            let later = T::later(&node.clock)
                .map(|clock| self.locals.intern(LocalState { clock, ..node.clone() }));
            self.readinesses.intern(Readiness { timers, permits, later })
        });
        self.readinesses.get(number)
    }

    /// The transitions that a cause can lead to at a node.
    pub(crate) fn transitions(&self, slot: usize, local: u32, cause: StepCause) -> &[u32] {
        let choice =
            self.steps.get_or_compute(step_key(slot, local, cause), || match &self.symmetry {
                None => self.choice(slot, local, cause),
                Some(symmetry) => self.paired_choice(symmetry, (slot, local, cause)),
            });
        self.choices.get(choice)
    }

    /// The same, without their images when nodes change places.
    pub(crate) fn bare(&self, slot: usize, local: u32, cause: StepCause) -> &[u32] {
        self.choices.get(self.choice(slot, local, cause))
    }

    /// The same, computed.
    fn choice(&self, slot: usize, local: u32, cause: StepCause) -> u32 {
        let (node, input) = (self.nodes[slot], self.input(cause));
        let ways = self.stepper().transitions(node, self.locals.get(local), &input);
        let ways = ways.into_iter().map(|way| self.transitions.intern(self.interned(slot, way)));
        self.choices.intern(ways.collect())
    }

    pub(crate) fn get(&self, transition: u32) -> &Transition {
        self.transitions.get(transition)
    }

    /// The events that a step reports, in order.
    pub(crate) fn events(&self, seen: u32) -> &[Event] {
        self.events.get(seen)
    }

    /// A cause in full.
    pub(crate) fn input(&self, cause: StepCause) -> NodeInput<P> {
        match cause {
            StepCause::Message(flight) => {
                let NetworkMessage { from, body, .. } = self.message(flight.message).clone();
                NodeInput::Message { from, body }
            }
            StepCause::Timer(timer) => NodeInput::Timer(self.timer(timer).clone()),
            StepCause::Start => NodeInput::Start,
            StepCause::Crash { power } => NodeInput::Crash { power },
            StepCause::Pause => NodeInput::Pause,
            StepCause::Resume => NodeInput::Resume,
        }
    }

    fn interned(&self, slot: usize, way: LocalTransition<P, T::Clock>) -> Transition {
        Transition {
            slot: slot as u8,
            idle: way.idle,
            asks: way.after.acquires,
            after: self.locals.intern(way.after),
            during: self.locals.intern(way.during),
            closed: way.closed as u8,
            sent: way.sent.into_iter().map(|message| self.number_of(message)).collect(),
            seen: self.events.intern(way.seen),
            spends: way.spends,
            beyond: way.beyond,
            end: way.end,
        }
    }
}
