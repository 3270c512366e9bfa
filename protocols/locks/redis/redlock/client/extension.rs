//! Extension of a held lock: the client resets the expiry at a majority of the servers.
//!
//! The new validity counts from the moment the requests were sent, and replaces the old one only
//! if a majority confirms before either ends ("Distributed locks with Redis", section "Making the
//! algorithm more reliable: Extending the lock").

use super::{Fx, RedlockClient, RedlockTimer, Stage, Votes};
use crate::common::message::RedisCommand;
use locklab_core::prelude::*;

/// The extensions of one held lock, numbered from 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Extensions {
    /// The most recent one that was sent.
    sent: u32,
    /// The one that the validity counts from; 0 for the ballot itself.
    confirmed: u32,
    /// The servers that confirmed the most recent one, or `None` if it is no longer pending.
    votes: Option<Votes>,
}

impl RedlockClient {
    /// Schedules the next extension, if the client renews its locks.
    pub(super) fn schedule_extension(&self, lock: LockId, serial: u32, fx: &mut Fx) {
        if self.renews {
            let timer = RedlockTimer::Extend(lock, serial);
            fx.arm(timer, Clock::Monotonic, self.settings.renew_every());
        }
    }

    /// Sends an extension, replacing one that has no majority yet.
    pub(super) fn extend(&mut self, lock: LockId, fx: &mut Fx) {
        let Some(ballot) = self.ballots.get_mut(&lock) else { return };
        let (serial, extensions) = (ballot.serial, &mut ballot.extensions);
        if extensions.votes.is_some() {
            fx.disarm(validity(lock, serial, extensions.sent));
        }
        extensions.sent += 1;
        extensions.votes = Some(Votes::default());
        let (lease, renewal) = (self.settings.lease, extensions.sent);
        fx.arm(validity(lock, serial, renewal), Clock::Monotonic, self.settings.validity());
        self.send_all(lock, serial, RedisCommand::PexpireIfMine { lease, renewal }, fx);
        let retry = RedlockTimer::Extend(lock, serial);
        fx.arm(retry, Clock::Monotonic, self.settings.request_timeout);
    }

    /// Counts a server's confirmation of extension `number`.
    pub(super) fn extended(&mut self, lock: LockId, server: ServerId, number: u32, fx: &mut Fx) {
        let Some(ballot) = self.ballots.get_mut(&lock) else { return };
        let (serial, extensions) = (ballot.serial, &mut ballot.extensions);
        let Some(votes) = extensions.votes.as_mut().filter(|_| extensions.sent == number) else {
            return;
        };
        votes.insert(server);
        if votes.count() >= self.quorum {
            fx.disarm(validity(lock, serial, extensions.confirmed));
            (extensions.confirmed, extensions.votes) = (number, None);
            self.schedule_extension(lock, serial, fx);
        }
    }

    /// Handles the end of the validity that counts from extension `number`.
    pub(super) fn validity_ended(&mut self, lock: LockId, number: u32, fx: &mut Fx) {
        let Some(ballot) = self.ballots.get_mut(&lock) else { return };
        debug_assert_eq!(ballot.stage, Stage::Held);
        let (serial, extensions) = (ballot.serial, &mut ballot.extensions);
        if number == extensions.confirmed && self.settings.reports_loss {
            self.ballots.remove(&lock);
            self.lost.insert(lock, serial);
            fx.notify(LockEvent::Lost { lock });
        } else if number == extensions.sent {
            // A later confirmation would start a validity that no timer ends.
            extensions.votes = None;
        }
    }
}

/// Returns the timer that ends the validity of extension `number`.
fn validity(lock: LockId, serial: u32, number: u32) -> RedlockTimer {
    match number {
        0 => RedlockTimer::Validity(lock, serial),
        _ => RedlockTimer::ExtendedValidity(lock, serial, number),
    }
}
