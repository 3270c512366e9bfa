//! The settings of the lock service.

use super::service::{Belief, LockService};
use super::upgrade;
use locklab_contract::contract::Span;
use locklab_contract::margin::percent;
use locklab_contract::text::{duration, optional_duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The settings of the lock service.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct RaftSettings {
    /// The product whose session semantics are modelled.
    #[schemars(skip)]
    pub service: LockService,
    /// Session TTL after the last renewal, on the leader's clock. Consul's leader allows twice
    /// this. In etcd, ZooKeeper and Consul, each client chooses its own.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "365days"))]
    pub lease: Duration,
    /// Safety margin for clock drift: the percentage of the lease that the client does not use.
    #[schemars(range(min = 0, max = 99))]
    #[schemars(extend("read_by" = "clients"))]
    pub drift_percent: u32,
    /// How long a lock cannot be acquired after its owner loses its session.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "60s", "read_by" = "servers"))]
    pub lock_delay: Duration,
    /// How long a client waits for a lock before giving up; zero means try-lock.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days", "read_by" = "clients"))]
    pub acquire_timeout: Duration,
    /// Response timeout after which a client tries the next server. It is raised to half the
    /// election timeout.
    #[schemars(skip)]
    pub request_timeout: Duration,
    /// Interval at which a waiting client queries the holder, in case a grant was lost.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "365days", "read_by" = "clients"))]
    pub query_every: Duration,
    /// Minimum election timeout. A follower that receives nothing from the leader starts an
    /// election after a random time between this and twice this.
    #[serde(serialize_with = "duration::serialize", deserialize_with = "upgrade::duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "60s", "read_by" = "servers"))]
    pub election_timeout: Duration,
    /// The interval at which a leader sends heartbeats; at most a fifth of `election_timeout`.
    #[serde(serialize_with = "duration::serialize", deserialize_with = "upgrade::duration")]
    #[schemars(with = "String", extend("least" = "10ms", "most" = "10s"))]
    pub heartbeat: Duration,
    /// The minimum number of applied entries between snapshots, or one eighth of the lock table's
    /// rows if that is larger. Half as many entries are retained after a snapshot for lagging
    /// followers.
    #[schemars(range(min = 1, max = 1_000_000_000))]
    #[schemars(extend("read_by" = "servers"))]
    pub snapshot_every: u64,
    /// The maximum number of rows of the lock table in one `InstallSnapshot`.
    #[schemars(range(min = 1, max = 1_000_000))]
    #[schemars(extend("read_by" = "servers"))]
    pub snapshot_chunk: usize,
    /// The maximum number of entries in one `AppendEntries`.
    #[schemars(range(min = 1, max = 1_000_000))]
    #[schemars(extend("read_by" = "servers"))]
    pub append_limit: usize,
    /// Interval between leadership transfers; disabled if unset. If it is shorter than the lease, a
    /// crashed owner's lock is never freed.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "365days", "read_by" = "servers"))]
    pub transfer_every: Option<Duration>,
    /// Interval at which the leader removes a server from the configuration or adds it back;
    /// disabled if unset.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "365days", "read_by" = "servers"))]
    pub reconfigure_every: Option<Duration>,
    /// The server that starts the first election and so becomes the initial leader, for example to
    /// place it near the clients. With 0 the choice is random.
    #[schemars(range(min = 0, max = 99))]
    #[schemars(extend("read_by" = "servers"))]
    pub first_leader: u16,
    /// How long a client caches a positive ownership check (`asks_owner`) before querying the
    /// servers again.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days", "read_by" = "clients"))]
    pub owner_cache: Duration,
    /// Whether ownership checks (`asks_owner`) are served by the client's own, possibly lagging,
    /// server: a ZooKeeper read without `sync`, an etcd serializable read, or a Consul stale read.
    #[schemars(extend("read_by" = "clients"))]
    pub stale_reads: bool,
    /// Interval at which the leader logs the remaining TTL of each lease, so that the next leader
    /// does not reset it. Disabled if unset (etcd's default), or if the lease is not longer than
    /// this.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days", "read_by" = "servers"))]
    pub checkpoint_every: Option<Duration>,
    /// Whether the token is a per-lock counter instead of a log index: ZooKeeper's sequence number
    /// instead of `czxid`, or Consul's `LockIndex` instead of `ModifyIndex`.
    #[schemars(extend("read_by" = "servers"))]
    pub counter: bool,
    /// Whether a lock's key and counter are deleted when its owner's session ends (Consul's
    /// `delete` behaviour instead of `release`). Has an effect only with `counter`.
    #[schemars(extend("read_by" = "servers"))]
    pub deletes_key: bool,
    /// Interval at which the leader deletes the parent nodes and counters of unused locks; disabled
    /// if unset. Curator creates them as containers, which ZooKeeper reaps every minute. Has an
    /// effect only with `counter`.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days", "read_by" = "servers"))]
    pub reap_every: Option<Duration>,
    /// True if clients watch the key with blocking queries, as Consul's `api.Lock` does: a waiter writes only when the key
    /// is free, and a holder gives up when its query fails. If false, they send `?acquire=` repeatedly.
    #[schemars(extend("read_by" = "clients"))]
    pub blocking_queries: bool,
    /// True if the application gets a fencing token with each grant.
    pub token: bool,
    /// True if the holder is notified when its session is lost. If false, it finds out only when it next uses a lock.
    #[schemars(extend("read_by" = "clients"))]
    pub reports_loss: bool,
    /// The percentage of the lease without a reply after which a client stops renewing its session
    /// for good; 0 means never. It applies if the holder is not notified, and so keeps working.
    #[schemars(range(min = 0, max = 1000))]
    #[schemars(extend("read_by" = "clients"))]
    pub abandon_percent: u32,
    /// The longest sleep after a round in which no server responded. The first sleep is 100 ms,
    /// and each one doubles. If unset, the client retries without sleeping.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "1day", "read_by" = "clients"))]
    pub reconnect_backoff: Option<Duration>,
    /// Whether all renewals go through one server until it returns an error or its process dies.
    /// If that server is paused, cut off or loses power, the session expires.
    pub pins_renewals: bool,
    /// How long a connection listener takes to notify the holder of a loss. With any delay, a holder
    /// whose work was due during a pause writes before it is notified.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "1s", "read_by" = "clients"))]
    pub listener_delay: Duration,
    /// The longest session that the servers grant; a longer `lease` is reduced to it (ZooKeeper's
    /// `maxSessionTimeout`).
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "365days"))]
    pub max_session: Option<Duration>,
    /// The time that a leader change adds to each session. If unset, a new leader gives each session
    /// its full time again.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days", "read_by" = "servers"))]
    pub election_extension: Option<Duration>,
    /// Whether a waiter that is woken confirms with the servers that its session is still alive
    /// before it takes the lock. If false, it accepts a grant that was sent while it was paused.
    #[schemars(extend("read_by" = "clients"))]
    pub rechecks_grant: bool,
    /// Whether every acquire ends with a round trip that renews the session, even if the lock was
    /// free, as ZooKeeper's listing of the queue does. Has an effect only with `rechecks_grant`.
    #[schemars(extend("read_by" = "clients"))]
    pub rechecks_every_grant: bool,
    /// The percentage of the lease, from the last reply to a renewal, for which a client keeps
    /// renewing on a silent connection. Has an effect only with `handshakes`.
    #[schemars(range(min = 0, max = 100))]
    pub read_timeout_percent: u32,
    /// Whether each client sends all requests to one server, which forwards them to the leader, and
    /// is blocked while that server is down or isolated. Client 1 uses server 1, and so on. If false,
    /// a client finds the leader itself, much as a local agent does.
    pub home_server: bool,
    /// Whether a client whose renewal got no reply must receive one from a server before it renews again,
    /// as if it had to reconnect. Its session then expires even if only the replies are lost.
    #[schemars(extend("read_by" = "clients"))]
    pub handshakes: bool,
    /// Whether a client keeps using its session after `abandon_percent` has stopped the renewals. If
    /// the session survived the outage, a holder can still release, and a waiter can get the lock.
    /// It loses the lock when the session expires.
    #[schemars(extend("read_by" = "clients"))]
    pub keeps_waiting: bool,
    /// How long a release waits for a leader before it fails and leaves the lock held. Consul's
    /// client then stops renewing its session; others keep the lock until they next acquire it. If
    /// unset, a release is retried for as long as the session lasts.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days", "read_by" = "clients"))]
    pub release_timeout: Option<Duration>,
    /// Whether the servers use the `lease` that each client requests instead of their own.
    #[schemars(skip)]
    pub client_sets_lease: bool,
    /// Whether a client that opens a new session ends the one that it abandoned. If false, that
    /// session keeps its locks until it expires.
    #[schemars(skip)]
    pub ends_old_session: bool,
    /// The period of the loop that sends renewals, or zero if they are sent on time. Such a loop
    /// measures the renewal interval from the last reply.
    #[schemars(skip)]
    pub renewal_tick: Duration,
    /// The interval between session heartbeats. It is reduced to half the lease if it is longer.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days", "read_by" = "clients"))]
    pub heartbeat_interval: Option<Duration>,
    /// The longest random sleep before a client reconnects after its read timeout. A pause can
    /// cause that timeout too. Has an effect only with `read_timeout_percent`.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "1day", "read_by" = "clients"))]
    pub reconnect_delay: Duration,
    /// Whether a holder whose session has expired acquires other locks in a new session, without
    /// learning of its loss. Has an effect only if the holder is not notified.
    #[schemars(extend("read_by" = "clients"))]
    pub hides_loss: bool,
    /// How long followers wait for a silent leader before they elect another, and a leader for a
    /// silent majority before it steps down. If only the leader's process dies, they do not wait.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1s", "most" = "1day", "read_by" = "servers"))]
    pub leader_timeout: Option<Duration>,
    /// Whether a client stays with one server until its connection closes or times out. That server
    /// answers renewals itself, and forwards all requests to the leader.
    #[schemars(skip)]
    pub sticky_sessions: bool,
    /// Whether a try-lock joins the queue, and leaves it with a second request if the lock is taken.
    #[schemars(skip)]
    pub try_lock_queues: bool,
}

impl Default for RaftSettings {
    fn default() -> Self {
        Self {
            service: LockService::REFERENCE,
            lease: Duration::from_secs(10),
            drift_percent: 20,
            lock_delay: Duration::ZERO,
            acquire_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_millis(500),
            query_every: Duration::from_secs(1),
            election_timeout: Duration::from_millis(500),
            heartbeat: Duration::from_millis(50),
            snapshot_every: 128,
            snapshot_chunk: 16,
            append_limit: 64,
            transfer_every: None,
            reconfigure_every: None,
            first_leader: 0,
            owner_cache: Duration::ZERO,
            stale_reads: false,
            checkpoint_every: None,
            counter: false,
            deletes_key: false,
            reap_every: None,
            blocking_queries: false,
            token: true,
            reports_loss: true,
            abandon_percent: 0,
            reconnect_backoff: None,
            pins_renewals: false,
            listener_delay: Duration::ZERO,
            max_session: None,
            election_extension: None,
            rechecks_grant: false,
            rechecks_every_grant: false,
            read_timeout_percent: 0,
            home_server: false,
            handshakes: false,
            keeps_waiting: false,
            release_timeout: None,
            client_sets_lease: false,
            ends_old_session: true,
            renewal_tick: Duration::ZERO,
            heartbeat_interval: None,
            reconnect_delay: Duration::ZERO,
            hides_loss: false,
            leader_timeout: None,
            sticky_sessions: false,
            try_lock_queues: false,
        }
    }
}

impl RaftSettings {
    /// Returns how long a holder believes in its session.
    pub(super) fn belief(&self) -> Belief {
        if self.reports_loss { self.service.rules().belief } else { Belief::UntilUsed }
    }

    /// Returns the time without a reply after which a client silently stops renewing its session.
    pub(super) fn abandons_after(&self) -> Option<Duration> {
        let applies = self.abandon_percent > 0 && self.belief() == Belief::UntilUsed;
        applies.then(|| percent(self.lease, self.abandon_percent, 100))
    }

    /// Returns true if followers forward requests to the leader instead of redirecting the client.
    pub(super) fn forwards(&self) -> bool {
        self.home_server || self.sticky_sessions
    }

    /// Returns how long a client with a sticky session stays with a silent server.
    pub(super) fn failover_time(&self) -> Duration {
        self.lease * 2 / 3
    }

    /// Returns true if a client resumes its renewals as soon as any leader is reachable.
    fn reconnects_at_once(&self) -> bool {
        let is_pinned = self.pins_renewals || self.forwards();
        let waits = self.reconnect_backoff.is_some() || self.handshakes;
        self.abandons_after().is_none() && !waits && !is_pinned
    }

    /// Returns true if a live client keeps its session through an outage of the servers.
    pub(super) fn survives_outages(&self) -> bool {
        self.reconnects_at_once() && self.election_extension.or(self.release_timeout).is_none()
    }

    /// Returns how long a client relies on its session, on its monotonic clock. The reference
    /// client measures from when it *sent* the renewal: `lease - lease * drift_percent %`. Other
    /// clients have [their own rules](Belief).
    pub fn validity(&self) -> Duration {
        let used = match self.belief() {
            Belief::SinceSent => 100_u32.saturating_sub(self.drift_percent),
            Belief::SinceAnswer(used) => used,
            Belief::UntilTold | Belief::UntilUsed => 100,
        };
        percent(self.lease, used, 100)
    }

    /// Returns the session lifetime after each renewal, on the leader's clock.
    pub(crate) fn session_time(&self) -> Span {
        self.session_time_of(self.lease)
    }

    /// Returns the same for a session with this TTL.
    pub(super) fn session_time_of(&self, lease: Duration) -> Span {
        let rules = self.service.rules();
        let shortest = lease * rules.leases;
        (shortest..=shortest + rules.leader_late).into()
    }

    /// Returns the interval between checkpoints, if a session lasts for long enough to have any.
    pub(super) fn checkpoint_interval(&self) -> Option<Duration> {
        self.checkpoint_every.filter(|every| *every < self.lease)
    }

    /// Returns the interval at which a client renews its session.
    pub(crate) fn renew_every(&self) -> Duration {
        if let Some(interval) = self.heartbeat_interval {
            return interval.min(self.lease / 2);
        }
        let due = self.lease / self.service.rules().renewals;
        let ticks = due.as_nanos().checked_div(self.renewal_tick.as_nanos());
        let next_tick = ticks.and_then(|ticks| u32::try_from(ticks + 1).ok());
        next_tick.map_or(due, |tick| self.renewal_tick * tick)
    }

    /// Returns the random time after which a server that has given up its leader campaigns.
    pub(super) fn campaign(&self) -> Span {
        (Duration::ZERO..=self.election_timeout).into()
    }

    /// Returns the random time after which a candidate that has neither won nor lost tries again
    /// (section 5.2).
    pub(super) fn retry(&self) -> Span {
        (self.election_timeout..=self.election_timeout * 2).into()
    }
}
