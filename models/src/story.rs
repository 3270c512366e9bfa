//! Describes a model path step by step.

use crate::action::{StepCause, SystemAction};
use crate::node::{NetworkMessage, StepEnd};
use crate::state::{InFlightMessage, SystemState};
use crate::state_space::StateSpace;
use crate::timing::Timing;
use locklab_contract::contract::{Guarantee, Observation, Protocol};
use locklab_contract::id::NodeId;
use locklab_core::spec::Verdict;
use std::fmt;

/// One step of a story.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoryStep {
    /// The event.
    pub kind: StepKind,
    /// The observations of it, in order.
    pub seen: Vec<Observation>,
    /// The messages that it sent, in order, each with its receiver.
    pub sent: Vec<(NodeId, String)>,
}

/// An event of a story.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StepKind {
    /// A message arrived.
    Delivered {
        /// The sender.
        from: NodeId,
        /// The receiver.
        to: NodeId,
        /// A short description of the message.
        message: String,
        /// True if a duplicate stayed in flight.
        again: bool,
    },
    /// A message was lost.
    Lost {
        /// The sender.
        from: NodeId,
        /// The node that it did not reach.
        to: NodeId,
        /// A short description of the message.
        message: String,
    },
    /// A timer fired.
    Fired {
        /// The node.
        node: NodeId,
        /// A short description of the timer.
        timer: String,
    },
    /// A process crashed, between two steps or in the middle of one.
    Died {
        /// The process.
        node: NodeId,
        /// The interrupted step, and the number of its effects that were applied.
        during: Option<(Box<StepKind>, usize)>,
        /// True if unsynced writes were lost.
        power: bool,
    },
    /// A process was paused (timed model only).
    Paused {
        /// The process.
        node: NodeId,
    },
    /// A process resumed.
    Resumed {
        /// The process.
        node: NodeId,
    },
    /// Half a tick passed (timed model only).
    TimePassed,
    /// A process restarted.
    Restarted {
        /// The process.
        node: NodeId,
    },
}

impl fmt::Display for StepKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Delivered { from, to, message, again } => {
                let copy = if *again { " (a duplicate remains in flight)" } else { "" };
                write!(f, "{to} receives {message} from {from}{copy}")
            }
            Self::Lost { from, to, message } => write!(f, "{message} from {from} to {to} is lost"),
            Self::Fired { node, timer } => write!(f, "{node}: timer {timer}"),
            Self::Died { node, during, power } => {
                let how = if *power { "loses power" } else { "crashes" };
                match during {
                    None => write!(f, "{node} {how}"),
                    Some((kind, after)) => {
                        write!(f, "{kind}; {node} {how} after {after} effects of this step")
                    }
                }
            }
            Self::Paused { node } => write!(f, "{node} pauses"),
            Self::Resumed { node } => write!(f, "{node} resumes"),
            Self::TimePassed => f.write_str("time passes"),
            Self::Restarted { node } => write!(f, "{node} restarts"),
        }
    }
}

/// Describes the path that these actions take from the initial state, and the steps before it.
///
/// # Panics
///
/// Panics if an action is not enabled in its state.
pub fn story_of<P: Protocol, T: Timing<P>>(
    model: &StateSpace<P, T>,
    path: &[SystemAction],
) -> Vec<StoryStep> {
    story_with_time(model, path).into_iter().map(|(_, step)| step).collect()
}

/// Like [`story_of`], but also returns the time of each step, in half ticks.
pub(crate) fn story_with_time<P: Protocol, T: Timing<P>>(
    model: &StateSpace<P, T>,
    path: &[SystemAction],
) -> Vec<(u32, StoryStep)> {
    let mut state = model.started();
    let mut halves = 0;
    let mut steps = Vec::new();
    for action in model.with_prelude(path) {
        if action == SystemAction::PassTime {
            halves += 1;
        } else {
            steps.push((halves, model.describe_step(&state, action)));
        }
        state = model.plain_successor(&state, action).expect("a way of this model").state;
    }
    steps
}

impl<P: Protocol, T: Timing<P>> StateSpace<P, T> {
    /// Returns the steps of a story: the start of all nodes, the prelude, and then the path, with
    /// each node under its own name.
    ///
    /// # Panics
    ///
    /// If an action is not enabled in its state.
    pub(crate) fn with_prelude(&self, path: &[SystemAction]) -> Vec<SystemAction> {
        let mut actions = self.prelude().to_vec();
        actions.extend(self.concrete_path(path).0);
        actions
    }

    /// Converts a path through canonical states, on which symmetric nodes may swap at each step, to
    /// one on which each node keeps its name. Also returns its last state.
    ///
    /// # Panics
    ///
    /// If an action is not enabled in its state.
    pub(crate) fn concrete_path(
        &self,
        path: &[SystemAction],
    ) -> (Vec<SystemAction>, SystemState<T::Slot>) {
        let mut canonical = self.begin();
        let mut plain = self.plain_begin();
        let mut actions = Vec::new();
        for action in path {
            let own = self.concrete_action(&plain, &canonical, *action);
            plain = self.plain_successor(&plain, own).expect("a way of this model").state;
            self.discard_dead_messages(&mut plain);
            canonical = self.successor(&canonical, *action).expect("a way of this model").state;
            actions.push(own);
        }
        (actions, plain)
    }

    /// Returns the action of a state that corresponds to an action of its canonical state.
    fn concrete_action(
        &self,
        plain: &SystemState<T::Slot>,
        canonical: &SystemState<T::Slot>,
        action: SystemAction,
    ) -> SystemAction {
        let Some(symmetry) = &self.expander().symmetry else {
            return action;
        };
        let arrange = |slots: &mut [T::Slot]| self.arrange(slots);
        let leads_there = |permutation: &usize| {
            symmetry.permuted(plain, *permutation, arrange).is_some_and(|one| one == *canonical)
        };
        let mut permutations = 0..symmetry.permutations().len();
        let permutation = permutations.find(leads_there).expect("a state that this one stands for");
        let back = symmetry.back(permutation);
        let image = |flight: InFlightMessage| {
            let image = symmetry.messages.get(back, u32::from(flight.message) - 1);
            InFlightMessage { message: image.expect("a message that was met") as u16 + 1, ..flight }
        };
        match action {
            SystemAction::PassTime => action,
            SystemAction::Drop(flight) => SystemAction::Drop(image(flight)),
            SystemAction::Step { node, cause, transition, keep } => SystemAction::Step {
                node: symmetry.permutations()[back][usize::from(node)],
                cause: match cause {
                    StepCause::Message(flight) => StepCause::Message(image(flight)),
                    StepCause::Timer(timer) => {
                        let timer = symmetry.timers.get(back, timer.into());
                        StepCause::Timer(timer.expect("a timer that was met") as u16)
                    }
                    StepCause::Start
                    | StepCause::Crash { .. }
                    | StepCause::Pause
                    | StepCause::Resume => cause,
                },
                transition: symmetry
                    .transitions
                    .get(back, transition)
                    .expect("a step that was met"),
                keep,
            },
        }
    }

    /// Returns the verdict on a guarantee at the end of this path.
    ///
    /// # Panics
    ///
    /// Panics if an action is not enabled in its state.
    pub fn verdict(&self, path: &[SystemAction], guarantee: Guarantee) -> Verdict {
        let state = self.concrete_path(path).1;
        let hang =
            (guarantee == Guarantee::Progress).then(|| self.progress_violation(path, &state));
        hang.flatten().unwrap_or_else(|| self.observer(&state).verdict(guarantee))
    }

    /// Describes one step.
    ///
    /// # Panics
    ///
    /// Panics if it is not enabled in this state.
    pub fn describe_step(&self, state: &SystemState<T::Slot>, action: SystemAction) -> StoryStep {
        let mut kind = self.kind_of(action);
        let SystemAction::Step { node, cause, transition, .. } = action else {
            return StoryStep { kind, seen: Vec::new(), sent: Vec::new() };
        };
        let mut seen = Vec::new();
        let listener = |observation: &Observation| seen.push(observation.clone());
        self.expander().report_step(state, transition, listener);
        let step = self.expander().get(transition);
        if let (StepEnd::Dead { after, power }, false) =
            (step.end, matches!(cause, StepCause::Crash { .. }))
        {
            let node = self.nodes()[usize::from(node)];
            kind = StepKind::Died { node, during: Some((Box::new(kind), after)), power };
        }
        let sent = step.sent.iter().map(|message| {
            let message = self.expander().message(*message);
            (message.to, words(&message.body))
        });
        StoryStep { kind, seen, sent: sent.collect() }
    }

    /// Describes an action without reference to a state.
    pub(crate) fn kind_of(&self, action: SystemAction) -> StepKind {
        let in_words = |flight: InFlightMessage| {
            let NetworkMessage { from, to, body } = self.expander().message(flight.message);
            (*from, *to, words(body))
        };
        match action {
            SystemAction::PassTime => StepKind::TimePassed,
            SystemAction::Drop(flight) => {
                let (from, to, message) = in_words(flight);
                StepKind::Lost { from, to, message }
            }
            SystemAction::Step { node, cause, keep, .. } => {
                let node = self.nodes()[usize::from(node)];
                match cause {
                    StepCause::Message(flight) => {
                        let (from, to, message) = in_words(flight);
                        StepKind::Delivered { from, to, message, again: keep }
                    }
                    StepCause::Timer(timer) => {
                        StepKind::Fired { node, timer: words(self.expander().timer(timer)) }
                    }
                    StepCause::Start => StepKind::Restarted { node },
                    StepCause::Crash { power } => StepKind::Died { node, during: None, power },
                    StepCause::Pause => StepKind::Paused { node },
                    StepCause::Resume => StepKind::Resumed { node },
                }
            }
        }
    }
}

/// Returns the abbreviated `Debug` output of a value.
pub(crate) fn words(value: &impl fmt::Debug) -> String {
    short(&format!("{value:?}"))
}

/// The newtypes whose names add nothing to their numbers, each with its abbreviation.
const NUMBERS: [(&str, &str); 9] = [
    ("ClientId(", "c"),
    ("ServerId(", "s"),
    ("LockId(", "L"),
    ("Incarnation(", "#"),
    ("Token(", "token "),
    ("Version(", ""),
    ("Term(", ""),
    ("Index(", ""),
    ("Sequence(", ""),
];

/// Abbreviates `Debug` output by shortening IDs and removing wrappers.
pub(crate) fn short(debug: &str) -> String {
    let mut text = debug.to_owned();
    for (name, sign) in NUMBERS {
        let mut rest = std::mem::take(&mut text);
        while let Some(start) = rest.find(name) {
            let after = rest.split_off(start + name.len());
            rest.truncate(start);
            text += &rest;
            let digits = after.find(|c: char| !c.is_ascii_digit()).unwrap_or(after.len());
            if digits > 0 && after[digits..].starts_with(')') {
                text += sign;
                text += &after[..digits];
                rest = after[digits + 1..].to_owned();
            } else {
                text += name;
                rest = after;
            }
        }
        text += &rest;
    }
    for host in ["Lock(", "Storage(", "Client(", "Server(", "Application("] {
        if let Some(inner) = text.strip_prefix(host).and_then(|inner| inner.strip_suffix(')')) {
            text = inner.to_owned();
            break;
        }
    }
    text.replace("Owner { client: ", "").replace(", incarnation: #", " #").replace(" #1 }", "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_abbreviated_in_stories() {
        let owner = "Owner { client: ClientId(2), incarnation: Incarnation(1) }";
        let said = short(&format!("Lock(Take {{ lock: LockId(1), owner: {owner} }})"));
        assert_eq!(said, "Take { lock: L1, owner: c2 }");
        assert_eq!(short("Token(x)"), "Token(x)");
        assert_eq!(short("Storage(Read)"), "Read");
    }
}
