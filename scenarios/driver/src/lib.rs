//! The host of real code: it drives lock clients, injects faults and records what happens.
//!
//! The code under test runs in an `Environment`: as Linux programs in virtual time, as processes in
//! wall-clock time, or as tasks on madsim. This crate knows none of them.

pub mod declaration;
pub mod environment;
mod error;
pub mod host;
pub mod line_protocol;
mod lock;
pub mod observable;
mod possible_holds;
pub mod seeded;

pub use error::RealError;
pub use lock::{RealLock, RealServer};
