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
//! # Costs
//!
//! Renewals are log entries, so the log orders a renewal against a session's expiry. A new leader
//! does not know the age of sessions and resets each to its full TTL, so every leader change can
//! delay freeing a crashed owner's lock by up to one lease. A crashed waiter keeps its place in the
//! queue, and may be granted the lock, until its session expires.
//!
//! # Modules
//!
//! | Module | Purpose |
//! | --- | --- |
//! | `disk`, `state`, `server` | the state in figure 2: persistent, volatile, and combined |
//! | `step` | dispatches inputs to the modules below |
//! | `election` | terms, votes, pre-votes, stepping down |
//! | `replication` | entries and conflicts |
//! | `commitment` | the commit index, and applying entries |
//! | [`log`] | the log and its digests |
//! | `snapshot` | compaction, `InstallSnapshot` |
//! | `read` | `ReadIndex` |
//! | `membership` | configurations, leadership transfer |
//! | [`lock_table`] | the replicated state machine: sessions, locks, queues |
//! | `client` | sessions, leases, finding the leader |
//! | `agreement` | the invariants, checked after every step |
//! | `lock_delay` | the delay before regranting, if `lock_delay` is set |
//! | `watch` | blocking queries, if `blocking_queries` is set |
//! | `forwarding` | requests through a follower, if `home_server` or `sticky_sessions` is set |
//! | `silent_leader` | slow detection of a failed leader, if `leader_timeout` is set |
//! | `checkpoint` | remaining lease time across leader changes, if `checkpoint_every` is set |
//! | `deadlines` | session deadlines that survive leader changes, if `election_extension` is set |
//! | `counters` | per-lock token counters, if `counter` is set |
//! | `promises`, `tolerances` | the guarantees and their assumptions |
//! | [`service`] | the session rules that each product supplies |
//!
//! This code never branches on the product. etcd, ZooKeeper, Consul and Hazelcast each define, in
//! their own directory, a value with their rules and the mechanisms that their settings can enable.

mod agreement;
mod checkpoint;
mod client;
mod commitment;
#[cfg(test)]
mod conformance;
mod counters;
mod deadlines;
mod disk;
mod election;
mod forwarding;
mod index;
mod lock_delay;
pub mod lock_table;
pub mod log;
mod membership;
pub mod message;
pub mod models;
mod node_settings;
mod overload;
mod promises;
mod read;
mod refinement;
mod replication;
mod server;
pub mod service;
mod settings;
mod silent_leader;
mod snapshot;
mod state;
mod step;
#[cfg(test)]
mod testing;
mod tolerances;
mod watch;

pub use client::{PendingRequest, RaftClient, RaftClientTimer};
pub use disk::{RaftChange, RaftDisk, Snapshot};
pub use server::{RaftServer, RaftTimer};
pub use service::LockService;
pub use settings::RaftSettings;
pub use state::{AnswerRecord, IncomingSnapshot, Leader, OutgoingSnapshot, Progress, Read, State};

use lock_table::Operation;
use locklab_contract::contract::specification::Specification;
use locklab_contract::contract::{
    AgreementResult, Facts, Mode, Promise, Protocol, Role, Semantics, Servers, Side,
};
use locklab_contract::family::{CompiledFamily, Draw, DrawnValues, Family, ListedLock};
use locklab_contract::id::{ClientId, LockId, Owner, ServerId};
use locklab_contract::model::{ModelConfig, ModelSize};
use message::RaftMessage;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::SessionRules;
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
    /// The same lock on so many servers.
    ///
    /// # Errors
    ///
    /// If there are too few, or too many: what is wrong with the number.
    pub(crate) fn on(&self, servers: usize) -> Result<Self, String> {
        match servers {
            ..3 => Err("is less than 3, which tolerates no server failure".to_owned()),
            3..100 => Ok(Self { servers, ..self.clone() }),
            _ => Err("exceeds the maximum of 99".to_owned()),
        }
    }

    /// Checks that the settings go together, as [`Family::settled`] asks.
    pub(crate) fn settled(self) -> Result<Self, (String, String)> {
        if usize::from(self.settings.first_leader) > self.servers {
            let why = format!("is not one of the {} servers", self.servers);
            return Err(("first_leader".to_owned(), why));
        }
        Ok(self)
    }

    /// A service on three servers, with the pace of etcd's: heartbeats each 100 ms, and an election when none has
    /// come for a second.
    pub(crate) fn serving(rules: &'static SessionRules) -> Self {
        let settings = RaftSettings {
            service: LockService::of(rules),
            election_timeout: Duration::from_secs(1),
            heartbeat: Duration::from_millis(100),
            ..RaftSettings::default()
        };
        Self { servers: 3, settings }
    }

    /// Sets [`abandon_percent`](RaftSettings::abandon_percent). Model configurations leave it
    /// unset, because the model checker can already expire a session at any step.
    pub(crate) fn abandoning_at(mut self, percent: u32) -> Self {
        self.settings.abandon_percent = percent;
        self
    }

    /// Returns the settings that a service lacks: of those that not all services have, all but its own.
    pub(crate) fn lacks_all_but(own: &[&str]) -> Vec<&'static str> {
        OF_SOME_SERVICES.into_iter().filter(|key| !own.contains(key)).collect()
    }

    /// Returns the settings that a search draws for a service that people run.
    pub(crate) fn service_draws() -> Vec<Draw> {
        vec![
            Draw { key: "acquire_timeout", percent: 50, from: DrawnValues::PATIENCE },
            Draw {
                key: "snapshot_every",
                percent: 60,
                from: DrawnValues::OneOf(&["4", "16", "64"]),
            },
            Draw { key: "first_leader", percent: 10, from: DrawnValues::OneOf(&["1", "3"]) },
            Draw { key: "owner_cache", percent: 15, from: DrawnValues::OneOf(&["200ms", "5s"]) },
            Draw { key: "stale_reads", percent: 20, from: DrawnValues::OneOf(&["true"]) },
            Draw { key: "checkpoint_every", percent: 20, from: INTERVAL },
            Draw { key: "counter", percent: 20, from: DrawnValues::OneOf(&["true"]) },
            Draw { key: "deletes_key", percent: 30, from: DrawnValues::OneOf(&["true"]) },
            Draw { key: "reap_every", percent: 30, from: INTERVAL },
        ]
    }

    /// Returns the leader whose lock table counts, if it is sure to know everything that was
    /// acknowledged: it has committed an entry of its own term, and a majority of the voters is up
    /// and in no later term, so that no other server can have been elected after it. Another leader
    /// of an older term may still believe that it leads, but commits nothing.
    fn leader<'a>(&self, servers: Servers<'a, Self>) -> Option<&'a RaftServer> {
        let leaders = servers.live().map(|(_, server)| server).filter(|server| server.is_leader());
        let newest = leaders.max_by_key(|leader| leader.current_term())?;
        let term = newest.current_term();
        let voters = newest.configuration();
        let up = voters.iter().filter_map(|voter| servers.get(*voter));
        let with_it = up.filter(|server| server.current_term() <= term).count();
        (newest.knows_what_is_committed() && 2 * with_it > voters.len()).then_some(newest)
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

    fn on_servers(protocol: &Raft, servers: usize) -> Option<Result<Raft, String>> {
        Some(protocol.on(servers))
    }

    fn settled(protocol: Raft) -> Result<Raft, (String, String)> {
        protocol.settled()
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<Raft>> {
        models::raft_configs(size)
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

/// The settings that not every service has.
const OF_SOME_SERVICES: [&str; 29] = [
    "abandon_percent",
    "acquire_timeout",
    "blocking_queries",
    "checkpoint_every",
    "counter",
    "deletes_key",
    "drift_percent",
    "election_extension",
    "handshakes",
    "heartbeat_interval",
    "hides_loss",
    "home_server",
    "keeps_waiting",
    "leader_timeout",
    "listener_delay",
    "lock_delay",
    "max_session",
    "pins_renewals",
    "query_every",
    "read_timeout_percent",
    "reap_every",
    "rechecks_every_grant",
    "rechecks_grant",
    "reconfigure_every",
    "reconnect_backoff",
    "reconnect_delay",
    "release_timeout",
    "stale_reads",
    "transfer_every",
];

/// An interval at which a leader does something: leases may end in it or not.
const INTERVAL: DrawnValues = DrawnValues::OfLease { percent: 10, more: Duration::from_secs(15) };

impl Protocol for Raft {
    type Message = RaftMessage;
    type Server = RaftServer;
    type Client = RaftClient;

    fn name(&self) -> &'static str {
        self.settings.service.rules().name
    }

    fn servers(&self) -> usize {
        self.servers
    }

    fn server(&self, id: ServerId, disk: &RaftDisk) -> RaftServer {
        let everybody = (0..self.servers).map(ServerId::at).collect();
        RaftServer::new(id, everybody, self.settings, disk)
    }

    fn aged_disk(&self, _: ServerId) -> RaftDisk {
        RaftDisk::aged((0..self.servers).map(ServerId::at).collect())
    }

    fn client(&self, id: ClientId, (): &()) -> RaftClient {
        RaftClient::new(id, self.servers, self.settings)
    }

    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str> {
        if side == Side::Client {
            return Vec::new();
        }
        let mut keys = vec!["read_timeout_percent", "token"];
        // A server compares its own lease with the interval between checkpoints.
        if self.settings.client_sets_lease && self.settings.checkpoint_every.is_none() {
            keys.extend(["lease", "max_session"]);
        }
        keys
    }

    fn specification(&self) -> Option<Specification> {
        Some(refinement::specification(&self.settings))
    }

    fn has_account(&self, servers: Servers<'_, Self>) -> bool {
        self.leader(servers).is_some()
    }

    /// Returns the owner in the leader's lock table, and in the tables of the servers that have
    /// applied as much, which must not differ.
    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        let Some(leader) = self.leader(servers) else {
            return Vec::new();
        };
        let applied = leader.last_applied();
        let level = servers.live().filter(|(_, server)| server.last_applied() == applied);
        let mut owners: Vec<Owner> = Vec::new();
        for (_, server) in level {
            owners.extend(server.table().owner(lock));
            owners.extend(server.table().readers(lock).map(|(owner, _)| owner));
        }
        owners.sort_unstable();
        owners.dedup();
        owners
    }

    fn mode(&self, servers: Servers<'_, Self>, lock: LockId, owner: Owner) -> Mode {
        let writer = self.leader(servers).and_then(|leader| leader.table().owner(lock));
        if writer == Some(owner) { Mode::Exclusive } else { Mode::READ }
    }

    fn promises(&self) -> Vec<Promise> {
        self.settings.promises(self.servers)
    }

    fn agreement(
        &self,
        servers: Servers<'_, Self>,
        stepped: ServerId,
        facts: &mut Facts,
    ) -> AgreementResult {
        agreement::look(servers, stepped, facts)
    }

    fn semantics(&self) -> Semantics {
        let SessionRules { reentrant, sharing, grant_renews, .. } = *self.settings.service.rules();
        let usual = Semantics { lease_precedes_grant: !grant_renews, ..Semantics::default() };
        let fenced = self.settings.token;
        Semantics { reentrant, fenced, renews: true, confirms: true, sharing, ..usual }
    }

    fn takes_sets(&self) -> bool {
        self.settings.service.rules().sets
    }

    fn in_role(&self, role: Role, servers: Servers<'_, Self>) -> Vec<ServerId> {
        let Role::Leader = role;
        servers.live().filter(|(_, server)| server.is_leader()).map(|(id, _)| id).collect()
    }

    /// Returns the sessions in the leader's lock table.
    fn sessions(&self, servers: Servers<'_, Self>) -> Vec<(ClientId, u64)> {
        let sessions =
            self.leader(servers).into_iter().flat_map(|leader| leader.table().sessions());
        sessions.map(|(id, session)| (session.owner.client, id.0)).collect()
    }

    fn is_renewal(&self, message: &RaftMessage) -> bool {
        matches!(message, RaftMessage::Propose(Operation::KeepAlive { .. }))
    }

    fn is_heartbeat(&self, message: &RaftMessage) -> bool {
        matches!(message, RaftMessage::AppendEntries(append) if append.entries.is_empty())
    }
}
