//! The guarantees that a protocol can promise. The [specification](crate::spec) defines and
//! monitors them.

use serde::{Deserialize, Serialize};

/// Passes the list of all guarantees to a macro: the name of each guarantee and its monitor, and
/// the module that defines the monitor.
macro_rules! with_guarantees {
    ($then:ident) => {
        $then! {
            /// The servers never record two conflicting clients as simultaneous owners of a lock.
            GrantExclusion: grant_exclusion,
            /// Two running clients that conflict never believe at the same instant that they hold
            /// the same lock.
            MutualExclusion: mutual_exclusion,
            /// Every grant's token is unique, and larger than that of every grant that returned
            /// before its acquire began.
            TokenOrder: token_order,
            /// The storage never applies an operation with a smaller token than one already
            /// applied, or the same token from two owners.
            FencedWrites: fenced_writes,
            /// The storage never rejects an operation from the current owner of the lock.
            OwnerServed: owner_served,
            /// Every acknowledged read-modify-write is reflected in the final value.
            NoLostUpdate: no_lost_update,
            /// The servers never revoke or forget a grant before it is released or due to expire.
            LeaseKept: lease_kept,
            /// Liveness: after faults are healed, every waiting client is granted the lock within a
            /// bound, and a crashed owner's lock is freed.
            Progress: progress,
            /// Clients that acquire several locks never wait for each other in a cycle.
            DeadlockFree: deadlock_free,
            /// Protocol-specific invariants that the servers must agree on.
            Agreement: agreement,
            /// The history of lock operations is linearizable with respect to a sequential lock.
            Linearizable: linearizable_monitor,
            /// A one-time action, such as a scheduled job or a payment, never runs twice.
            NoDoubleRun: no_double_run,
        }
    };
}
pub(crate) use with_guarantees;

macro_rules! guarantees {
    ($($(#[$doc:meta])* $guarantee:ident: $file:ident),* $(,)?) => {
        /// A property that a lock may guarantee.
        #[derive(
            Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize,
        )]
        #[serde(rename_all = "kebab-case")]
        pub enum Guarantee {
            $($(#[$doc])* $guarantee,)*
        }

        impl Guarantee {
            /// All guarantees, in the order of reports: servers, holders, data, service, history, jobs.
            pub const ALL: [Self; [$(Self::$guarantee),*].len()] = [$(Self::$guarantee),*];
        }
    };
}

with_guarantees!(guarantees);
