//! Selects the moments of a long run that its diagram shows.

use super::narrow::window;
use locklab_contract::time::Time;
use locklab_scenarios::story::{LineKind, StoryLine};
use locklab_sim::RunOutcome;
use locklab_sim::trace::LATE;
use std::ops::RangeInclusive;

/// The longest time before a line of the story in which its causes are looked for.
const CAUSES: u64 = 2_000_000_000;

/// About so many steps are looked at, for all lines together.
const STEPS: u64 = 100_000;

/// The moments of which the shown part of a story tells, and the time before each of them.
#[derive(Debug)]
pub(super) struct Moments {
    /// In nanoseconds, in order.
    told: Vec<u64>,
    /// For how long before each of them everything is kept, in nanoseconds.
    before: u64,
}

impl Moments {
    pub(super) fn of(outcome: &RunOutcome, story: &[StoryLine]) -> Self {
        let (first, behind) = window(story);
        let lines = story[first..behind].iter().filter(|line| line.mark != LineKind::Fold);
        let told: Vec<u64> = lines.map(|line| line.at.0).collect();
        let for_a_step = outcome.end.0 / outcome.steps.max(1);
        let before = for_a_step.saturating_mul(STEPS / (told.len() as u64).max(1));
        Self { told, before: before.min(CAUSES) }
    }

    /// Returns true if what lasts for this time may be seen at one of the moments.
    pub(super) fn show(&self, from: Time, to: Time) -> bool {
        let next = self.told.partition_point(|moment| *moment < from.0);
        self.told.get(next).is_some_and(|moment| moment.saturating_sub(self.before) <= to.0)
    }

    /// Returns the periods that have every routine event that may be seen.
    pub(super) fn periods(&self) -> Vec<RangeInclusive<Time>> {
        let around = |at: &u64| Time(at.saturating_sub(self.before))..=Time(*at) + LATE;
        self.told.iter().map(around).collect()
    }

    /// Returns true if this is between the first and the last moment.
    pub(super) fn are_around(&self, at: Time) -> bool {
        match (self.told.first(), self.told.last()) {
            (Some(first), Some(last)) => (*first..=*last).contains(&at.0),
            _ => true,
        }
    }
}
