//! The client side of a leased lock: acquire, validity and release.
//!
//! A *claim* is a client's state for one lock, from `Acquire` until the lock is denied, released or
//! lost. The rules are:
//!
//! - Each request carries a fresh [`RedisValue`], and is retransmitted with that value until it
//!   gets a response. A lost response costs a round trip but causes no second grant, because the
//!   server recognises the value.
//! - Validity is measured from when the *first* copy of a request was sent. Whichever copy took
//!   effect, the server cannot have started the lease earlier.
//! - A request ends when the server responds that the lock is held, and the next request has a new
//!   value. A copy of the old one may still be in flight, and may set the key. A client therefore
//!   deletes any key of its own that it is not waiting for.
//! - When the validity ends, the client reports the lock as lost and lets the lease expire. Without
//!   [`RedisSettings::reports_loss`], it reports nothing.

#[cfg(test)]
mod tests;

use super::backoff::{Wait, decorrelated};
use super::message::{RedisAnswer, RedisCommand, RedisReply, RedisRequest, RedisValue};
use super::settings::RedisSettings;
use locklab_contract::contract::{Clock, Completion, EffectList, LockEvent, Never};
use locklab_contract::id::{ClientId, Incarnation, LockId, Owner, ServerId, Token};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// The timers of a client. Each carries the serial number of its request, so that a late one is
/// recognised as stale.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RedisClientTimer {
    /// The request has no answer yet, and is repeated.
    Repeat(LockId, u32),
    /// The wait after a refusal is over: the client asks again.
    Retry(LockId, u32),
    /// The acquire that began with this serial number took too long.
    GiveUp(LockId, u32),
    /// The release took too long.
    ReleaseOver(LockId, u32),
    /// The validity that counts from this renewal (0: from the request itself) is over.
    Validity(LockId, u32, u32),
    /// The next renewal is due.
    Renew(LockId, u32),
}

/// The stages of a claim.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Phase {
    /// The client waits for the answer to its request.
    Asking,
    /// The lock was taken, and the client waits before it asks again.
    Waiting,
    /// The client holds the lock, with this token.
    Held(Option<Token>),
    /// The client waits for the answer to the deletion.
    Releasing,
}

/// The state of a client for one lock that it wants or holds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Claim {
    /// The serial number of the current request, or of the one that was granted.
    pub serial: u32,
    /// The stage that it has reached.
    pub phase: Phase,
    /// The serial number of the first request of this acquire.
    first: u32,
    /// The number of copies of the request (for the lock, or to delete it) that were sent.
    copies: u32,
    /// The number of requests that were answered "held".
    refusals: u32,
    /// The last wait, where the next one depends on it.
    waited: Duration,
    /// Set if a request that was given up may still take effect.
    doubtful: bool,
    /// Set if the connection of the current request has failed.
    is_reset: bool,
    /// Set if `acquire_timeout` has passed during a request, whose denial then ends the acquire.
    is_overdue: bool,
    /// The last acknowledged renewal: the validity counts from it.
    pub(crate) renewal: u32,
    /// Set if the first renewal came due before the lock was granted.
    pub(crate) due: bool,
}

/// All claims of one client, for clients of any message type.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Claims {
    pub(crate) settings: RedisSettings,
    me: Owner,
    /// Set if the client renews its leases.
    renews: bool,
    /// The server that gets the next request.
    pub(crate) server: ServerId,
    serial: u32,
    claims: BTreeMap<LockId, Claim>,
    /// For each lock, the serial number of the last grant that was lost.
    lost: BTreeMap<LockId, u32>,
    /// The lock for whose next wait it draws a number.
    draws_for: Option<LockId>,
}

/// The effects of a client.
pub(crate) type Fx<M> = EffectList<M, RedisClientTimer, Never>;

impl Claims {
    pub(crate) fn new(settings: RedisSettings, id: ClientId) -> Self {
        Self {
            settings,
            me: Owner::first(id),
            renews: false,
            server: ServerId(1),
            serial: 0,
            claims: BTreeMap::new(),
            lost: BTreeMap::new(),
            draws_for: None,
        }
    }

    /// Makes the client renew its leases: the first renewal is due a third of a lease after the
    /// request was sent, whenever the answer comes.
    pub(crate) fn renewing(self) -> Self {
        Self { renews: true, ..self }
    }

    pub(crate) fn start(&mut self, incarnation: Incarnation) {
        self.me.incarnation = incarnation;
    }

    /// Returns the claim on a lock, with its token, if the lock is held.
    pub(crate) fn held(&self, lock: LockId) -> Option<(&Claim, Option<Token>)> {
        let claim = self.claims.get(&lock)?;
        match claim.phase {
            Phase::Held(token) => Some((claim, token)),
            _ => None,
        }
    }

    /// Returns true if a request with this value waits for its answer.
    pub(crate) fn waits(&self, lock: LockId, value: RedisValue) -> bool {
        self.claims.get(&lock).is_some_and(|claim| {
            matches!(claim.phase, Phase::Asking | Phase::Releasing)
                && self.value(claim.serial) == value
        })
    }

    /// Returns true if the client has asked for this lock and has no answer yet.
    pub(crate) fn asks(&self, lock: LockId) -> bool {
        self.claims.get(&lock).is_some_and(|claim| claim.phase == Phase::Asking)
    }

    /// Iterates over the claims, in the order of their locks.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (LockId, &Claim)> {
        self.claims.iter().map(|(lock, claim)| (*lock, claim))
    }

    /// Begins to acquire a lock.
    pub(crate) fn acquire<M: From<RedisRequest>>(&mut self, lock: LockId, fx: &mut Fx<M>) {
        if self.claims.contains_key(&lock) {
            // Its own value is in the way, as that of another client would be.
            let definite = true;
            fx.notify(LockEvent::Refused { lock, definite });
            return;
        }
        let first = self.serial + 1;
        let claim = Claim {
            serial: first,
            phase: Phase::Asking,
            first,
            copies: 0,
            refusals: 0,
            waited: Duration::ZERO,
            doubtful: false,
            is_reset: false,
            is_overdue: false,
            renewal: 0,
            due: false,
        };
        self.claims.insert(lock, claim);
        let patience = self.settings.acquire_timeout;
        fx.arm(RedisClientTimer::GiveUp(lock, first), Clock::Monotonic, patience);
        self.ask(lock, fx);
    }

    /// Begins to release a lock.
    pub(crate) fn release<M: From<RedisRequest>>(&mut self, lock: LockId, fx: &mut Fx<M>) {
        let Some(claim) = self.claims.get_mut(&lock) else {
            // It was lost before.
            let outcome = Completion::Failed;
            fx.notify(LockEvent::Released { lock, outcome });
            return;
        };
        let Phase::Held(_) = claim.phase else { return };
        claim.phase = Phase::Releasing;
        (claim.copies, claim.is_reset) = (0, false);
        let (serial, renewal) = (claim.serial, claim.renewal);
        fx.disarm(RedisClientTimer::Validity(lock, serial, renewal));
        let patience = self.settings.release_timeout;
        fx.arm(RedisClientTimer::ReleaseOver(lock, serial), Clock::Monotonic, patience);
        self.repeat(lock, fx);
    }

    /// Handles an answer. Returns true if it grants a lock that a claim waits for.
    pub(crate) fn hear<M: From<RedisRequest>>(
        &mut self,
        reply: &RedisReply,
        fx: &mut Fx<M>,
    ) -> bool {
        let RedisReply { lock, value, answer } = *reply;
        let phase = self
            .claims
            .get(&lock)
            .filter(|claim| self.value(claim.serial) == value)
            .map(|claim| claim.phase);
        match (answer, phase) {
            (RedisAnswer::Taken { token }, Some(Phase::Asking)) => {
                self.granted(lock, token, fx);
                return true;
            }
            (RedisAnswer::Taken { .. }, Some(Phase::Held(_))) => {}
            (RedisAnswer::Taken { .. }, Some(Phase::Releasing)) => self.repeat(lock, fx),
            // A driver closes the connection at its timeout, and never reads a later grant.
            (RedisAnswer::Taken { .. }, _) if self.settings.reply_timeout.is_some() => {}
            // The lease of a previous incarnation, or of a lock that was lost, is left to expire.
            (RedisAnswer::Taken { .. }, _) if value.owner != self.me => {}
            (RedisAnswer::Taken { .. }, _) if self.lost.get(&lock) == Some(&value.serial) => {}
            (RedisAnswer::Taken { .. }, _) => self.delete_orphan(lock, value, fx),
            // `SETNX` does not recognize a repeat, and a key that an earlier copy set never expires.
            (RedisAnswer::Held, Some(Phase::Asking))
                if self.settings.never_expires && self.claims[&lock].copies > 1 =>
            {
                self.abandon(lock, fx);
                self.wait(lock, fx);
            }
            (RedisAnswer::Held, Some(Phase::Asking)) => self.wait(lock, fx),
            (RedisAnswer::NoReplicas, Some(Phase::Asking)) => {
                self.abandon(lock, fx);
                // The client knows of this key, so it deletes it even if it leaves orphans.
                if !self.deletes_orphans() {
                    self.send(lock, value, RedisCommand::DelIfMine, fx);
                }
                self.wait(lock, fx);
            }
            (RedisAnswer::Deleted(done), Some(Phase::Releasing)) => self.released(lock, done, fx),
            (RedisAnswer::Reset | RedisAnswer::Refused, Some(Phase::Asking | Phase::Releasing)) => {
                self.connection_failed(lock, answer, fx);
            }
            _ => {}
        }
        false
    }

    /// Handles a reset or refused connection. After a reset, the reply to an acquire is lost for
    /// good, and the retry is a new request. A release is retried for at most `refused_timeout`.
    /// If the server counts holds, a release that it may have executed is not repeated.
    fn connection_failed<M>(&mut self, lock: LockId, error: RedisAnswer, fx: &mut Fx<M>) {
        let Some(claim) = self.claims.get_mut(&lock) else { return };
        let is_release = claim.phase == Phase::Releasing;
        if is_release && error == RedisAnswer::Reset && self.settings.leaks_holds() {
            return self.give_up_release(lock, fx);
        }
        if is_release && !claim.is_reset {
            let timer = RedisClientTimer::ReleaseOver(lock, claim.serial);
            fx.arm(timer, Clock::Monotonic, self.settings.release_limit(true));
        }
        claim.is_reset |= is_release || error == RedisAnswer::Reset;
        if let Some(backoff) = self.settings.error_backoff {
            fx.arm(RedisClientTimer::Repeat(lock, claim.serial), Clock::Monotonic, backoff);
        }
    }

    /// Handles a timer, except those that renew a held lock.
    pub(crate) fn fire<M: From<RedisRequest>>(&mut self, timer: RedisClientTimer, fx: &mut Fx<M>) {
        let (RedisClientTimer::Repeat(lock, serial)
        | RedisClientTimer::Retry(lock, serial)
        | RedisClientTimer::GiveUp(lock, serial)
        | RedisClientTimer::ReleaseOver(lock, serial)
        | RedisClientTimer::Validity(lock, serial, _)
        | RedisClientTimer::Renew(lock, serial)) = timer;
        let Some(claim) = self.claims.get(&lock).copied() else {
            return;
        };
        let current = claim.serial == serial;
        match (timer, claim.phase) {
            (RedisClientTimer::Repeat(..), Phase::Asking) if current && self.is_late(&claim) => {
                if self.settings.leaks_holds() {
                    return self.give_up(lock, fx);
                }
                fx.disarm(RedisClientTimer::Validity(lock, serial, 0));
                fx.disarm(RedisClientTimer::Renew(lock, serial));
                self.outdated(lock, Phase::Asking, fx);
            }
            (RedisClientTimer::Repeat(..), Phase::Asking | Phase::Releasing) if current => {
                self.repeat(lock, fx);
            }
            (RedisClientTimer::Renew(..), Phase::Asking) if current => {
                if let Some(claim) = self.claims.get_mut(&lock) {
                    claim.due = true;
                }
            }
            (RedisClientTimer::Retry(..), Phase::Waiting) if current => self.ask(lock, fx),
            (RedisClientTimer::GiveUp(..), Phase::Asking)
                if claim.first == serial && self.outlasts_acquire(&claim) =>
            {
                self.claims.insert(lock, Claim { is_overdue: true, ..claim });
                fx.arm(timer, Clock::Monotonic, self.settings.request_timeout);
            }
            (RedisClientTimer::GiveUp(..), Phase::Asking | Phase::Waiting)
                if claim.first == serial =>
            {
                self.give_up(lock, fx);
            }
            (RedisClientTimer::ReleaseOver(..), Phase::Releasing) if current => {
                self.give_up_release(lock, fx);
            }
            (RedisClientTimer::Validity(_, _, renewal), phase)
                if current && renewal == claim.renewal && self.has_deadline() =>
            {
                self.outdated(lock, phase, fx);
            }
            _ => {}
        }
    }

    /// Returns true if the client stops relying on a lease when its validity ends.
    fn has_deadline(&self) -> bool {
        self.settings.reports_loss && !self.settings.never_expires
    }

    /// Returns true if a driver still waits for its reply when the acquire times out. A request that
    /// was just sent gets that time even if `reply_timeout` is less than one retransmission.
    fn outlasts_acquire(&self, claim: &Claim) -> bool {
        let is_fresh = claim.copies == 1 && !claim.is_overdue;
        self.settings.awaits_reply(claim.copies)
            || is_fresh && self.settings.reply_timeout.is_some()
    }

    /// Returns true if a request has timed out. Without a `reply_timeout`, a renewing client waits
    /// half a lease, because a later grant leaves too little time to renew it.
    fn is_late(&self, claim: &Claim) -> bool {
        let settings = &self.settings;
        if settings.reply_timeout.is_some() {
            return claim.is_reset || !settings.awaits_reply(claim.copies);
        }
        self.renews && settings.request_timeout * claim.copies >= settings.lease / 2
    }

    /// Gives up a request that is too old: a held lock is lost, a pending request is sent anew.
    fn outdated<M: From<RedisRequest>>(&mut self, lock: LockId, phase: Phase, fx: &mut Fx<M>) {
        match phase {
            Phase::Held(_) => self.lose(lock, fx),
            Phase::Asking => {
                self.abandon(lock, fx);
                self.ask(lock, fx);
            }
            Phase::Waiting | Phase::Releasing => {}
        }
    }

    /// Forgets a held lock, and reports it as lost.
    pub(crate) fn lose<M>(&mut self, lock: LockId, fx: &mut Fx<M>) {
        if let Some(claim) = self.claims.get(&lock) {
            self.lost.insert(lock, claim.serial);
        }
        self.end(lock, fx);
        fx.notify(LockEvent::Lost { lock });
    }

    /// Makes the validity of a held lock count from this renewal.
    pub(crate) fn renewed<M>(&mut self, lock: LockId, renewal: u32, fx: &mut Fx<M>) {
        if let Some(claim) = self.claims.get_mut(&lock) {
            fx.disarm(RedisClientTimer::Validity(lock, claim.serial, claim.renewal));
            claim.renewal = renewal;
        }
    }

    /// Sends a command about the key of a lock.
    pub(crate) fn send<M: From<RedisRequest>>(
        &self,
        lock: LockId,
        value: RedisValue,
        command: RedisCommand,
        fx: &mut Fx<M>,
    ) {
        let request = RedisRequest { lock, value, command };
        fx.send(self.server, request.into());
    }

    /// Returns the value of the client's request with this serial number.
    pub(crate) fn value(&self, serial: u32) -> RedisValue {
        RedisValue { owner: self.me, serial }
    }

    /// Sends a new request for a lock. The validity counts from now.
    fn ask<M: From<RedisRequest>>(&mut self, lock: LockId, fx: &mut Fx<M>) {
        self.serial += 1;
        let Some(claim) = self.claims.get_mut(&lock) else {
            return;
        };
        claim.serial = self.serial;
        claim.phase = Phase::Asking;
        (claim.copies, claim.is_reset) = (0, false);
        claim.due = false;
        fx.arm(
            RedisClientTimer::Validity(lock, self.serial, 0),
            Clock::Monotonic,
            self.settings.validity(),
        );
        if self.renews {
            let timer = RedisClientTimer::Renew(lock, self.serial);
            fx.arm(timer, Clock::Monotonic, self.settings.renew_every());
        }
        self.repeat(lock, fx);
    }

    /// Sends another copy of the current request.
    pub(crate) fn repeat<M: From<RedisRequest>>(&mut self, lock: LockId, fx: &mut Fx<M>) {
        let Some(claim) = self.claims.get_mut(&lock) else {
            return;
        };
        claim.copies += 1;
        let serial = claim.serial;
        let command = match claim.phase {
            Phase::Releasing => RedisCommand::DelIfMine,
            _ if self.settings.never_expires => RedisCommand::Setnx,
            _ => RedisCommand::SetNxPx { lease: self.settings.lease, fenced: self.settings.token },
        };
        self.send(lock, self.value(serial), command, fx);
        fx.arm(
            RedisClientTimer::Repeat(lock, serial),
            Clock::Monotonic,
            self.settings.request_timeout,
        );
    }

    fn granted<M>(&mut self, lock: LockId, token: Option<Token>, fx: &mut Fx<M>) {
        let Some(claim) = self.claims.get_mut(&lock) else {
            return;
        };
        claim.phase = Phase::Held(token);
        fx.disarm(RedisClientTimer::Repeat(lock, claim.serial));
        fx.disarm(RedisClientTimer::GiveUp(lock, claim.first));
        fx.notify(LockEvent::Granted { lock, token });
    }

    /// Waits before the next request, because the lock is taken. If this one was sent more than
    /// once, another copy may still find the lock free.
    fn wait<M: From<RedisRequest>>(&mut self, lock: LockId, fx: &mut Fx<M>) {
        let Some(claim) = self.claims.get_mut(&lock) else {
            return;
        };
        claim.phase = Phase::Waiting;
        claim.doubtful |= claim.copies > 1;
        if claim.is_overdue {
            return self.give_up(lock, fx);
        }
        let wait = self.settings.wait(claim.refusals);
        claim.refusals += 1;
        let serial = claim.serial;
        fx.disarm(RedisClientTimer::Validity(lock, serial, 0));
        fx.disarm(RedisClientTimer::Repeat(lock, serial));
        if self.renews {
            fx.disarm(RedisClientTimer::Renew(lock, serial));
        }
        match wait {
            Wait::For(span) => {
                fx.arm(RedisClientTimer::Retry(lock, serial), Clock::Monotonic, span);
            }
            Wait::Draw(choices) => {
                self.draws_for = Some(lock);
                fx.draw(choices);
            }
        }
    }

    /// Handles the draw for a wait.
    pub(crate) fn drawn<M>(&mut self, draw: u32, fx: &mut Fx<M>) {
        let Some(lock) = self.draws_for.take() else { return };
        let Some(claim) = self.claims.get_mut(&lock) else { return };
        claim.waited = decorrelated(self.settings.first_retry(), claim.waited, draw);
        let timer = RedisClientTimer::Retry(lock, claim.serial);
        fx.arm(timer, Clock::Monotonic, claim.waited);
    }

    fn give_up<M: From<RedisRequest>>(&mut self, lock: LockId, fx: &mut Fx<M>) {
        if self.claims[&lock].phase == Phase::Asking {
            self.abandon(lock, fx);
        }
        let definite = !self.claims[&lock].doubtful;
        self.end(lock, fx);
        fx.notify(LockEvent::Refused { lock, definite });
    }

    fn give_up_release<M>(&mut self, lock: LockId, fx: &mut Fx<M>) {
        self.end(lock, fx);
        fx.notify(LockEvent::Released { lock, outcome: Completion::Unknown });
    }

    /// Gives up a request that was not answered, and undoes it in case it took effect.
    fn abandon<M: From<RedisRequest>>(&mut self, lock: LockId, fx: &mut Fx<M>) {
        if let Some(claim) = self.claims.get_mut(&lock) {
            claim.doubtful = true;
            let value = self.value(self.claims[&lock].serial);
            self.delete_orphan(lock, value, fx);
        }
    }

    /// Deletes the key of a request that the client no longer waits for, unless it is set not to.
    fn delete_orphan<M: From<RedisRequest>>(
        &self,
        lock: LockId,
        value: RedisValue,
        fx: &mut Fx<M>,
    ) {
        if self.deletes_orphans() {
            self.send(lock, value, RedisCommand::DelIfMine, fx);
        }
    }

    fn deletes_orphans(&self) -> bool {
        self.settings.deletes_orphans && !self.settings.leaks_holds()
    }

    /// Ends a release. A deletion that found nothing took no effect, unless an earlier copy did.
    fn released<M>(&mut self, lock: LockId, done: bool, fx: &mut Fx<M>) {
        let copies = self.claims[&lock].copies;
        let outcome = match (done, copies) {
            (true, _) => Completion::Done,
            (false, 1) => Completion::Failed,
            (false, _) => Completion::Unknown,
        };
        self.end(lock, fx);
        fx.notify(LockEvent::Released { lock, outcome });
    }

    /// Removes a claim, and disarms its timers.
    fn end<M>(&mut self, lock: LockId, fx: &mut Fx<M>) {
        let Some(claim) = self.claims.remove(&lock) else {
            return;
        };
        let Claim { serial, .. } = claim;
        fx.disarm(RedisClientTimer::Repeat(lock, serial));
        match claim.phase {
            Phase::Asking | Phase::Waiting => {
                fx.disarm(RedisClientTimer::Retry(lock, serial));
                fx.disarm(RedisClientTimer::GiveUp(lock, claim.first));
                fx.disarm(RedisClientTimer::Validity(lock, serial, 0));
                if self.renews {
                    fx.disarm(RedisClientTimer::Renew(lock, serial));
                }
            }
            Phase::Held(_) => {
                fx.disarm(RedisClientTimer::Validity(lock, serial, claim.renewal));
            }
            Phase::Releasing => fx.disarm(RedisClientTimer::ReleaseOver(lock, serial)),
        }
    }
}
