//! Backoff: how long a client waits before it retries a lock that is taken.
//!
//! A shorter delay finds the lock free sooner, but costs the server more messages. Clients that are
//! denied together and wait equally long keep retrying together, so most strategies add jitter
//! (Brooker, "Exponential Backoff And Jitter", AWS Architecture Blog, 2015, which named the last
//! three). All strategies have the same initial delay and the same cap, so that they can be
//! compared.

use locklab_contract::contract::Span;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Backoff strategy for retrying a lock that is taken.
#[derive(
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Debug,
    Default,
    Serialize,
    Deserialize,
    JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum Backoff {
    /// A random delay of 50 to 150 ms, doubled after the first and second denials.
    #[default]
    DoubledTwice,
    /// A constant delay of 50 ms.
    Fixed,
    /// Doubles each time, from 50 ms up to 600 ms.
    Exponential,
    /// A random delay up to the `exponential` value.
    FullJitter,
    /// A random delay from 50 ms to three times the previous delay, capped at 600 ms.
    DecorrelatedJitter,
}

/// The number of equally likely draws that a wait is made of.
const DRAWS: u32 = 1 << 16;

/// The next wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Wait {
    /// A time in this range, which the host picks.
    For(Span),
    /// A time that depends on the last wait and on a random number below this bound.
    Draw(u32),
}

impl Backoff {
    /// Returns the wait after a denial, given the number of earlier ones. `first` is the range of
    /// the first wait.
    pub(crate) fn wait(self, first: Span, refusals: u32) -> Wait {
        let (base, max) = (first.shortest, max(first));
        let doubled = base.saturating_mul(1 << refusals.min(16)).min(max);
        Wait::For(match self {
            Self::DoubledTwice => doubled_twice(first, refusals),
            Self::Fixed => base.into(),
            Self::Exponential => doubled.into(),
            Self::FullJitter => (Duration::ZERO..=doubled).into(),
            Self::DecorrelatedJitter => return Wait::Draw(DRAWS),
        })
    }

    /// Returns the range of waits after any number of refusals.
    pub(crate) fn range(self, first: Span) -> Span {
        match self.wait(first, u32::MAX) {
            Wait::For(span) => span,
            Wait::Draw(_) => (first.shortest..=max(first)).into(),
        }
    }
}

/// Returns the default wait after a denial, given the number of earlier ones.
pub(crate) fn doubled_twice(first: Span, refusals: u32) -> Span {
    let factor = 1 << refusals.min(2);
    Span { shortest: first.shortest * factor, longest: first.longest * factor }
}

/// Returns the wait for a [draw](Wait::Draw), given the last wait.
pub(crate) fn decorrelated(first: Span, last: Duration, draw: u32) -> Duration {
    let base = first.shortest;
    let longest = (last.max(base) * 3).min(max(first));
    base + longest.saturating_sub(base) * draw.min(DRAWS) / DRAWS
}

/// No wait is longer.
fn max(first: Span) -> Duration {
    first.longest * 4
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    #[test]
    fn each_strategy_has_its_documented_delays() {
        let first: Span = (ms(50)..=ms(150)).into();
        let waits = |backoff: Backoff| [0, 1, 2, 9].map(|refusals| backoff.wait(first, refusals));
        let of = |spans: [(u64, u64); 4]| {
            spans.map(|(shortest, longest)| Wait::For((ms(shortest)..=ms(longest)).into()))
        };
        assert_eq!(
            waits(Backoff::DoubledTwice),
            of([(50, 150), (100, 300), (200, 600), (200, 600)])
        );
        assert_eq!(waits(Backoff::Fixed), of([(50, 50); 4]));
        assert_eq!(waits(Backoff::Exponential), of([(50, 50), (100, 100), (200, 200), (600, 600)]));
        assert_eq!(waits(Backoff::FullJitter), of([(0, 50), (0, 100), (0, 200), (0, 600)]));
        assert_eq!(waits(Backoff::DecorrelatedJitter), [Wait::Draw(DRAWS); 4]);
    }

    #[test]
    fn a_decorrelated_wait_lies_between_the_first_and_three_times_the_last() {
        let first: Span = (ms(50)..=ms(150)).into();
        assert_eq!(decorrelated(first, Duration::ZERO, 0), ms(50));
        assert_eq!(decorrelated(first, Duration::ZERO, DRAWS / 2), ms(100));
        assert_eq!(decorrelated(first, ms(100), DRAWS / 2), ms(175));
        assert_eq!(decorrelated(first, ms(500), DRAWS), ms(600));
        assert_eq!(Backoff::DecorrelatedJitter.range(first), (ms(50)..=ms(600)).into());
    }
}
