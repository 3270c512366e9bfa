//! What a user needs of a lock, and the system that it will run in.

use locklab_scenarios::scenario::Overrides;
use serde::Serialize;
use std::time::Duration;

/// The answers that decide which lock fits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Requirements {
    /// True if two concurrent holders would cause damage, and false if they only waste work.
    pub correctness: bool,
    /// What the lock guards. If unknown, it must be possible to acquire the lock per operation.
    pub workload: Option<WorkloadKind>,
    /// The longest process pause.
    pub pause: Duration,
    /// Whether a replica takes over from a failed server. If unknown, both cases must be safe.
    pub replicas: Option<bool>,
    /// What the lock must keep being granted without.
    pub survives: Option<Loss>,
    /// Whether the data is in the lock's database, and is written in the locking transaction.
    pub same_database: bool,
    /// Whether the storage rejects stale fencing tokens, on reads and writes.
    pub checks_tokens: bool,
    /// The lease, the longest job, the round-trip time and the clock drift, where known.
    pub system: Overrides,
}

impl Default for Requirements {
    fn default() -> Self {
        Self {
            correctness: true,
            workload: None,
            pause: Duration::from_secs(15),
            replicas: None,
            survives: None,
            same_database: false,
            checks_tokens: false,
            system: Overrides::default(),
        }
    }
}

impl Requirements {
    /// Returns the longest job, if it is given or the workload implies it.
    pub fn job(&self) -> Option<Duration> {
        self.system.hold.or(self.workload.map(WorkloadKind::default_job))
    }
}

/// What a lock guards.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum WorkloadKind {
    /// Many short critical sections, such as payments.
    Short,
    /// One long job, such as a migration.
    Long,
    /// A job that is due on several instances at once.
    Scheduled,
    /// A leader that holds the lock for as long as it runs.
    Leader,
}

impl WorkloadKind {
    /// Returns how long the lock is held, unless the user specifies it.
    pub fn default_job(self) -> Duration {
        Duration::from_secs(match self {
            Self::Short => 1,
            Self::Scheduled => 60,
            Self::Long => 3600,
            Self::Leader => 30 * 86_400,
        })
    }
}

/// A part of the system that fails for good.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Loss {
    /// Any one server.
    Server,
    /// All servers of any one region.
    Region,
}
