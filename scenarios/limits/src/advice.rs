//! Advice on which lock to use, derived from each lock's limits at the worst timing.
//!
//! [`LockLimits`] holds what a [search](locklab_scenarios::questions) finds for one lock. A [`Choice`] ranks
//! locks against a user's [`Requirements`], and a [`LimitTable`] compares them without any. Every
//! safety answer is a [`Safety`].
//!
//! The [`dangers()`] have one fixed timing. A lock that passes them can still fail at another, so
//! no advice rests on them.

mod answer;
mod choice;
mod column;
mod dangers;
mod design;
mod evidence;
mod lease_row;
mod lock_limits;
mod measure;
mod notes;
mod requirements;
mod searched;
mod table;
mod trade_off;

pub use answer::{Answer, assumptions};
pub use choice::{Candidate, Choice};
pub use column::{Column, JobOutcome, JobTrial, KnownLimit};
pub use dangers::{FailureMode, Needs, dangers, default_failure_modes, find_failure_mode};
pub use evidence::{UNKNOWN, shortest_fault_ms};
pub use lease_row::{LeaseRow, LeaseTime};
pub use lock_limits::{Counterexample, FaultOutcome, LockLimits, ModelCheck, Safety, TokenKind};
pub(crate) use measure::default_job;
pub use requirements::{Loss, Requirements, WorkloadKind};
pub(crate) use searched::effect;
pub use table::{AlgorithmLimits, LimitTable, compared_locks};
pub use trade_off::TradeOff;
