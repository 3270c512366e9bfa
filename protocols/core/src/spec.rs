//! The specification: the guarantees of a lock, and the monitors that check them.
//!
//! A lock is checked from three viewpoints:
//!
//! - The *servers* record who owns it
//!   ([`GrantExclusion`](locklab_contract::contract::Guarantee::GrantExclusion),
//!   [`LeaseKept`](locklab_contract::contract::Guarantee::LeaseKept)).
//! - The *holders* act on the last response that they received
//!   ([`MutualExclusion`](locklab_contract::contract::Guarantee::MutualExclusion)).
//! - The *data* is read and written ([`FencedWrites`](locklab_contract::contract::Guarantee::FencedWrites),
//!   [`OwnerServed`](locklab_contract::contract::Guarantee::OwnerServed),
//!   [`NoLostUpdate`](locklab_contract::contract::Guarantee::NoLostUpdate)), and jobs are run
//!   ([`NoDoubleRun`](locklab_contract::contract::Guarantee::NoDoubleRun)).
//!
//! These can disagree. A holder that pauses beyond its lease is wrong while the servers are right,
//! and whether an update is lost then depends on fencing. A failover that loses a lock is wrong
//! from all three viewpoints.
//!
//! The remaining guarantees cover fencing tokens
//! ([`TokenOrder`](locklab_contract::contract::Guarantee::TokenOrder)), liveness
//! ([`Progress`](locklab_contract::contract::Guarantee::Progress),
//! [`NeverWasted`](locklab_contract::contract::Guarantee::NeverWasted),
//! [`DeadlockFree`](locklab_contract::contract::Guarantee::DeadlockFree)) and the history as a whole
//! ([`Linearizable`](locklab_contract::contract::Guarantee::Linearizable); see [`linearizable`]).
//!
//! # How a run is checked
//!
//! [`Monitors`] consumes [observations](locklab_contract::contract::Observation) one at a time and records the
//! first violation of each guarantee, with its time and reason. Its memory use grows with the
//! number of clients and locks, not with the length of the run. Equal streams produce equal
//! monitors with equal hashes, so the model checker can include them in its state.
//!
//! # Verdicts
//!
//! - [`Held`](Verdict::Held): the run exercised the guarantee and did not violate it.
//! - [`NotExercised`](Verdict::NotExercised): the run could not have violated it, for example
//!   because only one client used the lock. The reason states what was missing.
//! - [`Unknown`](Verdict::Unknown): the check was inconclusive.
//! - [`Broken`](Verdict::Broken): the guarantee was violated. Whether that is a bug depends on what
//!   the protocol [promises](locklab_contract::contract::Promise) and under which assumptions.
//!
//! Neither `NotExercised` nor `Unknown` ever counts as held.

pub mod linearizable;

mod agreement;
mod at;
mod deadlock_free;
mod fenced_writes;
mod goal;
mod grant_exclusion;
mod lease_kept;
mod linearizable_monitor;
mod modes;
mod monitor;
mod monitors;
mod mutual_exclusion;
mod nested_reads;
mod never_wasted;
mod no_double_run;
mod no_lost_update;
mod owner_served;
mod progress;
mod run_state;
mod server_inputs;
mod table;
#[cfg(test)]
mod testing;
mod token_order;
mod verdict;

pub use goal::Goals;
#[doc(inline)]
pub use monitor::MonitorSettings;
pub use monitors::Monitors;
pub use never_wasted::WasteAllowance;
pub use no_double_run::JobCounts;
pub use verdict::{Verdict, ViolationCause};
