//! `locklab test --require`: a limit of the design does not excuse a violation of these guarantees.

use crate::output::{self, baseline_changes, heading};
use locklab_formats::exit::Exit;
use locklab_formats::gate::{ChangeReason, TestGate};
use locklab_formats::junit::test_gate_junit;
use locklab_formats::test_report;
use locklab_test_report::{GuaranteeName, TestReport};
use locklab_text::terminal::Terminal;

/// The requirements that a test did not meet, although it found no bug.
pub(super) struct Unmet(TestGate);

impl Unmet {
    pub(super) fn of(report: &TestReport, required: &[GuaranteeName]) -> Option<Self> {
        let gate = TestGate::new(None, report, required);
        let has_passed = matches!(test_report::exit(report), Exit::Fine | Exit::Undecided);
        (has_passed && !gate.regressions().is_empty()).then_some(Self(gate))
    }

    /// JUnit XML with a failure for each of them.
    pub(super) fn junit(&self) -> String {
        test_gate_junit(&self.0)
    }

    /// Prints them, and returns the exit code.
    pub(super) fn print(&self, terminal: &Terminal) -> Exit {
        let unmet = self.0.regressions();
        let title = heading(terminal, "Unmet requirements");
        let list = baseline_changes(unmet, terminal);
        output::print(&format!("\n{title}{}\n", list.trim_end()));
        match unmet.iter().any(|change| change.why == ChangeReason::Breaks) {
            true => Exit::Broken,
            false => Exit::Undecided,
        }
    }
}
