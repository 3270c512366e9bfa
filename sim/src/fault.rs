//! Fault definitions.
//!
//! A fault is data: [when](StrikeTime) it is injected, [what](FaultSpec) it does, [which
//! nodes](Target) it affects and [how long](FaultDuration) it lasts. Faults can be written in
//! scenario files, generated, shrunk and replayed. A fault is undone when its duration elapses or
//! when all faults are healed.
//!
//! Each kind of fault has one file under `kinds/` with its host-independent behaviour
//! ([`FaultKind`]). It maps to one of a few [actions](FaultAction) that hosts implement, and the
//! [engine](crate::fault_engine) decides when and where each action applies. The simulator and the
//! process hosts therefore share the same fault semantics.

mod does;
mod extremes;
mod harm;
mod injected;
mod kind;
mod kinds;
mod lasting;
mod node_faults;
mod prose;
mod sampler;
mod strike_time;
mod tier;

pub use crate::target::{NAMES as TARGET_NAMES, Target, Targets};
pub use does::{DiskLoss, FaultAction, LinkFault, LinkSelector, NodeFault, PartitionShape};
pub use extremes::Extremes;
pub use harm::BrokenAssumptions;
pub use kind::{FaultGroup, FaultKind};
pub use kinds::*;
pub use lasting::FaultDuration;
pub use node_faults::NodeFaults;
pub use sampler::Sampler;
pub use strike_time::StrikeTime;
pub use tier::Tier;

use serde::{Deserialize, Serialize};
use std::time::Duration;

/// One fault of a plan.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(try_from = "kinds::Form", into = "kinds::Form")]
pub struct Fault {
    /// When it is injected.
    pub when: StrikeTime,
    /// Its kind.
    pub kind: FaultSpec,
}

impl Fault {
    /// Returns a copy of the fault with this duration.
    #[must_use]
    pub fn lasting(&self, time: Duration) -> Self {
        let mut fault = self.clone();
        *fault.kind.lasting_mut() = FaultDuration::For(time);
        fault
    }
}
