//! Events for leases that start before the lock is granted.

use crate::id::{LockId, Owner};
use std::time::Duration;

/// A server's report on a session whose lease [precedes its grants](super::Semantics::lease_precedes_grant). From
/// these `lease-kept` knows how much of a lease is left at a grant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum SessionEvent {
    /// The lease of a session begins, or begins anew.
    Renewed {
        /// Its owner, which may have other sessions.
        owner: Owner,
        /// Its number.
        session: u64,
        /// The least time that it lasts from now.
        lease: Duration,
    },
    /// A lock whose grant was just reported ends with this session.
    Attached {
        /// The owner of both.
        owner: Owner,
        /// The number of the session.
        session: u64,
        /// The lock.
        lock: LockId,
    },
}
