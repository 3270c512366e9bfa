//! Extension of a held lock: the client resets the expiry at a majority of the servers.
//!
//! The new validity counts from the moment the requests were sent, and replaces the old one only
//! if a majority confirms before either ends ("Distributed locks with Redis", section "Making the
//! algorithm more reliable: Extending the lock").
//!
//! node-redlock's `using()` has no timer for the validity. It aborts only when an extension has
//! failed after all its retries; see [`extension_attempts`](crate::redlock::Redlock::extension_attempts).

use super::{Fx, RedlockClient, RedlockTimer, Stage, Votes};
use crate::common::message::{RedisAnswer, RedisCommand};
use locklab_contract::prelude::*;
use std::ops::RangeInclusive;

/// The delay before a rejected extension is retried (node-redlock's `retryDelay` and `retryJitter`).
const RETRY_DELAY: RangeInclusive<Duration> =
    Duration::from_millis(100)..=Duration::from_millis(300);

/// The extensions of one held lock, numbered from 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Extensions {
    /// The part of the lease that had passed when the lock was granted.
    elapsed_at_grant: Duration,
    /// The most recent one that was sent.
    sent: u32,
    /// The one that the validity counts from; 0 for the ballot itself.
    confirmed: u32,
    /// The replies to the most recent one, or `None` if it is no longer pending.
    replies: Option<Replies>,
    /// The number of consecutive extensions that the servers rejected.
    rejected: u32,
    /// The servers that have responded to the most recent one, or whose connection has failed.
    pub(super) answered: Votes,
    /// The number of times that the most recent one was sent.
    copies: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Replies {
    yes: Votes,
    no: Votes,
}

impl Extensions {
    /// Returns the initial state for a ballot that took this long.
    pub(super) fn after(elapsed_at_grant: Duration) -> Self {
        Self { elapsed_at_grant, ..Self::default() }
    }

    /// Returns the reply with which a server rejects the most recent one.
    pub(super) fn rejection(&self) -> RedisAnswer {
        RedisAnswer::Prolonged { renewal: self.sent, mine: false }
    }
}

impl RedlockClient {
    /// Schedules the first extension, if the client renews its locks.
    pub(super) fn schedule_first_extension(&self, lock: LockId, fx: &mut Fx) {
        if let Some(ballot) = self.ballots.get(&lock).filter(|_| self.renews) {
            let due = self
                .library
                .extension_interval()
                .saturating_sub(ballot.extensions.elapsed_at_grant);
            fx.arm(RedlockTimer::Extend(lock, ballot.serial), Clock::Monotonic, due);
        }
    }

    /// Starts an extension, replacing one that has no majority yet, and schedules the next.
    pub(super) fn extend(&mut self, lock: LockId, fx: &mut Fx) {
        let (is_blocked, interval) =
            (self.is_extension_blocked(lock), self.library.extension_interval());
        let Some(ballot) = self.ballots.get_mut(&lock) else { return };
        let (serial, extensions) = (ballot.serial, &mut ballot.extensions);
        if is_blocked || (self.library.extension_attempts > 0 && extensions.replies.is_some()) {
            // A client without a deadline awaits the pending extension, however long that takes.
            let later = self.settings.request_timeout;
            return fx.arm(RedlockTimer::Extend(lock, serial), Clock::Monotonic, later);
        }
        (extensions.answered, extensions.copies) = (Votes::default(), 0);
        if extensions.sent != extensions.confirmed {
            fx.disarm(validity(lock, serial, extensions.sent));
        }
        extensions.sent += 1;
        extensions.replies = Some(Replies::default());
        fx.arm(validity(lock, serial, extensions.sent), Clock::Monotonic, self.settings.validity());
        fx.arm(RedlockTimer::Extend(lock, serial), Clock::Monotonic, interval);
        self.send_extension(lock, fx);
    }

    /// Returns true if the client waits for every server, and one has not responded to the extension.
    fn is_extension_blocked(&self, lock: LockId) -> bool {
        let Some(ballot) = self.ballots.get(&lock) else { return false };
        let Extensions { sent, answered, copies, .. } = ballot.extensions;
        self.library.awaits_all_votes
            && sent > 0
            && answered.count() < self.servers
            && self.settings.request_timeout * copies < self.settings.release_timeout
    }

    /// Sends the pending extension, and schedules its retransmission.
    pub(super) fn send_extension(&mut self, lock: LockId, fx: &mut Fx) {
        let is_blocked = self.is_extension_blocked(lock);
        let ballot = self.ballots.get_mut(&lock);
        let pending = ballot.filter(|ballot| is_blocked || ballot.extensions.replies.is_some());
        let Some(ballot) = pending else { return };
        ballot.extensions.copies += u32::from(is_blocked);
        let ballot = *ballot;
        let (lease, renewal) = (self.settings.lease, ballot.extensions.sent);
        self.send_all(lock, ballot.serial, RedisCommand::PexpireIfMine { lease, renewal }, fx);
        let repeat = RedlockTimer::Answers(lock, ballot.serial);
        fx.arm(repeat, Clock::Monotonic, self.settings.request_timeout);
    }

    /// Counts a server's reply to extension `number`.
    pub(super) fn extended(
        &mut self,
        lock: LockId,
        server: ServerId,
        number: u32,
        accepted: bool,
        fx: &mut Fx,
    ) {
        let veto = self.veto();
        let Some(ballot) = self.ballots.get_mut(&lock) else { return };
        let (serial, extensions) = (ballot.serial, &mut ballot.extensions);
        if self.library.awaits_all_votes && extensions.sent == number {
            extensions.answered.insert(server);
        }
        let Some(replies) = extensions.replies.as_mut().filter(|_| extensions.sent == number)
        else {
            return;
        };
        if accepted { &mut replies.yes } else { &mut replies.no }.insert(server);
        if replies.yes.count() >= self.quorum {
            fx.disarm(validity(lock, serial, extensions.confirmed));
            (extensions.confirmed, extensions.replies, extensions.rejected) = (number, None, 0);
        } else if replies.no.count() >= veto {
            extensions.replies = None;
            extensions.rejected += 1;
            if extensions.rejected == self.library.extension_attempts && self.settings.reports_loss
            {
                return self.report_loss(lock, serial, fx);
            }
            fx.arm(RedlockTimer::Extend(lock, serial), Clock::Monotonic, RETRY_DELAY);
        }
    }

    /// Handles the end of the validity that counts from extension `number`.
    pub(super) fn validity_ended(&mut self, lock: LockId, number: u32, fx: &mut Fx) {
        let Some(ballot) = self.ballots.get_mut(&lock) else { return };
        debug_assert_eq!(ballot.stage, Stage::Held);
        if !self.settings.reports_loss || self.library.extension_attempts > 0 {
            return;
        }
        let (serial, extensions) = (ballot.serial, &mut ballot.extensions);
        if number == extensions.confirmed {
            self.report_loss(lock, serial, fx);
        } else if number == extensions.sent {
            // A later confirmation would start a validity that no timer ends.
            extensions.replies = None;
        }
    }

    fn report_loss(&mut self, lock: LockId, serial: u32, fx: &mut Fx) {
        self.ballots.remove(&lock);
        self.lost.insert(lock, serial);
        fx.notify(LockEvent::Lost { lock });
    }
}

/// Returns the timer that ends the validity of extension `number`.
fn validity(lock: LockId, serial: u32, number: u32) -> RedlockTimer {
    match number {
        0 => RedlockTimer::Validity(lock, serial),
        _ => RedlockTimer::ExtendedValidity(lock, serial, number),
    }
}
