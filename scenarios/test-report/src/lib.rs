//! The results of `locklab test`.

mod accepted;
mod finding;
mod guarantee_name;
mod harm;
mod requirements;
mod rule;
mod signatures;
mod upgrade;
mod warnings;

pub use accepted::Acceptance;
pub use finding::{StoryLine, StoryLineKind, TestFinding, Variant};
pub use guarantee_name::GuaranteeName;
pub use harm::{Consequence, Harm};
pub use requirements::Unmet;
pub use rule::Rule;
pub use signatures::{
    AFTER_EXPIRY, AFTER_RELEASE, BRIEF_OVERLAP, FAULT_KINDS, Pattern, Signature, WITHOUT_RELEASE,
};
pub use warnings::{Warning, Warnings};

use serde::{Deserialize, Serialize};

/// The value of [`TestReport::schema`].
pub const SCHEMA: &str = "locklab/test/2";

/// What a test has tested.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SubjectKind {
    /// A lock library, through its adapter.
    #[default]
    Library,
    /// An application, whose checks have the names that its author chose.
    Application,
}

/// The results of testing one library or application.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct TestReport {
    /// [`SCHEMA`].
    pub schema: String,
    /// What was tested.
    pub subject: SubjectKind,
    /// The adapter and its servers, as `ADAPTER@RECIPE`.
    pub lock: String,
    /// The library and its version, or the name of the application.
    pub library: String,
    /// The properties that the adapter declares, or the names of the application's checks.
    pub declares: Vec<String>,
    /// The lease of most runs, or 0 for an application.
    pub lease_ms: u64,
    /// The shards that the report covers, from 1.
    pub shards: Vec<u64>,
    /// The total number of shards.
    pub shard_count: u64,
    /// The wall-clock time that the test took.
    pub seconds: f64,
    /// The checks of the adapter.
    pub adapter_checks: Vec<AdapterCheckRow>,
    /// The standard suite.
    pub suite: Coverage,
    /// The enumerated cases: faults at message boundaries, and for a library also sequences of calls.
    pub boundaries: Coverage,
    /// The number of randomized runs.
    pub search_runs: u64,
    /// The number of runs that ended early and prove nothing.
    pub inconclusive_runs: u64,
    /// The guarantees that apply to this lock, or the application's checks.
    pub guarantees: Vec<GuaranteeRow>,
    /// The bugs.
    pub findings: Vec<TestFinding>,
    /// Violations that any lock of this design can have.
    pub design_limits: Vec<DesignLimit>,
    /// Problems that do not fail the test, except those that were accepted.
    #[serde(flatten)]
    pub warnings: Warnings,
    /// The findings, design limits and warnings that were accepted.
    pub accepted: Vec<Acceptance>,
    /// Sentences on what the runs have covered.
    pub coverage: Vec<String>,
    /// Why the absence of findings would mean little, at most one for each shard.
    /// [`why_inconclusive`](Self::why_inconclusive) adds the reasons that follow from other fields.
    pub inconclusive_reasons: Vec<String>,
    /// True if the user stopped the test.
    pub interrupted: bool,
}

/// How much of a list of cases was run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Coverage {
    /// The number of cases that were run.
    pub done: u64,
    /// The number of cases.
    pub planned: u64,
}

/// One check of an adapter.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AdapterCheckRow {
    /// What is checked.
    pub name: String,
    /// What is wrong, if the check failed.
    pub problem: Option<String>,
    /// True if the library cannot be tested until the problem is fixed.
    pub is_fatal: bool,
}

/// How well one guarantee, or one check of an application, was tested.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GuaranteeRow {
    /// The guarantee. For an application, it is the one that is closest to the check.
    pub guarantee: Rule,
    /// For an application, the name of the check.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub invariant: Option<String>,
    /// The number of runs that could have violated the guarantee, or in which the check held.
    pub exercised_runs: u64,
    /// If a run that is not a finding has violated it, the name of the warning about that run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

/// A violation that happened outside the lock's promises.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DesignLimit {
    /// The violated guarantee.
    pub guarantee: Rule,
    /// The assumption that these runs violated.
    pub assumption: String,
    /// What kind of limit it is.
    pub kind: LimitKind,
    /// The number of runs.
    pub runs: u64,
    /// What happened in the first of them.
    pub example: String,
}

/// The design limits that a report presents differently.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LimitKind {
    /// A holder that outlasts its lease can overlap with the next. Every lease has this limit.
    Overrun,
    /// These servers lose locks, and others would not.
    Deployment,
    /// Any other limit.
    Other,
}

/// Why a text is not a report that this version can read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// It has this unknown schema.
    #[error("it has schema `{0}`; this version reads `{SCHEMA}`")]
    Schema(String),
    /// It is malformed.
    #[error(transparent)]
    Json(#[from] serde_json::Error),
}

/// Why two reports cannot be merged.
#[derive(Debug, thiserror::Error)]
pub enum MergeError {
    /// They are of different tests.
    #[error("it has another library, lease or number of shards")]
    OtherTest,
    /// Both contain this shard.
    #[error("shard {0} is given twice")]
    RepeatedShard(u64),
}

impl GuaranteeRow {
    /// The name of the check or the guarantee.
    pub fn name(&self) -> String {
        self.invariant.clone().unwrap_or_else(|| self.guarantee.to_string())
    }

    /// Returns true if a finding violates this check or guarantee.
    pub fn is_violated_by(&self, finding: &TestFinding) -> bool {
        match finding.invariant {
            Some(_) => {
                finding.invariant == self.invariant
                    || self.invariant.is_some() && finding.preceded_by == self.invariant
            }
            None => finding.violates(self.guarantee),
        }
    }
}

impl TestReport {
    /// Reads a report that this or an earlier version has written.
    ///
    /// # Errors
    ///
    /// If the text is malformed, or has an unknown schema.
    pub fn from_json(text: &str) -> Result<Self, ReadError> {
        #[derive(Deserialize)]
        struct Header {
            schema: String,
            warning_names: Option<serde::de::IgnoredAny>,
        }
        let Header { schema, warning_names } = serde_json::from_str(text)?;
        match &*schema {
            SCHEMA if warning_names.is_some() => Ok(serde_json::from_str(text)?),
            SCHEMA => Ok(upgrade::with_causes(serde_json::from_str(text)?)),
            upgrade::VERSION_1 => Ok(upgrade::from_version_1(text)?),
            _ => Err(ReadError::Schema(schema)),
        }
    }

    /// The text of its file.
    pub fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("a report can be written as JSON") + "\n"
    }

    /// Returns true if an application was tested.
    pub fn is_of_application(&self) -> bool {
        self.subject == SubjectKind::Application
    }

    /// The number of cases that were run.
    pub fn runs(&self) -> u64 {
        self.suite.done + self.boundaries.done + self.search_runs
    }

    /// Returns true if a check of an application held in some run, or was violated.
    pub fn has_checked(&self, name: &str) -> bool {
        let mut rows = self.guarantees.iter();
        rows.any(|row| row.invariant.as_deref() == Some(name) && row.exercised_runs > 0)
            || self.findings.iter().any(|it| it.is_of_check(name))
    }

    /// Adds runs in which a check of an application held.
    pub fn count_check(&mut self, name: &str, guarantee: Rule, exercised_runs: u64) {
        let invariant = Some(name.to_owned());
        self.add_row(GuaranteeRow { guarantee, invariant, exercised_runs, warning: None });
    }

    fn add_row(&mut self, row: GuaranteeRow) {
        let is_same = |it: &&mut GuaranteeRow| {
            (it.guarantee, &it.invariant) == (row.guarantee, &row.invariant)
        };
        if let Some(known) = self.guarantees.iter_mut().find(is_same) {
            known.exercised_runs += row.exercised_runs;
            known.warning = known.warning.take().or(row.warning);
        } else {
            self.declares.extend(row.invariant.clone());
            self.guarantees.push(row);
        }
    }

    /// Adds a warning about a run that has violated a check or a guarantee, but is not a finding.
    pub fn warn_of_violation(&mut self, name: &str, warning: Warning) {
        if let Some(row) = self.guarantees.iter_mut().find(|row| row.name() == name) {
            row.warning = Some(warning.name.clone());
        }
        self.warnings.0.push(warning);
    }

    /// Records that a run has violated a check or a guarantee, unless a finding or a warning does.
    pub fn add_unreported(&mut self, name: &str) {
        let is_reported = |row: &GuaranteeRow| {
            row.warning.is_some() || self.findings.iter().any(|it| row.is_violated_by(it))
        };
        if !self.guarantees.iter().any(|row| row.name() == name && is_reported(row)) {
            let run =
                "a run that shows another bug first, or that the test did not go on to examine";
            let warning =
                Warning::new("an-unexamined-violation-of", format!("{name} was violated in {run}"));
            self.warn_of_violation(name, warning.about(name));
        }
    }

    /// Makes the test inconclusive, unless it finds a bug. Only the first reason is kept.
    pub fn add_doubt(&mut self, reason: &str) {
        if self.inconclusive_reasons.is_empty() {
            self.inconclusive_reasons.push(reason.to_owned());
        }
    }

    /// Why the checks of an application prove nothing, if that is so.
    fn why_unchecked(&self) -> Option<String> {
        let problem = self.adapter_checks.iter().find_map(|check| check.problem.clone());
        let mut names = self.guarantees.iter().filter_map(|row| row.invariant.as_ref());
        let unreached = names.find(|name| !self.has_checked(name));
        let unreached = unreached.map(|name| format!("{name:?} was never reached or true"));
        problem.or(unreached).filter(|_| self.is_of_application())
    }

    /// Adds the runs of a design limit.
    pub fn add_limit(&mut self, limit: DesignLimit) {
        let key = |it: &DesignLimit| (it.guarantee, it.assumption.clone());
        match self.design_limits.binary_search_by_key(&key(&limit), key) {
            Ok(known) => self.design_limits[known].runs += limit.runs,
            Err(position) => self.design_limits.insert(position, limit),
        }
    }

    /// Why the absence of findings would mean little, if that is so.
    pub fn why_inconclusive(&self) -> Option<String> {
        let Coverage { done, planned } = self.suite;
        let recorded = self.inconclusive_reasons.first().cloned();
        if let Some(reason) = recorded.or_else(|| self.why_unchecked()) {
            Some(reason)
        } else if done < planned {
            Some(format!(
                "only {done} of {planned} standard cases were run within `--runs` and `--time`"
            ))
        } else if self.inconclusive_runs * 10 > self.runs() {
            Some(format!("{} of {} runs ended early", self.inconclusive_runs, self.runs()))
        } else {
            None
        }
    }

    /// Adds the report of other shards of the same test.
    ///
    /// # Errors
    ///
    /// Fails if the report is for a different test, or if both reports contain the same shard.
    pub fn merge(&mut self, other: Self) -> Result<(), MergeError> {
        let test = |it: &Self| (it.lock.clone(), it.library.clone(), it.lease_ms, it.shard_count);
        if test(self) != test(&other) {
            return Err(MergeError::OtherTest);
        }
        if let Some(shard) = other.shards.iter().find(|shard| self.shards.contains(shard)) {
            return Err(MergeError::RepeatedShard(*shard));
        }
        let new = Vec::from_iter(self.new_findings().chain(other.new_findings()).cloned());
        self.shards.extend(other.shards);
        self.shards.sort_unstable();
        self.seconds = self.seconds.max(other.seconds);
        for (sum, part) in
            [(&mut self.suite, other.suite), (&mut self.boundaries, other.boundaries)]
        {
            (sum.done, sum.planned) = (sum.done + part.done, sum.planned + part.planned);
        }
        self.search_runs += other.search_runs;
        self.inconclusive_runs += other.inconclusive_runs;
        other.guarantees.into_iter().for_each(|row| self.add_row(row));
        if self.is_of_application() {
            self.adapter_checks.extend(other.adapter_checks);
        }
        for finding in other.findings {
            match self.findings.iter_mut().find(|it| it.explains(&finding)) {
                Some(known) => known.absorb(finding),
                None => self.findings.push(finding),
            }
        }
        other.design_limits.into_iter().for_each(|limit| self.add_limit(limit));
        unite(&mut self.warnings.0, other.warnings.0);
        unite(&mut self.accepted, other.accepted);
        unite(&mut self.coverage, other.coverage);
        unite(&mut self.inconclusive_reasons, other.inconclusive_reasons);
        self.reject(&new);
        self.sort_findings();

        self.interrupted |= other.interrupted;
        Ok(())
    }
}

/// Sorts the items of both lists, so that the order of the shards does not matter.
fn unite<T: Ord>(list: &mut Vec<T>, other: Vec<T>) {
    list.extend(other);
    list.sort_unstable();
    list.dedup();
}
