//! Wall clocks stop advancing.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{FaultAction, FaultDuration, NodeFault, Sampler, Targets, Tier};
use serde::{Deserialize, Serialize};

/// Wall clocks stop advancing.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClockFreeze {
    /// The affected nodes.
    pub target: Targets,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for ClockFreeze {
    const NAME: &'static str = "clock-freeze";
    const ABOUT: &'static str = "wall clocks stop advancing";
    const GROUP: FaultGroup = FaultGroup::Clocks;
    const NEEDS_WALL_CLOCK: bool = true;

    fn tier(&self) -> Tier {
        Tier::Rare
    }

    fn does(&self) -> FaultAction<'_> {
        FaultAction::ToNodes(&self.target, NodeFault::ClockFrozen)
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        format!("wall clock of {} frozen{time}", self.target.prose())
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, by_event: bool) -> Self {
        Self { target: from.nodes(by_event), lasting }
    }
}
