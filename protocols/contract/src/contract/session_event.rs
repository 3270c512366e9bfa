//! Events for leases that start before the lock is granted.

use crate::id::{LockId, Owner};
use std::time::Duration;

/// A server's report on a session whose lease
/// [precedes its grants](super::Semantics::lease_precedes_grant). `lease-kept` uses these to
/// compute the remaining lease at a grant.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum SessionEvent {
    /// A session's lease starts or is renewed.
    Renewed {
        /// Its owner, which may have other sessions.
        owner: Owner,
        /// Its number.
        session: u64,
        /// The minimum remaining duration.
        lease: Duration,
    },
    /// The lock whose grant was just reported expires with this session.
    Attached {
        /// The owner of both.
        owner: Owner,
        /// The number of the session.
        session: u64,
        /// The lock.
        lock: LockId,
    },
}
