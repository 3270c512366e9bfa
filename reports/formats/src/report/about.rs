//! The settings of a comparison.

use super::ScenarioHash;
use locklab_contract::contract::{Assumption, Fencing, Guarantee, Promise};
use locklab_contract::text::UsageError;
use locklab_contract::time::nanos;
use locklab_protocols::profiles;
use locklab_scenarios::catalogue::guests::{MAX_COMPARED, missing_capability};
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::{Scenario, SettingsTable};
use locklab_scenarios::{catalogue, promise};
use locklab_sim::fault::{Fault, FaultDuration, Tier};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The settings of a comparison: everything that a report says beside the results.
#[derive(Clone, Copy, Debug)]
pub struct ReportContext<'a> {
    /// The protocols.
    pub registry: &'a Registry,
    /// The scenarios.
    pub scenarios: &'a [Scenario],
    /// The seeds.
    pub seeds: Seeds,
    /// The names of the scenarios on the command line.
    pub calls: &'a ReplayCommands,
}

/// Consecutive seeds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Seeds {
    /// The first.
    pub first: u64,
    /// The number of seeds.
    pub count: u64,
    /// The number of seeds that every pair was run on. The rest were used only for uncertain
    /// verdicts. Omitted if every pair used all seeds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_least: Option<u64>,
}

impl Seeds {
    /// So many seeds find what the catalogue expects.
    pub const USUAL: u64 = 20;

    /// After so many runs most verdicts are clear.
    const DEFAULT_MIN: u64 = 3;

    /// All of so many seeds from this on, for each pair.
    pub const fn all(first: u64, count: u64) -> Self {
        Self { first, count, at_least: None }
    }

    /// The seeds for the whole catalogue: as many as a clear verdict needs, and up to
    /// [as many](Self::USUAL) as the catalogue may ask for.
    pub const fn while_in_doubt(first: u64) -> Self {
        Self { first, count: Self::USUAL, at_least: Some(Self::DEFAULT_MIN) }
    }

    /// The seed after the last.
    ///
    /// # Errors
    ///
    /// If that is more than a seed can be.
    pub fn end(self) -> Result<u64, UsageError> {
        let Self { first, count, .. } = self;
        let end = first.checked_add(count);
        end.ok_or_else(|| format!("{count} seeds starting at {first} are out of range").into())
    }
}

/// Such as `seeds 1 to 20`.
impl fmt::Display for Seeds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let last = |count: u64| self.first.saturating_add(count.saturating_sub(1));
        let range = |count: u64| match count {
            1 => format!("seed {}", self.first),
            _ => format!("seeds {} to {}", self.first, last(count)),
        };
        match self.at_least.filter(|least| *least < self.count) {
            None => f.write_str(&range(self.count)),
            Some(least) => {
                write!(
                    f,
                    "{}, extended to {} for uncertain verdicts",
                    range(least),
                    last(self.count)
                )
            }
        }
    }
}

/// A protocol that was run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportProtocol {
    /// Its name.
    pub name: String,
    /// A one-line description.
    pub about: String,
    /// The products on which it can run; omitted if it is not tied to a product.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub runs_on: Vec<String>,
    /// Its promises with the default settings.
    pub promises: Vec<ReportPromise>,
}

impl ReportProtocol {
    /// Returns what the simulation omits or assumes, if this is a product with such caveats.
    pub(crate) fn caveats(&self) -> Option<String> {
        let caveats = profiles::find(&self.name)?.caveats(&SettingsTable::new()).join(" ");
        // A real library can have a product's name; only a simulation's description has the caveats.
        (!caveats.is_empty() && self.about.ends_with(&caveats)).then_some(caveats)
    }
}

/// A guarantee that a protocol promises.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportPromise {
    /// The guarantee.
    pub guarantee: String,
    /// All of these must be satisfied. If empty, the guarantee is unconditional.
    pub assumes: Vec<ReportAssumption>,
}

/// A condition on the environment that a promise depends on.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportAssumption {
    /// Its name.
    pub name: String,
    /// The limit in nanoseconds, percent or units, depending on the name; `null` if there is none.
    pub limit: Option<u64>,
    /// A description.
    pub text: String,
}

/// A scenario that was run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportScenario {
    /// Its name.
    pub name: String,
    /// A hash of everything in it that affects a run or its verdict. It follows its version and a
    /// colon, and hashes of different versions cannot be compared.
    #[schemars(with = "String")]
    pub hash: ScenarioHash,
    /// A description.
    pub about: String,
    /// The source.
    pub source: String,
    /// The argument for it on the command line: its name, or the path of its file.
    pub call: String,
    /// The override options that it was run with, each preceded by a space; omitted if empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub options: String,
    /// The number of clients.
    pub clients: u64,
    /// The operations that the storage fences: `none`, `writes` or `reads-and-writes`.
    pub fencing: String,
    /// How common its faults are in production; absent in reports from older versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tier: Option<Tier>,
    /// The impact of violations on the application; omitted if the workload has no known purpose.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub harms: Vec<ReportHarm>,
    /// The faults.
    pub faults: Vec<ReportFault>,
    /// The time at which all faults are healed.
    pub heal_at: u64,
    /// How long a run continues after that.
    pub settle: u64,
}

/// The impact of a violation on the application.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportHarm {
    /// The guarantee.
    pub guarantee: String,
    /// The impact, worded to precede a run count, such as `charged twice`.
    pub words: String,
}

/// A scenario that was skipped for some locks.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportNotRun {
    /// The scenario.
    pub scenario: String,
    /// The protocols.
    pub protocols: Vec<String>,
    /// The reason.
    pub why: String,
}

/// A fault of a scenario.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportFault {
    /// The name of its kind.
    pub kind: String,
    /// A description.
    pub text: String,
    /// The node types that it can affect: `clients`, `servers`, `storage`. Empty for link faults.
    pub strikes: Vec<String>,
    /// Its duration; `null` if it lasts until faults are healed or is permanent.
    pub lasts: Option<u64>,
}

impl ReportContext<'_> {
    /// The protocols, for a report.
    pub(super) fn protocols(&self) -> Vec<ReportProtocol> {
        let usual = Scenario::default();
        let entries = self.registry.entries().iter();
        let known = entries.map(|entry| ReportProtocol {
            name: entry.name().to_owned(),
            about: about(entry),
            runs_on: entry.description().runs_on.iter().map(|on| (*on).to_owned()).collect(),
            promises: entry.build(&usual).promises().iter().map(ReportPromise::from).collect(),
        });
        known.collect()
    }

    /// The scenarios, for a report.
    pub(super) fn scenarios(&self) -> Vec<ReportScenario> {
        let known = self.scenarios.iter();
        known.map(|scenario| ReportScenario::of(scenario, self.calls)).collect()
    }

    /// The protocols that a scenario is not for, by scenario and reason.
    pub(crate) fn not_run(&self) -> Vec<ReportNotRun> {
        let mut not_run: Vec<ReportNotRun> = Vec::new();
        for scenario in self.scenarios {
            let first = not_run.len();
            for entry in self.registry.entries() {
                let lock = entry.build(scenario);
                let Some(why) = scenario.why_not_for(lock.as_ref()) else { continue };
                let is_built_in = catalogue::contains(&self.calls.call(&scenario.name));
                let is_explained = is_built_in && self.registry.entries().len() <= MAX_COMPARED;
                let why = is_explained
                    .then(|| missing_capability(scenario, entry))
                    .flatten()
                    .unwrap_or(why);
                let protocol = entry.name().to_owned();
                match not_run[first..].iter_mut().find(|known| known.why == why) {
                    Some(known) => known.protocols.push(protocol),
                    None => not_run.push(ReportNotRun {
                        scenario: scenario.name.clone(),
                        protocols: vec![protocol],
                        why,
                    }),
                }
            }
        }
        not_run
    }
}

/// Returns a lock's description, followed by what its simulation omits if it is a product.
fn about(lock: &RegisteredLock) -> String {
    let caveats = lock.product().map(|product| product.caveats(&lock.stated_settings()));
    match caveats.unwrap_or_default().join(" ").as_str() {
        "" => lock.about().to_owned(),
        caveats => format!("{}. {caveats}", lock.about()),
    }
}

impl ReportScenario {
    /// A scenario, and how it is called.
    pub fn of(scenario: &Scenario, calls: &ReplayCommands) -> Self {
        Self {
            name: scenario.name.clone(),
            hash: ScenarioHash::of(scenario),
            about: words(&scenario.about),
            source: words(&scenario.source),
            call: calls.call(&scenario.name),
            options: calls.options().to_owned(),
            clients: scenario.clients as u64,
            fencing: match scenario.fencing {
                Fencing::None => "none",
                Fencing::Writes => "writes",
                Fencing::ReadsAndWrites => "reads-and-writes",
            }
            .to_owned(),
            tier: Some(scenario.tier()),
            harms: scenario.workload.harms().iter().map(ReportHarm::from).collect(),
            faults: scenario.faults.iter().map(ReportFault::from).collect(),
            heal_at: nanos(scenario.heal_at),
            settle: nanos(scenario.settle),
        }
    }
}

/// A text as one line.
fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<&str>>().join(" ")
}

impl From<&(Guarantee, &str)> for ReportHarm {
    fn from((guarantee, words): &(Guarantee, &str)) -> Self {
        Self { guarantee: guarantee.name().to_owned(), words: (*words).to_owned() }
    }
}

impl From<&Fault> for ReportFault {
    fn from(fault: &Fault) -> Self {
        Self {
            kind: fault.kind.name().to_owned(),
            text: super::fault_text::describe(fault),
            strikes: promise::strikes(fault).into_iter().map(str::to_owned).collect(),
            lasts: match fault.kind.lasting() {
                FaultDuration::For(duration) => Some(nanos(duration)),
                FaultDuration::UntilHeal | FaultDuration::ForEver => None,
            },
        }
    }
}

impl From<&Promise> for ReportPromise {
    fn from(promise: &Promise) -> Self {
        Self {
            guarantee: promise.guarantee.name().to_owned(),
            assumes: promise.assumes.iter().map(ReportAssumption::from).collect(),
        }
    }
}

impl From<&Assumption> for ReportAssumption {
    fn from(assumption: &Assumption) -> Self {
        let (name, limit) = match assumption {
            Assumption::ClientPauseAtMost(most) => ("client-pause-at-most", Some(nanos(*most))),
            Assumption::ServerPauseAtMost(most) => ("server-pause-at-most", Some(nanos(*most))),
            Assumption::SyncAtMost(most) => ("sync-at-most", Some(nanos(*most))),
            Assumption::DelayAtMost(most) => ("delay-at-most", Some(nanos(*most))),
            Assumption::OutageAtMost(most) => ("outage-at-most", Some(nanos(*most))),
            Assumption::UsualDelayAtMost(most) => ("usual-delay-at-most", Some(nanos(*most))),
            Assumption::ClockRateWithinPercent(percent) => {
                ("clock-rate-within-percent", Some(u64::from(*percent)))
            }
            Assumption::ClocksJumpAtMost(most) => ("clocks-jump-at-most", Some(nanos(*most))),
            Assumption::DisksKeepSyncedWrites => ("disks-keep-synced-writes", None),
            Assumption::DisksKeepUnsyncedWrites => ("disks-keep-unsynced-writes", None),
            Assumption::ServersStayUp => ("servers-stay-up", None),
            Assumption::ServersGoneAtMost(most) => ("servers-gone-at-most", Some(u64::from(*most))),
            Assumption::StorageKeepsWrites => ("storage-keeps-writes", None),
            Assumption::StorageComesBack => ("storage-comes-back", None),
            Assumption::ClientsStayUp => ("clients-stay-up", None),
            Assumption::ClientsComeBack => ("clients-come-back", None),
            Assumption::ClientDisksKeepSyncedWrites => ("client-disks-keep-synced-writes", None),
            Assumption::ClientClocksJumpAtMost(most) => {
                ("client-clocks-jump-at-most", Some(nanos(*most)))
            }
            Assumption::ServerClocksJumpAtMost(most) => {
                ("server-clocks-jump-at-most", Some(nanos(*most)))
            }
            Assumption::NoPartition => ("no-partition", None),
            Assumption::NoReset => ("no-reset", None),
            Assumption::LosslessLinks => ("lossless-links", None),
            Assumption::NoLoss => ("no-loss", None),
            Assumption::UsualLossAtMostPercent(most) => {
                ("usual-loss-at-most-percent", Some(u64::from(*most)))
            }
            Assumption::NoDuplication => ("no-duplication", None),
            Assumption::FencingAtLeast(Fencing::None) => ("any-storage", None),
            Assumption::FencingAtLeast(Fencing::Writes) => ("fenced-writes", None),
            Assumption::FencingAtLeast(Fencing::ReadsAndWrites) => {
                ("fenced-reads-and-writes", None)
            }
            Assumption::HoldAtMost(most) => ("hold-at-most", Some(nanos(*most))),
            Assumption::OneLockAtATime => ("one-lock-at-a-time", None),
            Assumption::ReadsAtMostPercent(most) => {
                ("reads-at-most-percent", Some(u64::from(*most)))
            }
            Assumption::ClientsAtMost(most) => ("clients-at-most", Some(u64::from(*most))),
            Assumption::TimeFor(pace) => ("time-for-recovery", Some(nanos(pace.recovery))),
            Assumption::TimeForUndeclaredPace { recovery } => {
                ("time-for-recovery", recovery.map(nanos))
            }
            Assumption::TimeForQuestions(every) => ("time-for-questions", Some(nanos(*every))),
            Assumption::ServiceTimeAtMost(most) => ("service-time-at-most", Some(nanos(*most))),
            Assumption::NoSessionEnded => ("no-session-ended", None),
            Assumption::NoLockDeleted => ("no-lock-deleted", None),
        };
        Self {
            name: name.to_owned(),
            limit,
            text: locklab_scenarios::promise::describe(*assumption),
        }
    }
}
