//! The observer of the public API.

use super::TestArtifact;
use crate::campaign::Observer;
use locklab_scenarios_core::test_report::{TestFinding, TestReport};

/// Observes a test. Its methods are called from several threads.
pub trait Progress: Sync {
    /// A case has been run.
    fn ran(&self, report: &TestReport);

    /// A new bug has been found and shrunk. Returns the command that replays it.
    fn found(&self, report: &TestReport, finding: &TestFinding, artifact: &TestArtifact) -> String;

    /// A finding has gained a variant: another case that seems to have the same cause.
    fn extended(&self, _report: &TestReport, _finding: &TestFinding, _artifact: &TestArtifact) {}

    /// Whether a finding is a known one, at which the test does not stop.
    fn is_accepted(&self, _finding: &TestFinding) -> bool {
        false
    }

    /// A violation that is not a bug has been seen for the first time: a limit of the design, or the
    /// subject of a warning. Returns the command that replays it, if it was saved.
    fn noted(
        &self,
        _report: &TestReport,
        _finding: &TestFinding,
        _artifact: &TestArtifact,
    ) -> Option<String> {
        None
    }
}

impl Observer<TestArtifact> for &dyn Progress {
    fn ran(&self, report: &TestReport) {
        Progress::ran(*self, report);
    }

    fn save(&self, report: &TestReport, position: usize, artifact: &TestArtifact) -> String {
        let finding = &report.findings[position];
        if finding.occurrences == 1 {
            return self.found(report, finding, artifact);
        }
        self.extended(report, finding, artifact);
        finding.replay.clone()
    }

    fn save_note(
        &self,
        report: &TestReport,
        finding: &TestFinding,
        artifact: &TestArtifact,
    ) -> Option<String> {
        self.noted(report, finding, artifact)
    }

    fn is_accepted(&self, finding: &TestFinding) -> bool {
        Progress::is_accepted(*self, finding)
    }
}
