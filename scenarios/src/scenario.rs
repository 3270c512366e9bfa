//! Scenarios: a workload, faults and expectations, as a value.
//!
//! A scenario can be written in TOML (see [`Scenario::from_toml`]) or built in Rust, with the same
//! result:
//!
//! ```
//! use locklab_scenarios::scenario::{ExpectedVerdict, Scenario};
//! use locklab_contract::contract::Guarantee;
//! use locklab_contract::goal::Goal;
//!
//! let written = Scenario::from_toml("gc-pause.toml", r#"
//!     name = "gc-pause"
//!     clients = 2
//!
//!     [[fault]]
//!     when = { event = "granted" }
//!     pause = { target = "subject", for = "15s" }
//!
//!     [expect.ttl]
//!     mutual-exclusion = "broken"
//!
//!     [sometimes]
//!     holder-paused = true
//! "#).unwrap();
//!
//! # use locklab_scenarios::scenario::{granted, pause};
//! # use locklab_sim::fault::Target;
//! # use std::time::Duration;
//! let built = Scenario::new("gc-pause")
//!     .clients(2)
//!     .fault(granted(), pause(Target::Subject, Duration::from_secs(15)))
//!     .expect("ttl", Guarantee::MutualExclusion, ExpectedVerdict::Broken)
//!     .sometimes(Goal::HolderPaused);
//! assert_eq!(written, built);
//! ```
//!
//! # Keys
//!
//! Only `name` is required. Durations are strings such as `"250ms"` or `"1m 30s"`.
//!
//! | Key | Meaning | Default |
//! | --- | --- | --- |
//! | `name`, `about`, `source` | name, description and citation | |
//! | `servers` | number of servers, for locks with a configurable cluster size | the lock's default |
//! | `clients` | number of clients | 3 |
//! | `fencing` | operations that the storage fences: `none`, `writes`, `reads-and-writes` | `reads-and-writes` |
//! | `sync_time` | duration of a disk sync | 1 ms |
//! | `storage_sync_time` | duration of a sync on the protected storage | `sync_time` |
//! | `service_time` | time for a server to process a message, as a [`Delay`] | zero |
//! | `group_commit` | whether servers batch syncs and keep working during them | false |
//! | `after_pause` | [order](AfterPause) in which a resumed node handles queued inputs | `any-order` |
//! | `heal_at` | when all faults are healed | 30 s |
//! | `settle` | how long the run continues after that | 45 s |
//! | `progress_within` | how soon after the heal a waiting client must be granted the lock | 30 s |
//! | `max_events` | event limit, at which a run stops with `unknown` verdicts | 50 million |
//! | `max_memory` | memory limit, in MiB | 1024 |
//! | `protocols` | locks to which the scenario applies | all |
//! | `require` | guarantees that must hold for every lock, promised or not | none |
//! | `[lock]`, `[lock.NAME]` | [`LockSettings`] for all locks, or for one lock or family | the lock's defaults |
//! | `[client.N]`, `[server.N]` | overrides for [one client](ClientSettings) or [one server](ServerSettings) | none |
//! | `[workload]` | [`Workload`]; a range is `"1s"` or `{ min = "1s", max = "2s" }` | see the type |
//! | `[network]` | [`Network`] | 1 to 10 ms, no loss, and each lock's native links |
//! | `[network.topology]` | node locations and latencies: a [`Topology`](locklab_sim::network::Topology) | none |
//! | `[[fault]]` | `when`, and one [kind](locklab_sim::fault::FaultSpec) of fault | no faults |
//! | `[expect.LOCK]` | expected verdict of a guarantee: `broken`, `not-exercised`, `held`, `unknown` | see below |
//! | `[sometimes]` | [goals](Goal) that some run must reach, each set to `true` | none |
//!
//! Numbers and durations have bounds ([`numbers`], [`DURATIONS`]), which `locklab list settings`
//! shows.
//!
//! # Arrivals
//!
//! By default, a client waits for `think` between critical sections. With `arrivals = { poisson =
//! "20ms" }` or `{ fixed = "20ms" }` in `[workload]`, critical sections instead arrive at random or
//! regular intervals, `think` is unused, and latency is measured from arrival. With `{ scheduled =
//! "10s" }`, a job is due on every client whenever its wall clock reaches a multiple of that
//! period, and a client that is denied the lock skips the job.
//!
//! # Faults
//!
//! A fault is injected at a time, `when = "2s"`, or after an event, `when = { event = "granted",
//! nth = 3, at = "client 1", after = "10ms" }`. A fault that targets a role such as `holder` is
//! skipped if no node has that role. With `waits = true`, as in `when = { time = "2s", waits = true
//! }`, it is injected as soon as one does. `when = { time = "2s", every = "5s" }` repeats a fault.
//! All faults end at `heal_at`, and the run reports any that were cut short.
//!
//! # Expectations
//!
//! If the scenario satisfies a promise's assumptions, the guarantee is implicitly expected to hold
//! and to be [exercised](crate::judge::exercise). `[expect.LOCK]` lists the exceptions: violations
//! that the scenario demonstrates, and guarantees that it does not exercise. The key `promised`
//! stands for all of the lock's promises. A scenario lists only the locks that it is about; other
//! locks list their exceptions in [their own file](add_exceptions).
//!
//! A goal in `[sometimes]` applies to every lock that can reach it (a lock without tokens never has
//! one rejected). A goal in `[sometimes.ttl]` applies only to that lock.
//!
//! # Lock settings
//!
//! `[lock]` applies to all locks, `[lock.ttl-family]` to the `ttl` family, and `[lock.ttl]` to the
//! lock of that name. The most specific table wins, and unset keys keep the lock's defaults. A lock
//! never ignores a setting silently. A key that no lock has is an error, and so is one in `[lock.NAME]`
//! that the named lock lacks. `servers`, or a key in `[lock]`, that a lock lacks is a
//! [warning](Scenario::setting_warnings). `[lock.where-possible]` applies to each lock that accepts the
//! setting, and leaves no [gap](Scenario::ignored_settings) for the others.
//!
//! A product name such as `redisson` is accepted wherever a lock name is. A product also inherits
//! what a file specifies for its algorithm. Its setting `timeouts = "product"` selects its own
//! default timeouts, and `deployed_on` a deployment such as `"elasticache"`.

mod bounds;
mod budget;
mod build;
mod check;
mod error;
mod exceptions;
mod form;
mod generated;
mod hints;
mod known_names;
mod lease;
mod lock;
mod nodes;
mod overrides;
mod placed;
mod products;
pub(crate) mod region_targets;
mod require;
pub(crate) mod source;
mod span;
pub mod upgrade;
mod workload;

pub use bounds::{DURATIONS, DurationBounds, numbers};
pub use budget::RunBudget;
pub use build::{after, at, crash, granted, isolate, pause};
pub use error::ScenarioError;
pub(crate) use exceptions::add_selected_exceptions;
pub use exceptions::{Exceptions, add_exceptions};
pub use lease::{DEFAULT_LEASE, LEASE, lease_setting};
pub use lock::{COMMON, KnownLocks, LockSettings, SettingsTable, place_of_setting};
pub(crate) use lock::{is_built_in, unknown_lock};
pub use nodes::{ClientSettings, ServerSettings};
pub use overrides::{OVERRIDES_SUFFIX, Overrides};

use check::Strictness;
use locklab_contract::application::Workload;
use locklab_contract::contract::{Fencing, Guarantee};
use locklab_contract::goal::Goal;
use locklab_contract::id::{ClientId, ServerId};
use locklab_sim::fault::{Fault, Tier};
use locklab_sim::network::{Delay, Network};
use locklab_sim::{AfterPause, Plan};
use source::Source;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The settings that decide how long an unresponsive holder keeps its lock.
pub const TIMEOUT_SETTINGS: [&str; 6] =
    ["lease", "lock_delay", "keepalive", "idle_timeout", "dead_after", "fence_delay"];

/// A workload, faults and expectations against which locks are tested.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Scenario {
    /// Its name on the command line and in reports: lower case, words joined by dashes.
    pub name: String,
    /// A description, in a sentence or two.
    pub about: String,
    /// Where it comes from: a paper, an incident report or product documentation.
    pub source: String,
    /// The number of servers, for locks with a configurable cluster size.
    pub servers: Option<usize>,
    /// The number of clients.
    pub clients: usize,
    /// The workload of their applications.
    pub workload: Workload,
    /// The operations that the storage fences.
    pub fencing: Fencing,
    /// The settings of its locks.
    pub lock: LockSettings,
    /// Per-client overrides.
    pub client: BTreeMap<ClientId, ClientSettings>,
    /// Per-server overrides.
    pub server: BTreeMap<ServerId, ServerSettings>,
    /// The behaviour of the network without faults.
    pub network: Network,
    /// The duration of a sync.
    pub sync_time: Duration,
    /// The duration of a sync on the storage; defaults to `sync_time`.
    pub storage_sync_time: Option<Duration>,
    /// The time for a server to process one message. Messages are processed serially.
    pub service_time: Delay,
    /// Whether servers batch disk syncs and keep working during them.
    pub group_commit: bool,
    /// The order in which a resumed node handles queued messages and timers.
    pub after_pause: AfterPause,
    /// The faults.
    pub faults: Vec<Fault>,
    /// The text of a file with `[[session]]`, which replaces the workload and the faults. Only a
    /// library in virtual time can run it.
    pub script: Option<String>,
    /// The time at which all faults are healed.
    pub heal_at: Duration,
    /// How long the run continues after faults are healed.
    pub settle: Duration,
    /// The progress bound: how soon after the heal a waiting client must be granted the lock.
    pub progress_within: Duration,
    /// The event limit. A run stops at the limit, and guarantees not yet violated are unknown.
    pub max_events: u64,
    /// The limit on estimated memory use, in MiB.
    pub max_memory: u64,
    /// The locks to which it applies; empty for all.
    pub protocols: BTreeSet<String>,
    /// The expected verdicts of each lock, beyond those implied by its promises.
    pub expect: BTreeMap<String, Exceptions>,
    /// The goals that every protocol must reach in some run, if it can.
    pub sometimes: BTreeSet<Goal>,
    /// Additional goals that a specific lock must reach in some run.
    pub sometimes_of: BTreeMap<String, BTreeSet<Goal>>,
}

/// The expected verdict for a guarantee of a lock in a scenario.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ExpectedVerdict {
    /// It holds in every run.
    Held,
    /// At least one run violates it. Not finding the violation is a failure.
    Broken,
    /// No run exercises it.
    NotExercised,
    /// At least one run is inconclusive.
    Unknown,
}

impl ExpectedVerdict {
    /// All expected verdicts.
    pub(crate) const ALL: [Self; 4] = [Self::Held, Self::Broken, Self::NotExercised, Self::Unknown];

    /// Its name in scenario files and reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Held => "held",
            Self::Broken => "broken",
            Self::NotExercised => "not-exercised",
            Self::Unknown => "unknown",
        }
    }
}

impl fmt::Display for ExpectedVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl Default for Scenario {
    /// Three clients for 30 s, without faults.
    fn default() -> Self {
        let Plan { clients, fencing, network, after_pause, .. } = Plan::default();
        let Plan { sync_time, service_time, .. } = Plan::default();
        let Plan { heal_at, settle, progress_bound, .. } = Plan::default();
        let Plan { max_events, max_memory, .. } = Plan::default();
        Self {
            name: "unnamed".to_owned(),
            about: String::new(),
            source: String::new(),
            servers: None,
            clients,
            workload: Workload::default(),
            fencing,
            lock: LockSettings::default(),
            client: BTreeMap::new(),
            server: BTreeMap::new(),
            network,
            sync_time,
            storage_sync_time: None,
            service_time,
            group_commit: false,
            after_pause,
            faults: Vec::new(),
            script: None,
            heal_at,
            settle,
            progress_within: progress_bound,
            max_events,
            max_memory,
            protocols: BTreeSet::new(),
            expect: BTreeMap::new(),
            sometimes: BTreeSet::new(),
            sometimes_of: BTreeMap::new(),
        }
    }
}

impl Scenario {
    /// Parses a scenario that may refer to the built-in locks. `file` is the name used in errors.
    ///
    /// # Errors
    ///
    /// Returns a message with the line number if the text is invalid.
    pub fn from_toml(file: &str, text: &str) -> Result<Self, ScenarioError> {
        Self::from_toml_for(file, text, &KnownLocks::of_program())
    }

    /// Returns how common the scenario is in production: the tier of its most severe fault.
    pub fn tier(&self) -> Tier {
        let network = if self.network.loss_percent == 0 { Tier::Calm } else { Tier::Everyday };
        self.faults.iter().map(|fault| fault.kind.tier()).fold(network, Tier::max)
    }

    /// Parses a scenario that may refer to these locks.
    ///
    /// # Errors
    ///
    /// Returns a message with the line number if the text is invalid.
    pub fn from_toml_for(
        file: &str,
        text: &str,
        locks: &KnownLocks<'_>,
    ) -> Result<Self, ScenarioError> {
        Self::parse(file, text, locks, Strictness::Strict)
    }

    /// Like [`from_toml_for`](Self::from_toml_for), but also accepts `servers` or a known key
    /// in `[lock]` for a lock that cannot apply it. Show the
    /// [`setting_warnings`](Self::setting_warnings) of the result to the user.
    ///
    /// # Errors
    ///
    /// Returns a message with the line if anything else is invalid.
    pub fn from_toml_lenient(
        file: &str,
        text: &str,
        locks: &KnownLocks<'_>,
    ) -> Result<Self, ScenarioError> {
        Self::parse(file, text, locks, Strictness::Lenient)
    }

    fn parse(
        file: &str,
        text: &str,
        locks: &KnownLocks<'_>,
        strictness: Strictness,
    ) -> Result<Self, ScenarioError> {
        Source { name: file.to_owned(), text: text.to_owned() }.parse(locks, strictness)
    }

    /// Reads a scenario file that may name these locks, [leniently](Self::from_toml_lenient).
    ///
    /// # Errors
    ///
    /// If the file cannot be read, or as [`from_toml`](Self::from_toml).
    pub fn load(file: &Path, locks: &KnownLocks<'_>) -> Result<Self, ScenarioError> {
        let help = "pass the path to a scenario file or the name of a built-in scenario";
        Source::read(file, help)?.parse(locks, Strictness::Lenient)
    }

    /// Validates a scenario that was built in Rust, with the same rules as for a file.
    ///
    /// # Errors
    ///
    /// As [`from_toml`](Self::from_toml), with locations that refer to the output of
    /// [`to_toml`](Self::to_toml).
    pub fn checked(self, locks: &KnownLocks<'_>) -> Result<Self, ScenarioError> {
        Self::from_toml_for(&format!("scenario {}", self.name), &self.to_toml(), locks)
    }

    /// Serializes it with every setting explicit, so that its meaning does not depend on defaults.
    pub fn to_toml(&self) -> String {
        toml::to_string(&form::Form::from(self)).expect("a scenario has a form in TOML")
    }

    /// Returns a key that the scenario sets and that only simulated servers support, if there is
    /// one.
    pub fn key_of_simulated_servers(&self) -> Option<&'static str> {
        let serves = self.service_time != Self::default().service_time;
        serves.then_some("service_time").or(self.group_commit.then_some("group_commit"))
    }

    /// The plan for the simulator.
    pub fn plan(&self) -> Plan {
        Plan {
            clients: self.clients,
            workload: Arc::new(self.whole_workload()),
            fencing: self.fencing,
            network: self.network.clone(),
            sync_time: self.sync_time,
            storage_sync_time: self.storage_sync_time,
            service_time: self.service_time,
            group_commit: self.group_commit,
            after_pause: self.after_pause,
            faults: self.faults.clone(),
            heal_at: self.heal_at,
            settle: self.settle,
            progress_bound: self.progress_within,
            max_events: self.max_events,
            max_memory: self.max_memory,
        }
    }

    /// Returns the fault-free control of this scenario. Guarantees that the faults are expected to
    /// violate must hold in it, and promises must be exercised as usual.
    #[must_use]
    pub fn without_faults(&self) -> Self {
        let held = |(guarantee, expected): (&Guarantee, &ExpectedVerdict)| {
            (*expected == ExpectedVerdict::Broken).then_some((*guarantee, ExpectedVerdict::Held))
        };
        let expect = self.expect.iter().filter(|(protocol, _)| *protocol != require::EVERY_LOCK);
        let expect = expect.map(|(protocol, known)| {
            let guarantees = known.guarantees.iter().filter_map(held).collect();
            (protocol.clone(), Exceptions { guarantees, promised: None })
        });
        Self {
            name: format!("{}-without-faults", self.name),
            faults: Vec::new(),
            expect: expect.collect(),
            sometimes: BTreeSet::new(),
            sometimes_of: BTreeMap::new(),
            ..self.clone()
        }
    }

    /// Removes the expectations and goals, which hold only for the numbers that it was written for.
    pub(crate) fn clear_expectations(&mut self) {
        self.expect.retain(|name, _| name == require::EVERY_LOCK);
        self.sometimes.clear();
        self.sometimes_of.clear();
    }

    /// Returns true if its list of protocols has this one, or is empty.
    pub fn lists(&self, protocol: &str) -> bool {
        self.protocols.is_empty() || self.protocols.contains(protocol)
    }
}
