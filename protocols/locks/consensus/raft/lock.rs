//! A lock service on a Raft log.
//!
//! Every lock decision is a log entry replicated to a majority, and every server applies the
//! entries in order to its [lock table](lock_table). The code follows D. Ongaro and J. Ousterhout,
//! *In Search of an Understandable Consensus Algorithm (Extended Version)*, 2014. Section and
//! figure numbers refer to that paper or, where noted, to D. Ongaro's dissertation, *Consensus:
//! Bridging Theory and Practice*, 2014.
//!
//! # Promises
//!
//! The servers agree under any pause, loss, delay, partition, clock error or crash, provided that
//! no disk loses a synced write. A server that restarts with an empty disk and its old identity can
//! vote twice and undo acknowledged entries. A lock is granted to one owner at a time. Its token is
//! the log index of the grant, so it increases across failovers and restarts.
//!
//! A *holder* can still be wrong, because it measures its lease on its own clock. If it pauses
//! beyond the lease, or its clock is slower than the leader's by more than the margin, it believes
//! it holds a lock that another client owns. Only fencing protects the data then.
//!
//! # One acquire
//!
//! | Step | Module | What happens |
//! | --- | --- | --- |
//! | Request | `client::requests` | `acquire` sends a numbered request in the client's session |
//! | Log | `replication` | `propose` queues it for the leader's log, which followers copy |
//! | Commit | `commitment` | once a majority has the entry, each server applies it |
//! | Lock table | `leases`, [`lock_table`] | `apply_operation` runs it, and the leader replies |
//! | Token | `lock_table::grants` | `grant` gets the index of the entry that is being applied |
//! | Renewal | `client::session` | `attempt` proposes a `KeepAlive`, and counts from sending it |
//! | Expiry | `leases` | `propose_expiry` logs it, and a renewal earlier in the log voids it |
//! | New leader | `leases` | `restart_leases` gives every session a full lease again |
//!
//! A crashed waiter stays in the queue, and may be granted the lock, until its session expires.
//!
//! The rest of Raft is `disk`, `state`, `server` and `step` (figure 2), `election`, [`log`],
//! `snapshot`, `read` and `membership`. `agreement` and `refinement` check every step, and `promises`
//! and `tolerances` state the guarantees. [`service`], `products` and `client::products` imitate
//! other locks, and change nothing with the default settings.

mod agreement;
mod client;
mod commitment;
#[cfg(test)]
mod conformance;
mod disk;
mod election;
mod index;
mod leases;
pub mod lock_table;
pub mod log;
mod membership;
pub mod message;
pub mod models;
mod node_settings;
mod overload;
mod products;
mod promises;
mod protocol;
mod read;
mod refinement;
mod replication;
mod server;
pub mod service;
mod settings;
mod snapshot;
mod state;
mod step;
#[cfg(test)]
mod testing;
mod tolerances;
mod unfinished;
mod upgrade;

pub use client::{PendingRequest, RaftClient, RaftClientTimer};
pub use disk::{RaftChange, RaftDisk, Snapshot};
pub use server::{RaftServer, RaftTimer};
pub use service::LockService;
pub use settings::RaftSettings;
pub use state::{Leader, OutgoingSnapshot, Progress, Read, State};

use locklab_contract::contract::Erased;
use locklab_contract::family::{
    CompiledFamily, Draw, DrawnValues, Family, InvalidSetting, ListedLock,
};
use locklab_contract::model::{ModelConfig, ModelSize};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A lock service on a replicated log.
#[derive(
    Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct Raft {
    /// The number of servers, usually 3, 5 or 7.
    #[schemars(range(min = 3, max = 99))]
    pub servers: usize,
    /// The timeouts, intervals and limits of its servers and clients.
    #[serde(flatten)]
    pub settings: RaftSettings,
}

impl Default for Raft {
    fn default() -> Self {
        Self { servers: 5, settings: RaftSettings::default() }
    }
}

impl Raft {
    /// Returns the same lock on this many servers.
    ///
    /// # Errors
    ///
    /// If the number is out of range.
    pub(crate) fn on(&self, servers: usize) -> Result<Self, InvalidSetting> {
        match servers {
            ..3 => {
                Err(InvalidSetting::servers("is less than 3, which tolerates no server failure"))
            }
            3..100 => Ok(Self { servers, ..self.clone() }),
            _ => Err(InvalidSetting::servers("exceeds the maximum of 99")),
        }
    }

    /// Implements [`Family::settled`]: checks that the settings are consistent.
    pub(crate) fn settled(mut self) -> Result<Self, InvalidSetting> {
        if usize::from(self.settings.first_leader) > self.servers {
            let why = format!("is not one of the {} servers", self.servers);
            return Err(InvalidSetting::new("first_leader", why));
        }
        let RaftSettings { election_timeout, heartbeat, .. } = self.settings;
        if election_timeout < heartbeat * 5 {
            let why = format!(
                "is {election_timeout:?}, but must be at least five times `heartbeat` ({heartbeat:?})"
            );
            return Err(InvalidSetting::new("election_timeout", why));
        }
        // A network that needs slow elections also needs patient clients.
        self.settings.request_timeout = self.settings.request_timeout.max(election_timeout / 2);
        Ok(self)
    }

    /// Returns the settings that a search varies for every service.
    pub(crate) fn service_draws() -> Vec<Draw> {
        vec![
            Draw { key: "acquire_timeout", percent: 50, from: DrawnValues::PATIENCE },
            Draw {
                key: "snapshot_every",
                percent: 60,
                from: DrawnValues::OneOf(&["1", "2", "4", "16", "64"]),
            },
            Draw { key: "snapshot_chunk", percent: 30, from: DrawnValues::OneOf(&["1", "2"]) },
            Draw { key: "append_limit", percent: 15, from: DrawnValues::OneOf(&["1", "2", "4"]) },
            Draw { key: "first_leader", percent: 10, from: DrawnValues::OneOf(&["1", "3"]) },
            Draw { key: "owner_cache", percent: 15, from: DrawnValues::OneOf(&["200ms", "5s"]) },
            Draw { key: "stale_reads", percent: 20, from: DrawnValues::OneOf(&["true"]) },
            Draw { key: "checkpoint_every", percent: 20, from: INTERVAL },
            Draw { key: "counter", percent: 20, from: DrawnValues::OneOf(&["true"]) },
            Draw { key: "deletes_key", percent: 30, from: DrawnValues::OneOf(&["true"]) },
            Draw { key: "reap_every", percent: 30, from: INTERVAL },
        ]
    }
}

/// The family of this lock, which has no other member.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("raft");

#[cfg(test)]
locklab_conformance::suite!(Locks, "raft");

impl Family for Locks {
    type Protocol = Raft;

    fn locks() -> Vec<ListedLock<Raft>> {
        let about = "a lock service on a Raft log, with sessions, queues and lock sets";
        vec![ListedLock { about, usual: Raft::default() }]
    }

    fn unused(_: &Raft) -> Vec<&'static str> {
        Raft::lacks_all_but(&[
            "acquire_timeout",
            "drift_percent",
            "query_every",
            "reconfigure_every",
            "stale_reads",
            "transfer_every",
        ])
    }

    fn on_servers(protocol: &Raft, servers: usize) -> Option<Result<Raft, InvalidSetting>> {
        Some(protocol.on(servers))
    }

    fn settled(protocol: Raft) -> Result<Raft, InvalidSetting> {
        protocol.settled()
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<Raft>> {
        models::raft_configs(size)
    }

    fn disk_loss_models(size: ModelSize) -> Vec<ModelConfig<Erased>> {
        Vec::from_iter((size == ModelSize::default()).then(models::lost_disk))
    }

    fn draws() -> Vec<Draw> {
        let mut draws = Raft::service_draws();
        draws.extend([
            Draw { key: "transfer_every", percent: 25, from: INTERVAL },
            Draw { key: "reconfigure_every", percent: 25, from: INTERVAL },
        ]);
        draws
    }

    fn drawn_servers() -> &'static [usize] {
        &[3, 3, 5]
    }

    /// Returns 1, because a run takes as long as four runs of other locks.
    fn turns() -> usize {
        1
    }
}

/// The period of a leader's task, which may be shorter or longer than a lease.
const INTERVAL: DrawnValues = DrawnValues::OfLease { percent: 10, more: Duration::from_secs(15) };
