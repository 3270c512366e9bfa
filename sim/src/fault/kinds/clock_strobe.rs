//! Wall clocks jump back and forth.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{
    Extremes, FaultAction, FaultDuration, NodeFault, Sampler, Targets, Tier, prose,
};
use locklab_contract::text::{SignedDuration, UsageError, duration};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Wall clocks jump back and forth.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClockStrobe {
    /// The affected nodes.
    pub target: Targets,
    /// The offset, forward or backward.
    pub by: SignedDuration,
    /// The interval between jumps. The clocks alternate between wrong and correct.
    #[serde(with = "duration")]
    pub every: Duration,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for ClockStrobe {
    const NAME: &'static str = "clock-strobe";
    const ABOUT: &'static str = "wall clocks jump back and forth";
    const GROUP: FaultGroup = FaultGroup::Clocks;
    const NEEDS_WALL_CLOCK: bool = true;

    fn tier(&self) -> Tier {
        Tier::Rare
    }

    fn does(&self) -> FaultAction<'_> {
        let (by, every) = (self.by, self.every);
        FaultAction::ToNodes(&self.target, NodeFault::ClockStrobes { by, every })
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        let (by, every) = (prose::duration(self.by.by), prose::duration(self.every));
        let target = self.target.prose();
        format!("wall clock of {target} jumps back and forth by {by} every {every} (active{time})")
    }

    fn check(&self) -> Result<(), UsageError> {
        if self.every.is_zero() {
            return Err("`every` of a clock strobe must be greater than zero".to_owned().into());
        }
        Ok(())
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, by_event: bool) -> Self {
        let (by, every) = (from.shift(), from.millis(20, 500));
        Self { target: from.nodes(by_event), by, every, lasting }
    }

    fn exaggerate(&mut self, from: &mut Extremes<'_>, _: bool) {
        self.every = from.time(Extremes::SHORT, Extremes::LONG);
    }
}
