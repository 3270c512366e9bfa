//! `ttl`: an owner value, a lease and a token.
//!
//! This is the standard lock on a single Redis: `SET key value NX PX lease` with a unique value,
//! and a script that deletes the key only if it still has that value (Redis, "Distributed locks
//! with Redis", section "Correct implementation with a single instance"). It adds two things that
//! the document recommends and most libraries omit. A fencing token is incremented by the script
//! that sets the key, and is as durable as the key. The client stops relying on the lock before the
//! lease can expire, measured from when it *sent* its request.
//!
//! # Promises
//!
//! The server never has two owners of a lock. Tokens increase as long as its disk keeps synced
//! writes, so fenced data is safe regardless of clocks, the network and clients.
//!
//! Mutual exclusion among clients that *believe* they hold the lock depends on clocks and pauses. A
//! holder stops when its validity ends. A pause across that point extends its belief, and clock
//! drift uses up the margin. The promises state the bounds that follow from the settings
//! ([`RedisSettings::slack`]).
//!
//! # Known flaws
//!
//! - As in Redis, a lease expires at a wall-clock time, so a forward clock jump expires it early
//!   (Redis, "Distributed locks": "Redis does not use monotonic clock for TTL expiration").
//!   [`RedisSettings::expiry`] selects the monotonic clock instead.
//! - After a pause or a write delay longer than the margin, the lock may have a new owner
//!   (Kleppmann, "How to do distributed locking", 2016). Only fencing helps.
//! - With [`SyncPolicy::EverySecond`](crate::common::SyncPolicy::EverySecond), the Redis default
//!   for an append-only file, a power failure loses the last second: locks vanish, and tokens
//!   repeat.
//! - No lock is granted while the single server is down.
//! - Clients wait by polling, which is unfair.

use super::TtlClient;
use crate::common::message::RedisMessage;
use crate::common::{Claim, Claims, RedisSettings};
use locklab_contract::prelude::*;

/// A client that relies on a lock only for as long as the lease surely runs.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct PlainClient {
    pub(crate) claims: Claims,
}

impl PlainClient {
    pub(crate) fn new(settings: RedisSettings, id: ClientId) -> Self {
        Self { claims: Claims::new(settings, id) }
    }

    /// Iterates over its claims, in the order of their locks.
    pub fn claims(&self) -> impl Iterator<Item = (LockId, &Claim)> {
        self.claims.iter()
    }

    #[inline]
    pub(crate) fn step(&mut self, input: InputOf<TtlClient>, fx: &mut Effects<TtlClient>) {
        match input {
            Input::Started(incarnation) => self.claims.start(incarnation),
            Input::Command(Command::Acquire { locks }) => self.claims.acquire(locks.only(), fx),
            Input::Command(Command::Release { lock }) => self.claims.release(lock, fx),
            Input::Message { body: RedisMessage::Reply(reply), .. } => {
                self.claims.hear(&reply, fx);
            }
            Input::Fired(timer) => self.claims.fire(timer, fx),
            Input::Drawn(draw) => self.claims.drawn(draw, fx),
            Input::Message { body: RedisMessage::Request(_), .. } | Input::Clock(..) => {}
        }
    }
}

/// Returns the promises of the lock.
pub(super) fn promises(settings: &RedisSettings) -> Vec<Promise> {
    settings.one_server(false)
}
