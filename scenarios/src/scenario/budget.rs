//! Event and memory limits of a run, from its scenario or from the caller.

use super::Scenario;

/// Run limits that override those of a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RunBudget {
    /// The event limit; `None` to use the scenario's.
    pub max_events: Option<u64>,
    /// The memory limit in MiB; `None` to use the scenario's.
    pub max_memory: Option<u64>,
}

impl RunBudget {
    /// Applies these limits to a scenario.
    pub fn given_to(self, scenario: Scenario) -> Scenario {
        Scenario {
            max_events: self.max_events.unwrap_or(scenario.max_events),
            max_memory: self.max_memory.unwrap_or(scenario.max_memory),
            ..scenario
        }
    }
}
