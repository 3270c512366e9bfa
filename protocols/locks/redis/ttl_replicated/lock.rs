//! `ttl-replicated`: a primary with an asynchronous replica and failover.
//!
//! This is [`Ttl`](crate::ttl::Ttl) on a replicated Redis, where the primary responds before it
//! replicates. A replica that stops receiving messages from its primary promotes itself with a new
//! *epoch*. A primary that sees a higher epoch becomes a replica and adopts the new primary's state
//! (Redis Sentinel, "High availability with Redis Sentinel"). Here the replica stands in for the
//! Sentinels, which make the same decision by vote.
//!
//! Expiry times are replicated as absolute times (`PXAT`), so a new primary evaluates them on its
//! own wall clock. Changes are numbered, and a replica that misses one requests a full copy.
//!
//! With [`TtlReplicated::wait_for_replica`], the primary responds to a grant only after the replica
//! acknowledges it (`WAIT 1`). Otherwise it responds with `NOREPLICAS` and the client deletes the
//! key, because `WAIT` does not roll back.
//!
//! # Promises
//!
//! Those of [`Ttl`](crate::ttl::Ttl), but only without a failover. The Redis documentation says of
//! this design that "there is an obvious race condition with this model" ("Distributed locks with
//! Redis", section "Why failover-based implementations are not enough").
//!
//! # Known flaws
//!
//! - If the primary crashes before replicating a grant, the lock *and its token* are lost. The next
//!   owner gets the same token, so fencing cannot distinguish them.
//! - A partitioned primary and the promoted replica both grant locks until the partition heals, and
//!   the losing side's locks are then discarded (Jepsen's analysis of Redis Sentinel, 2013).
//! - A primary without persistence that restarts quickly comes back empty, and its replica copies
//!   that state (Redis, "Replication", on safety with persistence turned off).
//! - `WAIT` fixes the first flaw, but no lock is granted while the replica is down. The lease is
//!   still measured on two clocks.

use crate::common::keys::{Keys, KeysChange};
use crate::common::message::{RedisAnswer, RedisMessage, RedisReply, RedisRequest};
use crate::common::{RedisClientTimer, RedisSettings};
use crate::ttl::watchdog;
use locklab_contract::contract::Side;
use locklab_contract::family::{
    CompiledFamily, Draw, DrawnValues, Family, InvalidSetting, ListedLock,
};
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use locklab_contract::text::{duration, optional_duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

mod client;
#[cfg(test)]
mod conformance;
mod models;
mod server;

pub use client::ReplicatedClient;
pub use server::{Replica, ReplicaTimer};

/// A primary with an asynchronous replica, and failover.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct TtlReplicated {
    /// The settings of both servers, and of the leases.
    #[serde(flatten)]
    pub settings: RedisSettings,
    /// Whether the primary acknowledges a grant only after replicating it.
    #[schemars(extend("read_by" = "servers"))]
    pub wait_for_replica: bool,
    /// Whether the client renews its lease while it holds the lock, and is reentrant, as in
    /// `ttl-watchdog`.
    #[schemars(extend("read_by" = "clients"))]
    pub renews: bool,
    /// Replication timeout after which a pending grant is rejected.
    #[schemars(skip)]
    pub wait_timeout: Duration,
    /// Interval at which the primary pings its replica.
    #[schemars(skip)]
    pub ping_every: Duration,
    /// How long a replica waits without messages from the primary before promoting itself.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "1s", "most" = "1h", "read_by" = "servers"))]
    pub failover_timeout: Duration,
    /// How long a primary counts a silent replica as connected (`repl-timeout`). `wait_for_replica`
    /// then waits only for a connected replica, as Redisson does, and a promoted replica starts
    /// with none. If unset, it always waits.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1s", "most" = "1h", "read_by" = "servers"))]
    pub replica_timeout: Option<Duration>,
}

impl Default for TtlReplicated {
    fn default() -> Self {
        Self {
            settings: RedisSettings::default(),
            wait_for_replica: false,
            renews: false,
            wait_timeout: Duration::from_millis(300),
            ping_every: Duration::from_millis(200),
            failover_timeout: Duration::from_secs(2),
            replica_timeout: None,
        }
    }
}

/// The family: a lock of its own.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("ttl_replicated");

#[cfg(test)]
locklab_conformance::suite!(Locks, "ttl_replicated");

impl Family for Locks {
    type Protocol = TtlReplicated;

    fn locks() -> Vec<ListedLock<TtlReplicated>> {
        let about = "a primary with an asynchronous replica and failover";
        vec![ListedLock { about, usual: TtlReplicated::default() }]
    }

    fn runs_on(_: &TtlReplicated) -> &'static [&'static str] {
        &["redis"]
    }

    fn unused(_: &TtlReplicated) -> Vec<&'static str> {
        vec!["error_backoff"]
    }

    fn voids() -> &'static [(&'static str, &'static [&'static str])] {
        RedisSettings::VOIDS
    }

    fn settled(protocol: TtlReplicated) -> Result<TtlReplicated, InvalidSetting> {
        if protocol.renews && protocol.settings.never_expires {
            return Err(InvalidSetting::new("renews", "has no effect with `never_expires`"));
        }
        protocol.settings.check_renewal(protocol.renews)?;
        protocol.settings.check().map(|()| protocol)
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<TtlReplicated>> {
        models::all(size)
    }

    fn draws() -> Vec<Draw> {
        let from = DrawnValues::OneOf(&["true", "false"]);
        let wait = Draw { key: "wait_for_replica", percent: 50, from };
        RedisSettings::draws().into_iter().chain([wait]).collect()
    }
}

/// The messages between clients and servers, and between the two servers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ReplicatedMessage {
    /// A client's request, or the answer to it.
    Client(RedisMessage),
    /// A change, or a ping, from the primary to its replica.
    Change {
        /// The stream of the change.
        stream: Stream,
        /// The number of the change; in a ping, that of the last one.
        offset: u64,
        /// The change; `None` in a ping.
        change: Option<KeysChange>,
    },
    /// A copy of the whole state, from the primary to its replica.
    Copy {
        /// The stream that the copy belongs to.
        stream: Stream,
        /// The number of the last change in the copy.
        offset: u64,
        /// All keys and counters.
        keys: Keys,
    },
    /// An acknowledgement, from the replica to its primary, of all changes up to this one.
    Acknowledged {
        /// The stream of the changes.
        stream: Stream,
        /// The number of the last change.
        offset: u64,
    },
    /// A request for a copy, from the replica to its primary.
    Missing {
        /// The epoch of the replica.
        epoch: u64,
    },
}

/// The stream of changes of one primary in one of its lives.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Stream {
    /// The epoch of the primary, which grows with each failover.
    pub epoch: u64,
    /// The life of the primary.
    pub life: Incarnation,
}

impl From<RedisRequest> for ReplicatedMessage {
    fn from(request: RedisRequest) -> Self {
        Self::Client(RedisMessage::Request(request))
    }
}

impl fmt::Display for ReplicatedMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Client(message) => message.fmt(f),
            Self::Change { stream, offset, change } => {
                write!(f, "epoch {}, change {offset}: ", stream.epoch)?;
                match change {
                    None => f.write_str("nothing new"),
                    Some(KeysChange::Set(lock, key)) => write!(f, "{lock} is {}", key.value),
                    Some(KeysChange::Delete(lock)) => write!(f, "no {lock}"),
                    Some(KeysChange::Block(lock, _)) => write!(f, "{lock} is blocked"),
                }
            }
            Self::Copy { stream, offset, keys } => {
                write!(f, "epoch {}, all up to change {offset}: {keys}", stream.epoch)
            }
            Self::Acknowledged { stream, offset } => {
                write!(f, "epoch {}, has change {offset}", stream.epoch)
            }
            Self::Missing { epoch } => write!(f, "epoch {epoch}, needs a copy"),
        }
    }
}

/// The disk of a server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct ReplicaDisk {
    keys: Keys,
    /// Its epoch, and true for a primary; `None` until the first change of its role.
    role: Option<(u64, bool)>,
}

/// A write of a server.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ReplicaChange {
    /// A change of one key.
    Keys(KeysChange),
    /// A copy of the primary's state, which replaces all keys.
    Copy(Keys),
    /// A change of the server's role: a line of its configuration file, which is written and synced
    /// whatever [`RedisSettings::persist`] says about the keys.
    Role {
        /// The new epoch.
        epoch: u64,
        /// True if the server is the primary.
        primary: bool,
    },
}

impl From<KeysChange> for ReplicaChange {
    fn from(change: KeysChange) -> Self {
        Self::Keys(change)
    }
}

impl Disk for ReplicaDisk {
    type Change = ReplicaChange;

    fn apply(&mut self, change: ReplicaChange) {
        match change {
            ReplicaChange::Keys(change) => self.keys.apply(change),
            ReplicaChange::Copy(keys) => self.keys = keys,
            ReplicaChange::Role { epoch, primary } => self.role = Some((epoch, primary)),
        }
    }
}

/// The number of messages in a hundred that may be lost between the servers.
const MAX_LOSS: u32 = 10;

impl TtlReplicated {
    /// Returns the assumptions under which the replica always hears from its primary in time.
    fn no_failover(&self) -> [Assumption; 6] {
        let short = self.failover_timeout / 10;
        [
            Assumption::ServersStayUp,
            Assumption::NoPartition,
            Assumption::NoLoss,
            Assumption::ServerPauseAtMost(short),
            Assumption::DelayAtMost(short),
            Assumption::ClockRateWithinPercent(10),
        ]
    }
}

impl Protocol for TtlReplicated {
    type Message = ReplicatedMessage;
    type Server = Replica;
    type Client = ReplicatedClient;

    fn name(&self) -> &'static str {
        "ttl-replicated"
    }

    fn servers(&self) -> usize {
        2
    }

    fn server(&self, id: ServerId, disk: &ReplicaDisk) -> Replica {
        Replica::new(self, id, disk)
    }

    fn aged_disk(&self, _: ServerId) -> ReplicaDisk {
        ReplicaDisk { keys: Keys::aged(), role: None }
    }

    fn client(&self, id: ClientId, (): &()) -> ReplicatedClient {
        ReplicatedClient::new(self, id)
    }

    /// Returns the owners by the accounts of all servers that believe to be the primary.
    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        let primaries = servers.live().filter(|(_, server)| server.is_primary());
        let mut owners: Vec<Owner> = primaries
            .filter_map(|(_, server)| Some(server.keys().get(lock)?.value.owner))
            .collect();
        owners.dedup();
        owners
    }

    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str> {
        RedisSettings::ignored_by(side)
    }

    fn promises(&self) -> Vec<Promise> {
        let mut promises = match self.renews {
            true => watchdog::promises(&self.settings),
            false => self.settings.one_server(false),
        };
        promises.retain(|promise| promise.guarantee != Guarantee::Progress);
        // A renewal that times out is next sent to the replica, and may then come too late.
        promises.retain(|promise| promise.guarantee != Guarantee::LeaseKept || !self.renews);
        for promise in &mut promises {
            promise.assumes.extend(self.no_failover());
        }
        // After the faults, one server may have to learn that the other one leads.
        let mut progress = self.settings.progress(self.failover_timeout * 2);
        for promise in &mut progress {
            promise.assumes.push(Assumption::UsualLossAtMostPercent(MAX_LOSS));
        }
        promises.extend(progress.into_iter().filter(|_| !self.settings.never_expires));
        let narrowed = promises.into_iter().map(|promise| self.settings.unless_holds_leak(promise));
        self.settings.and_never_wasted(narrowed.map(Promise::unless_deleted).collect())
    }

    fn configured_lease(&self) -> Option<Duration> {
        Some(self.settings.lease)
    }

    fn semantics(&self) -> Semantics {
        Semantics {
            fenced: self.settings.has_token(),
            reentrant: self.renews && self.settings.reentrant,
            renews: self.renews,
            keeps_until_released: self.settings.never_expires,
            ..Semantics::default()
        }
    }

    fn is_renewal(&self, message: &ReplicatedMessage) -> bool {
        matches!(
            message,
            ReplicatedMessage::Client(RedisMessage::Request(request)) if request.is_renewal()
        )
    }

    fn imitates_sockets(&self) -> bool {
        self.settings.reply_timeout.is_some()
    }

    fn ordering(&self, message: &ReplicatedMessage) -> Option<u64> {
        let ReplicatedMessage::Client(message) = message else { return None };
        self.settings.ordering(message)
    }

    fn in_role(&self, role: Role, servers: Servers<'_, Self>) -> Vec<ServerId> {
        let Role::Leader = role;
        let primaries = servers.live().filter(|(_, server)| server.is_primary());
        primaries.map(|(id, _)| id).collect()
    }
}
