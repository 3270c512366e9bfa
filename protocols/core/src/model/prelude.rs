//! Fixed steps that run before a search starts.

use crate::contract::Protocol;
use crate::id::NodeId;
use crate::system::TimerOf;

/// The events before a search begins: it looks at all runs that begin so, and at no others.
/// Bounds do not count them.
#[derive(Clone, Debug)]
pub struct Prelude<P: Protocol> {
    /// The situation, in words.
    pub about: String,
    /// The steps that lead there from the start of all nodes.
    pub steps: Vec<PreludeStep<P>>,
}

/// Something that happens in a prelude.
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
    /// Messages from and to a node arrive, until one of its own is on its way to the other node.
    Finds {
        /// The node that asks.
        node: NodeId,
        /// The node that it is to find.
        whom: NodeId,
    },
    /// A process dies between two steps, and starts again from its disk.
    Restart(NodeId),
}
