//! The baseline of accepted results, `locklab/baseline/2`.
//!
//! A baseline contains only what the gate compares, with one line per lock and scenario, so that
//! its diffs are easy to review.

use super::gated_measure::{BaselineMeasure, GatedMeasure, Tolerances};
use super::{Finding, Pair, upgrade};
use crate::checks::CheckedConfiguration;
use crate::read::{ReadError, check_schema, schema_of};
use crate::report::{Report, ReportCell, ReportVerdict, ScenarioHash, Seeds};
use locklab_contract::contract::Guarantee;
use locklab_scenarios::judge::{Cause, WITNESS_SEEDS};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The name and the version of the format.
pub(crate) const SCHEMA: &str = "locklab/baseline/2";

/// The accepted results of a comparison.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Baseline {
    /// Always [`SCHEMA`].
    pub schema: String,
    /// The version of Locklab that made it.
    pub version: String,
    /// True if the results come from real processes. Such runs are not repeatable, so the gate
    /// allows for random variation and ignores metrics, which depend on the machine's load.
    #[serde(default, skip_serializing_if = "is_false")]
    pub processes: bool,
    /// The tolerance of each metric.
    pub tolerances: Tolerances,
    /// The seeds on which every pair was run.
    pub seeds: Seeds,
    /// The protocols, in the order of reports.
    pub protocols: Vec<String>,
    /// The scenarios, in the order of reports.
    pub scenarios: Vec<BaselineScenario>,
    /// The known results of each protocol in each scenario.
    pub pairs: Vec<BaselinePair>,
    /// The accepted results of each model checker configuration, if the report included any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub models: Vec<BaselineModel>,
    /// The disk syncs of each pair that uses a disk.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub syncs: Vec<BaselineSyncs>,
    /// The violations of promises that the gate's searches found; `None` if nothing was searched.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub findings: Option<BTreeSet<Finding>>,
    /// The guarantees that its runs checked. A pair may have violated any that was added later.
    #[serde(default)]
    pub guarantees: BTreeSet<Guarantee>,
}

/// The disk syncs of a protocol in a scenario.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BaselineSyncs {
    /// The protocol.
    pub protocol: String,
    /// The scenario.
    pub scenario: String,
    /// The syncs per grant, in thousandths.
    pub per_grant: BaselineMeasure,
}

/// A scenario that is run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BaselineScenario {
    /// Its name.
    pub name: String,
    /// The hash of its settings.
    pub hash: ScenarioHash,
    /// The path of its file relative to the baseline; `None` for a built-in scenario.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
}

/// The known results of a protocol in a scenario.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BaselinePair {
    /// The protocol.
    pub protocol: String,
    /// The scenario.
    pub scenario: String,
    /// The number of runs, which a comparison chooses per pair.
    #[serde(default)]
    pub runs: u64,
    /// The result for each guarantee, except those that were neither exercised nor expected to be.
    pub cells: BTreeMap<Guarantee, BaselineCell>,
    /// The metrics. Undefined ones, such as a latency without any grant, are omitted.
    pub measures: BTreeMap<GatedMeasure, BaselineMeasure>,
}

/// The result for a guarantee.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BaselineCell {
    /// The verdict of all runs together.
    pub verdict: ReportVerdict,
    /// The number of runs in which it held.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub held: u64,
    /// The number of runs that violated it.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub broken: u64,
    /// The smallest seed that violated it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// True if it is promised there.
    #[serde(default, skip_serializing_if = "is_false")]
    pub promised: bool,
    /// The worst cause of the violation of a promise, or of any other that the faults do not explain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<Cause>,
    /// For a known bug among several kinds of fault, how many of its runs violate it without each kind too.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub broken_without: BTreeMap<String, u64>,
}

/// The known results of a configuration of the model checker.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BaselineModel {
    /// The protocol.
    pub protocol: String,
    /// The description of the configuration.
    pub about: String,
    /// The bounds of the search.
    pub bounds: String,
    /// The number of distinct states.
    pub states: u64,
    /// The result for each guarantee.
    pub cells: BTreeMap<Guarantee, ReportVerdict>,
}

fn includes(seeds: Seeds, seed: u64) -> bool {
    seed.checked_sub(seeds.first).is_some_and(|offset| offset < seeds.count)
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

fn is_false(truth: &bool) -> bool {
    !truth
}

impl BaselinePair {
    pub(super) fn key(&self) -> Pair<'_> {
        (&self.protocol, &self.scenario)
    }
}

impl BaselineCell {
    pub(super) fn of(cell: &ReportCell) -> Self {
        Self {
            verdict: cell.verdict,
            held: cell.held_runs,
            broken: cell.broken_runs,
            seed: cell.first_broken_seed,
            promised: cell.promised,
            cause: (cell.broken_runs > 0 && cell.promised || cell.cause() != Cause::Scenario)
                .then(|| cell.cause()),
            broken_without: cell.broken_without.clone(),
        }
    }
}

impl BaselineSyncs {
    /// Returns nothing for a report without any sync, which may not have counted them.
    fn all_of(report: &Report) -> Vec<Self> {
        let has_syncs = report.measures.iter().any(|row| !row.by_run.syncs.is_empty());
        if !has_syncs || report.is_of_processes() {
            return Vec::new();
        }
        let rows = report.measures.iter();
        let rows = rows.filter(|row| row.by_run.disk_writes.iter().any(|writes| *writes > 0));
        rows.filter_map(|row| {
            let (protocol, scenario) = (row.protocol.clone(), row.scenario.clone());
            Some(Self { protocol, scenario, per_grant: GatedMeasure::Syncs.of(row)? })
        })
        .collect()
    }

    pub(super) fn key(&self) -> Pair<'_> {
        (&self.protocol, &self.scenario)
    }
}

impl BaselineModel {
    /// The baseline of each check that joined a report.
    fn all_of(report: &Report) -> Vec<Self> {
        let known = |check: &CheckedConfiguration| Self {
            protocol: check.protocol.clone(),
            about: check.about.clone(),
            bounds: check.bounds.clone(),
            states: check.states,
            cells: report
                .cells_of(check)
                .filter_map(|cell| Some((cell.guarantee().ok()?, cell.verdict)))
                .collect(),
        };
        report.checks.iter().map(known).collect()
    }

    pub(super) fn key(&self) -> (&str, &str) {
        (&self.protocol, &self.about)
    }
}

impl Baseline {
    /// Creates a baseline from the results of a report.
    pub fn of(report: &Report, tolerances: Tolerances) -> Self {
        let processes = report.is_of_processes();
        let scenario = |scenario: &crate::report::ReportScenario| BaselineScenario {
            name: scenario.name.clone(),
            hash: scenario.hash.clone(),
            path: (scenario.call != scenario.name).then(|| scenario.call.clone()),
        };
        let mut cells: BTreeMap<Pair<'_>, BTreeMap<Guarantee, BaselineCell>> = BTreeMap::new();
        for cell in report.sampled() {
            let idle = cell.verdict == ReportVerdict::NotExercised && cell.expected.is_none();
            if let Ok(guarantee) = cell.guarantee()
                && (!idle || processes)
            {
                let of_pair = cells.entry((&cell.protocol, &cell.scenario)).or_default();
                of_pair.insert(guarantee, BaselineCell::of(cell));
            }
        }
        let pairs = report.measures.iter().map(|row| BaselinePair {
            runs: row.runs,
            protocol: row.protocol.clone(),
            scenario: row.scenario.clone(),
            cells: cells
                .remove(&(row.protocol.as_str(), row.scenario.as_str()))
                .unwrap_or_default(),
            measures: if processes { BTreeMap::new() } else { GatedMeasure::all_of(row) },
        });
        Self {
            schema: SCHEMA.to_owned(),
            version: report.version.clone(),
            processes,
            tolerances,
            seeds: report.seeds,
            protocols: report.protocols.iter().map(|protocol| protocol.name.clone()).collect(),
            scenarios: report.scenarios.iter().map(scenario).collect(),
            pairs: pairs.collect(),
            models: BaselineModel::all_of(report),
            syncs: BaselineSyncs::all_of(report),
            findings: None,
            guarantees: Guarantee::ALL.into(),
        }
    }

    /// Serializes the baseline, with one line per lock and scenario.
    pub fn to_json(&self) -> String {
        crate::report::text_of(self)
    }

    /// Returns true if a text is a baseline in a version of the format that cannot be read.
    pub fn is_of_another_version(text: &str) -> bool {
        schema_of(text, SCHEMA).is_ok_and(|schema| {
            schema.starts_with("locklab/baseline/")
                && schema != SCHEMA
                && !upgrade::accepts(&schema)
        })
    }

    /// Reads a baseline.
    ///
    /// # Errors
    ///
    /// Fails if the text is truncated, is not a baseline, has an unknown version, or is
    /// inconsistent.
    pub fn from_json(text: &str) -> Result<Self, ReadError> {
        let schema = schema_of(text, SCHEMA)?;
        if !upgrade::accepts(&schema) {
            check_schema(&schema, SCHEMA)?;
        }
        let mut baseline: Self = serde_json::from_str(text)?;
        upgrade::content(&mut baseline);
        baseline.checked().map_err(ReadError::Invalid)?;
        Ok(baseline)
    }

    /// Rejects inconsistencies, such as those left by a manual edit or a Git merge.
    fn checked(&self) -> Result<(), String> {
        let Seeds { first, count, .. } = self.seeds;
        if count == 0 || first.checked_add(count).is_none() {
            return Err(format!("invalid seed range: {count} seeds starting at {first}"));
        }
        let mut seen: BTreeSet<Pair<'_>> = BTreeSet::new();
        let mut names: BTreeSet<&str> = BTreeSet::new();
        if let Some(twice) = self.scenarios.iter().find(|one| !names.insert(&one.name)) {
            return Err(format!("it contains the scenario {} twice", twice.name));
        }
        for pair in &self.pairs {
            let (protocol, scenario) = pair.key();
            let place = format!("{protocol} in {scenario}");
            if !self.protocols.contains(&pair.protocol) || !names.contains(scenario) {
                return Err(format!(
                    "it has results for {place}, but does not list that lock or scenario"
                ));
            }
            if !seen.insert(pair.key()) {
                return Err(format!("it contains {place} twice"));
            }
            for (guarantee, cell) in &pair.cells {
                let counted = cell.counted_runs(self.seeds)..=count;
                if !cell.can_be(self.seeds) || !counted.contains(&pair.runs) {
                    return Err(format!("inconsistent data for {guarantee} of {place}"));
                }
            }
        }
        let mut seen: BTreeSet<Pair<'_>> = BTreeSet::new();
        for model in &self.models {
            let (protocol, about) = model.key();
            if !self.protocols.contains(&model.protocol) {
                return Err(format!("it has a check of {protocol}, but does not list that lock"));
            }
            if !seen.insert(model.key()) {
                return Err(format!("it contains the check of {protocol} with {about} twice"));
            }
            if model.cells.is_empty() || model.states == 0 {
                return Err(format!("the check of {protocol} with {about} has no results"));
            }
        }
        Ok(())
    }
}

impl BaselineCell {
    /// The worst cause that it accepts; `None` for a known bug whose cause was not recorded.
    pub(super) fn accepted_cause(&self) -> Option<Cause> {
        self.cause.or((!self.promised || self.broken == 0).then_some(Cause::Scenario))
    }

    /// Returns true if its only violation is an extra run with a witness seed, outside `seeds`.
    fn is_witness(&self, seeds: Seeds) -> bool {
        self.broken == 1
            && self.seed.is_some_and(|seed| WITNESS_SEEDS.contains(&seed) && !includes(seeds, seed))
    }

    /// Its violations in runs with these seeds. A witness was searched for, and is not a sample.
    pub(super) fn sampled_violations(&self, seeds: Seeds) -> u64 {
        if self.is_witness(seeds) { 0 } else { self.broken }
    }

    /// The number of runs with these seeds in which the guarantee held or was violated.
    pub(super) fn counted_runs(&self, seeds: Seeds) -> u64 {
        self.held.saturating_add(self.sampled_violations(seeds))
    }

    fn can_be(&self, seeds: Seeds) -> bool {
        let counts = self.counted_runs(seeds) <= seeds.count;
        let seed = self.is_witness(seeds) || self.seed.is_none_or(|seed| includes(seeds, seed));
        let broken = self.verdict == ReportVerdict::Broken;
        let held = self.verdict != ReportVerdict::Held || self.held > 0;
        counts && seed && held && broken == (self.broken > 0) && broken == self.seed.is_some()
    }
}
