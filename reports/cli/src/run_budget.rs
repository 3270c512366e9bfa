//! Options that say what a run may use up.

use clap::{Args, value_parser};
use locklab_formats::ReplayCommands;
use locklab_scenarios::scenario::RunBudget;

/// The budget of each run, in place of what its scenario says.
#[derive(Args, Debug)]
pub(super) struct BudgetOptions {
    /// Give each run up after so many events, whatever its scenario says: what did not break by then
    /// is unknown
    #[arg(long, value_name = "N", value_parser = value_parser!(u64).range(1..=1_000_000_000_000))]
    most_events: Option<u64>,
    /// Give each run up when it keeps so many MiB of memory, whatever its scenario says
    #[arg(long, value_name = "MIB", value_parser = value_parser!(u64).range(1..=1_000_000))]
    most_memory: Option<u64>,
}

impl BudgetOptions {
    /// Lets the commands that play a run again give it the same budget.
    pub(super) fn add_to(&self, calls: &mut ReplayCommands) {
        let both = [("events", self.most_events), ("memory", self.most_memory)];
        let said =
            both.into_iter().filter_map(|(what, most)| Some(format!(" --most-{what} {}", most?)));
        calls.with_options(&format!("{}{}", calls.options(), said.collect::<String>()));
    }

    /// The budget that they say.
    pub(super) fn budget(&self) -> RunBudget {
        RunBudget { most_events: self.most_events, most_memory: self.most_memory }
    }
}
