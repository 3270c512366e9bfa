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
use super::plain::PlainClient;
use crate::common::message::{RedisAnswer, RedisCommand, RedisMessage, RedisReply, RedisRequest};
use crate::common::{Claim, Fx, Phase, RedisClientTimer, RedisSettings};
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
    plain: PlainClient,
    /// Set if the holder tracks its validity, and is notified when the lock is lost.
    own_deadline: bool,
    watches: BTreeMap<LockId, Watch>,
    /// Set while it must get a reply before it can renew: to load its script, or to reconnect.
    needs_reply: bool,
}

impl WatchdogClient {
    pub(crate) fn new(settings: RedisSettings, id: ClientId, own_deadline: bool) -> Self {
        let mut plain = PlainClient::new(settings, id);
        plain.renews = true;
        let needs_reply = settings.renewal_timeout.is_some() && settings.retries_renewal;
        Self { plain, own_deadline, watches: BTreeMap::new(), needs_reply }
    }

    pub(super) fn plain(&self) -> &PlainClient {
        &self.plain
    }

    pub(crate) fn plain_mut(&mut self) -> &mut PlainClient {
        &mut self.plain
    }

    /// Iterates over its claims, in the order of their locks.
    pub(crate) fn claims(&self) -> impl Iterator<Item = (LockId, &Claim)> {
        self.plain.claims()
    }

    pub(crate) fn evictions(&self) -> impl Iterator<Item = RedisRequest> {
        self.plain.evictions()
    }

    /// Returns the watchdogs of the locks that it holds.
    #[cfg(test)]
    pub(crate) fn watches(&self) -> &BTreeMap<LockId, Watch> {
        &self.watches
    }

    pub(crate) fn step(&mut self, input: InputOf<TtlClient>, fx: &mut Effects<TtlClient>) {
        match input {
            Input::Command(Command::Acquire { locks }) => self.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.release(lock, fx),
            Input::Message { body: RedisMessage::Reply(reply), .. } => {
                let was_held = self.held(reply.lock).is_some();
                self.plain.step(input, fx);
                if !was_held && self.held(reply.lock).is_some() {
                    self.begin(reply.lock, reply.value.serial, fx);
                }
                self.on_reply(&reply, fx);
            }
            Input::Fired(timer) => self.on_timer(timer, fx),
            _ => self.plain.step(input, fx),
        }
    }

    fn acquire(&mut self, lock: LockId, fx: &mut Fx) {
        match (self.held(lock), self.watches.get_mut(&lock)) {
            (Some((_, token)), Some(watch)) => {
                watch.depth += 1;
                fx.notify(LockEvent::Granted { lock, token });
            }
            _ => self.plain.acquire(lock, fx),
        }
    }

    fn release(&mut self, lock: LockId, fx: &mut Fx) {
        match self.watches.get_mut(&lock) {
            Some(watch) if watch.depth > 1 => {
                watch.depth -= 1;
                let outcome = Completion::Done;
                fx.notify(LockEvent::Released { lock, outcome });
            }
            _ => {
                self.stop(lock, fx);
                self.plain.release(lock, fx);
            }
        }
    }

    fn on_reply(&mut self, reply: &RedisReply, fx: &mut Fx) {
        let RedisAnswer::Prolonged { renewal, mine } = reply.answer else {
            return;
        };
        if reply.value == self.plain.value(PROBE) {
            return self.connected(fx);
        }
        let lock = reply.lock;
        if !matches!(self.plain.phase_of(lock, reply.value), Some(Phase::Held(_))) {
            return;
        }
        let Some(watch) = self.watches.get_mut(&lock) else {
            return;
        };
        if !mine {
            self.renewing_ends(lock, fx);
            if self.own_deadline {
                self.watches.remove(&lock);
                self.plain.lose(lock, fx);
            }
        } else if watch.pending && watch.renewal == renewal {
            watch.pending = false;
            fx.disarm(RedisClientTimer::Repeat(lock, reply.value.serial));
            self.renewed(lock, renewal, fx);
            self.restart_interval(lock, reply.value.serial, fx);
        }
    }

    fn on_timer(&mut self, timer: RedisClientTimer, fx: &mut Fx) {
        match timer {
            RedisClientTimer::Renew(lock, serial) if self.watches_over(lock, serial) => {
                self.renew(lock, serial, fx);
            }
            RedisClientTimer::Repeat(lock, serial) if self.renewal_failed(lock, serial) => {
                self.plain.reconnect_if_overdue(self.watches[&lock].copies, fx);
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
                    self.plain.step(Input::Fired(timer), fx);
                }
            }
            // A library without a deadline accepts any grant that arrives before its driver's timeout.
            RedisClientTimer::Validity(..)
                if !self.own_deadline && self.plain.settings.reply_timeout.is_some() => {}
            _ => self.on_request_timer(timer, fx),
        }
    }

    /// Handles a timer of a lock that is not held. Without a `reply_timeout`, a request is replaced
    /// after half a lease, because a later grant would leave too little time to renew it.
    fn on_request_timer(&mut self, timer: RedisClientTimer, fx: &mut Fx) {
        let RedisSettings { lease, request_timeout, reply_timeout, .. } = self.plain.settings;
        match (timer, self.plain.claim_of(timer).filter(|(_, it)| it.phase == Phase::Asking)) {
            (RedisClientTimer::Renew(..), Some((lock, _))) => self.plain.claim(lock).due = true,
            (RedisClientTimer::Repeat(..), Some((lock, claim)))
                if reply_timeout.is_none() && request_timeout * claim.copies >= lease / 2 =>
            {
                self.plain.replace_request(lock, fx);
            }
            _ => self.plain.step(Input::Fired(timer), fx),
        }
    }

    /// Returns the claim on a lock, with its token, if the lock is held.
    fn held(&self, lock: LockId) -> Option<(Claim, Option<Token>)> {
        let claim = self.plain.claims.get(&lock)?;
        let Phase::Held(token) = claim.phase else { return None };
        Some((*claim, token))
    }

    /// Makes the validity of a held lock count from this renewal.
    fn renewed(&mut self, lock: LockId, renewal: u32, fx: &mut Fx) {
        let claim = self.plain.claim(lock);
        fx.disarm(RedisClientTimer::Validity(lock, claim.serial, claim.renewal));
        claim.renewal = renewal;
    }

    /// Handles the end of the validity that counts from this renewal. If it is the last
    /// acknowledged one, the lock is lost. If it has no answer yet, its answer comes too late from
    /// now on, because no timer would end the validity that it begins.
    fn outdated(&mut self, lock: LockId, renewal: u32, fx: &mut Fx) {
        let counted = self.held(lock).map(|(claim, _)| claim.renewal);
        if counted == Some(renewal) {
            self.stop(lock, fx);
        } else if let Some(watch) = self.watches.get_mut(&lock)
            && watch.renewal == renewal
        {
            watch.pending = false;
        }
    }

    /// Sends the renewals that waited for a reply to the probe.
    fn connected(&mut self, fx: &mut Fx) {
        if !std::mem::take(&mut self.needs_reply) {
            return;
        }
        let pending = self.watches.iter().filter(|(_, watch)| watch.pending);
        let held = pending.filter_map(|(lock, _)| Some((*lock, self.held(*lock)?.0.serial)));
        for (lock, serial) in held.collect::<Vec<_>>() {
            self.send_renewal(lock, serial, fx);
        }
    }

    /// Returns true if a renewal is unanswered and the client does not retry renewals.
    fn renewal_failed(&self, lock: LockId, serial: u32) -> bool {
        !self.plain.settings.retries_renewal
            && self.watches_over(lock, serial)
            && self.watches[&lock].pending
            && !self.plain.settings.awaits_reply(self.watches[&lock].copies)
    }

    /// Returns true if a renewal has had no reply for its `renewal_timeout`.
    fn renewal_timed_out(&self, lock: LockId, serial: u32) -> bool {
        let RedisSettings { request_timeout, renewal_timeout, retries_renewal, .. } =
            self.plain.settings;
        let is_late =
            |watch: &Watch, timeout| watch.pending && request_timeout * watch.copies >= timeout;
        retries_renewal
            && self.watches_over(lock, serial)
            && renewal_timeout.is_some_and(|timeout| is_late(&self.watches[&lock], timeout))
    }

    /// Schedules the next renewal a full interval from now, if the client has a `renewal_timeout`.
    fn restart_interval(&self, lock: LockId, serial: u32, fx: &mut Fx) {
        let settings = &self.plain.settings;
        if settings.renewal_timeout.is_some() {
            let timer = RedisClientTimer::Renew(lock, serial);
            fx.arm(timer, settings.renewal_clock, settings.renew_every());
        }
    }

    fn watches_over(&self, lock: LockId, serial: u32) -> bool {
        self.watches.contains_key(&lock)
            && self.held(lock).is_some_and(|(claim, _)| claim.serial == serial)
    }

    /// Begins to renew a lock that was just granted: a third of the lease after the request was
    /// sent, or at once if the answer took longer.
    fn begin(&mut self, lock: LockId, serial: u32, fx: &mut Fx) {
        let watch = Watch { depth: 1, renewal: 0, pending: false, copies: 0 };
        self.watches.insert(lock, watch);
        if !self.own_deadline {
            fx.disarm(RedisClientTimer::Validity(lock, serial, 0));
        }
        if self.plain.settings.renewal_timeout.is_some() {
            self.restart_interval(lock, serial, fx);
        } else if self.held(lock).is_some_and(|(claim, _)| claim.due) {
            self.renew(lock, serial, fx);
        }
    }

    /// Sends a new renewal, whose validity counts from now. The one before is given up if it still
    /// has no answer.
    fn renew(&mut self, lock: LockId, serial: u32, fx: &mut Fx) {
        let Some(watch) = self.watches.get_mut(&lock) else {
            return;
        };
        if watch.pending {
            fx.disarm(RedisClientTimer::Validity(lock, serial, watch.renewal));
        }
        watch.renewal += 1;
        watch.pending = true;
        watch.copies = 0;
        let settings = self.plain.settings;
        if self.own_deadline {
            let timer = RedisClientTimer::Validity(lock, serial, watch.renewal);
            fx.arm(timer, Clock::Monotonic, settings.validity());
        }
        if settings.renewal_timeout.is_none() {
            fx.arm(RedisClientTimer::Renew(lock, serial), Clock::Monotonic, settings.renew_every());
        }
        self.send_renewal(lock, serial, fx);
    }

    fn send_renewal(&mut self, lock: LockId, serial: u32, fx: &mut Fx) {
        let settings = self.plain.settings;
        let is_timed = settings.reply_timeout.or(settings.renewal_timeout).is_some();
        if let Some(watch) = self.watches.get_mut(&lock).filter(|_| is_timed) {
            self.plain.reconnect_if_overdue(watch.copies, fx);
            watch.copies += 1;
        }
        let command = RedisCommand::PexpireIfMine {
            lease: settings.lease,
            renewal: self.watches[&lock].renewal,
        };
        let value = self.plain.value(if self.needs_reply { PROBE } else { serial });
        self.plain.send(lock, value, command, fx);
        let timer = RedisClientTimer::Repeat(lock, serial);
        fx.arm(timer, Clock::Monotonic, settings.request_timeout);
    }

    /// Stops renewing a lock, and forgets its hold count.
    fn stop(&mut self, lock: LockId, fx: &mut Fx) {
        self.renewing_ends(lock, fx);
        self.watches.remove(&lock);
    }

    /// Stops renewing a lock, and keeps its hold count.
    fn renewing_ends(&mut self, lock: LockId, fx: &mut Fx) {
        let (Some((claim, _)), Some(watch)) = (self.held(lock), self.watches.get_mut(&lock)) else {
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
