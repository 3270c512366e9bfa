//! What a lock library declares about itself, and the promises that follow from it.
//!
//! Every correct lock of a class keeps the default promises of that class, so a violation is a bug
//! in the library. They are deliberately modest: their bounds add up to less than the margin of the
//! least cautious correct implementation.

use crate::line_protocol::AdapterDescription;
use locklab_contract::contract::{Assumption, Fencing, Guarantee, Pace, Promise, Semantics};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The percentage of a fixed lease that every library lets its holder use, for work, pauses and
/// delays together.
pub const USABLE_LEASE_PERCENT: u32 = 75;

/// The longest interruption that a renewed lease must survive, as a percentage of it. Some libraries
/// renew as late as 80% into the lease.
pub const INTERRUPTION_PERCENT: u32 = 15;

/// The properties of a lock that determine what can be expected of it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Declaration {
    /// The lock of an unresponsive client expires. Otherwise it ends with the client's connection.
    pub leases: bool,
    /// The library renews the lease or session in the background.
    pub renews: bool,
    /// The library reports a lost lock without being asked, though possibly late.
    pub notifies: bool,
    /// Grants carry fencing tokens.
    pub tokens: bool,
    /// A holder may acquire its lock again.
    pub reentrant: bool,
    /// Waiters are granted the lock in the order of their requests.
    pub fair: bool,
    /// The library reports a lost lock before its lease can expire on the servers.
    pub notifies_in_time: bool,
    /// The servers keep locks and tokens across restarts and failovers.
    pub durable: bool,
}

/// How a lock ends if its holder does not release it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LockClass {
    /// It expires one lease after the grant or the last explicit extension.
    FixedLease,
    /// It expires one lease after the last background renewal.
    RenewedLease,
    /// It ends with the holder's connection.
    Connection,
}

impl Declaration {
    /// The class of the lock.
    pub fn class(self) -> LockClass {
        match (self.leases, self.renews) {
            (false, _) => LockClass::Connection,
            (true, false) => LockClass::FixedLease,
            (true, true) => LockClass::RenewedLease,
        }
    }

    /// The promises that every correct lock with this declaration and lease keeps.
    pub fn default_promises(self, lease: Duration) -> Vec<Promise> {
        let exclusion =
            |client_pause, server_pause| self.mutual_exclusion(lease, client_pause, server_pause);
        let mut promises = match self.class() {
            LockClass::FixedLease => vec![exclusion(INTERRUPTION_PERCENT, 10), exclusion(0, 0)],
            _ => vec![exclusion(INTERRUPTION_PERCENT - 5, 5)],
        };
        promises.push(self.progress(lease));
        if self.leases && self.notifies_in_time {
            promises.push(self.mutual_exclusion_on_any_network());
        }
        if self.tokens {
            let mut one_counter = vec![self.servers_keep_state()];
            if !self.durable {
                // A failover may reset the counter.
                one_counter
                    .extend([Assumption::NoPartition, Assumption::ServerPauseAtMost(lease / 10)]);
            }
            one_counter.push(Assumption::NoLockDeleted);
            let promise = |guarantee, more: &[Assumption]| Promise {
                guarantee,
                assumes: [&one_counter[..], more].concat(),
            };
            let storage =
                |fencing| [Assumption::FencingAtLeast(fencing), Assumption::StorageKeepsWrites];
            promises.extend([
                promise(Guarantee::TokenOrder, &[]),
                promise(Guarantee::FencedWrites, &storage(Fencing::Writes)),
                promise(Guarantee::NoLostUpdate, &storage(Fencing::ReadsAndWrites)),
            ]);
        }
        promises
    }

    fn servers_keep_state(self) -> Assumption {
        if self.durable { Assumption::DisksKeepSyncedWrites } else { Assumption::ServersStayUp }
    }

    /// A holder that gives up in time needs no bound on delays. It may have no margin left, though.
    fn mutual_exclusion_on_any_network(self) -> Promise {
        let assumes = [
            self.servers_keep_state(),
            Assumption::ClientPauseAtMost(Duration::ZERO),
            Assumption::ClocksJumpAtMost(Duration::ZERO),
            Assumption::ClockRateWithinPercent(0),
            Assumption::NoLockDeleted,
            Assumption::NoSessionEnded,
        ];
        Promise::of(Guarantee::MutualExclusion, assumes)
    }

    /// The pauses are percentages of the lease. A scenario cannot tell which holder they hit, so
    /// they are subtracted from the time of all.
    fn mutual_exclusion(self, lease: Duration, client_pause: u32, server_pause: u32) -> Promise {
        let mut assumes = vec![
            Assumption::ServersStayUp,
            Assumption::NoPartition,
            Assumption::NoReset,
            Assumption::NoLockDeleted,
        ];
        let percent = |percent| lease * percent / 100;
        let timing = [
            Assumption::ClientPauseAtMost(percent(client_pause)),
            Assumption::ServerPauseAtMost(percent(server_pause)),
            Assumption::DelayAtMost(percent(2)),
            Assumption::ClocksJumpAtMost(Duration::ZERO),
            Assumption::ClockRateWithinPercent(5),
        ];
        match self.class() {
            LockClass::FixedLease => {
                let hold = USABLE_LEASE_PERCENT - client_pause - server_pause;
                assumes.push(Assumption::HoldAtMost(percent(hold)));
                assumes.extend(timing);
            }
            LockClass::RenewedLease => {
                assumes.push(Assumption::NoSessionEnded);
                assumes.extend(timing);
            }
            LockClass::Connection => assumes.push(Assumption::NoSessionEnded),
        }
        Promise { guarantee: Guarantee::MutualExclusion, assumes }
    }

    /// An unfair lock may starve a client, so it promises progress only without contention.
    fn progress(self, lease: Duration) -> Promise {
        let pace = Pace {
            // Servers and waiters may each take a lease to notice that a holder is gone.
            recovery: lease * 5 / 2,
            messages: 12,
            repeat: Duration::from_millis(200),
            patience: lease * 2,
            line: self.fair,
            poll: None,
        };
        let stable = [
            Assumption::ServersStayUp,
            Assumption::NoPartition,
            Assumption::NoReset,
            Assumption::NoLoss,
            Assumption::ClientPauseAtMost(lease / 10),
            Assumption::ServerPauseAtMost(lease / 10),
            Assumption::DelayAtMost(lease / 50),
            Assumption::ClocksJumpAtMost(Duration::ZERO),
            Assumption::ClockRateWithinPercent(5),
            Assumption::StorageComesBack,
            Assumption::OneLockAtATime,
        ];
        let contention = if self.fair { &[][..] } else { &[Assumption::ClientsAtMost(1)] };
        Promise::progress(pace, &[&stable, contention])
    }
}

impl AdapterDescription {
    /// The semantics of the lock that it describes.
    pub fn semantics(&self) -> Semantics {
        let Self { leases, tokens: fenced, renews, reentrant, .. } = *self;
        Semantics {
            reentrant,
            fenced,
            renews,
            keeps_until_released: !leases,
            ..Semantics::default()
        }
    }
}
