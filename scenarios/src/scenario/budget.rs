//! The budget of a run: what its scenario says that it may use up, or whoever runs it.

use super::Scenario;
use super::error::FormError;
use super::form::{Form, placed};
use locklab_sim::least_memory;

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

    /// Puts it in the place of what a file says.
    pub(super) fn replace(self, form: &mut Form) {
        if let Some(most) = self.most_events {
            form.most_events = placed(most);
        }
        if let Some(most) = self.most_memory {
            form.most_memory = placed(most);
        }
    }
}

/// Refuses a scenario whose nodes alone take more memory than a run may use.
pub(super) fn has_room(form: &Form) -> Result<(), FormError> {
    let (clients, most) = (*form.clients.as_ref(), *form.most_memory.as_ref());
    let needed = least_memory(clients);
    if needed <= most {
        return Ok(());
    }
    let text = format!(
        "`clients` is {clients}, which takes {needed} MiB of memory or more, but a run may use {most}"
    );
    let help = "raise `most_memory` in the file or `--most-memory` on the command line";
    Err(FormError::new(form.clients.span(), text).help(help))
}
