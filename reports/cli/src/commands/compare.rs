//! `locklab compare`: every lock in every scenario on the same seeds.
//!
//! [`plan`] validates the options, [`execute`] makes the runs, and this module writes the results.

mod execute;
mod plan;
mod vary;

use crate::error::CliError;
use crate::ignored;
use crate::options::deployment::DeploymentOptions;
use crate::options::jobs::Jobs;
use crate::options::named::library::LibraryOptions;
use crate::options::overrides::OverrideOptions;
use crate::options::require::Require;
use crate::options::run_budget::BudgetOptions;
use crate::output::report_files::OutputFiles;
use crate::output::{self, Format, Output, note};
use crate::stop::stop_runs_on_ctrl_c;
use clap::{Args, value_parser};
use locklab_formats::exit::Exit;
use locklab_formats::merge::Shard;
use locklab_formats::report::{CellAssessment, Report, ReportCell, Seeds};
use locklab_formats::tables;
use locklab_scenarios::gap::Gap;
use locklab_text::terminal::Terminal;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use vary::Vary;

/// Runs locks against the same scenarios and seeds.
#[derive(Args, Debug)]
pub(crate) struct Compare {
    /// Locks to test, optionally with settings, as in `raft:servers=3,lease=30s` [default: all]
    #[arg(value_name = "LOCK")]
    locks: Vec<String>,
    /// Same as the LOCK argument (repeatable)
    #[arg(long, value_name = "LOCK")]
    protocol: Vec<String>,
    #[command(flatten)]
    library: LibraryOptions,
    /// Built-in scenario name or path to a scenario file (repeatable) [default: all built-in
    /// scenarios; with --adapter, faults that are common in production]
    #[arg(long = "scenario", value_name = "SCENARIO")]
    scenarios: Vec<String>,
    /// Vary a lock setting, or `hold`, `rtt`, `pause` or `clock-rate`, and show what changes, as in
    /// `lease=5s,10s,30s`
    #[arg(long, value_name = "KEY=VALUES")]
    vary: Option<Vary>,
    /// Number of seeds per lock and scenario [default: 3; 20 with --scenario or --shard; 5 for
    /// --adapter]. With the default of 3, scenarios with unexpected or inconclusive results get 20
    /// seeds. The searches behind the table grow in proportion to N; their default equals 20
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..=1_000_000))]
    seeds: Option<u64>,
    /// First seed
    #[arg(long, value_name = "K", default_value_t = 1, value_parser = value_parser!(u64).range(..=1 << 62))]
    first_seed: u64,
    /// Split the seeds into N shards and run shard I, such as `3/8`; requires --json. Results are
    /// not checked against expectations until `locklab merge` combines the shards
    #[arg(long, value_name = "I/N", requires = "json")]
    shard: Option<Shard>,
    #[command(flatten)]
    require: Require,
    /// Write a JSON report to FILE
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    #[command(flatten)]
    outputs: OutputFiles,
    /// Output format
    #[arg(long, value_enum, default_value = "table")]
    format: Format,
    /// If the linearizability check reaches its step limit, retry it with FACTOR times as many
    /// steps; 1 means no retry
    #[arg(long, value_name = "FACTOR", default_value_t = 1, value_parser = value_parser!(u32).range(1..=1000))]
    budget: u32,
    #[command(flatten)]
    run_budget: BudgetOptions,
    #[command(flatten)]
    pub(super) jobs: Jobs,
    /// Do not print progress or notes
    #[arg(long, short)]
    quiet: bool,
    #[command(flatten)]
    deployment: DeploymentOptions,
    #[command(flatten)]
    numbers: OverrideOptions,
}

impl Compare {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let plan = self.plan()?;
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let outputs = self.outputs.open()?;
        let stop = Arc::new(AtomicBool::new(false));
        stop_runs_on_ctrl_c(&stop)?;

        let limits = plan.limits().filter(|_| !stop.load(Ordering::Relaxed));
        let limits_come_first = matches!(self.format, Format::Table | Format::Details);
        if let Some(limits) = limits.as_ref().filter(|_| limits_come_first && self.shard.is_none())
        {
            output::print(&tables::limits(limits, terminal));
        }
        let mut results = plan.execute(limits, json.is_some() || outputs.wants().1, &stop)?;
        let cut_short = results.searches.take_if(|_| stop.load(Ordering::Relaxed));
        let is_cut_short = cut_short.is_some();
        results.recorded_gaps = ignored::gaps();
        results
            .recorded_gaps
            .extend(cut_short.map(|it| Gap::InterruptedSearch { runs: it.runs() }));

        outputs.write(&results, &[]);
        if let Some(json) = json {
            let text = results.to_json();
            json.write(|file| file.write_all(text.as_bytes()));
        }
        results.limits.take_if(|_| limits_come_first);
        let exit = self.print(&results, terminal);
        note(!is_cut_short, "interrupted during the searches; the reports have only the scenarios");
        Ok(if is_cut_short { Exit::Stopped } else { exit })
    }

    /// Prints what follows the limits, and returns the exit code.
    fn print(&self, report: &Report, terminal: &Terminal) -> Exit {
        if let Some(partial) = report.partial {
            let missing = partial.of_runs - partial.runs;
            let text = "runs remaining; the reports are marked as partial";
            note(false, &format!("interrupted with {missing} {text}"));
        }
        let Seeds { first, count, .. } = report.seeds;
        if let Some(shard) = self.shard {
            if report.partial.is_some() {
                return Exit::Stopped;
            }
            output::print(&format!("shard {shard}: {count} seeds starting at {first}\n"));
            return Exit::Fine;
        }
        let is_missed = |cell: &ReportCell| cell.standing == CellAssessment::Blind;
        if count < Seeds::USUAL && report.sampled().any(is_missed) {
            let text = "so few seeds can miss rare violations; the built-in scenarios' expectations \
                 assume the default of 20";
            note(self.quiet, text);
        }
        let exit = if report.partial.is_some() { Exit::Stopped } else { Exit::of(report) };
        output::print(&self.format.render(report, terminal));
        exit
    }
}
