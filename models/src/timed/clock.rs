//! A node's clock: its measured timers, and whether the node is paused.

use super::window::{Window, delay_halves, pause_halves, window};
use crate::state::InFlightMessage;
use crate::timing::{AllowedMoves, TimerContext, Timing};
use locklab_contract::contract::{Protocol, Reading, Span, TimerExpiry};
use locklab_contract::id::NodeId;
use locklab_contract::model::{MeasuredTimerPredicate, TimeBounds};
use locklab_contract::system::TimerOf;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// The value that every clock reading returns.
pub(crate) const ALWAYS: Reading = Reading(0);

/// The timing of the timed model, with bounded drift, pauses and delays.
pub struct Timed<P: Protocol> {
    /// The name of the protocol.
    pub(super) protocol: &'static str,
    /// The bounds of clocks, pauses and delays.
    pub(super) times: TimeBounds,
    /// Returns true if a timer is measured.
    pub(super) is_measured: MeasuredTimerPredicate<P>,
}

impl<P: Protocol> fmt::Debug for Timed<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Timed").field(&self.times).finish()
    }
}

/// Whether a node is paused.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
enum Pause {
    #[default]
    Running,
    /// The node is paused, for at most this many more half ticks.
    Paused(u16),
    /// The node has just resumed. Its due events must happen before it can pause again.
    Resumed,
}

/// The timing state of a node: its measured timers, and whether it is paused.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct NodeClock<T: Ord> {
    /// The armed timers that are measured.
    measured: BTreeMap<T, Window>,
    pause: Pause,
}

impl<T: Ord> Default for NodeClock<T> {
    fn default() -> Self {
        Self { measured: BTreeMap::new(), pause: Pause::default() }
    }
}

impl<P: Protocol> Timing<P> for Timed<P> {
    type Clock = NodeClock<TimerOf<P>>;
    type Slot = InFlightMessage;

    const PASSES: bool = true;

    fn delay(&self) -> u16 {
        delay_halves(&self.times)
    }

    fn is_too_new(&self, flight: InFlightMessage) -> bool {
        self.times.takes_time && flight.left == delay_halves(&self.times)
    }

    fn order(_: u32, flight: InFlightMessage, _: bool) -> (u32, u16) {
        (flight.message.into(), flight.left)
    }

    fn arm(&self, clock: &mut Self::Clock, timer: &TimerOf<P>, arming: TimerContext) -> bool {
        if !(self.is_measured)(timer) {
            return false;
        }
        let span = match arming.when {
            TimerExpiry::After(span) => span,
            TimerExpiry::At(reading) => {
                let name = self.protocol;
                assert!(
                    arming.has_read_clock,
                    "{name} stores clock readings, which the timed model does not support"
                );
                Span::from(Duration::from_nanos(reading.0 - ALWAYS.0))
            }
        };
        // Servers may pause indefinitely.
        let must = matches!(arming.node, NodeId::Client(_));
        clock.measured.insert(timer.clone(), window(&self.times, span, must));
        true
    }

    fn disarm(clock: &mut Self::Clock, timer: &TimerOf<P>) -> bool {
        clock.measured.remove(timer).is_some()
    }

    fn ready(clock: &Self::Clock) -> Vec<TimerOf<P>> {
        let ready = clock.measured.iter().filter(|(_, window)| window.earliest == 0);
        ready.map(|(timer, _)| timer.clone()).collect()
    }

    fn permits(&self, clock: &Self::Clock) -> AllowedMoves {
        let may_resume = match clock.pause {
            // A pause in which no time has passed is the same as no pause.
            Pause::Paused(left) => left < pause_halves(&self.times),
            Pause::Running | Pause::Resumed => false,
        };
        AllowedMoves {
            runs: !matches!(clock.pause, Pause::Paused(_)),
            is_due: clock.is_due(),
            may_pause: self.times.pause > 0 && clock.pause == Pause::Running,
            may_resume,
        }
    }

    fn paused(&self, clock: &Self::Clock) -> Self::Clock {
        NodeClock { pause: Pause::Paused(pause_halves(&self.times)), ..clock.clone() }
    }

    fn resumed(clock: &Self::Clock) -> Self::Clock {
        NodeClock { pause: Pause::Resumed, ..clock.clone() }
    }

    fn later(clock: &Self::Clock) -> Option<Self::Clock> {
        let pause = match clock.pause {
            Pause::Paused(0) => return None,
            Pause::Paused(left) => Pause::Paused(left - 1),
            Pause::Running | Pause::Resumed if clock.is_due() => return None,
            Pause::Running | Pause::Resumed => Pause::Running,
        };
        let mut later = NodeClock { pause, ..clock.clone() };
        for window in later.measured.values_mut() {
            *window = window.sooner();
        }
        Some(later)
    }
}

impl<T: Ord> NodeClock<T> {
    /// Returns true if a timer must fire before time passes.
    fn is_due(&self) -> bool {
        self.measured.values().any(|window| window.latest == 0)
    }
}
