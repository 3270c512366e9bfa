//! Runs a suite with a progress bar and Ctrl-C handling.

use super::error::CliError;
use super::stop::{runs_are_made, stop_runs_on_ctrl_c};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use locklab_formats::report::Seeds;
use locklab_formats::terminal::is_watched;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::suite::{Comparison, Suite, SuiteProgress};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// Runs every lock in every scenario on these seeds. If somebody stops it, runs are missing.
pub(super) fn play(
    registry: &Registry,
    scenarios: &[Scenario],
    seeds: Seeds,
    quiet: bool,
) -> Result<Comparison, CliError> {
    let stop = Arc::new(AtomicBool::new(false));
    stop_runs_on_ctrl_c(&stop)?;
    Ok(run_until(&stop, registry, scenarios, seeds, quiet))
}

/// Like [`play`], for a caller that has already installed the Ctrl-C handler that sets `stop`.
pub(super) fn run_until(
    stop: &AtomicBool,
    registry: &Registry,
    scenarios: &[Scenario],
    seeds: Seeds,
    quiet: bool,
) -> Comparison {
    let suite = Suite::new(registry, scenarios, seeds.first..seeds.first + seeds.count);
    run_suite(stop, suite.while_in_doubt(seeds.at_least), quiet)
}

/// Runs a suite until `stop` is set.
pub(super) fn run_suite(stop: &AtomicBool, suite: Suite<'_>, quiet: bool) -> Comparison {
    let bar = bar(quiet);
    let on_progress = |progress: SuiteProgress<'_>| {
        if !bar.is_hidden() {
            bar.set_length(progress.total);
            bar.set_position(bar.position().max(progress.done));
            bar.set_message(format!("{} in {}", progress.protocol, progress.scenario));
        }
    };
    let comparison = suite.with_witnesses().run(&on_progress, stop);
    runs_are_made();
    bar.finish_and_clear();
    comparison
}

fn bar(quiet: bool) -> ProgressBar {
    let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::hidden());
    if !quiet && is_watched() {
        bar.set_draw_target(ProgressDrawTarget::stderr());
        let template = "{bar:30} {pos}/{len} runs, {eta} left  {msg}";
        bar.set_style(ProgressStyle::with_template(template).expect("a good template"));
    }
    bar
}
