//! Which assumptions a fault violates.

use super::does::{DiskLoss, FaultAction, NodeFault};
use super::kinds::{Cut, FaultSpec};
use super::lasting::FaultDuration;
use crate::fault::LinkFault;
use locklab_contract::contract::OperatorAct;
use locklab_contract::text::percent::Percent;
use std::time::Duration;

/// The assumptions that a fault violates; none by default.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct BrokenAssumptions {
    /// The targets may be paused for the duration of the fault.
    pub stands_still: bool,
    /// The targets crash, with this effect on their disks.
    pub kills: Option<DiskLoss>,
    /// The targets' disks acknowledge syncs without persisting the data.
    pub disks_lie: bool,
    /// How far the targets' wall clocks jump or fall behind; zero if they do not.
    pub clocks_jump_by: Duration,
    /// The error of clock rates in percent, rounded up.
    pub rate_error_percent: u32,
    /// The maximum extra delay of a message.
    pub delays_by: Duration,
    /// Links are cut.
    pub cuts: bool,
    /// Connections are reset by the network.
    pub resets: bool,
    /// Messages are lost. This includes messages in flight to a process that crashes.
    pub loses: bool,
    /// Messages are duplicated.
    pub duplicates: bool,
    /// An operator changes a client's server-side state.
    pub operator: Option<OperatorAct>,
}

impl FaultSpec {
    /// Returns the assumptions that the fault violates.
    pub fn harm(&self) -> BrokenAssumptions {
        match self.does() {
            FaultAction::ToNodes(_, NodeFault::ClockFrozen) => {
                let clocks_jump_by = match self.lasting() {
                    FaultDuration::For(time) => time,
                    FaultDuration::UntilHeal | FaultDuration::ForEver => Duration::MAX,
                };
                BrokenAssumptions { clocks_jump_by, ..BrokenAssumptions::default() }
            }
            FaultAction::ToNodes(_, what) => what.harm(),
            FaultAction::ToLinks(_, policy) => {
                let resets = matches!(self, Self::Cut(Cut { reset: Some(_), .. }));
                BrokenAssumptions { resets, ..of_links(policy) }
            }
        }
    }
}

impl NodeFault {
    fn harm(self) -> BrokenAssumptions {
        let none = BrokenAssumptions::default();
        match self {
            Self::Paused | Self::Slow(_) | Self::DiskStalled => {
                BrokenAssumptions { stands_still: true, ..none }
            }
            Self::Crashed(disk) => BrokenAssumptions { kills: Some(disk), loses: true, ..none },
            Self::ClockSet(shift) | Self::ClockStrobes { by: shift, .. } => {
                BrokenAssumptions { clocks_jump_by: shift.by, ..none }
            }
            // The size of the jump is the fault's duration, which `FaultSpec::harm` fills in.
            Self::ClockFrozen => none,
            Self::ClockRate(percent) => {
                let error = Percent::from_field(percent).abs_diff(Percent::ALL);
                BrokenAssumptions { rate_error_percent: error.ceil(), ..none }
            }
            Self::Cancels(_) => none,
            Self::DiskLies => BrokenAssumptions { disks_lie: true, ..none },
            Self::Operated(act) => BrokenAssumptions { operator: Some(act), ..none },
        }
    }
}

fn of_links(policy: LinkFault) -> BrokenAssumptions {
    let none = BrokenAssumptions::default();
    match policy {
        LinkFault::Cut => BrokenAssumptions { cuts: true, ..none },
        LinkFault::Loss { .. } => BrokenAssumptions { loses: true, ..none },
        // Lost renewals count as a partition, because they have the same effect on the lease.
        LinkFault::RenewalLoss => BrokenAssumptions { cuts: true, loses: true, ..none },
        LinkFault::Duplicate { .. } => BrokenAssumptions { duplicates: true, ..none },
        LinkFault::Delay(by) => BrokenAssumptions { delays_by: by.longest(), ..none },
        LinkFault::Reorder { by, .. } => BrokenAssumptions { delays_by: by, ..none },
    }
}
