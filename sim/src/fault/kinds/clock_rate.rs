//! Clocks run fast or slow.

use crate::bounds::CLOCK_RATE;
use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{Extremes, FaultAction, FaultDuration, NodeFault, Sampler, Targets, Tier};
use locklab_contract::text::UsageError;
use locklab_contract::text::percent::{self, Percent};
use serde::{Deserialize, Serialize};

/// Clocks run fast or slow. The accumulated error remains after the fault ends.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClockRate {
    /// The affected nodes.
    pub target: Targets,
    /// The clock rate, as a percentage of real time; 110 is 10 % fast.
    #[serde(with = "percent")]
    pub percent: u32,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for ClockRate {
    const NAME: &'static str = "clock-rate";
    const ABOUT: &'static str = "clocks run fast or slow";
    const GROUP: FaultGroup = FaultGroup::Clocks;

    fn tier(&self) -> Tier {
        Tier::Rare
    }

    fn does(&self) -> FaultAction<'_> {
        FaultAction::ToNodes(&self.target, NodeFault::ClockRate(self.percent))
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        let percent = Percent::from_field(self.percent);
        format!("clocks of {} run at {percent} % speed{time}", self.target.prose())
    }

    fn check(&self) -> Result<(), UsageError> {
        CLOCK_RATE.check(self.percent)
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, by_event: bool) -> Self {
        let percent = from.one_of(&[50, 90, 95, 99, 101, 105, 110, 200]);
        Self { target: from.nodes(by_event), percent, lasting }
    }

    fn exaggerate(&mut self, from: &mut Extremes<'_>, _: bool) {
        self.percent = from.number(1, 10_000) as u32;
    }
}
