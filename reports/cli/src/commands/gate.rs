//! `locklab gate`: compares results with a baseline and fails on regressions.

mod paths;
mod runs;
mod searches;
mod test_reports;

use crate::error::CliError;
use crate::input::{parse_report, read_text, saved_test};
use crate::options::jobs::Jobs;
use crate::options::join::Join;
use crate::options::named::library::LibraryOptions;
use crate::options::require::Require;
use crate::output::{self, Output, baseline_changes, heading, note};
use crate::stop::{end_on_ctrl_c, stop_runs_on_ctrl_c};
use clap::Args;
use locklab_formats::exit::Exit;
use locklab_formats::gaps;
use locklab_formats::gate::{
    Baseline, BaselineChange, GateVerdict, Tolerances, check_whole, upgrade,
};
use locklab_formats::junit::gate_junit;
use locklab_formats::markdown::gate_markdown;
use locklab_formats::report::{Report, ReportVerdict};
use locklab_scenarios::program;
use locklab_scenarios::registry::Registry;
use locklab_sim::runs_are_stopped;
use locklab_text::terminal::Terminal;
use locklab_text::visible::visible_path;
use runs::Runner;
use searches::Searches;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The number of regressions, and of other changes, that are listed without `--all`.
const MAX_LISTED: usize = 20;

/// Compares results with a baseline and fails on regressions.
#[derive(Args, Debug)]
pub(crate) struct Gate {
    /// The baseline: the locks, scenarios and seeds to run, their known results, and tolerances. For
    /// `test`, an earlier report
    #[arg(long, value_name = "FILE")]
    baseline: PathBuf,
    /// Read the results from a report that `compare`, `real` or `test` wrote with `--json`, instead of
    /// running the baseline's scenarios
    #[arg(long, value_name = "REPORT")]
    report: Option<PathBuf>,
    #[command(flatten)]
    join: Join,
    #[command(flatten)]
    library: LibraryOptions,
    #[command(flatten)]
    require: Require,
    /// Write the gate's verdict to FILE as JUnit XML, with one failure for each regression
    #[arg(long, value_name = "FILE", conflicts_with = "update")]
    junit: Option<PathBuf>,
    /// Write the gate's verdict to FILE as Markdown, for a pull request comment
    #[arg(long, value_name = "FILE", conflicts_with = "update")]
    markdown: Option<PathBuf>,
    /// Save the current results as the baseline, keeping its tolerances, and show the changes. A
    /// missing baseline is created from the report, or from all built-in scenarios
    #[arg(long)]
    update: bool,
    /// List all changes, including undecided ones. By default, at most 20 regressions and 20 other
    /// changes are listed
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    pub(super) jobs: Jobs,
    /// Do not print progress or notes
    #[arg(long, short)]
    quiet: bool,
}

/// A file that was read. It may be a pipe, so it is read only once.
struct Input<'a> {
    path: &'a Path,
    text: String,
}

impl<'a> Input<'a> {
    fn read(path: &'a Path) -> Result<Self, CliError> {
        Ok(Self { path, text: read_text(path)? })
    }
}

impl Gate {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        if self.report.is_some() {
            end_on_ctrl_c()?;
        }
        let baseline = self.read_baseline()?;
        if self.library.is_given() && (baseline.is_none() || self.report.is_some()) {
            return Err(CliError::asked(
                "`--adapter` only locates an adapter of an existing baseline, and like `--option` has no effect with `--report`\n  \
                 help: create the baseline with `compare --adapter ... --json FILE` and `gate --report FILE --update`",
            ));
        }
        let input = self.report.as_deref().map(Input::read).transpose()?;
        if baseline.as_ref().or(input.as_ref()).is_some_and(|it| saved_test::is_one(&it.text)) {
            return self.compare_tests(baseline.as_ref(), input.as_ref(), terminal);
        }
        let required = self.require.for_scenarios()?;
        let baseline = baseline.map_or(Ok(None), |baseline| self.parse_baseline(&baseline.text))?;
        let updated = self.update.then(|| Output::updating(&self.baseline)).transpose()?;
        let junit = self.junit.as_deref().map(Output::at).transpose()?;
        let markdown = self.markdown.as_deref().map(Output::at).transpose()?;
        let Some(report) = self.results(baseline.as_ref(), input)? else {
            note(false, "interrupted; nothing was compared");
            return Ok(Exit::Stopped);
        };
        let comparable = baseline.as_ref().filter(|old| !self.update || old.seeds == report.seeds);
        if baseline.is_some() && comparable.is_none() {
            note(self.quiet, "the old baseline used different seeds, so no changes are shown");
        }
        let mut verdict =
            GateVerdict::new(comparable, &report, &required.0).map_err(CliError::asked)?;
        let searches = Searches {
            accepted: baseline.as_ref().and_then(|it| it.findings.as_ref()),
            required: &required.0,
            is_update: self.update,
            quiet: self.quiet,
        };
        let findings = searches.run(&report, &mut verdict);
        if runs_are_stopped() {
            note(false, "interrupted; nothing was compared");
            return Ok(Exit::Stopped);
        }
        if let Some(file) = junit {
            file.write(|to| to.write_all(gate_junit(&verdict).as_bytes()));
        }
        if let Some(file) = markdown {
            file.write(|to| to.write_all(gate_markdown(&verdict).as_bytes()));
        }
        output::print(&self.page(&verdict, terminal));
        // An update accepts the results as they are, but cannot supply what was not run.
        let gaps = if self.update { &report.recorded_gaps } else { verdict.gaps() };
        let mut exit = if self.update { Exit::Fine.unless(gaps) } else { verdict.exit() };
        if let Some(file) = updated {
            let tolerances =
                baseline.as_ref().map_or_else(Tolerances::default, |old| old.tolerances);
            let mut new = Baseline { findings, ..Baseline::of(&report, tolerances) };
            paths::make_relative(
                &mut new,
                &self.baseline,
                baseline.as_ref(),
                self.report.as_deref(),
            );
            if !file.write(|to| to.write_all(new.to_json().as_bytes())) {
                exit = Exit::BadInput;
            }
        }
        output::print(&gaps::text(gaps, terminal));
        output::print(&self.outcome(exit, &verdict.counts(), verdict.regressions()));
        Ok(exit)
    }

    /// Reads the baseline; `None` if `--update` is about to create it.
    fn read_baseline(&self) -> Result<Option<Input<'_>>, CliError> {
        if self.baseline.try_exists().is_ok_and(|exists| !exists) {
            if self.update {
                return Ok(None);
            }
            return Err(CliError::File(format!(
                "the baseline `{}` does not exist\n  help: add `--update` to create it",
                locklab_text::visible::visible_path(&self.baseline)
            )));
        }
        Input::read(&self.baseline).map(Some)
    }

    /// Parses the baseline; `None` if `--update` replaces one that cannot be read.
    fn parse_baseline(&self, text: &str) -> Result<Option<Baseline>, CliError> {
        // With a report, nothing in the old baseline is needed to write a new one.
        if self.update && self.report.is_some() && Baseline::is_of_another_version(text) {
            note(self.quiet, "the old baseline has an unknown version, so no changes are shown");
            return Ok(None);
        }
        let mut baseline = Baseline::from_json(text)
            .map_err(|why| CliError::unfit("a baseline", &self.baseline, &why))?;
        for warning in upgrade::resolve_paths(&mut baseline, paths::directory(&self.baseline)) {
            output::tell(&warning);
        }
        Ok(Some(baseline))
    }

    /// Reads or produces the report to compare; `None` if the run was interrupted.
    fn results(
        &self,
        baseline: Option<&Baseline>,
        input: Option<Input<'_>>,
    ) -> Result<Option<Report>, CliError> {
        let stop = Arc::new(AtomicBool::new(false));
        let saved = input.map(|Input { path, text }| parse_report(path, &text)).transpose()?;
        let saved = saved.map(|it| {
            if self.update { it.without_found_runs() } else { Report { searches: None, ..it } }
        });
        let registry = match &saved {
            Some(report) => runs::simulated_locks(report)?,
            None => {
                let locks = self.locks(baseline)?;
                stop_runs_on_ctrl_c(&stop)?;
                locks
            }
        };
        crate::options::named::warn_unless_repeatable(registry.entries());
        let runner = Runner { registry, stop: &stop, quiet: self.quiet };
        let mut report = saved.unwrap_or_else(|| runner.run(baseline));
        if stop.load(Ordering::Relaxed) {
            return Ok(None);
        }
        check_whole(&report).map_err(CliError::asked)?;
        let is_decided = |verdict| matches!(verdict, ReportVerdict::Held | ReportVerdict::Broken);
        if self.update && !report.sampled().any(|cell| is_decided(cell.verdict)) {
            let message = "no guarantee held or was violated in these runs, so the baseline \
                           would be empty; use scenarios that exercise the locks";
            return Err(CliError::Asked(message.to_owned()));
        }
        if let Some(overridden) = report.scenarios.iter().find(|one| !one.options.is_empty()) {
            let name = &overridden.name;
            let options = overridden.options.trim();
            return Err(CliError::Asked(format!(
                "`{name}` was run with `{options}`, which a baseline cannot record; move these values into a scenario file"
            )));
        }
        self.join.to(&mut report, self.quiet)?;
        match baseline.filter(|_| !self.update) {
            Some(baseline) => runner.examine(baseline, &mut report)?,
            None => runner.complete(&mut report)?,
        }
        Ok((!stop.load(Ordering::Relaxed)).then_some(report))
    }

    /// Returns the baseline's locks that still exist. The others become regressions.
    fn locks(&self, baseline: Option<&Baseline>) -> Result<Registry, CliError> {
        let Some(baseline) = baseline else { return Ok(program::locks().clone()) };
        if baseline.processes {
            return Err(CliError::Asked(format!(
                "the baseline comes from real processes, which the gate does not start; run `{} \
                 real ... --json FILE`, then `gate --report FILE`",
                program::call()
            )));
        }
        let locks = self.library.add_to(program::locks().clone(), &baseline.protocols)?;
        let exists = |name: &&String| {
            locks.entry(name).inspect_err(|why| note(self.quiet, &format!("{name}: {why}"))).is_ok()
        };
        let names: Vec<&String> = baseline.protocols.iter().filter(exists).collect();
        locks.only(&names).map_err(CliError::asked)
    }

    fn page(&self, verdict: &GateVerdict<'_>, terminal: &Terminal) -> String {
        let mut page = self.changes(verdict.regressions(), verdict.other_changes(), terminal);
        if self.all {
            page += &self.section("Undecided", verdict.undecided(), terminal);
        }
        if let Some(violations) = verdict.expected_violations().summary() {
            let _ = writeln!(page, "{violations}.");
        }
        page
    }

    fn changes(
        &self,
        regressions: &[BaselineChange],
        others: &[BaselineChange],
        terminal: &Terminal,
    ) -> String {
        self.section("Regressions", regressions, terminal)
            + &self.section("Other changes", others, terminal)
    }

    fn section(&self, title: &str, changes: &[BaselineChange], terminal: &Terminal) -> String {
        if changes.is_empty() {
            return String::new();
        }
        let shown = if self.all { changes.len() } else { changes.len().min(MAX_LISTED) };
        let mut page = heading(terminal, title) + &baseline_changes(&changes[..shown], terminal);
        if shown < changes.len() {
            let _ = writeln!(page, "and {} more; `--all` shows them\n", changes.len() - shown);
        }
        page
    }

    /// The last lines: whether the gate passed, and how to accept the changes.
    fn outcome(&self, exit: Exit, counts: &str, regressions: &[BaselineChange]) -> String {
        let outcome = match exit {
            Exit::BadInput => "the baseline was NOT updated",
            _ if self.update => "baseline updated",
            Exit::Fine => "the gate is green",
            Exit::Undecided => "the gate is INCONCLUSIVE",
            _ => "the gate is RED",
        };
        let mut page = format!("{counts}: {outcome}.\n");
        if !self.update && regressions.iter().any(|change| !change.is_requirement()) {
            let source = match &self.report {
                Some(file) => format!(" --report {}", visible_path(file)),
                None => self.library.arguments(),
            };
            let call = program::call();
            let baseline = visible_path(&self.baseline);
            let _ = writeln!(
                page,
                "To accept these changes: {call} gate --baseline {baseline}{source} --update"
            );
        }
        page
    }
}
