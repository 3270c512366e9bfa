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

    /// Also promises `never-wasted` wherever these promise progress at a declared pace and `more`
    /// holds. It needs neither short critical sections nor a long progress bound.
    #[must_use]
    fn and_never_wasted(self, more: &[Assumption]) -> Self;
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

    fn and_never_wasted(mut self, more: &[Assumption]) -> Self {
        let without_fairness = |assumption: &Assumption| match *assumption {
            TimeFor(pace) => Some(TimeForQuestions(pace.repeat)),
            HoldAtMost(_) | ReadsAtMostPercent(_) | StorageComesBack => None,
            other => Some(other),
        };
        let is_paced = |it: &&Promise| it.assumes.iter().any(|one| matches!(one, TimeFor(_)));
        let mut all = Vec::from_iter(self.iter().filter(is_paced).map(|progress| {
            let mut assumes = Vec::from_iter(progress.assumes.iter().filter_map(without_fairness));
            assumes.extend(more);
            assumes.sort_unstable();
            assumes.dedup();
            assumes
        }));
        all.sort_by_key(Vec::len);
        let first = self.len();
        for assumes in all {
            let covers = |known: &Promise| known.assumes.iter().all(|it| assumes.contains(it));
            if !self[first..].iter().any(covers) {
                self.push(Promise { guarantee: Guarantee::NeverWasted, assumes });
            }
        }
        self
    }
}

impl Pace {
    /// Returns the pace of a lock with these promises when no lease has to expire: the declared one
    /// with the shortest recovery, or else the assumed one. `None` if it promises no liveness.
    pub fn of(promises: &[Promise]) -> Option<Self> {
        let declared = promises.iter().flat_map(|it| &it.assumes).filter_map(|it| match it {
            TimeFor(pace) => Some(*pace),
            _ => None,
        });
        let is_live = || promises.iter().any(|promise| promise.guarantee.is_liveness());
        declared.min().or_else(|| is_live().then(|| Self::assumed(GRACE)))
    }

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
    /// Returns true for a default promise of liveness that depends on the lease.
    pub fn has_assumed_pace(&self) -> bool {
        self.assumes.iter().any(|it| matches!(it, TimeForUndeclaredPace { .. }))
    }

    /// Fits a default promise of liveness to a lease, and to the sum of all the lock's timeouts.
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
        // The last two are about the progress bound, and the first three about the network.
        let needed = if self.guarantee == Guarantee::Progress { fitted.len() } else { 3 };
        self.assumes.extend(&fitted[..needed]);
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

/// The assumptions under which even a lock that never repeats a release wastes no time.
const NO_WASTE: [Assumption; 11] = [
    ServersStayUp,
    LosslessLinks,
    NoDuplication,
    ServiceTimeAtMost(Duration::from_millis(1)),
    ClocksJumpAtMost(Duration::ZERO),
    ClockRateWithinPercent(0),
    NoLockDeleted,
    NoSessionEnded,
    OneLockAtATime,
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
        let no_waste = Promise::of(Guarantee::NeverWasted, NO_WASTE);
        for mut liveness in [promise(Guarantee::Progress, &RECOVERY), no_waste] {
            if let Some(lease) = lock.configured_lease() {
                liveness.fit_to(lease, lease);
            }
            promises.push(liveness);
        }
    }
    promises
}
