//! The results of the searches behind the table.

use super::{Election, Sweep};
use crate::report::{Report, ReportCell, ReportFailure, ReportMeasures, ReportScenario};
use locklab_comparison::costs::Costs;
use locklab_limits::advice::{Column, LeaseTime};
use locklab_scenarios::questions::{Evidence, Question, RunId, Stall};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// What `compare` measures besides the verdicts of its scenarios.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Searches {
    /// In the reports of earlier releases, the bound of each row's fault, as in "up to 15 s".
    #[schemars(with = "BTreeMap<String, String>")]
    pub bounds: BTreeMap<Question, String>,
    /// The costs of each lock.
    pub costs: BTreeMap<String, Costs>,
    /// The limits of each lock.
    pub columns: BTreeMap<String, Column>,
    /// The user's deployment in a phrase; `null` for the default.
    pub deployment: Option<String>,
    /// The longest pause that the user expects, in milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stated_pause_ms: Option<u64>,
    /// What varies between the columns; `null` without `--vary`.
    pub sweep: Option<Sweep>,
    /// Sentences on what was left out to save time.
    pub shortcuts: Vec<String>,
    /// The results of the scenarios that were named, and that elect a leader.
    pub elections: Vec<Election>,
    /// One entry for each lock and row. A product's cell can be worse, because it also counts the
    /// known limits of its column.
    pub evidence: Vec<Evidence>,
    /// The runs behind the evidence.
    pub witnesses: Vec<Witness>,
    /// In a shard, the runs that violate a promise. A whole report has them among its cells.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub violations: Vec<Violation>,
}

/// A run that a search found.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Witness {
    /// Its scenario.
    pub scenario: ReportScenario,
    /// Its story.
    pub run: ReportFailure,
}

/// A run that a search found, and that violates a promise.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Violation {
    /// The run.
    pub witness: Witness,
    /// Its verdicts.
    pub cells: Vec<ReportCell>,
    /// Its metrics.
    pub measures: Vec<ReportMeasures>,
}

impl Witness {
    fn is(&self, lock: &str, run: &RunId) -> bool {
        self.run.protocol == lock && self.scenario.call == run.scenario && self.run.seed == run.seed
    }

    pub(crate) fn add_to(self, report: &mut Report) {
        if report.scenarios.iter().all(|known| known.name != self.scenario.name) {
            report.scenarios.push(self.scenario);
        }
        report.failures.push(self.run);
    }
}

impl Searches {
    pub(super) fn evidence(&self, lock: &str, row: Question) -> Option<&Evidence> {
        self.evidence.iter().find(|evidence| evidence.protocol == lock && evidence.row == row)
    }

    /// The number of runs of all searches.
    pub fn runs(&self) -> u64 {
        self.evidence.iter().map(|evidence| evidence.runs).fold(0, u64::saturating_add)
    }

    /// The runs behind the evidence, each with its lock.
    pub fn witness_runs(&self) -> BTreeSet<(&str, &RunId)> {
        let all = self.evidence.iter();
        all.flat_map(|it| it.witnesses().map(|run| (it.protocol.as_str(), run))).collect()
    }

    /// The first run that violates each promise, with its lock.
    pub fn violating_runs(&self) -> BTreeSet<(&str, &RunId)> {
        let mut first = BTreeMap::new();
        for evidence in &self.evidence {
            for broken in &evidence.broken_promises {
                first.entry((evidence.protocol.as_str(), broken.guarantee)).or_insert(&broken.run);
            }
        }
        first.into_iter().map(|((lock, _), run)| (lock, run)).collect()
    }

    /// Takes the worse of the two limits that each shard has in a lock's column.
    fn add_columns(&mut self, later: BTreeMap<String, Column>) {
        let time = |it: LeaseTime| it.millis().map_or(Stall::Endless, Stall::Millis);
        for (known, later) in self.columns.values_mut().zip(later.into_values()) {
            if later.takeover != LeaseTime::NotTested && time(later.takeover) > time(known.takeover)
            {
                known.takeover = later.takeover;
            }
            if time(later.tolerated_pause) < time(known.tolerated_pause) {
                (known.tolerated_pause, known.beyond) = (later.tolerated_pause, later.beyond);
            }
        }
    }

    /// Adds the searches of a later shard, and drops the runs that no longer show anything.
    pub(crate) fn add(mut self, later: Self) -> Self {
        self.add_columns(later.columns);
        let pairs = self.evidence.into_iter().zip(later.evidence);
        self.evidence = pairs.map(|(known, more)| known.and(more)).collect();
        for (known, more) in self.elections.iter_mut().zip(later.elections) {
            known.longest_gaps_ms.extend(more.longest_gaps_ms);
        }
        self.witnesses.extend(later.witnesses);
        self.violations.extend(later.violations);
        let witness = |(lock, run)| self.witnesses.iter().find(|it| it.is(lock, run)).cloned();
        self.witnesses = self.witness_runs().into_iter().filter_map(witness).collect();
        let violation =
            |(lock, run)| self.violations.iter().find(|it| it.witness.is(lock, run)).cloned();
        self.violations = self.violating_runs().into_iter().filter_map(violation).collect();
        self
    }
}

impl Report {
    /// Adds the searches. Unless the report is a shard, it gains the runs that violate a promise.
    #[must_use]
    pub fn with_searches(mut self, mut searches: Option<Searches>) -> Self {
        let complete = searches.as_mut().filter(|_| self.shard.is_none());
        for violation in complete.into_iter().flat_map(|it| it.violations.drain(..)) {
            let ReportFailure { protocol, scenario, .. } = &violation.witness.run;
            if !self.measures.iter().any(|it| it.protocol == *protocol && it.scenario == *scenario)
            {
                violation.witness.add_to(&mut self);
                self.cells.extend(violation.cells);
                self.measures.extend(violation.measures);
            }
        }
        Self { searches, ..self }
    }

    /// Removes the searches and the runs that they added. A baseline must not list those runs,
    /// because the next search finds others.
    #[must_use]
    pub fn without_found_runs(mut self) -> Self {
        let searches = self.searches.take();
        for (_, run) in searches.iter().flat_map(Searches::violating_runs) {
            self.scenarios.retain(|scenario| scenario.name != run.scenario);
            self.cells.retain(|cell| cell.scenario != run.scenario);
            self.measures.retain(|row| row.scenario != run.scenario);
            self.failures.retain(|failure| failure.scenario != run.scenario);
        }
        self
    }
}
