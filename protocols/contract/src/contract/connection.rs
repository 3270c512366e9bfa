//! What a node can observe and choose about its connections.

use crate::id::NodeId;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The end of a connection, as one of its two nodes learns of it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Disconnect {
    /// The node at the other end.
    pub peer: NodeId,
    /// The [number](super::Protocol::connection) of the connection.
    pub connection: u64,
    /// Why it ended.
    pub reason: DisconnectReason,
}

/// Why a connection ended.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum DisconnectReason {
    /// The peer closed it, or its process was killed. Everything that it sent has arrived.
    Closed,
    /// The network reset it, or the peer's machine does not know it or has no process for it.
    Reset,
    /// The peer acknowledged nothing for too long. Its end may still be open.
    TimedOut,
}

/// When a node's machine gives up on a silent peer.
///
/// It ends a connection after `idle + interval * probes` without a response to its probes. Data
/// that is not acknowledged has the same limit, if that is shorter than Linux's 15 minutes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct KeepAlive {
    /// The silence before the first probe.
    pub idle: Duration,
    /// The time between two probes.
    pub interval: Duration,
    /// The number of probes.
    pub probes: u32,
}

impl KeepAlive {
    /// Returns the silence after which this many probes have failed.
    pub fn silence_after(self, probes: u32) -> Duration {
        self.idle.saturating_add(self.interval.saturating_mul(probes))
    }
}
