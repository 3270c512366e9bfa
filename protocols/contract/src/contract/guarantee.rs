//! The guarantees that a protocol can promise. The `spec` module of `locklab-core` monitors them.

mod names;

use serde::{Deserialize, Serialize};

/// A property that a lock may guarantee.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Guarantee {
    /// The servers never record two conflicting clients as simultaneous owners of a lock.
    GrantExclusion,
    /// Two clients that conflict never act as holders of the same lock at the same instant. Paused
    /// clients count, and crashed ones do not.
    MutualExclusion,
    /// Every grant's token is unique, and larger than that of every grant that returned
    /// before its acquire began.
    TokenOrder,
    /// The storage never applies an operation with a smaller token than one already
    /// applied, or the same token from two owners.
    FencedWrites,
    /// The storage never rejects an operation from the current owner of the lock.
    OwnerServed,
    /// Every acknowledged read-modify-write is reflected in the final value.
    NoLostUpdate,
    /// The servers never revoke or forget a grant before it is released or due to expire.
    LeaseKept,
    /// Liveness: after faults are healed, every waiting client is granted the lock within a
    /// bound, and a crashed owner's lock is freed.
    Progress,
    /// Clients that acquire several locks never wait for each other in a cycle.
    DeadlockFree,
    /// Protocol-specific invariants that the servers must agree on.
    Agreement,
    /// The history of lock operations is linearizable with respect to a sequential lock.
    Linearizable,
    /// A one-time action, such as a scheduled job or a payment, never runs twice.
    NoDoubleRun,
    /// Liveness: except for a handover, the servers record no owner that is running but does not
    /// hold the lock, and leave no lock free while a request is queued.
    NeverWasted,
}

impl Guarantee {
    /// All guarantees, in the order of reports: servers, holders, data, service, history, jobs, waste.
    pub const ALL: [Self; 13] = [
        Self::GrantExclusion,
        Self::MutualExclusion,
        Self::TokenOrder,
        Self::FencedWrites,
        Self::OwnerServed,
        Self::NoLostUpdate,
        Self::LeaseKept,
        Self::Progress,
        Self::DeadlockFree,
        Self::Agreement,
        Self::Linearizable,
        Self::NoDoubleRun,
        Self::NeverWasted,
    ];

    /// Returns true if a violation is a missed deadline.
    pub const fn is_liveness(self) -> bool {
        matches!(self, Self::Progress | Self::NeverWasted)
    }
}
