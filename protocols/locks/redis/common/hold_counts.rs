//! Hold counts on the server, as Redisson keeps them. See
//! [`counts_holds`](super::RedisSettings::counts_holds).
//!
//! An acquire that timed out at the client still counts, so its owner releases one hold too few.

use super::keys::{CommandOutcome, Key, KeyExpiry, Keys};
use super::message::{RedisAnswer, RedisCommand, RedisRequest};
use std::time::Duration;

/// The flag in [`Key::number`] for a leaked hold. As part of the key, it is persisted and replicated.
pub(super) const LEAKED: u64 = 1 << 63;

impl Keys {
    /// Returns the key, if the request only changes its hold count.
    pub(super) fn nested(&self, request: &RedisRequest) -> Option<&Key> {
        self.get(request.lock).filter(|key| match request.command {
            RedisCommand::SetNxPx { .. } => {
                key.value.owner == request.value.owner && key.value != request.value
            }
            RedisCommand::DelIfMine => key.value == request.value && key.number & LEAKED != 0,
            _ => false,
        })
    }

    /// Returns the outcome of such a request, which restarts the lease.
    pub(super) fn count_hold(
        &self,
        request: &RedisRequest,
        lease: Duration,
        end: Option<KeyExpiry>,
    ) -> Option<CommandOutcome> {
        let mut key = *self.nested(request)?;
        let answer = if request.command == RedisCommand::DelIfMine {
            RedisAnswer::Deleted(true)
        } else {
            // The key takes the newer value, because the client waits only for its latest request.
            let token = key.token.map(|_| self.last_token().next());
            key = Key { value: key.value.max(request.value), token, number: LEAKED, ..key };
            RedisAnswer::Taken { token }
        };
        Some(CommandOutcome { answer, change: Some(self.prolong(request.lock, &key, lease, end)) })
    }
}
