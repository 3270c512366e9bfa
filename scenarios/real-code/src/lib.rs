//! Third-party lock libraries, in any language, on their real servers.
//!
//! This crate is [`locklab_real_core`] and [`against_model`], which needs the built-in locks.

#![cfg(unix)]

pub mod against_model;

pub use locklab_real_core::*;
