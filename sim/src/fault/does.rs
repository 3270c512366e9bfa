//! The actions that a host implements to inject faults.
//!
//! Many kinds of faults reduce to a few actions, such as pausing a node, crashing it or setting its
//! clock. Hosts match on actions exhaustively, so adding one is a compile error until every host
//! handles it.

use super::kinds::Cancellation;
use crate::network::Delay;
use crate::target::Targets;
use locklab_contract::contract::OperatorAct;
use locklab_contract::text::SignedDuration;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The action of a fault.
#[derive(Clone, Copy, Debug)]
pub enum FaultAction<'a> {
    /// Affects the targeted nodes.
    ToNodes(&'a Targets, NodeFault),
    /// Affects the messages on the selected links.
    ToLinks(LinkSelector<'a>, LinkFault),
}

/// The action of a fault on one node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum NodeFault {
    /// The node is paused. Time advances and its messages queue up.
    Paused,
    /// Each of its steps takes this long.
    Slow(Duration),
    /// Its process crashes, with this effect on its disk.
    Crashed(DiskLoss),
    /// Its wall clock jumps by this offset.
    ClockSet(SignedDuration),
    /// Its wall clock jumps back and forth.
    ClockStrobes {
        /// The offset, forward or backward.
        by: SignedDuration,
        /// The interval between jumps.
        every: Duration,
    },
    /// Its clocks run at this percentage of real time.
    ClockRate(u32),
    /// Its wall clock stops advancing.
    ClockFrozen,
    /// Its disk writes and syncs block.
    DiskStalled,
    /// Its disk acknowledges syncs without persisting the data.
    DiskLies,
    /// An operator changes its server-side state.
    Operated(OperatorAct),
    /// Its calls to an async lock are cancelled.
    Cancels(Cancellation),
}

/// What happens to a disk in a crash.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum DiskLoss {
    /// Nothing is lost: only the process crashes.
    #[default]
    Kept,
    /// Unsynced writes are lost, as in a power failure.
    UnsyncedLost,
    /// All data is lost.
    Wiped,
}

/// The links that a fault affects.
#[derive(Clone, Copy, Debug)]
pub enum LinkSelector<'a> {
    /// The links from the first group to the second.
    OneWay(&'a Targets, &'a Targets),
    /// The links between the two groups, in both directions.
    BothWays(&'a Targets, &'a Targets),
    /// The links between any two of the groups.
    Sides(&'a [Targets]),
    /// The links that a partition of this shape cuts.
    Shape(PartitionShape),
}

/// Common partitions among servers, named as in Jepsen.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PartitionShape {
    /// A minority on one side, the majority on the other.
    Halves,
    /// Two halves that cannot reach each other, and one server that reaches both.
    Bridge,
    /// Every server reaches a majority, and no two reach the same majority.
    MajoritiesRing,
}

impl NodeFault {
    /// Returns the offset of the wall clock during the fault, without its drift. A strobe
    /// alternates between a wrong and the correct time, and `displaced` is true while it is wrong.
    pub(crate) fn clock_is_off_by(self, displaced: bool) -> Option<SignedDuration> {
        match self {
            Self::ClockSet(by) => Some(by),
            Self::ClockStrobes { by, .. } => displaced.then_some(by),
            Self::Paused
            | Self::Slow(_)
            | Self::Crashed(_)
            | Self::ClockRate(_)
            | Self::ClockFrozen
            | Self::DiskStalled
            | Self::DiskLies
            | Self::Operated(_)
            | Self::Cancels(_) => None,
        }
    }
}

/// The effect of a fault on the messages of a link.
#[derive(Clone, Copy, Debug)]
pub enum LinkFault {
    /// All messages are dropped.
    Cut,
    /// A percentage of messages is lost.
    Loss {
        /// The percentage.
        percent: u32,
    },
    /// A percentage of messages is duplicated.
    Duplicate {
        /// The percentage.
        percent: u32,
    },
    /// Only renewals are lost.
    RenewalLoss,
    /// Every message is delayed.
    Delay(Delay),
    /// A percentage of messages is delayed, so that later ones overtake them.
    Reorder {
        /// The percentage.
        percent: u32,
        /// The maximum extra delay.
        by: Duration,
    },
}
