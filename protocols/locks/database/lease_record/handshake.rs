//! The connection that a heartbeat opens, if [`connect_timeout`] is set.
//!
//! The AWS SDK gives up on a connection that takes longer, sleeps, and tries again. Replies that are
//! delayed by more than the timeout therefore stop all heartbeats, although requests still arrive.
//!
//! [`connect_timeout`]: super::RecordLock::connect_timeout

use super::{RecordClient, RecordMessage, RecordTimer};
use locklab_contract::prelude::*;

/// The longest sleep before the SDK's first retry. It doubles with each of its 8 retries.
const FIRST_BACKOFF: Duration = Duration::from_millis(25);

const RETRIES: u32 = 8;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
struct Handshake {
    /// The attempt that has not timed out yet.
    attempt: Option<u64>,
    failures: u32,
}

/// The heartbeats that wait for a connection.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Handshakes {
    attempts: u64,
    pending: BTreeMap<LockId, Handshake>,
}

impl Handshakes {
    pub(super) fn begin(&mut self, lock: LockId) {
        self.pending.insert(lock, Handshake::default());
    }

    /// Makes the next attempt, or sleeps after one that timed out. Returns false if the heartbeat
    /// has its connection.
    pub(super) fn proceed(
        &mut self,
        lock: LockId,
        timeout: Duration,
        fx: &mut Effects<RecordClient>,
    ) -> bool {
        let Some(handshake) = self.pending.get_mut(&lock) else { return false };
        if handshake.attempt.take().is_some() {
            let backoff = FIRST_BACKOFF * (1 << (handshake.failures % RETRIES));
            handshake.failures += 1;
            fx.arm(RecordTimer::Next(lock), Clock::Monotonic, Duration::ZERO..=backoff);
        } else {
            self.attempts += 1;
            handshake.attempt = Some(self.attempts);
            fx.send(ServerId(1), RecordMessage::Connect(lock, self.attempts));
            fx.arm(RecordTimer::Next(lock), Clock::Monotonic, timeout);
        }
        true
    }

    /// Handles a reply. Returns true if it came in time.
    pub(super) fn complete(&mut self, lock: LockId, attempt: u64) -> bool {
        let is_current = self.pending.get(&lock).is_some_and(|it| it.attempt == Some(attempt));
        is_current && self.pending.remove(&lock).is_some()
    }

    pub(super) fn cancel(&mut self, lock: LockId) {
        self.pending.remove(&lock);
    }
}
