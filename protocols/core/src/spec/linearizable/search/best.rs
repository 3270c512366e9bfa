//! A set of configurations in which none covers another.

use super::Stop;
use super::configuration::Configuration;
use std::collections::BTreeSet;

/// The number of entries and comparisons that one step pays for, so that a budget bounds the time.
const PER_STEP: usize = 64;

/// The best configurations among those that were inserted: every event that fits one of the others
/// also fits one of these.
#[derive(Default)]
pub(super) struct Best(BTreeSet<Configuration>);

impl Best {
    /// Inserts a configuration and drops those that it covers. Returns false if it is covered itself.
    pub(super) fn insert(
        &mut self,
        configuration: &Configuration,
        steps: &mut u64,
    ) -> Result<bool, Stop> {
        // Configurations that differ only in their unknown operations are adjacent in the set.
        let alike = self.0.range(configuration.without_unknown_operations()..);
        let alike: Vec<_> = alike.take_while(|other| configuration.has_state_of(other)).collect();
        let cost = (configuration.size() + alike.len()) / PER_STEP;
        *steps = steps.checked_sub(cost as u64).ok_or(Stop::Budget)?;
        if alike.iter().any(|other| other.covers(configuration)) {
            return Ok(false);
        }
        let worse = alike.into_iter().filter(|other| configuration.covers(other));
        for other in worse.cloned().collect::<Vec<_>>() {
            self.0.remove(&other);
        }
        Ok(self.0.insert(configuration.clone()))
    }

    pub(super) fn into_set(self) -> BTreeSet<Configuration> {
        self.0
    }
}
