//! Per-node settings that their node does not read, such as the `lease` of an etcd server.
//!
//! These make a pass inconclusive. A setting with a
//! [`read_by`](locklab_contract::family::Setting::read_by) annotation is rejected instead.

use super::lacked::place_below;
use super::{LockSettings, WHERE_POSSIBLE, family_of};
use crate::scenario::Scenario;
use crate::scenario::products::names_of;
use locklab_contract::contract::{Protocol, Side};
use locklab_contract::family::Description;
use locklab_contract::id::NodeId;
use locklab_protocols::profiles::{self, Product, TIMEOUTS};
use std::collections::BTreeMap;
use std::path::Path;

/// A setting that has no effect on the node for which it is set.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Ignored {
    key: &'static str,
    /// False if the setting describes the whole system, so that no single node reads it.
    other_side_reads_it: bool,
}

impl Scenario {
    /// Returns the settings of each node that has its own, without those that it does not read.
    pub(crate) fn node_settings_for(&self, lock: &Description) -> Vec<(NodeId, LockSettings)> {
        let effective = |(node, own): (NodeId, &LockSettings)| {
            let mut read = own.clone();
            for Ignored { key, .. } in self.ignored(lock, node, own) {
                read.unset_everywhere(key);
            }
            // The remaining settings may be valid only together with an ignored one.
            let is_valid = lock.check(&self.lock.with(&read).of(lock), self.servers_for(lock));
            (node, if is_valid.is_ok() { read } else { own.clone() })
        };
        self.locks_of_nodes().map(effective).collect()
    }

    /// Returns the keys that are set for a node that does not read them.
    pub(super) fn unread_keys(&self, lock: &Description) -> Vec<&'static str> {
        let all = self.locks_of_nodes().flat_map(|(node, own)| self.ignored(lock, node, own));
        all.map(|it| it.key).collect()
    }

    /// Returns a warning, with its key, for each setting that its node does not read.
    pub(super) fn ignored_warnings(
        &self,
        file: &Path,
        locks: &[&Description],
    ) -> Vec<(&'static str, String)> {
        let mut found: BTreeMap<(NodeId, Ignored), Vec<&Description>> = BTreeMap::new();
        for lock in locks.iter().filter(|lock| self.lists_lock(lock)) {
            for (node, own) in self.locks_of_nodes() {
                for ignored in self.ignored(lock, node, own) {
                    found.entry((node, ignored)).or_default().push(lock);
                }
            }
        }
        let warnings = found.into_iter();
        warnings.map(|((node, it), locks)| (it.key, warning(file, node, it, &locks))).collect()
    }

    fn ignored(&self, lock: &Description, node: NodeId, own: &LockSettings) -> Vec<Ignored> {
        let (table, servers) = (self.lock.with(own).of(lock), self.servers_for(lock));
        let Some(Ok(built)) = lock.build.map(|build| build(lock, &table, servers)) else {
            return Vec::new();
        };
        let [this, other] = sides(node).map(|side| {
            let mut keys = built.settings_ignored_by(side);
            keys.extend(ignores_timeouts(lock, side, &keys).then_some(TIMEOUTS));
            keys
        });
        let own = own.of(lock);
        let keys = this.into_iter().filter(|key| own.contains_key(*key));
        keys.map(|key| Ignored { key, other_side_reads_it: !other.contains(&key) }).collect()
    }
}

/// Returns the side of a node, and the other side.
fn sides(node: NodeId) -> [Side; 2] {
    match node {
        NodeId::Client(_) => [Side::Client, Side::Server],
        NodeId::Server(_) | NodeId::Storage => [Side::Server, Side::Client],
    }
}

/// Returns true if this side reads none of the settings that `timeouts = "product"` changes.
fn ignores_timeouts(lock: &Description, side: Side, ignored: &[&str]) -> bool {
    let is_read = |key: &String| {
        let reader = lock.settings.iter().find(|it| it.key == *key).and_then(|it| it.read_by);
        !ignored.contains(&key.as_str()) && reader.is_none_or(|reader| reader == side)
    };
    let timeouts = Product::of(lock).map(|product| &product.profile().timeouts);
    timeouts.is_some_and(|timeouts| !timeouts.is_empty() && !timeouts.keys().any(is_read))
}

fn warning(file: &Path, node: NodeId, ignored: Ignored, locks: &[&Description]) -> String {
    let (side, other, number) = match node {
        NodeId::Client(id) => ("client", "server", id.0),
        NodeId::Server(id) => ("server", "client", id.0),
        NodeId::Storage => unreachable!("the storage has no lock settings"),
    };
    let is_meant = |table: &str| {
        let name = profiles::normalize(table);
        let is_named = |lock: &&Description| {
            let mut names = names_of(lock).into_iter().chain(lock.also_called.iter().copied());
            name == family_of(lock) || names.any(|known| known == name)
        };
        ["", WHERE_POSSIBLE].contains(&table) || locks.iter().any(is_named)
    };
    let Ignored { key, other_side_reads_it } = ignored;
    let place = place_below(file, &[side, &number.to_string(), "lock"], key, &is_meant);
    let names = locks.iter().map(|lock| lock.name).collect::<Vec<_>>().join("`, `");
    let problem = format!("{place}: `{key}` has no effect on {side} {number}");
    if other_side_reads_it {
        format!(
            "{problem}: only {other}s of `{names}` read it\n\
             help: set it in `[{other}.N.lock]`, or for all nodes in `[lock]`"
        )
    } else {
        format!("{problem}: all nodes of `{names}` share one value\nhelp: set it in `[lock]`")
    }
}
