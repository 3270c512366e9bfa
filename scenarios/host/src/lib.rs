//! The host of real code: it drives lock clients, injects faults and records what happens.
//!
//! The code under test runs in an `Environment`: as Linux programs in virtual time, as processes in
//! wall-clock time, or as tasks on madsim. This crate knows none of them.
//!
//! It is a part of [`locklab`](https://docs.rs/locklab), which re-exports its documented items. The
//! hidden ones are not a stable interface.

pub mod declaration;
#[doc(hidden)]
pub mod environment;
mod error;
#[doc(hidden)]
pub mod host;
pub mod line_protocol;
mod lock;
#[doc(hidden)]
pub mod observable;
mod possible_holds;
#[doc(hidden)]
pub mod seeded;

pub use error::RealError;
pub use lock::{RealLock, RealServer};

/// The lease of a scenario that sets none.
#[doc(hidden)]
pub const DEFAULT_LEASE: std::time::Duration = std::time::Duration::from_secs(10);
