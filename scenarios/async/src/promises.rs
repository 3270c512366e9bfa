//! The default promises of an async lock.

use locklab_contract::contract::{Assumption, Guarantee, Pace, Promise};
use locklab_driver::declaration::Declaration;
use std::time::Duration;

/// The longest time for which madsim holds back the data of a connection after a cut has ended.
pub(super) const MAX_RETRANSMISSION_DELAY: Duration = Duration::from_secs(10);

/// Returns the promises of a library with this declaration, and three more: the code does not
/// panic, the lock recovers from every fault that heals, and renewals keep a lock.
pub(super) fn default_promises(declaration: Declaration, lease: Duration) -> Vec<Promise> {
    // A replica that finds its log truncated is right to stop.
    let disks: &[_] = if declaration.durable { &[Assumption::DisksKeepSyncedWrites] } else { &[] };
    let mut promises = declaration.default_promises(lease);
    promises.push(Promise { guarantee: Guarantee::Agreement, assumes: disks.to_vec() });
    promises.push(recovery(lease, disks));
    if declaration.renews {
        let assumes = [
            Assumption::UsualDelayAtMost(lease / 50),
            Assumption::UsualLossAtMostPercent(0),
            Assumption::ClocksJumpAtMost(Duration::ZERO),
            Assumption::ClockRateWithinPercent(0),
        ];
        promises
            .push(Promise { guarantee: Guarantee::LeaseKept, assumes: [&assumes, disks].concat() });
    }
    promises
}

/// A leaked lock or a stuck client shows only as a lack of progress. The bound allows for a lock
/// that is unfair, as long as few clients poll for it.
fn recovery(lease: Duration, disks: &[Assumption]) -> Promise {
    let interval = Duration::from_millis(100);
    let pace = Pace {
        // A request that was held back can leak a lock for one more lease. The worst cases of the
        // two rarely coincide, and the allowance for polling covers the rest.
        recovery: lease.max(MAX_RETRANSMISSION_DELAY) + lease.min(MAX_RETRANSMISSION_DELAY) / 2,
        messages: 4,
        repeat: interval,
        patience: lease * 2,
        line: false,
        poll: Some(interval),
    };
    let assumes = [
        Assumption::ServersGoneAtMost(0),
        Assumption::StorageComesBack,
        Assumption::DelayAtMost(lease / 2),
        Assumption::UsualDelayAtMost(lease / 50),
        Assumption::UsualLossAtMostPercent(0),
        Assumption::ClocksJumpAtMost(Duration::ZERO),
        Assumption::ClockRateWithinPercent(5),
        Assumption::OneLockAtATime,
        Assumption::ClientsAtMost(5),
    ];
    Promise::progress(pace, &[&assumes, disks])
}
