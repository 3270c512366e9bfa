//! Plans: everything about a run except the protocol and the seed.

use crate::after_pause::AfterPause;
use crate::fault::Fault;
use crate::network::{Delay, Network};
use locklab_contract::application::Workload;
use locklab_contract::contract::Fencing;
use locklab_contract::id::NodeId;
use std::sync::Arc;
use std::time::Duration;

/// Everything about a run except the protocol and the seed.
///
/// A run has two phases. Faults are injected until `heal_at`. All faults then end, and the system
/// has `settle` to recover. A client that is still waiting `progress_bound` after the heal violates
/// `progress`, so `settle` must be longer than that.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Plan {
    /// The number of clients.
    pub clients: usize,
    /// The workload of their applications.
    pub workload: Arc<Workload>,
    /// The operations that the storage fences.
    pub fencing: Fencing,
    /// The behaviour of the network without faults.
    pub network: Network,
    /// The time that a sync takes.
    pub sync_time: Duration,
    /// The duration of a sync on the storage; `None` to use `sync_time`.
    pub storage_sync_time: Option<Duration>,
    /// The time for a server to process one message. Messages are processed serially.
    pub service_time: Delay,
    /// Whether servers batch disk syncs and keep working during them.
    pub group_commit: bool,
    /// The order in which a resumed node handles queued messages and timers.
    pub after_pause: AfterPause,
    /// The faults to inject.
    pub faults: Vec<Fault>,
    /// The time at which all faults are healed.
    pub heal_at: Duration,
    /// How long the run continues after faults are healed.
    pub settle: Duration,
    /// The progress bound: how soon after the heal a waiting client must be granted the lock.
    pub progress_bound: Duration,
    /// The event limit. A run stops at the limit, and guarantees not yet violated are unknown.
    pub max_events: u64,
    /// The limit on estimated memory use, in MiB.
    pub max_memory: u64,
}

/// The default event limit: about one simulated day of a busy replicated log.
pub(crate) const MAX_EVENTS: u64 = 50_000_000;

/// The default memory limit, in MiB. A replicated log with ten thousand clients uses a fifth of it.
pub(crate) const MAX_MEMORY: u64 = 1_024;

impl Plan {
    /// Returns the time that a sync of this node takes.
    pub(crate) fn time_of_sync(&self, node: NodeId) -> Duration {
        match self.storage_sync_time {
            Some(time) if node == NodeId::Storage => time,
            _ => self.sync_time,
        }
    }
}

impl Default for Plan {
    fn default() -> Self {
        Self {
            clients: 3,
            workload: Arc::default(),
            fencing: Fencing::default(),
            network: Network::default(),
            sync_time: Duration::from_millis(1),
            storage_sync_time: None,
            service_time: Delay::Constant(Duration::ZERO),
            group_commit: false,
            after_pause: AfterPause::default(),
            faults: Vec::new(),
            heal_at: Duration::from_secs(30),
            settle: Duration::from_secs(45),
            progress_bound: Duration::from_secs(30),
            max_events: MAX_EVENTS,
            max_memory: MAX_MEMORY,
        }
    }
}
