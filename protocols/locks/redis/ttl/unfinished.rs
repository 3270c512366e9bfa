//! What must hold when no message is in flight, and none was lost.
//!
//! These conditions only read states. They call none of the nodes' decisions, which they check.

use super::plain::PlainClient;
use super::{Ttl, TtlClient};
use crate::common::Phase;
use crate::common::keys::Keys;
use locklab_contract::prelude::*;

/// Describes the first condition that does not hold.
pub(super) fn work(
    lock: &Ttl,
    servers: Servers<'_, Ttl>,
    clients: &[&TtlClient],
) -> Option<String> {
    // Most libraries abandon keys by design.
    if !lock.settings.cleans_up() || lock.settings.reply_timeout.is_some() {
        return None;
    }
    let keys = servers.get(ServerId(1))?.keys();
    clients.iter().find_map(|client| {
        let client = match client {
            TtlClient::Naive(_) => return None,
            TtlClient::Plain(client) => client,
            TtlClient::Watchdog(client) => client.plain(),
        };
        abandoned_key(client, keys).or_else(|| unanswered_request(client))
    })
}

/// A client holds each of its keys, or has reported it as lost.
fn abandoned_key(client: &PlainClient, keys: &Keys) -> Option<String> {
    let mut own = keys.iter().filter(|(_, key)| key.value == client.value(key.value.serial));
    let (lock, key) = own.find(|(lock, key)| {
        let is_lost = client.lost.get(lock).is_some_and(|(serial, _)| *serial == key.value.serial);
        !is_lost && !matches!(client.phase_of(*lock, key.value), Some(Phase::Held(_)))
    })?;
    Some(format!("the server keeps {lock} for {}, which does not hold it", key.value.owner))
}

/// Each request has had its reply.
fn unanswered_request(client: &PlainClient) -> Option<String> {
    let (lock, claim) =
        client.claims().find(|(_, it)| matches!(it.phase, Phase::Asking | Phase::Releasing))?;
    Some(format!("{} still waits for a reply about {lock}", client.value(claim.serial).owner))
}
