//! The specification: the guarantees of a lock, and the monitors that watch them.
//!
//! A lock is judged in three views at once. The *servers* keep an account of its owners
//! ([`GrantExclusion`](crate::contract::Guarantee::GrantExclusion), [`LeaseKept`](crate::contract::Guarantee::LeaseKept)). The
//! *holders* act on what they believe ([`MutualExclusion`](crate::contract::Guarantee::MutualExclusion)), which is
//! what was true when they last heard from a server. And something happens to the *data*
//! ([`FencedWrites`](crate::contract::Guarantee::FencedWrites), [`OwnerServed`](crate::contract::Guarantee::OwnerServed),
//! [`NoLostUpdate`](crate::contract::Guarantee::NoLostUpdate)), or is done again
//! ([`NoDoubleRun`](crate::contract::Guarantee::NoDoubleRun)). The
//! views can disagree, and that is the finding: a holder that pauses for longer than its lease is
//! wrong while its servers are right, and whether any data is lost then depends on a fence at the
//! storage; a failover that forgets a lock is wrong in all three.
//!
//! The other guarantees are about the tokens that a fence needs
//! ([`TokenOrder`](crate::contract::Guarantee::TokenOrder)), the service that clients wait for
//! ([`Progress`](crate::contract::Guarantee::Progress), [`DeadlockFree`](crate::contract::Guarantee::DeadlockFree)), and the history
//! of operations as a whole ([`Linearizable`](crate::contract::Guarantee::Linearizable), see [`linearizable`]).
//!
//! # How a run is judged
//!
//! [`Monitors`] consumes the stream of [observations](crate::contract::Observation), event by
//! event, and keeps the first break of each guarantee, with its time and a reason in plain words.
//! The memory of the monitors grows with the number of clients and locks, not with the length of
//! the run, and equal streams make equal monitors with equal hashes: a simulator feeds them every
//! event, and a model checker carries them in its state.
//!
//! # How to read a verdict
//!
//! [`Held`](Verdict::Held) means that the run put the guarantee to the test and it did not break.
//! A run in which one client was alone says nothing about exclusion; such a guarantee is
//! [`NotExercised`](Verdict::NotExercised), and the reason says what did not happen.
//! [`Unknown`](Verdict::Unknown) means that the check could not decide. Neither of the two ever
//! counts as held. [`Broken`](Verdict::Broken) says that a guarantee broke, not whose fault it is:
//! that depends on what the protocol [promises](crate::contract::Promise), and under which
//! assumptions.

pub mod linearizable;

mod agreement;
mod deadlock_free;
mod fenced_writes;
mod goal;
mod grant_exclusion;
mod guarantee;
mod lease_kept;
mod linearizable_monitor;
mod modes;
mod monitor;
mod monitors;
mod mutual_exclusion;
mod no_double_run;
mod no_lost_update;
mod owner_served;
mod progress;
mod run_state;
mod table;
#[cfg(test)]
mod testing;
mod token_order;
mod verdict;

pub use goal::{Goal, Goals};
pub use monitor::MonitorSettings;
pub use monitors::Monitors;
pub use no_double_run::JobCounts;
pub use verdict::Verdict;
