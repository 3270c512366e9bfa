//! `redlock`: independent servers; the client that has a majority of them owns the lock.
//!
//! The algorithm of "Distributed locks with Redis" (section "The Redlock algorithm"). A client
//! sets the same random value at all servers at once. It has the lock once a majority set it and
//! there is validity left, which counts from before the first request: the lease, minus the time
//! that the requests took, minus a drift. Otherwise it deletes its value *everywhere*, also where
//! it got no answer, waits a random time and tries again.
//!
//! A release is done once a majority deleted the value. It failed if every server answered the
//! first request with "nothing to delete"; in all other cases its outcome is unknown.
//!
//! # What it promises
//!
//! No two owners with a majority at once: each server has one value for a lock, so this is
//! arithmetic. Mutual exclusion among holders, as for [`Ttl`](crate::ttl::Ttl), while pauses
//! and clock rates stay within the margin, and only while servers remember their votes.
//!
//! The document's margin, one percent of the lease and two milliseconds
//! ([`RedisSettings::drift_percent`] of 1), covers clocks that are true within half a percent. Its
//! author argues that the lock is safe as long as processes count five seconds within ten percent
//! (antirez, "Is Redlock safe?", 2016). For that, the margin must be 19 percent or more, since the
//! holder's clock may be slow while the servers' are fast: `1 - 0.9 / 1.1`. The default is 20.
//!
//! # Known flaws
//!
//! - Its value is random, and no token: nothing that it hands out can fence the data. A client that
//!   pauses past its validity, or whose write is delayed past it, overwrites the data of the next
//!   owner (Kleppmann, "How to do distributed locking", 2016).
//! - A wall clock that jumps at one server ends a vote early; if the majority was bare, another
//!   client can get one now (the same).
//! - A server that restarts without its votes gives them again. The document asks for
//!   `fsync=always`, or that it stay away for longer than any lease ([`Redlock::restart_delay`]).
//! - Votes may split so that no client wins; and votes that a client cannot delete block the lock
//!   until they expire. On a network that keeps losing messages there are always such votes, and
//!   with long leases no client gets a majority any more.

use crate::common::Redis;
use crate::common::RedisSettings;
use crate::common::keys::Keys;
use crate::common::message::{RedisMessage, RedisValue};
use locklab_core::family::{CompiledFamily, Draw, Family, ListedLock};
use locklab_core::model::{BorderVisitor, ModelConfig, ModelSize};
use locklab_core::prelude::*;
use locklab_core::text::duration;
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
        }
    }
}

impl Redlock {
    /// Returns the number of servers that are a majority.
    pub fn quorum(&self) -> usize {
        self.servers / 2 + 1
    }

    /// Returns the number of servers that are not needed for a majority.
    fn spare(&self) -> u32 {
        u32::try_from(self.servers - self.quorum()).unwrap_or(u32::MAX)
    }

    /// Returns the number of messages in a hundred that may be lost. A vote whose deletion is lost
    /// blocks the lock for a lease, so this must happen less than once in the ballots that a client
    /// holds in that time. And if more than one message in ten is lost, two servers of two seldom
    /// hear of the same ballot.
    fn most_loss(&self) -> u32 {
        let between = self.settings.waits().shortest;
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

    fn on_servers(protocol: &Redlock, servers: usize) -> Option<Result<Redlock, String>> {
        let wrong = "must be between 1 and 64".to_owned();
        let right = (1..=64).contains(&servers);
        Some(if right { Ok(Redlock { servers, ..*protocol }) } else { Err(wrong) })
    }

    fn unused(_: &Redlock) -> Vec<&'static str> {
        vec!["token", "retries_renewal", "never_expires"]
    }

    fn settled(protocol: Redlock) -> Result<Redlock, (String, String)> {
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
        Redis::new(&self.settings, disk).delayed(self.restart_delay)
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

    fn promises(&self) -> Vec<Promise> {
        let settings = &self.settings;
        let mut progress = settings.progress(self.restart_delay);
        for promise in &mut progress {
            promise.assumes.retain(|one| !matches!(one, Assumption::ServersGoneAtMost(_)));
            promise.assumes.extend([
                Assumption::ServersGoneAtMost(self.spare()),
                Assumption::DelayAtMost(settings.request_timeout / 4),
                Assumption::SyncAtMost(settings.request_timeout / 4),
                Assumption::UsualLossAtMostPercent(self.most_loss()),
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
        if settings.reports_loss && !self.renews {
            promises.push(linearizable);
        }
        promises.extend(progress);
        promises.extend(settings.mutual_exclusion(&self.memory()));
        promises.extend(settings.unfenced_updates(&self.memory()));
        promises.into_iter().map(Promise::unless_deleted).collect()
    }

    fn semantics(&self) -> Semantics {
        Semantics { renews: self.renews, ..Semantics::default() }
    }

    fn is_renewal(&self, message: &RedisMessage) -> bool {
        matches!(message, RedisMessage::Request(request) if request.is_renewal())
    }
}
