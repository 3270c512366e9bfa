//! `ttl-watchdog`: a reentrant lock whose lease is renewed while its owner runs.
//!
//! This is [`ttl`](super::plain) with two features of Redisson's lock (redisson/redisson,
//! `RedissonLock` and its lock watchdog). A timer renews the lease every third of its duration,
//! with a script that extends the key only if it still has the owner's value, so a critical section
//! may take any time. An owner may also acquire the lock again: it gets the same token, and the
//! last release frees the lock.
//!
//! # Promises
//!
//! All promises of [`ttl`](super::plain). In addition, the holder is notified when the lock is
//! lost, unlike in Redisson and [`ttl-watchdog-silent`](super::silent). The lock is lost when a
//! renewal is rejected, or when the validity ends, measured from when the last acknowledged renewal
//! was *sent*. The first renewal is also timed from when the request was sent, so a late grant is
//! renewed immediately. A request that gets no response for half a lease is replaced by a new one.
//! A renewal is retried after [`RedisSettings::request_timeout`], and a failed renewal does not
//! stop the watchdog (redisson/redisson#775). A renewal never recreates a missing key.
//!
//! # Known flaws
//!
//! - All flaws of [`ttl`](super::plain), except that critical sections may be long.
//! - A process that is alive but stuck keeps the lock forever.
//! - A holder that is partitioned from the server, but not from the data, keeps working until its
//!   validity ends, or longer if it ignores `Lost`.

#[cfg(test)]
mod tests;

use super::TtlClient;
use crate::common::message::{RedisAnswer, RedisCommand, RedisMessage, RedisReply, RedisRequest};
use crate::common::{Claim, Claims, Fx, RedisClientTimer, RedisSettings};
use locklab_contract::prelude::*;

/// A serial number that no key has. A renewal that names it is answered, but renews nothing.
const PROBE: u32 = 0;

/// The watchdog of a held lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Watch {
    /// The hold count: the number of grants that are not released yet.
    pub depth: u32,
    /// The number of the newest renewal.
    renewal: u32,
    /// Set while an answer to it still counts.
    pending: bool,
    /// The number of times that it was sent, counted only if a timeout depends on it.
    copies: u32,
}

/// A client that renews the leases of the locks that it holds, and counts its holds.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct WatchdogClient {
    claims: Claims,
    /// Set if the holder counts its validity, and is told when the lock is lost.
    own_deadline: bool,
    watches: BTreeMap<LockId, Watch>,
    /// Set while it must get a reply before it can renew: to load its script, or to reconnect.
    needs_reply: bool,
}

impl WatchdogClient {
    pub(crate) fn new(settings: RedisSettings, id: ClientId, own_deadline: bool) -> Self {
        let claims = Claims::new(settings, id).renewing();
        let needs_reply = settings.renewal_timeout.is_some() && settings.retries_renewal;
        Self { claims, own_deadline, watches: BTreeMap::new(), needs_reply }
    }

    pub(crate) fn claims_mut(&mut self) -> &mut Claims {
        &mut self.claims
    }

    /// Iterates over its claims, in the order of their locks.
    pub fn claims(&self) -> impl Iterator<Item = (LockId, &Claim)> {
        self.claims.iter()
    }

    pub(crate) fn evictions(&self) -> impl Iterator<Item = RedisRequest> {
        self.claims.evictions()
    }

    /// Returns the watchdogs of the locks that it holds.
    pub fn watches(&self) -> &BTreeMap<LockId, Watch> {
        &self.watches
    }

    pub(crate) fn step(&mut self, input: InputOf<TtlClient>, fx: &mut Effects<TtlClient>) {
        match input {
            Input::Started(incarnation) => self.claims.start(incarnation),
            Input::Command(Command::Acquire { locks }) => self.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { body: RedisMessage::Reply(reply), .. } => self.hear(&reply, fx),
            Input::Fired(timer) => self.fire(timer, fx),
            Input::Drawn(draw) => self.claims.drawn(draw, fx),
            Input::Message { body: RedisMessage::Request(_), .. } | Input::Clock(..) => {}
        }
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Fx<RedisMessage>) {
        match (self.watches.get_mut(&lock), self.claims.held(lock)) {
            (Some(watch), Some((_, token))) => {
                watch.depth += 1;
                fx.notify(LockEvent::Granted { lock, token });
            }
            _ => self.claims.acquire(lock, fx),
        }
    }

    fn release(&mut self, lock: LockId, fx: &mut Fx<RedisMessage>) {
        match self.watches.get_mut(&lock) {
            Some(watch) if watch.depth > 1 => {
                watch.depth -= 1;
                let outcome = Completion::Done;
                fx.notify(LockEvent::Released { lock, outcome });
            }
            _ => {
                self.stop(lock, fx);
                self.claims.release(lock, fx);
            }
        }
    }

    fn hear(&mut self, reply: &RedisReply, fx: &mut Fx<RedisMessage>) {
        if self.claims.hear(reply, fx) {
            self.begin(reply.lock, reply.value.serial, fx);
        }
        let RedisAnswer::Prolonged { renewal, mine } = reply.answer else {
            return;
        };
        if reply.value == self.claims.value(PROBE) {
            return self.connected(fx);
        }
        let lock = reply.lock;
        let held = self.claims.held(lock);
        if held.is_none_or(|(claim, _)| self.claims.value(claim.serial) != reply.value) {
            return;
        }
        let Some(watch) = self.watches.get_mut(&lock) else {
            return;
        };
        if !mine {
            self.renewing_ends(lock, fx);
            if self.own_deadline {
                self.watches.remove(&lock);
                self.claims.lose(lock, fx);
            }
        } else if watch.pending && watch.renewal == renewal {
            watch.pending = false;
            fx.disarm(RedisClientTimer::Repeat(lock, reply.value.serial));
            self.claims.renewed(lock, renewal, fx);
            self.restart_interval(lock, reply.value.serial, fx);
        }
    }

    fn fire(&mut self, timer: RedisClientTimer, fx: &mut Fx<RedisMessage>) {
        match timer {
            RedisClientTimer::Renew(lock, serial) if self.watches_over(lock, serial) => {
                self.renew(lock, serial, fx);
            }
            RedisClientTimer::Repeat(lock, serial) if self.renewal_failed(lock, serial) => {
                self.renewing_ends(lock, fx);
            }
            RedisClientTimer::Repeat(lock, serial) if self.renewal_timed_out(lock, serial) => {
                self.needs_reply = true;
                self.renewing_ends(lock, fx);
                self.restart_interval(lock, serial, fx);
            }
            RedisClientTimer::Repeat(lock, serial) if self.watches_over(lock, serial) => {
                if self.watches[&lock].pending {
                    self.send_renewal(lock, serial, fx);
                }
            }
            RedisClientTimer::Validity(lock, serial, renewal)
                if self.watches_over(lock, serial) =>
            {
                if self.own_deadline {
                    self.outdated(lock, renewal, fx);
                    self.claims.fire(timer, fx);
                }
            }
            // A library without a deadline accepts any grant that arrives before its driver's timeout.
            RedisClientTimer::Validity(..)
                if !self.own_deadline && self.claims.settings.reply_timeout.is_some() => {}
            _ => self.claims.fire(timer, fx),
        }
    }

    /// Handles the end of the validity that counts from this renewal. If it is the last
    /// acknowledged one, the lock is lost. If it has no answer yet, its answer comes too late from
    /// now on, because no timer would end the validity that it begins.
    fn outdated(&mut self, lock: LockId, renewal: u32, fx: &mut Fx<RedisMessage>) {
        let counted = self.claims.held(lock).map(|(claim, _)| claim.renewal);
        if counted == Some(renewal) {
            self.stop(lock, fx);
        } else if let Some(watch) = self.watches.get_mut(&lock)
            && watch.renewal == renewal
        {
            watch.pending = false;
        }
    }

    /// Sends the renewals that waited for a reply to the probe.
    fn connected(&mut self, fx: &mut Fx<RedisMessage>) {
        if !std::mem::take(&mut self.needs_reply) {
            return;
        }
        let pending = self.watches.iter().filter(|(_, watch)| watch.pending);
        let held = pending.filter_map(|(lock, _)| Some((*lock, self.claims.held(*lock)?.0.serial)));
        for (lock, serial) in held.collect::<Vec<_>>() {
            self.send_renewal(lock, serial, fx);
        }
    }

    /// Returns true if a renewal is unanswered and the client does not retry renewals.
    fn renewal_failed(&self, lock: LockId, serial: u32) -> bool {
        !self.claims.settings.retries_renewal
            && self.watches_over(lock, serial)
            && self.watches[&lock].pending
            && !self.claims.settings.awaits_reply(self.watches[&lock].copies)
    }

    /// Returns true if a renewal has had no reply for its `renewal_timeout`.
    fn renewal_timed_out(&self, lock: LockId, serial: u32) -> bool {
        let RedisSettings { request_timeout, renewal_timeout, retries_renewal, .. } =
            self.claims.settings;
        let is_late =
            |watch: &Watch, timeout| watch.pending && request_timeout * watch.copies >= timeout;
        retries_renewal
            && self.watches_over(lock, serial)
            && renewal_timeout.is_some_and(|timeout| is_late(&self.watches[&lock], timeout))
    }

    /// Schedules the next renewal a full interval from now, if the client has a `renewal_timeout`.
    fn restart_interval(&self, lock: LockId, serial: u32, fx: &mut Fx<RedisMessage>) {
        let settings = &self.claims.settings;
        if settings.renewal_timeout.is_some() {
            fx.arm(RedisClientTimer::Renew(lock, serial), Clock::Monotonic, settings.renew_every());
        }
    }

    fn watches_over(&self, lock: LockId, serial: u32) -> bool {
        self.watches.contains_key(&lock)
            && (self.claims.held(lock)).is_some_and(|(claim, _)| claim.serial == serial)
    }

    /// Begins to renew a lock that was just granted: a third of the lease after the request was
    /// sent, or at once if the answer took longer.
    fn begin(&mut self, lock: LockId, serial: u32, fx: &mut Fx<RedisMessage>) {
        let watch = Watch { depth: 1, renewal: 0, pending: false, copies: 0 };
        self.watches.insert(lock, watch);
        if !self.own_deadline {
            fx.disarm(RedisClientTimer::Validity(lock, serial, 0));
        }
        if self.claims.settings.renewal_timeout.is_some() {
            self.restart_interval(lock, serial, fx);
        } else if self.claims.held(lock).is_some_and(|(claim, _)| claim.due) {
            self.renew(lock, serial, fx);
        }
    }

    /// Sends a new renewal, whose validity counts from now. The one before is given up if it still
    /// has no answer.
    fn renew(&mut self, lock: LockId, serial: u32, fx: &mut Fx<RedisMessage>) {
        let Some(watch) = self.watches.get_mut(&lock) else {
            return;
        };
        if watch.pending {
            fx.disarm(RedisClientTimer::Validity(lock, serial, watch.renewal));
        }
        watch.renewal += 1;
        watch.pending = true;
        watch.copies = 0;
        let settings = self.claims.settings;
        if self.own_deadline {
            let timer = RedisClientTimer::Validity(lock, serial, watch.renewal);
            fx.arm(timer, Clock::Monotonic, settings.validity());
        }
        if settings.renewal_timeout.is_none() {
            fx.arm(RedisClientTimer::Renew(lock, serial), Clock::Monotonic, settings.renew_every());
        }
        self.send_renewal(lock, serial, fx);
    }

    fn send_renewal(&mut self, lock: LockId, serial: u32, fx: &mut Fx<RedisMessage>) {
        let settings = self.claims.settings;
        let is_timed = settings.reply_timeout.or(settings.renewal_timeout).is_some();
        if let Some(watch) = self.watches.get_mut(&lock).filter(|_| is_timed) {
            watch.copies += 1;
        }
        let command = RedisCommand::PexpireIfMine {
            lease: settings.lease,
            renewal: self.watches[&lock].renewal,
        };
        let value = self.claims.value(if self.needs_reply { PROBE } else { serial });
        self.claims.send(lock, value, command, fx);
        let timer = RedisClientTimer::Repeat(lock, serial);
        fx.arm(timer, Clock::Monotonic, settings.request_timeout);
    }

    /// Stops renewing a lock, and forgets its hold count.
    fn stop(&mut self, lock: LockId, fx: &mut Fx<RedisMessage>) {
        self.renewing_ends(lock, fx);
        self.watches.remove(&lock);
    }

    /// Stops renewing a lock, and keeps its hold count.
    fn renewing_ends(&mut self, lock: LockId, fx: &mut Fx<RedisMessage>) {
        let (Some(watch), Some((claim, _))) = (self.watches.get_mut(&lock), self.claims.held(lock))
        else {
            return;
        };
        fx.disarm(RedisClientTimer::Renew(lock, claim.serial));
        fx.disarm(RedisClientTimer::Repeat(lock, claim.serial));
        if watch.pending {
            watch.pending = false;
            fx.disarm(RedisClientTimer::Validity(lock, claim.serial, watch.renewal));
        }
    }
}

/// Returns the promises of the lock.
pub(crate) fn promises(settings: &RedisSettings) -> Vec<Promise> {
    if !settings.reports_loss {
        return super::silent::promises(settings);
    }
    let mut promises = settings.one_server(true);
    promises.retain(|promise| promise.guarantee != Guarantee::Linearizable);
    // Holds are counted at the client: an inner release is answered there, and the answer is right
    // only while no client relies on a lease that has ended.
    let mut others = settings.memory();
    others.push(Assumption::NoDuplication);
    promises.extend(settings.while_valid(Guarantee::Linearizable, &others));
    promises
}
