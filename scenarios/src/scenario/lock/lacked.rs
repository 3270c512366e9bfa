//! Settings that a scenario specifies for several locks, and that one of them cannot apply.

use super::{KnownLocks, LockSettings, SettingsTable, family_of};
use crate::gap::Gap;
use crate::input::read_toml;
use crate::scenario::Scenario;
use crate::scenario::bounds::SERVERS;
use locklab_contract::family::Description;
use locklab_contract::id::NodeId;
use std::collections::{BTreeMap, BTreeSet};
use std::iter::once;
use std::path::Path;
use toml::de::DeTable;

/// Raises `servers` to the lock's minimum. A number that is too large is
/// returned unchanged, for the lock to reject.
pub(super) fn usable_servers(lock: &Description, table: &SettingsTable, servers: usize) -> usize {
    let is_rejected =
        |number| lock.check(table, Some(number)).is_err_and(|invalid| invalid.key == "servers");
    (servers..=SERVERS.max as usize).find(|number| !is_rejected(*number)).unwrap_or(servers)
}

impl Scenario {
    /// Returns the keys of shared settings that this lock ignores: it has no such setting, another
    /// setting disables it, or a more specific table overrides a per-node value. Empty if the
    /// scenario does not apply to the lock.
    pub fn settings_lacked_by(&self, lock: &Description) -> BTreeSet<&str> {
        if !self.lists_lock(lock) {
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

    /// The value of `servers` that this lock runs with; `None` if it is unset or has no effect.
    pub(crate) fn servers_for(&self, lock: &Description) -> Option<usize> {
        let servers = self.servers.filter(|_| lock.chooses_servers)?;
        Some(usable_servers(lock, &self.lock.of(lock), servers))
    }

    /// The scenario as this lock runs it: without the settings that the lock ignores, and
    /// with the number of servers that it uses.
    #[must_use]
    pub fn effective_for(mut self, lock: &Description) -> Self {
        self.servers = self.servers_for(lock);
        self.lock.all.retain(|key, _| lock.has(key));
        for (node, settings) in self.node_settings_for(lock) {
            match node {
                NodeId::Client(id) => self.client.entry(id).or_default().lock = settings,
                NodeId::Server(id) => self.server.entry(id).or_default().lock = settings,
                NodeId::Storage => {}
            }
        }
        self
    }

    /// Returns a gap for each setting that one of these locks ignores or adjusts. `source` names the
    /// scenario's file.
    pub fn ignored_settings(&self, source: &str, locks: &[&Description]) -> Vec<Gap> {
        let mut ignoring: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for lock in locks.iter().filter(|lock| self.lists_lock(lock)) {
            let mut keys = self.settings_lacked_by(lock);
            keys.extend((self.servers != self.servers_for(lock)).then_some("servers"));
            keys.extend(self.unread_keys(lock));
            keys.into_iter()
                .for_each(|key| ignoring.entry(key).or_default().push(lock.name.to_owned()));
        }
        let gap = |(key, locks): (&str, _)| Gap::IgnoredSetting {
            source: source.to_owned(),
            key: key.to_owned(),
            locks,
        };
        ignoring.into_iter().map(gap).collect()
    }

    /// Returns a warning for each setting that one of these locks ignores or adjusts. `file` is
    /// the scenario's file, which is read again to find the lines.
    pub fn setting_warnings(&self, file: &Path, locks: &[&Description]) -> Vec<String> {
        self.warnings_by_key(file, locks).into_iter().map(|(_, warning)| warning).collect()
    }

    /// Like [`setting_warnings`](Self::setting_warnings), but also returns the key of each setting.
    pub(crate) fn warnings_by_key(
        &self,
        file: &Path,
        locks: &[&Description],
    ) -> Vec<(&str, String)> {
        let mut lacking: BTreeMap<&str, Vec<&Description>> = BTreeMap::new();
        for lock in locks {
            for key in self.settings_lacked_by(lock) {
                lacking.entry(key).or_default().push(lock);
            }
        }
        let known = KnownLocks::of_program();
        let warning = |key: &str, locks: &[&Description]| {
            let is_meant =
                |table: &str| table == "lock" || locks.iter().any(|lock| table == family_of(lock));
            let names: Vec<&str> = locks.iter().map(|lock| lock.name).collect();
            let mut have = known.with_setting(key);
            have.retain(|name| !names.contains(name));
            format!(
                "{}: `{key}` has no effect on `{}`; locks that have it: {}\n\
                 help: move it to `[lock.NAME]` or `[lock.where-possible]`, or restrict the scenario with `protocols`",
                place_of_setting(file, key, &is_meant),
                names.join("`, `"),
                have.join(", ")
            )
        };
        let servers = self.server_warnings(file, locks).into_iter().map(|text| ("servers", text));
        let lacked = lacking.into_iter().map(|(key, locks)| (key, warning(key, &locks)));
        lacked.chain(servers).chain(self.ignored_warnings(file, locks)).collect()
    }

    fn server_warnings(&self, file: &Path, locks: &[&Description]) -> Vec<String> {
        let Some(asked) = self.servers else { return Vec::new() };
        let mut by_number: BTreeMap<Option<usize>, Vec<&str>> = BTreeMap::new();
        for lock in locks.iter().filter(|lock| self.lists_lock(lock)) {
            by_number.entry(self.servers_for(lock)).or_default().push(lock.name);
        }
        by_number.remove(&Some(asked));
        let warning = |(used, names): (Option<usize>, Vec<&str>)| {
            let (place, names) =
                (place_of_setting(file, "servers", &str::is_empty), names.join("`, `"));
            match used {
                Some(used) => format!(
                    "{place}: `servers` is {asked}, too few for `{names}`; using {used}\n\
                     help: set the number in `[lock.NAME]`, or restrict the scenario with `protocols`"
                ),
                None => format!(
                    "{place}: `servers` has no effect on `{names}`: the number of servers is fixed\n\
                     help: remove `servers`, or move it to the table of a lock that supports it, such as `[lock.raft]`"
                ),
            }
        };
        by_number.into_iter().map(warning).collect()
    }
}

/// Returns `FILE:LINE` for the first line that sets this key in a table whose name `is_meant`
/// accepts. The name is `lock` for `[lock]`, `ttl` for `[lock.ttl]`, and empty at the top level.
/// The line is omitted if the file cannot be read again, as with a pipe.
pub fn place_of_setting(file: &Path, key: &str, is_meant: &dyn Fn(&str) -> bool) -> String {
    place_below(file, &[], key, is_meant)
}

/// Like [`place_of_setting`], but searches only the table with this path, whose name counts as empty.
pub(super) fn place_below(
    file: &Path,
    path: &[&str],
    key: &str,
    is_meant: &dyn Fn(&str) -> bool,
) -> String {
    let text = file.is_file().then(|| read_toml(file).ok()).flatten().unwrap_or_default();
    let top = DeTable::parse(&text).ok();
    let table = top.as_ref().and_then(|top| {
        path.iter().try_fold(top.get_ref(), |table, name| table.get(*name)?.get_ref().as_table())
    });
    match table.and_then(|table| offset_of(key, "", table, is_meant)) {
        Some(offset) => format!("{}:{}", file.display(), text[..offset].matches('\n').count() + 1),
        None => file.display().to_string(),
    }
}

/// Returns the offset of the first such key in or below a table.
fn offset_of(
    key: &str,
    called: &str,
    table: &DeTable<'_>,
    is_meant: &dyn Fn(&str) -> bool,
) -> Option<usize> {
    let offsets = table.iter().filter_map(|(name, value)| match value.get_ref().as_table() {
        Some(inner) => offset_of(key, name.get_ref(), inner, is_meant),
        None => (name.get_ref() == key && is_meant(called)).then(|| name.span().start),
    });
    offsets.min()
}
