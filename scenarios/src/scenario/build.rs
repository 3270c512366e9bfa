//! Building a scenario in Rust, one setting after the other.

use super::{ClientSettings, ExpectedVerdict, LockSettings, Scenario, ServerSettings};
use locklab_protocols::application::Workload;
use locklab_protocols::contract::{Fencing, Guarantee, Trigger};
use locklab_protocols::id::{ClientId, ServerId};
use locklab_protocols::spec::Goal;
use locklab_sim::AfterPause;
use locklab_sim::fault::{
    Crash, DiskLoss, Fault, FaultDuration, FaultSpec, Pause, StrikeTime, Target, Targets,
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
    /// A calm scenario with this name.
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), ..Self::default() }
    }

    settings! {
        /// Sets how many clients there are.
        clients: usize,
        /// Sets what the applications do.
        workload: Workload,
        /// Sets what the storage checks.
        fencing: Fencing,
        /// Sets the settings of its locks.
        lock: LockSettings,
        /// Sets how the network behaves without faults.
        network: Network,
        /// Sets how long a sync takes.
        sync_time: Duration,
        /// Sets how long a sync of the storage takes.
        storage_sync_time: Option<Duration>,
        /// Sets how long a message takes a server.
        service_time: Delay,
        /// Sets whether servers sync many writes at once.
        group_commit: bool,
        /// Sets the order in which a node takes what came while it stood still.
        after_pause: AfterPause,
        /// Sets when all faults end.
        heal_at: Duration,
        /// Sets how long a run goes on after the heal.
        settle: Duration,
        /// Sets how soon after the heal a waiting client must be granted.
        progress_within: Duration,
        /// Sets the number of events after which a run is given up.
        most_events: u64,
        /// Sets the memory in MiB after which a run is given up.
        most_memory: u64,
    }

    /// Sets a setting of every lock, written as in a file: a duration is text such as `"4s"`.
    #[must_use]
    pub fn set(mut self, key: &str, value: impl Into<serde_json::Value>) -> Self {
        self.lock.set(key, value);
        self
    }

    /// Sets a setting of one lock (`ttl`) or of the locks of one family (`ttl-family`).
    #[must_use]
    pub fn set_of(mut self, name: &str, key: &str, value: impl Into<serde_json::Value>) -> Self {
        self.lock.set_of(name, key, value);
        self
    }

    /// Sets up one client otherwise than the others.
    #[must_use]
    pub fn client(mut self, client: ClientId, settings: ClientSettings) -> Self {
        self.client.insert(client, settings);
        self
    }

    /// Sets up one server otherwise than the others.
    #[must_use]
    pub fn server(mut self, server: ServerId, settings: ServerSettings) -> Self {
        self.server.insert(server, settings);
        self
    }

    /// Says what happens in it.
    #[must_use]
    pub fn about(mut self, about: impl Into<String>) -> Self {
        self.about = about.into();
        self
    }

    /// Says where it is from.
    #[must_use]
    pub fn source(mut self, source: impl Into<String>) -> Self {
        self.source = source.into();
        self
    }

    /// Sets how many servers a protocol runs, if it can choose.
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

    /// Keeps it for this protocol, and others that are named so.
    #[must_use]
    pub fn only_for(mut self, protocol: impl Into<String>) -> Self {
        self.protocols.insert(protocol.into());
        self
    }

    /// Names an exception: a guarantee of a protocol of which this must come out.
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

    /// Asks that every protocol reaches this goal in some run.
    #[must_use]
    pub fn sometimes(mut self, goal: Goal) -> Self {
        self.sometimes.insert(goal);
        self
    }

    /// Asks that one protocol reaches this goal in some run.
    #[must_use]
    pub fn sometimes_of(mut self, protocol: impl Into<String>, goal: Goal) -> Self {
        self.sometimes_of.entry(protocol.into()).or_default().insert(goal);
        self
    }
}

/// At this moment.
pub fn at(moment: Duration) -> StrikeTime {
    StrikeTime::At(moment)
}

/// Right after the first event of this kind, wherever it is.
pub fn after(event: Trigger) -> StrikeTime {
    StrikeTime::Event { event, nth: 1, at: Targets::default(), after: Duration::ZERO }
}

/// Right after the first grant.
pub fn granted() -> StrikeTime {
    after(Trigger::Granted)
}

/// Nodes stand still for so long.
pub fn pause(target: impl Into<Targets>, lasting: Duration) -> FaultSpec {
    FaultSpec::Pause(Pause { target: target.into(), lasting: FaultDuration::For(lasting) })
}

/// Processes die and come back after so long, with their disks.
pub fn crash(target: Target, lasting: Duration) -> FaultSpec {
    FaultSpec::Crash(Crash {
        target: target.into(),
        lasting: FaultDuration::For(lasting),
        disk: DiskLoss::Kept,
        flush: false,
    })
}
