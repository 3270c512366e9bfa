//! How real Redis libraries deviate from the [reference client](super::plain).
//!
//! The driver sees each input first, and either handles it or leaves it to the reference client.
//! With the default settings on one server, it handles nothing.

use super::TtlClient;
use super::plain::PlainClient;
use crate::common::message::{RedisAnswer, RedisCommand, RedisMessage, RedisReply};
use crate::common::{Claim, Fx, Phase, RedisClientTimer as Timer, RedisSettings};
use locklab_contract::prelude::*;

/// A driver's state for one claim.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) struct DriverState {
    /// Set if the connection of the current request has failed.
    pub(crate) is_reset: bool,
    /// Set if `acquire_timeout` has passed during a request, whose denial then ends the acquire.
    is_overdue: bool,
}

impl RedisSettings {
    /// Returns the command that takes a lock.
    pub(super) fn set_command(&self) -> RedisCommand {
        match self.never_expires {
            true => RedisCommand::Setnx,
            false => RedisCommand::SetNxPx { lease: self.lease, fenced: self.token },
        }
    }

    /// Returns true if a client deletes the key of a request that it has abandoned.
    pub(super) fn cleans_up(&self) -> bool {
        self.deletes_orphans && !self.leaks_holds()
    }
}

impl PlainClient {
    /// Returns true if the driver has handled the input, so that the reference client must not.
    #[inline]
    pub(super) fn driver_overrides(&mut self, input: &InputOf<TtlClient>, fx: &mut Fx) -> bool {
        let RedisSettings { reports_loss, never_expires, reply_timeout, .. } = self.settings;
        match *input {
            Input::Message { body: RedisMessage::Reply(reply), .. } => self.driver_reply(reply, fx),
            // Most libraries do not track their lease.
            Input::Fired(Timer::Validity(..)) => !reports_loss || never_expires,
            Input::Fired(timer) if reply_timeout.is_some() => self.driver_timer(timer, fx),
            _ => false,
        }
    }

    fn driver_reply(&mut self, reply: RedisReply, fx: &mut Fx) -> bool {
        let RedisReply { lock, value, answer } = reply;
        match (answer, self.phase_of(lock, value)) {
            // A driver closes the connection at its timeout, and never reads a later grant.
            (RedisAnswer::Taken { .. }, None | Some(Phase::Waiting)) => {
                self.settings.reply_timeout.is_some()
            }
            (RedisAnswer::Held, Some(Phase::Asking)) => {
                // `SETNX` does not recognise a repeat, and a key that an earlier copy set never expires.
                if self.settings.never_expires && self.claim(lock).copies > 1 {
                    self.abandon(lock, fx);
                }
                self.fail_if_overdue(lock, fx)
            }
            // `WAIT` has failed. The client knows of this key, so it always deletes it.
            (RedisAnswer::NoReplicas, Some(Phase::Asking)) => {
                self.claim(lock).in_doubt = true;
                self.send(lock, value, RedisCommand::DelIfMine, fx);
                if !self.fail_if_overdue(lock, fx) {
                    self.back_off(lock, fx);
                }
                true
            }
            (RedisAnswer::Reset | RedisAnswer::Refused, Some(Phase::Asking | Phase::Releasing)) => {
                self.connection_failed(lock, answer, fx);
                true
            }
            _ => false,
        }
    }

    /// Applies `reply_timeout`, which ends a request and takes precedence over `acquire_timeout`.
    fn driver_timer(&mut self, timer: Timer, fx: &mut Fx) -> bool {
        if matches!(timer, Timer::ReleaseOver(..)) && self.claim_of(timer).is_some() {
            fx.close(self.server, 0);
        }
        let Some((lock, &Claim { phase: Phase::Asking, copies, driver, .. })) =
            self.claim_of(timer)
        else {
            return false;
        };
        let awaits_reply = self.settings.awaits_reply(copies);
        match timer {
            Timer::Repeat(..) if awaits_reply && !driver.is_reset => return false,
            Timer::Repeat(..) => {
                fx.close(self.server, 0);
                match self.settings.leaks_holds() {
                    true => self.give_up(lock, fx),
                    false => self.replace_request(lock, fx),
                }
            }
            // A request that was just sent gets one round trip, however short `reply_timeout` is.
            Timer::GiveUp(..) if awaits_reply || copies == 1 && !driver.is_overdue => {
                self.claim(lock).driver.is_overdue = true;
                fx.arm(timer, Clock::Monotonic, self.settings.request_timeout);
            }
            Timer::GiveUp(..) => {
                fx.close(self.server, 0);
                return false;
            }
            _ => return false,
        }
        true
    }

    /// Closes the connection if another `reply_timeout` has just passed for a command that was sent
    /// `copies` times. A driver retries on a new connection, which has not backed off.
    pub(super) fn reconnect_if_overdue(&self, copies: u32, fx: &mut Fx) {
        let settings = &self.settings;
        if settings.reply_timeout.is_some_and(|it| settings.has_just_passed(it, copies)) {
            fx.close(self.server, 0);
        }
    }

    /// Replaces a request that has had no reply for too long with a new one.
    pub(super) fn replace_request(&mut self, lock: LockId, fx: &mut Fx) {
        let serial = self.claim(lock).serial;
        fx.disarm(Timer::Validity(lock, serial, 0));
        fx.disarm(Timer::Renew(lock, serial));
        self.abandon(lock, fx);
        self.request(lock, fx);
    }

    /// Fails a denied acquire if its timeout passed during the request. Returns true if it did.
    fn fail_if_overdue(&mut self, lock: LockId, fx: &mut Fx) -> bool {
        let claim = self.claim(lock);
        let is_overdue = claim.driver.is_overdue;
        if is_overdue {
            claim.phase = Phase::Waiting;
            claim.in_doubt |= claim.copies > 1;
            self.give_up(lock, fx);
        }
        is_overdue
    }

    /// Handles a reset or refused connection. After a reset, the reply to an acquire is lost for
    /// good, and the retry is a new request. A release is retried for at most `refused_timeout`.
    /// If the server counts holds, a release that it may have executed is not repeated.
    fn connection_failed(&mut self, lock: LockId, error: RedisAnswer, fx: &mut Fx) {
        let Claim { serial, phase, driver, .. } = *self.claim(lock);
        let is_release = phase == Phase::Releasing;
        if is_release && error == RedisAnswer::Reset && self.settings.leaks_holds() {
            return self.released(lock, Completion::Unknown, fx);
        }
        if is_release && !driver.is_reset {
            let timeout = self.settings.release_limit(true);
            fx.arm(Timer::ReleaseOver(lock, serial), Clock::Monotonic, timeout);
        }
        self.claim(lock).driver.is_reset |= is_release || error == RedisAnswer::Reset;
        if let Some(backoff) = self.settings.error_backoff {
            fx.arm(Timer::Repeat(lock, serial), Clock::Monotonic, backoff);
        }
    }
}
