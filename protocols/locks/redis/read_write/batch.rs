//! One iteration of Redis's event loop, if [`reorders_clients`] is set.
//!
//! Redis executes everything that it can read from one connection before it turns to the next. The
//! order in which requests reached different connections is lost.
//!
//! [`reorders_clients`]: super::ReadWrite::reorders_clients

use crate::common::message::RedisRequest;
use locklab_contract::prelude::*;
use std::collections::BTreeMap;

/// The requests that wait for the next iteration, by client.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Batch {
    requests: BTreeMap<NodeId, Vec<(RedisRequest, Mode)>>,
    /// The position of the client that is served first.
    pub(super) first: u32,
}

impl Batch {
    /// Adds a request. Returns true if it begins a batch.
    pub(super) fn push(&mut self, from: NodeId, request: RedisRequest, mode: Mode) -> bool {
        let was_empty = self.requests.is_empty();
        self.requests.entry(from).or_default().push((request, mode));
        was_empty
    }

    pub(super) fn clients(&self) -> u32 {
        self.requests.len() as u32
    }

    /// Returns the requests in the order in which they are served.
    pub(super) fn into_requests(self) -> impl Iterator<Item = (NodeId, RedisRequest, Mode)> {
        let mut clients = Vec::from_iter(self.requests);
        let first = (self.first as usize).min(clients.len());
        clients.rotate_left(first);
        clients.into_iter().flat_map(|(from, requests)| {
            requests.into_iter().map(move |(request, mode)| (from, request, mode))
        })
    }
}
