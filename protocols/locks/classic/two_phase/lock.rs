//! Two-phase commit: a lock is acquired on every node that guards it, or on none.
//!
//! The protocol is from Gray ("Notes on data base operating systems", 1978), in its *presumed
//! abort* variant (Mohan, Lindsay, Obermarck, "Transaction management in the R* distributed
//! database management system", 1986). The conflict policies are from Rosenkrantz, Stearns and
//! Lewis ("System level concurrency control for distributed database systems", 1978). The analysis
//! of blocking and the termination protocol are from Skeen ("Nonblocking commit protocols", 1981).
//!
//! # The two phases
//!
//! The first server is the [coordinator] (or the first few are), and the others are
//! [participants](participant). A [client] requests a *set* of locks from a coordinator, which
//! starts an *attempt* with a globally unique id.
//!
//! *Voting.* The coordinator sends Prepare to every participant that guards a lock in the set. If
//! its locks are free, a participant persists that it has prepared and votes yes, with a fencing
//! token for each lock that is larger than any in its earlier votes. Otherwise it votes no or
//! queues the attempt (see [`ConflictPolicy`]).
//!
//! *Decision.* If all voted yes, the coordinator forces the commit to its log, retransmits it until
//! all participants have acknowledged it, and only then forgets it. A lock's token is the largest
//! in the votes. If a vote is no or missing, the coordinator sends Abort and writes nothing.
//!
//! An attempt that is not in the log was aborted: a restarted coordinator knows every commit that a
//! participant can still query, and answers any other query with Abort. A participant that has not
//! voted may abort unilaterally. One that has voted yes is *in doubt*: it keeps its locks across
//! restarts, and queries the coordinator and then the other participants (the
//! [termination protocol](participant)).
//!
//! # Promises
//!
//! No two participants decide differently, no decision changes, no in-doubt lock is granted to
//! another client, and tokens increase across aborts and restarts. This holds under any network
//! fault, clock error or crash, provided that disks keep synced writes.
//!
//! A committed lock has a *lease*, which its owner renews at the participants. A crashed owner's
//! locks are then freed, but mutual exclusion depends on clocks and pauses. Without a lease
//! ([`TwoPhaseSettings::lease`] is `None`), mutual exclusion always holds, but a crashed owner
//! keeps its locks forever, so progress is not promised.
//!
//! # Known flaws
//!
//! - It *blocks*. If the coordinator fails permanently after all participants voted yes, they can
//!   never free their locks. A lease does not help, because nothing was granted.
//! - A lock can be acquired only while all its guards are up, so each replica reduces availability.
//! - A coordinator that is down grants nothing. A second one ([`TwoPhaseSettings::coordinators`])
//!   can still grant the locks that are not in doubt.
//! - A queued attempt of a crashed coordinator still prepares when it reaches the head of the
//!   queue, and then blocks the lock.
//! - A policy orders attempts, and an attempt is one set. Clients that acquire locks one by one in
//!   different orders can still deadlock, because a denied client keeps its other locks. Lock sets
//!   or a global order avoid that.
//! - A *heuristic* decision after a timeout would avoid blocking but violate agreement, and is not
//!   implemented.
//!
//! | Lock | Conflict policy |
//! | --- | --- |
//! | `two-phase` | denied immediately; the client retries after a random delay |
//! | `two-phase-wait-die` | an older attempt waits, and a younger one dies |
//! | `two-phase-wound-wait` | an older attempt wounds, and a younger one waits |
//! | `two-phase-wait` | all wait, with a timeout; participants are contacted in a fixed order |
//! | `two-phase-bare` | all wait, with no ordering or timeout; it can deadlock and block |

pub mod client;
pub mod coordinator;
pub mod message;
pub mod models;
pub(crate) mod participant;

mod agreement;
#[cfg(test)]
mod conformance;
mod effects;
mod ledger;
mod log;
mod protocol;
mod refinement;
mod server;
mod settings;
#[cfg(test)]
mod testing;
mod unfinished;

pub use effects::{ServerChange, ServerTimer};
pub use protocol::{Locks, TwoPhase};
pub use server::{ServerDisk, TwoPhaseServer};
pub use settings::{ConflictPolicy, Placement, TwoPhaseSettings};

use locklab_contract::family::CompiledFamily;
use locklab_contract::id::{Incarnation, ServerId};
use message::AttemptId;

/// The widths of the incarnation and of the sequence number in an attempt's number. The remaining
/// high bits hold the coordinator.
const BITS: (u32, u32) = (24, 32);

/// Returns one number for an attempt, which sorts like the attempt.
fn attempt_number(attempt: AttemptId) -> u64 {
    let coordinator = u64::from(attempt.coordinator.0) << (BITS.0 + BITS.1);
    coordinator | u64::from(attempt.life.0) << BITS.1 | u64::from(attempt.number)
}

/// Returns the attempt with this number.
fn attempt_of(number: u64) -> AttemptId {
    let part = |from: u32, bits: u32| number >> from & ((1 << bits) - 1);
    let small = |number: u64| u32::try_from(number).unwrap_or_default();
    AttemptId {
        coordinator: ServerId(small(number >> (BITS.0 + BITS.1))),
        life: Incarnation(small(part(BITS.1, BITS.0))),
        number: small(part(0, BITS.1)),
    }
}

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("two_phase");

#[cfg(test)]
locklab_conformance::suite!(Locks, "two_phase");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attempt_numbers_round_trip_and_preserve_order() {
        let attempt = |coordinator, life, number| AttemptId {
            coordinator: ServerId(coordinator),
            life: Incarnation(life),
            number,
        };
        let largest = attempt(255, (1 << 24) - 1, u32::MAX);
        let all = [attempt(1, 1, 1), attempt(1, 1, 2), attempt(1, 2, 1), attempt(2, 1, 1), largest];
        for pair in all.windows(2) {
            assert!(attempt_number(pair[0]) < attempt_number(pair[1]), "{pair:?}");
        }
        assert_eq!(all.map(|attempt| attempt_of(attempt_number(attempt))), all);
        assert_eq!(attempt_number(attempt(1, 2, 3)), 0x0100_0002_0000_0003);
        assert_eq!(attempt_number(largest), u64::MAX);
    }
}
