//! `locklab shrink`: minimizes a recorded failure.

use crate::error::CliError;
use crate::options::named;
use crate::options::named::library::{self, LibraryOptions};
use crate::options::run_budget::BudgetOptions;
use crate::output::FindingDirectory;
use crate::output::{self, progress};
use crate::stop::on_ctrl_c;
use clap::Args;
use locklab_formats::exit::Exit;
use locklab_scenarios::artifact::Artifact;
use locklab_scenarios::shrink::{self, RngSource, shrink};
use locklab_text::terminal::many;
use locklab_text::visible::visible_path;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Shrinks a recorded failure.
#[derive(Args, Debug)]
pub(crate) struct Shrink {
    /// Directory of a saved failure, such as findings/raft-lease-kept. It is replaced, unless you have
    /// changed it; the result then goes beside it, to DIR-2
    #[arg(value_name = "DIR")]
    folder: PathBuf,
    /// Approximate maximum number of runs [default: 4000; 150 for an adapter]
    #[arg(long, value_name = "N")]
    runs: Option<u64>,
    #[command(flatten)]
    run_budget: BudgetOptions,
    #[command(flatten)]
    library: LibraryOptions,
    /// Do not print progress
    #[arg(long, short)]
    quiet: bool,
}

impl Shrink {
    pub(super) fn run(&self) -> Result<Exit, CliError> {
        output::folder_at(&self.folder)?;
        #[cfg(unix)]
        if let Some(exit) = super::test::artifact::shrink(&self.folder, &self.library, self.runs)? {
            return Ok(exit);
        }
        let builtin = self.library.for_artifact(&self.folder)?;
        let options = self.library.options_for_artifact(&self.folder)?;
        let known = builtin.known().within(self.run_budget.budget());
        let artifact = Artifact::load(&self.folder, &known).map_err(CliError::asked)?;
        let stop = Arc::new(AtomicBool::new(false));
        on_ctrl_c(&stop)?;
        let entry = builtin.entry(&artifact.finding.protocol).map_err(CliError::asked)?;
        let file = self.folder.join("scenario.toml");
        named::warn_of_lacked_settings(&file, &artifact.scenario, [entry]);
        let max_runs = self.runs.unwrap_or_else(|| library::shrink_runs(entry.name()));
        let template = "{bar:30} {pos} of at most {len} runs  {msg}";
        let bar = progress::styled_bar(self.quiet, "runs", template);
        bar.set_length(max_runs);
        let mut on_progress = |progress: shrink::ShrinkProgress| {
            bar.set_position(progress.runs);
            let shrink::FailureSize { faults, clients, .. } = progress.size;
            bar.set_message(format!("{}, {}", many(faults, "fault"), many(clients, "client")));
            match stop.load(Ordering::Relaxed) {
                true => ControlFlow::Break(()),
                false => ControlFlow::Continue(()),
            }
        };
        let source = RngSource::Schedule(artifact.schedule.clone());
        let guarantee = artifact.finding.guarantee;
        let scenario = artifact.scenario.clone().effective_for(entry.description());
        let shrunk = shrink(entry, &scenario, &source, guarantee, max_runs, &mut on_progress)
            .map_err(CliError::asked)?;
        bar.finish_and_clear();
        let outcome = &shrunk.outcome;
        let mut smaller =
            Artifact::new(entry, shrunk.scenario.clone(), shrunk.schedule, guarantee, outcome);
        smaller.finding.found = artifact.finding.found;
        let directory = FindingDirectory::replacing(&self.folder);
        let is_saved = library::save_artifact(&directory, &smaller, entry, &options);
        let story = locklab_scenarios::story::text(&smaller.recorded(entry));
        let told = |size: shrink::FailureSize| {
            let shrink::FailureSize { faults, clients, servers, locks, steps, decisions } = size;
            let counts = [
                many(faults, "fault"),
                many(clients, "client"),
                many(servers, "server"),
                many(locks, "lock"),
                many(steps, "step"),
            ];
            format!("{}, {} in the schedule", counts.join(", "), many(decisions, "decision"))
        };
        let before = told(shrunk.before);
        let after = told(shrunk.after);
        let runs = shrunk.runs;
        output::print(&format!("before  {before}\nafter   {after}\n{runs} runs\n\n{story}"));
        if is_saved && directory.path() != self.folder {
            let [old, new] = [&self.folder, directory.path()].map(visible_path);
            output::print(&format!(
                "`{old}` may have your changes, so the result is in `{new}`.\n"
            ));
        }
        Ok(if stop.load(Ordering::Relaxed) { Exit::Stopped } else { Exit::Fine })
    }
}
