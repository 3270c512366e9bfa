//! Classic lock algorithms: two-phase commit, a ticket lock, sharding, Ricart-Agrawala and the DLM.
//!
//! Each lock is one directory. Use them through `locklab::locks`.

#[path = "dlm/lock.rs"]
pub mod dlm;
#[path = "ilock/lock.rs"]
pub mod ilock;
#[path = "ricart_agrawala/lock.rs"]
pub mod ricart_agrawala;
#[path = "sharded/lock.rs"]
pub mod sharded;
#[path = "ticket/lock.rs"]
pub mod ticket;
#[path = "two_phase/lock.rs"]
pub mod two_phase;
