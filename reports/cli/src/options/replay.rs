//! The options of `locklab replay`, which apply to the findings of every command.

use super::adapter::Variables;
use super::named::library::LibraryOptions;
use super::run_budget::BudgetOptions;
use crate::error::CliError;
use clap::Args;
use locklab_contract::text::parse_duration;
use std::path::PathBuf;
use std::time::Duration;

/// Replays a recorded failure and reports whether it still reproduces.
#[derive(Args, Debug)]
#[command(
    after_help = "Exit codes: 1 if the guarantee is still violated, 0 if it holds, 3 if the result is \
     inconclusive"
)]
pub(crate) struct ReplayOptions {
    /// Directory of a failure saved by `search`, `test` or `check`, such as findings/raft-lease-kept
    #[arg(value_name = "DIR")]
    pub(crate) folder: PathBuf,
    #[command(flatten)]
    pub(crate) run_budget: BudgetOptions,
    #[command(flatten)]
    pub(crate) library: LibraryOptions,
    #[command(flatten)]
    pub(crate) variables: Variables,
    /// For a finding of `test`: give up after this time, such as `30s`
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub(crate) time: Option<Duration>,
    /// For a finding of `test`: run at most N similar cases once the recorded one passes
    #[arg(long, value_name = "N")]
    pub(crate) runs: Option<usize>,
    /// Print only the verdict
    #[arg(long, short)]
    pub(crate) quiet: bool,
}

impl ReplayOptions {
    pub(crate) fn reject_variables(&self) -> Result<(), CliError> {
        let why = "`--env` is for a finding in an application; an adapter takes `--option`";
        if self.variables.env.is_empty() { Ok(()) } else { Err(CliError::asked(why)) }
    }
}
