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
use crate::recovery::TimerDurations;
use crate::reduction::partial_order;
use crate::state::{InFlightMessage, MAX_NODES, NEVER};
use crate::symmetry::Symmetry;
use crate::timing::{AllowedMoves, Timing};
use locklab_contract::contract::{Event, Guarantee, LockEvent, Protocol};
use locklab_contract::id::NodeId;
use locklab_contract::model::ModelConfig;
use locklab_contract::system::TimerOf;
use observations::ObservationKey;
use std::collections::{BTreeMap, BTreeSet};

/// A step of one node, with its components replaced by their interned IDs.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Transition {
    /// The position of the node.
    pub(crate) slot: u8,
    pub(crate) after: u32,
    pub(crate) during: u32,
    pub(crate) sent: Vec<u16>,
    /// The number of trailing messages in `sent` that close the connections of a crashed process.
    pub(crate) closed: u8,
    /// The ID of the list of events that it reports; 0 is the empty list.
    pub(crate) seen: u32,
    pub(crate) idle: bool,
    pub(crate) spends: Option<Bound>,
    /// The number of faults in it, for `Bounds::faults`.
    pub(crate) faults: u8,
    /// True for a timer of the lock that sends, writes and reports nothing.
    pub(crate) silent: bool,
    /// The leases that the step would have reported as expired after the point of its crash.
    pub(crate) unreported: u32,
    /// True for a client's step that only servers can notice.
    pub(crate) invisible: bool,
    pub(crate) beyond: bool,
    pub(crate) asks: u8,
    pub(crate) end: StepEnd,
    /// The description of the panic that prevented it, if any.
    pub(crate) panic: Option<u32>,
    /// True if it breaks a rule of the specification, and `agreement` is checked.
    pub(crate) breaks_rule: bool,
}

/// The steps that a node can take in its current state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Readiness {
    /// The timers that may fire.
    pub(crate) timers: Vec<u16>,
    pub(crate) permits: AllowedMoves,
    /// The same node half a tick later, if time may pass.
    pub(crate) later: Option<u32>,
}

/// The number of bits for a node's index.
const LINK_BITS: u32 = 4;

/// Packs a node's position, its state and a cause into a cache key.
fn step_key(slot: usize, local: u32, cause: StepCause) -> u64 {
    u64::from(local) << 32 | (slot as u64) << 24 | cause.code()
}

/// The bit of a step key that selects only the transitions without a crash.
const WITHOUT_CRASH: u64 = 1 << 23;

/// The interned parts of one search, and a cache of all steps.
#[derive(Debug)]
pub(crate) struct Expander<P: Protocol, T: Timing<P>> {
    pub(crate) config: ModelConfig<P>,
    pub(crate) timing: T,
    /// The nodes of the system, in the order of their positions.
    pub(crate) nodes: Vec<NodeId>,
    /// The images of these tables under permutations of symmetric nodes, if there are any.
    pub(crate) symmetry: Option<Symmetry>,
    /// True if the lock is searched without the storage.
    without_storage: bool,
    pub(crate) locals: Interner<LocalState<P, T::Clock>>,
    timers: Interner<TimerOf<P>>,
    /// Empty unless `progress` is checked.
    pub(crate) durations: TimerDurations<P>,
    messages: Interner<NetworkMessage<P>>,
    /// The link of each message.
    links: NumberMap,
    events: Interner<Vec<Event>>,
    panics: Interner<Box<str>>,
    transitions: Interner<Transition>,
    /// The transitions of one step.
    choices: Interner<Vec<u32>>,
    readinesses: Interner<Readiness>,
    /// The states of all servers except the one that takes the step.
    server_states: Interner<[u32; MAX_NODES]>,
    pub(crate) observers: Interner<ObserverState>,
    readiness_of: Cache<u32, u32>,
    steps: Cache<u64, u32>,
    observations: Cache<ObservationKey, (u32, GoalSet)>,
    /// Like `steps` and `observations`, but for results whose images under symmetry may not be
    /// recorded yet.
    bare_steps: Cache<u64, u32>,
    bare_observations: Cache<ObservationKey, (u32, GoalSet)>,
}

fn small(number: u32) -> u16 {
    u16::try_from(number).expect("fewer than 65,536 different messages and timers")
}

impl<P: Protocol, T: Timing<P>> Expander<P, T> {
    /// Creates an expander with empty caches.
    pub(crate) fn new(
        config: ModelConfig<P>,
        timing: T,
        nodes: Vec<NodeId>,
        symmetry: Option<Symmetry>,
        without_storage: bool,
    ) -> Self {
        let expander = Self {
            config,
            timing,
            nodes,
            symmetry,
            without_storage,
            locals: Interner::default(),
            timers: Interner::default(),
            durations: TimerDurations::new(),
            messages: Interner::default(),
            links: NumberMap::default(),
            events: Interner::default(),
            panics: Interner::default(),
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

    /// Returns true if message or timer IDs are about to run out, as happens for a lock with an
    /// unbounded counter.
    pub(crate) fn is_nearly_full(&self) -> bool {
        self.messages.len().max(self.timers.len()) > usize::from(u16::MAX) * 7 / 8
    }

    pub(crate) fn stepper(&self) -> Stepper<'_, P, T> {
        Stepper {
            config: &self.config,
            timing: &self.timing,
            without_storage: self.without_storage,
            durations: self.config.watch.contains(&Guarantee::Progress).then_some(&self.durations),
        }
    }

    /// Interns a message and returns its ID, which is never 0.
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

    /// Returns the link of a message, with the sender in the high bits and the receiver in the low
    /// bits.
    pub(crate) fn link(&self, message: u16) -> u32 {
        self.links.get(u32::from(message) - 1).expect("a message has a link")
    }

    /// Returns the position of a message's sender.
    pub(crate) fn sender(&self, message: u16) -> usize {
        (self.link(message) >> LINK_BITS) as usize
    }

    /// Returns the position of a message's receiver.
    pub(crate) fn receiver(&self, message: u16) -> usize {
        (self.link(message) & ((1 << LINK_BITS) - 1)) as usize
    }

    pub(crate) fn message(&self, message: u16) -> &NetworkMessage<P> {
        self.messages.get(u32::from(message) - 1)
    }

    /// Interns a timer and returns its ID.
    pub(crate) fn number_of_timer(&self, timer: TimerOf<P>) -> u16 {
        small(self.timers.intern(timer))
    }

    pub(crate) fn timer(&self, timer: u16) -> &TimerOf<P> {
        self.timers.get(u32::from(timer))
    }

    /// Returns the steps that a node can take in this state.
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

    /// Returns the transitions that a cause can lead to at a node. Unless the node `may_crash`,
    /// those in which it crashes halfway may be omitted, which saves most of the work.
    pub(crate) fn transitions(
        &self,
        slot: usize,
        local: u32,
        cause: StepCause,
        may_crash: bool,
    ) -> &[u32] {
        let key = step_key(slot, local, cause);
        let choice = match &self.symmetry {
            None => {
                let key = if may_crash { key } else { key | WITHOUT_CRASH };
                self.steps.get_or_compute(key, || self.pruned_choice(slot, local, cause, may_crash))
            }
            Some(symmetry) => {
                self.steps.get_or_compute(key, || self.paired_choice(symmetry, slot, local, cause))
            }
        };
        self.choices.get(choice)
    }

    /// Returns the transitions without computing their images under symmetry.
    pub(crate) fn bare(&self, slot: usize, local: u32, cause: StepCause) -> &[u32] {
        self.choices.get(self.choice(slot, local, cause, true))
    }

    /// Computes the transitions of a step.
    fn choice(&self, slot: usize, local: u32, cause: StepCause, may_crash: bool) -> u32 {
        let (node, input) = (self.nodes[slot], self.input(cause));
        let all = self.stepper().transitions(node, self.locals.get(local), &input, may_crash);
        let all = all.into_iter().map(|one| self.transitions.intern(self.interned(slot, one)));
        self.choices.intern(all.collect())
    }

    /// Like [`choice`](Self::choice), but does not store the result of a step that the constraint
    /// forbids. Such a step is only ever counted, and node states take most of a search's memory.
    fn pruned_choice(&self, slot: usize, local: u32, cause: StepCause, may_crash: bool) -> u32 {
        let (node, input, before) = (self.nodes[slot], self.input(cause), self.locals.get(local));
        let intern = |mut step: LocalTransition<P, T::Clock>| {
            if step.beyond && !self.breaks_rule(&step) {
                (step.after, step.before_crash) = (before.clone(), None);
            }
            self.transitions.intern(self.interned(slot, step))
        };
        let all = self.stepper().transitions(node, before, &input, may_crash);
        self.choices.intern(all.into_iter().map(intern).collect())
    }

    /// Returns true if a message has no effect on its receiver in this state.
    pub(crate) fn ignores(&self, local: u32, message: u16) -> bool {
        let input = self.input(StepCause::Message(InFlightMessage { message, left: NEVER }));
        let (node, state) = (self.message(message).to, self.locals.get(local));
        self.stepper().transitions(node, state, &input, false).iter().all(|one| one.idle)
    }

    /// Returns the states that follow each state of each client, by the steps computed so far.
    pub(crate) fn local_successors(&self) -> BTreeMap<(usize, u32), BTreeSet<u32>> {
        let mut successors: BTreeMap<(usize, u32), BTreeSet<u32>> = BTreeMap::new();
        for (key, choice) in self.steps.entries().chain(self.bare_steps.entries()) {
            for transition in self.choices.get(choice).iter().map(|number| self.get(*number)) {
                let slot = usize::from(transition.slot);
                if matches!(self.nodes[slot], NodeId::Client(_)) {
                    let before = (slot, (key >> 32) as u32);
                    successors.entry(before).or_default().insert(transition.after);
                }
            }
        }
        successors
    }

    /// Returns true if a step computed so far grants a lock without a token.
    pub(crate) fn has_grant_without_token(&self) -> bool {
        let mut events = self.events.values().flatten();
        events.any(|event| matches!(event, Event::Lock(LockEvent::Granted { token: None, .. })))
    }

    pub(crate) fn get(&self, transition: u32) -> &Transition {
        self.transitions.get(transition)
    }

    /// The events that a step reports, in order.
    pub(crate) fn events(&self, seen: u32) -> &[Event] {
        self.events.get(seen)
    }

    /// Resolves the IDs in a cause to the input that the node receives.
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

    fn breaks_rule(&self, step: &LocalTransition<P, T::Clock>) -> bool {
        step.breaks_rule() && self.config.watch.contains(&Guarantee::Agreement)
    }

    fn interned(&self, slot: usize, step: LocalTransition<P, T::Clock>) -> Transition {
        let breaks_rule = self.breaks_rule(&step);
        let is_whole = step.end == StepEnd::Whole;
        let invisible = is_whole
            && step.panic.is_none()
            && matches!(self.nodes[slot], NodeId::Client(_))
            && partial_order::is_invisible(&step.seen, step.sent.iter().map(|sent| sent.to));
        let asks = step.after.acquires;
        let after = self.locals.intern(step.after);
        Transition {
            slot: slot as u8,
            idle: step.idle,
            asks,
            after,
            during: step.before_crash.map_or(after, |during| self.locals.intern(during)),
            closed: step.closed as u8,
            sent: step.sent.into_iter().map(|message| self.number_of(message)).collect(),
            seen: self.events.intern(step.seen),
            spends: step.spends,
            faults: u8::from(step.is_fault) + u8::from(!is_whole),
            silent: step.is_silent,
            unreported: self.events.intern(step.unreported),
            invisible,
            beyond: step.beyond,
            end: step.end,
            panic: step.panic.map(|reason| self.panics.intern(reason)),
            breaks_rule,
        }
    }
}
