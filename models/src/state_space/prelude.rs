//! The initial state of a search: all nodes started and the configuration's prelude applied.

use super::StateSpace;
use crate::action::{StepCause, SystemAction};
use crate::observer::ObserverState;
use crate::state::{InFlightMessage, MessageSlot, SystemState, Used};
use crate::story::words;
use crate::symmetry::Permutation;
use crate::timing::Timing;
use locklab_contract::contract::Protocol;
use locklab_contract::id::NodeId;
use locklab_contract::model::{Landmark, ModelConfig, Prelude, PreludeStage};
use std::fmt;

/// The number of times that the timer of a stage fires before the stage fails.
const MAX_FIRINGS: usize = 8;

/// The number of deliveries after which the nodes are assumed never to become idle.
const MAX_DELIVERIES: usize = 200;

impl<P: Protocol, T: Timing<P>> StateSpace<P, T> {
    /// Returns the state after all nodes have started, servers first, as in the simulator. No node
    /// crashes during its first start.
    pub(crate) fn started(&self) -> SystemState<T::Slot> {
        let ModelConfig { setting, watch, .. } = self.configuration();
        let observer = ObserverState::new(&setting.protocol, watch);
        let mut state = SystemState::empty(self.expander().observers.intern(observer));
        for (slot, node) in self.nodes().iter().enumerate() {
            let before_start = self.expander().stepper().before_start(*node);
            state.nodes[slot] = self.expander().locals.intern(before_start);
        }
        for slot in 0..self.nodes().len() {
            // Unlike a restart, the first start overtakes no message.
            let start = self.expander().bare(slot, state.nodes[slot], StepCause::Start)[0];
            state = self.stepped(state, start, true).expect("room for the first messages").state;
        }
        state
    }

    /// Returns the actions of the prelude, for a story.
    pub(crate) fn prelude(&self) -> &[SystemAction] {
        &self.prelude
    }

    /// Returns why the prelude did not reach its state, if it did not. A search then shows nothing.
    pub(crate) fn prelude_failure(&self) -> Option<&str> {
        self.prelude_failure.as_deref()
    }

    /// Runs the prelude as far as it goes, and makes the resulting state the initial one.
    pub(super) fn run_prelude(&mut self) {
        let mut run = PreludeRun { model: self, state: self.started(), actions: Vec::new() };
        let failure =
            self.configuration().prelude.as_ref().and_then(|Prelude { about, stages }| {
                let why = stages.iter().try_for_each(|stage| run.stage(stage)).err()?;
                Some(format!("the search cannot start, because {why}. It would start once {about}"))
            });
        let PreludeRun { state, actions, .. } = run;
        self.begin = SystemState { used: Used::default(), ..state };
        (self.prelude, self.prelude_failure) = (actions, failure);
    }

    /// Returns the state after the prelude with its nodes permuted; `None` if they cannot take the
    /// corresponding steps.
    pub(super) fn permuted_begin(&self, places: &Permutation) -> Option<SystemState<T::Slot>> {
        let mut run = PreludeRun { model: self, state: self.started(), actions: Vec::new() };
        let place = |slot: usize| usize::from(places[slot]);
        for action in &self.prelude {
            let SystemAction::Step { node, cause, .. } = *action else { continue };
            let receiver = place(node.into());
            let cause = match cause {
                StepCause::Message(flight) => {
                    let link = (place(self.expander().sender(flight.message)), receiver);
                    StepCause::Message(run.first_message(&[link])?)
                }
                other => other,
            };
            run.take(receiver, cause)?;
        }
        Some(SystemState { used: Used::default(), ..run.state })
    }
}

/// Why a stage did not end.
enum StageFailure {
    NotArmed(NodeId, String),
    NotReached(&'static str),
    EndlessMessages,
}

impl fmt::Display for StageFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotArmed(node, timer) => write!(f, "{node} has not armed its timer `{timer}`"),
            Self::NotReached(condition) => write!(f, "it never happens that {condition}"),
            Self::EndlessMessages => f.write_str("the nodes do not stop sending messages"),
        }
    }
}

/// A prelude in progress.
struct PreludeRun<'a, P: Protocol, T: Timing<P>> {
    model: &'a StateSpace<P, T>,
    state: SystemState<T::Slot>,
    actions: Vec<SystemAction>,
}

impl<P: Protocol, T: Timing<P>> PreludeRun<'_, P, T> {
    /// Runs a stage. It ends early at a violation, which the search then reports.
    fn stage(&mut self, stage: &PreludeStage<P>) -> Result<(), StageFailure> {
        let expander = self.model.expander();
        let slots = |(from, to): &(NodeId, NodeId)| (expander.slot(*from), expander.slot(*to));
        let links = Vec::from_iter(stage.links.iter().map(slots));
        for _ in 0..MAX_FIRINGS {
            if let Some((node, timer)) = stage.timer.as_ref().filter(|_| !self.has_ended(stage)) {
                let cause = StepCause::Timer(expander.number_of_timer(timer.clone()));
                let fired = self.take(expander.slot(*node), cause);
                fired.ok_or_else(|| StageFailure::NotArmed(*node, words(timer)))?;
            }
            self.deliver(stage, &links).ok_or(StageFailure::EndlessMessages)?;
            if stage.until.is_none() || self.has_ended(stage) {
                return Ok(());
            }
        }
        Err(StageFailure::NotReached(stage.until.as_ref().map_or("", |it| it.name)))
    }

    fn has_ended(&self, stage: &PreludeStage<P>) -> bool {
        let holds = |until: &Landmark<P>| (until.is_here)(self.model.system(&self.state).servers());
        !self.model.broken(&self.state).is_empty() || stage.until.as_ref().is_some_and(holds)
    }

    /// Delivers messages until the stage has ended or none is left; `None` if they do not stop.
    fn deliver(&mut self, stage: &PreludeStage<P>, links: &[(usize, usize)]) -> Option<()> {
        for _ in 0..MAX_DELIVERIES {
            let Some(flight) = self.first_message(links).filter(|_| !self.has_ended(stage)) else {
                return Some(());
            };
            self.take(self.model.expander().receiver(flight.message), StepCause::Message(flight))?;
        }
        None
    }

    fn first_message(&self, links: &[(usize, usize)]) -> Option<InFlightMessage> {
        let expander = self.model.expander();
        let mut flights = self.state.in_flight().iter().map(|slot| slot.unpack());
        flights.find(|it| {
            links.contains(&(expander.sender(it.message), expander.receiver(it.message)))
        })
    }

    /// Takes a step that no crash interrupts; `None` if it is not enabled, or the network is full.
    fn take(&mut self, slot: usize, cause: StepCause) -> Option<()> {
        let transition =
            *self.model.expander().bare(slot, self.state.nodes[slot], cause).first()?;
        let action = SystemAction::Step { node: slot as u8, cause, transition, keep: false };
        self.state = self.model.plain_successor(&self.state, action)?.state;
        self.actions.push(action);
        Some(())
    }
}
