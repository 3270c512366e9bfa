//! The builder methods of a scenario.

use super::{ClientSettings, ExpectedVerdict, LockSettings, Scenario, ServerSettings};
use locklab_contract::application::Workload;
use locklab_contract::contract::{Fencing, Guarantee, Trigger};
use locklab_contract::goal::Goal;
use locklab_contract::id::{ClientId, ServerId};
use locklab_sim::AfterPause;
use locklab_sim::fault::{
    Crash, Cut, DiskLoss, Fault, FaultDuration, FaultSpec, Pause, StrikeTime, Target, Targets,
};
use locklab_sim::network::{Delay, Network};
use std::time::Duration;

macro_rules! settings {
    ($($(#[$doc:meta])* $name:ident: $type:ty),* $(,)?) => {
        $($(#[$doc])*
        #[must_use]
        pub fn $name(mut self, $name: $type) -> Self {
            self.$name = $name;
            self
        })*
    };
}

impl Scenario {
    /// Creates a fault-free scenario with this name.
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), ..Self::default() }
    }

    settings! {
        /// Sets the number of clients.
        clients: usize,
        /// Sets the workload.
        workload: Workload,
        /// Sets which operations the storage fences.
        fencing: Fencing,
        /// Sets the settings of its locks.
        lock: LockSettings,
        /// Sets how the network behaves without faults.
        network: Network,
        /// Sets how long a sync takes.
        sync_time: Duration,
        /// Sets how long a sync of the storage takes.
        storage_sync_time: Option<Duration>,
        /// Sets the time for a server to process one message.
        service_time: Delay,
        /// Sets whether servers batch disk syncs.
        group_commit: bool,
        /// Sets the order in which a resumed node handles queued messages and timers.
        after_pause: AfterPause,
        /// Sets when all faults are healed.
        heal_at: Duration,
        /// Sets how long a run continues after faults are healed.
        settle: Duration,
        /// Sets how soon after the heal a waiting client must be granted the lock.
        progress_within: Duration,
        /// Sets the event limit of a run.
        max_events: u64,
        /// Sets the memory limit of a run, in MiB.
        max_memory: u64,
    }

    /// Sets a setting for every lock, in file syntax: a duration is a string such as `"4s"`.
    #[must_use]
    pub fn set(mut self, key: &str, value: impl Into<serde_json::Value>) -> Self {
        self.lock.set(key, value);
        self
    }

    /// Sets a setting for one lock (`ttl`) or one family (`ttl-family`).
    #[must_use]
    pub fn set_of(mut self, name: &str, key: &str, value: impl Into<serde_json::Value>) -> Self {
        self.lock.set_of(name, key, value);
        self
    }

    /// Sets overrides for one client.
    #[must_use]
    pub fn client(mut self, client: ClientId, settings: ClientSettings) -> Self {
        self.client.insert(client, settings);
        self
    }

    /// Sets overrides for one server.
    #[must_use]
    pub fn server(mut self, server: ServerId, settings: ServerSettings) -> Self {
        self.server.insert(server, settings);
        self
    }

    /// Sets the description.
    #[must_use]
    pub fn about(mut self, about: impl Into<String>) -> Self {
        self.about = about.into();
        self
    }

    /// Sets the citation.
    #[must_use]
    pub fn source(mut self, source: impl Into<String>) -> Self {
        self.source = source.into();
        self
    }

    /// Sets the number of servers, for locks with a configurable cluster size.
    #[must_use]
    pub fn servers(mut self, servers: usize) -> Self {
        self.servers = Some(servers);
        self
    }

    /// Adds a fault.
    #[must_use]
    pub fn fault(mut self, when: StrikeTime, kind: FaultSpec) -> Self {
        self.faults.push(Fault { when, kind });
        self
    }

    /// Restricts the scenario to this lock. Call it repeatedly to allow several.
    #[must_use]
    pub fn only_for(mut self, protocol: impl Into<String>) -> Self {
        self.protocols.insert(protocol.into());
        self
    }

    /// Sets the expected verdict for a guarantee of one lock.
    #[must_use]
    pub fn expect(
        mut self,
        protocol: impl Into<String>,
        guarantee: Guarantee,
        expected: ExpectedVerdict,
    ) -> Self {
        let known = self.expect.entry(protocol.into()).or_default();
        known.guarantees.insert(guarantee, expected);
        self
    }

    /// Requires every lock to reach this goal in some run.
    #[must_use]
    pub fn sometimes(mut self, goal: Goal) -> Self {
        self.sometimes.insert(goal);
        self
    }

    /// Requires one lock to reach this goal in some run.
    #[must_use]
    pub fn sometimes_of(mut self, protocol: impl Into<String>, goal: Goal) -> Self {
        self.sometimes_of.entry(protocol.into()).or_default().insert(goal);
        self
    }
}

/// Injects the fault at this time.
pub fn at(moment: Duration) -> StrikeTime {
    StrikeTime::At(moment)
}

/// Injects the fault after the first event of this kind, at any node.
pub fn after(event: Trigger) -> StrikeTime {
    StrikeTime::Event { event, nth: 1, at: Targets::default(), after: Duration::ZERO }
}

/// Injects the fault after the first grant.
pub fn granted() -> StrikeTime {
    after(Trigger::Granted)
}

/// Pauses the target nodes for the given duration.
pub fn pause(target: impl Into<Targets>, lasting: Duration) -> FaultSpec {
    FaultSpec::Pause(Pause { target: target.into(), lasting: FaultDuration::For(lasting) })
}

/// Crashes the target nodes and restarts them after the given duration, with their disks intact.
pub fn crash(target: Target, lasting: Duration) -> FaultSpec {
    FaultSpec::Crash(Crash {
        target: target.into(),
        lasting: FaultDuration::For(lasting),
        disk: DiskLoss::Kept,
        flush: false,
    })
}

/// Cuts all links between the target nodes and the others for the given duration.
pub fn isolate(target: Target, lasting: Duration) -> FaultSpec {
    let lasting = FaultDuration::For(lasting);
    Cut { from: target.into(), to: Target::All.into(), one_way: false, reset: None, lasting }.into()
}
