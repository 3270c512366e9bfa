//! The promises of the lock services on the log, and their assumptions.

use super::client::products::watch::{LOCK_RETRY_TIME, LOCK_WAIT_TIME};
use super::service::Belief;
use super::settings::RaftSettings;
use super::tolerances::CONTENDERS;
use locklab_contract::contract::{Assumption, Clock, Fencing, Guarantee, Pace, Promise};
use locklab_contract::margin::{Margin, percent};
use std::time::Duration;

impl RaftSettings {
    /// Promises progress in two cases: if owners can crash or be partitioned and there is time for
    /// a session to expire, and with any lease if neither happens.
    ///
    /// A new leader gives each session its full time again. So a session runs out in up to two
    /// leases, one before and one after a change of leader, and never if leaders change before it
    /// does.
    fn progress(&self, servers: usize) -> Vec<Promise> {
        let elections = self.election_timeout * 4;
        if self.reign().is_some_and(|reign| reign < elections / 2) || self.is_mostly_disconnected()
        {
            return Vec::new();
        }
        // A server that is down cannot take the place of one that leaves the configuration, and each stale read waits
        // for it in vain. So does a client whose home it is.
        let needs_all = self.reconfigure_every.is_some() || self.stale_reads || self.home_server;
        let spare = if needs_all { 0 } else { (servers - 1) / 2 };
        let step = self.slowest_renewal_step().min(self.slowest_checkpoint_step());
        if step.is_zero() {
            return Vec::new();
        }
        let link = self.slowest_link().min(step);
        // Whenever the leader is replaced, clients ask once more for what was under way, so the log has
        // twice as much to write.
        let sync = self.slowest_sync().min(step) / if self.reign().is_some() { 2 } else { 1 };
        let validity = self.validity();
        let fair = [
            Assumption::DisksKeepSyncedWrites,
            Assumption::ServersGoneAtMost(u32::try_from(spare).unwrap_or(u32::MAX)),
            Assumption::StorageComesBack,
            Assumption::ClockRateWithinPercent(self.rate_bound()),
            Assumption::HoldAtMost((self.lease / 10).min(validity / 4)),
            // Watchers race for a free lock, so two nearby clients can starve a third.
            Assumption::ClientsAtMost(if self.blocking_queries { 2 } else { CONTENDERS }),
            Assumption::SyncAtMost(sync),
            Assumption::UsualDelayAtMost(link),
            Assumption::UsualLossAtMostPercent(self.tolerated_loss()),
        ];
        let within = |recovery, others: &[Assumption]| {
            Promise::progress(self.pace(recovery), &[&fair, others])
        };
        let undisturbed = [
            Assumption::NoLoss,
            Assumption::NoPartition,
            Assumption::ClientPauseAtMost(validity / 10),
            Assumption::ServerPauseAtMost(self.election_timeout / 5),
            Assumption::DelayAtMost(link),
            Assumption::NoSessionEnded,
        ];
        // A client that backs off can sleep for three times as long as an election or an outage
        // lasted, and its next attempt can hang for half a lease.
        let wakes = self.reconnect_backoff.is_none();
        let start = if wakes { elections } else { elections * 4 + self.lease / 2 };
        let mut promises = vec![within(start, &[&undisturbed, self.no_outage()].concat())];
        let session = self.session_time().longest;
        // A release that fails under a live session blocks the lock for good.
        let releases = self.release_timeout.is_none() || self.blocking_queries;
        if wakes && releases && self.reign().is_none_or(|reign| reign >= session + elections / 2) {
            let sleep = LOCK_RETRY_TIME + LOCK_WAIT_TIME;
            let sleep = if self.blocking_queries { sleep } else { Duration::ZERO };
            let waits = self.lock_delay + sleep + self.reconnect_delay + elections;
            let recovery = session * 2 + waits;
            // A server that never returns is detected only by its silence.
            let failover = if self.sticky_sessions { self.failover_time() } else { Duration::ZERO };
            let detection = self.leader_timeout.unwrap_or_default() + failover;
            if spare > 0 && !detection.is_zero() {
                promises.push(within(recovery, &[Assumption::ServersGoneAtMost(0)]));
            }
            promises.push(within(recovery + detection, &[]));
        }
        promises
    }

    /// Returns the longest delay, and the longest sync, with which a renewal is answered while the
    /// previous one is still valid. Otherwise clients abandon their sessions and open new ones,
    /// which overloads the log for good. A renewal takes four messages and waits for four syncs,
    /// and a third of the time is left for the queue.
    fn slowest_renewal_step(&self) -> Duration {
        match self.belief() {
            Belief::SinceSent => self.validity().saturating_sub(self.renew_every()) / 12,
            // A late reply does not shorten the validity.
            Belief::SinceAnswer(_) | Belief::UntilTold | Belief::UntilUsed => Duration::MAX,
        }
    }

    /// Returns the longest delay, and the longest sync, with which the log takes a checkpoint of
    /// every session in each interval. A batch takes two messages and two syncs.
    fn slowest_checkpoint_step(&self) -> Duration {
        let batch = u32::try_from(self.append_limit).unwrap_or(u32::MAX);
        let step = |every: Duration| every.saturating_mul(batch) / (4 * CONTENDERS);
        self.checkpoint_interval().map_or(Duration::MAX, step)
    }

    /// Returns the percentage of lost messages with which the log keeps up. Each loss stalls a
    /// follower until the next heartbeat, and small batches cannot make up for that.
    fn tolerated_loss(&self) -> u32 {
        u32::try_from(self.append_limit).unwrap_or(u32::MAX).saturating_mul(5).min(MAX_LOSS_PERCENT)
    }

    /// Returns the assumptions of a client that may not get its session back after an outage.
    fn no_outage(&self) -> &'static [Assumption] {
        match self.survives_outages() {
            true => &[],
            false => &[Assumption::ServersStayUp, Assumption::NoPartition, Assumption::NoLoss],
        }
    }

    /// Returns the assumptions under which a client keeps its connection, if it would waste the lock
    /// after an outage: it sleeps before it reconnects, or leaves its session to expire.
    pub(super) fn stays_connected(&self) -> Vec<Assumption> {
        if self.reconnect_backoff.or(self.abandons_after()).is_none() && !self.handshakes {
            return Vec::new();
        }
        vec![
            Assumption::LosslessLinks,
            Assumption::ServersStayUp,
            Assumption::ClientPauseAtMost(self.validity() / 10),
            Assumption::ServerPauseAtMost(self.election_timeout / 5),
            Assumption::DelayAtMost(self.slowest_link()),
        ]
    }

    /// Returns how quickly a lock changes hands after `recovery`. The release goes to the leader,
    /// to a majority and back, and the grant to the next waiter. A client with a very short timeout
    /// does not count as queued.
    fn pace(&self, recovery: Duration) -> Pace {
        let hardly = self.acquire_timeout < self.election_timeout / 2;
        let hops = if self.rechecks_grant { 10 } else { 6 };
        Pace {
            recovery,
            messages: hops + if self.forwards() { 4 } else { 0 },
            repeat: self.request_timeout,
            patience: self.acquire_timeout,
            // A waiter loses its place with its session, which each change of leader may end.
            line: self.reign().is_none() || self.outlives_elections(),
            poll: Some(if hardly { self.election_timeout } else { Duration::ZERO }),
        }
    }

    /// Returns the promises on this many servers. All assume that no server loses a synced write,
    /// because a server that restarts with an empty disk can vote twice.
    pub(super) fn promises(&self, servers: usize) -> Vec<Promise> {
        use Guarantee::{
            Agreement, FencedWrites, GrantExclusion, LeaseKept, Linearizable, NoLostUpdate,
            OwnerServed, TokenOrder,
        };
        let durable = Assumption::DisksKeepSyncedWrites;
        let fenced = Assumption::FencingAtLeast;
        let mut promises: Vec<Promise> = [Agreement, GrantExclusion, TokenOrder, Linearizable]
            .into_iter()
            .map(|guarantee| Promise::of(guarantee, [durable]))
            .collect();
        let kept = Assumption::StorageKeepsWrites;
        promises.extend([
            Promise::of(FencedWrites, [durable, kept, fenced(Fencing::Writes)]),
            Promise::of(OwnerServed, [durable, kept, fenced(Fencing::Writes)]),
            Promise::of(NoLostUpdate, [durable, kept, fenced(Fencing::ReadsAndWrites)]),
        ]);
        if self.counter {
            self.assume_that_counters_last(&mut promises);
        }
        promises.extend(self.progress(servers));
        // A renewal that meets a change of leader has to come again.
        let survives = |reign| reign >= self.lease / 4 && !self.blocking_queries;
        if self.outlives_elections() && self.reign().is_none_or(survives) {
            // With a tick, a late reply also delays the next renewal.
            let is_prompt = self.survives_outages() && self.renewal_tick.is_zero();
            let late = self.lease / if is_prompt { 4 } else { 12 };
            let timely = [
                durable,
                Assumption::ClockRateWithinPercent(0),
                Assumption::ServerPauseAtMost(late),
                Assumption::DelayAtMost(late),
                Assumption::SyncAtMost(self.slowest_sync()),
                Assumption::UsualDelayAtMost(self.slowest_link()),
            ];
            let assumes = [&timely, self.no_outage()].concat();
            promises.push(Promise { guarantee: LeaseKept, assumes });
        }
        promises.extend(match self.belief() {
            Belief::SinceSent => self.held_with_a_margin(),
            Belief::SinceAnswer(_) => self.held_with_late_answers(),
            Belief::UntilTold | Belief::UntilUsed => self.held_while_renewed(),
        });
        promises.iter_mut().for_each(|promise| self.assume_that_sessions_last(promise));
        if self.drops_healthy_sessions() {
            let needs_session = |one: &_| matches!(one, &Assumption::ClockRateWithinPercent(_));
            promises.retain(|promise| !promise.assumes.iter().any(needs_session));
        }
        if !self.token {
            let is_fence = |one: &Assumption| matches!(one, Assumption::FencingAtLeast(_));
            promises.retain(|promise| {
                promise.guarantee != TokenOrder && !promise.assumes.iter().any(is_fence)
            });
        }
        promises
    }

    /// Returns true if a client may lose its session between two renewals without any fault: it gives
    /// the session up, or closes its idle connection and then sleeps for most of the session.
    fn drops_healthy_sessions(&self) -> bool {
        let read_timeout = percent(self.lease, self.read_timeout_percent, 100);
        self.abandons_after().is_some_and(|silence| silence < self.lease)
            || self.closes_idle_connections()
                && read_timeout + self.reconnect_delay > self.lease / 2
    }

    /// Returns true if a waiter sleeps for longer than it stays connected, and so can keep missing its grant.
    fn is_mostly_disconnected(&self) -> bool {
        let read_timeout = percent(self.lease, self.read_timeout_percent, 100);
        self.closes_idle_connections() && self.reconnect_delay > read_timeout
    }

    /// Returns true if a client's read timeout can end between two pings.
    fn closes_idle_connections(&self) -> bool {
        let read_timeout = percent(self.lease, self.read_timeout_percent, 100);
        // A ping and its reply may take a twelfth of the lease each.
        self.handshakes
            && !read_timeout.is_zero()
            && read_timeout < self.renew_every() + self.lease / 6
    }

    /// Narrows the promises that rest on tokens, where these are counters of the locks: none is left if the servers delete
    /// counters by themselves.
    fn assume_that_counters_last(&self, promises: &mut Vec<Promise>) {
        let last = !self.deletes_key && self.reap_every.is_none();
        promises.retain_mut(|promise| match promise.guarantee {
            Guarantee::Agreement | Guarantee::GrantExclusion => true,
            // This promise already assumes that no lock is deleted.
            Guarantee::Linearizable => last,
            _ => {
                promise.assumes.push(Assumption::NoLockDeleted);
                last
            }
        });
    }

    /// Adds the assumptions of a promise that needs sessions to last, which is one that bounds
    /// clock rates. A session ends early if the leader's clock jumps, if an operator ends it, or if
    /// its renewals queue behind other requests. Progress is unaffected, because a client that
    /// loses a lock retries. In a client history, however, the lock seems never to have been
    /// released.
    fn assume_that_sessions_last(&self, promise: &mut Promise) {
        let rates = |one: &Assumption| matches!(one, Assumption::ClockRateWithinPercent(_));
        let lasts = promise.assumes.iter().any(rates);
        if lasts {
            let asks = self.query_every.min(self.request_timeout);
            promise.assumes.push(Assumption::TimeForQuestions(asks));
        }
        if lasts && self.service.rules().expiry == Clock::Wall {
            promise.assumes.push(Assumption::ServerClocksJumpAtMost(Duration::ZERO));
        }
        if lasts && self.checkpoint_interval().is_some() && promise.guarantee != Guarantee::Progress
        {
            // A new leader does not make up for the renewals that were lost with the old one.
            promise.assumes.push(Assumption::ServersStayUp);
        }
        let is_taken_away = match promise.guarantee {
            Guarantee::Progress => false,
            Guarantee::Linearizable => true,
            _ => lasts,
        };
        if is_taken_away {
            promise.assumes.extend([Assumption::NoSessionEnded, Assumption::NoLockDeleted]);
        }
    }

    /// Promises what a holder is sure of whose validity ends before its session can.
    fn held_with_a_margin(&self) -> Vec<Promise> {
        let durable = Assumption::DisksKeepSyncedWrites;
        let both = |(rate, slack): (u32, Duration)| {
            let rate = Assumption::ClockRateWithinPercent(rate);
            let pause = Assumption::ClientPauseAtMost(slack);
            // Without a fence, the slack must also cover the delay of the last write.
            let unfenced = [
                durable,
                rate,
                Assumption::ClientPauseAtMost(slack / 2),
                Assumption::DelayAtMost(slack / 2),
                Assumption::NoLoss,
                Assumption::NoPartition,
            ];
            let unfenced = Promise::of(Guarantee::NoLostUpdate, unfenced);
            [Promise::of(Guarantee::MutualExclusion, [durable, rate, pause]), unfenced]
        };
        self.margin().trade().flat_map(both).collect()
    }

    /// Returns the assumptions under which a renewal is answered in time. A client that gets no
    /// reply closes its session, so the next owner need not wait for the rest of the lease, while
    /// the previous owner's write may still be in flight.
    fn servers_answer(&self) -> [Assumption; 3] {
        [
            Assumption::ServersStayUp,
            Assumption::ServerPauseAtMost(self.lease / 12),
            Assumption::SyncAtMost(self.slowest_sync()),
        ]
    }

    /// Promises what a holder is sure of whose validity begins with an answer: what the lease leaves must cover the
    /// way of the answer, a pause before it is taken in, and one at the end.
    fn held_with_late_answers(&self) -> Vec<Promise> {
        let durable = Assumption::DisksKeepSyncedWrites;
        let validity = self.validity() + self.service.rules().client_late;
        let margin = Margin { validity, lease: self.session_time().shortest };
        let both = |(rate, slack): (u32, Duration)| {
            let within = |share: Duration| {
                [
                    durable,
                    Assumption::ClockRateWithinPercent(rate),
                    Assumption::ClientPauseAtMost(share),
                    Assumption::DelayAtMost(share),
                    // A server that is cut off from the leader may still answer the client, where clients ask any.
                    Assumption::NoPartition,
                ]
            };
            // Without a fence, the slack must also cover the delay of the last write.
            let mut unfenced = Promise::of(Guarantee::NoLostUpdate, within(slack / 4));
            unfenced.assumes.push(Assumption::NoLoss);
            unfenced.assumes.extend(self.servers_answer());
            let mut exclusion = Promise::of(Guarantee::MutualExclusion, within(slack / 3));
            if self.sticky_sessions {
                // A server answers a ping before the leader has renewed the session.
                exclusion.assumes.push(Assumption::NoLoss);
                exclusion.assumes.extend(self.servers_answer());
            }
            [exclusion, unfenced]
        };
        if self.sticky_sessions && self.lease < self.heartbeat * 20 {
            // The wait for the leader's next heartbeat can use up the margin.
            return Vec::new();
        }
        let promises: Vec<Promise> =
            margin.trade().filter(|(_, slack)| !slack.is_zero()).flat_map(both).collect();
        if promises.is_empty() { self.held_while_renewed() } else { promises }
    }

    /// Promises what a holder is sure of that finds out when it is too late: it must not lose its session at all.
    ///
    /// Two renewals reach the log at most half a lease apart, a pause of the client, two delays and a pause of the
    /// leader later. With clocks that are true within ten percent, and a twelfth of the lease for each of these,
    /// that is `1/2 / 0.9 + 4/12 = 0.89` of a session that takes `1 / 1.1 = 0.91` of a lease. A new leader gives
    /// the session its full time again.
    fn held_while_renewed(&self) -> Vec<Promise> {
        if !self.outlives_elections() {
            return Vec::new();
        }
        let twelfth = self.lease / 12;
        // A holder with a blocking query releases its lock at an election, perhaps with a write in flight.
        let server_pause =
            if self.blocking_queries { twelfth.min(self.election_timeout / 5) } else { twelfth };
        let mut renewed = vec![
            Assumption::DisksKeepSyncedWrites,
            Assumption::NoPartition,
            Assumption::NoLoss,
            Assumption::ClientPauseAtMost(twelfth),
            Assumption::ServerPauseAtMost(server_pause),
            Assumption::DelayAtMost(twelfth.min(self.slowest_link())),
            Assumption::SyncAtMost(self.slowest_sync()),
            Assumption::ClockRateWithinPercent(10),
            Assumption::ClientsAtMost(CONTENDERS),
        ];
        if !self.survives_outages() {
            renewed.push(Assumption::ServersStayUp);
        }
        [Guarantee::MutualExclusion, Guarantee::NoLostUpdate]
            .map(|guarantee| Promise { guarantee, assumes: renewed.clone() })
            .into()
    }
}

/// The percentage of messages that may be lost without deposing leaders.
const MAX_LOSS_PERCENT: u32 = 20;

#[cfg(test)]
mod tests;
