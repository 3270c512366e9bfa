//! What the hosts of real code can inject and observe.

use crate::scenario::Scenario;

/// The host that runs a lock. Support for individual faults is declared by
/// [`AnyLock::unsupported_fault`](super::AnyLock).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Host {
    /// The simulator of state machines.
    Simulator,
    /// madsim, for async code.
    Madsim,
    /// The simulator of unmodified programs.
    VirtualTime,
}

impl Host {
    /// Returns true if it observes the events and disk syncs of servers.
    pub fn sees_servers(self) -> bool {
        self == Self::Simulator
    }

    /// Returns true if a clock fault reaches every clock and timer of a node. On madsim, it misses
    /// those of the standard library and of the runtime.
    pub(crate) fn skews_all_clocks(self) -> bool {
        self != Self::Madsim
    }

    /// Returns true if a run takes seconds instead of milliseconds.
    pub fn is_slow(self) -> bool {
        self == Self::VirtualTime
    }
}

/// Returns why a scenario's settings cannot be applied to a library, if they cannot.
pub fn unsupported_setting(scenario: &Scenario) -> Option<String> {
    if scenario.script.is_some() {
        return Some("is scripted, so it runs only in virtual time, with `--adapter`".to_owned());
    }
    if let Some(key) = scenario.key_of_simulated_servers() {
        return Some(format!("sets `{key}`, which applies only to simulated servers"));
    }
    let has_node_settings = scenario.locks_of_nodes().next().is_some();
    has_node_settings.then(|| "configures single nodes, but adapters share one lease".to_owned())
}
