//! Disk writes and syncs block.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{FaultAction, FaultDuration, NodeFault, Sampler, Targets, Tier};
use serde::{Deserialize, Serialize};

/// Disk writes and syncs block.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskStall {
    /// The affected nodes.
    pub target: Targets,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for DiskStall {
    const NAME: &'static str = "disk-stall";
    const ABOUT: &'static str = "disk writes and syncs block";
    const GROUP: FaultGroup = FaultGroup::Disks;

    fn tier(&self) -> Tier {
        Tier::Everyday
    }

    fn does(&self) -> FaultAction<'_> {
        FaultAction::ToNodes(&self.target, NodeFault::DiskStalled)
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        format!("disk of {} stalled{time}", self.target.prose())
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, _: bool) -> Self {
        Self { target: from.server_or_storage(), lasting }
    }
}
