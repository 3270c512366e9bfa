//! The guarantees that a protocol can promise. The [specification](crate::spec) defines and
//! monitors them.

use serde::{Deserialize, Serialize};

/// Passes the list of all guarantees to a macro: the name of each, which is also that of its
/// monitor, and the file that holds the monitor and all else about it.
macro_rules! with_guarantees {
    ($then:ident) => {
        $then! {
            /// The servers' view: by their own account no two clients own a lock at once.
            GrantExclusion: grant_exclusion,
            /// The holders' view: at no instant of true time do two live clients both believe that
            /// they hold the same lock.
            MutualExclusion: mutual_exclusion,
            /// Every grant's token is unique, and larger than that of every grant that had returned
            /// before its acquire began.
            TokenOrder: token_order,
            /// The storage never applies an operation with a token smaller than one that it has
            /// applied, nor one token from two owners.
            FencedWrites: fenced_writes,
            /// The storage refuses no operation of the client that owns the lock.
            OwnerServed: owner_served,
            /// Every acknowledged read-modify-write is in the final value; none overwrites another
            /// unseen.
            NoLostUpdate: no_lost_update,
            /// A lease that its owner renews in time is not taken away.
            LeaseKept: lease_kept,
            /// Once faults end, every waiting live client is granted within a stated bound, and a
            /// dead owner's lock comes free.
            Progress: progress,
            /// Clients that take several locks never wait in a circle.
            DeadlockFree: deadlock_free,
            /// The protocol's own invariants: what its servers must agree on.
            Agreement: agreement,
            /// The history of lock operations fits a sequential lock.
            Linearizable: linearizable_monitor,
            /// Work that is to be done once, a scheduled job or a payment, is not done twice.
            NoDoubleRun: no_double_run,
        }
    };
}
pub(crate) use with_guarantees;

macro_rules! guarantees {
    ($($(#[$doc:meta])* $guarantee:ident: $file:ident),* $(,)?) => {
        /// Something that a lock may guarantee.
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
