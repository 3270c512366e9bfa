//! The promises that follow from the settings of a lock on Redis-like servers.

use super::{RedisSettings, SyncPolicy};
use locklab_contract::contract::{Assumption, Clock, Fencing, Guarantee, Pace, Promise, Promises};
use std::time::Duration;

/// The number of clients that may poll for one lock and still all get it soon enough.
const CONTENDERS: u32 = 5;

/// The maximum message delay if clients poll at random, so that the next owner is random.
const MAX_CONTENDED_DELAY: Duration = Duration::from_millis(50);

impl RedisSettings {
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
    /// wall clocks, that the servers' are set by no more than `jump`.
    fn clocks(&self, rate: u32, jump: Duration) -> Vec<Assumption> {
        let mut assumes = vec![Assumption::ClockRateWithinPercent(rate)];
        if self.expiry == Clock::Wall {
            assumes.push(Assumption::ServerClocksJumpAtMost(jump));
        }
        assumes
    }

    /// Promises a guarantee for a holder that never learns of a loss: its critical section, with
    /// all pauses and round trips, must end well within the lease.
    pub(crate) fn while_sections_are_short(
        &self,
        guarantee: Guarantee,
        others: &[Assumption],
    ) -> Promise {
        let mut assumes = vec![
            Assumption::HoldAtMost(self.lease / 4),
            Assumption::ClientPauseAtMost(self.lease / 100),
            Assumption::ServerPauseAtMost(self.lease / 100),
            Assumption::DelayAtMost(self.lease / 40),
            Assumption::NoLoss,
            Assumption::NoPartition,
            Assumption::StorageComesBack,
            Assumption::StorageKeepsWrites,
            Assumption::ServersStayUp,
        ];
        assumes.extend(self.true_clocks(10));
        assumes.extend_from_slice(others);
        assumes.sort_unstable();
        assumes.dedup();
        Promise { guarantee, assumes }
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
        if !self.reports_loss {
            return vec![self.while_sections_are_short(guarantee, others)];
        }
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
        if !self.reports_loss {
            return vec![self.while_sections_are_short(Guarantee::NoLostUpdate, memory)];
        }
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
        if self.never_expires {
            let exclusion =
                Promise { guarantee: Guarantee::MutualExclusion, assumes: self.memory() };
            return vec![Promise::of(Guarantee::GrantExclusion, []), exclusion];
        }
        let mut promises = vec![Promise::of(Guarantee::GrantExclusion, []), self.linearizable()];
        // A renewal is sent after a third of the lease, and helps if it is answered before the
        // validity ends.
        let renewal = if renews { self.lease / 3 } else { Duration::ZERO };
        let left = self.validity().saturating_sub(renewal);
        if !left.is_zero() && self.renews_promptly() {
            promises.push(self.lease_kept(left, renews));
        }
        promises.extend(self.progress(Duration::ZERO));
        promises.extend(self.fenced());
        promises.extend(self.mutual_exclusion(&self.memory()));
        promises.extend(self.unfenced_updates(&self.memory()));
        promises
    }

    /// Promises that leases are kept. The server's clock must not be fast, and the server must not
    /// be down or paused when a renewal is due. A renewal takes two messages, or four with a
    /// replica, in the time that is `left`.
    pub(crate) fn lease_kept(&self, left: Duration, renews: bool) -> Promise {
        let pause = (self.lease / 4).min(left / 3);
        // Each copy of a renewal is synced too, so the queue grows without bound if copies arrive
        // faster.
        let sync = if renews { (pause / 4).min(self.request_timeout / 8) } else { pause / 4 };
        let mut assumes = self.true_clocks(0);
        assumes.extend([
            Assumption::ServersStayUp,
            Assumption::ServerPauseAtMost(pause),
            // A renewal queues behind other requests, each with its sync.
            Assumption::SyncAtMost(sync),
            Assumption::UsualDelayAtMost((self.lease / 10).min(left / 4)),
        ]);
        assumes.extend(self.memory());
        assumes.sort_unstable();
        assumes.dedup();
        Promise { guarantee: Guarantee::LeaseKept, assumes }
    }

    /// Promises progress in three cases. Owners may crash or be partitioned, if there is time for a
    /// lease to expire. Wall clocks may also jump, although a backward jump prolongs a crashed
    /// owner's lease. If neither happens, any lease will do. `more` is additional time that the
    /// servers may take.
    ///
    /// Clients poll at random, which is fair enough for a few clients and short holds. A reply must
    /// arrive while the client waits for it and can use it, after four messages if a replica must
    /// acknowledge the grant. A section, with the six messages of a client that has the lock, must
    /// end within the validity: the lock of a client that gave up its work is taken until the lease
    /// ends.
    pub(crate) fn progress(&self, more: Duration) -> Vec<Promise> {
        let validity = self.validity();
        let usable = self.reply_wait().min(validity);
        if usable.is_zero() || self.retry_every.is_some() {
            // No client could use a grant, or clients may poll in lockstep and starve each other.
            return Vec::new();
        }
        let more = more.saturating_add(self.error_backoff.unwrap_or_default());
        let swift = (self.reply_wait() / 4).min(validity / 10).min(MAX_CONTENDED_DELAY);
        let fair = [
            Assumption::ClientsAtMost(CONTENDERS),
            Assumption::HoldAtMost((self.lease / 10).min(validity / 4)),
            Assumption::UsualDelayAtMost(swift),
            Assumption::UsualLossAtMostPercent(self.max_loss_percent()),
            Assumption::SyncAtMost((usable / 16).min(MAX_CONTENDED_DELAY)),
            Assumption::ServersGoneAtMost(0),
            Assumption::StorageComesBack,
        ];
        let within = |recovery, jump, others: &[Assumption]| {
            let clocks = self.clocks(self.rate_bound(), jump);
            Promise::progress(self.pace(recovery), &[&fair, &clocks, others])
        };
        let brief = self.reply_timeout.map_or(usable, |timeout| timeout.min(usable)) / 10;
        let mut undisturbed = vec![
            Assumption::NoLoss,
            Assumption::NoPartition,
            Assumption::ClientPauseAtMost(brief),
            Assumption::ServerPauseAtMost(brief),
            Assumption::DelayAtMost(brief),
        ];
        undisturbed.extend(self.reply_timeout.map(|_| Assumption::ServersStayUp));
        // A server that executes every copy can set the key again after its release.
        if !self.deletes_orphans && self.reply_timeout.is_none() {
            undisturbed.push(Assumption::NoDuplication);
        }
        // Without cleanup, each acquire that fails can block the lock for another lease.
        let no_orphans: &[Assumption] = if self.deletes_orphans { &[] } else { &undisturbed };
        let leased = self.lease.saturating_add(self.lock_delay).saturating_add(more);
        let mut promises = vec![within(leased, Duration::ZERO, no_orphans)];
        if self.expiry == Clock::Wall {
            promises.push(within(leased.saturating_add(self.lease), self.lease, no_orphans));
        }
        promises.push(within(more, Duration::ZERO, &undisturbed));
        promises
    }

    /// Adds the promise that the lock is never wasted, if a client deletes the keys that it abandons.
    /// It sends each such deletion once.
    pub(crate) fn and_never_wasted(&self, promises: Vec<Promise>) -> Vec<Promise> {
        // An acquire can then time out with its request in flight, even without a fault.
        if !self.deletes_orphans && self.reply_timeout.is_none() {
            return promises;
        }
        let mut assumes = vec![Assumption::LosslessLinks, Assumption::ServersStayUp];
        let brief = self.reply_timeout.map_or(self.validity(), |it| it.min(self.validity())) / 10;
        // A driver does not read a late grant, and only a token tells a new grant from a lost one.
        if self.reply_timeout.is_some() || !self.has_token() {
            assumes.extend([
                Assumption::NoDuplication,
                Assumption::ClientPauseAtMost(brief),
                Assumption::ServerPauseAtMost(brief),
                Assumption::DelayAtMost(brief),
            ]);
        }
        promises.and_never_wasted(&assumes)
    }

    /// Returns how long an acquire waits for its first reply, at least.
    fn reply_wait(&self) -> Duration {
        self.reply_timeout
            .filter(|_| self.acquire_timeout.is_zero())
            .unwrap_or(self.acquire_timeout)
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
    fn max_loss_percent(&self) -> u32 {
        let copies = self.reply_wait().as_nanos() / self.request_timeout.as_nanos().max(1);
        4 + u32::try_from(copies * 4).unwrap_or(u32::MAX).min(16)
    }

    /// Promises linearizability if no message is duplicated. A client whose release arrives twice
    /// may see its success as a failure.
    fn linearizable(&self) -> Promise {
        let mut assumes = vec![Assumption::NoDuplication];
        assumes.extend(self.memory());
        Promise { guarantee: Guarantee::Linearizable, assumes }
    }

    /// Narrows the promises that need a release to free the lock, if holds can leak. A client that
    /// has leaked one keeps the lock for as long as it acquires it again within each lease.
    pub(crate) fn unless_holds_leak(&self, mut promise: Promise) -> Promise {
        let needs_release =
            matches!(promise.guarantee, Guarantee::Progress | Guarantee::Linearizable);
        if let Some(timeout) = self.reply_timeout.filter(|_| self.counts_holds && needs_release) {
            let share = timeout / 16;
            promise.assumes.extend([
                Assumption::ServersStayUp,
                Assumption::NoPartition,
                Assumption::NoLoss,
                Assumption::ServerPauseAtMost(share),
                Assumption::DelayAtMost(share),
                Assumption::ClientPauseAtMost(share),
            ]);
            promise.assumes.sort_unstable();
            // Of two bounds of one kind, the first is the tighter.
            promise.assumes.dedup_by_key(|assumption| std::mem::discriminant(assumption));
        }
        promise
    }

    /// Iterates over pairs of a rate and a share of the slack that it leaves, best clocks first.
    fn trade(&self, shares: u32) -> impl Iterator<Item = (u32, Duration)> + '_ {
        self.margin().trade().map(move |(rate, slack)| (rate, slack / shares))
    }

    /// Returns the promises of a lock with durable tokens about data behind a fence.
    pub(crate) fn fenced(&self) -> Vec<Promise> {
        if !self.has_token() {
            return Vec::new();
        }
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
