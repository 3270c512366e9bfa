//! The promises of locks that last as long as their session.

use super::client::MOST_PATIENT_REPEAT;
use super::pair::SILENCE;
use super::{DatabaseLock, Standby, StatementResult};
use locklab_core::contract::Pace;
use locklab_core::prelude::*;

impl DatabaseLock {
    /// Returns the assumptions under which a session lasts until its client ends it.
    fn lasting_session(&self) -> Vec<Assumption> {
        let mut assumes =
            vec![Assumption::ServersStayUp, Assumption::NoReset, Assumption::NoSessionEnded];
        assumes.extend(self.no_failover().into_iter().skip(1));
        if self.rolls_back(StatementResult::Deadlocked) {
            // A statement that fails, for it would wait for ever, takes the other locks of its transaction along.
            assumes.push(Assumption::OneLockAtATime);
        }
        if let Some(keepalive) = self.keepalive {
            assumes.extend([
                Assumption::ClientPauseAtMost(keepalive / 2),
                Assumption::ServerPauseAtMost(keepalive / 8),
                Assumption::DelayAtMost(keepalive / 16),
                Assumption::ClockRateWithinPercent(20),
                Assumption::NoPartition,
                Assumption::NoLoss,
            ]);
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

    /// Returns the promises of progress: one while clients live, and one that keep-alive adds.
    fn progress(&self) -> Vec<Promise> {
        let pace = Pace {
            recovery: MOST_PATIENT_REPEAT * 2
                + if self.is_pair() { SILENCE * 3 } else { Duration::ZERO },
            messages: 3,
            repeat: MOST_PATIENT_REPEAT,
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
        if let Some(keepalive) = self.keepalive {
            // A connection must last for as long as it takes to use it.
            assumes.extend([
                Assumption::UsualDelayAtMost(keepalive / 16),
                Assumption::UsualLossAtMostPercent(10),
                Assumption::SyncAtMost(keepalive / 16),
                Assumption::ClockRateWithinPercent(20),
            ]);
        }
        // Who goes on to the other server may leave its session behind at this one, for keep-alive to find.
        // So does a client whose connection is reset without the server being notified.
        let connected = [Assumption::ClientsStayUp, Assumption::NoReset];
        let stays = [&assumes[..], &connected, &self.no_failover()];
        let mut promises = vec![Promise::progress(pace, &stays)];
        if let Some(keepalive) = self.keepalive {
            let pace = Pace { recovery: pace.recovery + keepalive * 5 / 4, ..pace };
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
            let kept =
                if self.standby == Standby::Asynchronous { self.no_failover() } else { Vec::new() };
            let with = |guarantee, assumes: &[Assumption]| {
                let assumes = [disks].iter().chain(assumes).chain(&kept).copied().collect();
                Promise { guarantee, assumes }
            };
            let protects_reads = match self.storage_fencing(Fencing::Writes) {
                Fencing::ReadsAndWrites => Fencing::Writes,
                _ => Fencing::ReadsAndWrites,
            };
            let fenced = |least| [data, Assumption::FencingAtLeast(least)];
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
