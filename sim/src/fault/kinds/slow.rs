//! Nodes take longer to process each step.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{
    Extremes, FaultAction, FaultDuration, NodeFault, Sampler, Targets, Tier, prose,
};
use locklab_contract::text::duration;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Nodes take longer to process each step.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Slow {
    /// The affected nodes.
    pub target: Targets,
    /// The duration of each step, unless the fault ends sooner.
    #[serde(with = "duration")]
    pub step: Duration,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for Slow {
    const NAME: &'static str = "slow";
    const ABOUT: &'static str = "nodes take longer to process each step";
    const GROUP: FaultGroup = FaultGroup::Pauses;

    fn tier(&self) -> Tier {
        Tier::Everyday
    }

    fn does(&self) -> FaultAction<'_> {
        FaultAction::ToNodes(&self.target, NodeFault::Slow(self.step))
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        let (target, step) = (self.target.prose(), prose::duration(self.step));
        format!("{target} slowed by {step} per message or timer (active{time})")
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, by_event: bool) -> Self {
        let step = from.one_of_millis(&[1, 10, 60]);
        Self { target: from.nodes(by_event), step, lasting }
    }

    fn exaggerate(&mut self, from: &mut Extremes<'_>, _: bool) {
        self.step = from.time(Duration::ZERO, Extremes::LONG / 10);
    }
}
