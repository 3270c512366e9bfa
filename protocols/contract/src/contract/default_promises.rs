//! What a lock promises if it declares nothing.

use super::Assumption::*;
use super::{Assumption, Fencing, Guarantee, Node, Pace, Promise, Protocol, Sharing};
use std::time::Duration;

/// The time that is allowed for elections and retries, besides the lock's known timeouts.
const GRACE: Duration = Duration::from_secs(30);

/// Edits a list of promises, as in `self.default_promises().without(Guarantee::Progress)`.
pub trait Promises {
    /// Adds a promise.
    #[must_use]
    fn and(self, promise: Promise) -> Self;

    /// Removes all promises of a guarantee.
    #[must_use]
    fn without(self, guarantee: Guarantee) -> Self;
}

impl Promises for Vec<Promise> {
    fn and(mut self, promise: Promise) -> Self {
        self.push(promise);
        self
    }

    fn without(mut self, guarantee: Guarantee) -> Self {
        self.retain(|promise| promise.guarantee != guarantee);
        self
    }
}

impl Pace {
    /// Returns the pace that is assumed of a lock that declares none, given its recovery time.
    pub fn assumed(recovery: Duration) -> Self {
        Self {
            recovery,
            messages: 12,
            repeat: Duration::from_secs(1),
            patience: Duration::from_secs(1),
            line: false,
            poll: Some(Duration::from_millis(600)),
        }
    }
}

impl Assumption {
    /// Returns the pace that the progress bound must allow for, if this assumption determines one.
    pub fn pace(self) -> Option<Pace> {
        match self {
            TimeFor(pace) => Some(pace),
            TimeForUndeclaredPace { recovery } => recovery.map(Pace::assumed),
            _ => None,
        }
    }
}

impl Promise {
    /// Returns true for the default promise of progress.
    pub fn has_assumed_pace(&self) -> bool {
        self.assumes.iter().any(|it| matches!(it, TimeForUndeclaredPace { .. }))
    }

    /// Fits the default promise of progress to a lease, and to the sum of all the lock's timeouts.
    pub fn fit_to(&mut self, lease: Duration, timeouts: Duration) {
        let quick = (lease / 50).min(Duration::from_millis(20));
        // A new leader restarts the lease, and a late request can be granted once more.
        let recovery = timeouts.max(lease).saturating_mul(3).saturating_add(GRACE);
        let fitted = [
            UsualDelayAtMost(quick),
            SyncAtMost(quick),
            DelayAtMost(lease),
            HoldAtMost(lease / 4),
            TimeForUndeclaredPace { recovery: Some(recovery) },
        ];
        let kinds = fitted.each_ref().map(std::mem::discriminant);
        self.assumes.retain(|known| !kinds.contains(&std::mem::discriminant(known)));
        self.assumes.extend(fitted);
    }
}

/// The assumptions under which even a slow, unfair lock makes progress after faults have healed.
const RECOVERY: [Assumption; 12] = [
    ServersGoneAtMost(0),
    StorageComesBack,
    UsualLossAtMostPercent(0),
    ServiceTimeAtMost(Duration::from_millis(1)),
    ClocksJumpAtMost(Duration::ZERO),
    ClockRateWithinPercent(0),
    NoLockDeleted,
    NoSessionEnded,
    OneLockAtATime,
    ReadsAtMostPercent(0),
    ClientsAtMost(3),
    TimeForUndeclaredPace { recovery: None },
];

/// See [`Protocol::default_promises`].
pub(super) fn of<P: Protocol>(lock: &P) -> Vec<Promise> {
    let has_server_disks = size_of::<<P::Server as Node>::Disk>() > 0;
    let has_client_disks = size_of::<<P::Client as Node>::Disk>() > 0;
    let memory = match lock.servers() {
        0 if !has_client_disks => ClientsStayUp,
        1.. if !has_server_disks => ServersStayUp,
        _ => DisksKeepSyncedWrites,
    };
    let promise = |guarantee, more: &[Assumption]| {
        let client_disks = has_client_disks.then_some(ClientDisksKeepSyncedWrites);
        let all = [memory].into_iter().chain(client_disks).chain(more.iter().copied());
        Promise { guarantee, assumes: all.collect() }
    };
    let semantics = lock.semantics();
    let mut undisturbed = vec![NoLockDeleted, NoSessionEnded];
    if !semantics.keeps_until_released {
        undisturbed.extend([ClientPauseAtMost(Duration::ZERO), ClockRateWithinPercent(0)]);
        // A cluster exists to survive the faults of its servers, and their wall clocks never agree.
        undisturbed.extend((lock.servers() < 3).then_some(ClocksJumpAtMost(Duration::ZERO)));
        undisturbed.push(ClientClocksJumpAtMost(Duration::ZERO));
    }
    let mut promises = vec![
        promise(Guarantee::GrantExclusion, &[]),
        promise(Guarantee::MutualExclusion, &undisturbed),
    ];
    // The holders of a semaphore may overwrite each other.
    if semantics.fenced && !matches!(semantics.sharing, Sharing::Permits(_)) {
        let fenced = [StorageKeepsWrites, FencingAtLeast(Fencing::ReadsAndWrites)];
        promises.extend([
            promise(Guarantee::TokenOrder, &[]),
            promise(Guarantee::NoLostUpdate, &fenced),
        ]);
    }
    if !semantics.keeps_until_released && lock.servers() > 0 {
        let mut recovery = promise(Guarantee::Progress, &RECOVERY);
        if let Some(lease) = lock.configured_lease() {
            recovery.fit_to(lease, lease);
        }
        promises.push(recovery);
    }
    promises
}
