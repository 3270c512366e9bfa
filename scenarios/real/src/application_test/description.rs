//! What `app.toml` says: the servers, the workers, the invariants and the faults to tolerate.

pub(super) mod application;
mod build;
pub(super) mod config;
pub(super) mod context;
pub mod env_file;
pub(super) mod error;
pub(super) mod invariant;
mod kubernetes;
mod limits;
mod mounts;
pub mod parts;
mod references;
pub(super) mod requests;
mod server;
pub(super) mod start_order;
pub(super) mod ticks;
mod user;
mod variables;
pub(super) mod worker;
