//! The result for one guarantee of one protocol in one scenario.

use crate::read::ReadError;
use locklab_contract::contract::Guarantee;
use locklab_scenarios::judge::{Assessment, Cause, Cell, Expectation, VerdictCounts};
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::ExpectedVerdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The result for one guarantee of one protocol in one scenario.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportCell {
    /// The protocol.
    pub protocol: String,
    /// The scenario. For a model check, `model: ` followed by the configuration's description.
    pub scenario: String,
    /// The guarantee.
    pub guarantee: String,
    /// Whether the verdict comes from the simulator, the model checker or real processes.
    pub source: CellSource,
    /// The verdict of all runs together.
    pub verdict: ReportVerdict,
    /// The expected verdict, if the scenario or model configuration specifies one.
    pub expected: Option<ReportVerdict>,
    /// Whether the lock promises it under assumptions that the scenario satisfies. Always false for
    /// model checks, which have arbitrary timing.
    pub promised: bool,
    /// How the verdict compares with the promises and expectations.
    pub standing: CellAssessment,
    /// The reason why the standing is not `as-expected`; empty if it is.
    pub why: String,
    /// The number of runs, or of states for a model check.
    pub runs: u64,
    /// The number of runs that exercised it without a violation.
    pub held_runs: u64,
    /// The number of runs that violated it; 1 for a model check with a counterexample.
    pub broken_runs: u64,
    /// The number of inconclusive runs.
    pub unknown_runs: u64,
    /// The number of runs that did not exercise it.
    pub not_exercised_runs: u64,
    /// The number of requested runs that were not completed.
    pub missing_runs: u64,
    /// The 95 % confidence interval of the violation rate. For a model check, the full range.
    pub break_rate: ShareRange,
    /// One line: the first violation, why it is unknown, or why it was not exercised. For a model
    /// check that holds, the bounds.
    pub reason: String,
    /// The smallest seed that violated it. A panic comes before other violations, and then one that
    /// the faults do not explain.
    pub first_broken_seed: Option<u64>,
    /// How that run violated it.
    pub first_broken: Option<RunReason>,
    /// For a broken promise in a scenario with several kinds of fault, the number of violating seeds
    /// that also violate it without each kind.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub broken_without: BTreeMap<String, u64>,
    /// The first inconclusive run, and why.
    pub first_unknown: Option<RunReason>,
    /// The first run that did not exercise it, and why.
    pub first_not_exercised: Option<RunReason>,
    /// The command that replays the first violation, or repeats the model check.
    pub replay: Option<String>,
}

/// The source of a verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CellSource {
    /// Runs of the simulator.
    Simulation,
    /// A run of real processes, which is not reproducible from a seed.
    Live,
    /// A model check. Its runs are states, and its details are in `checks`.
    Model,
}

/// The verdict of runs on a guarantee.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ReportVerdict {
    /// At least one run exercised it, and none violated it.
    Held,
    /// At least one run violated it.
    Broken,
    /// No run violated it, and at least one was inconclusive.
    Unknown,
    /// No run exercised it.
    NotExercised,
}

/// How the verdict compares with the promises and expectations.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CellAssessment {
    /// It meets all promises and expectations.
    AsExpected,
    /// It was unexpectedly violated, or unexpectedly held.
    Regression,
    /// An expected violation was not found, or a required guarantee was not exercised.
    Blind,
    /// The result is inconclusive.
    Undecided,
}

/// A range of proportions, in millionths.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShareRange {
    /// The lower bound.
    pub least: u32,
    /// The upper bound.
    pub most: u32,
}

/// The reason for one run's verdict.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RunReason {
    /// Its seed.
    pub seed: u64,
    /// A description.
    pub reason: String,
    /// True if the violation is the panic of a node, which is a bug whatever the lock promises.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub panic: bool,
    /// True if the seed also violates the guarantee without the faults that would excuse it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub not_the_fault: bool,
}

impl ReportCell {
    pub(crate) fn of(cell: &Cell, calls: &ReplayCommands) -> Self {
        let replayed = |seed| calls.replay(&cell.scenario, &cell.protocol, seed);
        let reason = |first: &Option<(u64, String)>, cause| {
            first.as_ref().map(|(seed, reason)| RunReason {
                seed: *seed,
                reason: reason.clone(),
                panic: cause == Cause::Panic,
                not_the_fault: cause == Cause::NotTheFault,
            })
        };
        let counts = &cell.counts;
        Self {
            protocol: cell.protocol.clone(),
            scenario: cell.scenario.clone(),
            guarantee: cell.guarantee.name().to_owned(),
            source: CellSource::Simulation,
            verdict: ExpectedVerdict::from(cell.verdict).into(),
            expected: cell.expected.map(ReportVerdict::from),
            promised: cell.promised,
            standing: CellAssessment::from(&cell.assessment),
            why: cell.assessment.why().to_owned(),
            runs: cell.runs,
            held_runs: counts.held,
            broken_runs: cell.broken_runs,
            unknown_runs: cell.unknown_runs,
            not_exercised_runs: cell.not_exercised_runs,
            missing_runs: cell.missing_runs,
            break_rate: ShareRange { least: cell.break_rate.least, most: cell.break_rate.most },
            reason: cell.reason.clone(),
            first_broken_seed: cell.first_broken_seed,
            first_broken: reason(&counts.first_broken, counts.first_cause),
            broken_without: counts.broken_without.clone(),
            first_unknown: reason(&counts.first_unknown, Cause::default()),
            first_not_exercised: reason(&counts.first_not_exercised, Cause::default()),
            replay: cell.first_broken_seed.map(replayed),
        }
    }

    /// The verdict of its runs.
    pub(super) fn counts(&self) -> VerdictCounts {
        let first = |first: &Option<RunReason>| {
            first.as_ref().map(|first| (first.seed, first.reason.clone()))
        };
        VerdictCounts {
            held: self.held_runs,
            broken: self.broken_runs,
            unknown: self.unknown_runs,
            not_exercised: self.not_exercised_runs,
            first_broken: first(&self.first_broken),
            first_cause: self.cause(),
            broken_without: self.broken_without.clone(),
            first_unknown: first(&self.first_unknown),
            first_not_exercised: first(&self.first_not_exercised),
        }
    }

    /// The worst cause of its violations.
    pub(crate) fn cause(&self) -> Cause {
        match self.first_broken {
            Some(RunReason { panic: true, .. }) => Cause::Panic,
            Some(RunReason { not_the_fault: true, .. }) => Cause::NotTheFault,
            _ => Cause::Scenario,
        }
    }

    /// The guarantee that it is about.
    pub(crate) fn guarantee(&self) -> Result<Guarantee, ReadError> {
        guarantee(&self.guarantee)
    }

    /// The name of it in messages.
    pub(super) fn name(&self) -> String {
        format!("{} of {} in {}", self.guarantee, self.protocol, self.scenario)
    }

    /// The letter of its guarantee in tables.
    pub(crate) fn letter(&self) -> char {
        Guarantee::named(&self.guarantee).map_or('*', Guarantee::letter)
    }

    /// Returns true if it broke where it should have held.
    pub fn is_alarm(&self) -> bool {
        self.verdict == ReportVerdict::Broken && self.standing == CellAssessment::Regression
    }

    /// Returns true if it is not as it should be. That a comparison was stopped before all runs
    /// were made says nothing against anybody.
    pub(crate) fn is_complaint(&self) -> bool {
        let stopped = self.standing == CellAssessment::Undecided && self.missing_runs > 0;
        self.standing != CellAssessment::AsExpected && !stopped
    }

    /// The guarantee, and what is expected of it.
    pub(crate) fn expectation(&self) -> Result<(Guarantee, Expectation), ReadError> {
        let (expected, promised) = (self.expected.map(ExpectedVerdict::from), self.promised);
        Ok((self.guarantee()?, Expectation { expected, promised }))
    }

    /// Checks that it does not contradict itself.
    pub(super) fn is_sound(&self) -> Result<(), ReadError> {
        let parts = [self.held_runs, self.broken_runs, self.unknown_runs, self.not_exercised_runs];
        let sum = parts.iter().fold(0_u64, |sum, part| sum.saturating_add(*part));
        let wrong = |what: &str| Err(ReadError::Invalid(format!("inconsistent data: {what}")));
        if sum > self.runs {
            return wrong(&format!("{} has {} runs but {sum} verdicts", self.name(), self.runs));
        }
        if (self.verdict == ReportVerdict::Broken) != (self.broken_runs > 0)
            || self.broken_without.values().any(|count| *count > self.broken_runs)
            || self.first_broken_seed != self.first_broken.as_ref().map(|first| first.seed)
            || self.first_broken_seed.is_some() != (self.broken_runs > 0)
        {
            return wrong(&format!(
                "the verdict of {} does not match its violation count",
                self.name()
            ));
        }
        if self.verdict == ReportVerdict::Held && (self.held_runs == 0 || self.unknown_runs > 0) {
            return wrong(&format!("{} is marked as held, but its runs disagree", self.name()));
        }
        self.guarantee().map(drop)
    }
}

/// The guarantee with this name.
pub(super) fn guarantee(name: &str) -> Result<Guarantee, ReadError> {
    Guarantee::named(name).ok_or_else(|| ReadError::Invalid(format!("unknown guarantee `{name}`")))
}

impl ReportVerdict {
    /// Its name.
    pub(crate) fn name(self) -> &'static str {
        ExpectedVerdict::from(self).name()
    }
}

impl From<ExpectedVerdict> for ReportVerdict {
    fn from(expected: ExpectedVerdict) -> Self {
        match expected {
            ExpectedVerdict::Held => Self::Held,
            ExpectedVerdict::Broken => Self::Broken,
            ExpectedVerdict::Unknown => Self::Unknown,
            ExpectedVerdict::NotExercised => Self::NotExercised,
        }
    }
}

impl From<ReportVerdict> for ExpectedVerdict {
    fn from(verdict: ReportVerdict) -> Self {
        match verdict {
            ReportVerdict::Held => Self::Held,
            ReportVerdict::Broken => Self::Broken,
            ReportVerdict::Unknown => Self::Unknown,
            ReportVerdict::NotExercised => Self::NotExercised,
        }
    }
}

impl From<&Assessment> for CellAssessment {
    fn from(assessment: &Assessment) -> Self {
        match assessment {
            Assessment::AsExpected => Self::AsExpected,
            Assessment::Regression(_) => Self::Regression,
            Assessment::Blind(_) => Self::Blind,
            Assessment::Undecided(_) => Self::Undecided,
        }
    }
}
