//! The settings that the locks on such servers share.

use super::backoff::{Backoff, Wait};
use locklab_contract::contract::{Clock, Side, Span};
use locklab_contract::family::{Draw, DrawnValues, InvalidSetting};
use locklab_contract::margin::{Margin, check_validity, percent};
use locklab_contract::model::TICK;
use locklab_contract::text::{duration, optional_duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The part of the margin that is the same for every lease: Redis expires keys to the millisecond.
const ROUNDING: Duration = Duration::from_millis(2);

/// The settings of a lock with a lease.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct RedisSettings {
    /// Lease duration: how long a server keeps a lock for its owner.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "365days"))]
    pub lease: Duration,
    /// How long a server refuses to grant a lock after its lease expires, on the lease's clock. A
    /// released lock is free immediately. This lets a failed owner's in-flight messages arrive
    /// (Burrows, "The Chubby lock service", OSDI 2006, section 2.4; also Consul sessions). Redis
    /// has no lock delay.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days", "read_by" = "servers"))]
    pub lock_delay: Duration,
    /// Safety margin for clock drift: the percentage of the lease that the client does not use.
    #[schemars(range(min = 0, max = 99))]
    #[schemars(extend("read_by" = "clients"))]
    pub drift_percent: u32,
    /// The server clock that measures lease expiry.
    #[schemars(extend("read_by" = "servers"))]
    pub expiry: Clock,
    /// When a server's writes become durable.
    #[schemars(extend("read_by" = "servers"))]
    pub persist: SyncPolicy,
    /// How long a client tries to acquire a lock before failing. With `reply_timeout`, zero means
    /// try-lock.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days", "read_by" = "clients"))]
    pub acquire_timeout: Duration,
    /// How long a client resends a release before it reports the outcome as unknown and leaves the
    /// key in place.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days"))]
    pub release_timeout: Duration,
    /// Response timeout after which a client resends a request.
    #[schemars(skip)]
    pub request_timeout: Duration,
    /// Backoff strategy for retrying a lock that is taken.
    #[schemars(extend("read_by" = "clients"))]
    pub backoff: Backoff,
    /// Delay before the first retry.
    #[schemars(skip)]
    pub retry: Span,
    /// The first wait between two attempts, which `backoff` builds on. By default it is random,
    /// between 50 and 150 ms.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "1h", "read_by" = "clients"))]
    pub retry_every: Option<Duration>,
    /// Whether the client tracks its lease and notifies the application to stop before it expires.
    /// Most libraries do not, and their holders keep working.
    #[schemars(extend("read_by" = "clients"))]
    pub reports_loss: bool,
    /// Whether a grant carries a fencing token.
    #[schemars(extend("read_by" = "clients"))]
    pub token: bool,
    /// The percentage of the lease after which a renewing client renews it. By default, a third.
    #[schemars(range(min = 10, max = 95))]
    #[schemars(extend("read_by" = "clients"))]
    pub renew_percent: Option<u32>,
    /// Whether a client keeps renewing after a renewal got no reply.
    #[schemars(extend("read_by" = "clients"))]
    pub retries_renewal: bool,
    /// Whether keys never expire. A crashed holder then keeps the lock forever.
    pub never_expires: bool,
    /// How long a client waits for the reply to one request, even beyond `acquire_timeout`: its
    /// driver's timeout. A grant that arrives after the lease has ended is accepted unless the
    /// client checks its validity. If unset, an acquire waits until `acquire_timeout` (100 ms in
    /// Redlock), and a renewal fails after 500 ms. If set, repeating a request stands for a TCP
    /// retransmission: it cannot overtake the original, and the server executes it only once. As in
    /// Redis, the server then also reads its clock before it expires a key.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days"))]
    pub reply_timeout: Option<Duration>,
    /// How long a client resends one renewal. If set, the interval before a renewal starts when the
    /// grant or the previous reply is processed, or after this timeout. If unset, renewals are sent
    /// at a fixed rate and resent until the next one is due. With `retries_renewal`, the first
    /// renewal and one that follows a timeout also need a reply first, as Redisson does to load its
    /// script or to reconnect.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days", "read_by" = "clients"))]
    pub renewal_timeout: Option<Duration>,
    /// The client's clock that measures the interval before a renewal. A wall clock that is set back
    /// postpones the renewal. Has an effect only with `renewal_timeout`.
    #[schemars(extend("read_by" = "clients"))]
    pub renewal_clock: Clock,
    /// Whether a client deletes the key of an acquire that timed out. If false, a grant whose reply
    /// was lost blocks every client until the key expires. In Redlock, this applies to an attempt
    /// that outlasts its validity.
    #[schemars(extend("read_by" = "clients"))]
    pub deletes_orphans: bool,
    /// Whether the server counts each acquire by the owner as a hold, including one that timed out at
    /// the client. A release then leaves the lock held until it expires. Such commands cannot be
    /// repeated safely, so a timeout fails an acquire, and a reset fails an acquire or a release. Has
    /// an effect only with `reply_timeout`.
    pub counts_holds: bool,
    /// How long a driver retries a command while the server refuses connections. On a single server,
    /// this shortens `release_timeout`. In Redlock, the client then stops waiting for that server.
    /// Has an effect only with `reply_timeout`.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days"))]
    pub refused_timeout: Duration,
    /// How long a client sleeps after a reset or refused connection before it retries an acquire or
    /// a release. The acquire does not time out meanwhile. Has an effect only with `reply_timeout`.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "1h"))]
    pub error_backoff: Option<Duration>,
    /// Whether the holder of a renewed lock may acquire it again.
    pub reentrant: bool,
}

/// When a server's writes become durable.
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
#[serde(rename_all = "kebab-case")]
pub enum SyncPolicy {
    /// Before the response is sent (`appendfsync always`).
    #[default]
    Always,
    /// Once per second (`appendfsync everysec`); a power failure loses up to a second of writes.
    EverySecond,
    /// Never (`appendonly no`, without snapshots); a restart loses all data.
    Never,
}

impl Default for RedisSettings {
    fn default() -> Self {
        Self {
            lease: Duration::from_secs(10),
            lock_delay: Duration::ZERO,
            drift_percent: 20,
            expiry: Clock::Wall,
            persist: SyncPolicy::Always,
            acquire_timeout: Duration::from_secs(5),
            release_timeout: Duration::from_secs(5),
            request_timeout: Duration::from_millis(500),
            backoff: Backoff::DoubledTwice,
            retry: (Duration::from_millis(50)..=Duration::from_millis(150)).into(),
            retry_every: None,
            reports_loss: true,
            token: true,
            renew_percent: None,
            retries_renewal: true,
            never_expires: false,
            reply_timeout: None,
            renewal_timeout: None,
            renewal_clock: Clock::Monotonic,
            deletes_orphans: true,
            counts_holds: false,
            refused_timeout: Duration::from_secs(5),
            error_backoff: None,
            reentrant: true,
        }
    }
}

impl RedisSettings {
    /// The settings that `never_expires` makes meaningless.
    pub(crate) const VOIDS: &[(&str, &[&str])] =
        &[("never_expires", &["lease", "drift_percent", "reports_loss", "token"])];

    /// Returns the settings that nodes on this side do not read. Clients send the lease with each
    /// command.
    pub(crate) fn ignored_by(side: Side) -> Vec<&'static str> {
        // These change both ends of a connection, or the lock that histories are checked against.
        let mut keys = vec!["counts_holds", "error_backoff", "reentrant", "refused_timeout"];
        if side == Side::Server {
            keys.extend(["lease", "never_expires", "release_timeout", "reply_timeout"]);
        }
        keys
    }

    /// Returns the settings that a search draws for every lock on such servers.
    pub(crate) fn draws() -> Vec<Draw> {
        vec![
            Draw { key: "lock_delay", percent: 15, from: DrawnValues::OneOf(&["500ms", "2s"]) },
            Draw { key: "expiry", percent: 50, from: DrawnValues::OneOf(&["wall", "monotonic"]) },
            Draw {
                key: "persist",
                percent: 15,
                from: DrawnValues::OneOf(&["every-second", "never"]),
            },
            Draw { key: "acquire_timeout", percent: 50, from: DrawnValues::PATIENCE },
        ]
    }

    /// Returns settings for a timed search, with a lease of this many ticks and a margin of this
    /// percentage. Leases expire on the wall clock, as by default. Nothing is persisted, because no
    /// server crashes in a timed search.
    pub fn of_ticks(lease: u32, margin_percent: u32) -> Self {
        Self {
            lease: TICK * lease,
            drift_percent: margin_percent,
            persist: SyncPolicy::Never,
            ..Self::default()
        }
    }

    /// Returns how long a client relies on a lease, on its monotonic clock, from when it sent the
    /// request: `lease - lease * drift_percent % - 2 ms`.
    pub fn validity(&self) -> Duration {
        let usable = percent(self.lease, 100_u32.saturating_sub(self.drift_percent), 100);
        usable.saturating_sub(ROUNDING)
    }

    /// Returns the time between two renewals.
    pub(crate) fn renew_every(&self) -> Duration {
        self.renew_percent.map_or(self.lease / 3, |share| percent(self.lease, share, 100))
    }

    /// Returns true if renewals follow the schedule that the promises about them assume.
    pub(crate) fn renews_by_default(&self) -> bool {
        self.renew_percent.is_none() && self.retries_renewal && self.renewal_clock != Clock::Wall
    }

    /// Returns true if a client also renews as soon as the server is reachable again.
    pub(crate) fn renews_promptly(&self) -> bool {
        self.renews_by_default() && self.renewal_timeout.is_none()
    }

    /// Returns true if `reply_timeout` has not passed for a request that was sent `copies` times.
    pub(crate) fn awaits_reply(&self, copies: u32) -> bool {
        self.reply_timeout.is_some_and(|timeout| self.request_timeout * copies < timeout)
    }

    /// Returns true if a multiple of `timeout` has passed since the last of `copies` was sent.
    pub(crate) fn has_just_passed(&self, timeout: Duration, copies: u32) -> bool {
        let timeouts =
            |copies: u32| (self.request_timeout * copies).as_nanos() / timeout.as_nanos();
        timeouts(copies) > timeouts(copies.saturating_sub(1))
    }

    /// Returns the time after which a release fails, given whether its connection has failed.
    pub(crate) fn release_limit(&self, is_reset: bool) -> Duration {
        if is_reset { self.release_timeout.min(self.refused_timeout) } else { self.release_timeout }
    }

    /// Returns true if a client treats a dead server process differently from a silent server.
    pub(crate) fn notices_resets(&self) -> bool {
        self.release_timeout > self.refused_timeout || self.error_backoff.is_some()
    }

    /// Returns true if a server reads its wall clock again when an expiry timer fires. The clock may
    /// have been set back while the server was paused.
    pub(crate) fn rechecks_expiry(&self) -> bool {
        self.reply_timeout.is_some() && self.expiry == Clock::Wall
    }

    /// Returns true if an acquire that timed out can leave a hold that is never released.
    pub(crate) fn leaks_holds(&self) -> bool {
        self.counts_holds && self.reply_timeout.is_some()
    }

    /// Returns true if grants carry a fencing token.
    pub(crate) fn has_token(&self) -> bool {
        self.token && !self.never_expires
    }

    /// Returns the range of the first wait after a refusal.
    pub(crate) fn first_retry(&self) -> Span {
        self.retry_every.map_or(self.retry, Span::from)
    }

    /// Refuses a lease that leaves a client no validity to rely on.
    pub(crate) fn check(&self) -> Result<(), InvalidSetting> {
        check_validity(self.lease, self.validity())
    }

    /// Rejects renewal settings for a client that does not renew.
    pub(crate) fn check_renewal(&self, renews: bool) -> Result<(), InvalidSetting> {
        let key = match self {
            _ if renews => return Ok(()),
            Self { retries_renewal: false, .. } => "retries_renewal",
            Self { renew_percent: Some(_), .. } => "renew_percent",
            Self { renewal_timeout: Some(_), .. } => "renewal_timeout",
            Self { renewal_clock: Clock::Wall, .. } => "renewal_clock",
            _ => return Ok(()),
        };
        Err(InvalidSetting::new(key, "has no effect unless `renews` is true"))
    }

    /// Returns the real time between the end of the validity and the lease expiry, if the holder's
    /// clock is slow and the server's is fast by `rate` percent; `None` if the lease may expire
    /// first.
    pub fn slack(&self, rate: u32) -> Option<Duration> {
        self.margin().slack(rate)
    }

    /// Returns the largest clock drift, in percent, that the margin covers: 11 for the default
    /// `drift_percent` of 20, 10 for 19, and 0 for Redlock's documented 1.
    pub(crate) fn rate_bound(&self) -> u32 {
        self.margin().rate_bound()
    }

    pub(super) fn margin(&self) -> Margin {
        Margin::documented(self.lease, self.drift_percent, ROUNDING)
    }

    /// Returns the true time that the lock delay takes at least, if the server's clock is fast by
    /// `rate` percent.
    pub(super) fn blocked(&self, rate: u32) -> Duration {
        percent(self.lock_delay, 100, 100 + rate)
    }

    /// Returns the wait before the next attempt, given the number of earlier denials.
    pub(crate) fn wait(&self, refusals: u32) -> Wait {
        self.backoff.wait(self.first_retry(), refusals)
    }

    /// Returns the range of waits after many refusals.
    pub(crate) fn waits(&self) -> Span {
        self.backoff.range(self.first_retry())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_margin_covers_clocks_within_ten_percent() {
        let settings = RedisSettings::default();
        assert_eq!(settings.validity(), Duration::from_millis(7_998));
        assert_eq!(settings.slack(0), Some(Duration::from_millis(2_002)));
        assert_eq!(settings.rate_bound(), 11);
    }

    #[test]
    fn redlocks_documented_margin_covers_less_than_one_percent_of_drift() {
        let settings = RedisSettings { drift_percent: 1, ..RedisSettings::default() };
        assert_eq!(settings.validity(), Duration::from_millis(9_898));
        assert_eq!(settings.rate_bound(), 0);
    }
}
