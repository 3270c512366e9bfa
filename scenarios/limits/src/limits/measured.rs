//! The limits of real libraries, as `locklab-dev validate --limits` stores them.

use super::{Conditions, Hazard, LibrarySearch, NotTested, Witness};
use crate::validation::Pair;
use locklab_contract::contract::Guarantee;
use locklab_scenarios::registry::RegisteredLock;
use locklab_sim::runs_are_stopped;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

/// The faults that are measured, by their names in the file.
pub(crate) const FAULTS: [(&str, Hazard); 4] = [
    ("pause", Hazard::Pause),
    ("partition", Hazard::Partition),
    ("restart", Hazard::Restart),
    ("failover", Hazard::Failover),
];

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
        let conditions = Conditions { lease: Some(pair.lease), ..Conditions::default() };
        // A run on a cluster is expensive, and the setup with one server has covered every boundary.
        let search = LibrarySearch::new(entry, &conditions, 1..2)?.thinned();
        for member in search.placements() {
            progress(&format!("a holder uses {member}"));
        }
        let mut faults = BTreeMap::new();
        for (name, hazard) in FAULTS {
            if hazard == Hazard::Failover && servers == 1 {
                continue;
            }
            progress(name);
            match search.limit(hazard) {
                Ok(limit) => {
                    let tolerated_ms = limit.tolerated.map_or(0, millis);
                    let witness = limit.witness.as_ref().map(Violation::of);
                    faults.insert(name.to_owned(), MeasuredFault { tolerated_ms, witness });
                }
                Err(why) if runs_are_stopped() => return Err(why),
                Err(why) => progress(&format!("{name}: no result: {why}")),
            }
        }
        Ok(Self {
            product: pair.product.clone(),
            library,
            server,
            servers,
            arguments: arguments(pair),
            lease_ms: millis(pair.lease),
            job_ms: millis(search.job()),
            runs: search.runs(),
            takeover_ms: search.takeover().map(millis),
            faults,
        })
    }
}

impl Violation {
    fn of(Witness { trial, seed, guarantee }: &Witness) -> Self {
        let effect = match guarantee {
            Guarantee::NoLostUpdate => "an update is lost",
            _ => "two clients hold the lock",
        };
        let heals = trial.is_longer_than(Duration::ZERO);
        Self {
            scenario: trial.name(),
            seed: *seed,
            description: format!("{effect} when {}", trial.describe()),
            size_ms: if heals { millis(trial.size) } else { 0 },
            job_ms: millis(trial.timing.job.min(trial.timing.until.unwrap_or(Duration::MAX))),
        }
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
