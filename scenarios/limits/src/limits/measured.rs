//! The limits of real libraries, as `locklab-dev validate --limits` stores them.

use crate::advice::effect;
use crate::validation::Pair;
use crate::wording::millis;
use locklab_scenarios::questions::{Case, Evidence, Goals, Question, Setup, Stall, Subject, Task};
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::{Overrides, Scenario};
use locklab_sim::runs_are_stopped;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

/// The faults that are measured, by their names in the file.
pub(crate) const FAULTS: [(&str, Question); 4] = [
    ("pause", Question::HolderPauses),
    ("partition", Question::HolderPartitioned),
    ("restart", Question::ServerRestarts),
    ("failover", Question::ServerLost),
];

/// The longest fault for a lock without a lease. Linux abandons a connection after 15.4 minutes
/// without an acknowledgement.
const LONGEST_WITHOUT_LEASE: Duration = Duration::from_secs(1020);

/// The effort of the search on each seed.
const EFFORT: u64 = 40;

/// The reason why a library has no measurement.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NotTested(pub String);

static BUILT_IN: LazyLock<Vec<Measurement>> = LazyLock::new(|| {
    serde_json::from_str(locklab_validation::LIMITS).expect("the built-in measurements are tested")
});

/// Returns the measurements of this version of Locklab.
pub fn built_in() -> &'static [Measurement] {
    &BUILT_IN
}

/// Returns the built-in measurement of a product that has the most servers.
pub fn of(product: &str) -> Option<&'static Measurement> {
    all_of(product).max_by_key(|measurement| measurement.servers)
}

/// Returns the built-in measurements of a product, one for each of its [`setups`].
pub fn all_of(product: &str) -> impl Iterator<Item = &'static Measurement> {
    BUILT_IN.iter().filter(move |measurement| measurement.product == product)
}

/// Returns the setups in which a pair's library is measured. A pair is simplified to match its profile,
/// so the others restore a cluster of three servers, or a Redis that has not yet seen the scripts.
pub fn setups(pair: &Pair) -> Vec<Pair> {
    let mut deployed = pair.clone();
    deployed.options.remove("warm_scripts");
    if let Some(service @ ("etcd" | "zookeeper" | "consul")) =
        pair.server.strip_suffix("-stock").or(Some(&pair.server))
    {
        deployed.server = format!("{service}-three");
        // Curator asks for a longer session than the pair has, and only the stock server reduces it.
        if pair.adapter == "curator" {
            deployed.options.remove("defaults");
        }
    }
    let mut setups = vec![pair.clone(), deployed];
    setups.dedup();
    setups
}

/// Returns the command-line options that select a pair's library.
pub fn arguments(pair: &Pair) -> String {
    let option = |(key, value): (&String, &serde_json::Value)| {
        format!(" --option {key}={}", value.as_str().map_or(value.to_string(), str::to_owned))
    };
    let options: String = pair.options.iter().map(option).collect();
    format!("--adapter {} --server {}{options}", pair.adapter, pair.server)
}

/// The limits of one library on its servers, at one lease. Times are in milliseconds.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Measurement {
    /// The canonical name of the product.
    pub product: String,
    /// The library and its version.
    pub library: String,
    /// The server and its version.
    pub server: String,
    /// The number of servers that serve clients.
    pub servers: usize,
    /// The command-line options that select the library.
    pub arguments: String,
    /// The lease that the adapter was given.
    pub lease_ms: u64,
    /// The longest job.
    pub job_ms: u64,
    /// The number of runs.
    pub runs: u64,
    /// The time from the failure of the holder's machine to the next grant, if there was one.
    pub takeover_ms: Option<u64>,
    /// The result of each fault that applies and had a verdict.
    pub faults: BTreeMap<String, MeasuredFault>,
}

/// The result of one kind of fault.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MeasuredFault {
    /// The largest size without a violation. With a witness of a fault other than a pause, this
    /// holds only at the witness's timing.
    pub tolerated_ms: u64,
    /// A run with a violation, if one was found.
    pub witness: Option<Violation>,
}

/// A run of a real library with a violation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Violation {
    /// The name of its scenario, which `run` accepts.
    pub scenario: String,
    /// Its seed.
    pub seed: u64,
    /// What happens, in a clause.
    pub description: String,
    /// How long the fault lasts; zero if it is permanent.
    pub size_ms: u64,
    /// Jobs of this length or longer have the violation.
    pub job_ms: u64,
}

impl Measurement {
    /// Searches the limits of a pair's library, which is `entry`, on this many servers. `progress`
    /// receives the name of each fault before it is searched, and why one has no result.
    ///
    /// # Errors
    ///
    /// If the library grants no lock, or the runs are interrupted.
    pub fn of(
        pair: &Pair,
        entry: &RegisteredLock,
        [library, server]: [String; 2],
        servers: usize,
        progress: impl Fn(&str),
    ) -> Result<Self, NotTested> {
        let lasts = entry.build(&Scenario::default()).semantics().keeps_until_released;
        let pause = lasts.then_some(LONGEST_WITHOUT_LEASE);
        let entry = &entry
            .deployed(&Overrides { lease: Some(pair.lease), pause, ..Overrides::default() }.into());
        let setup =
            Setup::of(entry, Scenario::default()).with_job(crate::advice::default_job(entry));
        let subject = Subject::new(entry, &setup);
        // On a cluster, the seed decides through which member the holder works.
        let search = |row, goals| {
            let found = (1..=servers.min(3) as u64).map(|seed| {
                subject.search(row, Task { seed, effort: EFFORT, goals }, &|| !runs_are_stopped())
            });
            found.fold(subject.untested(row), Evidence::and)
        };
        let crashes = search(Question::HolderCrashes, Goals::Waits);
        let (mut faults, mut runs) = (BTreeMap::new(), crashes.runs);
        for (name, row) in
            FAULTS.into_iter().filter(|(_, it)| *it != Question::ServerLost || servers > 1)
        {
            progress(name);
            let evidence = search(row, Goals::Safety);
            runs += evidence.runs;
            match MeasuredFault::of(&evidence) {
                Some(fault) => drop(faults.insert(name.to_owned(), fault)),
                None => progress(&format!("{name}: no result")),
            }
        }
        if runs_are_stopped() || crashes.stall.is_none() {
            let why = if runs_are_stopped() {
                "the search was interrupted"
            } else {
                "the lock is never granted"
            };
            return Err(NotTested(why.to_owned()));
        }
        Ok(Self {
            product: pair.product.clone(),
            library,
            server,
            servers,
            arguments: arguments(pair),
            lease_ms: millis(pair.lease),
            job_ms: subject.max_job_ms(),
            runs,
            takeover_ms: crashes
                .stall
                .and_then(|it| if let Stall::Millis(wait) = it.result { Some(wait) } else { None }),
            faults,
        })
    }
}

impl MeasuredFault {
    /// Returns `None` if there is no violation, and over a quarter of the runs have no verdict.
    fn of(evidence: &Evidence) -> Option<Self> {
        let Some((harm, limit)) =
            evidence.unfenced.harm.as_ref().zip(evidence.unfenced.limit.as_ref())
        else {
            let is_tested =
                evidence.affected_runs > 0 && evidence.inconclusive_runs * 4 <= evidence.runs;
            return is_tested.then_some(Self { tolerated_ms: evidence.reach?, witness: None });
        };
        let witness = Violation {
            scenario: harm.run.scenario.clone(),
            seed: harm.run.seed,
            description: format!("{} when {}", effect(harm.result), limit.faults),
            size_ms: limit.breaks_at,
            job_ms: Case::named(&harm.run.scenario)?.job_ms(),
        };
        Some(Self { tolerated_ms: limit.tolerated, witness: Some(witness) })
    }
}
