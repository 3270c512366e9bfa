//! Trace validation: checks step by step that a run from another host is a path of the model.
//!
//! The host reports only what is externally visible: the node, the cause of the step, and its
//! outputs. Several model paths may match (a crash before or after a write looks the same), so all
//! matching states are kept. The run is valid as long as one remains.
//!
//! A host may spread a step's effects over time, during a sync or a pause, whereas model steps are
//! atomic. This does not affect the comparison: a node's internal state is invisible to other
//! nodes, and a message that is sent earlier can still arrive at the same time.

use crate::action::{StepCause, SystemAction};
use crate::node::StepEnd;
use crate::route::{CrashPoint, RouteCause};
use crate::state::{InFlightMessage, MessageSlot, SystemState};
use crate::state_space::LockModel;
use locklab_contract::contract::{Erased, Event};
use locklab_contract::id::NodeId;
use locklab_contract::model::{MAX_IN_FLIGHT, ModelConfig};
use locklab_contract::text::UsageError;

/// A step of a trace, as a host observed it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TraceStep {
    /// The node that took it.
    pub node: NodeId,
    /// The cause.
    pub cause: RouteCause,
    /// The messages that it sent, each as its receiver and its debug representation.
    pub sent: Vec<(NodeId, String)>,
    /// The messages that closed its connections, if it crashed.
    pub closed: Vec<(NodeId, String)>,
    /// The events that it reported, in order.
    pub seen: Vec<Event>,
    /// The crash of the process during or right after the step, if any. A host cannot observe
    /// whether the step completed.
    pub crash: Option<CrashPoint>,
}

/// Follows a run through the model.
#[derive(Debug)]
pub struct TraceValidator {
    model: LockModel<Erased>,
    states: Vec<SystemState>,
}

impl TraceValidator {
    /// Starts in the state in which all nodes have just started.
    pub fn new(configuration: ModelConfig<Erased>) -> Self {
        // A constraint limits a search, not the runs that are valid.
        let model = LockModel::new(ModelConfig { constraint: None, ..configuration });
        Self { states: vec![model.plain_begin()], model }
    }

    /// The states that the run can be in.
    pub fn states(&self) -> &[SystemState] {
        &self.states
    }

    /// Returns true if a state can hold all messages that are in flight after this step.
    pub fn has_room_for(&self, step: &TraceStep) -> bool {
        let taken = matches!(step.cause, RouteCause::Delivered { again: false, .. });
        let more = (step.sent.len() + step.closed.len()).saturating_sub(usize::from(taken));
        self.states.iter().any(|state| state.in_flight().len() + more <= MAX_IN_FLIGHT)
    }

    /// Takes a step.
    ///
    /// # Errors
    ///
    /// Returns the model's enabled steps if none of them matches.
    pub fn step(&mut self, step: &TraceStep) -> Result<(), UsageError> {
        let mut next: Vec<SystemState> = Vec::new();
        for state in &self.states {
            next.extend(self.model.fitting(state, step));
        }
        next.sort_unstable();
        next.dedup();
        if next.is_empty() {
            return Err(self.instead(step).into());
        }
        self.states = next;
        Ok(())
    }

    /// Drops a message in flight.
    ///
    /// # Errors
    ///
    /// Fails if there is no such message.
    pub fn lose(&mut self, from: NodeId, to: NodeId, message: &str) -> Result<(), UsageError> {
        let lost = |state: &SystemState| self.model.without(state, from, to, message);
        let next: Vec<SystemState> = self.states.iter().filter_map(lost).collect();
        if next.is_empty() {
            return Err(format!("{message} from {from} to {to} is not in flight").into());
        }
        self.states = next;
        Ok(())
    }

    fn instead(&self, step: &TraceStep) -> String {
        let mut text = format!("no model step matches {step:?}");
        for state in &self.states {
            let causes = self.model.causes(state, step);
            if causes.is_empty() {
                text += "\nthere is no such message or timer";
            }
            for (slot, cause) in causes {
                for transition in self.model.transitions(state, slot, cause) {
                    let (sent, seen, end) = self.model.looks(*transition);
                    text += &format!("\nbut {sent:?}, {seen:?}, {end:?}");
                }
            }
        }
        text
    }
}

impl LockModel<Erased> {
    /// Returns the messages that a transition sends, the events that it reports, and how it ends.
    fn looks(&self, transition: u32) -> (Vec<(NodeId, String)>, &[Event], StepEnd) {
        let transition = self.expander().get(transition);
        let sent = &transition.sent[..transition.sent.len() - usize::from(transition.closed)];
        (self.shown(sent), self.expander().events(transition.seen), transition.end)
    }

    /// Returns the messages that close connections in a transition.
    fn closed(&self, transition: u32) -> Vec<(NodeId, String)> {
        let transition = self.expander().get(transition);
        self.shown(&transition.sent[transition.sent.len() - usize::from(transition.closed)..])
    }

    fn shown(&self, messages: &[u16]) -> Vec<(NodeId, String)> {
        let shown = messages.iter().map(|message| {
            let message = self.expander().message(*message);
            (message.to, format!("{:?}", message.body))
        });
        shown.collect()
    }

    /// Returns a message in flight.
    fn flight(
        &self,
        state: &SystemState,
        from: NodeId,
        to: NodeId,
        text: &str,
    ) -> Option<InFlightMessage> {
        let mut flights = state.in_flight().iter().map(|slot| slot.unpack());
        flights.find(|flight| {
            let message = self.expander().message(flight.message);
            (message.from, message.to) == (from, to) && format!("{:?}", message.body) == text
        })
    }

    fn without(
        &self,
        state: &SystemState,
        from: NodeId,
        to: NodeId,
        text: &str,
    ) -> Option<SystemState> {
        let flight = self.flight(state, from, to, text)?;
        Some(self.plain_successor(state, SystemAction::Drop(flight))?.state)
    }

    /// Returns the model's cause for a trace step, with the node's position. There is at most one.
    fn causes(&self, state: &SystemState, step: &TraceStep) -> Vec<(usize, StepCause)> {
        let slot = self.expander().slot(step.node);
        let cause = match &step.cause {
            RouteCause::Started => Some(StepCause::Start),
            RouteCause::Died => step.crash.map(|crash| StepCause::Crash { power: crash.power }),
            RouteCause::Delivered { from, message, .. } => {
                self.flight(state, *from, step.node, message).map(StepCause::Message)
            }
            RouteCause::Fired { timer } => {
                let readiness = self.expander().readiness(state.nodes[slot]);
                let mut armed = readiness.timers.iter().copied();
                armed
                    .find(|one| format!("{:?}", self.expander().timer(*one)) == *timer)
                    .map(StepCause::Timer)
            }
        };
        cause.map(|cause| (slot, cause)).into_iter().collect()
    }

    /// Returns the successor states of all transitions that match a trace step.
    fn fitting(&self, state: &SystemState, step: &TraceStep) -> Vec<SystemState> {
        let mut fitting = Vec::new();
        let keep = matches!(step.cause, RouteCause::Delivered { again: true, .. });
        let crash = step.crash.map(|crash| StepCause::Crash { power: crash.power });
        for (slot, cause) in self.causes(state, step) {
            for transition in self.transitions(state, slot, cause).iter().copied() {
                let (sent, seen, end) = self.looks(transition);
                // In the model, a node that crashes while sending has sent everything, and the
                // network may lose it.
                let unsent = match (end, sent.strip_prefix(step.sent.as_slice())) {
                    (StepEnd::Whole, Some([])) => &[],
                    (StepEnd::Dead { .. }, Some(unsent)) => unsent,
                    _ => continue,
                };
                if seen != step.seen.as_slice() {
                    continue;
                }
                let action = SystemAction::Step { node: slot as u8, cause, transition, keep };
                let Some(mut next) = self.plain_successor(state, action) else { continue };
                for (to, message) in unsent {
                    let lost = self.without(&next.state, step.node, *to, message);
                    next.state = lost.expect("it was sent in this step");
                }
                match (end, crash) {
                    (StepEnd::Whole, None) => fitting.push(next.state),
                    (StepEnd::Whole, Some(crash)) => {
                        fitting.extend(self.after(&next.state, slot, crash, &step.closed))
                    }
                    (StepEnd::Dead { power, .. }, Some(StepCause::Crash { power: lost }))
                        if power == lost && self.closed(transition) == step.closed =>
                    {
                        fitting.push(next.state);
                    }
                    _ => {}
                }
            }
        }
        // A crash before the step had any visible effect is equivalent to a crash before the step.
        if let (Some(crash), [], []) = (crash, &step.sent[..], &step.seen[..]) {
            let slot = self.expander().slot(step.node);
            let before = match &step.cause {
                RouteCause::Delivered { again: true, .. } | RouteCause::Fired { .. } => {
                    Some(*state)
                }
                RouteCause::Delivered { from, message, .. } => {
                    self.without(state, *from, step.node, message)
                }
                RouteCause::Started | RouteCause::Died => None,
            };
            let after = |state| self.after(&state, slot, crash, &step.closed);
            fitting.extend(before.into_iter().flat_map(after));
        }
        fitting
    }

    /// Returns the possible states after a crash between two steps that closed these connections.
    fn after(
        &self,
        state: &SystemState,
        slot: usize,
        cause: StepCause,
        closed: &[(NodeId, String)],
    ) -> Vec<SystemState> {
        let transitions = self.transitions(state, slot, cause).iter().copied();
        let transitions = transitions.filter(|transition| self.closed(*transition) == closed);
        let actions = transitions.map(|transition| SystemAction::Step {
            node: slot as u8,
            cause,
            transition,
            keep: false,
        });
        actions.filter_map(|action| Some(self.plain_successor(state, action)?.state)).collect()
    }
}
