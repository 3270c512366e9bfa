//! The client, with one implementation per policy.

use super::Policy;
use super::naive::NaiveClient;
use super::plain::PlainClient;
use super::watchdog::WatchdogClient;
use crate::common::message::RedisMessage;
use crate::common::{RedisClientTimer, RedisSettings, eviction};
use locklab_contract::prelude::*;
use std::fmt;

/// The client of [`Ttl`](super::Ttl). Each policy has its own state machine.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum TtlClient {
    /// The client of [`Policy::Naive`].
    Naive(NaiveClient),
    /// The client of [`Policy::Plain`].
    Plain(PlainClient),
    /// The client of [`Policy::Watchdog`] and of [`Policy::WatchdogSilent`].
    Watchdog(WatchdogClient),
}

impl TtlClient {
    pub(super) fn new(policy: Policy, settings: RedisSettings, id: ClientId) -> Self {
        match policy {
            Policy::Naive => Self::Naive(NaiveClient::new(settings, id)),
            Policy::Plain => Self::Plain(PlainClient::new(settings, id)),
            Policy::Watchdog => Self::Watchdog(WatchdogClient::new(settings, id, true)),
            Policy::WatchdogSilent => Self::Watchdog(WatchdogClient::new(settings, id, false)),
        }
    }
}

impl Node for TtlClient {
    type Message = RedisMessage;
    type Timer = RedisClientTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match self {
            Self::Naive(client) => client.step(input, fx),
            Self::Plain(client) => client.step(input, fx),
            Self::Watchdog(client) => client.step(input, fx),
        }
    }

    fn operated(&self, act: OperatorAct) -> Vec<(NodeId, RedisMessage)> {
        let evictions: Vec<_> = match self {
            Self::Naive(client) => client.evictions().collect(),
            Self::Plain(client) => client.evictions().collect(),
            Self::Watchdog(client) => client.evictions().collect(),
        };
        eviction::operated(act, evictions.into_iter(), 1, RedisMessage::Request)
    }
}

/// Shows only the inner client, because the protocol names the policy.
impl fmt::Debug for TtlClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Naive(client) => client.fmt(f),
            Self::Plain(client) => client.fmt(f),
            Self::Watchdog(client) => client.fmt(f),
        }
    }
}
