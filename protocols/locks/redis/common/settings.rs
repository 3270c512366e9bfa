//! The settings that the locks on such servers share, and the promises that follow from them.

use super::backoff::{Backoff, Wait};
use locklab_core::contract::{Assumption, Clock, Fencing, Guarantee, Pace, Promise, Span};
use locklab_core::family::{Draw, DrawnValues};
use locklab_core::margin::{Margin, check_validity, percent};
use locklab_core::model::TICK;
use locklab_core::text::duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The part of the margin that is the same for every lease: Redis expires keys to the millisecond.
const ROUNDING: Duration = Duration::from_millis(2);

/// The number of clients that may poll for one lock and still all get it soon enough.
const CONTENDERS: u32 = 5;

/// The time that a message may take where clients poll at random, and chance picks the next owner.
const SWIFT: Duration = Duration::from_millis(50);

/// The settings of a lock with a lease.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize, JsonSchema,
)]
pub struct RedisSettings {
    /// The time for which a server keeps a lock for its owner.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "1ms", "most" = "365days"))]
    pub lease: Duration,
    /// The time for which a server grants a lock to no client after its lease ran out, by the clock
    /// of the lease; a lock that was released is free at once. It gives the last messages of a
    /// vanished owner time to arrive (Burrows, "The Chubby lock service", OSDI 2006, section 2.4;
    /// Consul's sessions). Redis has none: zero.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days", "read_by" = "servers"))]
    pub lock_delay: Duration,
    /// The part of the lease that a client does not use, in percent, in case clocks drift.
    #[schemars(range(min = 0, max = 99))]
    #[schemars(extend("read_by" = "clients"))]
    pub drift_percent: u32,
    /// The server's clock by which leases run out.
    #[schemars(extend("read_by" = "servers"))]
    pub expiry: Clock,
    /// The moment at which a server's writes become durable.
    #[schemars(extend("read_by" = "servers"))]
    pub persist: SyncPolicy,
    /// The time without success after which a client refuses an acquire.
    #[serde(with = "duration")]
    #[schemars(with = "String", extend("least" = "0s", "most" = "365days", "read_by" = "clients"))]
    pub acquire_timeout: Duration,
    /// The time without an answer after which a client reports a release as unknown.
    #[schemars(skip)]
    pub release_timeout: Duration,
    /// The time without an answer after which a client repeats a request.
    #[schemars(skip)]
    pub request_timeout: Duration,
    /// The way in which the waits of a client follow each other, before it asks again for a lock that is taken.
    #[schemars(extend("read_by" = "clients"))]
    pub backoff: Backoff,
    /// The time that a client waits before it asks again for the first time.
    #[schemars(skip)]
    pub retry: Span,
}

/// The moment at which a server's writes become durable.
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
    /// Before the answer leaves (`appendfsync always`).
    #[default]
    Always,
    /// Once a second (`appendfsync everysec`): a power failure takes the last second.
    EverySecond,
    /// Not at all (`appendonly no`, and no snapshots): a restart forgets everything.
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
        }
    }
}

impl RedisSettings {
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

    /// Returns settings for a timed search, with a lease of this many ticks, of which this many
    /// percent are margin. Leases end by the usual clock, the wall clock. Nothing is written to
    /// disk, because no server crashes there.
    pub fn of_ticks(lease: u32, margin_percent: u32) -> Self {
        Self {
            lease: TICK * lease,
            drift_percent: margin_percent,
            persist: SyncPolicy::Never,
            ..Self::default()
        }
    }

    /// Returns the time for which a client relies on a lease, by its own monotonic clock, from the
    /// moment at which it sent the request: `lease - lease * drift_percent % - 2 ms`.
    pub fn validity(&self) -> Duration {
        let usable = percent(self.lease, 100_u32.saturating_sub(self.drift_percent), 100);
        usable.saturating_sub(ROUNDING)
    }

    /// Refuses a lease that leaves a client no validity to rely on.
    pub(crate) fn check(&self) -> Result<(), (String, String)> {
        check_validity(self.lease, self.validity())
    }

    /// Returns the true time between the end of the validity and the end of the lease if the
    /// holder's clock is slow and the server's is fast by `rate` percent; `None` if the lease may
    /// end first.
    pub fn slack(&self, rate: u32) -> Option<Duration> {
        self.margin().slack(rate)
    }

    /// Returns the largest error of clock rates, in percent, that the margin covers: 11 for the
    /// default of 20 percent of drift, 10 for 19, and 0 for Redlock's own 1 percent.
    pub fn rate_bound(&self) -> u32 {
        self.margin().rate_bound()
    }

    fn margin(&self) -> Margin {
        Margin::documented(self.lease, self.drift_percent, ROUNDING)
    }

    /// Returns the true time that the lock delay takes at least, if the server's clock is fast by
    /// `rate` percent.
    fn blocked(&self, rate: u32) -> Duration {
        percent(self.lock_delay, 100, 100 + rate)
    }

    /// Returns the wait before the next attempt, after so many refusals before this one.
    pub(crate) fn wait(&self, refusals: u32) -> Wait {
        self.backoff.wait(self.retry, refusals)
    }

    /// Returns the range of waits after many refusals.
    pub(crate) fn waits(&self) -> Span {
        self.backoff.range(self.retry)
    }

    /// Returns the assumptions under which servers remember their answers.
    pub(crate) fn memory(&self) -> Vec<Assumption> {
        match self.persist {
            SyncPolicy::Always => vec![Assumption::DisksKeepSyncedWrites],
            SyncPolicy::EverySecond => {
                vec![Assumption::DisksKeepSyncedWrites, Assumption::DisksKeepUnsyncedWrites]
            }
            SyncPolicy::Never => vec![Assumption::ServersStayUp],
        }
    }

    /// Returns the assumptions under which leases run for their full length.
    pub(crate) fn true_clocks(&self, rate: u32) -> Vec<Assumption> {
        self.clocks(rate, Duration::ZERO)
    }

    /// Returns the assumption that clock rates are true within `rate` percent and, if leases end by
    /// wall clocks, that those are set by no more than `jump`.
    fn clocks(&self, rate: u32, jump: Duration) -> Vec<Assumption> {
        let mut assumes = vec![Assumption::ClockRateWithinPercent(rate)];
        if self.expiry == Clock::Wall {
            assumes.push(Assumption::ClocksJumpAtMost(jump));
        }
        assumes
    }

    /// Promises mutual exclusion while a holder learns of the end of its validity before the next
    /// client is granted the lock: the better the clocks, the longer a pause may be, and a lock
    /// delay adds to it. `memory` are the assumptions under which the servers forget nothing.
    pub(crate) fn mutual_exclusion(&self, memory: &[Assumption]) -> Vec<Promise> {
        let covered = |(rate, slack)| (rate, slack + self.blocked(rate));
        self.paused_at_most(Guarantee::MutualExclusion, self.trade(1).map(covered), memory)
    }

    /// Promises a guarantee while no holder relies on a lease that has ended, at three points of
    /// the trade between clocks and pauses.
    pub(crate) fn while_valid(&self, guarantee: Guarantee, others: &[Assumption]) -> Vec<Promise> {
        self.paused_at_most(guarantee, self.trade(1), others)
    }

    /// Promises a guarantee while no client pauses for longer than this, for each rate of clocks.
    fn paused_at_most(
        &self,
        guarantee: Guarantee,
        points: impl Iterator<Item = (u32, Duration)>,
        others: &[Assumption],
    ) -> Vec<Promise> {
        let at = |(rate, pause)| {
            let mut assumes = vec![Assumption::ClientPauseAtMost(pause)];
            assumes.extend(self.true_clocks(rate));
            assumes.extend_from_slice(others);
            Promise { guarantee, assumes }
        };
        points.map(at).collect()
    }

    /// Promises that no update is lost without a fence: the rest of the lease and the lock delay
    /// must cover a pause, and also the delay of the last write. A lost write is sent again, so no
    /// message may be lost.
    pub(crate) fn unfenced_updates(&self, memory: &[Assumption]) -> Vec<Promise> {
        let at = |(rate, half)| {
            let mut assumes = vec![
                Assumption::ClientPauseAtMost(half),
                Assumption::DelayAtMost(half + self.blocked(rate)),
                Assumption::NoLoss,
                Assumption::NoPartition,
            ];
            assumes.extend(self.true_clocks(rate));
            assumes.extend_from_slice(memory);
            Promise { guarantee: Guarantee::NoLostUpdate, assumes }
        };
        self.trade(2).map(at).collect()
    }

    /// Returns the promises of a lock on one server that compares owners and counts tokens, and
    /// whose clients watch their validity; they may renew it.
    pub(crate) fn one_server(&self, renews: bool) -> Vec<Promise> {
        let mut promises = vec![Promise::of(Guarantee::GrantExclusion, []), self.linearizable()];
        // A renewal is sent after a third of the lease, and helps if it is answered before the validity
        // is over.
        let renewal = if renews { self.lease / 3 } else { Duration::ZERO };
        let left = self.validity().saturating_sub(renewal);
        if !left.is_zero() {
            promises.push(self.lease_kept(left, renews));
        }
        promises.extend(self.progress(Duration::ZERO));
        promises.extend(self.fenced());
        promises.extend(self.mutual_exclusion(&self.memory()));
        promises.extend(self.unfenced_updates(&self.memory()));
        promises
    }

    /// Promises that leases are kept. A server whose clock is fast ends them early by true time, so
    /// its clock must be true; and one that is down or paused while a lease runs out hears no
    /// renewal. That takes two messages, or four if a replica must hear of it, in the time that is
    /// `left` for it.
    pub(crate) fn lease_kept(&self, left: Duration, renews: bool) -> Promise {
        let pause = (self.lease / 4).min(left / 3);
        // Each copy of a renewal is synced, too: where copies come faster than that, the line never ends.
        let sync = if renews { (pause / 4).min(self.request_timeout / 8) } else { pause / 4 };
        let mut assumes = self.true_clocks(0);
        assumes.extend([
            Assumption::ServersStayUp,
            Assumption::ServerPauseAtMost(pause),
            // A renewal stands in line behind what others ask for, each with its sync.
            Assumption::SyncAtMost(sync),
            Assumption::UsualDelayAtMost((self.lease / 10).min(left / 4)),
        ]);
        assumes.extend(self.memory());
        assumes.sort_unstable();
        assumes.dedup();
        Promise { guarantee: Guarantee::LeaseKept, assumes }
    }

    /// Promises progress, in three ways: while owners may die or lose touch, if there is time for a
    /// lease to run out; while wall clocks are set as well, for one that was set back prolongs the lease
    /// of a dead owner by as much; and while nothing of that kind happens, whatever the lease is.
    /// `more` is the time that servers may take besides.
    ///
    /// Clients poll at random, which is fair enough for a few clients and short holds. An answer must
    /// come while the client waits for it and can use it, after four messages if a replica must hear of
    /// a grant. A section, with the six messages of a client that has the lock, must be over before the
    /// validity is: the lock of a client that gave up its work is taken until the lease ends.
    pub(crate) fn progress(&self, more: Duration) -> Vec<Promise> {
        let validity = self.validity();
        let usable = self.acquire_timeout.min(validity);
        if usable.is_zero() {
            // No client could use a grant.
            return Vec::new();
        }
        let swift = (self.acquire_timeout / 4).min(validity / 10).min(SWIFT);
        let fair = [
            Assumption::ClientsAtMost(CONTENDERS),
            Assumption::HoldAtMost((self.lease / 10).min(validity / 4)),
            Assumption::UsualDelayAtMost(swift),
            Assumption::UsualLossAtMostPercent(self.most_loss()),
            Assumption::SyncAtMost((usable / 16).min(SWIFT)),
            Assumption::ServersGoneAtMost(0),
            Assumption::StorageComesBack,
        ];
        let within = |recovery, jump, others: &[Assumption]| {
            let clocks = self.clocks(self.rate_bound(), jump);
            Promise::progress(self.pace(recovery), &[&fair, &clocks, others])
        };
        let undisturbed = [
            Assumption::NoLoss,
            Assumption::NoPartition,
            Assumption::ClientPauseAtMost(usable / 10),
            Assumption::ServerPauseAtMost(usable / 10),
            Assumption::DelayAtMost(usable / 10),
        ];
        let leased = self.lease.saturating_add(self.lock_delay).saturating_add(more);
        let mut promises = vec![within(leased, Duration::ZERO, &[])];
        if self.expiry == Clock::Wall {
            promises.push(within(leased.saturating_add(self.lease), self.lease, &[]));
        }
        promises.push(within(more, Duration::ZERO, &undisturbed));
        promises
    }

    /// Returns how quickly a lock comes free after `recovery`, and changes hands: a client deletes its
    /// key, and another one asks again.
    fn pace(&self, recovery: Duration) -> Pace {
        Pace {
            recovery,
            messages: 4,
            repeat: self.request_timeout,
            patience: self.acquire_timeout,
            line: false,
            poll: Some(self.waits().longest),
        }
    }

    /// Returns the number of messages in a hundred that may be lost. If the answer to the last copy
    /// of a request is lost, and then the deletion of the key, the lock is taken until the lease ends:
    /// the fewer copies a client sends, the more often.
    fn most_loss(&self) -> u32 {
        let copies = self.acquire_timeout.as_nanos() / self.request_timeout.as_nanos().max(1);
        4 + u32::try_from(copies * 4).unwrap_or(u32::MAX).min(16)
    }

    /// Promises linearizability while no message is doubled: a client whose release arrives twice
    /// may hear of its own success as a failure.
    fn linearizable(&self) -> Promise {
        let mut assumes = vec![Assumption::NoDuplication];
        assumes.extend(self.memory());
        Promise { guarantee: Guarantee::Linearizable, assumes }
    }

    /// Iterates over pairs of a rate and a share of the slack that it leaves, best clocks first.
    fn trade(&self, shares: u32) -> impl Iterator<Item = (u32, Duration)> + '_ {
        self.margin().trade().map(move |(rate, slack)| (rate, slack / shares))
    }

    /// Returns the promises of a lock with durable tokens about data behind a fence.
    pub(crate) fn fenced(&self) -> Vec<Promise> {
        let with = |guarantee, fencing: Option<Fencing>| {
            let mut assumes = self.memory();
            if let Some(fencing) = fencing {
                assumes
                    .extend([Assumption::FencingAtLeast(fencing), Assumption::StorageKeepsWrites]);
            }
            Promise { guarantee, assumes }
        };
        vec![
            with(Guarantee::TokenOrder, None),
            with(Guarantee::FencedWrites, Some(Fencing::Writes)),
            with(Guarantee::OwnerServed, Some(Fencing::Writes)),
            with(Guarantee::NoLostUpdate, Some(Fencing::ReadsAndWrites)),
        ]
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
    fn the_margin_of_the_document_covers_no_whole_percent() {
        let settings = RedisSettings { drift_percent: 1, ..RedisSettings::default() };
        assert_eq!(settings.validity(), Duration::from_millis(9_898));
        assert_eq!(settings.rate_bound(), 0);
    }
}
