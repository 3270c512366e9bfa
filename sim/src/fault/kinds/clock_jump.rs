//! Wall clocks jump forward or backward.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{
    Extremes, FaultAction, FaultDuration, NodeFault, Sampler, Targets, Tier, prose,
};
use locklab_contract::text::SignedDuration;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Wall clocks jump forward or backward.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClockJump {
    /// The affected nodes.
    pub target: Targets,
    /// The offset, forward or backward.
    pub by: SignedDuration,
    /// The time until the clock is corrected.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for ClockJump {
    const NAME: &'static str = "clock-jump";
    const ABOUT: &'static str = "wall clocks jump forward or backward";
    const GROUP: FaultGroup = FaultGroup::Clocks;
    const NEEDS_WALL_CLOCK: bool = true;

    fn tier(&self) -> Tier {
        Tier::Rare
    }

    fn does(&self) -> FaultAction<'_> {
        FaultAction::ToNodes(&self.target, NodeFault::ClockSet(self.by))
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        let direction = if self.by.back { "back" } else { "forward" };
        let (target, by) = (self.target.prose(), prose::duration(self.by.by));
        format!("wall clock of {target} set {direction} by {by}{time}")
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, by_event: bool) -> Self {
        let by = from.shift();
        Self { target: from.nodes(by_event), by, lasting }
    }

    fn exaggerate(&mut self, from: &mut Extremes<'_>, _: bool) {
        self.by.by = from.time(Duration::from_millis(1), Extremes::LONG * 30);
    }
}
