//! `ttl-watchdog-silent`: a renewed lease whose holder is not notified of its loss, as in Redisson.
//!
//! Redisson's watchdog (redisson/redisson, `RedissonLock` with `lockWatchdogTimeout`) renews the
//! lease every third of its duration while the owner runs. The holder has no deadline. If a renewal
//! finds that the key is missing or has another value, the client silently stops renewing; if
//! renewals cannot be sent, it silently retries (redisson/redisson#3636). The owner finds out only
//! when its release fails with `IllegalMonitorStateException`.
//!
//! Tokens work as in `RFencedLock`. Unlike Redisson, which counts nested holds in the key, this
//! lock counts them in the client, as [`ttl-watchdog`](super::watchdog) does. The last release
//! therefore fails here, and the first in Redisson.
//!
//! # Promises
//!
//! The server has one owner at a time and issues increasing tokens, so fenced data is safe. Mutual
//! exclusion holds only while renewals arrive: no cut link, lost message or server crash, and no
//! pause or delay longer than a twelfth of the lease. A renewal that is late by two thirds of the
//! lease, for any reason, violates mutual exclusion for the rest of the critical section.
//!
//! # Known flaws
//!
//! - All flaws of [`ttl-watchdog`](super::watchdog).
//! - A holder that is partitioned from the server, but not from the data, keeps working alongside
//!   the next owner indefinitely, even after the partition heals.
//! - So does a holder that paused past its lease, or whose server lost the key. If the token
//!   counter was lost too, even fencing cannot distinguish it from the next owner.

use crate::common::RedisSettings;
use locklab_contract::prelude::*;

/// Returns the assumptions under which each renewal arrives in time, with some time to spare for
/// the last write of an owner that dies.
///
/// The time between two renewals at the server is a third of the lease by the client's clock, and
/// at most a pause of the client, two message delays and a pause of the server. With clocks that
/// are true within ten percent, and a twelfth of the lease for each of these, that is
/// `1/3 / 0.9 + 4/12 = 0.70` of a lease that takes `1 / 1.1 = 0.90`.
fn renewals_arrive(settings: &RedisSettings) -> Vec<Assumption> {
    let twelfth = settings.lease / 12;
    let mut assumes = vec![
        Assumption::ServersStayUp,
        Assumption::NoPartition,
        Assumption::NoLoss,
        Assumption::ClientPauseAtMost(twelfth),
        Assumption::ServerPauseAtMost(twelfth),
        Assumption::DelayAtMost(twelfth),
    ];
    assumes.extend(settings.true_clocks(10));
    assumes
}

/// Returns the promises of the lock. The drift counts for requests only: a holder has no validity.
pub(super) fn promises(settings: &RedisSettings) -> Vec<Promise> {
    let mut promises = vec![Promise::of(Guarantee::GrantExclusion, [])];
    if settings.renews_promptly() {
        promises.push(settings.lease_kept(settings.lease, true));
    }
    promises.extend(settings.progress(Duration::ZERO));
    promises.extend(settings.fenced());
    let while_renewed = |guarantee| match settings.renews_by_default() {
        true => Promise { guarantee, assumes: renewals_arrive(settings) },
        false => settings.while_sections_are_short(guarantee, &[]),
    };
    promises.extend([
        while_renewed(Guarantee::MutualExclusion),
        while_renewed(Guarantee::NoLostUpdate),
    ]);
    let mut linearizable = while_renewed(Guarantee::Linearizable);
    linearizable.assumes.push(Assumption::NoDuplication);
    promises.push(linearizable);
    promises
}
