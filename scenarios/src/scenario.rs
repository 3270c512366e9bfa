//! A scenario: a situation in which locks are watched, as a value.
//!
//! It says who works how hard, what goes wrong when, what is known about some locks there,
//! and what must be reached for a run to count. It is written as TOML (see [`Scenario::from_toml`])
//! or built in Rust; both give the same value:
//!
//! ```
//! use locklab_scenarios::scenario::{ExpectedVerdict, Scenario};
//! use locklab_protocols::contract::Guarantee;
//! use locklab_protocols::spec::Goal;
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
//! Only `name` is asked for. A duration is text such as `"250ms"` or `"1m 30s"`.
//!
//! | key | means | if left out |
//! | --- | --- | --- |
//! | `name`, `about`, `source` | what it is called, what happens in it, where it is from | |
//! | `servers` | how many servers, for locks that can choose | the lock's own |
//! | `clients` | how many clients | 3 |
//! | `fencing` | what the storage checks: `none`, `writes`, `reads-and-writes` | the last |
//! | `sync_time` | how long a sync takes | 1 ms |
//! | `storage_sync_time` | how long a sync of the storage takes, which the locks guard | as `sync_time` |
//! | `service_time` | how long a message takes a server, as a [`Delay`] | no time |
//! | `group_commit` | whether servers work on while they sync, and sync many writes at once | no |
//! | `after_pause` | the [order](AfterPause) of what came while a node stood still | `any-order` |
//! | `heal_at` | when all faults end | 30 s |
//! | `settle` | how long the run goes on after that | 45 s |
//! | `progress_within` | how soon after it a waiting client must be granted | 30 s |
//! | `most_events` | how many events a run may have before it is given up, `unknown` | 50 million |
//! | `most_memory` | how much memory it may use before that, in MiB | 1024 |
//! | `protocols` | the only locks that it is for | all |
//! | `require` | guarantees that must hold for every lock, promised or not | none |
//! | `[lock]`, `[lock.NAME]` | [`LockSettings`] of all locks, of one lock or family | the lock's
//! own |
//! | `[client.N]`, `[server.N]` | what [one client](ClientSettings) does, and how the lock of [one
//! node](ServerSettings) is set | as all do |
//! | `[workload]` | [`Workload`]; a span is `"1s"` or `{ least = "1s", most = "2s" }` | see there |
//! | `[network]` | [`Network`] | 1 to 10 ms, nothing lost |
//! | `[network.topology]` | where nodes are, and how far from each other: a [`Topology`](locklab_sim::network::Topology) | nowhere |
//! | `[[fault]]` | `when`, and one [kind](locklab_sim::fault::FaultSpec) of fault | nothing fails |
//! | `[expect.LOCK]` | a guarantee is `broken`, `not-exercised`, `held`, `unknown` | see below |
//! | `[sometimes]` | a [goal](Goal) is `true` | nothing |
//!
//! Clients rest between two sections, or these arrive whatever a client does: with `arrivals = { poisson = "20ms" }`
//! in `[workload]`, at random; with `{ fixed = "20ms" }`, regularly. `think` is then of no use, and how long a lock
//! takes counts from the arrival. With `{ scheduled = "10s" }` a job is due at all clients at once, whenever their
//! wall clocks come to a multiple of that, and one that is refused the lock leaves the job to whoever has it.
//!
//! A fault strikes at a moment, `when = "2s"`, or right after an event, `when = { event = "granted",
//! nth = 3, at = "client 1", after = "10ms" }`. One that is aimed at a role, such as `holder`, is
//! lost if no node has that role then; with `when = { time = "2s", waits = true }`, or `waits` beside
//! an event, it strikes as soon as one has. With `when = { time = "2s", every = "5s" }` it strikes again and
//! again. All faults end at the heal, also one that was to last
//! longer; the run then says that it was cut short.
//!
//! Numbers and durations have bounds ([`numbers`], [`DURATIONS`]), which `locklab list settings` shows.
//!
//! What a lock promises under assumptions that the scenario keeps is expected to hold, and to be
//! [put to the test](crate::judge::exercise), without being written down. `[expect.LOCK]` names
//! what is otherwise: a break that the scenario is about, or what it does not put to the test;
//! the key `promised` stands there for all that the lock promises. A scenario names the locks
//! that it is about; what is known of others stands in [a file of theirs](add_exceptions).
//!
//! `[lock]` is for all locks, `[lock.ttl-family]` for the family `ttl`, `[lock.ttl]` for the one lock
//! of that name, and what is said of fewer locks goes before; `locklab list settings` shows what each
//! has. A lock never ignores a setting silently. It is an error in `[lock.NAME]`; `servers` and the original
//! keys of `[lock]` get a [warning](Scenario::setting_warnings) instead, so that older files still run.
//! `[lock.where-possible]` applies to each lock that accepts the setting, without a warning. An unset key
//! leaves a lock its own default. A goal of
//! `[sometimes]` is asked of every protocol that can reach it (a lock without tokens never sees a
//! stale one refused), one of `[sometimes.ttl]` of that protocol alone.
//!
//! A product's name, such as `redisson`, is accepted wherever a lock's is. A product also inherits what a
//! file specifies for its algorithm. Its setting `timeouts = "product"` selects its own default timeouts, and
//! `deployed_on` a deployment such as `"elasticache"`.

mod bounds;
mod budget;
mod build;
mod check;
mod error;
mod exceptions;
mod form;
mod known_names;
mod lock;
mod nodes;
mod own_numbers;
mod placed;
mod products;
mod require;
mod span;
mod workload;

pub use bounds::{DURATIONS, DurationBounds, numbers};
pub use budget::RunBudget;
pub use build::{after, at, crash, granted, pause};
pub use error::ScenarioError;
pub use exceptions::{Exceptions, add_exceptions};
pub use lock::{COMMON, KnownLocks, LockSettings, SettingsTable, family_of, place_of_setting};
pub use nodes::{ClientSettings, ServerSettings};
pub use own_numbers::OwnNumbers;

use crate::input::read_input;
use check::Strictness;
use locklab_protocols::application::Workload;
use locklab_protocols::contract::{Fencing, Guarantee};
use locklab_protocols::id::{ClientId, ServerId};
use locklab_protocols::spec::Goal;
use locklab_sim::fault::{Fault, Tier};
use locklab_sim::network::{Delay, Network};
use locklab_sim::{AfterPause, Plan};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// A situation in which locks are watched.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Scenario {
    /// Its name on the command line and in reports: lower case, words joined by dashes.
    pub name: String,
    /// A description, in a sentence or two.
    pub about: String,
    /// The source: a paper, an incident, a system's own documentation.
    pub source: String,
    /// The number of servers that a protocol should run, if it can choose.
    pub servers: Option<usize>,
    /// The number of clients.
    pub clients: usize,
    /// The work of their applications.
    pub workload: Workload,
    /// The checks of the storage.
    pub fencing: Fencing,
    /// The settings of its locks.
    pub lock: LockSettings,
    /// The settings of single clients, where they differ from those of all.
    pub client: BTreeMap<ClientId, ClientSettings>,
    /// The settings of single servers, where they differ from those of all.
    pub server: BTreeMap<ServerId, ServerSettings>,
    /// The behaviour of the network without faults.
    pub network: Network,
    /// The duration of a sync.
    pub sync_time: Duration,
    /// The duration of a sync of the storage; `None` if it is the same.
    pub storage_sync_time: Option<Duration>,
    /// The time that a message takes a server.
    pub service_time: Delay,
    /// True if a server works on while its disk syncs, and one sync serves all that waited for it.
    pub group_commit: bool,
    /// The order in which a node takes what came while it stood still.
    pub after_pause: AfterPause,
    /// The faults.
    pub faults: Vec<Fault>,
    /// The moment at which all faults end.
    pub heal_at: Duration,
    /// The time for which a run goes on after that.
    pub settle: Duration,
    /// The time after the heal within which a waiting client must be granted.
    pub progress_within: Duration,
    /// The number of events after which a run is given up.
    pub most_events: u64,
    /// The memory in MiB after which a run is given up.
    pub most_memory: u64,
    /// The protocols that it is for; empty for all.
    pub protocols: BTreeSet<String>,
    /// The exceptions to the promises of each protocol.
    pub expect: BTreeMap<String, Exceptions>,
    /// The goals that every protocol must reach in some run, if it can.
    pub sometimes: BTreeSet<Goal>,
    /// The further goals that one protocol must reach in some run.
    pub sometimes_of: BTreeMap<String, BTreeSet<Goal>>,
}

/// The expected verdict on a guarantee of a protocol in a scenario.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ExpectedVerdict {
    /// It holds in every run.
    Held,
    /// It breaks in some run; if it no longer does, the harness has gone blind.
    Broken,
    /// No run puts it to the test.
    NotExercised,
    /// The check cannot decide some run.
    Unknown,
}

impl ExpectedVerdict {
    /// All of them.
    pub const ALL: [Self; 4] = [Self::Held, Self::Broken, Self::NotExercised, Self::Unknown];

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
    /// A calm half minute with three clients.
    fn default() -> Self {
        let Plan { clients, fencing, network, after_pause, .. } = Plan::default();
        let Plan { sync_time, service_time, .. } = Plan::default();
        let Plan { heal_at, settle, progress_bound, .. } = Plan::default();
        let Plan { most_events, most_memory, .. } = Plan::default();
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
            heal_at,
            settle,
            progress_within: progress_bound,
            most_events,
            most_memory,
            protocols: BTreeSet::new(),
            expect: BTreeMap::new(),
            sometimes: BTreeSet::new(),
            sometimes_of: BTreeMap::new(),
        }
    }
}

impl Scenario {
    /// Reads a scenario that may name the protocols on the shelf. `file` is what errors call it.
    ///
    /// # Errors
    ///
    /// One clear message with its line, if anything about the text is wrong.
    pub fn from_toml(file: &str, text: &str) -> Result<Self, ScenarioError> {
        Self::from_toml_for(file, text, &KnownLocks::of_program())
    }

    /// Returns how often one meets it: the tier of the worst of what goes wrong in it.
    pub fn tier(&self) -> Tier {
        let network = if self.network.loss_percent == 0 { Tier::Calm } else { Tier::Everyday };
        self.faults.iter().map(|fault| fault.kind.tier()).fold(network, Tier::max)
    }

    /// Reads a scenario that may name these locks.
    ///
    /// # Errors
    ///
    /// One clear message with its line, if anything about the text is wrong.
    pub fn from_toml_for(
        file: &str,
        text: &str,
        locks: &KnownLocks<'_>,
    ) -> Result<Self, ScenarioError> {
        Self::parse(file, text, locks, Strictness::Strict)
    }

    /// Like [`from_toml_for`](Self::from_toml_for), but also accepts what the first release did:
    /// `servers`, or one of the original `[lock]` keys, for a lock that cannot apply it. Show the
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
        let form: form::Form =
            toml::from_str(text).map_err(|error| ScenarioError::of_toml(file, text, &error))?;
        check::check(form, locks, strictness).map_err(|wrong| wrong.at(file, text))
    }

    /// Reads a scenario file that may name these locks, [leniently](Self::from_toml_lenient).
    ///
    /// # Errors
    ///
    /// If the file cannot be read, or as [`from_toml`](Self::from_toml).
    pub fn load(file: &Path, locks: &KnownLocks<'_>) -> Result<Self, ScenarioError> {
        // A name with a line break must not pass for a line of its own.
        let name = file.display().to_string().replace('\n', "\\n").replace('\r', "\\r");
        let help = "give the path of a scenario file, or the name of a scenario of the catalogue";
        let bytes = read_input(file).map_err(|error| ScenarioError::unread(&name, &error, help))?;
        let text = String::from_utf8(bytes).map_err(|_| ScenarioError::not_text(&name))?;
        Self::from_toml_lenient(&name, &text, locks)
    }

    /// A scenario that was built in Rust, held against the rules that a file must keep.
    ///
    /// # Errors
    ///
    /// As [`from_toml`](Self::from_toml), with the place in [what it would be](Self::to_toml) as
    /// a file.
    pub fn checked(self, locks: &KnownLocks<'_>) -> Result<Self, ScenarioError> {
        Self::from_toml_for(&format!("scenario {}", self.name), &self.to_toml(), locks)
    }

    /// Writes it down with every setting spelt out, so that it means the same when defaults
    /// change.
    pub fn to_toml(&self) -> String {
        toml::to_string(&form::Form::from(self)).expect("a scenario has a form in TOML")
    }

    /// Returns a key that says how servers spend their time, if it sets one: only simulated servers can obey that.
    pub(crate) fn key_of_simulated_servers(&self) -> Option<&'static str> {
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
            most_events: self.most_events,
            most_memory: self.most_memory,
        }
    }

    /// The same without its faults: what they are known to break must hold here, and what is
    /// promised must be put to the test as everywhere.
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

    /// Returns true if its list of protocols has this one, or is empty.
    pub fn lists(&self, protocol: &str) -> bool {
        self.protocols.is_empty() || self.protocols.contains(protocol)
    }
}
