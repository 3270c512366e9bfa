//! The settings of the lock service.

use super::service::{Belief, LockService};
use locklab_core::contract::Span;
use locklab_core::margin::{Margin, percent};
use locklab_core::text::{duration, optional_duration};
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
    /// this.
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
    /// Response timeout after which a client tries the next server.
    #[schemars(skip)]
    pub request_timeout: Duration,
    /// Interval at which a waiting client queries the holder, in case a grant was lost.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "365days", "read_by" = "clients"))]
    pub query_every: Duration,
    /// Minimum election timeout (section 5.2). A follower that receives nothing from the leader
    /// starts an election after a random time between this and twice this.
    #[schemars(skip)]
    pub election_timeout: Duration,
    /// The interval at which a leader sends heartbeats.
    #[schemars(skip)]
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
    /// Whether a holder renews its session through the server that has its blocking query, as a
    /// client with one address does. If that server is isolated, the session expires unnoticed. Has
    /// an effect only with `blocking_queries`.
    #[schemars(extend("read_by" = "clients"))]
    pub pins_holder: bool,
    /// Whether a client whose renewal got no reply must hear from a server before it renews again,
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
            pins_holder: false,
            handshakes: false,
            keeps_waiting: false,
            release_timeout: None,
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

    /// Returns true if a client resumes its renewals as soon as any leader is reachable.
    fn reconnects_at_once(&self) -> bool {
        let is_pinned = self.pins_renewals || (self.pins_holder && self.blocking_queries);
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
    pub fn session_time(&self) -> Span {
        let rules = self.service.rules();
        let shortest = self.lease * rules.leases;
        (shortest..=shortest + rules.leader_late).into()
    }

    /// Returns the interval between checkpoints, if a session lasts for long enough to have any.
    pub(super) fn checkpoint_interval(&self) -> Option<Duration> {
        self.checkpoint_every.filter(|every| *every < self.lease)
    }

    /// Returns the interval at which a client renews its session.
    pub fn renew_every(&self) -> Duration {
        self.lease / self.service.rules().renewals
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

    /// Returns the longest sync time at which the log keeps up with the clients. A follower writes
    /// [`append_limit`](Self::append_limit) entries per sync.
    ///
    /// - A hundred entries (ten for each of ten clients) must commit within one lease. Otherwise
    ///   the log lags by more than a lease, sessions expire as they open, and the clients' new
    ///   sessions keep it behind.
    /// - A command and a renewal from each of ten clients must commit within half a request
    ///   timeout. Otherwise every client retries before it gets a response, which doubles the load.
    /// - A vote or a heartbeat must not wait for most of an election timeout.
    /// - A session must be opened and used within half its lease. Each of the two steps waits for
    ///   four syncs: the leader's, a follower's, and one in progress on each.
    ///
    /// These limits assume three renewals per lease, and shrink in proportion if there are more.
    pub fn slowest_sync(&self) -> Duration {
        let batch = u32::try_from(self.append_limit).unwrap_or(u32::MAX).min(ENTRIES);
        let in_a_lease = self.lease * batch / ENTRIES;
        let in_a_request = self.request_timeout / 2 * batch / (2 * CONTENDERS);
        let renewals = (self.service.rules().renewals / 3).max(1);
        let in_time = (self.election_timeout / 5).min(self.lease / 16);
        in_a_lease.min(in_a_request).min(in_time) / renewals
    }

    /// Returns true if a lease can survive a leader change. Within half a lease, servers must be
    /// able to time out on the old leader, campaign, and campaign again after a split vote. (etcd's
    /// minimum lease is one and a half election timeouts.) The validity that remains when a renewal
    /// is sent must also be that long.
    pub fn outlives_elections(&self) -> bool {
        let left = self.validity().saturating_sub(self.renew_every());
        self.lease / 2 >= self.election_timeout * 4 && left >= self.election_timeout * 3
    }

    /// Returns the real time between the end of the validity and the lease expiry, if the holder's
    /// clock is slow and the leader's is fast by `rate` percent; `None` if the lease may expire
    /// first.
    pub fn slack(&self, rate: u32) -> Option<Duration> {
        self.margin().slack(rate)
    }

    /// Returns the largest clock drift, in percent, that the margin covers: 11 for the default
    /// `drift_percent` of 20.
    pub fn rate_bound(&self) -> u32 {
        self.margin().rate_bound()
    }

    pub(super) fn margin(&self) -> Margin {
        Margin::documented(self.lease, self.drift_percent, Duration::ZERO)
    }

    /// Returns the longest delay of messages with which leaders stay and are found: broadcasts must
    /// take much less than an election timeout (Ongaro and Ousterhout 2014, section 5.6), and a
    /// grant, which takes four messages, must come before its client gives up, if it waits at all.
    /// To open a session takes four more, and a grant must come while it is valid.
    /// A follower takes one batch per round trip, and the log must take [`ENTRIES`] in a lease.
    pub(super) fn slowest_link(&self) -> Duration {
        let batch = u32::try_from(self.append_limit).unwrap_or(u32::MAX).min(ENTRIES);
        let renewals = (self.service.rules().renewals / 3).max(1);
        let keeps_up = self.lease * batch / (2 * ENTRIES * renewals);
        let broadcast = (self.election_timeout / 5).min(self.validity() / 10).min(keeps_up);
        match self.acquire_timeout {
            Duration::ZERO => broadcast,
            patience => broadcast.min(patience / 4),
        }
    }

    /// Returns the shortest interval at which the leader is replaced on purpose: by a hand-over, or
    /// because it leaves the configuration; `None` if that never happens.
    pub(super) fn reign(&self) -> Option<Duration> {
        self.transfer_every.into_iter().chain(self.reconfigure_every).min()
    }
}

/// The number of entries that the log must take within a lease: ten for each of [`CONTENDERS`].
const ENTRIES: u32 = 100;

/// The number of clients that may contend for one lock and still have their turn soon enough.
pub(super) const CONTENDERS: u32 = 10;

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_core::contract::Guarantee;

    #[test]
    fn the_default_margin_covers_clocks_within_ten_percent() {
        let settings = RaftSettings::default();
        assert_eq!(settings.validity(), Duration::from_secs(8));
        assert_eq!(settings.slack(0), Some(Duration::from_secs(2)));
        assert_eq!(settings.rate_bound(), 11);
    }

    #[test]
    fn a_log_that_takes_one_entry_a_write_needs_fast_disks() {
        let usual = RaftSettings::default();
        assert_eq!(usual.slowest_sync(), Duration::from_millis(100));
        let lease = Duration::from_secs(1);
        let one = RaftSettings { append_limit: 1, lease, ..usual };
        assert_eq!(one.slowest_sync(), Duration::from_millis(10));
    }

    #[test]
    fn a_short_lease_needs_fast_disks() {
        let settings =
            RaftSettings { lease: Duration::from_millis(800), ..RaftSettings::default() };
        assert_eq!(settings.slowest_sync(), Duration::from_millis(50));
    }

    #[test]
    fn a_grant_must_come_while_the_session_is_valid() {
        let usual = RaftSettings::default();
        assert_eq!(usual.slowest_link(), Duration::from_millis(100));
        let lease = Duration::from_secs(1);
        assert_eq!(RaftSettings { lease, ..usual }.slowest_link(), Duration::from_millis(80));
    }

    #[test]
    fn a_lease_that_an_election_may_outlast_is_not_promised_to_be_kept() {
        let promised = |lease| {
            let settings =
                RaftSettings { lease: Duration::from_secs(lease), ..RaftSettings::default() };
            settings.promises(3).iter().any(|promise| promise.guarantee == Guarantee::LeaseKept)
        };
        assert!(promised(10) && promised(4));
        assert!(!promised(3));
    }
}
