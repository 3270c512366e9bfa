//! Options that limit the events and memory of a run.

use clap::{Args, value_parser};
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::RunBudget;

/// Per-run limits that override those of the scenario.
#[derive(Args, Debug)]
pub(crate) struct BudgetOptions {
    /// Stop each run after N events, overriding the scenario's limit. Guarantees not yet violated
    /// are reported as unknown
    #[arg(long, value_name = "N")]
    #[arg(value_parser = value_parser!(u64).range(1..=1_000_000_000_000))]
    max_events: Option<u64>,
    /// Stop each run when its estimated memory use reaches MIB mebibytes, overriding the scenario's
    /// limit
    #[arg(long, value_name = "MIB")]
    #[arg(value_parser = value_parser!(u64).range(1..=1_000_000))]
    max_memory: Option<u64>,
}

impl BudgetOptions {
    /// Adds these limits to the replay commands.
    pub(crate) fn add_to(&self, calls: &mut ReplayCommands) {
        let both = [("events", self.max_events), ("memory", self.max_memory)];
        let options =
            both.into_iter().filter_map(|(what, max)| Some(format!(" --max-{what} {}", max?)));
        calls.with_options(&format!("{}{}", calls.options(), options.collect::<String>()));
    }

    /// Returns the limits that were given.
    pub(crate) fn budget(&self) -> RunBudget {
        RunBudget { max_events: self.max_events, max_memory: self.max_memory }
    }
}
