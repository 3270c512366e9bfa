//! `redlock`: a client owns the lock if it has set it on a majority of independent servers.
//!
//! This is the algorithm in "Distributed locks with Redis" (section "The Redlock algorithm"). A
//! client sets the same random value on all servers in parallel. It holds the lock once a majority
//! has accepted and some validity time remains: the lease, minus the time since before the first
//! request, minus a drift margin. Otherwise it deletes its value from *all* servers, including
//! those that did not respond, and retries after a random delay.
//!
//! A release succeeds once a majority has deleted the value. It fails if every server answers the
//! first request with "nothing to delete". In all other cases its outcome is unknown.
//!
//! # Promises
//!
//! Two owners never have a majority at once, because each server stores one value per lock. Mutual
//! exclusion holds, as for [`Ttl`](crate::ttl::Ttl), while pauses and clock drift stay within the
//! margin and servers remember their votes.
//!
//! The documented margin of 1 % of the lease plus 2 ms ([`RedisSettings::drift_percent`] of 1)
//! covers a drift of 0.5 %. Its author argues that the lock is safe if processes measure five
//! seconds to within 10 % (antirez, "Is Redlock safe?", 2016). That needs a margin of at least 19
//! %, because the holder's clock may be slow while the servers' are fast: `1 - 0.9 / 1.1`. The
//! default is 20.
//!
//! # Known flaws
//!
//! - The value is random and cannot serve as a fencing token. A client that pauses beyond its
//!   validity, or whose write is delayed beyond it, overwrites the next owner's data (Kleppmann,
//!   "How to do distributed locking", 2016).
//! - A wall clock jump on one server expires a vote early. If the majority was minimal, another
//!   client can then obtain one (same source).
//! - A server that restarts without its votes casts them again. The documentation requires
//!   `fsync=always`, or a restart delay longer than any lease ([`Redlock::restart_delay`]).
//! - Votes may split so that no client wins, and votes that a client cannot delete block the lock
//!   until they expire. With persistent message loss and long leases, no client obtains a majority.

use crate::common::keys::Keys;
use crate::common::message::{RedisMessage, RedisReply, RedisRequest, RedisValue};
use crate::common::{Redis, RedisSettings};
use locklab_contract::contract::Side;
use locklab_contract::family::{CompiledFamily, Draw, Family, InvalidSetting, ListedLock};
use locklab_contract::model::{BorderVisitor, ModelConfig, ModelSize};
use locklab_contract::prelude::*;
use locklab_contract::text::{duration, optional_duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

mod client;
#[cfg(test)]
mod conformance;
pub mod models;

pub use client::{Ballot, RedlockClient, RedlockTimer, Stage, Votes};

/// A lock on independent servers, owned by the client that has a majority of them.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct Redlock {
    /// The settings of each server, and of the leases.
    #[serde(flatten)]
    pub settings: RedisSettings,
    /// The number of servers, at most 64.
    #[schemars(range(min = 1, max = 64))]
    pub servers: usize,
    /// How long a server stays unavailable after a restart. To be effective it must be at least the
    /// lease plus the lock delay.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days", "read_by" = "servers"))]
    pub restart_delay: Duration,
    /// Whether the client extends the lock at a majority of the servers while it holds it.
    #[schemars(extend("read_by" = "clients"))]
    pub renews: bool,
    /// Whether the client discards a majority that arrives after the validity has ended.
    #[schemars(extend("read_by" = "clients"))]
    pub checks_validity: bool,
    /// If not 0, a renewing client has no deadline: it reports a loss only after a majority has
    /// rejected this many extensions in a row, and never while the servers are silent.
    #[schemars(range(min = 0, max = 1000))]
    #[schemars(extend("read_by" = "clients"))]
    pub extension_attempts: u32,
    /// Whether an attempt waits for every server, for up to `reply_timeout`, even after a majority
    /// has voted, so that a silent server uses up the lease. The cleanup after a failed attempt
    /// waits too. A release or an extension waits for up to `release_timeout`.
    pub awaits_all_votes: bool,
    /// Whether an attempt that lacks a majority, and the cleanup after it, each wait for every
    /// server, for up to `reply_timeout`. An attempt that gets a majority returns at once.
    pub awaits_failed_attempts: bool,
    /// Whether an attempt or an extension waits until a majority has voted for or against it, so
    /// that a tie blocks it. An attempt waits for up to `reply_timeout`. If false, a split vote is
    /// abandoned after 100 ms.
    pub awaits_deciding_vote: bool,
    /// The number of attempts after which an acquire fails, even before `acquire_timeout`. 0 means
    /// no limit.
    #[schemars(range(min = 0, max = 1000))]
    #[schemars(extend("read_by" = "clients"))]
    pub acquire_attempts: u32,
    /// The mean wait between two attempts, which varies by up to 100 ms either way. It applies
    /// unless `backoff` or `retry_every` is changed.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "500ms", "read_by" = "clients"))]
    pub retry_delay: Option<Duration>,
    /// Whether the keys of a failed attempt stay until the acquire fails or the lock is released.
    /// They count against the client's own retries.
    #[schemars(extend("read_by" = "clients"))]
    pub keeps_votes: bool,
    /// Whether a client has a single connection to each server, on which a delayed message holds up
    /// all later ones. Has an effect only with `reply_timeout`.
    pub single_connection: bool,
    /// How long a client waits for a reply before it replaces its connection to that server. The new
    /// one does not wait for TCP's backoff. Has an effect only with `reply_timeout`.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "100ms", "most" = "365days", "read_by" = "clients"))]
    pub socket_timeout: Option<Duration>,
    /// How long before its validity ends a renewing client extends the lock. It applies unless
    /// `renew_percent` is set.
    #[serde(with = "optional_duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "365days", "read_by" = "clients"))]
    pub extension_threshold: Option<Duration>,
    /// Whether a release that deleted no key reports a failure. If false, its outcome is unknown.
    #[schemars(extend("read_by" = "clients"))]
    pub reports_failed_release: bool,
    /// Whether a client reconnects only after a command has failed. The first command after a reset
    /// or a server restart then never reaches that server, and is not repeated. Has an effect only
    /// with `reply_timeout`.
    pub reconnects_lazily: bool,
}

impl Default for Redlock {
    /// Returns a lock on five servers, which answer within a hundredth of the lease or not at all.
    fn default() -> Self {
        Self {
            settings: RedisSettings {
                request_timeout: Duration::from_millis(100),
                ..RedisSettings::default()
            },
            servers: 5,
            restart_delay: Duration::ZERO,
            renews: false,
            checks_validity: true,
            extension_attempts: 0,
            awaits_all_votes: false,
            awaits_failed_attempts: false,
            awaits_deciding_vote: false,
            acquire_attempts: 0,
            retry_delay: None,
            keeps_votes: false,
            single_connection: false,
            socket_timeout: None,
            extension_threshold: None,
            reports_failed_release: true,
            reconnects_lazily: false,
        }
    }
}

impl Redlock {
    /// Returns the number of servers that are a majority.
    pub(crate) fn quorum(&self) -> usize {
        self.servers / 2 + 1
    }

    /// Returns true if one silent server can stall an attempt.
    fn awaits_silent_servers(&self) -> bool {
        self.awaits_cleanup() || self.awaits_deciding_vote
    }

    /// Returns true if a client treats a closed connection differently from a silent server.
    fn notices_resets(&self) -> bool {
        self.awaits_silent_servers() || self.reconnects_lazily
    }

    /// Returns true if a failed attempt, and the cleanup after it, wait for every server.
    fn awaits_cleanup(&self) -> bool {
        self.awaits_all_votes || self.awaits_failed_attempts
    }

    /// Returns the time between two extensions.
    fn extension_interval(&self) -> Duration {
        match self.extension_threshold.filter(|_| self.settings.renew_percent.is_none()) {
            Some(threshold) => self.settings.validity().saturating_sub(threshold),
            None => self.settings.renew_every(),
        }
    }

    /// Rejects a lease that is too short for `extension_threshold`, as node-redlock does.
    fn check_threshold(&self) -> Result<(), InvalidSetting> {
        let Some(threshold) = self.extension_threshold.filter(|_| self.renews) else {
            return Ok(());
        };
        let RedisSettings { lease, .. } = self.settings;
        if lease >= threshold + Duration::from_millis(100) && self.settings.validity() > threshold {
            return Ok(());
        }
        let why = format!(
            "is {lease:?}, but must exceed `extension_threshold` ({threshold:?}) by at least 100ms, \
             and by more than the drift margin"
        );
        Err(InvalidSetting::new("lease", why))
    }

    /// Returns the number of servers that are not needed for a majority.
    fn spare(&self) -> u32 {
        u32::try_from(self.servers - self.quorum()).unwrap_or(u32::MAX)
    }

    /// Returns the number of messages in a hundred that may be lost. A vote whose deletion is lost
    /// blocks the lock for a lease, so this must happen less than once in the ballots that a client
    /// holds in that time. And if more than one message in ten is lost, two servers of two seldom
    /// hear of the same ballot.
    fn max_loss(&self) -> u32 {
        let wait = self.settings.waits().shortest;
        // No wait follows the last attempt of an acquire, and the application may retry at once.
        let between = wait - wait.checked_div(self.acquire_attempts).unwrap_or_default();
        let percent = between.as_nanos() * 100 / self.settings.lease.as_nanos().max(1);
        percent.min(10) as u32
    }

    /// Returns the assumptions under which servers remember their votes, or need not remember them.
    fn memory(&self) -> Vec<Assumption> {
        let forgettable = self.settings.lease + self.settings.lock_delay;
        if self.restart_delay >= forgettable { Vec::new() } else { self.settings.memory() }
    }
}

/// The family: a lock of its own.
#[derive(Debug)]
pub struct Locks;

/// The entry of this family in the list of built-in locks.
pub static FAMILY: CompiledFamily = CompiledFamily::of::<Locks>("redlock");

#[cfg(test)]
locklab_conformance::suite!(Locks, "redlock");

impl Family for Locks {
    type Protocol = Redlock;

    fn locks() -> Vec<ListedLock<Redlock>> {
        let about = "a majority of independent servers; no fencing token";
        vec![ListedLock { about, usual: Redlock::default() }]
    }

    fn runs_on(_: &Redlock) -> &'static [&'static str] {
        &["redis"]
    }

    fn on_servers(protocol: &Redlock, servers: usize) -> Option<Result<Redlock, InvalidSetting>> {
        let wrong = InvalidSetting::servers("must be between 1 and 64");
        let right = (1..=64).contains(&servers);
        Some(if right { Ok(Redlock { servers, ..*protocol }) } else { Err(wrong) })
    }

    fn unused(_: &Redlock) -> Vec<&'static str> {
        let renewal = ["retries_renewal", "renewal_timeout", "renewal_clock", "reentrant"];
        [&renewal[..], &["token", "never_expires", "counts_holds", "error_backoff"]].concat()
    }

    fn settled(protocol: Redlock) -> Result<Redlock, InvalidSetting> {
        if protocol.extension_attempts > 0 && !protocol.renews {
            let why = "has no effect unless `renews` is true";
            return Err(InvalidSetting::new("extension_attempts", why));
        }
        protocol.check_threshold()?;
        protocol.settings.check_renewal(protocol.renews)?;
        protocol.settings.check().map(|()| protocol)
    }

    fn models(size: ModelSize) -> Vec<ModelConfig<Redlock>> {
        models::redlock_configs(size)
    }

    fn border(visitor: &mut impl BorderVisitor) {
        visitor.visit(models::redlock_border());
    }

    fn draws() -> Vec<Draw> {
        RedisSettings::draws()
    }

    fn drawn_servers() -> &'static [usize] {
        &[3, 3, 5]
    }
}

impl Protocol for Redlock {
    type Message = RedisMessage;
    type Server = Redis;
    type Client = RedlockClient;

    fn name(&self) -> &'static str {
        "redlock"
    }

    fn servers(&self) -> usize {
        self.servers
    }

    fn server(&self, _: ServerId, disk: &Keys) -> Redis {
        Redis::new(&self.settings, disk)
            .delayed(self.restart_delay)
            .with_resets(self.notices_resets())
    }

    fn client(&self, id: ClientId, (): &()) -> RedlockClient {
        RedlockClient::new(self, id)
    }

    /// Returns the owner of the value that a majority of all servers has. There can be only one:
    /// the value that a vote-by-vote majority count (Boyer and Moore, 1981) leaves over, if any.
    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        let values = || {
            let keys = servers.live().filter_map(move |(_, server)| server.keys().get(lock));
            keys.map(|key| key.value)
        };
        let mut left: Option<(RedisValue, usize)> = None;
        for value in values() {
            left = match left {
                Some((candidate, votes)) if candidate == value => Some((candidate, votes + 1)),
                Some((candidate, votes)) if votes > 1 => Some((candidate, votes - 1)),
                Some(_) => None,
                None => Some((value, 1)),
            };
        }
        let Some((candidate, ahead)) = left else {
            return Vec::new();
        };
        let votes = || values().filter(|value| *value == candidate).count();
        let owner = (ahead >= self.quorum() || votes() >= self.quorum()).then_some(candidate.owner);
        owner.into_iter().collect()
    }

    fn settings_ignored_by(&self, side: Side) -> Vec<&'static str> {
        let mut keys = RedisSettings::ignored_by(side);
        keys.push("single_connection");
        if side == Side::Server {
            keys.extend(["awaits_all_votes", "awaits_deciding_vote", "awaits_failed_attempts"]);
        }
        keys
    }

    fn promises(&self) -> Vec<Promise> {
        let has_deadline = self.checks_validity && self.extension_attempts == 0;
        let reports_loss = self.settings.reports_loss && has_deadline;
        let settings = &RedisSettings { reports_loss, ..self.settings };
        let spare = if self.awaits_silent_servers() { 0 } else { self.spare() };
        let mut progress = settings.progress(self.restart_delay);
        // Keys that a failed attempt or release leaves behind can block every later attempt.
        progress
            .retain(|_| settings.deletes_orphans && !self.keeps_votes && !self.reconnects_lazily);
        for promise in &mut progress {
            promise.assumes.retain(|one| !matches!(one, Assumption::ServersGoneAtMost(_)));
            promise.assumes.extend([
                Assumption::ServersGoneAtMost(spare),
                Assumption::DelayAtMost(settings.request_timeout / 4),
                Assumption::SyncAtMost(settings.request_timeout / 4),
                Assumption::UsualLossAtMostPercent(self.max_loss()),
            ]);
        }
        let mut linearizable = Promise::of(
            Guarantee::Linearizable,
            [
                Assumption::ServersStayUp,
                Assumption::NoDuplication,
                Assumption::ClientPauseAtMost(settings.slack(0).unwrap_or_default()),
            ],
        );
        linearizable.assumes.extend(settings.true_clocks(0));
        let mut promises = vec![Promise::of(Guarantee::GrantExclusion, [])];
        if reports_loss && !self.renews && settings.reply_timeout.is_none() {
            promises.push(linearizable);
        }
        promises.extend(progress);
        promises.extend(settings.mutual_exclusion(&self.memory()));
        promises.extend(settings.unfenced_updates(&self.memory()));
        settings.and_never_wasted(promises.into_iter().map(Promise::unless_deleted).collect())
    }

    fn configured_lease(&self) -> Option<Duration> {
        Some(self.settings.lease)
    }

    fn semantics(&self) -> Semantics {
        Semantics { renews: self.renews, ..Semantics::default() }
    }

    fn is_renewal(&self, message: &RedisMessage) -> bool {
        matches!(message, RedisMessage::Request(request) if request.is_renewal())
    }

    fn imitates_sockets(&self) -> bool {
        self.settings.reply_timeout.is_some()
    }

    fn ordering(&self, message: &RedisMessage) -> Option<u64> {
        let connection = self.settings.ordering(message)?;
        if !self.single_connection {
            return Some(connection);
        }
        let (RedisMessage::Request(RedisRequest { value, .. })
        | RedisMessage::Reply(RedisReply { value, .. })) = message;
        Some(value.owner.incarnation.0.into())
    }

    fn refusal(&self, request: &RedisMessage) -> Option<RedisMessage> {
        self.settings.refusal(request).filter(|_| self.notices_resets())
    }
}
