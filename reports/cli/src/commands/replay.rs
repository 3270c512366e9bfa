//! `locklab replay`: checks whether a recorded failure still reproduces.

use super::adapter_options::Variables;
use super::error::CliError;
use super::named;
use super::named::library::LibraryOptions;
use super::output;
use super::run_budget::BudgetOptions;
use super::stop::end_on_ctrl_c;
use clap::Args;
use locklab_formats::exit::Exit;
use locklab_formats::visible::visible;
use locklab_protocols::spec::Verdict;
use locklab_scenarios::artifact::{self, Artifact};
use locklab_scenarios::recorded_run::RecordedRun;
use locklab_scenarios::sim::text::parse_duration;
use std::path::PathBuf;
use std::time::Duration;

/// Replays a recorded failure and reports whether it still reproduces.
#[derive(Args, Debug)]
#[command(
    after_help = "Exit codes: 1 if the guarantee is still violated, 0 if it holds, 3 if the result is \
     inconclusive"
)]
pub(super) struct Replay {
    /// Directory of a failure saved by `search`, `test` or `check`, such as findings/raft-lease-kept
    #[arg(value_name = "DIR")]
    pub(super) folder: PathBuf,
    #[command(flatten)]
    run_budget: BudgetOptions,
    #[command(flatten)]
    pub(super) library: LibraryOptions,
    #[command(flatten)]
    pub(super) variables: Variables,
    /// For a finding of `test`: give up after this time, such as `30s`
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub(super) time: Option<Duration>,
    /// For a finding of `test`: run at most N similar cases once the recorded one passes
    #[arg(long, value_name = "N")]
    pub(super) runs: Option<usize>,
    /// Print only the verdict
    #[arg(long, short)]
    pub(super) quiet: bool,
}

impl Replay {
    pub(super) fn reject_variables(&self) -> Result<(), CliError> {
        let why = "`--env` is for a finding in an application; an adapter takes `--option`";
        if self.variables.env.is_empty() { Ok(()) } else { Err(CliError::asked(why)) }
    }

    pub(super) fn run(&self) -> Result<Exit, CliError> {
        end_on_ctrl_c()?;
        #[cfg(unix)]
        if let Some(exit) = crate::test::artifact::replay(self)? {
            return Ok(exit);
        }
        self.reject_variables()?;
        let shelf = self.library.for_artifact(&self.folder)?;
        let known = shelf.known().within(self.run_budget.budget());
        let artifact = Artifact::load(&self.folder, &known).map_err(CliError::asked)?;
        if self.time.is_some() || self.runs.is_some() {
            return Err(CliError::asked(
                "`--time` and `--runs` are for a finding of `test`; limit this one with `--max-events`",
            ));
        }
        let finding = &artifact.finding;
        let entry = shelf.entry(&finding.protocol).map_err(CliError::asked)?;
        let file = self.folder.join("scenario.toml");
        named::warn_of_lacked_settings((&file, &artifact.scenario), [entry]);
        let run = artifact.recorded(entry);
        let mut page = String::new();
        if !self.quiet {
            page = format!("{}\n", artifact::story(&run));
        }
        let outcome = run.outcome();
        let name = format!("{}: {}", finding.protocol, finding.guarantee);
        let (told, exit) = match outcome.verdicts.get(&finding.guarantee) {
            Some(Verdict::Broken { at, reason }) => {
                (format!("{name} is still violated at {at}: {reason}"), Exit::Broken)
            }
            Some(Verdict::Held) => (format!("{name} now holds"), Exit::Fine),
            Some(Verdict::Unknown { reason } | Verdict::NotExercised { reason }) => (
                format!("{name} is not violated, but was not exercised: {reason}"),
                Exit::Undecided,
            ),
            None => (format!("{name} was not checked"), Exit::Undecided),
        };
        page += &format!("{told}\n");
        let known = visible(&finding.hash);
        let hash = format!("{:016x}", outcome.hash);
        if !known.is_empty() && hash != known {
            page += &format!(
                "this run differs from the recorded one: its hash is {hash}, not {known}\n"
            );
        }
        output::print(&page);
        Ok(exit)
    }
}
