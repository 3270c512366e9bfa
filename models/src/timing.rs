//! The abstraction over timed and untimed models.

use crate::state::{InFlightMessage, MessageSlot, NEVER};
use locklab_contract::contract::{Protocol, TimerExpiry};
use locklab_contract::id::NodeId;
use locklab_contract::system::TimerOf;
use std::fmt::Debug;
use std::hash::Hash;

/// How a model treats time. It is implemented by [`Untimed`] and by the timed model.
pub trait Timing<P: Protocol>: Debug + Send + Sync + 'static {
    /// The timing state of a node, such as its measured timers.
    type Clock: Clone + Eq + Hash + Debug + Default + Send + Sync;

    /// The representation of a message in flight.
    type Slot: MessageSlot;

    /// Whether time passes.
    const PASSES: bool;

    /// The longest delay of a message, in half ticks.
    fn delay(&self) -> u16;

    /// Returns true if a message was sent too recently to have arrived.
    fn is_too_new(&self, flight: InFlightMessage) -> bool;

    /// Returns the sort key of a message in flight, which is its link in an untimed model. Messages
    /// with equal keys stay in the order of sending.
    fn order(link: u32, flight: InFlightMessage, in_order: bool) -> (u32, u16);

    /// Starts measuring an armed timer. Returns false if the timer is not measured, and so may fire
    /// at any moment.
    fn arm(&self, clock: &mut Self::Clock, timer: &TimerOf<P>, arming: TimerContext) -> bool;

    /// Removes a timer, and returns true if it was measured.
    fn disarm(clock: &mut Self::Clock, timer: &TimerOf<P>) -> bool;

    /// The measured timers that may fire now.
    fn ready(clock: &Self::Clock) -> Vec<TimerOf<P>>;

    /// Returns the steps that a node's clock allows.
    fn permits(&self, clock: &Self::Clock) -> AllowedMoves;

    /// Returns the clock of a node that pauses.
    fn paused(&self, clock: &Self::Clock) -> Self::Clock;

    /// Returns the clock of a node that resumes.
    fn resumed(clock: &Self::Clock) -> Self::Clock;

    /// Returns the clock half a tick later, or `None` if a step is due before then.
    fn later(clock: &Self::Clock) -> Option<Self::Clock>;
}

/// The circumstances in which a timer is armed.
#[derive(Clone, Copy, Debug)]
pub struct TimerContext {
    /// The node that arms it.
    pub(crate) node: NodeId,
    /// The time at which it fires.
    pub(crate) when: TimerExpiry,
    /// True if the node has read a clock in the same step.
    pub(crate) has_read_clock: bool,
}

/// The steps that a node's clock allows.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct AllowedMoves {
    /// True unless the node is paused.
    pub(crate) runs: bool,
    /// True if one of its timers must fire before time passes.
    pub(crate) is_due: bool,
    /// Set if the node can pause.
    pub(crate) may_pause: bool,
    /// Set if the node can resume.
    pub(crate) may_resume: bool,
}

/// The timing of the untimed model: any armed timer may fire at any moment, or never.
#[derive(Clone, Copy, Debug)]
pub struct Untimed;

impl<P: Protocol> Timing<P> for Untimed {
    type Clock = ();
    type Slot = u16;

    const PASSES: bool = false;

    fn delay(&self) -> u16 {
        NEVER
    }

    fn is_too_new(&self, _: InFlightMessage) -> bool {
        false
    }

    fn order(link: u32, flight: InFlightMessage, in_order: bool) -> (u32, u16) {
        (link, if in_order { 0 } else { flight.message })
    }

    fn arm(&self, (): &mut (), _: &TimerOf<P>, _: TimerContext) -> bool {
        false
    }

    fn disarm((): &mut (), _: &TimerOf<P>) -> bool {
        false
    }

    fn ready((): &()) -> Vec<TimerOf<P>> {
        Vec::new()
    }

    fn permits(&self, (): &()) -> AllowedMoves {
        AllowedMoves { runs: true, is_due: false, may_pause: false, may_resume: false }
    }

    fn paused(&self, (): &()) {}

    fn resumed((): &()) {}

    fn later((): &()) -> Option<()> {
        None
    }
}
