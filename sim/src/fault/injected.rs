//! The nodes and connections that a fault refers to.

use super::does::{FaultAction, LinkSelector};
use super::kinds::{Cut, FaultSpec, ResetEnds};
use crate::node_set::NodeSet;
use crate::target::Targets;

impl FaultSpec {
    /// Returns the targeted nodes; `None` for a link fault.
    pub fn on_nodes(&self) -> Option<&Targets> {
        match self.does() {
            FaultAction::ToNodes(targets, _) => Some(targets),
            FaultAction::ToLinks(..) => None,
        }
    }

    /// Returns all groups of nodes that the fault refers to.
    pub fn targets(&self) -> Vec<&Targets> {
        match self.does() {
            FaultAction::ToNodes(targets, _) => vec![targets],
            FaultAction::ToLinks(
                LinkSelector::OneWay(from, to) | LinkSelector::BothWays(from, to),
                _,
            ) => {
                vec![from, to]
            }
            FaultAction::ToLinks(LinkSelector::Sides(sides), _) => sides.iter().collect(),
            FaultAction::ToLinks(LinkSelector::Shape(_), _) => Vec::new(),
        }
    }

    /// Returns the connections that the fault closes on these links: their owners, and the nodes
    /// that are notified.
    pub(crate) fn resets(&self, pairs: &[(NodeSet, NodeSet)]) -> Vec<(NodeSet, NodeSet)> {
        let Self::Cut(Cut { reset: Some(ends), .. }) = self else { return Vec::new() };
        let Some((from, to)) = pairs.first().cloned() else { return Vec::new() };
        match ends {
            ResetEnds::Both => vec![(from.clone(), to.clone()), (to, from)],
            ResetEnds::From => vec![(to, from)],
            ResetEnds::To => vec![(from, to)],
        }
    }
}
