//! A leased read-write lock on one Redis-like server, modelled on Redisson's `RReadWriteLock`.
//!
//! The server keeps a hash per held lock, with the mode and one field per holder. Readers share the
//! lock, and a writer is exclusive. Each holder has its own timeout, and the lock expires with the
//! last of them (redisson/redisson, `RedissonReadLock` and `RedissonWriteLock`, read at 0482efe1).
//! The client is that of [`ttl-watchdog`](crate::ttl::watchdog): it renews its lease while it runs,
//! and is reentrant in the mode that it holds.
//!
//! # Promises
//!
//! The server never grants a writer together with another holder. As with `ttl-watchdog`, holders
//! stop relying on the lock before their lease can expire. There are no tokens, so nothing protects
//! the data after a longer pause.
//!
//! # Known flaws
//!
//! - There is no queue, so a writer starves while any reader holds the lock.
//! - A renewal extends the leases of all readers, including crashed ones, which expire only after
//!   the running ones leave.
//! - A reader that requests the write lock, or a writer that requests the read lock, is denied.
//!   Redisson grants the latter.

mod batch;
mod client;
#[cfg(test)]
mod conformance;
mod models;
mod server;

pub use client::ReadWriteClient;
pub use server::{HoldExpiry, ReadWriteServer, SharedHold, SharedLock, SharedLocks};

use crate::common::message::{RedisReply, RedisRequest};
use crate::common::{RedisSettings, SyncPolicy};
use crate::ttl::watchdog;
use locklab_contract::contract::Side;
use locklab_contract::family::{CompiledFamily, Draw, Family, InvalidSetting, ListedLock};
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A read-write lock with a lease on one server.
#[derive(
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Debug,
    Default,
    Serialize,
    Deserialize,
    JsonSchema,
)]
pub struct ReadWrite {
    /// The settings that all locks with a lease on such servers share.
    #[serde(flatten)]
    pub settings: RedisSettings,
    /// Whether the server keeps its locks only in memory, so that a crash loses them. Otherwise it
    /// syncs every write.
    #[schemars(extend("read_by" = "servers"))]
    pub in_memory: bool,
    /// Whether requests that queued up, as in a pause, are served one client at a time, starting
    /// with any of them. Otherwise they are served in the order of their arrival.
    #[schemars(extend("read_by" = "servers"))]
    pub reorders_clients: bool,
    /// Whether a renewal succeeds without restoring a reader's own timeout if that has expired. The
    /// reader then loses the lock when the last other reader releases it.
    #[schemars(extend("read_by" = "servers"))]
    pub skips_expired_readers: bool,
}

/// The messages between clients and the server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ReadWriteMessage {
    /// A script of a client, with the mode in which it wants the lock.
    Request(RedisRequest, Mode),
    /// The answer of the server.
    Reply(RedisReply),
}

/// The number of readers whose renewals the server must get through in time.
const READERS: u32 = 10;

/// The family: one lock.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("read_write");

#[cfg(test)]
locklab_conformance::suite!(Locks, "read_write");

impl Family for Locks {
    type Protocol = ReadWrite;

    fn locks() -> Vec<ListedLock<ReadWrite>> {
        let about = "a read-write lock on one server, with renewed leases";
        vec![ListedLock { about, usual: ReadWrite::default() }]
    }

    fn runs_on(_: &ReadWrite) -> &'static [&'static str] {
        &["redis"]
    }

    fn unused(_: &ReadWrite) -> Vec<&'static str> {
        let server = ["persist", "lock_delay", "token", "never_expires"];
        [&server[..], &["refused_timeout", "error_backoff", "reentrant"]].concat()
    }

    fn settled(protocol: ReadWrite) -> Result<ReadWrite, InvalidSetting> {
        protocol.settings.check()?;
        Ok(protocol)
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<ReadWrite>> {
        models::all(size)
    }

    fn draws() -> Vec<Draw> {
        RedisSettings::draws()
    }
}

impl Protocol for ReadWrite {
    type Message = ReadWriteMessage;
    type Server = ReadWriteServer;
    type Client = ReadWriteClient;

    fn name(&self) -> &'static str {
        "read-write"
    }

    fn server(&self, _: ServerId, disk: &SharedLocks) -> ReadWriteServer {
        ReadWriteServer::new(self, disk)
    }

    fn aged_disk(&self, _: ServerId) -> SharedLocks {
        SharedLocks::aged()
    }

    fn client(&self, id: ClientId, (): &()) -> ReadWriteClient {
        ReadWriteClient::new(self.settings, id)
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        let shared = servers.live().filter_map(|(_, server)| server.locks().get(lock));
        shared.flat_map(|shared| shared.holds.keys().copied()).collect()
    }

    fn mode(&self, servers: Servers<'_, Self>, lock: LockId, _: Owner) -> Mode {
        let mut shared = servers.live().filter_map(|(_, server)| server.locks().get(lock));
        shared.next().map_or(Mode::Exclusive, |shared| shared.mode)
    }

    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str> {
        RedisSettings::ignored_by(side)
    }

    fn promises(&self) -> Vec<Promise> {
        let persist = if self.in_memory { SyncPolicy::Never } else { self.settings.persist };
        let mut promises = watchdog::promises(&RedisSettings { persist, ..self.settings });
        promises.retain(|promise| {
            let fences =
                |assumption: &Assumption| matches!(assumption, Assumption::FencingAtLeast(_));
            promise.guarantee != Guarantee::TokenOrder && !promise.assumes.iter().any(fences)
        });
        for promise in &mut promises {
            if promise.guarantee == Guarantee::Progress {
                promise.assumes.push(Assumption::ReadsAtMostPercent(0));
            }
            let needs_renewals =
                [Guarantee::MutualExclusion, Guarantee::NoLostUpdate, Guarantee::Linearizable];
            if !self.settings.reports_loss && needs_renewals.contains(&promise.guarantee) {
                promise.assumes.push(Assumption::SyncAtMost(self.settings.lease / 100 / READERS));
            }
            if promise.guarantee == Guarantee::LeaseKept {
                // All readers renew at once, and each waits until the server has synced for those before it.
                for assumption in &mut promise.assumes {
                    if let Assumption::SyncAtMost(max) = assumption {
                        *max /= READERS;
                    }
                }
            }
        }
        let narrowed = promises.into_iter().map(|promise| self.settings.unless_holds_leak(promise));
        self.settings.and_never_wasted(narrowed.map(Promise::unless_deleted).collect())
    }

    fn configured_lease(&self) -> Option<Duration> {
        Some(self.settings.lease)
    }

    fn semantics(&self) -> Semantics {
        Semantics { reentrant: true, renews: true, sharing: Sharing::Modes, ..Semantics::default() }
    }

    fn is_renewal(&self, message: &ReadWriteMessage) -> bool {
        matches!(message, ReadWriteMessage::Request(request, _) if request.is_renewal())
    }

    fn imitates_sockets(&self) -> bool {
        self.settings.reply_timeout.is_some()
    }

    fn ordering(&self, message: &ReadWriteMessage) -> Option<u64> {
        self.settings.ordering(&match *message {
            ReadWriteMessage::Request(request, _) => request.into(),
            ReadWriteMessage::Reply(reply) => reply.into(),
        })
    }
}
