//! The gate for `locklab test`. Its baseline is an earlier report of the same library.

use super::change::{BaselineChange, ChangeReason, REQUIRED};
use crate::terminal::many;
use crate::visible::visible_record;
use locklab_scenarios::causes::GuaranteeName;
use locklab_scenarios::test_report::{Property, TestFinding, TestReport};

/// The result of comparing two reports of `locklab test`. Its texts are safe to display.
#[derive(Clone, Debug)]
pub struct TestGate {
    report: TestReport,
    regressions: Vec<BaselineChange>,
    other_changes: Vec<BaselineChange>,
}

impl TestGate {
    /// Compares a report with a baseline, if there is one. Neither the baseline nor a limit of the
    /// design excuses a violation of a `required` guarantee.
    pub fn new(
        baseline: Option<&TestReport>,
        report: &TestReport,
        required: &[GuaranteeName],
    ) -> Self {
        let report = visible_record(report).into_owned();
        let mut all = unmet_requirements(&report, required);
        let changed = baseline.map(|baseline| changes(&visible_record(baseline), &report));
        for change in changed.into_iter().flatten() {
            if all.iter().all(|unmet| !unmet.is_requirement() || unmet.what != change.what) {
                all.push(change);
            }
        }
        let (regressions, other_changes) = all.into_iter().partition(|it| it.why.is_regression());
        Self { report, regressions, other_changes }
    }

    /// The report that was checked.
    pub(crate) fn report(&self) -> &TestReport {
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

    /// The findings that pass because the baseline has them.
    pub(crate) fn known_findings(&self) -> impl Iterator<Item = &TestFinding> {
        let fails = |it: &TestFinding| self.regressions.iter().any(|c| c.what == Some(it.id()));
        self.report.findings.iter().filter(move |finding| !fails(finding))
    }

    /// A phrase such as `1 known bug, 1 regression, 0 other changes`.
    pub fn counts(&self) -> String {
        format!(
            "{}, {}, {}",
            many(self.known_findings().count(), "known bug"),
            many(self.regressions.len(), "regression"),
            many(self.other_changes.len(), "other change"),
        )
    }
}

/// Checks that a report is of a whole test, so that it can be compared or be a baseline.
///
/// # Errors
///
/// Returns what is missing.
pub fn check_whole_test(report: &TestReport) -> Result<(), String> {
    if report.interrupted {
        Err("the test was interrupted; run it again".to_owned())
    } else if report.adapter_checks.iter().any(|check| check.is_fatal) {
        Err(match report.is_of_application() {
            true => "the application did not start, so it was not tested".to_owned(),
            false => "the adapter failed its checks, so the library was not tested".to_owned(),
        })
    } else if (report.shards.len() as u64) < report.shard_count {
        let (present, all) = (report.shards.len(), report.shard_count);
        Err(format!("it has {present} of {all} shards; combine them with `merge`"))
    } else {
        Ok(())
    }
}

fn change(report: &TestReport, what: &dyn ToString, why: ChangeReason) -> BaselineChange {
    let change = BaselineChange::of((&report.lock, ""), &what.to_string(), why);
    BaselineChange { scenario: None, ..change }
}

fn violation(report: &TestReport, finding: &TestFinding, was: &str) -> BaselineChange {
    change(report, &finding.id(), ChangeReason::Breaks)
        .between(was, "violated")
        .noted(&finding.summary)
        .replayed(Some(finding.replay.clone()).filter(|command| !command.is_empty()))
}

pub(crate) fn is_exercised(report: &TestReport, guarantee: Property) -> bool {
    report.guarantees.iter().any(|row| row.guarantee == guarantee && row.exercised_runs > 0)
        || report.findings.iter().any(|finding| finding.violates(guarantee))
}

fn unmet_requirements(report: &TestReport, required: &[GuaranteeName]) -> Vec<BaselineChange> {
    let is_required = |property| required.iter().any(|name| name.covers(property));
    let guarantees =
        || report.guarantees.iter().map(|row| row.guarantee).filter(|it| is_required(*it));
    let findings = report.findings.iter();
    let findings = findings.filter(|finding| {
        is_required(finding.guarantee) || guarantees().any(|it| finding.violates(it))
    });
    let mut unmet: Vec<_> = findings.map(|finding| violation(report, finding, REQUIRED)).collect();
    let limits = report.design_limits.iter().filter(|it| report.reason_for(&it.name()).is_none());
    for limit in limits.filter(|limit| is_required(limit.guarantee)) {
        let note = format!("the design assumes that {}: {}", limit.assumption, limit.example);
        let change = change(report, &limit.guarantee, ChangeReason::Breaks);
        unmet.push(change.between(REQUIRED, "violated").noted(note));
    }
    for name in required {
        let mut parts = report.guarantees.iter().filter(|row| name.covers(row.guarantee));
        if !parts.any(|row| is_exercised(report, row.guarantee)) {
            let change = change(report, name, ChangeReason::NotExercised);
            unmet.push(change.between(REQUIRED, "not exercised"));
        }
    }
    unmet
}

fn changes(baseline: &TestReport, report: &TestReport) -> Vec<BaselineChange> {
    let explains = |old: &TestFinding, new: &TestFinding| {
        new.has_name(&old.id())
            || old.invariant().is_none()
                && old.cause() == new.cause()
                && old.explains(new.guarantee, &new.faults)
    };
    let mut all = Vec::new();
    let known = Vec::from_iter(baseline.findings.iter().flat_map(TestFinding::signatures));
    for new in report.new_findings() {
        let is_known = match known.is_empty() || new.signatures().is_empty() {
            true => baseline.findings.iter().any(|old| explains(old, new)),
            false => new.accepted_by(&known).is_some(),
        };
        if !is_known {
            all.push(violation(report, new, "not found"));
        }
    }
    for row in &baseline.guarantees {
        let name = baseline.name_of(row);
        let covers = |it: &TestReport| match baseline.is_of_application() {
            true => it.has_checked(&name),
            false => is_exercised(it, row.guarantee),
        };
        if covers(baseline) && !covers(report) {
            let change = change(report, &name, ChangeReason::NotExercised);
            all.push(change.between("exercised", "not exercised"));
        }
    }
    if let Some(why) = report.why_inconclusive() {
        let change = change(report, &"test", ChangeReason::Unknown);
        all.push(change.between("complete", "inconclusive").noted(why));
    }
    let is_retested = |old: &&TestFinding| match old.invariant() {
        Some((name, _)) => report.has_checked(&name),
        None => is_exercised(report, old.guarantee),
    };
    for old in baseline.findings.iter().filter(is_retested) {
        let shares =
            |new: &TestFinding| new.signatures().iter().any(|it| old.signatures().contains(it));
        if !report
            .findings
            .iter()
            .any(|new| explains(old, new) || explains(new, old) || shares(new))
        {
            let change = change(report, &old.id(), ChangeReason::Better);
            let note = "the search is random, so replay the finding to confirm the fix";
            all.push(change.between("violated", "not found").noted(note));
        }
    }
    let setup = |it: &TestReport| {
        let lease = format!("{} ms", it.lease_ms);
        [("library", it.library.clone()), ("lease", lease), ("declares", it.declares.join(", "))]
    };
    for ((what, was), (_, is)) in setup(baseline).into_iter().zip(setup(report)) {
        if was != is {
            all.push(change(report, &what, ChangeReason::Text).between(was, is));
        }
    }
    all
}
