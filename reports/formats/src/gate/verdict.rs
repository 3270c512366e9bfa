//! The gate's verdict on a report, shared by the terminal, Markdown and JUnit output.

use super::change::{BaselineChange, ChangeReason, REQUIRED};
use super::evidence::{Assessment, FEW_RUNS};
use super::{Baseline, Finding, Findings, Syncs, assess, cells};
use crate::report::{ExpectedViolations, Report, ReportCell, ReportVerdict};
use crate::terminal::many;
use crate::visible::visible_record;
use locklab_protocols::contract::Guarantee;
use locklab_protocols::text::UsageError;
use std::borrow::Cow;

/// The result of comparing a report with a baseline. Its texts are safe to display.
#[derive(Clone, Debug)]
pub struct GateVerdict<'a> {
    report: Cow<'a, Report>,
    regressions: Vec<BaselineChange>,
    other_changes: Vec<BaselineChange>,
    undecided: Vec<BaselineChange>,
    /// The smallest number of baseline runs behind an undecided difference.
    baseline_runs: Option<u64>,
}

impl<'a> GateVerdict<'a> {
    /// Compares a report with a baseline, if there is one. A baseline cannot excuse a violation of
    /// a `required` guarantee, or of one that a scenario requires beyond the lock's promises.
    ///
    /// # Errors
    ///
    /// As [`changes`](super::changes).
    pub fn new(
        baseline: Option<&Baseline>,
        report: &'a Report,
        required: &[Guarantee],
    ) -> Result<Self, UsageError> {
        Self::with_syncs(baseline, &Syncs::default(), report, required)
    }

    /// Like [`new`](Self::new), and also compares the baseline's syncs.
    #[doc(hidden)]
    pub fn with_syncs(
        baseline: Option<&Baseline>,
        syncs: &Syncs,
        report: &'a Report,
        required: &[Guarantee],
    ) -> Result<Self, UsageError> {
        let report = visible_record(report);
        let all = baseline
            .map(|baseline| assess(&visible_record(baseline), syncs, &report))
            .transpose()?;
        let Assessment { confirmed, mut unconfirmed } = all.unwrap_or_default();
        let (mut regressions, mut other_changes): (Vec<_>, Vec<_>) =
            confirmed.into_iter().partition(|change| change.why.is_regression());
        for cell in report.sampled().filter(|cell| violates_requirement(cell, required)) {
            if !regressions.iter().any(|change| change.is_about(cell)) {
                other_changes.retain(|change| !change.is_about(cell));
                unconfirmed.retain(|it| !it.change.is_about(cell));
                regressions.push(cells::of_required(cell));
            }
        }
        regressions.extend(never_exercised(&report, required));
        // Violations first, then rates, then costs. A vanished violation may be a fix.
        regressions.sort_by_key(|change| (change.why == ChangeReason::Blind, change.why));
        let (undecided, runs): (Vec<_>, Vec<u64>) =
            unconfirmed.iter().filter_map(|it| Some((it.undecided()?, it.runs.0))).unzip();
        let baseline_runs = runs.into_iter().min();
        Ok(Self { report, regressions, other_changes, undecided, baseline_runs })
    }

    /// Adds a violated promise that a search has found, unless the baseline accepts it. No baseline
    /// can accept the violation of a `required` guarantee.
    #[doc(hidden)]
    pub fn add_finding(
        &mut self,
        finding: &Finding,
        accepted: &Findings,
        required: &[Guarantee],
        replay: String,
    ) {
        let Finding { protocol, search, guarantee } = finding;
        let is_required = required.contains(guarantee);
        if accepted.contains(finding) && !is_required {
            return;
        }
        let place = (&**protocol, &*format!("the search `{search}`"));
        let change = BaselineChange::of(place, guarantee.name(), ChangeReason::Breaks)
            .replayed(Some(replay));
        let is_in_a_scenario = self.report.sampled().any(|cell| {
            (&cell.protocol, &*cell.guarantee) == (protocol, guarantee.name())
                && cell.verdict == ReportVerdict::Broken
                && cell.is_alarm()
        });
        // A baseline without searches cannot tell whether this is the bug that it has accepted.
        if is_in_a_scenario && !accepted.are_recorded() && !is_required {
            let change = BaselineChange { why: ChangeReason::New, ..change };
            let change = change.between("not in the baseline", "broken");
            self.other_changes.push(change.noted("it is not gated until the baseline is updated"));
        } else {
            let was = if is_required { REQUIRED } else { "not found" };
            self.regressions.insert(0, change.between(was, "broken"));
        }
    }

    /// Adds a regression for a lock of which the random search shows nothing.
    #[doc(hidden)]
    pub fn add_untested(&mut self, lock: &str, why: &str) {
        let change = BaselineChange::of(
            (lock, "the search `random`"),
            "promises",
            ChangeReason::NotExercised,
        );
        self.regressions.push(change.between(REQUIRED, "not exercised").noted(why));
    }

    /// The report that was judged.
    pub fn report(&self) -> &Report {
        &self.report
    }

    /// The changes that fail the gate.
    pub fn regressions(&self) -> &[BaselineChange] {
        &self.regressions
    }

    /// The changes that pass.
    pub fn other_changes(&self) -> &[BaselineChange] {
        &self.other_changes
    }

    /// The changes for the worse that the runs can neither confirm nor dismiss. They pass.
    #[doc(hidden)]
    pub fn undecided(&self) -> &[BaselineChange] {
        &self.undecided
    }

    /// Explains the undecided changes, if there are any.
    #[doc(hidden)]
    pub fn undecided_note(&self) -> Option<String> {
        let (runs, count) = (self.baseline_runs?, many(self.undecided.len(), "difference"));
        let remedy = match runs < self.report.seeds.count {
            true => "Run `gate --update` on the accepted code to record more",
            false => "Record the baseline and the report with more seeds",
        };
        let cause = match runs < FEW_RUNS {
            true => format!(
                "The baseline is too small to decide {count}: it has as few as {} per scenario",
                many(runs, "run")
            ),
            false => format!("There are too few runs to decide {count}"),
        };
        Some(format!("{cause}. {remedy}. `gate --all` lists the differences."))
    }

    /// Returns true if there is no regression.
    pub fn is_green(&self) -> bool {
        self.regressions.is_empty()
    }

    /// Returns true if the gate fails because of this cell.
    pub(crate) fn fails(&self, cell: &ReportCell) -> bool {
        self.regressions.iter().any(|change| change.is_about(cell))
    }

    /// The violations that pass the gate.
    pub fn expected_violations(&self) -> ExpectedViolations<'_> {
        ExpectedViolations::unless(&self.report, |cell| self.fails(cell))
    }

    /// A phrase such as `2 lock-scenario pairs, 1 regression, 0 other changes`.
    pub fn counts(&self) -> String {
        let mut counts = vec![many(self.report.measures.len(), "lock-scenario pair")];
        if !self.report.checks.is_empty() {
            counts.push(many(self.report.checks.len(), "model checker configuration"));
        }
        counts.push(many(self.regressions.len(), "regression"));
        counts.push(many(self.other_changes.len(), "other change"));
        counts.join(", ")
    }
}

fn violates_requirement(cell: &ReportCell, required: &[Guarantee]) -> bool {
    let by_scenario = cell.expected == Some(ReportVerdict::Held) && !cell.promised;
    let by_caller = required.iter().any(|guarantee| guarantee.name() == cell.guarantee);
    cell.verdict == ReportVerdict::Broken && (by_scenario || by_caller)
}

/// A regression for each lock and required guarantee that no run decided.
fn never_exercised(report: &Report, required: &[Guarantee]) -> Vec<BaselineChange> {
    let mut changes = Vec::new();
    for lock in &report.protocols {
        for guarantee in required {
            let is_decided = |cell: &ReportCell| {
                cell.protocol == lock.name
                    && cell.guarantee == guarantee.name()
                    && matches!(cell.verdict, ReportVerdict::Held | ReportVerdict::Broken)
            };
            if !report.sampled().any(is_decided) {
                let change = BaselineChange::of(
                    (&lock.name, ""),
                    guarantee.name(),
                    ChangeReason::NotExercised,
                );
                let change = change.between(REQUIRED, "not decided in any scenario");
                changes.push(BaselineChange { scenario: None, ..change });
            }
        }
    }
    changes
}
