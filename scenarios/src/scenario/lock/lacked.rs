//! The common settings that a scenario sets for several locks, and that one of them does not have.

use super::{LockSettings, family_of, has};
use crate::scenario::Scenario;
use locklab_protocols::family::Description;
use std::collections::BTreeSet;
use std::iter::once;

impl Scenario {
    /// Returns the keys of the settings that are meant for this lock among others, and that it runs
    /// without because it has no such setting. None, if the scenario is not for it.
    pub fn settings_lacked_by(&self, lock: &Description) -> BTreeSet<&str> {
        if !self.lists(lock.name) {
            return BTreeSet::new();
        }
        let of_nodes = self.locks_of_nodes().map(|(_, settings)| settings);
        let tables = once(&self.lock)
            .chain(of_nodes)
            .flat_map(|LockSettings { all, of }| once(all).chain(of.get(&family_of(lock))));
        let keys = tables.flat_map(|table| table.keys().map(String::as_str));
        keys.filter(|key| !has(lock, key)).collect()
    }
}
