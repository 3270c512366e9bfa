//! What no real code supports, whichever environment runs it.

use crate::scenario::Scenario;

/// Returns why a scenario's settings cannot be applied to a library, if they cannot.
pub fn unsupported_setting(scenario: &Scenario) -> Option<String> {
    if let Some(key) = scenario.key_of_simulated_servers() {
        return Some(format!("sets `{key}`, which applies only to simulated servers"));
    }
    let has_node_settings = scenario.locks_of_nodes().next().is_some();
    has_node_settings.then(|| "configures single nodes, but adapters share one lease".to_owned())
}
