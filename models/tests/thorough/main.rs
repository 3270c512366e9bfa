//! The tests that take minutes: those that search every model of every lock, or compile a search of their own.
//!
//! `cargo test` leaves them out; `cargo thorough` runs them, and so does CI.

mod connections;
mod erased;
mod hangs;
mod liveness;
#[path = "../all/outcomes.rs"]
mod outcomes;
mod pinned;
mod raft;
mod reductions;
mod sizes;
mod storage_crashes;
mod symmetry;
mod timed;
mod walks;
