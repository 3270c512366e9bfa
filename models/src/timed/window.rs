//! Timer windows: durations on drifting clocks, in half ticks of real time.

use crate::state::{NEVER, NEVER_YET, sooner};
use locklab_contract::contract::Span;
use locklab_contract::model::TimeBounds;
use locklab_contract::time::nanos;

/// The earliest and latest time at which a timer fires, in half ticks from now.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Window {
    pub(crate) earliest: u16,
    /// [`NEVER`] if the timer need not fire.
    pub(crate) latest: u16,
}

impl Window {
    /// Returns the window half a tick later.
    pub(crate) fn sooner(self) -> Self {
        Self { earliest: self.earliest.saturating_sub(1), latest: sooner(self.latest) }
    }
}

fn half(times: &TimeBounds) -> u128 {
    u128::from(nanos(times.tick) / 2)
}

/// Returns the window of a timer that lasts for `span` on its node's clock.
///
/// # Panics
///
/// Panics if the tick is so short that the number of half ticks does not fit in a state.
pub(crate) fn window(times: &TimeBounds, span: Span, must: bool) -> Window {
    let rate = u128::from(times.rate_percent);
    let shortest = u128::from(nanos(span.shortest)) * 100;
    let longest = u128::from(nanos(span.longest)) * 100;
    let earliest = shortest / ((100 + rate) * half(times));
    let latest = longest.div_ceil((100 - rate) * half(times));
    let room = |halves: u128| {
        let halves = u16::try_from(halves).ok().filter(|halves| *halves < NEVER_YET);
        halves.expect("a timer runs for fewer than 65,534 half ticks")
    };
    Window { earliest: room(earliest), latest: if must { room(latest) } else { NEVER } }
}

/// The longest pause of a client, in half ticks.
pub(crate) fn pause_halves(times: &TimeBounds) -> u16 {
    2 * times.pause
}

/// The longest delay of a message, in half ticks.
pub(crate) fn delay_halves(times: &TimeBounds) -> u16 {
    let for_ever = if times.takes_time { NEVER_YET } else { NEVER };
    times.delay.map_or(for_ever, |delay| 2 * delay)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    fn times(rate_percent: u32) -> TimeBounds {
        TimeBounds { tick: Duration::from_secs(1), ..TimeBounds::new(rate_percent, 2) }
    }

    #[test]
    fn without_drift_a_timer_has_one_firing_time() {
        let window = window(&times(0), Duration::from_secs(8).into(), true);
        assert_eq!(window, Window { earliest: 16, latest: 16 });
    }

    #[test]
    fn a_window_is_rounded_outwards() {
        // A 10 s timer takes 8 s on the fastest clock, and 13.33 s on the slowest.
        let slow = window(&times(25), Duration::from_secs(10).into(), true);
        assert_eq!(slow, Window { earliest: 16, latest: 27 });
        let odd = window(&times(0), Duration::from_millis(7_998).into(), true);
        assert_eq!(odd, Window { earliest: 15, latest: 16 });
    }

    #[test]
    fn an_optional_timer_never_gets_a_deadline() {
        let mut window = window(&times(0), Duration::from_secs(1).into(), false);
        for _ in 0..5 {
            window = window.sooner();
        }
        assert_eq!(window, Window { earliest: 0, latest: NEVER });
    }
}
