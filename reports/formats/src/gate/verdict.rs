//! The gate's verdict on a report, shared by the terminal, Markdown and JUnit output.

use super::change::{BaselineChange, ChangeReason, REQUIRED};
use super::evidence::Assessment;
use super::{Baseline, Excuse, Finding, NotComparable, assess, cells, upgrade};
use crate::exit::Exit;
use crate::report::{ExpectedViolations, Report, ReportCell, ReportVerdict};
use locklab_contract::contract::Guarantee;
use locklab_scenarios::gap::Gap;
use locklab_scenarios::judge::Cause;
use locklab_text::terminal::many;
use locklab_text::visible::visible_record;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// The result of comparing a report with a baseline. Its texts are safe to display.
#[derive(Clone, Debug)]
pub struct GateVerdict<'a> {
    report: Cow<'a, Report>,
    regressions: Vec<BaselineChange>,
    other_changes: Vec<BaselineChange>,
    undecided: Vec<BaselineChange>,
    gaps: Vec<Gap>,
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
    ) -> Result<Self, NotComparable> {
        let report = visible_record(report);
        let baseline = baseline.map(visible_record);
        let all = baseline.as_ref().map(|baseline| assess(baseline, &report)).transpose()?;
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
        let mut gaps = baseline.map_or_else(|| report.gaps(), |it| gaps_beyond(&it, &report));
        let differences = undecided.len();
        gaps.extend(
            runs.into_iter()
                .min()
                .map(|baseline_runs| Gap::TooFewRuns { differences, baseline_runs }),
        );
        Ok(Self { report, regressions, other_changes, undecided, gaps })
    }

    /// Adds a violated promise that a search has found, unless the baseline accepts it. No baseline
    /// can accept the violation of a `required` guarantee.
    pub fn add_finding(
        &mut self,
        finding: &Finding,
        excuse: Excuse,
        required: &[Guarantee],
        replay: String,
    ) {
        let Finding { protocol, search, guarantee, .. } = finding;
        let is_required = required.contains(guarantee);
        let place = format!("the search `{search}`");
        if !is_required && matches!(excuse, Excuse::Accepted | Excuse::UnknownCause) {
            let (lock, guarantee) = (protocol.clone(), guarantee.to_string());
            let gap = Gap::UnknownCause { lock, place, guarantee };
            self.gaps.extend((excuse == Excuse::UnknownCause).then_some(gap));
            return;
        }
        let change = BaselineChange::of(protocol, &place, guarantee.name(), ChangeReason::Breaks)
            .replayed(Some(replay));
        let is_in_a_scenario = self.report.sampled().any(|cell| {
            (&cell.protocol, &*cell.guarantee) == (protocol, guarantee.name())
                && cell.verdict == ReportVerdict::Broken
                && cell.is_alarm()
        });
        // A baseline without searches cannot tell whether this is the bug that it has accepted.
        if is_in_a_scenario && excuse == Excuse::NotSearched && !is_required {
            let change = BaselineChange { why: ChangeReason::New, ..change };
            let change = change.between("not in the baseline", "broken");
            self.other_changes.push(change.noted("it is not gated until the baseline is updated"));
        } else if excuse == Excuse::OtherCause && !is_required {
            let note = "it also occurs without the kinds of fault that the known bug needs";
            self.regressions.insert(0, change.between("broken", "broken").noted(note));
        } else {
            let was = if is_required { REQUIRED } else { "not found" };
            self.regressions.insert(0, change.between(was, "broken"));
        }
    }

    /// Adds a regression for a lock of which the random search shows nothing.
    pub fn add_untested(&mut self, lock: &str, why: &str) {
        let change =
            BaselineChange::of(lock, "the search `random`", "promises", ChangeReason::NotExercised);
        self.regressions.push(change.between(REQUIRED, "not exercised").noted(why));
    }

    /// The report that was judged.
    pub(crate) fn report(&self) -> &Report {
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

    /// The changes for the worse that the runs can neither confirm nor dismiss.
    pub fn undecided(&self) -> &[BaselineChange] {
        &self.undecided
    }

    /// What the gate was asked to compare, and could not.
    pub fn gaps(&self) -> &[Gap] {
        &self.gaps
    }

    /// Returns 1 for a regression, and otherwise 3 for a gap.
    pub fn exit(&self) -> Exit {
        let exit = if self.regressions.is_empty() { Exit::Fine } else { Exit::Broken };
        exit.unless(&self.gaps)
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

/// Returns the gaps of a report, apart from those that a comparison with the baseline settles.
fn gaps_beyond(baseline: &Baseline, report: &Report) -> Vec<Gap> {
    let baseline = upgrade::align(baseline.clone(), report);
    let pairs = BTreeMap::from_iter(baseline.pairs.iter().map(|pair| (pair.key(), pair)));
    let is_known = |name: &String| {
        baseline.protocols.contains(name) || baseline.scenarios.iter().any(|it| it.name == *name)
    };
    let is_run = |name: &String| report.scenarios.iter().any(|it| it.name == *name);
    let mut gaps = report.gaps();
    gaps.retain(|gap| match gap {
        Gap::NotRun { name } | Gap::Untested { lock: name } => !is_known(name),
        Gap::Undecided { lock, scenario, .. } => {
            is_run(scenario) && !pairs.contains_key(&(lock, scenario))
        }
        _ => true,
    });
    for cell in report.sampled().filter(|cell| cell.cause() != Cause::Scenario) {
        let pair = pairs.get(&(&*cell.protocol, &*cell.scenario));
        let was = pair.and_then(|pair| pair.cells.get(&cell.guarantee().ok()?));
        if was.is_some_and(|was| was.accepted_cause().is_none()) {
            let ReportCell { protocol: lock, scenario: place, guarantee, .. } = cell.clone();
            gaps.push(Gap::UnknownCause { lock, place, guarantee });
        }
    }
    gaps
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
                    &lock.name,
                    "",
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
