//! A crash of a server at every effect of every step, one after the other, not at random.
//!
//! Two clients want the same two locks. The calm run is played once and its effects are counted;
//! then it is played again for each of them: the server whose effect it is crashes right before it,
//! with and without its unsynced writes, and comes back at once, later or never. How a lock is
//! played, and what must be true in the end, stands in its folder (`crashes.rs`).

mod host;

#[path = "../../../protocols/locks/consensus/raft/crashes.rs"]
mod raft;
#[path = "../../../protocols/locks/classic/two_phase/crashes.rs"]
mod two_phase;
