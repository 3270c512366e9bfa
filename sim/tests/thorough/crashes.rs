//! Crashes a server at every effect of every step, exhaustively.
//!
//! Two clients contend for the same two locks. A fault-free run counts the servers' effects, and
//! the run is then repeated for each effect. The server crashes immediately before that effect,
//! with or without losing its unsynced writes, and restarts immediately, later or never. The
//! `crashes.rs` in each lock's directory defines how the lock is run and what must hold at the end.

mod host;

#[path = "../../../protocols/locks/consensus/raft/crashes.rs"]
mod raft;
#[path = "../../../protocols/locks/classic/two_phase/crashes.rs"]
mod two_phase;
