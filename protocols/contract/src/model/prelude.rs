//! Fixed steps that run before a search starts.

use crate::contract::Protocol;
use crate::id::NodeId;
use crate::system::TimerOf;

/// Steps that run before a search starts. The search covers only paths with this prefix, and the
/// bounds do not count these steps.
#[derive(Clone, Debug)]
pub struct Prelude<P: Protocol> {
    /// A description of the resulting state.
    pub about: String,
    /// The steps that lead there from the start of all nodes.
    pub steps: Vec<PreludeStep<P>>,
}

/// One step of a prelude.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum PreludeStep<P: Protocol> {
    /// A timer of this node fires.
    Fire(NodeId, TimerOf<P>),
    /// The first message on the link from one node to another arrives.
    Deliver {
        /// The sender.
        from: NodeId,
        /// The receiver.
        to: NodeId,
    },
    /// Delivers messages from and to a node until it sends one to the other node.
    Finds {
        /// The sending node.
        node: NodeId,
        /// The node that it must send to.
        whom: NodeId,
    },
    /// A process crashes between two steps and restarts from its disk.
    Restart(NodeId),
}
