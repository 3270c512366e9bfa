//! A plan: everything about a run but the protocol and the seed.

use crate::after_pause::AfterPause;
use crate::fault::Fault;
use crate::network::{Delay, Network};
use locklab_core::application::Workload;
use locklab_core::contract::Fencing;
use locklab_core::id::NodeId;
use std::sync::Arc;
use std::time::Duration;

/// Everything about a run but the protocol and the seed.
///
/// A run has two phases: until `heal_at` the faults do what they do; then all of them end, and
/// for `settle` the system has time to recover. Whoever still waits `progress_bound` after the
/// heal breaks `progress`, so `settle` is longer than that.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Plan {
    /// The number of clients.
    pub clients: usize,
    /// The work of their applications.
    pub workload: Arc<Workload>,
    /// The operations that the storage checks.
    pub fencing: Fencing,
    /// The behaviour of the network without faults.
    pub network: Network,
    /// The time that a sync takes.
    pub sync_time: Duration,
    /// The time that a sync of the storage takes; `None` if it is as slow as the servers.
    pub storage_sync_time: Option<Duration>,
    /// The time that a message takes a server, which does nothing else meanwhile.
    pub service_time: Delay,
    /// True if a server works on while its disk syncs, and one sync serves all that waited for it.
    pub group_commit: bool,
    /// The order in which a node takes what came while it stood still.
    pub after_pause: AfterPause,
    /// The faults that strike.
    pub faults: Vec<Fault>,
    /// The time at which all faults end.
    pub heal_at: Duration,
    /// The time for which the run goes on after the heal.
    pub settle: Duration,
    /// The time after the heal within which a waiting client must be granted.
    pub progress_bound: Duration,
    /// The number of events after which a run ends, however much time is left. What has not broken
    /// by then is unknown.
    pub most_events: u64,
    /// The memory in MiB, as it is counted, after which a run ends in the same way.
    pub most_memory: u64,
}

/// More events than any run has that is meant to end: about a day of a busy replicated log.
pub const MOST_EVENTS: u64 = 50_000_000;

/// More memory than any run needs that is meant to end, in MiB: ten thousand clients of a replicated
/// log take a fifth of it.
pub const MOST_MEMORY: u64 = 1_024;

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
            most_events: MOST_EVENTS,
            most_memory: MOST_MEMORY,
        }
    }
}
