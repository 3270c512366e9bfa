//! What is known about the library under test.

use super::confirm::CONFIRMATION_FACTOR;
use crate::recipe::KeepsLocks;
use locklab_driver::declaration::{Declaration, LockClass};
use locklab_driver::line_protocol::AdapterDescription;
use locklab_driver::line_protocol::v2::Features;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

/// The number of clients that contend for an exclusive lock: one holder and two waiters.
const CONTENDERS: usize = 3;

/// An adapter's declaration, and what was observed in the adapter checks.
#[derive(Clone, Debug, Default)]
pub(super) struct Profile {
    pub(super) description: AdapterDescription,
    pub(super) features: Features,
    /// The declared ways of calling the library, besides the selected one.
    pub(super) other_entry_points: Vec<String>,
    /// The profiles of those that declare another kind of lock, such as one that renews its lease.
    pub(super) distinct: Vec<Profile>,
    /// The entry point that this profile describes, unless that is the selected one.
    pub(super) entry_point: Option<String>,
    /// True if the answers to `check` are the adapter's, and say nothing about the library.
    pub(super) lacks_check: bool,
    /// True if the adapter ends a wait, and not the library.
    pub(super) lacks_timed_acquire: bool,
    /// True if an acquire may give up long before its timeout.
    pub(super) lacks_waiting: bool,
    /// True if the lease is the same whatever a case asks for.
    pub(super) lacks_lease_setting: bool,
    /// The lease of the test.
    pub(super) lease: Duration,
    /// True if the user chose the lease, which is then not too short for the library.
    pub(super) is_lease_chosen: bool,
    /// True if one acquire can take several locks.
    pub(super) several_names: bool,
    /// How long the lock may refuse grants after a server starts.
    pub(super) start_delay: Duration,
    /// How often each client uses a lock before a snapshot, besides the first time.
    pub(super) extra_uses: usize,
    pub(super) servers: usize,
    /// True if the servers are independent, and an acquire asks a majority of them.
    pub(super) has_quorum: bool,
    /// True if the servers have a leader that can change.
    pub(super) elects: bool,
    /// How long they took to replace a crashed leader, if they did.
    pub(super) failover: Option<Duration>,
    /// What the servers promise.
    pub(super) keeps_locks: KeepsLocks,
    /// True if they also promise to keep locks when their wall clocks jump.
    pub(super) keeps_time: bool,
    /// True if they are the user's own, so that a bug may well be theirs.
    pub(super) has_own_servers: bool,
    /// True if their configuration has a `flush` command.
    pub(super) can_flush: bool,
    /// True if it has a `maintenance` command.
    pub(super) can_maintain: bool,
    /// The number of requests in an ordinary release.
    pub(super) release_requests: usize,
    /// True if a wait lasts until the lock is free, whatever its timeout.
    pub(super) ignores_timeouts: bool,
    /// How long an acquire is known to keep trying.
    pub(super) longest_wait: Duration,
    /// The shapes of the errors with which the adapter reports a taken lock.
    pub(super) refusals: BTreeSet<u64>,
    /// The requests per second of a client that has released its lock, with `idle_lease`.
    pub(super) idle_rate: f64,
    pub(super) idle_lease: Duration,
    /// True if a renewed lease also ends as soon as its holder's connection does.
    pub(super) ends_with_connection: bool,
    /// True if an ordinary release causes a `lost` event, which then says nothing about the lock.
    pub(super) notifies_on_release: bool,
}

impl Profile {
    /// The profile by which the cases of an entry point are run and checked.
    pub(super) fn of(&self, entry_point: Option<&str>) -> Cow<'_, Self> {
        let Self { failover, is_lease_chosen, .. } = *self;
        match self.distinct.iter().find(|it| it.entry_point.as_deref() == entry_point) {
            Some(own) => Cow::Owned(Self { failover, is_lease_chosen, ..own.clone() }),
            None => Cow::Borrowed(self),
        }
    }

    pub(super) fn declaration(&self) -> Declaration {
        self.features.declaration(&self.description)
    }

    pub(super) fn class(&self) -> LockClass {
        self.declaration().class()
    }

    /// Lists the uses of a lock that the adapter does not declare, if there are any.
    pub(super) fn untried(&self) -> Option<String> {
        let Features { concurrent, shared_objects, cancels, extends, .. } = self.features;
        let uses = [
            (concurrent, "several threads or tasks in one client (`concurrent`)"),
            (shared_objects, "a lock object that they share (`shared_objects`)"),
            (cancels, "a cancelled call (`cancels`)"),
            (
                extends || self.class() != LockClass::FixedLease,
                "an extension of the lease (`extends`)",
            ),
        ];
        let untried = Vec::from_iter(uses.into_iter().filter(|it| !it.0).map(|it| it.1)).join(", ");
        (!untried.is_empty())
            .then(|| format!("Never tried, because the adapter does not declare them: {untried}."))
    }

    /// The lease with which a violation must recur: one for which a library's fixed delays do not matter.
    pub(super) fn long_lease(&self) -> Duration {
        if self.lacks_lease_setting { self.lease } else { self.lease * CONFIRMATION_FACTOR }
    }

    pub(super) fn node_name(&self, slot: usize) -> String {
        match slot.checked_sub(self.servers) {
            Some(client) => format!("c{}", client + 1),
            None => format!("s{}", slot + 1),
        }
    }

    /// The number of writers that may hold the lock at once.
    pub(super) fn permits(&self) -> usize {
        self.features.permits.max(1) as usize
    }

    /// The number of clients that cases may use.
    pub(super) fn contenders(&self) -> usize {
        CONTENDERS + self.permits() - 1
    }

    /// The clients that take all permits of a semaphore but one.
    pub(super) fn extra_holders(&self) -> Range<usize> {
        CONTENDERS..self.contenders()
    }

    /// The contenders, followed by one auditor for each permit.
    pub(super) fn clients(&self) -> usize {
        self.contenders() + self.permits()
    }

    /// The most requests that an idle client sends in a period. Its heartbeat may have a fixed
    /// interval, or one that depends on the lease.
    pub(super) fn idle_requests(&self, period: Duration, lease: Duration) -> usize {
        let scale = (self.idle_lease.as_secs_f64() / lease.as_secs_f64()).max(1.0);
        (self.idle_rate * scale * period.as_secs_f64() * 1.25) as usize + 2
    }

    /// The declaration in words.
    pub(super) fn describe(&self) -> Vec<String> {
        let class = match self.class() {
            LockClass::FixedLease => "fixed lease",
            LockClass::RenewedLease => "renewed lease",
            LockClass::Connection => "bound to a connection",
        };
        let features = self.features;
        let flags = [
            (true, class),
            (self.has_quorum, "quorum"),
            (self.several_names, "several names"),
            (features.notifies, "loss notification"),
            (self.description.tokens, "tokens"),
            (self.description.reentrant, "reentrant"),
            (features.fair, "fair"),
            (features.modes, "read and write modes"),
            (features.permits > 1, "permits"),
            (features.extends, "explicit extension"),
            (features.cancels, "cancellation"),
            (features.concurrent, "concurrent calls"),
            (features.shared_objects, "shared lock objects"),
        ];
        flags.iter().filter(|(is_set, _)| *is_set).map(|(_, name)| (*name).to_owned()).collect()
    }
}
