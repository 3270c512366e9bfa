//! Aggregates the runs of one lock in one scenario into one verdict per guarantee.
//!
//! A guarantee is *broken* if any run violated it; otherwise *unknown* if any run was inconclusive;
//! otherwise *held* if at least one run exercised it; otherwise *not exercised*. A goal that no run
//! reached changes no verdict, but a guarantee that was expected to hold does not pass without it.
//!
//! The verdict is then compared with the [expectations](Expectations). When a promise's assumptions
//! are satisfied, the guarantee is implicitly expected to hold and to be [exercised](exercise).
//! Only exceptions are listed: a violation that the scenario demonstrates must occur on some seed,
//! and a guarantee that cannot be exercised must be marked as such. Any other result is accepted
//! here, and a baseline detects changes to it.

mod assessment;
mod excuse;
pub mod exercise;
mod expectations;
mod interval;
mod pooled;
#[cfg(test)]
mod tests;
mod totals;
mod witness;

pub use assessment::Assessment;
pub use excuse::Cause;
pub use expectations::{Expectation, Expectations};
pub use interval::{Interval, wilson};
pub use pooled::{Latencies, PooledMeasures, RunCounts, SecondCounts};
pub use totals::{Totals, VerdictCounts};
pub use witness::{WITNESS_SEEDS, Witness};

use crate::program;
use crate::scenario::ExpectedVerdict;
use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use std::fmt;

/// One guarantee of one protocol in one scenario, over many runs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cell {
    /// The protocol.
    pub protocol: String,
    /// The scenario.
    pub scenario: String,
    /// The guarantee.
    pub guarantee: Guarantee,
    /// The verdict of all runs together.
    pub verdict: Judgement,
    /// The expected verdict: `held` if the guarantee is promised and must be exercised, or the
    /// verdict in an exception.
    pub expected: Option<ExpectedVerdict>,
    /// True if the lock promises it and the scenario satisfies the assumptions.
    pub promised: bool,
    /// The number of runs, including that of a [`Witness`].
    pub runs: u64,
    /// The number of runs that violated it.
    pub broken_runs: u64,
    /// The number of inconclusive runs.
    pub unknown_runs: u64,
    /// The number of runs that did not exercise it.
    pub not_exercised_runs: u64,
    /// The number of requested runs that were not executed because the suite was interrupted.
    pub missing_runs: u64,
    /// The number of runs with each verdict on it.
    pub counts: VerdictCounts,
    /// The smallest seed that violated it, among those with the worst [`Cause`].
    pub first_broken_seed: Option<u64>,
    /// The violation with that seed, or why the verdict is unknown or not exercised; empty if held.
    pub reason: String,
    /// The 95 % confidence interval of the violation rate.
    pub break_rate: Interval,
    /// The comparison of the verdict with what is promised and expected.
    pub assessment: Assessment,
}

impl Cell {
    /// Returns true if the verdict is as expected and no run was inconclusive.
    pub fn is_clear(&self) -> bool {
        self.unknown_runs == 0 && self.assessment.is_fine()
    }

    /// Returns the command that reproduces the verdict: the first violating run, or all runs.
    pub fn replay(&self) -> String {
        let Self { protocol, scenario, runs, .. } = self;
        let which = match self.first_broken_seed {
            Some(seed) => format!("--seed {seed}"),
            None => format!("--seeds {runs}"),
        };
        format!("{} run {scenario} --protocol {protocol} {which}", program::call())
    }
}

/// The verdict of many runs on a guarantee.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Judgement {
    /// Some run exercised it, and none violated it or was inconclusive.
    Held,
    /// A run violated it.
    Broken,
    /// No run violated it, and some run was inconclusive.
    Unknown,
    /// No run exercised it.
    NotExercised,
}

impl Judgement {
    /// Its name in reports.
    pub(crate) fn name(self) -> &'static str {
        ExpectedVerdict::from(self).name()
    }
}

impl fmt::Display for Judgement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl From<Judgement> for ExpectedVerdict {
    fn from(judgement: Judgement) -> Self {
        match judgement {
            Judgement::Held => Self::Held,
            Judgement::Broken => Self::Broken,
            Judgement::Unknown => Self::Unknown,
            Judgement::NotExercised => Self::NotExercised,
        }
    }
}

/// Aggregates the runs of a lock in a scenario into one cell for each guarantee that has a verdict
/// or an expectation, in the order of [`Guarantee::ALL`].
pub fn judge(expectations: &Expectations, totals: &Totals) -> Vec<Cell> {
    let missed = totals.missed(&expectations.goals);
    let of_guarantee = expectations.guarantees.iter();
    let cells = of_guarantee.filter_map(|(guarantee, expectation)| {
        let counts = totals.of_guarantee(*guarantee);
        let asked = !counts.is_empty() || expectation.expected.is_some();
        asked.then(|| cell(expectations, *guarantee, counts, totals, &missed))
    });
    cells.collect()
}

/// Builds the cell of a guarantee from its verdict counts. `missed` lists the goals that no run
/// reached.
fn cell(
    expectations: &Expectations,
    guarantee: Guarantee,
    counts: VerdictCounts,
    totals: &Totals,
    missed: &[Goal],
) -> Cell {
    let Expectation { expected, promised } = expectations.guarantees[&guarantee];
    let (verdict, reason) = counts.verdict();
    let witnesses = u64::from(totals.has_witness(guarantee));
    let mut cell = Cell {
        protocol: expectations.protocol.clone(),
        scenario: expectations.scenario.clone(),
        guarantee,
        verdict,
        expected,
        promised,
        runs: totals.runs() + witnesses,
        broken_runs: counts.broken,
        unknown_runs: counts.unknown,
        not_exercised_runs: counts.not_exercised,
        missing_runs: totals.missing(),
        first_broken_seed: counts.first_broken.as_ref().map(|(seed, _)| *seed),
        break_rate: wilson(counts.broken.saturating_sub(witnesses), totals.runs()),
        counts,
        reason,
        assessment: Assessment::AsExpected,
    };
    cell.assessment = Assessment::of(&cell, missed);
    cell
}
