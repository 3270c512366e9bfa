//! Faults: the one vocabulary of what can go wrong.
//!
//! A fault is data: [when](StrikeTime) it strikes, and [what](FaultSpec) it does, to
//! [which nodes](Target) and for [how long](FaultDuration). It is written in scenario files, drawn by
//! generators, shrunk and replayed. Every fault knows its heal: at the end of its time, or when all
//! faults end, whatever it did is undone.
//!
//! A kind of fault is one file below `kinds/`: all that is to be known of it without a host stands
//! there ([`FaultKind`]). What it [does](FaultAction) is said in the few terms that hosts know, and the
//! [engine](crate::fault_engine) decides when it happens, where, and until when. So the simulator and the live host
//! have one behaviour, and only carry it out.

mod does;
mod extremes;
mod harm;
mod kind;
mod kinds;
mod lasting;
mod node_faults;
mod sampler;
mod strike_time;
mod struck;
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
    /// The time at which it strikes.
    pub when: StrikeTime,
    /// Its kind.
    pub kind: FaultSpec,
}

impl Fault {
    /// Returns the same fault for this long.
    #[must_use]
    pub fn lasting(&self, time: Duration) -> Self {
        let mut fault = self.clone();
        *fault.kind.lasting_mut() = FaultDuration::For(time);
        fault
    }
}
