//! The abstraction over timed and untimed models.

use crate::state::{InFlightMessage, MessageSlot, NEVER};
use locklab_core::contract::{Protocol, TimerExpiry};
use locklab_core::id::NodeId;
use locklab_core::system::TimerOf;
use std::fmt::Debug;
use std::hash::Hash;

/// The part that time has in a model: [`Untimed`], or that of the timed model.
pub trait Timing<P: Protocol>: Debug + Send + Sync + 'static {
    /// The state of a node besides its machine and the timers that may fire at any moment.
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

    /// Measures a timer that is armed; false if it is not measured and may fire at any moment.
    fn arm(&self, clock: &mut Self::Clock, timer: &TimerOf<P>, arming: TimerContext) -> bool;

    /// Removes a timer, and returns true if it was measured.
    fn disarm(clock: &mut Self::Clock, timer: &TimerOf<P>) -> bool;

    /// The measured timers that may fire now.
    fn ready(clock: &Self::Clock) -> Vec<TimerOf<P>>;

    /// The permits of a clock.
    fn permits(&self, clock: &Self::Clock) -> AllowedMoves;

    /// Returns the clock of a node that pauses.
    fn paused(&self, clock: &Self::Clock) -> Self::Clock;

    /// Returns the clock of a node that resumes.
    fn resumed(clock: &Self::Clock) -> Self::Clock;

    /// A clock half a tick later; `None` if something must happen before.
    fn later(clock: &Self::Clock) -> Option<Self::Clock>;
}

/// The circumstances in which a timer is armed.
#[derive(Clone, Copy, Debug)]
pub struct TimerContext {
    /// The node that arms it.
    pub(crate) node: NodeId,
    /// The time at which it fires.
    pub(crate) when: TimerExpiry,
    /// Set, if the node has read a clock in the same step.
    pub(crate) has_read_clock: bool,
}

/// The moves of a node that its clock lets happen.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct AllowedMoves {
    /// Set, if it takes steps.
    pub(crate) runs: bool,
    /// Set, if one of its timers must fire before time passes.
    pub(crate) is_due: bool,
    /// Set if the node can pause.
    pub(crate) may_pause: bool,
    /// Set if the node can resume.
    pub(crate) may_resume: bool,
}

/// No time: any timer that runs may fire at any moment, or never.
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
