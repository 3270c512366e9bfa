//! Runs a suite with a progress bar and Ctrl-C handling.

pub(crate) mod questions;

use crate::error::CliError;
use crate::options::named::library;
use crate::output::progress;
use crate::stop::{runs_are_made, stop_runs_on_ctrl_c};
use locklab_comparison::suite::{Comparison, Suite, SuiteProgress};
use locklab_formats::report::Seeds;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// Runs every lock in every scenario on these seeds. After Ctrl-C, the results are incomplete.
pub(crate) fn run_all(
    registry: &Registry,
    scenarios: &[Scenario],
    seeds: Seeds,
    quiet: bool,
) -> Result<Comparison, CliError> {
    let stop = Arc::new(AtomicBool::new(false));
    stop_runs_on_ctrl_c(&stop)?;
    Ok(run_suite(&stop, suite(registry, scenarios, seeds), quiet))
}

/// Pairs of the names of a lock and a scenario.
pub(crate) type Pairs = BTreeSet<(String, String)>;

/// Returns a suite on these seeds. If their number depends on the results, a library gets a fixed
/// number instead, because its runs are slow.
pub(crate) fn suite<'a>(
    registry: &'a Registry,
    scenarios: &'a [Scenario],
    seeds: Seeds,
) -> Suite<'a> {
    Suite::new(registry, scenarios, seeds.first..seeds.first + seeds.count)
        .while_in_doubt(seeds.at_least)
        .with_fixed_seeds(|lock| library::is_library(lock).then_some(library::DEFAULT_SEEDS))
}

/// Runs a suite until `stop` is set.
pub(crate) fn run_suite(stop: &AtomicBool, suite: Suite<'_>, quiet: bool) -> Comparison {
    let bar = progress::bar(quiet, "runs");
    let on_progress = |progress: SuiteProgress<'_>| {
        bar.set_length(progress.total);
        bar.set_position(bar.position().max(progress.done));
        if !bar.is_hidden() {
            bar.set_message(format!("{} in {}", progress.protocol, progress.scenario));
        }
    };
    let comparison = suite.with_witnesses().run(&on_progress, stop);
    runs_are_made();
    bar.finish_and_clear();
    comparison
}
