//! Actions: the transitions that the search explores.

use crate::state::InFlightMessage;

/// A transition that the search can take from a state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum SystemAction {
    /// A node takes all or part of a step, pauses or resumes.
    Step {
        /// The position of the node.
        node: u8,
        /// The cause of the step.
        cause: StepCause,
        /// The index of the transition. A step has one for each result of a clock reading or a
        /// draw. While the bounds allow a crash, it also has one for each crash point between two
        /// effects.
        transition: u32,
        /// For a delivery, true if a duplicate of the message stays in flight.
        keep: bool,
    },
    /// A message is lost.
    Drop(InFlightMessage),
    /// Half a tick passes (only where time passes).
    PassTime,
}

/// The cause of a step. Message and timer IDs are valid only within one model.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum StepCause {
    /// A message arrives.
    Message(InFlightMessage),
    /// A timer fires, or an application makes its next move.
    Timer(u16),
    /// The process starts from what is on its disk.
    Start,
    /// The process dies between two steps.
    Crash {
        /// True if its unsynced writes are also lost.
        power: bool,
    },
    /// The node pauses (only in timed models).
    Pause,
    /// The node resumes.
    Resume,
}

impl StepCause {
    /// Encodes the input in 20 bits. A message's remaining delay is omitted, because the node
    /// cannot observe it.
    pub(crate) fn code(self) -> u64 {
        match self {
            Self::Message(flight) => u64::from(flight.message),
            Self::Timer(timer) => 1 << 16 | u64::from(timer),
            Self::Start => 2 << 16,
            Self::Crash { power } => 3 << 16 | u64::from(power),
            Self::Pause => 4 << 16,
            Self::Resume => 5 << 16,
        }
    }
}
