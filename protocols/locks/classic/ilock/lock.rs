//! Hazelcast's legacy `ILock`, which stays available on both sides of a partition.
//!
//! One member owns the lock and the others hold backups. Members remove an unresponsive member,
//! along with its clients' locks, without requiring a majority. After a partition each side is
//! therefore a cluster and grants the lock (K. Kingsbury, "Jepsen: Hazelcast 3.8.3", 2017). When
//! the partition heals, one side discards its locks.
//!
//! # What is modelled
//!
//! Each client connects to one member, which forwards its requests. All locks are in one data
//! partition, owned by the oldest member, and all state is in memory. Unlike the real system, a
//! grant does not wait for its backups, so it may be lost if that member crashes just afterwards.
//! Requests are those of the [ticket lock](super::ticket), without tokens. The oldest member also
//! frees the locks of a client that is silent or whose connection has closed.

mod client;
mod cluster_clock;
#[cfg(test)]
mod conformance;
mod member;

pub use client::{MemberClient, MemberClientTimer};
pub use member::{MemberLine, MemberServer, MemberTimeout, MemberTimer};

use super::ticket::{REPEAT, TicketMessage, TicketRequest};
use locklab_contract::contract::Pace;
use locklab_contract::family::{CompiledFamily, Family, InvalidSetting, ListedLock};
use locklab_contract::goal::Goal;
use locklab_contract::model::{ModelConfig, ModelSize, StateConstraint};
use locklab_contract::prelude::*;
use locklab_contract::system::SystemTimer;
use locklab_contract::text::duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The number of heartbeats in the time after which a silent member is removed.
const HEARTBEATS: u32 = 4;

/// A lock in a cluster without quorums.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct ILock {
    /// The number of members.
    #[schemars(range(min = 2, max = 99))]
    pub servers: usize,
    /// Heartbeat timeout after which a member or a client is removed, and loses its locks
    /// (`hazelcast.max.no.heartbeat.seconds`, `hazelcast.client.max.no.heartbeat.seconds`).
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days", "read_by" = "servers"))]
    pub lease: Duration,
}

impl Default for ILock {
    fn default() -> Self {
        Self { servers: 3, lease: Duration::from_secs(10) }
    }
}

impl ILock {
    /// Returns the member that a client belongs to.
    fn member_of(&self, client: ClientId) -> ServerId {
        ServerId::at(client.index() % self.servers)
    }

    /// Returns the interval between a client's heartbeats: 5 s with Hazelcast's timeout of 300 s.
    fn client_heartbeat(&self) -> Duration {
        (self.lease / 60).max(REPEAT).min(self.lease / HEARTBEATS)
    }

    /// Returns how long a client keeps its locks after its connection closes: 10 s with that timeout.
    fn removal_delay(&self) -> Duration {
        self.lease / 30
    }

    /// Returns how long a silent client keeps its locks.
    fn client_timeout(&self) -> Duration {
        self.lease + self.removal_delay()
    }
}

/// The messages of members and their clients.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum MemberMessage {
    /// A request, or the answer to one.
    Ticket(TicketMessage),
    /// The heartbeat of a client in this incarnation, sent to its member.
    Heartbeat(Incarnation),
    /// The owner of the partition has this line for a lock.
    Backup(LockId, MemberLine),
    /// The heartbeat of a member.
    Status(MemberStatus),
    /// A member has received this client's heartbeat.
    ClientAlive(Owner),
    /// This client's connection has closed.
    ClientClosed(Owner),
    /// A release failed because the client had lost the lock (`IllegalMonitorStateException`).
    NotOwner(TicketRequest),
}

/// The content of a member's heartbeat.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct MemberStatus {
    /// The member's incarnation.
    pub incarnation: Incarnation,
    /// When it last restarted, which makes it the youngest member; `None` if it never has.
    pub joined: Option<Reading>,
    /// The cluster time at which it sent this.
    pub sent: Reading,
}

/// The family: one lock.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("ilock");

#[cfg(test)]
locklab_conformance::suite!(Locks, "ilock");

impl Family for Locks {
    type Protocol = ILock;

    fn locks() -> Vec<ListedLock<ILock>> {
        let about = "Hazelcast's legacy ILock; unsafe, since both sides of a partition grant it";
        vec![ListedLock { about, usual: ILock::default() }]
    }

    fn on_servers(protocol: &ILock, servers: usize) -> Option<Result<ILock, InvalidSetting>> {
        Some(match servers {
            2..100 => Ok(ILock { servers, ..*protocol }),
            _ => Err(InvalidSetting::servers("must be between 2 and 99")),
        })
    }

    /// Returns a configuration in which a member removes the oldest one, and one with any fault.
    fn models(size: ModelSize) -> Vec<ModelConfig<ILock>> {
        if !size.has_several_servers() {
            return Vec::new();
        }
        let lock = ILock { servers: size.servers.unwrap_or(2), ..ILock::default() };
        let mut config = ModelConfig::new(lock, size.clients(), 1, Fencing::None).on_connections();
        config.bounds.server_timers = HEARTBEATS as u8 + 1;
        // Otherwise the members part and meet without end.
        config.constraint = Some(StateConstraint {
            about: "only the second member counts heartbeats, and no client times out".to_owned(),
            within: Arc::new(|id, member| id == ServerId(2) || member.misses_nobody()),
            fires: Arc::new(|timer| {
                !matches!(
                    timer,
                    SystemTimer::Server(MemberTimeout::Client(_))
                        | SystemTimer::Client(MemberClientTimer::Heartbeat)
                )
            }),
        });
        config.watch = vec![Guarantee::GrantExclusion, Guarantee::MutualExclusion];
        config.breaks.clone_from(&config.watch);
        config.goals = vec![Goal::Granted, Goal::Contention];
        vec![config, ModelConfig::up_to_faults(lock, size.clients(), 1)]
    }

    fn drawn_servers() -> &'static [usize] {
        &[2, 3, 5]
    }
}

impl Protocol for ILock {
    type Message = MemberMessage;
    type Server = MemberServer;
    type Client = MemberClient;

    fn name(&self) -> &'static str {
        "ilock"
    }

    fn servers(&self) -> usize {
        self.servers
    }

    fn server(&self, id: ServerId, (): &()) -> MemberServer {
        MemberServer::new(*self, id)
    }

    fn client(&self, id: ClientId, (): &()) -> MemberClient {
        MemberClient::new(self, id)
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        let leaders = servers.live().filter(|(_, member)| member.leads());
        let owners: BTreeSet<Owner> = leaders.filter_map(|(_, one)| one.owner(lock)).collect();
        owners.into_iter().collect()
    }

    fn in_role(&self, role: Role, servers: Servers<'_, Self>) -> Vec<ServerId> {
        let Role::Leader = role;
        servers.live().filter(|(_, member)| member.leads()).map(|(id, _)| id).collect()
    }

    /// Returns what holds as long as no member is ever removed.
    fn promises(&self) -> Vec<Promise> {
        let one_cluster = [
            Assumption::ServersStayUp,
            Assumption::NoPartition,
            Assumption::NoLoss,
            Assumption::ServerPauseAtMost(self.lease / 8),
            Assumption::DelayAtMost(self.lease / 8),
            Assumption::ClockRateWithinPercent(10),
            Assumption::ClocksJumpAtMost(self.lease / 8),
            Assumption::TimeForQuestions(self.client_heartbeat().min(REPEAT) / 4),
            // Heartbeats take half of a member's time, at the most.
            Assumption::ServiceTimeAtMost(self.lease / HEARTBEATS / 2 / self.servers as u32),
        ];
        let served = [
            Assumption::ClientsStayUp,
            Assumption::HoldAtMost(Duration::from_secs(60)),
            Assumption::StorageComesBack,
        ];
        let pace = Pace {
            recovery: REPEAT * 2,
            messages: 3,
            repeat: REPEAT,
            patience: Duration::MAX,
            line: true,
            poll: None,
        };
        vec![
            Promise::of(Guarantee::GrantExclusion, one_cluster),
            Promise {
                guarantee: Guarantee::MutualExclusion,
                assumes: [&one_cluster[..], &[Assumption::ClientPauseAtMost(self.lease / 8)]]
                    .concat(),
            },
            Promise::progress(pace, &[&one_cluster, &served]),
        ]
        .and_never_wasted(&[])
    }

    fn semantics(&self) -> Semantics {
        Semantics { keeps_until_released: true, asks_until_answered: true, ..Semantics::default() }
    }
}
