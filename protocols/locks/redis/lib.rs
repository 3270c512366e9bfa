//! Locks on Redis-like servers: TTL keys, replicas, Redlock, a read-write lock and a semaphore.
//!
//! Each lock is one directory. Use them through `locklab::locks`.

pub mod common;
#[path = "read_write/lock.rs"]
pub mod read_write;
#[path = "redlock/lock.rs"]
pub mod redlock;
#[path = "semaphore/lock.rs"]
pub mod semaphore;
#[path = "ttl/lock.rs"]
pub mod ttl;
#[path = "ttl_replicated/lock.rs"]
pub mod ttl_replicated;
