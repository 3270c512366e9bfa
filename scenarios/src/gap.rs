//! What was asked for and not done.
//!
//! Every result has a list of gaps, from which its exit code and all its formats are derived. A
//! result with a gap can fail, but it cannot pass.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Something that was asked for and not done.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Gap {
    /// A setting was not applied as it is written, so the results are about another system.
    IgnoredSetting {
        /// The file or the scenario that has it.
        source: String,
        /// Its key.
        key: String,
        /// The locks that ran without it; empty if the command cannot use it.
        locks: Vec<String>,
    },
    /// A search was interrupted.
    InterruptedSearch {
        /// The number of runs that it had made.
        runs: u64,
    },
    /// No client of a real lock ever acquired it.
    NoGrant {
        /// The lock.
        lock: String,
    },
    /// Some of the requested runs were interrupted, or failed to start.
    MissingRuns {
        /// The number of finished runs.
        runs: u64,
        /// The number of requested runs.
        of_runs: u64,
    },
    /// A measurement of load was interrupted.
    MissingCurves {
        /// The number of curves that were not measured.
        curves: usize,
    },
    /// The result is one shard of several.
    Shard {
        /// Its number, from 1.
        number: u64,
        /// The number of shards.
        of: u64,
    },
    /// A lock or a scenario was requested, but applies to none of the others.
    NotRun {
        /// Its name.
        name: String,
    },
    /// In each of its scenarios, a lock exercised no guarantee or missed a goal.
    Untested {
        /// The lock.
        lock: String,
    },
    /// A scenario left guarantees of a lock unknown or not exercised.
    Undecided {
        /// The lock.
        lock: String,
        /// The scenario, or the configuration of the model checker.
        scenario: String,
        /// The guarantees; empty if none at all was exercised.
        guarantees: Vec<String>,
    },
    /// A search did not cover some locks, goals, faults or promises.
    NotCovered {
        /// Their names.
        subjects: Vec<String>,
    },
    /// Something has no measurement.
    NotMeasured {
        /// A lock, with what else identifies the measurement.
        subject: String,
    },
    /// A baseline has no measurement to compare with.
    NotInBaseline {
        /// A lock, with what else identifies the measurement.
        subject: String,
    },
    /// Results are worse than a baseline, but the runs can neither confirm nor dismiss that.
    TooFewRuns {
        /// The number of such differences.
        differences: usize,
        /// The smallest number of runs in the baseline behind one of them.
        baseline_runs: u64,
    },
    /// A known bug now needs no fault, and the baseline does not say whether it needed one before.
    UnknownCause {
        /// The lock.
        lock: String,
        /// The scenario or the search.
        place: String,
        /// The guarantee.
        guarantee: String,
    },
}

impl Gap {
    /// Returns true if it was recorded while the command ran. The others follow from the results,
    /// and are derived again when a file is read.
    pub fn is_recorded(&self) -> bool {
        matches!(
            self,
            Self::IgnoredSetting { .. } | Self::InterruptedSearch { .. } | Self::NoGrant { .. }
        )
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::IgnoredSetting { source, key, locks } if locks.is_empty() => {
                write!(f, "the setting `{key}` of {source} was not applied")
            }
            Self::IgnoredSetting { source, key, locks } => {
                write!(f, "the setting `{key}` of {source} was not applied to {}", locks.join(", "))
            }
            Self::InterruptedSearch { runs } => {
                write!(f, "a search was interrupted after {runs} of its runs")
            }
            Self::NoGrant { lock } => write!(f, "no client acquired {lock}"),
            Self::MissingRuns { runs, of_runs } => {
                write!(f, "only {runs} of {of_runs} runs finished")
            }
            Self::MissingCurves { curves } => {
                write!(f, "the command was interrupted before {curves} of its curves")
            }
            Self::Shard { number, of } => {
                write!(f, "this is only shard {number} of {of}; use `merge` to combine all shards")
            }
            Self::NotRun { name } => write!(f, "{name} was requested, but is in no run"),
            Self::Untested { lock } => write!(f, "{lock} was not tested by any scenario"),
            Self::Undecided { lock, scenario, guarantees } if guarantees.is_empty() => {
                write!(f, "{lock} exercised no guarantee in {scenario}")
            }
            Self::Undecided { lock, scenario, guarantees } => {
                write!(f, "{lock} in {scenario} did not decide {}", guarantees.join(", "))
            }
            Self::NotCovered { subjects } => {
                write!(f, "the search did not cover {}", subjects.join(", "))
            }
            Self::NotMeasured { subject } => write!(f, "{subject} could not be measured"),
            Self::NotInBaseline { subject } => {
                write!(f, "the baseline has no measurement of {subject}; record a new one")
            }
            Self::TooFewRuns { differences, baseline_runs } => write!(
                f,
                "there are too few runs to decide {differences} of the differences, which \
                 `gate --all` lists; record the baseline and the report with more seeds than \
                 {baseline_runs}"
            ),
            Self::UnknownCause { lock, place, guarantee } => write!(
                f,
                "{lock} violates {guarantee} in {place} even without the faults, and the baseline \
                 does not record the cause of its known bug; run `gate --update` on the accepted code"
            ),
        }
    }
}
