//! `ttl`: an owner value, a lease and a token.
//!
//! The standard lock on a single Redis: `SET key value NX PX lease` with a unique value, and a
//! script that deletes the key only if it still has that value (Redis, "Distributed locks with
//! Redis", section "Correct implementation with a single instance"). The lock adds two things that
//! the document recommends and most libraries leave out: a fencing token, counted by the same
//! script that sets the key and as durable as the key, and a client that stops relying on the lock
//! before the lease can end, counted from when it *sent* its request.
//!
//! # What it promises
//!
//! The server never has two owners of a lock. Its tokens grow for as long as its disk keeps synced
//! writes, and so the data is safe behind a fence, whatever clocks, networks and clients do.
//!
//! Mutual exclusion among clients that *believe* that they hold the lock is another matter: it
//! rests on clocks and pauses. A holder stops at the end of its validity. A pause across that end
//! makes it believe for longer, and clocks that differ in rate use up the margin. The promises name
//! the bounds that follow from the settings ([`RedisSettings::slack`]).
//!
//! # Known flaws
//!
//! - The end of a lease is a time of day, as in Redis: a wall clock that jumps forward ends leases
//!   early (Redis, "Distributed locks": "Redis does not use monotonic clock for TTL expiration").
//!   [`RedisSettings::expiry`] has the monotonic alternative.
//! - After a pause longer than the margin, or a write that is delayed for longer, the lock may have
//!   a new owner (Kleppmann, "How to do distributed locking", 2016). Only a fence helps.
//! - With [`SyncPolicy::EverySecond`](crate::common::SyncPolicy::EverySecond), Redis' own default for an
//!   append-only file, a power failure loses the last second: locks vanish, and tokens repeat.
//! - There is one server: while it is down, no lock is granted.
//! - Clients wait by polling, which is unfair.

use super::TtlClient;
use crate::common::message::RedisMessage;
use crate::common::{Claim, Claims, RedisSettings};
use locklab_core::prelude::*;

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
