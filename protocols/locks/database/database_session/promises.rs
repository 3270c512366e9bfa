//! The promises of locks that last as long as their session.

use super::connection::{MAX_BACKOFF, keep_alive};
use super::pair::SILENCE;
use super::{DatabaseLock, Standby, StatementResult};
use locklab_contract::contract::Pace;
use locklab_contract::prelude::*;

/// The longest outage after which Linux still retransmits, rounded down.
const MAX_OUTAGE: Assumption = Assumption::OutageAtMost(Duration::from_secs(800));

/// Returns the longest pause during which a node cannot miss all of its peer's probes.
fn tolerated_pause(keepalive: Duration) -> Duration {
    (keepalive - keep_alive(keepalive).idle) * 3 / 4
}

impl DatabaseLock {
    /// Returns the keep-alive time against which delays are measured, if either end has one.
    fn shortest_keepalive(&self) -> Option<Duration> {
        self.keepalive.into_iter().chain(self.client_keepalive).min()
    }

    /// Returns the assumptions under which a session lasts until its client ends it.
    fn lasting_session(&self) -> Vec<Assumption> {
        let mut assumes = vec![
            Assumption::ServersStayUp,
            Assumption::NoReset,
            Assumption::NoSessionEnded,
            MAX_OUTAGE,
        ];
        assumes.extend(self.no_failover().into_iter().skip(1));
        if self.rolls_back(StatementResult::Deadlocked) {
            // A deadlock victim loses its transaction's other locks.
            assumes.push(Assumption::OneLockAtATime);
        }
        assumes.extend(self.keepalive.map(tolerated_pause).map(Assumption::ClientPauseAtMost));
        assumes
            .extend(self.client_keepalive.map(tolerated_pause).map(Assumption::ServerPauseAtMost));
        if self.shortest_keepalive().is_some() {
            assumes.extend([Assumption::NoPartition, Assumption::NoLoss]);
        }
        if let Some(timeout) = self.idle_timeout {
            // The session is idle for the whole critical section.
            assumes.extend([
                Assumption::HoldAtMost(timeout / 4),
                Assumption::ClientPauseAtMost(timeout / 100),
                Assumption::ServerPauseAtMost(timeout / 100),
                Assumption::DelayAtMost(timeout / 40),
                Assumption::ClockRateWithinPercent(10),
                Assumption::NoPartition,
                Assumption::NoLoss,
                Assumption::StorageComesBack,
                Assumption::StorageKeepsWrites,
            ]);
        }
        assumes
    }

    /// Returns the assumptions under which a standby always hears from its primary in time, and a client from its server.
    fn no_failover(&self) -> Vec<Assumption> {
        let short = SILENCE / 10;
        let assumes = [
            Assumption::ServersStayUp,
            Assumption::NoPartition,
            Assumption::NoLoss,
            Assumption::ServerPauseAtMost(short),
            Assumption::DelayAtMost(short),
            Assumption::SyncAtMost(short),
            Assumption::ClockRateWithinPercent(10),
        ];
        assumes.into_iter().filter(|_| self.is_pair()).collect()
    }

    /// Returns the promises of progress: one for each set of failures from which it recovers.
    fn progress(&self) -> Vec<Promise> {
        let pace = Pace {
            recovery: MAX_BACKOFF * 2 + if self.is_pair() { SILENCE * 3 } else { Duration::ZERO },
            messages: 3,
            repeat: MAX_BACKOFF,
            patience: self.acquire_timeout,
            line: !self.random_order,
            poll: None,
        };
        let mut assumes = vec![
            // One lock at a time: of two clients that each wait for the other's, one is refused, and may ask again at once.
            Assumption::HoldAtMost(Duration::from_secs(60)),
            Assumption::ServersGoneAtMost(0),
            Assumption::StorageComesBack,
        ];
        if self.is_pair() {
            // After the faults, one server may have to learn that the other one leads.
            let usual = SILENCE / 10;
            assumes.extend([
                Assumption::UsualDelayAtMost(usual),
                Assumption::UsualLossAtMostPercent(10),
                Assumption::SyncAtMost(usual),
                Assumption::ClockRateWithinPercent(20),
            ]);
        }
        if let Some(keepalive) = self.shortest_keepalive() {
            // A connection must last for as long as it takes to use it.
            assumes.extend([
                Assumption::UsualDelayAtMost(keepalive / 16),
                Assumption::UsualLossAtMostPercent(10),
                Assumption::SyncAtMost(keepalive / 16),
                Assumption::ClockRateWithinPercent(20),
            ]);
        }
        // A session hangs if its client vanishes, and a blocked client if its server does. Either
        // also hangs if the other end's close does not reach it. Only keep-alive ends such a wait.
        let connected = [Assumption::ClientsStayUp, Assumption::ServersStayUp, Assumption::NoReset];
        let delivered = if self.is_pair() {
            self.no_failover().split_off(1)
        } else {
            vec![Assumption::NoPartition, Assumption::NoLoss]
        };
        let mut promises = vec![Promise::progress(pace, &[&assumes, &connected, &delivered])];
        if self.shortest_keepalive().is_none() && !self.is_pair() {
            let never_closed = [Assumption::NoSessionEnded, MAX_OUTAGE];
            promises.push(Promise::progress(pace, &[&assumes, &connected, &never_closed]));
        }
        if let Some((server, client)) = self.keepalive.zip(self.client_keepalive) {
            let pace = Pace { recovery: pace.recovery + server.max(client) * 5 / 4, ..pace };
            // A standby that forgets its promotion waits for a primary that has stepped down.
            assumes.extend(self.is_pair().then_some(Assumption::DisksKeepSyncedWrites));
            promises.push(Promise::progress(pace, &[&assumes]));
        }
        promises
    }

    /// Returns what these locks promise, and under which assumptions.
    pub(super) fn all_promises(&self) -> Vec<Promise> {
        if self.shares_sessions() || self.nodes > 1 {
            return Vec::new();
        }
        let disks = Assumption::DisksKeepSyncedWrites;
        let data = Assumption::StorageKeepsWrites;
        let lasting = |guarantee| Promise { guarantee, assumes: self.lasting_session() };
        let mut promises = vec![
            Promise { guarantee: Guarantee::GrantExclusion, assumes: self.no_failover() },
            lasting(Guarantee::MutualExclusion),
            lasting(Guarantee::LeaseKept),
            lasting(Guarantee::Linearizable),
        ];
        if self.counter {
            // What a standby has not received when it takes over is lost, and the same tokens come again.
            let may_lag = self.standby == Standby::Asynchronous || self.is_semi_synchronous();
            let kept = if may_lag { self.no_failover() } else { Vec::new() };
            let with = |guarantee, assumes: &[Assumption]| {
                let assumes = [disks].iter().chain(assumes).chain(&kept).copied().collect();
                Promise { guarantee, assumes }
            };
            let protects_reads = match self.storage_fencing(Fencing::Writes) {
                Fencing::ReadsAndWrites => Fencing::Writes,
                _ => Fencing::ReadsAndWrites,
            };
            let fenced = |min| [data, Assumption::FencingAtLeast(min)];
            promises.extend([
                with(Guarantee::TokenOrder, &[]),
                with(Guarantee::FencedWrites, &fenced(Fencing::Writes)),
                with(Guarantee::OwnerServed, &fenced(Fencing::Writes)),
                with(Guarantee::NoLostUpdate, &fenced(protects_reads)),
            ]);
        }
        if self.client_timeout.is_some() {
            // A lock that is granted after the timeout is never released, and its token repeats.
            let exclusion = [Guarantee::GrantExclusion, Guarantee::MutualExclusion];
            promises.retain(|promise| exclusion.contains(&promise.guarantee));
        } else if self.idle_timeout.is_none() {
            promises.extend(self.progress());
        }
        promises
    }
}
