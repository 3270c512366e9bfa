//! Two-phase commit: a lock is taken on every node that guards it, or on none.
//!
//! Gray ("Notes on data base operating systems", 1978) gave the protocol; the variant here is
//! *presumed abort* (Mohan, Lindsay, Obermarck, "Transaction management in the R* distributed
//! database management system", 1986). The policies for conflicts are from Rosenkrantz, Stearns and
//! Lewis ("System level concurrency control for distributed database systems", 1978). The reason
//! why it blocks, and the termination protocol of the participants, are from Skeen ("Nonblocking
//! commit protocols", 1981).
//!
//! # The two phases
//!
//! Server 1 is the [coordinator], the others are [participants](participant); with more than one
//! coordinator, the first servers are. A [client] asks a coordinator for a *set* of locks, and the
//! coordinator begins an *attempt*, with an id that no other attempt ever has.
//!
//! 1. *Voting.* The coordinator sends Prepare to every participant that guards a lock of the set.
//!    A participant whose locks are free writes down that it has prepared, and votes yes, with a
//!    fencing token for each lock that is larger than any it ever voted. Otherwise it votes no, or
//!    lets the attempt wait (see [`ConflictPolicy`]).
//! 2. *Decision.* If all voted yes, the coordinator forces the commit to its log, repeats it to the
//!    participants until all have acknowledged, and only then forgets it. The token of a lock is
//!    the largest that was voted for it. If one participant votes no, or its vote is missing, the
//!    coordinator sends Abort, and writes nothing.
//!
//! An attempt that is not in the log was aborted: a coordinator that restarts knows all commits
//! that a participant can still ask for, and answers every other inquiry with Abort. A participant
//! that has not voted may abort alone. One that has voted yes may not: it is *in doubt*, keeps its
//! locks over restarts, and asks the coordinator, then the other participants ([termination
//! protocol][term]).
//!
//! [term]: participant
//!
//! # What it promises
//!
//! No two participants decide differently, no decision changes, no lock that is in doubt is given
//! to another client, and tokens grow through aborts and restarts. All this holds on disks that
//! keep synced writes, under any network, clock or crash.
//!
//! A committed lock carries a *lease*, which its owner renews at the participants. With a lease,
//! the locks of a dead owner come free, and the belief of a holder is as good as clocks and pauses
//! allow. Without one ([`TwoPhaseSettings::lease`] is `None`), a holder is never wrong, but a dead owner
//! keeps its locks for ever: then there is no promise of progress.
//!
//! # Known flaws
//!
//! - It *blocks*. If the coordinator is gone after all participants voted yes, none of them may
//!   ever free its locks. No lease helps, because nothing was granted.
//! - A lock can be taken only while all its guards are up: each further replica makes it less
//!   available.
//! - A coordinator that is down grants nothing; a second one ([`TwoPhaseSettings::coordinators`]) goes on
//!   with the locks that are not in doubt.
//! - If attempts wait in line, one of a dead coordinator still prepares when its turn comes, and
//!   then blocks the lock.
//! - A policy orders attempts, and an attempt is one set. Clients that take their locks one by one,
//!   each in its own order, can still wait for each other in a circle, because a client that is
//!   refused keeps the locks that it already has. A set, or one order for all, avoids that.
//! - Deciding alone after a while (a *heuristic* decision) would avoid the blocking, but break the
//!   agreement; it is not done here.
//!
//! | protocol | policy for conflicts |
//! | --- | --- |
//! | `two-phase` | refused at once; the client retries after a random time |
//! | `two-phase-wait-die` | the older waits, the younger dies |
//! | `two-phase-wound-wait` | the older wounds, the younger waits |
//! | `two-phase-wait` | all wait until a timeout; participants are asked in a fixed order |
//! | `two-phase-bare` | all wait, in no order and without any timeout: it deadlocks and it blocks |

pub mod client;
pub mod coordinator;
pub mod message;
pub mod models;
pub mod participant;

mod agreement;
#[cfg(test)]
mod conformance;
mod effects;
mod ledger;
mod log;
mod protocol;
mod server;
mod settings;
#[cfg(test)]
mod testing;

pub use effects::{ServerChange, ServerTimer};
pub use protocol::{Locks, TwoPhase};
pub use server::{ServerDisk, TwoPhaseServer};
pub use settings::{ConflictPolicy, Placement, TwoPhaseSettings};

use locklab_core::family::CompiledFamily;
use locklab_core::id::{Incarnation, ServerId};
use message::AttemptId;

/// The bits of an attempt's number that hold the life of its coordinator, and those that hold its
/// number in that life. The bits above them hold the coordinator.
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
    fn an_attempt_and_its_number_say_the_same() {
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
