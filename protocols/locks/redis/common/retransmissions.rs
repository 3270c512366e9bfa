//! Duplicate suppression and ordering, as TCP provides them.
//!
//! A real client sends a command once and waits. A simulated one resends it until
//! [`reply_timeout`](RedisSettings::reply_timeout), because the simulated network drops messages.
//! If the server executed each copy, a client whose grant is delayed would take the expired key
//! again and hide the overlap that a real client causes. The same would happen if a copy, or the
//! reply to it, could overtake the delayed original.

use super::RedisSettings;
use super::keys::Keys;
use super::message::{RedisAnswer, RedisCommand, RedisMessage, RedisReply, RedisRequest};
use locklab_contract::prelude::*;
use locklab_contract::stable_hash::StableHasher;

/// The number of responses that are kept for each client and lock.
const CAPACITY: usize = 256;

type Responses = BTreeMap<RedisRequest, RedisAnswer>;

/// The responses to recent requests, or `None` if the server executes every copy.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Retransmissions(Option<BTreeMap<(ClientId, LockId), Responses>>);

impl Retransmissions {
    pub(crate) fn new(settings: &RedisSettings) -> Self {
        Self(settings.reply_timeout.map(|_| BTreeMap::new()))
    }

    /// Returns the responses that a crashed process left in its sockets, which the kernel still
    /// delivers. The keys on its disk stand for them: each is a grant that was sent.
    pub(crate) fn after_restart(settings: &RedisSettings, disk: &Keys) -> Self {
        let mut retransmissions = Self::new(settings);
        let command = RedisCommand::SetNxPx { lease: settings.lease, fenced: false };
        for (lock, key) in disk.iter() {
            let request = RedisRequest { lock, value: key.value, command };
            retransmissions.record(&request, RedisAnswer::Taken { token: None });
        }
        retransmissions
    }

    /// Returns true if the server keeps the responses to requests.
    pub(crate) fn is_enabled(&self) -> bool {
        self.0.is_some()
    }

    /// Returns the earlier response if the request is a retransmission.
    pub(crate) fn response_to(&self, request: &RedisRequest) -> Option<RedisAnswer> {
        self.0.as_ref()?.get(&(request.value.owner.client, request.lock))?.get(request).copied()
    }

    /// Records the response to a request that was executed.
    pub(crate) fn record(&mut self, request: &RedisRequest, response: RedisAnswer) {
        let Some(all) = self.0.as_mut().filter(|_| request.is_deduplicated(response)) else {
            return;
        };
        let responses = all.entry((request.value.owner.client, request.lock)).or_default();
        responses.insert(*request, response);
        if responses.len() > CAPACITY {
            responses.pop_first();
        }
    }

    /// Returns the errors that clients get when their connections close: one for the latest request
    /// of each client for each lock.
    pub(crate) fn resets(&self) -> impl Iterator<Item = (NodeId, RedisReply)> {
        self.0.iter().flatten().filter_map(|((client, _), responses)| {
            Some(((*client).into(), responses.keys().next_back()?.reply(RedisAnswer::Reset)))
        })
    }
}

impl RedisSettings {
    /// Implements [`Protocol::ordering`]. Each command has its own connection, because a driver
    /// replaces one that has timed out. An error follows the reply to the acquire that it interrupts.
    pub(crate) fn ordering(&self, message: &RedisMessage) -> Option<u64> {
        use RedisAnswer::{Deleted, Prolonged};
        self.reply_timeout?;
        Some(match message {
            RedisMessage::Reply(reply)
                if !matches!(reply.answer, Deleted(_) | Prolonged { .. }) =>
            {
                StableHasher::hash_of(&(reply.lock, reply.value))
            }
            _ => StableHasher::hash_of(message),
        })
    }

    /// Implements [`Protocol::refusal`].
    pub(crate) fn refusal(&self, message: &RedisMessage) -> Option<RedisMessage> {
        let RedisMessage::Request(request) = message else { return None };
        let is_refused = self.reply_timeout.is_some() && !request.is_eviction();
        is_refused.then(|| request.reply(RedisAnswer::Refused).into())
    }
}
