//! The state and the timers of a client for one lock.
//!
//! A *claim* lasts from `Acquire` until the lock is denied, released or lost.
//! [`PlainClient`](crate::ttl::plain::PlainClient) moves it through its phases.

use crate::ttl::driver::DriverState;
use locklab_contract::id::{LockId, Token};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The timers of a client. Each carries the serial number of its request, so that a late one is
/// recognised as stale.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum RedisClientTimer {
    /// The request has no reply yet, and is retransmitted.
    Repeat(LockId, u32),
    /// The backoff after a denial has ended, and the client sends a new request.
    Retry(LockId, u32),
    /// The acquire that began with this serial number has timed out.
    GiveUp(LockId, u32),
    /// The release has timed out.
    ReleaseOver(LockId, u32),
    /// The validity that counts from this renewal (0: from the request itself) has ended.
    Validity(LockId, u32, u32),
    /// The next renewal is due.
    Renew(LockId, u32),
}

impl RedisClientTimer {
    pub(crate) fn lock(self) -> LockId {
        use RedisClientTimer::{GiveUp, ReleaseOver, Renew, Repeat, Retry, Validity};
        let (Repeat(lock, _)
        | Retry(lock, _)
        | GiveUp(lock, _)
        | ReleaseOver(lock, _)
        | Validity(lock, ..)
        | Renew(lock, _)) = self;
        lock
    }
}

/// The stages of a claim.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Phase {
    /// The client waits for the reply to its request.
    Asking,
    /// Another client has the lock, and this one backs off.
    Waiting,
    /// The client holds the lock, with this token.
    Held(Option<Token>),
    /// The client waits for the reply to the deletion.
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
    pub(crate) first: u32,
    /// How often the current request, to set or to delete the key, has been sent.
    pub(crate) copies: u32,
    /// The number of requests that found the lock taken.
    pub(crate) denials: u32,
    /// The last backoff, if the next one depends on it.
    pub(crate) last_backoff: Duration,
    /// Set if an abandoned request may still take effect.
    pub(crate) in_doubt: bool,
    pub(crate) driver: DriverState,
    /// The last acknowledged renewal: the validity counts from it.
    pub(crate) renewal: u32,
    /// Set if the first renewal came due before the lock was granted.
    pub(crate) due: bool,
}

impl Claim {
    /// Returns the claim of an acquire whose first request has this serial number.
    pub(crate) fn new(first: u32) -> Self {
        Self {
            serial: first,
            phase: Phase::Asking,
            first,
            copies: 0,
            denials: 0,
            last_backoff: Duration::ZERO,
            in_doubt: false,
            driver: DriverState::default(),
            renewal: 0,
            due: false,
        }
    }

    /// Returns true if the timer belongs to this claim's current request or validity.
    pub(crate) fn has_armed(&self, timer: RedisClientTimer) -> bool {
        use RedisClientTimer::{GiveUp, ReleaseOver, Renew, Repeat, Retry, Validity};
        match timer {
            GiveUp(_, first) => first == self.first,
            Validity(_, serial, renewal) => (serial, renewal) == (self.serial, self.renewal),
            Repeat(_, serial) | Retry(_, serial) | ReleaseOver(_, serial) | Renew(_, serial) => {
                serial == self.serial
            }
        }
    }

    /// Enters a phase that begins with a new command.
    pub(crate) fn enter(&mut self, phase: Phase) {
        (self.phase, self.copies, self.driver.is_reset) = (phase, 0, false);
    }
}
