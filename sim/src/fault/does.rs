//! The actions that a host implements to inject faults.
//!
//! Many kinds of faults reduce to a few actions, such as pausing a node, crashing it or setting its
//! clock. Hosts match on actions exhaustively, so adding one is a compile error until every host
//! handles it.

use crate::network::Delay;
use crate::target::Targets;
use crate::text::SignedDuration;
use locklab_core::contract::OperatorAct;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The action of a fault.
#[derive(Clone, Copy, Debug)]
pub enum FaultAction<'a> {
    /// Some nodes are struck.
    ToNodes(&'a Targets, NodeFault),
    /// Messages on some links are struck.
    ToLinks(LinkSelector<'a>, LinkFault),
}

/// The action of a fault on one node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum NodeFault {
    /// It stands still; time and its mailbox go on.
    Paused,
    /// Each of its steps takes so long.
    Slow(Duration),
    /// Its process dies, and its disk loses this.
    Crashed(DiskLoss),
    /// Its wall clock is set by so much.
    ClockSet(SignedDuration),
    /// Its wall clock is set to and fro.
    ClockStrobes {
        /// The distance, forward or back.
        by: SignedDuration,
        /// The time for which it stays wrong, and then right, in turn.
        every: Duration,
    },
    /// Its clocks count so many seconds in 100 true seconds.
    ClockRate(u32),
    /// Its wall clock stands still.
    ClockFrozen,
    /// Its disk takes no write and finishes no sync.
    DiskStalled,
    /// Its disk says that a sync is done and does nothing.
    DiskLies,
    /// An operator does this to what the servers keep for it.
    Operated(OperatorAct),
}

/// The loss of a disk at a crash.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum DiskLoss {
    /// Nothing: the process died, the machine did not.
    #[default]
    Kept,
    /// A power failure: what was not synced is gone.
    UnsyncedLost,
    /// The disk comes back empty.
    Wiped,
}

/// The links that a fault strikes.
#[derive(Clone, Copy, Debug)]
pub enum LinkSelector<'a> {
    /// Those from the first nodes to the second.
    OneWay(&'a Targets, &'a Targets),
    /// Those between the first nodes and the second, both ways.
    BothWays(&'a Targets, &'a Targets),
    /// Those between groups of nodes.
    Sides(&'a [Targets]),
    /// Those that a shape of a partition takes away.
    Shape(PartitionShape),
}

/// Well-known partitions among servers (the names are Jepsen's).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PartitionShape {
    /// A minority on one side, the majority on the other.
    Halves,
    /// Two halves that do not see each other, and one server that sees both.
    Bridge,
    /// Every server sees a majority, and no two see the same one.
    MajoritiesRing,
}

impl NodeFault {
    /// By how much the wall clock is off while it lasts, beside what it counts wrong. A strobe sets
    /// it wrong and right in turn; `displaced` says that it is wrong at the moment.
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
            | Self::Operated(_) => None,
        }
    }
}

/// A treatment of the messages of a link, as a fault puts it there.
#[derive(Clone, Copy, Debug)]
pub enum LinkFault {
    /// Nothing passes.
    Cut,
    /// So many of a hundred messages are lost.
    Loss {
        /// The share, in percent.
        percent: u32,
    },
    /// So many of a hundred messages arrive twice.
    Duplicate {
        /// The share, in percent.
        percent: u32,
    },
    /// Renewals are lost, and nothing else.
    RenewalLoss,
    /// Every message takes longer.
    Delay(Delay),
    /// So many of a hundred messages are held back.
    Reorder {
        /// The share, in percent.
        percent: u32,
        /// For how long at the most.
        by: Duration,
    },
}
