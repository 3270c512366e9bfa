//! The conditions that a worker waits for before its first start.

use super::config::Words;
use super::worker::WorkerSpec;
use crate::error::InvalidValue;
use locklab_contract::text::optional_duration;
use locklab_sim::names::unknown;
use serde::Deserialize;
use std::collections::BTreeSet;
use std::time::Duration;

/// The state that all copies of another worker must have reached.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Condition {
    Started,
    /// Its health check has passed.
    Healthy,
    /// It has exited with code 0.
    Completed,
}

/// A command that runs on a worker's machine, and exits with 0 once that worker is ready.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct HealthCheck {
    pub(crate) command: Words,
    #[serde(default, with = "optional_duration")]
    pub(crate) interval: Option<Duration>,
    #[serde(default, with = "optional_duration")]
    pub(crate) timeout: Option<Duration>,
}

/// Rejects the conditions that can never hold.
pub(super) fn check(workers: &[WorkerSpec]) -> Result<(), InvalidValue> {
    for (name, condition) in workers.iter().flat_map(|it| &it.start_after) {
        let mut named = workers.iter().filter(|it| it.name == *name).peekable();
        if named.peek().is_none() {
            let why = unknown("worker", name, workers.iter().map(|it| it.name.as_str()));
            return Err(InvalidValue::new(format!("{name} ="), format!("`start_after`: {why}")));
        }
        if *condition == Condition::Healthy && named.any(|it| it.health_check.is_none()) {
            let why = format!(
                "{name} cannot become healthy; give it `health_check = {{ command = \"...\" }}`"
            );
            return Err(InvalidValue::new(format!("{name} ="), why));
        }
    }
    let mut waiting = Vec::from_iter(workers);
    loop {
        let names = BTreeSet::from_iter(waiting.iter().map(|it| it.name.as_str()));
        let count = waiting.len();
        waiting.retain(|it| it.start_after.keys().any(|name| names.contains(name.as_str())));
        if waiting.is_empty() {
            return Ok(());
        }
        if waiting.len() == count {
            let names = Vec::from_iter(names).join(", ");
            let why =
                format!("`start_after` has a cycle, so {names} cannot start; remove an entry");
            return Err(InvalidValue::new("start_after", why));
        }
    }
}
