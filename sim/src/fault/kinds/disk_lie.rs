//! Disks acknowledge syncs without persisting the data.

use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{
    Extremes, FaultAction, FaultDuration, NodeFault, Sampler, Target, Targets, Tier,
};
use serde::{Deserialize, Serialize};

/// Disks acknowledge syncs without persisting the data.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskLie {
    /// The affected nodes.
    pub target: Targets,
    /// How long the fault lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

impl FaultKind for DiskLie {
    const NAME: &'static str = "disk-lie";
    const ABOUT: &'static str = "disks acknowledge syncs without persisting the data";
    const GROUP: FaultGroup = FaultGroup::Disks;

    fn tier(&self) -> Tier {
        Tier::Disaster
    }

    fn does(&self) -> FaultAction<'_> {
        FaultAction::ToNodes(&self.target, NodeFault::DiskLies)
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        format!("disk of {} ignores syncs{time}", self.target.prose())
    }

    /// Never targets the storage, because losing its data would reveal nothing about the lock.
    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, _: bool) -> Self {
        // In a lock without servers, the peers' disks hold the persistent state.
        let target = if from.servers == 0 { from.client() } else { from.server() };
        Self { target: target.into(), lasting }
    }

    fn exaggerate(&mut self, _: &mut Extremes<'_>, on_storage: bool) {
        if on_storage {
            self.target = Target::Storage.into();
        }
    }
}
