//! Compares a verdict with its expectation.

use super::{Cause, Cell, Judgement};
use crate::scenario::ExpectedVerdict;
use locklab_contract::goal::Goal;
use std::fmt;

/// The result of comparing a verdict with the lock's promises and the scenario's expectations.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Assessment {
    /// The verdict matches the promises and expectations, or there are none.
    AsExpected,
    /// A guarantee was violated unexpectedly, or held although another verdict was expected.
    Regression(String),
    /// An expected violation was not found, a promise was never exercised, or a goal was never
    /// reached.
    Blind(String),
    /// A check was inconclusive, or runs are missing.
    Undecided(String),
}

impl Assessment {
    /// Compares a cell's verdict with its promise and its expectation. `missed` lists the goals
    /// that no run reached.
    pub(super) fn of(cell: &Cell, missed: &[Goal]) -> Self {
        let Cell { verdict, expected, guarantee, runs, .. } = cell;
        let reason = &cell.reason;
        match (verdict, expected) {
            (Judgement::Broken, _) if cell.counts.first_cause == Cause::Panic => {
                Self::Regression(format!("{guarantee} was violated {reason}"))
            }
            (Judgement::Broken, None | Some(ExpectedVerdict::Broken))
                if cell.counts.first_cause == Cause::NotTheFault
                    && (!cell.promised || expected.is_some()) =>
            {
                Self::Regression(format!(
                    "the faults do not explain the violation of {guarantee}: {reason}"
                ))
            }
            // The scenario declares that this promise is violated.
            (Judgement::Broken, Some(ExpectedVerdict::Broken)) => Self::AsExpected,
            (Judgement::Broken, _) if cell.promised => {
                Self::Regression(format!("{guarantee} is promised here but was violated: {reason}"))
            }
            (Judgement::Broken, None) => Self::AsExpected,
            (Judgement::Broken, Some(wanted)) => Self::Regression(format!(
                "{guarantee} was expected to be {wanted} but was violated: {reason}"
            )),
            _ if cell.missing_runs > 0 && (expected.is_some() || cell.promised) => {
                Self::Undecided(format!("{} runs are missing", cell.missing_runs))
            }
            (Judgement::Unknown, None) if cell.promised => Self::open(cell),
            (_, None) => Self::AsExpected,
            (Judgement::Held, Some(ExpectedVerdict::Held)) if !missed.is_empty() => {
                let names: Vec<String> =
                    missed.iter().map(|goal| format!("`{}`", goal.name())).collect();
                Self::Blind(format!("no run reached the goal {}", names.join(" or ")))
            }
            // `not-exercised` also declares that this lock is known to miss the scenario's goals.
            // For a promise, it waives the demand for a test, which a rare seed may meet anyway.
            (Judgement::Held, Some(ExpectedVerdict::NotExercised))
                if cell.promised || !missed.is_empty() =>
            {
                Self::AsExpected
            }
            (found, Some(wanted)) if ExpectedVerdict::from(*found) == *wanted => Self::AsExpected,
            (Judgement::Unknown, Some(_)) => Self::open(cell),
            (_, Some(ExpectedVerdict::Broken)) => {
                let plural = if *runs == 1 { "" } else { "s" };
                Self::Blind(format!(
                    "expected a violation of {guarantee}, but {runs} run{plural} found none"
                ))
            }
            (Judgement::NotExercised, Some(_)) => {
                Self::Blind(format!("{guarantee} was not exercised: {reason}"))
            }
            (Judgement::Held, Some(wanted)) => {
                Self::Regression(format!("{guarantee} held, but was expected to be {wanted}"))
            }
        }
    }

    /// Returns the assessment of a cell with an inconclusive run.
    fn open(cell: &Cell) -> Self {
        Self::Undecided(format!("{} is inconclusive: {}", cell.guarantee, cell.reason))
    }

    /// Returns true if the verdict is as expected.
    pub fn is_fine(&self) -> bool {
        *self == Self::AsExpected
    }

    /// Its name in reports.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::AsExpected => "as-expected",
            Self::Regression(_) => "regression",
            Self::Blind(_) => "blind",
            Self::Undecided(_) => "undecided",
        }
    }

    /// Returns why the verdict is not as expected, or an empty string if it is.
    pub fn why(&self) -> &str {
        match self {
            Self::AsExpected => "",
            Self::Regression(why) | Self::Blind(why) | Self::Undecided(why) => why,
        }
    }
}

impl fmt::Display for Assessment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.why() {
            "" => f.write_str(self.name()),
            why => write!(f, "{}: {why}", self.name()),
        }
    }
}
