//! Redis-like servers, and the code that clients with a lease on them share.
//!
//! A server keeps a key for each lock that has an owner. The key expires after a while, so that a
//! dead owner does not keep the lock for ever. That is the lease, and the locks on such servers
//! deal with everything that follows from it.
//!
//! The server is a [key table](keys) behind atomic [commands](message::RedisCommand). The clients
//! differ, but most of them keep a [`Claim`] for each lock.

mod backoff;
mod claims;
pub(crate) mod eviction;
pub mod keys;
pub mod message;
mod promises;
mod server;
mod settings;
mod store;
#[cfg(test)]
pub(crate) mod testing;

pub use backoff::Backoff;
pub(crate) use backoff::{Wait, decorrelated, doubled_twice};
pub use claims::{Claim, Phase, RedisClientTimer};
pub(crate) use claims::{Claims, Fx};
pub use server::{Redis, RedisTimer};
pub use settings::{RedisSettings, SyncPolicy};
pub(crate) use store::Store;
pub use store::StoreTimer;
