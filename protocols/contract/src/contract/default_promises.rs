//! What a lock promises if it declares nothing.

use super::Assumption::*;
use super::{Assumption, Fencing, Guarantee, Node, Promise, Protocol, Sharing};
use std::time::Duration;

/// See [`Protocol::promises`].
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
        undisturbed.extend([
            ClientPauseAtMost(Duration::ZERO),
            ClockRateWithinPercent(0),
            ClocksJumpAtMost(Duration::ZERO),
            ClientClocksJumpAtMost(Duration::ZERO),
        ]);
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
    promises
}
