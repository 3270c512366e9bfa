//! The common settings that a scenario sets for several locks, and that one of them runs without.

use super::{LockSettings, family_of};
use crate::input::read_input;
use crate::scenario::Scenario;
use locklab_protocols::family::Description;
use std::collections::BTreeSet;
use std::iter::once;
use std::path::Path;
use toml::de::DeTable;

impl Scenario {
    /// Returns the keys of the settings that are meant for this lock among others, and that it runs without: it has no
    /// such setting, another one leaves it without a meaning, or what is said of fewer locks goes before what a
    /// single node says. None, if the scenario is not for it.
    pub fn settings_lacked_by(&self, lock: &Description) -> BTreeSet<&str> {
        if !self.lists(lock.name) {
            return BTreeSet::new();
        }
        let of_nodes = self.locks_of_nodes().map(|(_, settings)| settings);
        let mut lacked = BTreeSet::new();
        for settings @ LockSettings { all, of } in once(&self.lock).chain(of_nodes) {
            let used = self.lock.with(settings).of(lock);
            let keys = once(all).chain(of.get(&family_of(lock))).flat_map(|table| table.keys());
            lacked.extend(keys.filter(|key| !used.contains_key(*key)).map(String::as_str));
            let own = settings.of(lock);
            let keys = of.values().flat_map(|table| table.keys());
            let loses =
                |key: &&String| own.get(*key).is_some_and(|value| used.get(*key) != Some(value));
            lacked.extend(keys.filter(loses).map(String::as_str));
        }
        lacked
    }
}

/// Returns the name of a scenario file with the first line in which it sets this key, in a table whose name is accepted:
/// `FILE:LINE`. That name is `lock` for `[lock]`, `ttl` for `[lock.ttl]`, and empty at the top of the file. Without a line if the
/// file cannot be read a second time, as a pipe cannot.
pub fn place_of_setting(file: &Path, key: &str, is_meant: &dyn Fn(&str) -> bool) -> String {
    let text = file.is_file().then(|| read_input(file).ok()).flatten().unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let top = DeTable::parse(&text).ok();
    match top.and_then(|top| offset_of(key, ("", top.get_ref()), is_meant)) {
        Some(offset) => format!("{}:{}", file.display(), text[..offset].matches('\n').count() + 1),
        None => file.display().to_string(),
    }
}

/// Returns the offset of the first such key in or below a table.
fn offset_of(
    key: &str,
    (called, table): (&str, &DeTable<'_>),
    is_meant: &dyn Fn(&str) -> bool,
) -> Option<usize> {
    let offsets = table.iter().filter_map(|(name, value)| match value.get_ref().as_table() {
        Some(inner) => offset_of(key, (name.get_ref(), inner), is_meant),
        None => (name.get_ref() == key && is_meant(called)).then(|| name.span().start),
    });
    offsets.min()
}
