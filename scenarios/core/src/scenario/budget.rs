//! Event and memory limits of a run, from its scenario or from the caller.

use super::Scenario;

/// Run limits that override those of a scenario.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RunBudget {
    /// The event limit; `None` to use the scenario's.
    pub most_events: Option<u64>,
    /// The memory limit in MiB; `None` to use the scenario's.
    pub most_memory: Option<u64>,
}

impl RunBudget {
    /// Applies these limits to a scenario.
    pub fn given_to(self, scenario: Scenario) -> Scenario {
        Scenario {
            most_events: self.most_events.unwrap_or(scenario.most_events),
            most_memory: self.most_memory.unwrap_or(scenario.most_memory),
            ..scenario
        }
    }
}
