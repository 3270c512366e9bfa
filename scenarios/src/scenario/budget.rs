//! Event and memory limits of a run, from its scenario or from the caller.

use super::Scenario;

/// A budget for runs, in place of what their scenarios say.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RunBudget {
    /// The number of events after which a run is given up, if it is not for the scenario to say.
    pub most_events: Option<u64>,
    /// The memory in MiB after which a run is given up, if it is not for the scenario to say.
    pub most_memory: Option<u64>,
}

impl RunBudget {
    /// Puts it in the place of what a scenario says.
    pub fn given_to(self, scenario: Scenario) -> Scenario {
        Scenario {
            most_events: self.most_events.unwrap_or(scenario.most_events),
            most_memory: self.most_memory.unwrap_or(scenario.most_memory),
            ..scenario
        }
    }
}
