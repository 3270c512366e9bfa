//! `ttl-watchdog-silent`: a renewed lease whose holder is not told of its loss, as in Redisson.
//!
//! Redisson's own watchdog (redisson/redisson, `RedissonLock` with `lockWatchdogTimeout`): the
//! lease is renewed after each third of it for as long as the owner lives. The holder has no
//! deadline of its own. When a renewal finds that the key is gone or has another value, the client
//! stops renewing without a word; when renewals cannot be sent, it retries without a word
//! (redisson/redisson#3636). Until its release, the owner is told only that it has the lock. The
//! release then fails: `IllegalMonitorStateException`.
//!
//! Its tokens are those of `RFencedLock`. It differs from Redisson in where holds are counted: here
//! at the client, as in [`ttl-watchdog`](super::watchdog), there in the key. So it is the last
//! release that fails here, and the first there.
//!
//! # What it promises
//!
//! The server keeps its promises: one owner at a time, and tokens that grow, so the data is safe
//! behind a fence. But a holder is right about the lock only while its renewals arrive: no link
//! cut, no message lost, no server down, and no pause or delay of more than a twelfth of the lease.
//! A renewal that is late by two thirds of the lease, for whatever reason, costs mutual exclusion
//! for as long as the section goes on.
//!
//! # Known flaws
//!
//! - Those of [`ttl-watchdog`](super::watchdog).
//! - A holder that is cut off from the server, but not from the data, goes on working beside the
//!   next owner without limit, even after the link is back.
//! - So does a holder that paused past its lease, or whose server lost the key. If the token
//!   counter was lost as well, not even a fence can tell it from the next owner.

use crate::common::RedisSettings;
use locklab_core::prelude::*;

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
    if settings.renews_by_default() {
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
