//! Leases that their owners consider lost.

/// The state at the servers of a lease that its owner takes for lost.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum LostLease {
    /// Their account has it, or the disk of a server that is down may.
    Kept,
    /// A server has renewed it while its owner was acquiring the lock again.
    Resumed,
    /// A server has granted the lock to its owner again, so renewals extend a new hold.
    Regranted,
    /// A server has reported its end, which the account does not show.
    Expired,
    /// Its owner has used the reentrant lock since, and some levels of the lost hold may be left.
    Nested,
    /// The account has dropped it, or its end is in the history.
    Gone,
    /// As `Kept`, for a write hold whose owner has requested read mode too. The history omits that
    /// [nested read](crate::spec::nested_reads), so the hold ends once the account lists a reader.
    Downgrading,
}
