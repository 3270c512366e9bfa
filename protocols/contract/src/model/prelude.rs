//! The stages that run before a search starts.

use super::Landmark;
use crate::contract::Protocol;
use crate::id::NodeId;
use crate::system::TimerOf;

/// Stages that run before a search starts. The search covers only paths with this prefix, and the
/// bounds do not count its steps. If a stage fails, the configuration's result is unknown.
#[derive(Clone, Debug)]
pub struct Prelude<P: Protocol> {
    /// A description of the resulting state.
    pub about: String,
    /// The stages that lead there from the start of all nodes.
    pub stages: Vec<PreludeStage<P>>,
}

/// One stage of a prelude. It names no message, so it survives changes to the lock's messages.
#[derive(Clone, Debug)]
pub struct PreludeStage<P: Protocol> {
    /// The timer that fires first, and again if the messages run out before `until` holds.
    pub timer: Option<(NodeId, TimerOf<P>)>,
    /// The links whose messages arrive, as pairs of a sender and a receiver.
    pub links: Vec<(NodeId, NodeId)>,
    /// The condition that ends the stage. Without one, it ends when its links are empty.
    pub until: Option<Landmark<P>>,
}

impl<P: Protocol> PreludeStage<P> {
    /// Creates a stage that delivers the messages on these links.
    pub fn over(links: impl IntoIterator<Item = (NodeId, NodeId)>) -> Self {
        Self { timer: None, links: links.into_iter().collect(), until: None }
    }

    /// Creates a stage that delivers all messages between these nodes.
    pub fn among(nodes: &[NodeId]) -> Self {
        Self::over(nodes.iter().flat_map(|from| nodes.iter().map(|to| (*from, *to))))
    }

    /// Starts the stage with a timer.
    #[must_use]
    pub fn after(self, node: NodeId, timer: TimerOf<P>) -> Self {
        Self { timer: Some((node, timer)), ..self }
    }

    /// Ends the stage as soon as a condition holds.
    #[must_use]
    pub fn until(self, condition: Landmark<P>) -> Self {
        Self { until: Some(condition), ..self }
    }
}
