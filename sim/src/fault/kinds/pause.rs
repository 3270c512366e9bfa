//! Nodes are paused, as by garbage collection. Time advances and messages queue up.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{
    FaultAction, FaultDuration, NodeFault, Sampler, StrikeTime, Target, Targets, Tier,
};
use locklab_contract::contract::Trigger;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Nodes are paused, as by garbage collection. Time advances and messages queue up.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pause {
    /// The affected nodes.
    pub target: Targets,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for Pause {
    const NAME: &'static str = "pause";
    const ABOUT: &'static str =
        "nodes are paused, as by garbage collection; time advances and messages queue up";
    const GROUP: FaultGroup = FaultGroup::Pauses;
    const REPORTED_BY_NODES: bool = true;

    fn tier(&self) -> Tier {
        Tier::Everyday
    }

    fn does(&self) -> FaultAction<'_> {
        FaultAction::ToNodes(&self.target, NodeFault::Paused)
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        format!("pause of {}{time}", self.target.prose())
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, by_event: bool) -> Self {
        Self { target: from.nodes(by_event), lasting }
    }

    /// Pauses a client past its lease, at the worst point. This must be common, because a violation
    /// despite fencing also needs a second fault, such as a storage or a server that loses data.
    /// Half of the pauses end near the expiry, because a write that races with the next owner's
    /// first write exercises different code than a late one.
    fn draw_typical(from: &mut Sampler<'_>) -> Option<(StrikeTime, Self)> {
        if !from.rng.percent(50) {
            return None;
        }
        let event = from.one_of(&[Trigger::Checked, Trigger::Checked, Trigger::Granted]);
        let nth = from.rng.between(1, 6) as u32;
        let lease = from.lease;
        let lasts = match from.rng.percent(50) {
            true => from.rng.between(lease * 8 / 10, lease * 11 / 10),
            false => from.rng.between(lease, lease * 2),
        };
        let lasting = FaultDuration::For(Duration::from_millis(lasts.min(from.heal_at)));
        let when = StrikeTime::Event { event, nth, at: Targets::default(), after: Duration::ZERO };
        Some((when, Self { target: Target::Subject.into(), lasting }))
    }

    fn weaker(&self) -> Vec<Self> {
        vec![Self { target: Target::Holder.into(), lasting: self.lasting }]
    }
}
