//! Runs an unmodified lock library and its real servers deterministically, in virtual time.
//!
//! A [`VirtualLibrary`] joins a [`Registry`](locklab_scenarios::registry::Registry) like a built-in lock, so
//! suites, searches, shrinking and artifacts work on it unchanged. Applications and faults are
//! handled by the same host as in wall-clock runs; this module is its environment on top of
//! [`locklab_virtual_time`].

mod callers;
mod checks;
mod cluster;
mod debugger;
mod environment;
mod failover;
mod group;
mod layout;
mod leader;
mod library;
mod lock;
mod network;
mod output;
pub(super) mod prepared;
mod programs;
pub(super) mod rejections;
pub(super) mod scripted;
mod sides;
pub(super) mod topology;
pub(crate) mod wire;
mod workers;

#[cfg(feature = "applications")]
pub(super) use environment::machines;
pub use library::VirtualLibrary;

use super::RealError;
use locklab_virtual_time::Error;

/// Converts an error of the engine, whose message names the program and the cause.
fn engine_error(error: Error) -> RealError {
    match error {
        Error::Interrupted => RealError::Stopped,
        error => RealError::Io("run in virtual time", std::io::Error::other(error.to_string())),
    }
}
