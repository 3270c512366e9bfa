//! Redis-like servers, and the client code that their locks share.
//!
//! A server keeps a key for each held lock. The key has a time to live, the lease, so a crashed
//! owner does not keep the lock forever.
//!
//! The server is a [key table](keys) behind atomic [commands](message::RedisCommand). The clients
//! differ, but most keep a [`Claim`] for each lock.

mod backoff;
mod claim;
pub(crate) mod eviction;
mod hold_counts;
pub mod keys;
pub mod message;
mod promises;
mod retransmissions;
mod server;
mod settings;
mod store;
#[cfg(test)]
pub(crate) mod testing;

pub use backoff::Backoff;
pub(crate) use backoff::{Wait, decorrelated, doubled_twice};
pub use claim::{Claim, Phase, RedisClientTimer};
pub(crate) use retransmissions::Retransmissions;
pub use server::{Redis, RedisTimer};
pub use settings::{RedisSettings, SyncPolicy};
pub(crate) use store::Store;
pub use store::StoreTimer;

use locklab_contract::contract::{EffectList, Never};

/// The effects of a client.
pub(crate) type Fx<M = message::RedisMessage> = EffectList<M, RedisClientTimer, Never>;
