//! The gate for `locklab test`. Its baseline is an earlier report of the same library.

use super::change::{BaselineChange, ChangeReason, REQUIRED};
use locklab_test_report::{GuaranteeName, Pattern, TestFinding, TestReport, Unmet};
use locklab_text::terminal::many;
use locklab_text::visible::visible_record;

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

/// Why a report is not of a whole test.
#[derive(Debug, thiserror::Error)]
pub enum IncompleteTest {
    /// The user stopped it.
    #[error("the test was interrupted; run it again")]
    Interrupted,
    /// Its application did not start.
    #[error("the application did not start, so it was not tested")]
    Application,
    /// Its adapter has a fatal problem.
    #[error("the adapter failed its checks, so the library was not tested")]
    Adapter,
    /// Some shards are missing.
    #[error("it has {present} of {all} shards; combine them with `merge`")]
    Shards {
        /// The number of shards in the report.
        present: usize,
        /// The number of shards of the test.
        all: u64,
    },
}

/// Checks that a report is of a whole test, so that it can be compared or be a baseline.
///
/// # Errors
///
/// Returns what is missing.
pub fn check_whole_test(report: &TestReport) -> Result<(), IncompleteTest> {
    if report.interrupted {
        Err(IncompleteTest::Interrupted)
    } else if report.adapter_checks.iter().any(|check| check.is_fatal) {
        Err(match report.is_of_application() {
            true => IncompleteTest::Application,
            false => IncompleteTest::Adapter,
        })
    } else if (report.shards.len() as u64) < report.shard_count {
        Err(IncompleteTest::Shards { present: report.shards.len(), all: report.shard_count })
    } else {
        Ok(())
    }
}

fn change(report: &TestReport, what: &dyn ToString, why: ChangeReason) -> BaselineChange {
    let change = BaselineChange::of(&report.lock, "", &what.to_string(), why);
    BaselineChange { scenario: None, ..change }
}

fn violation(report: &TestReport, finding: &TestFinding, was: &str) -> BaselineChange {
    change(report, &finding.id(), ChangeReason::Breaks)
        .between(was, "violated")
        .noted(finding.description())
        .replayed(Some(finding.replay.clone()).filter(|command| !command.is_empty()))
}

fn unmet_requirements(report: &TestReport, required: &[GuaranteeName]) -> Vec<BaselineChange> {
    let as_change = |unmet| match unmet {
        Unmet::Bug(finding) => violation(report, finding, REQUIRED),
        Unmet::Limit(limit) => change(report, &limit.guarantee, ChangeReason::Breaks)
            .between(REQUIRED, "violated")
            .noted(format!("the design assumes that {}: {}", limit.assumption, limit.example)),
        Unmet::NotExercised(name) => {
            change(report, &name, ChangeReason::NotExercised).between(REQUIRED, "not exercised")
        }
    };
    report.unmet(required).into_iter().map(as_change).collect()
}

fn changes(baseline: &TestReport, report: &TestReport) -> Vec<BaselineChange> {
    let explains = |old: &TestFinding, new: &TestFinding| {
        new.has_name(&old.id()) || old.invariant.is_none() && old.explains(new)
    };
    let mut all = Vec::new();
    let known = Vec::from_iter(baseline.findings.iter().flat_map(TestFinding::accepting_names));
    for new in report.new_findings() {
        let is_known = match known.is_empty() || new.signatures.is_empty() {
            true => baseline.findings.iter().any(|old| explains(old, new)),
            false => new.accepted_by(&known).is_some(),
        };
        if !is_known {
            all.push(violation(report, new, "not found"));
        }
    }
    for row in &baseline.guarantees {
        let name = row.name();
        let covers = |it: &TestReport| match baseline.is_of_application() {
            true => it.has_checked(&name),
            false => it.has_exercised(row.guarantee),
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
    let is_retested = |old: &&TestFinding| match &old.invariant {
        Some(name) => report.has_checked(name),
        None => report.has_exercised(old.guarantee),
    };
    for old in baseline.findings.iter().filter(is_retested) {
        let shares = |new: &TestFinding| {
            let mut places = new.signatures.iter().map(|it| Pattern::parse(&it.name).place);
            places.any(|place| old.signatures.iter().any(|it| it.is_at(place)))
        };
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
