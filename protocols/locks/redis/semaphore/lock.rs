//! A semaphore with expiring permits on one Redis-like server, stored as a sorted set of
//! timestamps.
//!
//! Each permit holder is a member of the set, scored by its request time *on its own clock*. A
//! requesting client removes members older than a lease, adds itself, and gets a permit if few
//! enough members are older than it (J. L. Carlson, "Redis in Action", 2013, section 6.3.1). Here
//! the server does all of this atomically, including removing a denied client.
//!
//! # Promises
//!
//! Only progress, and only with accurate clocks: the permits of crashed clients expire. Too many
//! clients can hold a permit even without faults.
//!
//! # Known flaws
//!
//! - A client with a slow clock or a delayed request sorts ahead of current holders, and gets a
//!   permit although none is free. The displaced holder is not notified.
//! - A client with a fast clock expires other clients' leases early.
//! - A permit expires only when another client makes a request.

mod client;
#[cfg(test)]
mod conformance;
mod models;
mod server;

pub use client::SemaphoreClient;
pub use server::{Members, SemaphoreServer};

use crate::common::RedisSettings;
use crate::common::message::{RedisReply, RedisRequest};
use locklab_contract::contract::Side;
use locklab_contract::family::{CompiledFamily, Draw, Family, InvalidSetting, ListedLock};
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A semaphore on one server.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct Semaphore {
    /// The number of permits.
    #[schemars(range(min = 1, max = 1000))]
    #[schemars(extend("read_by" = "servers"))]
    pub permits: u32,
    /// The settings that all locks with a lease on such servers share.
    #[serde(flatten)]
    pub settings: RedisSettings,
}

impl Default for Semaphore {
    fn default() -> Self {
        Self { permits: 2, settings: RedisSettings::default() }
    }
}

/// The messages between clients and the server.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum SemaphoreMessage {
    /// A client asks for a permit, at this time by its own wall clock.
    Take(RedisRequest, Reading),
    /// A client gives its permit back.
    Return(RedisRequest),
    /// The answer of the server.
    Reply(RedisReply),
}

/// The family: one lock.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("semaphore");

#[cfg(test)]
locklab_conformance::suite!(Locks, "semaphore");

impl Family for Locks {
    type Protocol = Semaphore;

    fn locks() -> Vec<ListedLock<Semaphore>> {
        let about = "a semaphore that admits two holders by default and expires them by client clocks; known to be flawed";
        vec![ListedLock { about, usual: Semaphore::default() }]
    }

    fn runs_on(_: &Semaphore) -> &'static [&'static str] {
        // Redis has it, but nobody who looks for a lock of one owner wants it.
        &[]
    }

    /// Its server always writes before it answers, and knows no other clocks than those of clients.
    fn unused(_: &Semaphore) -> Vec<&'static str> {
        let server = ["persist", "lock_delay", "expiry", "token", "never_expires"];
        let client = ["reports_loss", "renew_percent", "retries_renewal", "retry_every"];
        let driver = ["deletes_orphans", "renewal_timeout", "refused_timeout", "error_backoff"];
        [&server[..], &client, &driver, &["renewal_clock", "counts_holds", "reentrant"]].concat()
    }

    fn settled(protocol: Semaphore) -> Result<Semaphore, InvalidSetting> {
        protocol.settings.check()?;
        Ok(protocol)
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<Semaphore>> {
        models::all(size)
    }

    fn draws() -> Vec<Draw> {
        RedisSettings::draws()
    }
}

impl Protocol for Semaphore {
    type Message = SemaphoreMessage;
    type Server = SemaphoreServer;
    type Client = SemaphoreClient;

    fn name(&self) -> &'static str {
        "semaphore"
    }

    fn server(&self, _: ServerId, disk: &Members) -> SemaphoreServer {
        SemaphoreServer::new(self.permits, disk)
    }

    fn client(&self, id: ClientId, (): &()) -> SemaphoreClient {
        SemaphoreClient::new(self.settings, id)
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        servers.live().flat_map(|(_, server)| server.members().of(lock)).collect()
    }

    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str> {
        RedisSettings::ignored_by(side)
    }

    fn promises(&self) -> Vec<Promise> {
        let mut promises = self.settings.progress(Duration::ZERO);
        for assumption in promises.iter_mut().flat_map(|promise| &mut promise.assumes) {
            match assumption {
                // Clocks that drift apart give a dead owner more time the longer they run.
                Assumption::ClockRateWithinPercent(percent) => *percent = 0,
                // Its clients put their own time into a request.
                Assumption::ServerClocksJumpAtMost(most) => {
                    *assumption = Assumption::ClocksJumpAtMost(*most);
                }
                _ => {}
            }
        }
        self.settings.and_never_wasted(promises)
    }

    fn semantics(&self) -> Semantics {
        let sharing = Sharing::Permits(self.permits);
        Semantics { sharing, waiters_end_leases: true, ..Semantics::default() }
    }
}
