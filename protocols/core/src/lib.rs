//! The monitors that check a lock's guarantees.
//!
//! This crate contains no lock, and everything in it is pure: no I/O, clock, randomness or async.
//! Start with [`spec`].

// Test files that are shared with the integration tests refer to this crate by name.
#[cfg(test)]
extern crate self as locklab_core;

pub mod panics;
pub mod spec;
