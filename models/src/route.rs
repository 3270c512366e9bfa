//! Routes: model paths in a form that another host, such as the simulator, can replay.
//!
//! For each step, a route gives the node, the cause, the outputs, and the timers that are armed
//! (with their durations) or disarmed.

use crate::action::{StepCause, SystemAction};
use crate::node::{Execution, NodeInput, StepEnd, Stepper};
use crate::state_space::StateSpace;
use crate::timing::Timing;
use locklab_contract::contract::{Clock, Effect, Input, Protocol, TimerExpiry};
use locklab_contract::id::NodeId;
use locklab_contract::system::{NodeMachine, SystemEffect};
use locklab_core::panics;

/// One step on a route.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RouteStep {
    /// The node that takes it.
    pub node: NodeId,
    /// The cause.
    pub cause: RouteCause,
    /// The externally visible effects, in order. If the process crashes, these are the effects
    /// before the crash, followed by the messages that close its connections.
    pub effects: Vec<RouteEffect>,
    /// The crash of the process during or after the step, if any.
    pub crash: Option<CrashPoint>,
}

/// The cause of a step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RouteCause {
    /// The node starts or restarts.
    Started,
    /// A message arrives.
    Delivered {
        /// The sender.
        from: NodeId,
        /// The debug representation of the message.
        message: String,
        /// True if a duplicate stays in flight.
        again: bool,
    },
    /// A timer fires.
    Fired {
        /// The debug representation of the timer.
        timer: String,
    },
    /// The node crashes between two steps.
    Died,
}

/// An effect that is visible to the node's host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RouteEffect {
    /// A message.
    Sent {
        /// The receiver.
        to: NodeId,
        /// The debug representation of the message.
        message: String,
    },
    /// A timer is armed.
    Armed {
        /// The debug representation of the timer.
        timer: String,
        /// The clock that it runs on.
        clock: Clock,
        /// When it expires.
        when: TimerExpiry,
    },
    /// A timer is disarmed.
    Disarmed {
        /// The debug representation of the timer.
        timer: String,
    },
    /// A random decision.
    Drawn {
        /// The outcome.
        draw: u32,
    },
}

/// How a process crashes during or after a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CrashPoint {
    /// True if unsynced writes are lost.
    pub power: bool,
    /// True if the process crashes between two effects, so that the rest of the step is lost.
    pub torn: bool,
}

/// Returns the route of a path, including the start of all nodes. It omits discarded messages,
/// which never arrive. It also omits ticks and pauses, because the host that replays the steps
/// chooses their times.
///
/// # Panics
///
/// If an action is not enabled in its state.
pub(crate) fn route<P: Protocol, T: Timing<P>>(
    model: &StateSpace<P, T>,
    path: &[SystemAction],
) -> Vec<RouteStep> {
    let stepper = model.expander().stepper();
    let mut steps: Vec<RouteStep> =
        model.nodes().iter().map(|node| started(&stepper, *node)).collect();
    let mut state = model.started();
    for action in model.with_prelude(path) {
        if let SystemAction::Step { node, cause, transition, keep } = action
            && let Some(route_cause) = model.route_cause(cause, keep)
        {
            let slot = usize::from(node);
            let node = model.nodes()[slot];
            let part = &model.expander().locals.get(state.nodes[slot]).part;
            let transition = model.expander().get(transition);
            let during = &model.expander().locals.get(transition.during).part;
            let dies = matches!(cause, StepCause::Crash { .. });
            let mut effects = if dies || transition.panic.is_some() {
                Vec::new()
            } else {
                let input = model.expander().input(cause);
                effects(&stepper, node, part, &input, during, transition.end)
            };
            let closed = &transition.sent[transition.sent.len() - usize::from(transition.closed)..];
            effects.extend(closed.iter().map(|message| {
                let message = model.expander().message(*message);
                RouteEffect::Sent { to: message.to, message: format!("{:?}", message.body) }
            }));
            let crash = match transition.end {
                StepEnd::Whole => None,
                StepEnd::Dead { power, .. } => Some(CrashPoint { power, torn: !dies }),
            };
            steps.push(RouteStep { node, cause: route_cause, effects, crash });
        }
        state = model.plain_successor(&state, action).expect("a way of this model").state;
    }
    steps
}

impl<P: Protocol, T: Timing<P>> StateSpace<P, T> {
    /// Converts a cause to its host-independent form. Returns `None` for a pause or a resumption,
    /// which routes omit.
    fn route_cause(&self, cause: StepCause, again: bool) -> Option<RouteCause> {
        Some(match cause {
            StepCause::Message(flight) => {
                let message = self.expander().message(flight.message);
                let text = format!("{:?}", message.body);
                RouteCause::Delivered { from: message.from, message: text, again }
            }
            StepCause::Timer(timer) => {
                RouteCause::Fired { timer: format!("{:?}", self.expander().timer(timer)) }
            }
            StepCause::Start => RouteCause::Started,
            StepCause::Crash { .. } => RouteCause::Died,
            StepCause::Pause | StepCause::Resume => return None,
        })
    }
}

/// The first step of a node.
fn started<P: Protocol, T: Timing<P>>(stepper: &Stepper<'_, P, T>, node: NodeId) -> RouteStep {
    let part = stepper.before_start(node).part;
    let executions = panics::catch(|| executions(stepper, node, &part, &NodeInput::Start));
    let effects = executions.map(|all| left(&all[0], all[0].effects.len())).unwrap_or_default();
    RouteStep { node, cause: RouteCause::Started, effects, crash: None }
}

fn executions<P: Protocol, T: Timing<P>>(
    stepper: &Stepper<'_, P, T>,
    node: NodeId,
    part: &NodeMachine<P>,
    input: &NodeInput<P>,
) -> Vec<Execution<P>> {
    let mut system = stepper.system(node, part);
    let input = match input {
        NodeInput::Message { from, body } => Input::Message { from: *from, body: body.clone() },
        NodeInput::Timer(timer) => Input::Fired(timer.clone()),
        NodeInput::Start => Input::Started(system.start(node, &stepper.config.setting)),
        NodeInput::Crash { .. } | NodeInput::Pause | NodeInput::Resume => return Vec::new(),
    };
    stepper.executions(node, &system.part(node), input)
}

/// Returns the visible effects of the step that took a node from `part` to `after`.
fn effects<P: Protocol, T: Timing<P>>(
    stepper: &Stepper<'_, P, T>,
    node: NodeId,
    part: &NodeMachine<P>,
    input: &NodeInput<P>,
    after: &NodeMachine<P>,
    end: StepEnd,
) -> Vec<RouteEffect> {
    let fits = |execution: &Execution<P>| {
        let last = match end {
            StepEnd::Whole => execution.effects.len(),
            StepEnd::Dead { after, .. } => after.min(execution.effects.len()),
        };
        let mut system = stepper.system(node, &execution.part);
        for effect in &execution.effects[..last] {
            match effect {
                Effect::Write(change) => system.write(node, change.clone()),
                Effect::Sync => system.sync(node),
                _ => {}
            }
        }
        (system.part(node) == *after).then(|| left(execution, last))
    };
    let executions = executions(stepper, node, part, input);
    executions.iter().find_map(fits).expect("a step that this node can take")
}

/// Returns the first effects of a step, with their draws.
fn left<P: Protocol>(execution: &Execution<P>, last: usize) -> Vec<RouteEffect> {
    let drawn = execution.draws.iter().filter(|(question, _)| *question < last);
    let drawn = drawn.map(|(_, draw)| RouteEffect::Drawn { draw: *draw });
    execution.effects[..last].iter().filter_map(neutral::<P>).chain(drawn).collect()
}

fn neutral<P: Protocol>(effect: &SystemEffect<P>) -> Option<RouteEffect> {
    match effect {
        Effect::Send { to, body } => {
            Some(RouteEffect::Sent { to: *to, message: format!("{body:?}") })
        }
        Effect::Arm { timer, clock, when } => {
            Some(RouteEffect::Armed { timer: format!("{timer:?}"), clock: *clock, when: *when })
        }
        Effect::Disarm(timer) => Some(RouteEffect::Disarmed { timer: format!("{timer:?}") }),
        _ => None,
    }
}
