//! The fault target `region NAME`, which stands for all nodes in that region.
//!
//! A region is replaced by its nodes while the file is read, and is not a [`Target`]. Whether a
//! scenario satisfies a promise's assumptions depends on exactly which nodes a fault can reach, and
//! that is decided from the scenario alone, without the lock's number of servers.

use super::error::FormError;
use super::{KnownLocks, Scenario};
use locklab_contract::contract::Protocol;
use locklab_contract::family::Description;
use locklab_contract::id::{ClientId, NodeId, ServerId};
use locklab_sim::fault::Target;
use locklab_sim::names::unknown;
use toml::Spanned;
use toml::de::DeValue;

type Value<'a> = Spanned<DeValue<'a>>;

/// The system in which a scenario runs.
pub(crate) struct Layout {
    pub(crate) scenario: Scenario,
    /// Each lock, with its number of servers.
    pub(crate) sizes: Vec<(String, usize)>,
}

/// Locks that have their own settings and deployment.
pub(crate) trait Deployed: std::fmt::Debug + Sync {
    /// Returns the system in which they run a scenario.
    fn layout(&self, scenario: &Scenario) -> Layout;
}

fn region<'a>(value: &'a Value<'_>) -> Option<&'a str> {
    value.get_ref().as_str()?.strip_prefix("region ")
}

/// Returns true if a value names a region at any depth.
pub(super) fn occur_in(value: &Value<'_>) -> bool {
    match value.get_ref() {
        DeValue::Table(table) => table.values().any(occur_in),
        DeValue::Array(items) => items.iter().any(occur_in),
        _ => region(value).is_some(),
    }
}

/// Replaces the regions in the faults of a scenario.
pub(super) fn expand(
    faults: &mut Value<'_>,
    scenario: &Scenario,
    locks: &KnownLocks<'_>,
) -> Result<(), FormError> {
    Layout::of(scenario, locks).replace(faults, "fault")
}

impl Layout {
    fn of(scenario: &Scenario, locks: &KnownLocks<'_>) -> Self {
        if let Some(deployed) = locks.deployed {
            return deployed.layout(scenario);
        }
        let size = |lock: &Description| {
            let built = lock.build?(lock, &scenario.lock.of(lock), scenario.servers_for(lock));
            Some((lock.name.to_owned(), built.ok()?.servers()))
        };
        let sizes = locks.running(scenario).iter().filter_map(size).collect();
        Self { scenario: scenario.clone(), sizes }
    }

    fn replace(&self, value: &mut Value<'_>, key: &str) -> Result<(), FormError> {
        if let Some(nodes) = self.nodes(value)? {
            *value.get_mut() = DeValue::Array(nodes.into_iter().collect());
        }
        match value.get_mut() {
            DeValue::Table(table) => {
                table.iter_mut().try_for_each(|(key, value)| self.replace(value, key.get_ref()))?;
            }
            DeValue::Array(items) if ["fault", "sides"].contains(&key) => {
                items.iter_mut().try_for_each(|item| self.replace(item, ""))?;
            }
            DeValue::Array(targets) => {
                let mut all = Vec::new();
                for target in targets.iter() {
                    all.extend(self.nodes(target)?.unwrap_or_else(|| vec![target.clone()]));
                }
                *targets = all.into_iter().collect();
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns the nodes of a region; `None` for any other value.
    fn nodes<'a>(&self, value: &Value<'a>) -> Result<Option<Vec<Value<'a>>>, FormError> {
        let Some(region) = region(value) else { return Ok(None) };
        let error = |text: String| FormError::new(value.span(), text);
        let Some(topology) = &self.scenario.network.topology else {
            let help = "add `[network.topology]`, or pass `--servers-in` or `--system`";
            return Err(error("this scenario has no regions".to_owned()).help(help));
        };
        if !topology.regions().contains(region) {
            return Err(error(unknown("region", region, topology.regions())));
        }
        let nodes_with = |servers: usize| {
            let servers = (0..servers).map(|index| NodeId::from(ServerId::at(index)));
            let clients = (0..self.scenario.clients).map(|index| ClientId::at(index).into());
            let all = servers.chain(clients).chain([NodeId::Storage]);
            Vec::from_iter(all.filter(|node| topology.place(*node) == region))
        };
        let Some((lock, size)) = self.sizes.first() else {
            let text = "the number of servers is unknown, because no simulated lock runs this file";
            return Err(error(text.to_owned()).help("name the nodes by their numbers"));
        };
        let nodes = nodes_with(*size);
        if let Some((other, _)) = self.sizes.iter().find(|(_, size)| nodes_with(*size) != nodes) {
            let text = format!("`{lock}` and `{other}` have different servers in `{region}`");
            let help = "run one size of cluster at a time, or list its locks in `protocols`";
            return Err(error(text).help(help));
        }
        if nodes.is_empty() {
            let help = "nodes are assigned to regions in turn; add servers or clients";
            return Err(error(format!("`{lock}` has no node in `{region}`")).help(help));
        }
        let name = |node| DeValue::String(Target::from(node).to_string().into());
        Ok(Some(nodes.into_iter().map(|node| Spanned::new(value.span(), name(node))).collect()))
    }
}
