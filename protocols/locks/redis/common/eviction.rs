//! The fault `delete-lock`: an operator deletes the key of a held lock, or the server evicts it.
//!
//! This is a `DEL` that no client sent. It carries the request number 0, which clients never use,
//! and gets no reply. The token counter is a separate key and survives.

use super::Phase;
use super::message::{RedisCommand, RedisRequest, RedisValue};
use crate::ttl::plain::PlainClient;
use locklab_contract::contract::OperatorAct;
use locklab_contract::id::{LockId, NodeId, Owner, ServerId};

impl RedisRequest {
    /// Returns the request that deletes the key of a lock that `holder` holds.
    pub(crate) fn eviction(lock: LockId, holder: Owner) -> Self {
        Self { lock, value: RedisValue { owner: holder, serial: 0 }, command: RedisCommand::Del }
    }

    pub(crate) fn is_eviction(&self) -> bool {
        self.command == RedisCommand::Del && self.value.serial == 0
    }
}

impl PlainClient {
    /// Iterates over the requests that delete the keys of the held locks.
    pub(crate) fn evictions(&self) -> impl Iterator<Item = RedisRequest> {
        let held = self.claims().filter(|(_, claim)| matches!(claim.phase, Phase::Held(_)));
        held.map(|(lock, claim)| RedisRequest::eviction(lock, self.value(claim.serial).owner))
    }
}

/// Implements `Node::operated`: sends each eviction to all servers. Redis has no sessions to end.
pub(crate) fn operated<M>(
    act: OperatorAct,
    evictions: impl Iterator<Item = RedisRequest>,
    servers: usize,
    message: impl Fn(RedisRequest) -> M,
) -> Vec<(NodeId, M)> {
    let evictions = evictions.filter(|_| act == OperatorAct::DeleteLocks);
    let to_all = evictions.flat_map(|request| (0..servers).map(move |server| (server, request)));
    to_all.map(|(server, request)| (ServerId::at(server).into(), message(request))).collect()
}
