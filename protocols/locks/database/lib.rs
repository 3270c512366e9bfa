//! Locks stored in a database or an API server: lease records, session locks and ShedLock.
//!
//! Each lock is one directory. Use them through `locklab::locks`.

#[path = "database_session/lock.rs"]
pub mod database_session;
#[path = "lease_record/lock.rs"]
pub mod lease_record;
#[path = "shedlock/lock.rs"]
pub mod shedlock;
#[path = "single_replica/lock.rs"]
pub mod single_replica;
