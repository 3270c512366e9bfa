//! `locklab gate` with reports of `locklab test`. The baseline is a copy of such a report.

use super::{Gate, Input};
use crate::error::CliError;
use crate::input::saved_test;
use crate::output::{self, Output};
use locklab_formats::exit::Exit;
use locklab_formats::gate::{TestGate, check_whole_test};
use locklab_formats::junit::test_gate_junit;
use locklab_formats::markdown::test_gate_markdown;
use locklab_scenarios::program;
use locklab_test_report::TestReport;
use locklab_text::terminal::Terminal;
use locklab_text::visible::{visible, visible_path};

impl Gate {
    pub(super) fn compare_tests(
        &self,
        baseline: Option<&Input<'_>>,
        input: Option<&Input<'_>>,
        terminal: &Terminal,
    ) -> Result<Exit, CliError> {
        let Some(input) = input else {
            return Err(CliError::Asked(format!(
                "the baseline is a report of `test`, which the gate does not run\n  help: run `{} \
                 test ADAPTER --json FILE`, then add `--report FILE`",
                program::call()
            )));
        };
        self.join.reject_for_test()?;
        let required = self.require.for_test()?;
        let old = baseline.map(load).transpose()?;
        let report = load(input)?;
        if let Some(old) = old.as_ref().filter(|old| old.lock != report.lock) {
            return Err(CliError::Asked(format!(
                "the baseline is of `{}`, but the report is of `{}`\n  help: keep one baseline for \
                 each adapter and server configuration",
                visible(&old.lock),
                visible(&report.lock)
            )));
        }
        if let Some(why) = report.why_inconclusive().filter(|_| self.update) {
            return Err(CliError::Asked(format!("an inconclusive test is no baseline: {why}")));
        }
        let updated = self.update.then(|| Output::updating(&self.baseline)).transpose()?;
        let junit = self.junit.as_deref().map(Output::at).transpose()?;
        let markdown = self.markdown.as_deref().map(Output::at).transpose()?;
        let gate = TestGate::new(old.as_ref(), &report, required);
        let xml = test_gate_junit(&gate);
        let comment = test_gate_markdown(&gate);
        for (file, text) in [(junit, &xml), (markdown, &comment)] {
            if let Some(file) = file {
                file.write(|to| to.write_all(text.as_bytes()));
            }
        }
        let regressions = gate.regressions();
        let changes = self.changes(regressions, gate.other_changes(), terminal);
        let exit = match updated.map(|file| file.write(|to| to.write_all(input.text.as_bytes()))) {
            Some(false) => Exit::BadInput,
            None if !regressions.is_empty() => Exit::Broken,
            _ => Exit::Fine,
        };
        output::print(&(changes + &self.outcome(exit, &gate.counts(), regressions)));
        Ok(exit)
    }
}

fn load(Input { path, text }: &Input<'_>) -> Result<TestReport, CliError> {
    let report = saved_test::parse(path, text)?;
    check_whole_test(&report)
        .map_err(|why| CliError::File(format!("cannot gate `{}`: {why}", visible_path(path))))?;
    Ok(report)
}
